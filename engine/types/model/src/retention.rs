//! Retention rules, which delete the mail of folders after a time (decision 177).

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use std::fmt;
use utoipa::ToSchema;

/// The most retention rules of one customer, domain or account.
pub const RETENTION_RULES_MAX: usize = 32;
/// The longest time of a retention rule, in days.
pub const RETENTION_DAYS_MAX: u32 = 36_500;

named_enum! {
    /// The folders that a retention rule names. A special folder is found by its use (RFC 6154), whatever
    /// its name.
    pub enum RetentionFolder {
        /// Every folder.
        All = (0, "all"),
        /// The inbox.
        Inbox = (1, "inbox"),
        /// The folder for drafts.
        Drafts = (2, "drafts"),
        /// The folder for sent mail.
        Sent = (3, "sent"),
        /// The folder for spam.
        Junk = (4, "junk"),
        /// The folder for deleted mail.
        Trash = (5, "trash"),
        /// The archive folder.
        Archive = (6, "archive"),
        /// The folder that has the rule's `name`.
        Named = (7, "named"),
    }
}

/// A rule that deletes messages some days after their arrival in a folder.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(deny_unknown_fields)]
pub struct RetentionRule {
    /// The folder.
    #[n(0)] pub folder: RetentionFolder,
    /// For `named`, the full name, such as `Lists/News`. Its case matters.
    #[serde(default)]
    #[n(1)] pub name: Option<String>,
    /// Whether the rule also covers the folders below, unless they have a rule of their own.
    #[n(2)] pub subfolders: bool,
    /// The days for which a message stays, at most 36,500. With 0, the rule deletes nothing, and so
    /// exempts the folder from wider rules.
    #[n(3)] pub days: u32,
}

impl RetentionRule {
    /// Whether two rules name the same folder. One list cannot have both.
    pub fn has_same_folder(&self, other: &RetentionRule) -> bool {
        self.folder == other.folder && self.name == other.name
    }
}

/// The form in the audit log, such as `trash/*=30` or `"Lists/News"=90`.
impl fmt::Display for RetentionRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            Some(name) => write!(f, "\"{name}\"")?,
            None => write!(f, "{}", self.folder)?,
        }
        if self.subfolders && self.folder != RetentionFolder::All {
            f.write_str("/*")?;
        }
        write!(f, "={}", self.days)
    }
}
