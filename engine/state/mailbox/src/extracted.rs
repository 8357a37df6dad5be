//! The text that was extracted from the PDF and office files of emails (decision 169).
//!
//! An email that arrives with such a file gets a *pending* row. A job on the shard's leader replaces it
//! with the row of the texts. The rows of other emails stay as they are.
//!
//! Invariants:
//! - Only an email for whose structure [`has_files`] holds has texts.
//! - The texts of an email are stored once and never change. They are removed with its content row.
//! - Every change of these rows logs a change that names the email.

use crate::codec;
use crate::email::EmailContent;
use crate::error::Error;
use crate::key::{AccountRef, Kind};
use crate::read;
use estafette_mime::{Part, Structure};
use estafette_record::{Decode, Encode};
use estafette_storage::{BlobHash, Direction, Family, NewBlob, Read};
use estafette_types::EmailId;

/// The most bytes of all names and texts of an email.
pub const TEXTS_MAX_BYTES: usize = 256 * 1024;
/// The most files of an email that have a text.
pub const FILES_MAX: usize = 32;
/// The bytes of a file name that are examined and stored.
pub const FILE_NAME_MAX_BYTES: usize = 512;
/// A larger message that comes without its structure is not parsed for its arrival.
const PARSED_MAX_BYTES: u64 = 1 << 20;

/// The beginnings of the subtypes of `application` that may hold a document. The last four are wrappers.
const SUBTYPES: [&str; 14] = [
    "pdf",
    "x-pdf",
    "msword",
    "vnd.ms-word",
    "vnd.ms-excel",
    "vnd.ms-powerpoint",
    "vnd.openxmlformats-officedocument.",
    "vnd.oasis.opendocument.",
    "octet-stream",
    "x-download",
    "ms-tnef",
    "vnd.ms-tnef",
    "pkcs7-mime",
    "x-pkcs7-mime",
];
const EXTENSIONS: [&str; 15] = [
    "pdf", "doc", "docx", "docm", "xls", "xlsx", "xlsm", "ppt", "pptx", "pptm", "pps", "ppsx", "odt", "ods",
    "odp",
];

/// The text of one attached file.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FileText {
    /// The decoded name of the file. It is empty if the file has none.
    #[n(0)] pub name: String,
    /// The text, with single spaces between its words.
    #[n(1)] pub text: String,
}

/// A result of the extraction.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ExtractionAction {
    /// Ends the wait of an email, and stores its texts unless it has some already or is gone.
    #[n(0)] Store {
        /// The email.
        #[n(0)] email: EmailId,
        /// The message from which the texts come.
        #[n(1)] blob: BlobHash,
        /// At most [`FILES_MAX`] files and [`TEXTS_MAX_BYTES`]. Without any, no row is written.
        #[n(2)] texts: Vec<FileText>,
    },
    /// Lowers [`examined_from`] to this ID.
    #[n(1)] Examined(#[n(0)] EmailId),
}

estafette_record::cluster_formats!(ExtractionAction { FORMAT_V0_2: [Store, Examined] });

/// Whether the type or the name of a part says that it may be a document. Its content decides.
///
/// The search index relies on the result, so a change needs a new version of its format.
pub fn may_be_document(part: &Part) -> bool {
    let has_subtype = |start: &&str| {
        part.subtype.get(..start.len()).is_some_and(|own| own.eq_ignore_ascii_case(start.as_bytes()))
    };
    let has_extension = |name: &String| {
        let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension.trim_end());
        EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known))
    };
    part.kind == estafette_mime::Kind::Single
        && ((part.media_type.eq_ignore_ascii_case(b"application") && SUBTYPES.iter().any(has_subtype))
            || part.file_names(FILE_NAME_MAX_BYTES).iter().any(has_extension))
}

/// Whether a message has a part that [may be a document](may_be_document).
pub fn has_files(structure: &Structure) -> bool {
    structure.parts().iter().any(may_be_document)
}

