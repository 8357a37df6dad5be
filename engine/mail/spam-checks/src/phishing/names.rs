//! Recognizes brands, people and domains in spite of spacing, homoglyphs and typing errors.

use super::PhishingError;
use super::hosts::check_domain;
use crate::fold::push_folded;
use estafette_message::registrable_domain;
use foldhash::fast::FixedState;
use serde::Deserialize;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

/// The bytes of a name, a subject or a host that are read.
pub(super) const TEXT_MAX_BYTES: usize = 1024;
/// The longest name of a brand, without spaces.
const KEY_MAX_BYTES: usize = 32;
/// Shorter labels have too many innocent look-alikes.
const LABEL_MIN_BYTES: usize = 5;
/// The same for labels that differ by one typing error.
const TYPO_MIN_BYTES: usize = 8;
/// Country codes that are sold to anyone as generic names, and so do not match `name.*`.
const GENERIC_COUNTRIES: [&str; 12] =
    ["cc", "cf", "cm", "co", "ga", "gq", "me", "ml", "pw", "su", "tk", "ws"];

pub(super) fn folded(text: &str) -> String {
    let mut out = Vec::new();
    push_folded(text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or(text), &mut out);
    String::from_utf8(out).unwrap_or_default()
}

/// Splits folded text at ASCII punctuation, spaces and symbols.
pub(super) fn words(folded: &str) -> impl Iterator<Item = &str> {
    folded.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// Appends a word, with one spelling for the ASCII characters that look alike.
fn push_skeleton(word: &str, out: &mut String) {
    for character in word.chars() {
        match character {
            'i' | '1' => out.push('l'),
            '0' => out.push('o'),
            'n' if out.ends_with('r') => {
                out.pop();
                out.push('m');
            }
            other => out.push(other),
        }
    }
}

fn skeleton(folded: &str) -> String {
    let mut out = String::with_capacity(folded.len());
    words(folded).for_each(|word| push_skeleton(word, &mut out));
    out
}

/// Returns the form in which people's names are compared: without case, accents, initials and word
/// order. Returns `None` for a single word, which many people share.
pub fn person_key(name: &str) -> Option<String> {
    let name = folded(name);
    let mut parts: Vec<String> = words(&name).filter(|word| word.len() > 1).map(skeleton).collect();
    parts.sort_unstable();
    (parts.len() > 1).then(|| parts.join(" "))
}

/// Returns the part of a registrable domain that its owner chose.
pub(super) fn label_of(site: &str) -> &str {
    site.split('.').next().unwrap_or(site)
}

/// A host name, prepared for comparison with the domains that it might imitate.
pub(super) struct HostName<'a> {
    host: &'a str,
    site: &'a str,
    /// The label of `site` in Unicode, folded.
    label: String,
    skeleton: String,
}

impl<'a> HostName<'a> {
    pub(super) fn new(host: &'a str, site: &'a str) -> HostName<'a> {
        let label = match label_of(site) {
            encoded if encoded.starts_with("xn--") => folded(&idna::domain_to_unicode(encoded).0),
            plain => folded(plain),
        };
        HostName { host, site, skeleton: skeleton(&label), label }
    }

    /// Returns whether the host reads like `genuine`, a registrable domain other than its own. The
    /// same label under another suffix usually has the same owner, unless the suffix is a typo.
    pub(super) fn imitates(&self, genuine: &str) -> bool {
        let label = label_of(genuine);
        if label.len() < LABEL_MIN_BYTES || self.site == genuine {
            return false;
        }
        let is_prefix = self.host.match_indices(genuine).any(|(at, _)| {
            let before = self.host.get(..at);
            let after = self.host.get(at + genuine.len()..);
            before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
                && after.is_some_and(|after| after.starts_with(['.', '-']) && after.len() > ".xx".len())
        });
        if label_of(self.site) == label {
            return self.site.len() < genuine.len() && is_typo(self.site, genuine);
        }
        is_prefix
            || self.skeleton == skeleton(&HostName::new(genuine, genuine).label)
            || (label.len() >= TYPO_MIN_BYTES && is_typo(&self.label, label))
    }
}

fn is_typo(one: &str, other: &str) -> bool {
    one.len().abs_diff(other.len()) <= 1
        && one.bytes().next() == other.bytes().next()
        && strsim::osa_distance(one, other) == 1
}

