//! Translates a notice and builds its message.

use crate::Notice;
use estafette_delivery::compose;
use estafette_directory::Language;
use estafette_queue::EntryId;
use estafette_storage::now_ms;
use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource};
use mail_builder::MessageBuilder;
use mail_builder::headers::raw::Raw;
use std::sync::LazyLock;

const ENGLISH: &str = include_str!("../locales/en.ftl");
const FRENCH: &str = include_str!("../locales/fr.ftl");

type Bundle = FluentBundle<FluentResource>;

/// The sources are constants, and a test checks that they have no errors.
fn load(language: Language, source: &str) -> Bundle {
    let locale: unic_langid::LanguageIdentifier = language.as_str().parse().unwrap_or_default();
    let mut bundle = Bundle::new_concurrent(vec![locale]);
    // The bidirectional isolates would become part of links.
    bundle.set_use_isolating(false);
    bundle.add_resource_overriding(
        FluentResource::try_new(source.to_owned()).unwrap_or_else(|(valid, _)| valid),
    );
    bundle
}

fn translate(language: Language, id: &str, values: &[(&'static str, String)]) -> String {
    static EN: LazyLock<Bundle> = LazyLock::new(|| load(Language::En, ENGLISH));
    static FR: LazyLock<Bundle> = LazyLock::new(|| load(Language::Fr, FRENCH));
    let bundle: &Bundle = match language {
        Language::En => &EN,
        Language::Fr => &FR,
    };
    let Some(pattern) = bundle.get_message(id).and_then(|message| message.value()) else {
        return id.to_owned();
    };
    let values: FluentArgs<'_> = values.iter().map(|(name, value)| (*name, value.as_str())).collect();
    bundle.format_pattern(pattern, Some(&values), &mut Vec::new()).into_owned()
}

/// Builds the message (RFC 5322) that the postmaster of `domain` sends.
pub(crate) fn compose(notice: &Notice, language: Language, domain: &str, id: EntryId) -> Vec<u8> {
    let part = |name: &str| translate(language, &format!("{}-{name}", notice.template), &notice.values);
    let body: String = part("body").lines().flat_map(|line| [line.trim_end(), "\r\n"]).collect();
    let message = MessageBuilder::new()
        .from((translate(language, "sender-name", &[]), format!("postmaster@{domain}")))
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
        assert!(FluentResource::try_new(source.to_owned()).is_ok());
        let starts = source.lines().filter(|line| line.starts_with(|c: char| c.is_ascii_lowercase()));
        starts.filter_map(|line| Some(line.split_once(" =")?.0)).collect()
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
