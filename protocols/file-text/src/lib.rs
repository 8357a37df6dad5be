//! Reads the text of PDF and office files, for searching (decision 169).
//!
//! The libraries behind this crate bound neither their time nor their memory, so the server calls
//! [`extract`] only in a confined process. [`is_document`] is safe anywhere.
//!
//! Invariant: the text is meant for a search and not for reading. It has no layout, and a word that can
//! be spelled in two ways may occur in both.
#![forbid(unsafe_code)]

mod office;
mod pdf;
mod xml;

use std::io::Write;

/// The most bytes of one stream or archive member after decompression.
const UNPACKED_MAX_BYTES: usize = 64 << 20;
/// Readers of PDF accept a header within so many bytes of the start.
const PDF_HEADER_WITHIN_BYTES: usize = 1024;

/// The reason why a file has no text, or only the beginning of it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The content has none of the known formats.
    #[error("the file is neither a PDF nor an office file")]
    UnknownFormat,
    /// A library has rejected the file.
    #[error("the file is damaged or needs a password: {0}")]
    Unreadable(String),
    /// The receiver of the text has failed.
    #[error("cannot write the text: {0}")]
    Output(#[from] std::io::Error),
}

impl Error {
    fn unreadable(error: impl std::fmt::Display) -> Error {
        Error::Unreadable(error.to_string())
    }
}

#[derive(Clone, Copy)]
enum Container {
    Pdf,
    /// Office Open XML or OpenDocument.
    Zip,
    /// The formats of Microsoft Office before 2007 (MS-CFB).
    Compound,
}

fn container_of(file: &[u8]) -> Option<Container> {
    if file.starts_with(b"PK\x03\x04") {
        return Some(Container::Zip);
    }
    if file.starts_with(b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1") {
        return Some(Container::Compound);
    }
    let mut starts = file.windows(5).take(PDF_HEADER_WITHIN_BYTES);
    starts.any(|start| start == b"%PDF-").then_some(Container::Pdf)
}

/// Whether a file begins like one of the known formats. This parses nothing.
pub fn is_document(file: &[u8]) -> bool {
    container_of(file).is_some()
}

/// Writes the text of a file to `out` as UTF-8. The content decides the format. A PDF is written page by
/// page, so a caller that gives up early has its beginning.
///
/// # Errors
/// [`Error`]. A part of the text may have been written.
pub fn extract(file: &[u8], out: &mut dyn Write) -> Result<(), Error> {
    match container_of(file).ok_or(Error::UnknownFormat)? {
        Container::Pdf => pdf::extract(file, out),
        Container::Zip => office::extract_zip(file, out),
        Container::Compound => office::extract_compound(file, out),
    }
}
