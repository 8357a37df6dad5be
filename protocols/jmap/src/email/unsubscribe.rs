//! Finds the URL for unsubscribing with one click (RFC 8058).

use super::urls::urls;
use estafette_mime::{FIELD_MAX_BYTES, decode_words, field_values, fields};

/// The body of the request, and the value of `List-Unsubscribe-Post` (RFC 8058 §3.1).
pub const ONE_CLICK: &str = "List-Unsubscribe=One-Click";
/// The last of the fields that this server puts above a filtered message.
pub const QUEUE_ID_FIELD: &str = "X-Queue-ID";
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
/// names only the signer, by its tag `i` or `d`, so all signatures of that signer must cover them.
fn is_signed(block: &[u8]) -> bool {
    let mut added = fields(block).take_while(|field| !field.is(QUEUE_ID_FIELD));
    let results = added.find(|field| field.is("Authentication-Results"));
    let results = results.map(|field| lower(field.value())).unwrap_or_default();
    let signatures: Vec<String> = field_values(block, "DKIM-Signature").map(lower).collect();
    let covers = |signature: &&String| {
        let names = tag(signature, "h").unwrap_or_default();
        let has = |wanted: &str| names.split(':').any(|name| name == wanted);
        has("list-unsubscribe") && has("list-unsubscribe-post")
    };
    let passed = results.split(';').filter(|result| result.trim_start().starts_with("dkim=pass"));
    let signers = passed.filter_map(|result| {
        let words = result.split_whitespace();
        let mut properties = words.filter_map(|word| word.strip_prefix("header.")?.split_once('='));
        properties.find(|(name, _)| matches!(*name, "d" | "i"))
    });
    let is_covered = |(name, signer): (&str, &str)| {
        let is_own = |signature: &&String| tag(signature, name).as_deref() == Some(signer.trim_matches('"'));
        let own: Vec<&String> = signatures.iter().filter(is_own).collect();
        !own.is_empty() && own.iter().all(covers)
    };
    signatures.len() <= SIGNATURES_MAX && signers.take(SIGNATURES_MAX).any(is_covered)
}

/// Whether the value of `List-Unsubscribe-Post` means [`ONE_CLICK`]. Senders encode it, quote it, and
/// vary its hyphens and spaces.
fn offers_one_click(value: &[u8]) -> bool {
    let letters = |text: &str| text.replace(|sign: char| !sign.is_alphanumeric(), "").to_ascii_lowercase();
    letters(&decode_words(value, FIELD_MAX_BYTES)) == letters(ONE_CLICK)
}

/// Returns the `https` URL that [`ONE_CLICK`] may be posted to, given the header of a message. The
/// caller must know that this server wrote the header down to [`QUEUE_ID_FIELD`].
pub fn one_click_url(block: &[u8]) -> Option<String> {
    // A signature covers the last instance of a field.
    let post = field_values(block, "List-Unsubscribe-Post").last()?;
    let urls = urls(field_values(block, "List-Unsubscribe").last()?);
    let is_offered = offers_one_click(post) && is_signed(block);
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
    fn a_result_may_name_the_identity_instead_of_the_domain() {
        let header = HEADER.replace("header.d=", "header.i=news@");
        assert_eq!(one_click_url(header.as_bytes()), None);
        assert!(one_click_url(header.replace("v=1;", "v=1; i=News@example.net;").as_bytes()).is_some());
    }

    #[test]
    fn one_click_reads_both_fields_as_senders_write_them() {
        for (from, to) in [
            ("<https://example.net/u?Id=1>", "=?us-ascii?Q?=3Chttps=3A=2F=2Fexample=2Enet=2Fu=3FId=3D1=3E?="),
            ("<https://example.net/u?Id=1>", "https://example.net/u?Id=1"),
            ("List-Unsubscribe=One-Click", "=?utf-8?Q?List-Unsubscribe=3DOne-Click?="),
            ("List-Unsubscribe=One-Click", "ListUnsubscribe = One-Click"),
        ] {
            let url = one_click_url(HEADER.replace(from, to).as_bytes());
            assert_eq!(url.as_deref(), Some("https://example.net/u?Id=1"), "{to}");
        }
    }

    #[test]
    fn one_click_needs_https_and_a_signature_of_both_headers() {
        assert_eq!(one_click_url(HEADER.as_bytes()).unwrap(), "https://example.net/u?Id=1");
        for (from, to) in [
            ("dkim=pass", "dkim=fail"),
            ("; d=example.net", "; d=example.com"),
            (" List-Unsubscribe-Post;", " Subject;"),
            ("Authentication-Results:", "X-Queue-ID: 1\r\nAuthentication-Results:"),
            ("https:", "http:"),
            ("=One-Click", "=Other"),
        ] {
            assert_eq!(one_click_url(HEADER.replace(from, to).as_bytes()), None, "{to}");
        }
    }
}
