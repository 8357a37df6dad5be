//! The texts of the pages that are not part of their script: the English templates, which
//! `app/scripts/languages.ts` writes, and the texts that an operator has imported.
//!
//! Invariant: imported texts are served as plain text, which no browser runs or renders as markup.

use crate::{BRANDING_PATH, IMMUTABLE, accepts, read};
use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use flate2::write::GzEncoder;
use std::io::Write;

/// A language that the pages offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LanguageChoice {
    /// Its tag.
    pub tag: String,
    /// Its name.
    pub name: String,
    /// The version of its imported texts, if the pages have any to load.
    pub version: Option<String>,
}

/// The texts that the pages load together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TextSet {
    /// The messages of the sign-in and of the first screens.
    Public,
    /// The messages of the mail screen.
    Mail,
    /// All messages.
    All,
    /// The help.
    Help,
}

impl TextSet {
    fn name(self) -> &'static str {
        match self {
            TextSet::Public => "public",
            TextSet::Mail => "mail",
            TextSet::All => "all",
            TextSet::Help => "help",
        }
    }

    /// The English texts; `None` if the pages are not built.
    pub fn english(self) -> Option<String> {
        Some(String::from_utf8_lossy(&read(&format!("texts/{}.txt", self.name()))?).into_owned())
    }

    /// Returns the tag and the set in a path such as `/branding/texts/es/mail/VERSION`.
    pub fn of_path(path: &str) -> Option<(&str, TextSet)> {
        let (tag, rest) = path.strip_prefix(BRANDING_PATH)?.strip_prefix("texts/")?.split_once('/')?;
        let (name, _version) = rest.split_once('/')?;
        let sets = [TextSet::Public, TextSet::Mail, TextSet::All, TextSet::Help];
        Some((tag, sets.into_iter().find(|set| set.name() == name)?))
    }
}

/// One set of imported texts, ready to be sent.
#[derive(Debug)]
pub struct ImportedTexts {
    version: String,
    plain: Bytes,
    gzip: Option<Bytes>,
}

impl ImportedTexts {
    /// Compresses the texts of a version.
    pub fn new(version: &str, text: String) -> ImportedTexts {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let gzip = encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).ok();
        ImportedTexts { version: version.to_owned(), plain: text.into(), gzip: gzip.map(Bytes::from) }
    }

    /// A page that asks for another version gets this one, which the browser then must not keep.
    pub fn response(&self, path: &str, headers: &HeaderMap) -> Response {
        let fields = [
            (header::CONTENT_TYPE, "text/plain; charset=utf-8"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::CACHE_CONTROL, if path.ends_with(&self.version) { IMMUTABLE } else { "no-store" }),
            (header::VARY, "accept-encoding"),
        ];
        match &self.gzip {
            Some(packed) if accepts(headers, "gzip") => {
                let coding = [(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"))];
                (fields, coding, packed.clone()).into_response()
            }
            _ => (fields, self.plain.clone()).into_response(),
        }
    }
}
