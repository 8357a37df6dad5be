//! The texts with which operators add or correct a language (decision 180).
//!
//! The API checks the content, because that depends on the English texts of the running program.

use crate::Language;
use crate::command::Reply;
use crate::decide::{Draft, check_range, check_text};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use std::fmt;

/// The most bytes in the files of one language, which must fit into one row.
pub const TRANSLATION_MAX_BYTES: usize = 600 * 1024;
/// The most languages with stored texts. Every node holds them all in memory.
const TRANSLATIONS_MAX: u64 = 50;

/// The stored files of one language. An empty one changes no text.
#[rustfmt::skip]
#[derive(Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Translation {
    /// The name of the language, in that language.
    #[n(0)] pub name: String,
    /// The Fluent messages of the server's mail.
    #[n(1)] pub mail: String,
    /// The Fluent messages of the web pages.
    #[n(2)] pub pages: String,
    /// Sections of the help.
    #[n(3)] pub help: String,
    /// A hexadecimal hash of the files, by which caches notice a change.
    #[n(4)] pub version: String,
}

impl Translation {
    /// The size of the files together, in bytes.
    pub fn bytes(&self) -> usize {
        self.mail.len() + self.pages.len() + self.help.len()
    }
}

impl fmt::Debug for Translation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Translation({}, {})", self.name, self.version)
    }
}

impl Directory {
    /// The texts that an operator has stored for exactly this tag.
    pub fn translation(&self, language: Language) -> Option<&Translation> {
        self.translations.get(language.as_str())
    }

    /// All languages for which an operator has stored texts.
    pub fn translations(&self) -> impl Iterator<Item = (Language, &Translation)> {
        self.translations.iter().filter_map(|(tag, texts)| Some((tag.parse().ok()?, texts)))
    }
}

impl Record {
    /// Whether the row chooses a language that the first cluster format does not have.
    pub(crate) fn has_later_language(&self) -> bool {
        let language = match self {
            Record::OwnerSettings(_, settings) => settings.preferences.language,
            Record::DomainSending(_, sending) => sending.language,
            _ => None,
        };
        language.is_some_and(|language| !language.is_in_first_format())
    }
}

impl Draft<'_> {
    /// Accounts and domains keep their choice of a removed language, which applies again if it returns.
    pub(crate) fn set_translation(
        &mut self,
        language: Language,
        after: Option<&Translation>,
    ) -> Result<Reply, Refusal> {
        let before = self.directory.translation(language);
        self.audit.object = language.to_string();
        self.audit.changed("name", before.map(|old| &old.name), after.map(|new| &new.name));
        let Some(after) = after else {
            self.remove(RecordName::Translation(language.to_string()));
            return Ok(Reply::Done);
        };
        let others = self.directory.translations().filter(|(tag, _)| *tag != language).count();
        check_range("languages", others as u64 + 1, 1, TRANSLATIONS_MAX)?;
        check_range("bytes", after.bytes() as u64, 0, TRANSLATION_MAX_BYTES as u64)?;
        check_text("name", &after.name, false)?;
        self.put(Record::Translation(language.to_string(), after.clone()));
        Ok(Reply::Done)
    }
}
