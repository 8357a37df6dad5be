//! Message flags (RFC 9051 §2.3.2): system flags as bits, and keywords as numbers within their
//! mailbox.

use super::codec::{Reader, Writer};
use estafette_record::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Write};
use estafette_types::{Keyword, KeywordError};

/// The maximum number of keywords per mailbox.
pub const KEYWORDS_MAX: usize = 128;

/// System flags of a message as bits (RFC 9051 §2.3.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, Encode, Decode)]
#[cbor(transparent)]
pub struct SystemFlags(u8);

impl SystemFlags {
    /// The empty set.
    pub const NONE: SystemFlags = SystemFlags(0);
    /// `\Seen`
    pub const SEEN: SystemFlags = SystemFlags(1);
    /// `\Answered`
    pub const ANSWERED: SystemFlags = SystemFlags(2);
    /// `\Flagged`
    pub const FLAGGED: SystemFlags = SystemFlags(4);
    /// `\Deleted`
    pub const DELETED: SystemFlags = SystemFlags(8);
    /// `\Draft`
    pub const DRAFT: SystemFlags = SystemFlags(16);
    /// Each flag with its name in IMAP.
    pub const NAMES: [(SystemFlags, &'static str); 5] = [
        (SystemFlags::ANSWERED, "\\Answered"),
        (SystemFlags::FLAGGED, "\\Flagged"),
        (SystemFlags::DELETED, "\\Deleted"),
        (SystemFlags::SEEN, "\\Seen"),
        (SystemFlags::DRAFT, "\\Draft"),
    ];

    /// Builds a set from stored bits, dropping unknown ones.
    pub const fn from_bits(bits: u8) -> SystemFlags {
        SystemFlags(bits & 31)
    }

    /// The stored representation.
    pub const fn bits(self) -> u8 {
        self.0
    }

    /// Whether all of `flags` are set.
    pub const fn has(self, flags: SystemFlags) -> bool {
        self.0 & flags.0 == flags.0
    }

    /// Returns the union.
    #[must_use]
    pub const fn with(self, flags: SystemFlags) -> SystemFlags {
        SystemFlags(self.0 | flags.0)
    }

    /// Returns the difference.
    #[must_use]
    pub const fn without(self, flags: SystemFlags) -> SystemFlags {
        SystemFlags(self.0 & !flags.0)
    }
}

/// System flags and keywords by name.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Default, Encode, Decode)]
pub struct Flags {
    /// System flags.
    #[n(0)] pub system: SystemFlags,
    /// Keywords.
    #[n(1)] pub keywords: Vec<Keyword>,
}

impl estafette_record::as_bytes::Plain for Flags {}

impl Flags {
    /// Adds a system flag or keyword by name, unless it is present.
    ///
    /// # Errors
    /// [`KeywordError`] if the name is neither.
    pub fn add(&mut self, name: &str) -> Result<(), KeywordError> {
        let system = SystemFlags::NAMES.iter().find(|(_, known)| known.eq_ignore_ascii_case(name));
        if let Some((flag, _)) = system {
            self.system = self.system.with(*flag);
            return Ok(());
        }
        let keyword = Keyword::parse(name)?;
        if !self.keywords.contains(&keyword) {
            self.keywords.push(keyword);
        }
        Ok(())
    }

    /// Adds the keywords that are not present.
    pub(crate) fn extend<'a>(&mut self, keywords: impl Iterator<Item = &'a Keyword>) {
        for keyword in keywords {
            if !self.keywords.contains(keyword) {
                self.keywords.push(keyword.clone());
            }
        }
    }
}

impl From<SystemFlags> for Flags {
    fn from(system: SystemFlags) -> Flags {
        Flags { system, keywords: Vec::new() }
    }
}

/// Keywords of a message, as the bits of their numbers in the mailbox's [`KeywordTable`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default)]
pub struct KeywordSet(u128);

/// CBOR has no integer of 128 bits, so a set is encoded as the list of its numbers.
impl<C> Encode<C> for KeywordSet {
    fn encode<W: Write>(&self, to: &mut Encoder<W>, _: &mut C) -> EncodeResult<W> {
        to.bytes(&self.ids().collect::<Vec<u8>>())?.ok()
    }
}

impl<C> Decode<'_, C> for KeywordSet {
    fn decode(from: &mut Decoder<'_>, _: &mut C) -> Result<KeywordSet, DecodeError> {
        Ok(from.bytes()?.iter().fold(KeywordSet::default(), |set, id| set.with(KeywordSet::one(*id))))
    }
}

