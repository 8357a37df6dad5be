//! Message flags (RFC 9051 §2.3.2) and special-use mailbox attributes (RFC 6154).

use estafette_record::{Decode, Encode};
use std::fmt;
use std::hash::{Hash, Hasher};

/// The longest keyword, in bytes.
pub const KEYWORD_MAX: usize = 255;

/// `flag-keyword = "$MDNSent" / "$Forwarded" / … / atom`: 1 to [`KEYWORD_MAX`] bytes. Case is
/// preserved, but ignored in comparisons.
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(transparent)]
pub struct Keyword(String);

impl Keyword {
    /// Validates a keyword; `None` if it is not an atom or is too long.
    pub fn new(text: &str) -> Option<Keyword> {
        let valid = (1..=KEYWORD_MAX).contains(&text.len()) && text.bytes().all(super::chars::is_atom);
        valid.then(|| Keyword(text.to_owned()))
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

impl Hash for Keyword {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for byte in self.0.bytes() {
            state.write_u8(byte.to_ascii_lowercase());
        }
    }
}

impl fmt::Display for Keyword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// `flag = "\Answered" / "\Flagged" / "\Deleted" / "\Seen" / "\Draft" / flag-keyword`. `\Recent`,
/// which no client can set, is dropped by the parser; other words after a backslash are errors.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Flag {
    /// `\Answered`
    Answered,
    /// `\Flagged`
    Flagged,
    /// `\Deleted`
    Deleted,
    /// `\Seen`
    Seen,
    /// `\Draft`
    Draft,
    /// A keyword.
    Keyword(Keyword),
}

impl Flag {
    /// The system flags, in the order in which they are listed.
    pub const SYSTEM: [Flag; 5] = [Flag::Answered, Flag::Flagged, Flag::Deleted, Flag::Seen, Flag::Draft];

    /// Parses a system flag (ignoring case) or a keyword. Anything else, including `\Recent`, gives
    /// `None`.
    pub fn parse(text: &str) -> Option<Flag> {
        if !text.starts_with('\\') {
            return Keyword::new(text).map(Flag::Keyword);
        }
        Flag::SYSTEM.into_iter().find(|flag| flag.as_str().eq_ignore_ascii_case(text))
    }

    /// The wire form.
    pub fn as_str(&self) -> &str {
        match self {
            Flag::Answered => "\\Answered",
            Flag::Flagged => "\\Flagged",
            Flag::Deleted => "\\Deleted",
            Flag::Seen => "\\Seen",
            Flag::Draft => "\\Draft",
            Flag::Keyword(keyword) => keyword.as_str(),
        }
    }
}

impl fmt::Display for Flag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// `use-attr` (RFC 6154 §6, RFC 8457): a special-use mailbox attribute.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(index_only)]
pub enum SpecialUse {
    /// `\All`
    #[n(0)] All,
    /// `\Archive`
    #[n(1)] Archive,
    /// `\Drafts`
    #[n(2)] Drafts,
    /// `\Flagged`
    #[n(3)] Flagged,
    /// `\Important` (RFC 8457)
    #[n(4)] Important,
    /// `\Junk`
    #[n(5)] Junk,
    /// `\Sent`
    #[n(6)] Sent,
    /// `\Trash`
    #[n(7)] Trash,
}

impl SpecialUse {
    /// All attributes.
    pub const EVERY: [SpecialUse; 8] = [
        SpecialUse::All,
        SpecialUse::Archive,
        SpecialUse::Drafts,
        SpecialUse::Flagged,
        SpecialUse::Important,
        SpecialUse::Junk,
        SpecialUse::Sent,
        SpecialUse::Trash,
    ];

    /// Reads `\Drafts`, without case.
    pub fn parse(text: &str) -> Option<SpecialUse> {
        SpecialUse::EVERY.into_iter().find(|attribute| attribute.as_str().eq_ignore_ascii_case(text))
    }

    /// The wire form.
    pub fn as_str(self) -> &'static str {
        match self {
            SpecialUse::All => "\\All",
            SpecialUse::Archive => "\\Archive",
            SpecialUse::Drafts => "\\Drafts",
            SpecialUse::Flagged => "\\Flagged",
            SpecialUse::Important => "\\Important",
            SpecialUse::Junk => "\\Junk",
            SpecialUse::Sent => "\\Sent",
            SpecialUse::Trash => "\\Trash",
        }
    }
}

impl fmt::Display for SpecialUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_read_without_case_and_bad_ones_refused() {
        assert_eq!(Flag::parse("\\sEEN"), Some(Flag::Seen));
        assert_eq!(Flag::parse("$Forwarded"), Flag::parse("$forwarded"));
        assert_eq!(Flag::parse("NonJunk").unwrap().as_str(), "NonJunk");
        for text in ["", "\\", "\\Recent", "\\Foo", "a b", "a(b", "é", "a]b", "a\"b", "a%", "*"] {
            assert_eq!(Flag::parse(text), None, "{text}");
        }
        assert_eq!(Keyword::new(&"k".repeat(KEYWORD_MAX + 1)), None);
        for special in SpecialUse::EVERY {
            assert_eq!(SpecialUse::parse(&special.as_str().to_uppercase()), Some(special));
        }
    }
}
