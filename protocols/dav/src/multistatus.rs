//! Writes a multistatus response (RFC 4918 §13), one resource at a time and up to a limit.

use crate::xml::{DECLARATIONS, Element, PROLOG};
use crate::{Condition, Error};

/// The maximum size of a response.
pub const RESPONSE_MAX_BYTES: usize = 64 << 20;
const END: &str = "</D:multistatus>\n";

/// A response that is being written.
pub struct Multistatus(String);

/// Makes a `DAV:status`.
pub fn status(code: u16) -> Element {
    let reason = match code {
        200 => "OK",
        403 => "Forbidden",
        404 => "Not Found",
        424 => "Failed Dependency",
        503 => "Service Unavailable",
        507 => "Insufficient Storage",
        _ => "Error",
    };
    Element::dav("status").with_text(format!("HTTP/1.1 {code} {reason}"))
}

/// Makes a `DAV:propstat`.
pub fn propstat(code: u16, properties: Vec<Element>) -> Element {
    Element::dav("propstat").with(Element::dav("prop").with_all(properties)).with(status(code))
}

/// Makes the `DAV:propstat`s of the properties that a resource has, and of the names that it lacks.
pub fn propstats(found: Vec<Element>, missing: Vec<Element>) -> Vec<Element> {
    let found = (!found.is_empty() || missing.is_empty()).then(|| propstat(200, found));
    found.into_iter().chain((!missing.is_empty()).then(|| propstat(404, missing))).collect()
}

impl Default for Multistatus {
    fn default() -> Multistatus {
        Multistatus(format!("{PROLOG}<D:multistatus{DECLARATIONS}>"))
    }
}

impl Multistatus {
    /// Adds the response about one URL.
    ///
    /// # Errors
    /// [`Condition::LIMITS`] beyond [`RESPONSE_MAX_BYTES`].
    pub fn add(&mut self, href: &str, content: impl IntoIterator<Item = Element>) -> Result<(), Error> {
        Element::dav("response").with(Element::href(href)).with_all(content).write(&mut self.0, "");
        self.check_size()
    }

    fn check_size(&self) -> Result<(), Error> {
        if self.0.len() > RESPONSE_MAX_BYTES {
            return Err(
                Condition::LIMITS.failed("the response exceeds 64 MiB; ask for fewer objects at a time")
            );
        }
        Ok(())
    }

    /// Reports a failure for one URL.
    ///
    /// # Errors
    /// As [`Multistatus::add`].
    pub fn add_error(&mut self, href: &str, error: &Error) -> Result<(), Error> {
        let condition = error.condition().map(|condition| Element::dav("error").with(condition));
        self.add(href, [status(error.status())].into_iter().chain(condition))
    }

    /// Adds the responses of a document that [`Multistatus::finish`] has returned without a token.
    ///
    /// # Errors
    /// As [`Multistatus::add`].
    pub fn append(&mut self, document: &str) -> Result<(), Error> {
        let responses =
            document.strip_prefix(&Multistatus::default().0).and_then(|rest| rest.strip_suffix(END));
        self.0.push_str(responses.unwrap_or_default());
        self.check_size()
    }

    /// Returns the document, with the token of a synchronization (RFC 6578 §6.4) if there is one.
    pub fn finish(mut self, sync_token: Option<String>) -> String {
        if let Some(token) = sync_token {
            Element::dav("sync-token").with_text(token).write(&mut self.0, "");
        }
        self.0 + END
    }
}
