//! Texts that are stored as a code and values, and put into words when they are shown (decision 081).
//!
//! The words of a code are the Fluent message `phrase-CODE` of the web application. The server uses
//! the English message, for headers, the CLI and the text members of the API.
//!
//! Invariant: a value is never parsed, so a name from a message cannot change the text around it.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::LazyLock;
use utoipa::ToSchema;

const ENGLISH: &str = include_str!("../../../web/app/src/features/phrases/en.ftl");

/// A text in a form that clients can translate: a literal, a code with values, or a list.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(untagged)]
#[schema(no_recursion)]
#[cbor(flat)]
pub enum Phrase {
    /// A name, a number or an operator's own text, which is the same in every language.
    #[n(0)] Literal(#[n(0)] String),
    /// A text of the server.
    #[n(1)] Coded {
        /// The stable name of the text.
        #[n(0)] code: Cow<'static, str>,
        /// The values that the text mentions.
        #[n(1)] values: BTreeMap<Cow<'static, str>, Phrase>,
    },
    /// Several phrases.
    #[n(2)] List {
        /// The name of the text that joins two of the parts: `clauses` or `and`.
        #[n(0)] code: Cow<'static, str>,
        /// The phrases in their order.
        #[n(1)] parts: Vec<Phrase>,
    },
}

/// Makes a [`Phrase`] from a code and its values, which are strings or phrases.
///
/// ```
/// let phrase = estafette_model::phrase!("filed", name = "Bills");
/// assert_eq!(phrase.to_string(), "filed into Bills");
/// ```
#[macro_export]
macro_rules! phrase {
    ($code:literal $(, $name:ident = $value:expr)* $(,)?) => {
        $crate::Phrase::coded($code)$(.with(stringify!($name), $crate::Phrase::from($value)))*
    };
}

impl Phrase {
    /// Makes a phrase without values, from a code that may be computed.
    pub fn coded(code: impl Into<Cow<'static, str>>) -> Phrase {
        Phrase::Coded { code: code.into(), values: BTreeMap::new() }
    }

    /// Adds a value to a coded phrase.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: Phrase) -> Phrase {
        if let Phrase::Coded { values, .. } = &mut self {
            values.insert(name.into(), value);
        }
        self
    }

    /// Joins independent clauses, which semicolons separate in English.
    pub fn clauses(parts: Vec<Phrase>) -> Phrase {
        Phrase::List { code: "clauses".into(), parts }
    }

    /// Joins phrases with "and".
    pub fn and(parts: Vec<Phrase>) -> Phrase {
        Phrase::List { code: "and".into(), parts }
    }

    /// Returns whether this is a coded phrase with the code `wanted`.
    pub fn is(&self, wanted: &str) -> bool {
        matches!(self, Phrase::Coded { code, .. } if code == wanted)
    }

    /// Returns a value of a coded phrase.
    pub fn value(&self, name: &str) -> Option<&Phrase> {
        if let Phrase::Coded { values, .. } = self { values.get(name) } else { None }
    }

    /// Returns the parts of a list. Any other phrase is its own only part.
    pub fn parts(&self) -> &[Phrase] {
        if let Phrase::List { parts, .. } = self { parts } else { std::slice::from_ref(self) }
    }
}

impl Default for Phrase {
    fn default() -> Phrase {
        Phrase::Literal(String::new())
    }
}

impl<T: Into<String>> From<T> for Phrase {
    fn from(text: T) -> Phrase {
        Phrase::Literal(text.into())
    }
}

/// Returns the English message of a code. A code that a newer node has stored stands for itself.
fn english(code: &str) -> &str {
    static MESSAGES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| {
        ENGLISH.lines().filter_map(|line| line.strip_prefix("phrase-")?.split_once(" = ")).collect()
    });
    MESSAGES.get(code).copied().unwrap_or(code)
}

/// Writes the phrase in English.
impl fmt::Display for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Phrase::Literal(text) => f.write_str(text),
            Phrase::Coded { code, values } => english(code).split("{ $").try_for_each(|piece| {
                let (name, text) = piece.split_once(" }").unwrap_or(("", piece));
                values.get(name).map_or(Ok(()), |value| value.fmt(f))?;
                f.write_str(text)
            }),
            Phrase::List { code, parts } => {
                let separator = english(code).trim_start_matches("{ $part }").trim_end_matches("{ $part2 }");
                let separators = std::iter::once("").chain(std::iter::repeat(separator));
                separators.zip(parts).try_for_each(|(separator, part)| write!(f, "{separator}{part}"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phrase_is_stored_and_then_shown_in_english() {
        let actions = Phrase::and(vec![phrase!("filed", name = "{ $name }"), phrase!("inbox")]);
        let phrase = Phrase::clauses(vec![phrase!("sieve", part = actions), Phrase::coded("unknown")]);
        let stored: Phrase = minicbor::decode(&minicbor::to_vec(&phrase).unwrap()).unwrap();
        assert_eq!(stored, phrase);
        assert_eq!(
            stored.to_string(),
            "filed into { $name } and delivered to the inbox by the account's Sieve script; unknown"
        );
    }
}
