//! The author of a message, whose domain DMARC protects (RFC 9989 §5.3.1).
//!
//! Invariant: the first From address alone decides, as it does for the allowlists. mail-auth is
//! therefore given a well-formed stand-in for the header, and never the message itself.

use mail_auth::AuthenticatedMessage;
use std::borrow::Cow;

/// The longest domain name without its final dot, and the longest label (RFC 1035 §2.3.4).
const DOMAIN_MAX_BYTES: usize = 253;
const LABEL_MAX_BYTES: usize = 63;

/// Returns the first From address in lower case. White space in a header's name is ignored.
pub(super) fn author_of(message: &AuthenticatedMessage<'_>) -> Option<String> {
    let is_from = |name: &[u8]| {
        name.iter().filter(|byte| !byte.is_ascii_whitespace()).map(u8::to_ascii_lowercase).eq(*b"from")
    };
    let mut fields = message.headers().iter().filter(|(name, _)| is_from(name));
    fields.find_map(|(_, value)| estafette_message::authors_of(value).into_iter().next())
}

/// Returns a From header that mail-auth accepts, for an author at `domain`. An invalid name becomes
/// a valid one below the same parents, so that their policy still applies.
pub(super) fn stand_in(domain: &str) -> String {
    let mut labels = Vec::new();
    let mut length = 0;
    for label in to_a_labels(domain).rsplit('.').filter(|label| !label.is_empty()) {
        let valid = |sign: char| if sign.is_ascii_alphanumeric() || sign == '-' { sign } else { '_' };
        let label: String = label.chars().take(LABEL_MAX_BYTES).map(valid).collect();
        if length + label.len() > DOMAIN_MAX_BYTES {
            break;
        }
        length += label.len() + ".".len();
        labels.push(label);
    }
    labels.reverse();
    format!("From: <author@{}>\r\n", labels.join("."))
}

/// Returns a domain in A-labels and lower case (RFC 5890), or unchanged if it has no such form.
pub(crate) fn to_a_labels(domain: &str) -> Cow<'_, str> {
    if !domain.is_ascii() {
        return idna::domain_to_ascii(domain).map_or(Cow::Borrowed(domain), Cow::Owned);
    }
    if domain.bytes().any(|byte| byte.is_ascii_uppercase()) {
        return Cow::Owned(domain.to_ascii_lowercase());
    }
    Cow::Borrowed(domain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_address_is_the_author_whatever_else_the_header_holds() {
        for header in [
            "From: A@a.example, b@b.example\r\n",
            "From: nobody\r\nFrom : a@a.example\r\nFrom: b@b.example\r\n",
            "From: <>, a@a.example\r\n",
        ] {
            let message = AuthenticatedMessage::parse(header.as_bytes()).unwrap();
            assert_eq!(author_of(&message).as_deref(), Some("a@a.example"), "{header}");
        }
    }

    #[test]
    fn an_invalid_domain_keeps_its_parents() {
        let longest = "x".repeat(LABEL_MAX_BYTES) + ".";
        for (domain, expected) in [
            ("bücher.example", "xn--bcher-kva.example"),
            ("a..example.", "a.example"),
            ("x> y.a.example", "x__y.a.example"),
            (&format!("x{longest}a.example"), &format!("{longest}a.example")),
            (&(longest.repeat(9) + "a.example"), &(longest.repeat(3) + "a.example")),
        ] {
            assert_eq!(stand_in(domain), format!("From: <author@{expected}>\r\n"));
        }
    }
}
