//! Translates a notice and builds its message.

use crate::notices::Notice;
use crate::{Texts, compose};
use estafette_directory::Language;
use estafette_queue::EntryId;
use estafette_storage::now_ms;
use mail_builder::MessageBuilder;
use mail_builder::headers::raw::Raw;
use std::sync::LazyLock;

const ENGLISH: &str = include_str!("en.ftl");
const FRENCH: &str = include_str!("fr.ftl");

fn texts(language: Language) -> &'static Texts {
    static EN: LazyLock<Texts> = LazyLock::new(|| Texts::load(Language::En, ENGLISH));
    static FR: LazyLock<Texts> = LazyLock::new(|| Texts::load(Language::Fr, FRENCH));
    match language {
        Language::En => &EN,
        Language::Fr => &FR,
    }
}

/// Builds the message (RFC 5322) that the postmaster of `domain` sends.
pub(crate) fn compose(notice: &Notice, language: Language, domain: &str, id: EntryId) -> Vec<u8> {
    let texts = texts(language);
    let values: Vec<_> = notice.values.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let part = |name: &str| texts.get(&format!("{}-{name}", notice.template), &values);
    let body: String = part("body").lines().flat_map(|line| [line.trim_end(), "\r\n"]).collect();
    let message = MessageBuilder::new()
        .from((texts.get("sender-name", &[]), format!("postmaster@{domain}")))
        .header("To", Raw::new(compose::header_address(&notice.to)))
        .subject(part("subject").replace(char::is_control, " "))
        .message_id(format!("{id}@{domain}"))
        .date(i64::try_from(now_ms() / 1000).unwrap_or_default())
        .header("Auto-Submitted", Raw::new("auto-generated"))
        .header("Content-Language", Raw::new(language.as_str()))
        .text_body(body);
    // Writing to memory cannot fail.
    message.write_to_vec().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::Address;

    fn ids(source: &str) -> Vec<&str> {
        Texts::ids(source).unwrap()
    }

    #[test]
    fn every_text_exists_in_both_languages() {
        assert_eq!(ids(ENGLISH), ids(FRENCH));
    }

    #[test]
    fn a_value_cannot_add_a_header() {
        let values = vec![("number", "7".to_owned()), ("subject", "a\r\nBcc: b@example.org".to_owned())];
        let to = Address::parse("a@example.org").unwrap();
        let notice = Notice { to, about: None, domain: None, template: "ticket-comment", values };
        let text =
            String::from_utf8(compose(&notice, Language::En, "example.org", EntryId([1; 16]))).unwrap();
        let (header, _) = text.split_once("\r\n\r\n").unwrap();
        assert!(header.contains("Bcc:") && !header.contains("\nBcc:"), "{header}");
    }
}
