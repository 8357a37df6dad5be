//! The Fluent texts of generated mail, and the choice of their language.

use estafette_directory::{Directory, Language};
use estafette_types::{AccountId, Address, DomainId};
use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource};
use std::sync::LazyLock;

const ENGLISH: &str = include_str!("en.ftl");
const FRENCH: &str = include_str!("fr.ftl");
const UNTRANSLATED: &str = include_str!("untranslated.ftl");

type Bundle = FluentBundle<FluentResource>;

/// Malformed messages are left out. A test ensures that there are none.
fn load(language: Language, source: &str) -> Bundle {
    let locale: unic_langid::LanguageIdentifier = language.as_str().parse().unwrap_or_default();
    let mut bundle = FluentBundle::new_concurrent(vec![locale]);
    // In plain text, the bidirectional isolates show as boxes and become part of links.
    bundle.set_use_isolating(false);
    for source in [UNTRANSLATED, source] {
        bundle.add_resource_overriding(
            FluentResource::try_new(source.to_owned()).unwrap_or_else(|(valid, _)| valid),
        );
    }
    bundle
}

/// Formats a Fluent message with its variables. An unknown message yields its `id`.
pub fn translate(language: Language, id: &str, variables: &[(&str, &str)]) -> String {
    static EN: LazyLock<Bundle> = LazyLock::new(|| load(Language::En, ENGLISH));
    static FR: LazyLock<Bundle> = LazyLock::new(|| load(Language::Fr, FRENCH));
    let bundle = match language {
        Language::En => &EN,
        Language::Fr => &FR,
    };
    let Some(pattern) = bundle.get_message(id).and_then(|message| message.value()) else {
        return id.to_owned();
    };
    let variables: FluentArgs<'_> = variables.iter().copied().collect();
    bundle.format_pattern(pattern, Some(&variables), &mut Vec::new()).into_owned()
}

/// Formats a Fluent message for a reader whose language is unknown.
pub fn english(id: &str, variables: &[(&str, &str)]) -> String {
    translate(Language::En, id, variables)
}

/// Returns the language that an account prefers, or else that of the domain, or else the server's.
pub fn language(directory: &Directory, account: Option<AccountId>, domain: Option<DomainId>) -> Language {
    let preferred = account.and_then(|account| directory.preferences(account).language);
    let of = |domain: DomainId| directory.domain_sending(domain).language;
    let chosen = preferred.or_else(|| of(domain?)).or_else(|| of(directory.domain(domain?)?.parent?));
    chosen.unwrap_or(directory.service_mail().language)
}

/// Returns the language for the reader of an address, which is English if its domain is not hosted.
pub fn language_at(directory: &Directory, address: &Address) -> Language {
    let Some(domain) = directory.proven_domain(&address.domain) else { return Language::En };
    language(directory, directory.owners(address).first().copied(), Some(domain.id))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(source: &str) -> Vec<&str> {
        FluentResource::try_new(source.to_owned()).unwrap();
        let starts = source.lines().filter(|line| line.starts_with(|c: char| c.is_ascii_lowercase()));
        starts.filter_map(|line| Some(line.split_once(" =")?.0)).collect()
    }

    #[test]
    fn every_text_exists_in_both_languages() {
        assert_eq!(ids(ENGLISH), ids(FRENCH));
        assert!(ids(UNTRANSLATED).iter().all(|id| !ids(ENGLISH).contains(id)));
        assert_eq!(english("imip-subject", &[("purpose", "ACCEPTED"), ("title", "Tea")]), "Accepted: Tea");
    }
}
