//! Finds the fields that a header has more often than RFC 5322 §3.6 allows.

use estafette_mime::fields;

/// The fields of which a message may have at most one.
const SINGLE_FIELDS: [&str; 11] = [
    "Date",
    "From",
    "Sender",
    "Reply-To",
    "To",
    "Cc",
    "Bcc",
    "Message-ID",
    "In-Reply-To",
    "References",
    "Subject",
];

/// Returns the names of the fields that `header` repeats although RFC 5322 §3.6 allows only one. They
/// have the spelling and the order of that section.
pub fn repeated_fields(header: &[u8]) -> Vec<&'static str> {
    let mut counts = SINGLE_FIELDS.map(|name| (name, 0_usize));
    for field in fields(header) {
        if let Some((_, count)) = counts.iter_mut().find(|(name, _)| field.is(name)) {
            *count = count.saturating_add(1);
        }
    }
    counts.into_iter().filter(|(_, count)| *count > 1).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_single_fields_of_the_header_count() {
        let header = b"Subject: a\r\nReceived: 1\r\nTO: b\r\nReceived: 2\r\nsubject : c\r\nTo:\r\n\
                       Cc: d\r\n Cc: e\r\nResent-To: f\r\nResent-To: g\r\n\r\nCc: h\r\n";
        assert_eq!(repeated_fields(header), ["To", "Subject"]);
    }
}
