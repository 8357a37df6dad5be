//! Message keywords, in the form in which they are stored.

use std::fmt;

/// The maximum length of a keyword in bytes.
pub const KEYWORD_MAX_BYTES: usize = 100;

/// A keyword: an atom that does not begin with `\` (`flag-keyword` in RFC 9051 §9). Comparison
/// ignores case.
#[derive(Clone, Debug)]
pub struct Keyword(String);

/// The string is empty, too long, or contains a character that is not allowed in an atom.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a keyword must be an atom of 1 to 100 characters")]
pub struct KeywordError;

impl Keyword {
    /// Validates a keyword.
    ///
    /// # Errors
    /// Fails unless `text` is an atom of at most [`KEYWORD_MAX_BYTES`].
    pub fn parse(text: &str) -> Result<Keyword, KeywordError> {
        let atom = |b: u8| b.is_ascii_graphic() && !b"(){%*\"\\]".contains(&b);
        let good = (1..=KEYWORD_MAX_BYTES).contains(&text.len()) && text.bytes().all(atom);
        if good { Ok(Keyword(text.to_owned())) } else { Err(KeywordError) }
    }

    /// The keyword in its original case.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl PartialEq for Keyword {
    fn eq(&self, other: &Keyword) -> bool {
        self.0.eq_ignore_ascii_case(&other.0)
    }
}

impl Eq for Keyword {}

impl fmt::Display for Keyword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

estafette_record::as_text!(Keyword, |keyword| &keyword.0);

impl TryFrom<String> for Keyword {
    type Error = KeywordError;
    fn try_from(text: String) -> Result<Keyword, KeywordError> {
        Keyword::parse(&text)
    }
}

impl From<Keyword> for String {
    fn from(keyword: Keyword) -> String {
        keyword.0
    }
}
