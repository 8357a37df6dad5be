//! The Fluent texts of generated mail, and the choice of their language (decision 180).
//!
//! Invariant: every message has a text. One that a language lacks, or that cannot be formatted,
//! comes from the next source, and in the end from the built-in English.

use estafette_directory::{Directory, Language};
use estafette_types::{AccountId, Address, DomainId};
use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource, FluentValue};
use fluent_syntax::ast::Entry;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::sync::{Arc, LazyLock};

/// The messages that a translation of the server's mail may have.
pub const ENGLISH: &str = include_str!("en.ftl");
const UNTRANSLATED: &str = include_str!("untranslated.ftl");
/// The tag, the name and the messages of each language that is part of the program.
const BUILT_IN: [(Language, &str, &str); 4] = [
    (Language::of(*b"de"), "Deutsch", include_str!("de.ftl")),
    (Language::EN, "English", ENGLISH),
    (Language::FR, "Français", include_str!("fr.ftl")),
    (Language::of(*b"nl"), "Nederlands", include_str!("nl.ftl")),
];
/// The most languages that stay parsed. It exceeds the number that the directory holds at one time.
const PARSED_MAX: usize = 64;

/// Returns the name of a language that is part of the program.
pub fn built_in_name(language: Language) -> Option<&'static str> {
    BUILT_IN.iter().find(|(tag, ..)| *tag == language).map(|(_, name, _)| *name)
}

/// Returns the built-in and the imported languages, each with its name.
pub fn languages(directory: &Directory) -> BTreeMap<Language, &str> {
    let built_in = BUILT_IN.iter().map(|(tag, name, _)| (*tag, *name));
    built_in.chain(directory.translations().map(|(tag, files)| (tag, files.name.as_str()))).collect()
}

/// Returns `wanted` if the server has that language, or else its closest parent (RFC 4647 §3.4).
pub fn available(directory: &Directory, wanted: Language) -> Option<Language> {
    wanted.with_parents().find(|tag| built_in_name(*tag).is_some() || directory.translation(*tag).is_some())
}

/// Messages that are formatted by the plural rules of one language.
struct Layer {
    /// The messages that this layer supplies. The bundle has further ones, to which they may refer.
    ids: HashSet<String>,
    bundle: FluentBundle<FluentResource>,
}

impl Layer {
    /// Later sources replace the messages of earlier ones. Malformed messages are left out.
    fn new(language: Language, base: &[&str], own: &[&str]) -> Layer {
        let locale: unic_langid::LanguageIdentifier = language.as_str().parse().unwrap_or_default();
        let mut bundle = FluentBundle::new_concurrent(vec![locale]);
        // In plain text, the bidirectional isolates show as boxes and become part of links.
        bundle.set_use_isolating(false);
        let parse =
            |source: &&str| FluentResource::try_new((*source).to_owned()).unwrap_or_else(|(valid, _)| valid);
        base.iter().map(parse).for_each(|resource| bundle.add_resource_overriding(resource));
        let mut ids = HashSet::new();
        for resource in own.iter().map(parse) {
            for entry in resource.entries() {
                if let Entry::Message(message) = entry {
                    ids.insert(message.id.name.to_owned());
                }
            }
            bundle.add_resource_overriding(resource);
        }
        Layer { ids, bundle }
    }

    /// Returns the text, and whether it had all that it refers to.
    fn format(&self, id: &str, variables: &FluentArgs<'_>) -> Option<(String, bool)> {
        let pattern = self.bundle.get_message(self.ids.get(id)?)?.value()?;
        let mut errors = Vec::new();
        let text = self.bundle.format_pattern(pattern, Some(variables), &mut errors).into_owned();
        Some((text, errors.is_empty()))
    }
}

/// The texts of one language, as they were when it was looked up. A clone is cheap.
#[derive(Clone)]
pub struct Texts {
    tag: Language,
    /// The layers above the built-in English, in the order in which they are asked.
    layers: Arc<[Layer]>,
}

impl fmt::Debug for Texts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Texts({})", self.tag)
    }
}

impl Texts {
    /// Returns the texts of a language, with the operator's corrections.
    pub fn of(directory: &Directory, tag: Language) -> Texts {
        /// Each language with the versions of the imported files from which it was made.
        static PARSED: Mutex<BTreeMap<Language, (String, Texts)>> = Mutex::new(BTreeMap::new());
        let imported = tag.with_parents().chain([Language::EN]).filter_map(|tag| directory.translation(tag));
        let versions: String = imported.map(|files| files.version.as_str()).collect();
        if let Some((known, texts)) = PARSED.lock().get(&tag)
            && *known == versions
        {
            return texts.clone();
        }
        let texts = Texts::load(tag, |tag| directory.translation(tag).map(|files| files.mail.as_str()));
        let mut parsed = PARSED.lock();
        if parsed.len() >= PARSED_MAX {
            parsed.clear();
        }
        parsed.insert(tag, (versions, texts.clone()));
        texts
    }

