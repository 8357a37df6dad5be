//! Finds the reports in a message or a file.
//!
//! Reporters label their attachments in too many ways, so only the content decides the format. All
//! files of a message share one budget of decompressed bytes.

use super::{json, xml};
use crate::Error;
use estafette_api_types::Report;
use estafette_message::Message;
use estafette_mime::{Kind, Structure, decode_body};
use std::io::{Cursor, Read};

/// The size limit of a message that is searched for reports.
pub const MESSAGE_MAX_BYTES: usize = 16 * 1024 * 1024;
/// The limit on the decompressed size of all files of a message.
const EXPANDED_MAX_BYTES: u64 = 32 * 1024 * 1024;
/// The most MIME parts, and the most files of an archive, that are examined.
const FILES_MAX: usize = 16;
/// The most layers of compression. Some reporters compress a compressed file again.
const LAYERS_MAX: u8 = 2;
/// The most reports in one message.
const REPORTS_MAX: usize = 16;

/// Returns the reports that a message carries; at least one. A TLS report that names no domain is
/// about `recipient_domain`.
///
/// # Errors
/// [`Error::NoReport`], [`Error::Malformed`] or [`Error::TooLarge`].
pub fn read_message(message: &[u8], recipient_domain: &str) -> Result<Vec<Report>, Error> {
    if message.len() > MESSAGE_MAX_BYTES {
        return Err(Error::TooLarge("size"));
    }
    let structure = Structure::without_envelopes([message]);
    let mut found = Found::new();
    let named =
        Message::read(message, true).field("tls-report-domain").filter(|name| !name.trim().is_empty());
    found.tls_domain = named.unwrap_or_else(|| recipient_domain.to_owned());
    // An enclosed message is left alone: it is a bounce of a report, or a person forwards it.
    let mut enclosed_until = 0;
    for (index, part) in (0..).zip(structure.parts()).take(FILES_MAX) {
        if part.media_type.eq_ignore_ascii_case(b"message") {
            enclosed_until = part.subtree_end.max(enclosed_until);
        } else if part.kind == Kind::Single && index >= enclosed_until {
            let at = |offset| usize::try_from(offset).unwrap_or(usize::MAX);
            let body = message.get(at(part.body_start)..at(part.body_end)).unwrap_or_default();
            found.add(&decode_body(part.encoding.as_deref(), [body], MESSAGE_MAX_BYTES), 0)?;
        }
    }
    found.finish()
}

/// Returns the reports in a file of XML or JSON, which may be compressed with gzip or zip; at least
/// one.
///
/// # Errors
/// As for [`read_message`].
pub fn read_file(file: &[u8]) -> Result<Vec<Report>, Error> {
    let mut found = Found::new();
    found.add(file, 0)?;
    found.finish()
}

struct Found {
    reports: Vec<Report>,
    /// The bytes that may still be decompressed.
    budget: u64,
    /// The value of `TLS-Report-Domain`. Some reporters name the domain only there.
    tls_domain: String,
}

impl Found {
    fn new() -> Found {
        Found { reports: Vec::new(), budget: EXPANDED_MAX_BYTES, tls_domain: String::new() }
    }

    fn finish(self) -> Result<Vec<Report>, Error> {
        if self.reports.is_empty() { Err(Error::NoReport) } else { Ok(self.reports) }
    }

    fn add(&mut self, file: &[u8], layers: u8) -> Result<(), Error> {
        let is_gzip = file.starts_with(b"\x1f\x8b");
        let is_zip = file.starts_with(b"PK\x03\x04");
        if (is_gzip || is_zip) && layers == LAYERS_MAX {
            return Err(Error::TooLarge("layers of compression"));
        }
        if is_gzip {
            // This decoder stops after one member. Some reporters append a line end to it.
            let inner = self.expand(flate2::read::GzDecoder::new(file))?;
            return self.add(&inner, layers + 1);
        }
        if !is_zip {
            return self.add_document(file);
        }
        let mut archive = zip::ZipArchive::new(Cursor::new(file)).map_err(Error::malformed)?;
        if archive.len() > FILES_MAX {
            return Err(Error::TooLarge("number of files"));
        }
        for index in 0..archive.len() {
            let inner = self.expand(archive.by_index(index).map_err(Error::malformed)?)?;
            self.add(&inner, layers + 1)?;
        }
        Ok(())
    }

    fn expand(&mut self, decoder: impl Read) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        decoder.take(self.budget + 1).read_to_end(&mut bytes).map_err(Error::malformed)?;
        self.budget =
            self.budget.checked_sub(bytes.len() as u64).ok_or(Error::TooLarge("decompressed size"))?;
        Ok(bytes)
    }

    /// Reads a document, unless it is no report at all, such as the text part of the message.
    fn add_document(&mut self, file: &[u8]) -> Result<(), Error> {
        // Follows a byte order mark, and replaces invalid bytes.
        let (text, ..) = encoding_rs::UTF_8.decode(file);
        let text = text.trim_start();
        if text.starts_with('<') && text.contains("report_metadata") {
            self.reports.push(xml::read(text)?);
        } else if text.starts_with('{') && text.contains("\"policies\"") {
            self.reports.extend(json::read(text, &self.tls_domain)?);
        }
        if self.reports.len() > REPORTS_MAX { Err(Error::TooLarge("number of domains")) } else { Ok(()) }
    }
}
