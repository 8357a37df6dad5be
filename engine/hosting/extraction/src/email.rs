//! Extracts the texts of one email, and commits them.

use crate::{Error, Extractor, process};
use bytes::Bytes;
use estafette_mailbox::extracted::{
    self, ExtractionAction, FILE_NAME_MAX_BYTES, FILES_MAX, FileText, TEXTS_MAX_BYTES,
};
use estafette_mailbox::{AccountRef, Action, EmailContent, Response};
use estafette_message::unwrap::{MESSAGE_MAX_BYTES, Purpose, View, is_wrapped};
use estafette_mime::{Structure, decode_body};
use estafette_storage::BlobHash;
use estafette_types::EmailId;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The size of all files of an email that are read, as they are encoded in the message.
const FILES_MAX_BYTES: u64 = 48 << 20;
/// No further file of an email is begun after this time.
const EMAIL_TIME_MAX: Duration = Duration::from_secs(60);
/// The texts do not count towards the quota, so they may have at most so many times the size of their message.
const GROWTH_MAX: u64 = 8;

/// An attached document.
struct File {
    name: String,
    content: Vec<u8>,
    hash: BlobHash,
}

impl Extractor {
    /// Waits for a place in the customer's share, and extracts an email. Returns false, and leaves the email
    /// as it is, if this node is no longer to do that.
    pub(crate) async fn extract_email(
        self: &Arc<Self>,
        at: AccountRef,
        email: EmailId,
        content: &EmailContent,
    ) -> Result<bool, Error> {
        let place = self.places.acquire(self.mail.peers().claimant(at.account)).await;
        if !self.is_working() || !self.mail.shards().leads(at.shard) {
            return Ok(false);
        }
        let extractor = Arc::clone(self);
        let blob = content.blob;
        let files = place.run(move || extractor.files_of(at, blob)).await?;
        let files = files.map_err(|error| Error::Message(error.into()))?;
        let began = Instant::now();
        let mut texts = Vec::new();
        for file in files.into_iter().take_while(|_| began.elapsed() < EMAIL_TIME_MAX) {
            let text = self.recent.get_or_insert_async(&file.hash, self.parse(&file.content)).await?;
            texts.push(FileText { name: file.name, text: text.to_string() });
        }
        let allowed = usize::try_from(content.size.saturating_mul(GROWTH_MAX)).unwrap_or(usize::MAX);
        shorten(&mut texts, allowed.min(TEXTS_MAX_BYTES));
        self.commit(at, ExtractionAction::Store { email, blob, texts }).await?;
        Ok(true)
    }

    pub(crate) async fn commit(&self, at: AccountRef, action: ExtractionAction) -> Result<(), Error> {
        match self.mail.execute(at, Action::Extraction(action), Vec::new()).await? {
            (_, Response::Refused(refusal)) => Err(Error::Refused(refusal)),
            _ => Ok(()),
        }
    }

    async fn parse(&self, file: &[u8]) -> Result<Arc<str>, Error> {
        let (text, ending) = process::extract(file).await.inspect_err(|_| self.set_confined(false))?;
        metrics::counter!("estafette_extraction_files_total", "result" => ending.label()).increment(1);
        Ok(text.into())
    }

    /// Reads the documents of a message, also from inside its wrappers. This call blocks.
    fn files_of(&self, at: AccountRef, hash: BlobHash) -> Result<Vec<File>, Error> {
        self.mail.prefetch(at, [hash])?;
        let source = self.mail.source(at);
        let missing = || estafette_storage::Error::Missing { hash };
        let structure = source.structures.read(source.store, &hash)?.ok_or_else(missing)?;
        if !extracted::has_files(&structure) {
            return Ok(Vec::new());
        }
        let blob = source.store.open_blob(&hash)?.ok_or_else(missing)?;
        if blob.len() <= MESSAGE_MAX_BYTES
            && is_wrapped(&structure, Purpose::Inspection)
            && let Some(view) = View::of(&blob.read(0..blob.len())?.concat(), &structure, Purpose::Inspection)
        {
            let offset = |at: u64| usize::try_from(at).unwrap_or(usize::MAX).min(view.bytes.len());
            let read = |range: Range<u64>| Ok(vec![view.bytes.slice(offset(range.start)..offset(range.end))]);
            return documents(&view.structure, read);
        }
        documents(&structure, |range| Ok(blob.read(range)?))
    }
}

fn documents(
    structure: &Structure,
    read: impl Fn(Range<u64>) -> Result<Vec<Bytes>, Error>,
) -> Result<Vec<File>, Error> {
    let mut files = Vec::new();
    let mut bytes_left = FILES_MAX_BYTES;
    let parts = structure.parts().iter().filter(|part| extracted::may_be_document(part));
    for part in parts.filter(|part| part.octets() > 0).take(FILES_MAX) {
        let Some(left) = bytes_left.checked_sub(part.octets()) else { continue };
        bytes_left = left;
        let content =
            Bytes::from(decode_body(part.encoding.as_deref(), read(part.body_range())?, usize::MAX));
        if estafette_file_text::is_document(&content) {
            let name = part.file_names(FILE_NAME_MAX_BYTES).into_iter().next().unwrap_or_default();
            let hash = BlobHash::of(std::slice::from_ref(&content));
            files.push(File { name, content: content.into(), hash });
        }
    }
    Ok(files)
}

/// Cuts the longest texts until all fit into `max_bytes` with their names, and removes the empty ones. A
/// long manual thus leaves the invoice beside it whole.
fn shorten(texts: &mut Vec<FileText>, max_bytes: usize) {
    let mut left = max_bytes.saturating_sub(texts.iter().map(|file| file.name.len()).sum());
    let mut by_length: Vec<&mut String> = texts.iter_mut().map(|file| &mut file.text).collect();
    by_length.sort_by_key(|text| text.len());
    for (sharing, text) in (1..=by_length.len()).rev().zip(by_length) {
        text.truncate(text.floor_char_boundary(left / sharing));
        left -= text.len();
    }
    texts.retain(|file| !file.text.is_empty());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_texts_are_cut_first() {
        let file = |bytes| FileText { name: "a".to_owned(), text: "x".repeat(bytes) };
        let mut texts = vec![file(500), file(10), file(0), file(300)];
        shorten(&mut texts, 114);
        assert_eq!(texts, [file(50), file(10), file(50)]);
    }
}