impl KeywordSet {
    /// The set with only keyword `id`; empty if `id` is out of range.
    pub fn one(id: u8) -> KeywordSet {
        KeywordSet(1u128.checked_shl(u32::from(id)).unwrap_or(0))
    }

    /// Whether the set is empty.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether the set contains all of `other`.
    pub fn has(self, other: KeywordSet) -> bool {
        self.0 & other.0 == other.0
    }

    /// Returns the union.
    #[must_use]
    pub fn with(self, other: KeywordSet) -> KeywordSet {
        KeywordSet(self.0 | other.0)
    }

    /// Returns the difference.
    #[must_use]
    pub fn without(self, other: KeywordSet) -> KeywordSet {
        KeywordSet(self.0 & !other.0)
    }

    /// The numbers, ascending.
    pub fn ids(self) -> impl Iterator<Item = u8> {
        let mut rest = self.0;
        std::iter::from_fn(move || {
            let id = u8::try_from(rest.trailing_zeros()).ok().filter(|id| *id < 128)?;
            rest &= rest - 1;
            Some(id)
        })
    }

    /// The lower and the upper 64 bits.
    pub(crate) fn halves(self) -> [u64; 2] {
        [self.0 << 64, self.0].map(|bits| (bits >> 64) as u64)
    }

    pub(crate) fn from_halves(low: u64, high: u64) -> KeywordSet {
        KeywordSet(u128::from(high) << 64 | u128::from(low))
    }
}

/// The keywords of a mailbox, indexed by number. Numbers are never reused.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct KeywordTable(Vec<Keyword>);

impl KeywordTable {
    /// All keywords, ordered by number.
    pub fn all(&self) -> &[Keyword] {
        &self.0
    }

    /// The number of a keyword.
    pub fn id(&self, keyword: &Keyword) -> Option<u8> {
        u8::try_from(self.0.iter().position(|known| known == keyword)?).ok()
    }

    /// The keywords of a message.
    pub fn names(&self, set: KeywordSet) -> impl Iterator<Item = &Keyword> {
        set.ids().filter_map(|id| self.0.get(usize::from(id)))
    }

    /// Returns the set of those `keywords` that are in the table.
    pub fn known(&self, keywords: &[Keyword]) -> KeywordSet {
        let ids = keywords.iter().filter_map(|keyword| self.id(keyword));
        ids.fold(KeywordSet::default(), |set, id| set.with(KeywordSet::one(id)))
    }

    /// Returns the number of a keyword, adding it if it is new. `None` if the table is full.
    pub(crate) fn add(&mut self, keyword: &Keyword) -> Option<u8> {
        if let Some(id) = self.id(keyword) {
            return Some(id);
        }
        let id = u8::try_from(self.0.len()).ok().filter(|id| usize::from(*id) < KEYWORDS_MAX)?;
        self.0.push(keyword.clone());
        Some(id)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let writer = Writer::new(1).number(self.0.len() as u64);
        self.0.iter().fold(writer, |writer, keyword| writer.text(keyword.as_str())).done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<KeywordTable> {
        let mut reader = Reader::new(bytes, 1)?;
        let count = usize::try_from(reader.number()?).ok().filter(|count| *count <= KEYWORDS_MAX)?;
        let keywords = (0..count).map(|_| Keyword::parse(reader.text()?).ok()).collect::<Option<Vec<_>>>()?;
        reader.end(KeywordTable(keywords))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keywords_are_numbered_without_case() {
        let mut table = KeywordTable::default();
        let keyword = |text: &str| Keyword::parse(text).unwrap();
        assert_eq!(table.add(&keyword("$Forwarded")), Some(0));
        assert_eq!(table.add(&keyword("Work")), Some(1));
        assert_eq!(table.add(&keyword("WORK")), Some(1));
        assert_eq!(table.encode(), b"\x01\x02\x0a$Forwarded\x04Work");
        assert_eq!(KeywordTable::decode(&table.encode()).as_ref(), Some(&table));
        for number in 2..KEYWORDS_MAX {
            assert!(table.add(&keyword(&format!("k{number}"))).is_some());
        }
        assert_eq!(table.add(&keyword("toomany")), None);
        assert_eq!(KeywordSet::one(127).with(KeywordSet::one(3)).ids().collect::<Vec<_>>(), [3, 127]);
        assert!(KeywordSet::one(128).is_empty());
    }

    #[test]
    fn only_atoms_are_keywords() {
        for text in ["", "\\Seen", "a b", "a(", "ä", "a]", "a\r"] {
            assert_eq!(Keyword::parse(text), Err(KeywordError), "{text}");
        }
        assert!(Keyword::parse(&"k".repeat(101)).is_err());
    }
}