/// Like [`has_files`], for a new message. In doubt it returns true, and the job examines the message.
pub(crate) fn blob_has_files(blob: &NewBlob) -> bool {
    if let Some(structure) = blob.structure().and_then(|row| Structure::decode(row.clone()).ok()) {
        return has_files(&structure);
    }
    if blob.len() > PARSED_MAX_BYTES {
        return true;
    }
    blob.read(0..blob.len()).map_or(true, |pieces| has_files(&Structure::without_envelopes(pieces)))
}

pub(crate) fn decode_texts(row: &[u8]) -> Option<Vec<FileText>> {
    codec::decode(row)
}

/// The email ID with which a key ends.
fn id_of(key: &[u8]) -> EmailId {
    EmailId(key.last_chunk().copied().map_or(0, u64::from_be_bytes))
}

/// Reads the texts of an email's files. The list is empty until they have been extracted.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn texts(rows: &dyn Read, at: AccountRef, id: EmailId) -> Result<Vec<FileText>, Error> {
    let key = at.indexed(Kind::FileTexts, id.0);
    Ok(read::row(rows, Kind::FileTexts, key, decode_texts)?.unwrap_or_default())
}

/// Returns the lowest ID of an email with texts that is at least `first`.
///
/// # Errors
/// As [`texts`].
pub fn next_with_texts(rows: &dyn Read, at: AccountRef, first: EmailId) -> Result<Option<EmailId>, Error> {
    let mut scan = read::scan(rows, at.index().kind_from(Kind::FileTexts, &first.0.to_be_bytes()))?;
    Ok(scan.next_with(|key, _| id_of(key)).transpose()?)
}

/// Lists at most `max` emails below an ID that wait for the extraction, newest first.
///
/// # Errors
/// As [`texts`].
pub fn pending(rows: &dyn Read, at: AccountRef, below: EmailId, max: usize) -> Result<Vec<EmailId>, Error> {
    let range = at.indexed(Kind::PendingFiles, 0)..at.indexed(Kind::PendingFiles, below.0);
    let mut scan = rows.scan(Family::Row, range, Direction::Backward)?;
    let ids = std::iter::from_fn(|| scan.next_with(|key, _| id_of(key)));
    Ok(ids.take(max).collect::<Result<_, _>>()?)
}

/// Returns the ID down to which the extraction from old mail has come; `None` if it has not begun.
///
/// # Errors
/// As [`texts`].
pub fn examined_from(rows: &dyn Read, at: AccountRef) -> Result<Option<EmailId>, Error> {
    read::row(rows, Kind::Extraction, at.key(Kind::Extraction, &[]), codec::decode)
}

/// Returns the newest email below an ID, which exists or is kept by the history.
///
/// # Errors
/// As [`texts`].
pub fn email_below(
    rows: &dyn Read,
    at: AccountRef,
    below: EmailId,
) -> Result<Option<(EmailId, EmailContent)>, Error> {
    let range = at.indexed(Kind::Email, 0)..at.indexed(Kind::Email, below.0);
    let Some(row) = rows.scan(Family::Row, range, Direction::Backward)?.next().transpose()? else {
        return Ok(None);
    };
    let content = EmailContent::decode(&row.value).ok_or_else(|| read::damaged(Kind::Email, &row.key))?;
    Ok(Some((id_of(&row.key), content)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_is_recognised_by_its_type_or_its_name() {
        let has = |header: &str| {
            let text = format!(
                "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n{header}\r\n\r\nx\r\n--b--\r\n"
            );
            blob_has_files(&NewBlob::of(vec![text.into()]))
        };
        assert!(has("Content-Type: Application/PDF"));
        assert!(has("Content-Type: application/octet-stream"));
        assert!(has("Content-Type: application/zip; name=\"=?utf-8?Q?r=C3=A9sum=C3=A9=2EDOCX?=\""));
        assert!(!has("Content-Type: image/png; name=logo.png"));
        assert!(!has("Content-Type: application/pgp-signature; name=signature.asc"));
    }
}