/// An organization whose name is abused.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Brand {
    #[serde(skip)]
    pub(super) name: String,
    pub(super) domains: Vec<String>,
    pub(super) aliases: Vec<String>,
    /// Whether the name is also an ordinary word or a surname.
    pub(super) common: bool,
}

impl Brand {
    /// Returns whether the brand sends from, or links to, this registrable domain.
    pub(super) fn owns(&self, site: &str) -> bool {
        self.domains.iter().any(|domain| match domain.strip_suffix('*') {
            Some(label) => site.strip_prefix(label).is_some_and(is_national_suffix),
            None => domain == site,
        })
    }

    /// Returns the first domain, under `com` if it has a wildcard.
    pub(super) fn main_domain(&self) -> String {
        self.domains.first().map(|domain| domain.replace('*', "com")).unwrap_or_default()
    }
}

/// Matches `com`, a country code, and `co` or `com` under a country code.
fn is_national_suffix(suffix: &str) -> bool {
    match suffix.split_once('.') {
        Some((second, country)) => matches!(second, "co" | "com") && country.len() == 2,
        None => suffix == "com" || (suffix.len() == 2 && !GENERIC_COUNTRIES.contains(&suffix)),
    }
}

/// Returns whether a registrable domain is a brand's `main` domain under another suffix at which
/// brands usually hold their names. Short labels are shared by many owners.
pub(super) fn is_sibling(site: &str, main: &str) -> bool {
    let (label, suffix) = site.split_once('.').unwrap_or_default();
    label.len() >= LABEL_MIN_BYTES
        && label == label_of(main)
        && (is_national_suffix(suffix) || matches!(suffix, "net" | "org" | "blog" | "dev" | "jobs"))
}

/// The brands, indexed by name and by domain.
#[derive(Debug, Default)]
pub(super) struct Brands {
    all: Vec<Brand>,
    /// The skeleton of each name and alias, and of their prefixes, which map to `None`.
    by_name: HashMap<String, Option<usize>, FixedState>,
    by_label: HashMap<String, Vec<usize>, FixedState>,
    /// The main domain of each brand whose name is no ordinary word, by the skeleton of its label.
    by_skeleton: HashMap<String, String, FixedState>,
}

impl Brands {
    pub(super) fn new(named: BTreeMap<String, Brand>) -> Result<Brands, PhishingError> {
        let mut brands = Brands::default();
        for (index, (name, brand)) in named.into_iter().enumerate() {
            if brand.domains.is_empty() {
                return Err(PhishingError::entry(&name, "a brand needs at least one domain"));
            }
            for domain in &brand.domains {
                check_domain(domain.strip_suffix(".*").unwrap_or(domain))?;
                if !domain.ends_with(".*") && registrable_domain(domain) != domain {
                    return Err(PhishingError::entry(domain, "write the domain without subdomains"));
                }
                brands.by_label.entry(label_of(domain).to_owned()).or_default().push(index);
            }
            for alias in brand.aliases.iter().chain([&name]) {
                let key = skeleton(&folded(alias));
                if !(2..=KEY_MAX_BYTES).contains(&key.len()) {
                    return Err(PhishingError::entry(alias, "a brand's name needs 2 to 32 letters"));
                }
                for prefix in (1..key.len()).filter_map(|end| key.get(..end)) {
                    brands.by_name.entry(prefix.to_owned()).or_default();
                }
                brands.by_name.insert(key, Some(index));
            }
            let main = brand.main_domain();
            if !brand.common && label_of(&main).len() >= LABEL_MIN_BYTES {
                brands.by_skeleton.insert(skeleton(label_of(&main)), main);
            }
            brands.all.push(Brand { name, ..brand });
        }
        Ok(brands)
    }

    /// Yields the brands that own a registrable domain.
    pub(super) fn owners<'a>(&'a self, site: &'a str) -> impl Iterator<Item = &'a Brand> {
        let indexes = self.by_label.get(label_of(site)).into_iter().flatten();
        indexes.filter_map(|index| self.all.get(*index)).filter(move |brand| brand.owns(site))
    }

    /// Returns whether two registrable domains are equal or belong to one brand.
    pub(super) fn are_related(&self, one: &str, other: &str) -> bool {
        one == other || self.owners(one).any(|brand| brand.owns(other))
    }