    /// Parses the built-in texts of a language, and those that `imported` has for a tag.
    pub fn load<'a>(tag: Language, imported: impl Fn(Language) -> Option<&'a str>) -> Texts {
        let english: Vec<&str> = [ENGLISH].into_iter().chain(imported(Language::EN)).collect();
        let mut own = Vec::new();
        for tag in tag.with_parents().filter(|tag| *tag != Language::EN) {
            own.extend(imported(tag));
            own.extend(BUILT_IN.iter().filter(|(of, ..)| *of == tag).map(|(.., source)| *source));
        }
        own.reverse();
        Texts {
            tag,
            layers: Arc::new([Layer::new(tag, &english, &own), Layer::new(Language::EN, &[], &english)]),
        }
    }

    /// The tag of the language.
    pub fn tag(&self) -> Language {
        self.tag
    }

    /// Writes a time in UTC, to the minute. `time_ms` counts from 1970.
    pub fn date(&self, time_ms: u64) -> String {
        let seconds = i64::try_from(time_ms / 1000).unwrap_or_default();
        let at =
            time::OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(time::OffsetDateTime::UNIX_EPOCH);
        let [month, day, hour, minute] =
            [at.month().into(), at.day(), at.hour(), at.minute()].map(|number: u8| format!("{number:02}"));
        let year = at.year().to_string();
        let parts = [("year", &year), ("month", &month), ("day", &day), ("hour", &hour), ("minute", &minute)];
        translate(self, "format-date", &parts.map(|(name, value)| (name, value.as_str())))
    }

    /// Writes a number of bytes in a binary unit, such as `1.5 GiB`.
    pub fn size(&self, bytes: u64) -> String {
        let text = bytesize::ByteSize(bytes).display().iec().to_string();
        let point = translate(self, "format-decimal-point", &[]);
        text.replace('.', &point).replace('B', &translate(self, "format-byte", &[]))
    }
}

/// Formats a Fluent message with its variables. An unknown message yields its `id`.
pub fn translate(texts: &Texts, id: &str, variables: &[(&str, &str)]) -> String {
    let arguments = arguments(variables);
    let mut attempts = texts.layers.iter().filter_map(|layer| layer.format(id, &arguments));
    attempts.find(|(_, is_complete)| *is_complete).map_or_else(|| english(id, variables), |(text, _)| text)
}

/// Formats a Fluent message for a reader whose language is unknown.
pub fn english(id: &str, variables: &[(&str, &str)]) -> String {
    static LAYER: LazyLock<Layer> = LazyLock::new(|| Layer::new(Language::EN, &[], &[UNTRANSLATED, ENGLISH]));
    LAYER.format(id, &arguments(variables)).map_or_else(|| id.to_owned(), |(text, _)| text)
}

/// A value becomes a number, which can select a plural form, unless that would change its spelling.
fn arguments<'a>(variables: &[(&'a str, &'a str)]) -> FluentArgs<'a> {
    let value = |text: &'a str| match text.parse::<u32>() {
        Ok(number) if number.to_string() == text => FluentValue::from(number),
        _ => FluentValue::from(text),
    };
    variables.iter().map(|(name, text)| (*name, value(text))).collect()
}

/// Returns the texts in the language that an account prefers, or else in that of the domain, or else
/// in the server's. A choice of a language that was deleted is passed over.
pub fn language(directory: &Directory, account: Option<AccountId>, domain: Option<DomainId>) -> Texts {
    let of = |domain: DomainId| directory.domain_sending(domain).language;
    let choices = [
        account.and_then(|account| directory.preferences(account).language),
        domain.and_then(of),
        domain.and_then(|domain| of(directory.domain(domain)?.parent?)),
        Some(directory.service_mail().language),
    ];
    let chosen = choices.into_iter().flatten().find_map(|tag| available(directory, tag));
    Texts::of(directory, chosen.unwrap_or_default())
}

/// Returns the texts for the reader of an address, which are English if its domain is not hosted.
pub fn language_at(directory: &Directory, address: &Address) -> Texts {
    let Some(domain) = directory.proven_domain(&address.domain) else {
        return Texts::of(directory, Language::EN);
    };
    language(directory, directory.owners(address).first().copied(), Some(domain.id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generated::check::{Reader, check_messages, entries};

    fn ids(source: &str) -> std::collections::BTreeSet<&str> {
        entries(source).filter_map(|entry| entry.id).collect()
    }

    #[test]
    fn every_built_in_language_has_every_text() {
        for (tag, _, source) in BUILT_IN {
            assert_eq!(ids(source), ids(ENGLISH), "{tag}");
            assert_eq!(check_messages(source, ENGLISH, Reader::Mail), [], "{tag}");
        }
        assert!(ids(UNTRANSLATED).is_disjoint(&ids(ENGLISH)));
        assert_eq!(english("imip-subject", &[("purpose", "ACCEPTED"), ("title", "Tea")]), "Accepted: Tea");
    }

    #[test]
    fn texts_fall_back_one_by_one() {
        let source = "digest-more = Meer.\nflood-subject = { $gone }\n\
                      security-omitted = { $count ->\n [one] Eén\n *[other] { $count }\n }\n";
        let tag: Language = "nl-BE".parse().unwrap();
        let texts = Texts::load(tag, |of| (of == tag).then_some(source));
        assert_eq!(translate(&texts, "digest-more", &[]), "Meer.");
        assert_eq!(translate(&texts, "flood-subject", &[]), english("flood-subject", &[]));
        assert_eq!(translate(&texts, "security-omitted", &[("count", "1")]), "Eén");
        assert_eq!(translate(&texts, "security-omitted", &[("count", "007")]), "007");
        assert_eq!(texts.date(1_800_432_000_000), "20-01-2027 08:00 UTC");
        assert_eq!(texts.size(1536), "1,5 KiB");
    }
}
