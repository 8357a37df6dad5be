//! Translates a notice and builds its message.

use crate::compose::header_address;
use crate::generated::{Mail, Part, ServiceSender, Texts, translate};
use crate::notices::Notice;
use estafette_queue::EntryId;
use estafette_storage::now_ms;
use estafette_types::ForwardPath;

/// Builds the message (RFC 5322).
pub(crate) fn compose(notice: &Notice, language: &Texts, from: &ServiceSender, id: EntryId) -> Mail {
    let values: Vec<_> = notice.values.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let part = |name: &str| translate(language, &format!("{}-{name}", notice.template), &values);
    let body: String = part("body").lines().flat_map(|line| [line.trim_end(), "\r\n"]).collect();
    from.compose(&id.to_string(), now_ms(), language, &part("subject"))
        .address("To", "", &header_address(&notice.to))
        .with_envelope(ForwardPath::Address(notice.to.clone()), Part::text(&(body + &from.signature())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::Address;

    #[test]
    fn a_value_cannot_add_a_header() {
        let values = vec![("number", "7".to_owned()), ("subject", "a\r\nBcc: b@example.org".to_owned())];
        let to = Address::parse("a@example.org").unwrap();
        let notice = Notice { to, about: None, domain: None, template: "ticket-comment", values };
        let from = ServiceSender::postmaster("example.org");
        let text = String::from_utf8(
            compose(
                &notice,
                &Texts::load(estafette_directory::Language::EN, |_| None),
                &from,
                EntryId([1; 16]),
            )
            .1
            .concat(),
        )
        .unwrap();
        let (header, _) = text.split_once("\r\n\r\n").unwrap();
        assert!(header.contains("Bcc:") && !header.contains("\nBcc:"), "{header}");
    }
}
