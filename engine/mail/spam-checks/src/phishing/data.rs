//! Reads the data of the phishing checks: the built-in files, and an operator's additions to them.
//! The format is described at the top of each file in `data/`.

use super::checks::Check;
use super::hosts::{HostKind, Hosts};
use super::names::{Brand, Brands};
use super::wording::Phrases;
use serde::Deserialize;
use std::collections::BTreeMap;
use thiserror::Error;

/// The built-in data, as one TOML document.
pub const SHIPPED: &str = concat!(
    include_str!("data/hosts.toml"),
    "\n",
    include_str!("data/brands.toml"),
    "\n",
    include_str!("data/wording.toml"),
    "\n",
    include_str!("data/pitches.toml"),
    "\n",
    include_str!("data/scores.toml"),
);
/// The highest score of one check.
const SCORE_MAX: f64 = 20.0;

/// An error in a file of phishing data.
#[derive(Debug, Error)]
pub enum PhishingError {
    /// The file is not valid TOML, or has an unknown key.
    #[error("invalid phishing file: {0}")]
    Format(#[from] toml::de::Error),
    /// A key or a value is invalid.
    #[error("invalid entry \"{entry}\" in the phishing file: {problem}")]
    Entry {
        /// The key or the value.
        entry: String,
        /// What is wrong with it, and what to do.
        problem: &'static str,
    },
}

impl PhishingError {
    pub(super) fn entry(entry: &str, problem: &'static str) -> PhishingError {
        PhishingError::Entry { entry: entry.to_owned(), problem }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct DataFile {
    remove: Vec<String>,
    hosts: BTreeMap<HostKind, Vec<String>>,
    brands: BTreeMap<String, Brand>,
    wording: BTreeMap<String, Vec<String>>,
    scores: BTreeMap<String, f64>,
}

impl DataFile {
    fn extend(&mut self, more: DataFile) -> Result<(), PhishingError> {
        for entry in &more.remove {
            let mut is_found = self.brands.remove(entry).is_some();
            for list in self.hosts.values_mut().chain(self.wording.values_mut()) {
                is_found |= list.extract_if(.., |known| known == entry).count() > 0;
            }
            if !is_found {
                return Err(PhishingError::entry(entry, "it is no built-in brand, host or phrase"));
            }
        }
        for (kind, hosts) in more.hosts {
            self.hosts.entry(kind).or_default().extend(hosts);
        }
        for (topic, phrases) in more.wording {
            self.wording.entry(topic).or_default().extend(phrases);
        }
        for (name, brand) in more.brands {
            let known = self.brands.entry(name).or_default();
            known.domains.extend(brand.domains);
            known.aliases.extend(brand.aliases);
            known.common |= brand.common;
        }
        self.scores.extend(more.scores);
        Ok(())
    }
}

/// The compiled brands, host lists, phrases and scores. The default has none, and finds nothing.
#[derive(Debug, Default)]
pub struct Phishing {
    pub(super) brands: Brands,
    pub(super) hosts: Hosts,
    pub(super) phrases: Phrases,
    /// In the order of [`Check::ALL`].
    scores: Vec<f64>,
}

impl Phishing {
    /// Compiles the built-in data.
    ///
    /// # Errors
    /// None in practice: a test ensures that the built-in data is valid.
    pub fn shipped() -> Result<Phishing, PhishingError> {
        Phishing::extended("")
    }

    /// Compiles the built-in data with the additions in `text`, a TOML document like [`SHIPPED`].
    ///
    /// # Errors
    /// A [`PhishingError`] that describes the first problem.
    pub fn extended(text: &str) -> Result<Phishing, PhishingError> {
        Phishing::layered(&[text])
    }

    /// Like [`Phishing::extended`], with several documents that apply in order.
    ///
    /// # Errors
    /// A [`PhishingError`] that describes the first problem.
    pub fn layered(texts: &[&str]) -> Result<Phishing, PhishingError> {
        let mut file: DataFile = toml::from_str(SHIPPED)?;
        for text in texts {
            file.extend(toml::from_str(text)?)?;
        }
        for (name, score) in &file.scores {
            if !Check::ALL.iter().any(|check| check.name() == name) {
                return Err(PhishingError::entry(name, "no such check; see `estafette filter phishing`"));
            }
            if !(0.0..=SCORE_MAX).contains(score) {
                return Err(PhishingError::entry(name, "a score must be between 0 and 20"));
            }
        }
        let score = |check: &Check| file.scores.get(check.name()).copied().unwrap_or_default();
        Ok(Phishing {
            scores: Check::ALL.iter().map(score).collect(),
            hosts: Hosts::new(&file.hosts)?,
            phrases: Phrases::new(&file.wording)?,
            brands: Brands::new(file.brands)?,
        })
    }

    /// Returns whether anyone can get an address in exactly this domain.
    pub fn is_shared_domain(&self, domain: &str) -> bool {
        self.hosts.is_freemail(domain)
    }

    pub(super) fn score(&self, check: Check) -> f64 {
        self.scores.get(check as usize).copied().unwrap_or_default()
    }
}
