//! The tag of a language.

use minicbor::data::Type;
use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use utoipa::openapi::schema::{self, ObjectBuilder, Schema};

/// The length of the longest tag, such as `yue-Hant-419`.
const TAG_MAX_BYTES: usize = 12;

/// A language tag (RFC 5646 §2.1) with an optional script and region, in its canonical case: `de`,
/// `pt-BR` or `zh-Hant`. Whether the server has texts in it is a separate question.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Language([u8; TAG_MAX_BYTES]);

/// A text is no [`Language`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidLanguage;

impl fmt::Display for InvalidLanguage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected a language tag such as de, pt-BR or zh-Hant")
    }
}

impl std::error::Error for InvalidLanguage {}

impl Language {
    /// English, in which every text exists.
    pub const EN: Language = Language::of(*b"en");
    /// French.
    pub const FR: Language = Language::of(*b"fr");

    /// The language with a code of two lower-case letters (ISO 639-1).
    pub const fn of([first, second]: [u8; 2]) -> Language {
        Language([first, second, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])
    }

    /// The tag.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or_default().trim_end_matches('\0')
    }

    /// Returns this tag and then its shorter forms, such as `pt-BR` and `pt` (RFC 4647 §3.4).
    pub fn with_parents(self) -> impl Iterator<Item = Language> {
        std::iter::successors(Some(self), |tag| tag.as_str().rsplit_once('-')?.0.parse().ok())
    }

    /// Whether version 0.1.0 can read this language in a record.
    pub fn is_in_first_format(self) -> bool {
        self == Language::EN || self == Language::FR
    }
}

impl Default for Language {
    fn default() -> Language {
        Language::EN
    }
}

impl FromStr for Language {
    type Err = InvalidLanguage;

    fn from_str(text: &str) -> Result<Language, InvalidLanguage> {
        let letters =
            |part: &str, count| part.len() == count && part.bytes().all(|b| b.is_ascii_alphabetic());
        let is_area = |part: &str| part.len() == 3 && part.bytes().all(|b| b.is_ascii_digit());
        let mut parts = text.split('-').peekable();
        let primary = parts.next_if(|part| letters(part, 2) || letters(part, 3)).ok_or(InvalidLanguage)?;
        let mut tag = primary.to_ascii_lowercase();
        if let Some((initial, rest)) = parts.next_if(|part| letters(part, 4)).map(|part| part.split_at(1)) {
            tag = format!("{tag}-{}{}", initial.to_ascii_uppercase(), rest.to_ascii_lowercase());
        }
        if let Some(region) = parts.next_if(|part| letters(part, 2) || is_area(part)) {
            tag = format!("{tag}-{}", region.to_ascii_uppercase());
        }
        if parts.next().is_some() {
            return Err(InvalidLanguage);
        }
        let mut bytes = [0; TAG_MAX_BYTES];
        bytes.get_mut(..tag.len()).ok_or(InvalidLanguage)?.copy_from_slice(tag.as_bytes());
        Ok(Language(bytes))
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl Serialize for Language {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for Language {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Language, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

/// English and French keep the numbers that they have in the first cluster format.
impl<C> Encode<C> for Language {
    fn encode<W: encode::Write>(
        &self,
        out: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        match *self {
            Language::EN => out.u8(0)?.ok(),
            Language::FR => out.u8(1)?.ok(),
            _ => out.str(self.as_str())?.ok(),
        }
    }
}

impl<'b, C> Decode<'b, C> for Language {
    fn decode(input: &mut Decoder<'b>, _: &mut C) -> Result<Language, decode::Error> {
        if input.datatype()? == Type::String {
            return input.str()?.parse().map_err(decode::Error::message);
        }
        match input.u8()? {
            0 => Ok(Language::EN),
            1 => Ok(Language::FR),
            _ => Err(decode::Error::message(InvalidLanguage)),
        }
    }
}

impl utoipa::PartialSchema for Language {
    fn schema() -> utoipa::openapi::RefOr<Schema> {
        let text = "The tag of a language, such as `de` or `pt-BR`. `GET /languages` lists the choices.";
        ObjectBuilder::new().schema_type(schema::Type::String).description(Some(text)).into()
    }
}

impl utoipa::ToSchema for Language {
    fn name() -> Cow<'static, str> {
        Cow::Borrowed("PreferredLanguage")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_gets_its_canonical_case_and_knows_its_parents() {
        let tag: Language = "YUE-hANT-419".parse().unwrap();
        let tags: Vec<_> = tag.with_parents().map(|tag| tag.to_string()).collect();
        assert_eq!(tags, ["yue-Hant-419", "yue-Hant", "yue"]);
        for text in ["", "e", "auto", "de-", "de_DE", "de-DE-1996", "dé", "en\r\n"] {
            assert_eq!(text.parse::<Language>(), Err(InvalidLanguage), "{text}");
        }
    }

    #[test]
    fn only_later_languages_are_stored_as_text() {
        for (tag, bytes) in [("en", &b"\x00"[..]), ("fr", b"\x01"), ("nl", b"\x62nl")] {
            let language: Language = tag.parse().unwrap();
            assert_eq!(minicbor::to_vec(language).unwrap(), bytes);
            assert_eq!(minicbor::decode::<Language>(bytes).unwrap(), language);
        }
    }
}
