//! What a server on the way says of a message that it sealed (ARC, RFC 8617 §4.1.1), and who says such things.

/// Whether readers may take a field `Authentication-Results` for one of this host, which nobody else may write (RFC 8601 §5).
/// The name may be quoted, and have comments and a version beside it (§2.2).
pub fn is_said_by(results: &[u8], host: &str) -> bool {
    let (mut name, mut depth) = (Vec::new(), 0_u32);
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

/// Whether it says that the domain of the author had sent the message (DMARC). `results`: its field, whose clauses are parted by
/// `;`. Senders choose what stands in quotes, in comments and in other clauses.
pub(super) fn vouches(results: &[u8], author_domain: &str) -> bool {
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
    let (mut plain, mut depth, mut is_quoted) = (String::with_capacity(text.len()), 0_u32, false);
    let mut signs = text.chars();
    while let Some(sign) = signs.next() {
        match sign {
            // It hides the next.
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

    /// With a version or a comment beside the name, a forged field stayed in the message.
    #[test]
    fn a_name_is_known_however_it_is_written() {
        let is_ours = |name: &str| is_said_by(format!("{name}; dmarc=pass").as_bytes(), "mx.example");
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
    fn only_a_clause_of_its_own_vouches() {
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
            assert_eq!(vouches(results.as_bytes(), "b.example"), is_believed, "{results}");
        }
    }
}