    /// Returns the brands that consecutive words spell, with the positions of those words.
    pub(super) fn named_in(&self, words: &[&str]) -> Vec<(&Brand, Range<usize>)> {
        let mut found = Vec::new();
        let mut key = String::new();
        let mut start = 0;
        while start < words.len() {
            key.clear();
            let mut longest = None;
            for (last, word) in words.iter().enumerate().skip(start) {
                push_skeleton(word, &mut key);
                let Some(index) = self.by_name.get(&key) else { break };
                let brand = index.and_then(|index| self.all.get(index));
                longest = brand.map(|brand| (brand, start..last + 1)).or(longest);
            }
            start = longest.as_ref().map_or(start + 1, |(_, place)| place.end);
            found.extend(longest);
        }
        found
    }

    /// Returns the domain of a brand that a host imitates: by its spelling, as in `paypa1.com`, or
    /// by containing it, as in `paypal-login.example` and `paypal.com.example.net`.
    pub(super) fn imitated_by(&self, name: &HostName<'_>) -> Option<&str> {
        if self.owners(name.site).next().is_some() {
            return None;
        }
        let main = |key: &str| self.by_skeleton.get(key).map(String::as_str);
        let by_word = || words(&name.label).find_map(|word| main(&skeleton(word)));
        let by_prefix = || {
            let below =
                name.host.strip_suffix(name.site)?.split('.').filter(|label| label.len() >= LABEL_MIN_BYTES);
            below.filter_map(|label| main(&skeleton(label))).find(|main| name.imitates(main))
        };
        let by_spelling = main(&name.skeleton).filter(|main| !is_sibling(name.site, main));
        by_spelling.or_else(|| name.label.contains('-').then(by_word)?).or_else(by_prefix)
    }

    /// Like [`Brands::imitated_by`], but also finds typing errors, at the cost of a linear search.
    pub(super) fn mistyped_by(&self, name: &HostName<'_>) -> Option<&str> {
        self.imitated_by(name).or_else(|| {
            let mains = self.by_skeleton.values().map(String::as_str);
            let first = name.label.bytes().next();
            let similar = mains.filter(|main| main.bytes().next() == first);
            let mut long = similar.filter(|main| label_of(main).len() >= TYPO_MIN_BYTES);
            let found = long.find(|main| is_typo(&name.label, label_of(main)));
            found.filter(|_| self.owners(name.site).next().is_none())
        })
    }
}

/// Returns whether a word looks machine-made: it alternates between letters and digits or between
/// cases, or cannot be pronounced.
pub(super) fn is_random(word: &str) -> bool {
    const CHANGES_MIN: usize = 4;
    const CONSONANTS_MIN: usize = 7;
    let bytes = word.as_bytes();
    let is_change = |pair: &&[u8]| match pair {
        [one, next] => {
            one.is_ascii_digit() != next.is_ascii_digit()
                || (one.is_ascii_lowercase() && next.is_ascii_uppercase())
        }
        _ => false,
    };
    let is_consonant = |b: &u8| b.is_ascii_alphabetic() && !b"aeiouy".contains(&b.to_ascii_lowercase());
    bytes.iter().all(u8::is_ascii_alphanumeric)
        && (bytes.windows(2).filter(is_change).count() >= CHANGES_MIN
            || bytes.split(|b| !is_consonant(b)).any(|run| run.len() >= CONSONANTS_MIN))
}

/// Counts the Latin words that contain Greek or Cyrillic letters or invisible characters, and the
/// words in mathematical letters.
pub(super) fn disguised_words(text: &str) -> usize {
    if text.is_ascii() {
        return 0;
    }
    let is_foreign =
        |c: char| matches!(c, '\u{391}'..='\u{3c9}' | '\u{400}'..='\u{52f}') && !"μΩ".contains(c);
    let is_filler = |c: char| matches!(c, '\u{334}'..='\u{338}' | '\u{34f}' | '\u{200b}'..='\u{200f}' | '\u{2060}'..='\u{2064}' | '\u{feff}');
    let is_disguised = |word: &&str| {
        let is_latin = |piece: &&str| piece.bytes().any(|b| b.is_ascii_alphabetic());
        (is_latin(word) && word.contains(is_foreign))
            || word.split(is_filler).filter(is_latin).count() > 1
            || word.chars().filter(|c| matches!(c, '\u{1d400}'..='\u{1d7cb}')).count() > 1
    };
    let words = text.split(|c: char| c.is_whitespace() || c.is_ascii_punctuation() || c.is_ascii_digit());
    words.filter(|word| !word.is_ascii()).filter(is_disguised).count()
}
