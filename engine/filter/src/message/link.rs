//! Links: of a page those it has, of plain text those that mail programs make of it.

use super::LINKS_MAX;
use std::ops::Range;

/// Bytes of a target that are kept.
const TARGET_MAX_BYTES: usize = 1024;

/// What a link is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// People follow it.
    Anchor,
    /// An image is fetched from there.
    Image,
    /// A form is sent there.
    Form,
}

/// A place that a message leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// What it is for.
    pub kind: LinkKind,
    /// `http://x.example/path`, cut when it is very long.
    pub target: String,
    /// What people see of it, when that is an address too.
    pub shown: Option<String>,
    /// Where host and site stand in the target: many stages ask for them.
    host: Range<usize>,
    site: Range<usize>,
}

impl Link {
    /// The host it leads to, in lower case; empty when there is none (`mailto:`, `#top`).
    pub fn host(&self) -> &str {
        self.target.get(self.host.clone()).unwrap_or_default()
    }

    /// The owner of that host, as a rule: `example.com` of `www.example.com`.
    pub fn site(&self) -> &str {
        self.target.get(self.site.clone()).unwrap_or_default()
    }

    /// It says one host and leads to another.
    pub fn is_masked(&self) -> bool {
        let shown = self.shown.as_deref().map(host).unwrap_or_default();
        !shown.is_empty() && site(shown) != self.site()
    }
}

/// Keeps a link unless there are too many.
pub(super) fn keep(links: &mut Vec<Link>, kind: LinkKind, target: &str) -> Option<usize> {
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
    let end = start + host.len();
    links.push(Link { kind, shown: None, host: start..end, site: end - site(host).len()..end, target });
    links.len().checked_sub(1)
}

/// The host of an address: between `://` and the next `/`, without a name before `@` and a port.
pub(crate) fn host(target: &str) -> &str {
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

/// Second-level names under which others have theirs, as in `example.co.uk`.
const SHARED_LEVELS: [&str; 9] = ["co", "com", "org", "net", "gov", "edu", "ac", "or", "ne"];

/// What belongs to one owner of a host, as a rule: `a.b.example.co.uk` is `example.co.uk`.
pub(crate) fn site(host: &str) -> &str {
    if host.bytes().all(|b| b.is_ascii_digit() || b == b'.') {
        return host;
    }
    let mut dots = host.rmatch_indices('.').map(|(at, _)| at);
    let (Some(last), Some(second)) = (dots.next(), dots.next()) else { return host };
    let label = host.get(second.saturating_add(1)..last).unwrap_or_default();
    let is_country = host.len().saturating_sub(last) == 3;
    let start = if is_country && SHARED_LEVELS.contains(&label) { dots.next() } else { Some(second) };
    start.and_then(|at| host.get(at.saturating_add(1)..)).unwrap_or(host)
}

/// Finds the links of plain text.
pub(super) fn find(text: &str, links: &mut Vec<Link>) {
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

/// Where `http://`, `https://` or `www.` begins.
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
    fn owners_of_hosts() {
        for (host, owner) in [
            ("a.b.example.com", "example.com"),
            ("example.com", "example.com"),
            ("www.example.co.uk", "example.co.uk"),
            ("www.example.de", "example.de"),
            ("192.0.2.1", "192.0.2.1"),
            ("localhost", "localhost"),
            ("", ""),
        ] {
            assert_eq!(site(host), owner);
        }
    }
}
