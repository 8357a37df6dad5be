//! Finds the failed recipients in a delivery status notification (RFC 3464 §2.3).
//!
//! The fields are looked for in the raw message, because `message/delivery-status` has no transfer
//! encoding (§2.1). The input is untrusted, and the result is only a hint.

use estafette_types::{Address, EnhancedStatus};

/// The most recipients that are read from one DSN.
const RECIPIENTS_MAX: usize = 1_000;

/// The fields of one recipient.
#[derive(Default)]
struct Fields {
    recipient: Option<Address>,
    status: Option<EnhancedStatus>,
    has_failed: bool,
}

/// Returns the address and the status of each recipient whose `Action` is `failed`.
pub fn failed_recipients(message: &[u8]) -> Vec<(Address, EnhancedStatus)> {
    let (mut failed, mut fields) = (Vec::new(), Fields::default());
    for line in String::from_utf8_lossy(message).lines().chain([""]) {
        if line.is_empty() {
            let Fields { recipient, status, has_failed } = std::mem::take(&mut fields);
            failed.extend(recipient.zip(status).filter(|_| has_failed && failed.len() < RECIPIENTS_MAX));
        }
        let Some((name, value)) = line.split_once(':') else { continue };
        let word = || value.split_whitespace().next().unwrap_or_default();
        if name.eq_ignore_ascii_case("Final-Recipient") {
            let address = value.split_once(';').map(|(_, address)| address.trim().trim_matches(['<', '>']));
            fields.recipient = address.and_then(|address| Address::parse(address).ok());
        } else if name.eq_ignore_ascii_case("Action") {
            fields.has_failed = word().eq_ignore_ascii_case("failed");
        } else if name.eq_ignore_ascii_case("Status") {
            fields.status = EnhancedStatus::parse(word());
        }
    }
    failed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failed_recipients_are_returned() {
        let dsn = b"Reporting-MTA: dns; mx.example.net\r\n\r\n\
            Final-Recipient: rfc822; gone@example.net\r\nAction: failed\r\nStatus: 5.1.1 (unknown)\r\n\r\n\
            Final-Recipient: rfc822; slow@example.net\r\nAction: delayed\r\nStatus: 4.4.1\r\n\r\n\
            Final-Recipient: rfc822; \xff\r\nAction: failed\r\nStatus: 5.1.1\r\n\r\n\
            ACTION: Failed\nfinal-recipient: RFC822;<last@example.net>\nStatus: 5.0.0";
        let found: Vec<_> =
            failed_recipients(dsn).iter().map(|(to, status)| format!("{to} {status}")).collect();
        assert_eq!(found, ["gone@example.net 5.1.1", "last@example.net 5.0.0"]);
    }
}
