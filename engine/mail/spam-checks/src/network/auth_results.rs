//! Parses `Authentication-Results` (RFC 8601) and `ARC-Authentication-Results` (RFC 8617 §4.1.1).

/// Returns whether the value of an `Authentication-Results` header has `host` as its authserv-id.
/// Such headers must be removed from incoming mail (RFC 8601 §5). The ID may be quoted, and be
/// accompanied by comments and a version (§2.2).
pub fn has_authserv_id(results: &[u8], host: &str) -> bool {
    let mut name = Vec::new();
    let mut depth = 0_u32;
    let mut bytes = results.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' if depth > 0 => _ = bytes.next(),
            b'(' if name.is_empty() => depth = depth.saturating_add(1),
            b')' if depth > 0 => depth -= 1,
            _ if depth > 0 => {}
            b'\\' => {}
            b'"' | b' ' | b'\t' | b'\r' | b'\n' if name.is_empty() => {}
            b'"' | b' ' | b'\t' | b'\r' | b'\n' | b'(' | b';' => break,
            _ => name.push(*byte),
        }
    }
    name.strip_suffix(b".").unwrap_or(&name).eq_ignore_ascii_case(host.as_bytes())
}

/// Returns whether an ARC sealer reports a DMARC pass for `author_domain`. Quoted strings, comments
/// and other clauses are ignored, because the sender controls their content.
pub(super) fn reports_dmarc_pass(results: &[u8], author_domain: &str) -> bool {
    let plain = without_quotes_and_comments(&String::from_utf8_lossy(results).to_ascii_lowercase());
    let mut clauses =
        plain.split(';').map(str::trim).filter(|clause| clause.starts_with("dmarc=")).peekable();
    let is_pass = |clause: &str| {
        let mut words = clause.split_ascii_whitespace();
        words.next() == Some("dmarc=pass")
            && words.any(|word| word.strip_prefix("header.from=") == Some(author_domain))
    };
    clauses.peek().is_some() && clauses.all(is_pass)
}

fn without_quotes_and_comments(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut depth = 0_u32;
    let mut is_quoted = false;
    let mut signs = text.chars();
    while let Some(sign) = signs.next() {
        match sign {
            // A backslash escapes the next character.
            '\\' if is_quoted || depth > 0 => _ = signs.next(),
            '"' if depth == 0 => is_quoted = !is_quoted,
            '(' if !is_quoted => depth = depth.saturating_add(1),
            ')' if !is_quoted => depth = depth.saturating_sub(1),
            _ if !is_quoted && depth == 0 => plain.push(sign),
            _ => {}
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A version or a comment beside the authserv-id must not protect a forged header from removal.
    #[test]
    fn the_authserv_id_is_recognized_in_any_syntax() {
        let is_ours = |name: &str| has_authserv_id(format!("{name}; dmarc=pass").as_bytes(), "mx.example");
        for name in [
            " MX.example",
            "mx.example 1",
            "mx.example(a)",
            "\r\n (a;(b)\\)) mx.example.",
            "\"m\\x.example\"",
        ] {
            assert!(is_ours(name), "{name}");
        }
        for name in ["", "mx.example.org", "other.example (mx.example)", "(mx.example", "; mx.example"] {
            assert!(!is_ours(name), "{name}");
        }
    }

    #[test]
    fn only_a_real_dmarc_clause_counts() {
        for (results, is_believed) in [
            (
                "i=1; mx.x.example; spf=pass smtp.mailfrom=a@b.example; dmarc=pass (p=NONE) header.from=B.example",
                true,
            ),
            ("i=1; mx.x.example; dmarc=fail header.from=b.example", false),
            (
                "i=1; mx.x.example; spf=pass smtp.mailfrom=dmarc=pass@e.example; dmarc=fail header.from=b.example",
                false,
            ),
            (
                "i=1; mx.x.example; spf=pass smtp.mailfrom=\"a;dmarc=pass header.from=b.example\"@e.example",
                false,
            ),
            (
                "i=1; mx.x.example; spf=pass (a;dmarc=pass header.from=b.example) smtp.mailfrom=a@e.example",
                false,
            ),
            ("i=1; mx.x.example; dmarc=pass header.from=e.example", false),
            ("i=1; mx.x.example; dmarc=pass header.from=b.example; dmarc=fail header.from=b.example", false),
            ("", false),
        ] {
            assert_eq!(reports_dmarc_pass(results.as_bytes(), "b.example"), is_believed, "{results}");
        }
    }
}
