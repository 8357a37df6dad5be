//! Finds the URL for unsubscribing with one click (RFC 8058).

use super::header::bracketed;
use estafette_mime::field_values;

/// The body of the request, and the value of `List-Unsubscribe-Post` (RFC 8058 §3.1).
pub const ONE_CLICK: &str = "List-Unsubscribe=One-Click";
/// The most results and signatures that are examined.
const SIGNATURES_MAX: usize = 16;

fn lower(value: &[u8]) -> String {
    String::from_utf8_lossy(value).to_ascii_lowercase()
}

fn tag(signature: &str, name: &str) -> Option<String> {
    let mut tags = signature.split(';').filter_map(|tag| tag.split_once('='));
    tags.find(|(key, _)| key.trim() == name).map(|(_, value)| value.split_whitespace().collect())
}

/// Whether a DKIM signature that passed on arrival covers both headers (RFC 8058 §4). The result
/// names only the domain, so all signatures of that domain must cover them.
fn is_signed(block: &[u8]) -> bool {
    let results = field_values(block, "Authentication-Results").next().map(lower).unwrap_or_default();
    let signatures: Vec<String> = field_values(block, "DKIM-Signature").map(lower).collect();
    let covers = |signature: &&String| {
        let names = tag(signature, "h").unwrap_or_default();
        let has = |wanted: &str| names.split(':').any(|name| name == wanted);
        has("list-unsubscribe") && has("list-unsubscribe-post")
    };
    let passed = results.split(';').filter(|result| result.trim_start().starts_with("dkim=pass"));
    let domains =
        passed.filter_map(|result| result.split_whitespace().find_map(|word| word.strip_prefix("header.d=")));
    let is_covered = |domain: &str| {
        let is_own = |signature: &&String| tag(signature, "d").as_deref() == Some(domain);
        let own: Vec<&String> = signatures.iter().filter(is_own).collect();
        !own.is_empty() && own.iter().all(covers)
    };
    signatures.len() <= SIGNATURES_MAX && domains.take(SIGNATURES_MAX).any(is_covered)
}

/// Returns the `https` URL that [`ONE_CLICK`] may be posted to, given the header of a message.
pub fn one_click_url(block: &[u8]) -> Option<String> {
    // A signature covers the last instance of a field.
    let post = field_values(block, "List-Unsubscribe-Post").last()?;
    let urls = bracketed(field_values(block, "List-Unsubscribe").last()?);
    let is_offered = post.trim_ascii().eq_ignore_ascii_case(ONE_CLICK.as_bytes()) && is_signed(block);
    urls.into_iter().find(|url| is_offered && url.to_ascii_lowercase().starts_with("https://"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "Authentication-Results: mx.example.org;\r\n\tdkim=pass header.d=example.net header.s=a\r\n\
        DKIM-Signature: v=1; d=example.net; h=From:List-Unsubscribe:\r\n List-Unsubscribe-Post; b=x\r\n\
        List-Unsubscribe: <mailto:leave@example.net>,\r\n <https://example.net/u?Id=1>\r\n\
        List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n\r\n";

    #[test]
    fn one_click_needs_https_and_a_signature_of_both_headers() {
        assert_eq!(one_click_url(HEADER.as_bytes()).unwrap(), "https://example.net/u?Id=1");
        for (from, to) in [
            ("dkim=pass", "dkim=fail"),
            ("; d=example.net", "; d=example.com"),
            (" List-Unsubscribe-Post;", " Subject;"),
            ("https:", "http:"),
            ("=One-Click", "=Other"),
        ] {
            assert_eq!(one_click_url(HEADER.replace(from, to).as_bytes()), None, "{to}");
        }
    }
}
