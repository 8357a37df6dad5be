//! Links: the URLs in HTML attributes, and those that mail clients recognise in plain text.

use crate::{LINKS_MAX, registrable_domain};
use std::ops::Range;

/// The length at which a URL is truncated, in bytes.
const TARGET_MAX_BYTES: usize = 1024;

/// The way in which a mail client uses a URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// The reader can click it.
    Anchor,
    /// The client loads an image from it.
    Image,
    /// The client submits a form to it.
    Form,
}

/// A URL that occurs in a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The way in which the URL is used.
    pub kind: LinkKind,
    /// The URL, up to 1,024 bytes. The scheme and the host are in lower case.
    pub target: String,
    /// The text of the anchor in lower case, if that text looks like a URL itself.
    pub shown: Option<String>,
    /// The text of the anchor in lower case, if that text could be a host name, as `example.com` is.
    pub bare_name: Option<String>,
    /// The positions of the host and its registrable domain in `target`, computed once.
    host: Range<usize>,
    site: Range<usize>,
}

impl Link {
    /// Returns the host in lower case, or an empty string if there is none (`mailto:`, `#top`).
    pub fn host(&self) -> &str {
        self.target.get(self.host.clone()).unwrap_or_default()
    }

    /// Returns the [`registrable_domain`] of the host: `example.com` for `www.example.com`.
    pub fn site(&self) -> &str {
        self.target.get(self.site.clone()).unwrap_or_default()
    }

    /// Returns the [`registrable_domain`] that the text of the anchor names, if it names one.
    pub fn shown_site(&self) -> Option<&str> {
        self.shown.as_deref().map(host).filter(|shown| !shown.is_empty()).map(registrable_domain)
    }

    /// Returns whether the text of the anchor names a different site than its target does.
    pub fn is_masked(&self) -> bool {
        self.shown_site().is_some_and(|shown| shown != self.site())
    }
}

/// Appends a link and returns its index, unless the target is empty or [`LINKS_MAX`] is reached.
pub(crate) fn keep(links: &mut Vec<Link>, kind: LinkKind, target: &str) -> Option<usize> {
    let target = target.trim();
    if links.len() >= LINKS_MAX || target.is_empty() {
        return None;
    }
    let mut target = target.get(..target.floor_char_boundary(TARGET_MAX_BYTES))?.to_owned();
    let scheme_end =
        target.as_bytes().windows(3).position(|sign| sign == b"://").map_or(0, |at| at.saturating_add(3));
    let host_end = target
        .get(scheme_end..)?
        .find(['/', '?', '#'])
        .map_or(target.len(), |at| at.saturating_add(scheme_end));
    target.get_mut(..host_end)?.make_ascii_lowercase();
    let host = host(&target);
    let start = if host.is_empty() { 0 } else { host.as_ptr().addr() - target.as_ptr().addr() };
    let site_end = start + host.trim_end_matches('.').len();
    let site = site_end - registrable_domain(host).len()..site_end;
    links.push(Link { kind, shown: None, bare_name: None, host: start..start + host.len(), site, target });
    links.len().checked_sub(1)
}

/// Returns the host of a URL, without the user information and the port (RFC 3986 §3.2).
fn host(target: &str) -> &str {
    let colon = memchr::memchr(b':', target.as_bytes());
    let parts = colon.and_then(|at| Some((target.get(..at)?, target.get(at..)?.strip_prefix("://")?)));
    let Some((scheme, rest)) = parts else {
        return if target.starts_with("www.") {
            target.split(['/', '?', '#', ':']).next().unwrap_or_default()
        } else {
            ""
        };
    };
    if !scheme.bytes().all(|b| b.is_ascii_alphanumeric()) {
        return "";
    }
    let end = rest.bytes().position(|b| matches!(b, b'/' | b'?' | b'#' | b'\\' | b' ')).unwrap_or(rest.len());
    let authority = rest.get(..end).unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    host.split(':').next().unwrap_or_default().trim_end_matches('.')
}

/// Appends the links that a mail client would recognise in plain text.
pub(crate) fn find(text: &str, links: &mut Vec<Link>) {
    let mut rest = text;
    while links.len() < LINKS_MAX {
        let Some(at) = next_start(rest) else { return };
        let Some(found) = rest.get(at..) else { return };
        let end =
            found.find(|c: char| c.is_whitespace() || matches!(c, '<' | '>' | '"')).unwrap_or(found.len());
        let target =
            found.get(..end).unwrap_or_default().trim_end_matches(['.', ',', ')', ';', ':', '!', '\'', ']']);
        keep(links, LinkKind::Anchor, target);
        rest = found.get(end.max(1)..).unwrap_or_default();
    }
}

/// Returns the offset of the first `http://`, `https://`, `ftp://` or `www.`.
fn next_start(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut from = 0;
    while let Some(at) = memchr::memchr2(b':', b'.', bytes.get(from..)?).and_then(|at| at.checked_add(from)) {
        from = at.checked_add(1)?;
        let before = bytes.get(..at)?;
        if bytes.get(at) == Some(&b'.') {
            if before.len() >= 3
                && before.last_chunk::<3>().is_some_and(|www| www.eq_ignore_ascii_case(b"www"))
            {
                return at.checked_sub(3);
            }
        } else if bytes.get(at..)?.starts_with(b"://") {
            for scheme in [&b"https"[..], b"http", b"ftp"] {
                let start = at.checked_sub(scheme.len());
                if start
                    .and_then(|start| bytes.get(start..at))
                    .is_some_and(|s| s.eq_ignore_ascii_case(scheme))
                {
                    return start;
                }
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_of_plain_text() {
        let mut links = Vec::new();
        find(
            "See HTTP://A.Example/X, (www.b.example/y) or <https://u:p@c.example:8080?q>. No: a.b www http:/",
            &mut links,
        );
        let hosts: Vec<_> = links.iter().map(Link::host).collect();
        assert_eq!(hosts, ["a.example", "www.b.example", "c.example"]);
        assert_eq!(links.first().map(|link| link.target.as_str()), Some("http://a.example/X"));
    }

    #[test]
    fn a_link_is_masked_if_its_text_names_another_site() {
        for (target, shown, is_masked) in [
            ("https://bbb.gouv.fr/", "https://aaa.gouv.fr", true),
            ("https://login.aaa.gouv.fr/", "www.aaa.gouv.fr", false),
            ("www.aaa.gouv.fr./x", "www.aaa.gouv.fr", false),
            ("https://bbb.github.io/", "https://aaa.github.io", true),
        ] {
            let mut links = Vec::new();
            keep(&mut links, LinkKind::Anchor, target);
            links[0].shown = Some(shown.to_owned());
            assert_eq!(links[0].is_masked(), is_masked, "{target}");
        }
    }
}
