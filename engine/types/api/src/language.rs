//! The languages of the pages and of the server's mail.

use crate::Language;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A language that accounts and domains can choose.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LanguageSummary {
    /// Its tag.
    pub language: Language,
    /// Its name, in that language.
    pub name: String,
    /// Whether the program has texts in it.
    pub built_in: bool,
    /// Whether an operator has imported texts for it. They replace built-in texts one by one.
    pub imported: bool,
}

/// The files of a language. Each may hold any part of the texts of the template, or be omitted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LanguageFiles {
    /// The name of the language, in that language. Only a new language needs one.
    pub name: Option<String>,
    /// `mail.ftl`: the Fluent messages of the server's mail, and of the pages that this mail links to.
    pub mail: String,
    /// `pages.ftl`: the Fluent messages of the web pages.
    pub pages: String,
    /// `help.txt`: the sections of the help.
    pub help: String,
}
