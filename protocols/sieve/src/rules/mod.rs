//! A flat, ordered list of rules that a form can edit, and its representation in Sieve.
//!
//! The script is the only stored form. [`write()`] produces it, and [`read`] recovers the list.
//!
//! Invariants:
//! - `read(&write(rules)?)` equals `rules`.
//! - [`read`] accepts only a script that [`write()`] would produce again, apart from line endings and
//!   final white space. Saving a list therefore never drops a comment or a command of the user.
//!
//! ```
//! use estafette_sieve::rules::{self, Actions, Rule};
//!
//! let actions = Actions { move_to: Some("Archive".into()), ..Actions::default() };
//! let list = [Rule { name: "All".into(), enabled: true, any: false, conditions: Vec::new(), actions }];
//! assert_eq!(rules::read(&rules::write(&list)?).as_deref(), Some(&list[..]));
//! assert_eq!(rules::read("keep;"), None);
//! # Ok::<(), rules::Invalid>(())
//! ```

mod read;
mod write;

#[cfg(test)]
mod tests;

pub use read::read;
pub use write::write;

/// The most rules in a list.
pub const RULES_MAX: usize = 200;
/// The most conditions of a rule, and the most labels that it sets.
pub const ITEMS_MAX: usize = 50;
/// The longest name or value, in bytes.
pub const TEXT_MAX_BYTES: usize = 1000;

/// The start of the comment that holds a rule's name.
pub(crate) const NAME_PREFIX: &str = "# Rule: ";
const SEEN: &str = "\\Seen";
const FLAGGED: &str = "\\Flagged";

/// Conditions, and the actions that apply to a message that meets them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rule {
    /// A name for the user, without white space at its ends.
    pub name: String,
    /// Whether the rule is evaluated.
    pub enabled: bool,
    /// Whether one condition suffices. Otherwise all must hold.
    pub any: bool,
    /// The conditions. A rule without any matches every message.
    pub conditions: Vec<Condition>,
    /// At least one action.
    pub actions: Actions,
}

/// A test on a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Compares a part of the message with a text, ignoring the case of letters.
    Compare {
        /// The part of the message.
        field: Field,
        /// The kind of comparison.
        comparison: Comparison,
        /// A literal text, which is not empty.
        value: String,
    },
    /// Compares the size of the message (RFC 5228 §5.9).
    Size {
        /// Whether the message must be larger. Otherwise it must be smaller.
        over: bool,
        /// The limit.
        bytes: u64,
    },
}

/// The part of a message that a condition examines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Field {
    /// `From`. A substring search includes the display name; other comparisons see the address.
    Sender,
    /// `To` and `Cc`, compared like [`Field::Sender`].
    Recipient,
    /// `Subject`.
    Subject,
    /// Any header. The names `from` and `subject` in lower case are taken by the other variants.
    Header(String),
    /// The visible text of the body (RFC 5173), which allows only a substring search.
    Text,
}

/// How a field is compared with a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// The field contains the text.
    Contains,
    /// The field does not contain the text, or is absent.
    NotContains,
    /// The field equals the text.
    Is,
    /// The field differs from the text, or is absent.
    IsNot,
    /// The field starts with the text.
    StartsWith,
    /// The field ends with the text.
    EndsWith,
}

/// What a rule does with a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Actions {
    /// The mailbox that receives the message instead of `INBOX`.
    pub move_to: Option<String>,
    /// IMAP keywords to add (RFC 5232).
    pub labels: Vec<String>,
    /// Adds `\Flagged`.
    pub flag: bool,
    /// Adds `\Seen`.
    pub mark_read: bool,
    /// The addresses that receive a copy.
    pub forward_to: Vec<String>,
    /// Does not store the message. Excludes `move_to`.
    pub discard: bool,
    /// Skips the later rules.
    pub stop: bool,
}

/// Why a list of rules cannot be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rule {}: {part}", rule + 1)]
pub struct Invalid {
    /// The index of the rule, starting at 0.
    pub rule: usize,
    /// The part of the rule that is at fault.
    pub part: Part,
}

/// The invalid part of a rule. An index counts the rule's conditions from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Part {
    /// The name.
    #[error("the name must be one line of at most {TEXT_MAX_BYTES} bytes, and not empty")]
    Name,
    /// The value of a condition.
    #[error("the value of a condition must be one line of at most {TEXT_MAX_BYTES} bytes, and not empty")]
    Value(usize),
    /// The header name of a condition.
    #[error("a header name consists of ASCII characters without spaces and colons")]
    Header(usize),
    /// The comparison of a condition.
    #[error("the comparison is not available for this field")]
    Comparison(usize),
    /// The mailbox to move to.
    #[error("the mailbox name is invalid")]
    Mailbox,
    /// A label.
    #[error("a label consists of ASCII characters without spaces and without ( ) {{ ] % * \" \\")]
    Label,
    /// The addresses to forward to.
    #[error("a rule forwards to at most {} valid addresses", crate::REDIRECTS_MAX)]
    Forward,
    /// The combination of actions.
    #[error("a rule needs an action, and cannot both move and discard a message")]
    Actions,
    /// The list exceeds a limit with this rule.
    #[error("there are too many rules, conditions or labels")]
    Size,
}
