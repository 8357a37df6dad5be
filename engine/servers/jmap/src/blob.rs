//! Finds the content that a blob ID names, and reads it in chunks (RFC 8620 §6).

use crate::context::Context;
use crate::email::destroyed;
use crate::error::{OrFail, message_unavailable};
use bytes::Bytes;
use estafette_jmap::email::{Source, chunks, view_of};
use estafette_jmap::{BlobId, BlobRoot, Error};
use estafette_mailbox::{AccountView, ObjectKind};
use estafette_mailstore::AccountSession;
use estafette_mime::{BodyDecoder, Kind, Scanner, Structure};
use estafette_storage::{Blob, BlobHash, CHUNK_BYTES};
use estafette_types::{AccountId, EmailId};
use std::ops::Range;
use std::sync::Arc;

/// The largest attached message that is parsed although it has a transfer encoding, in bytes. Such a
/// message must be decoded in memory.
const ENCODED_MESSAGE_MAX_BYTES: u64 = 16 << 20;

/// How long an upload is kept, in ms.
pub(crate) const UPLOAD_RETENTION_MS: u64 = 6 * 3600 * 1000;

/// The value of an upload that `user` has made in `account`. Nobody else finds it (RFC 8620 §6.1).
pub(crate) fn uploader(user: AccountId, account: AccountId) -> Vec<u8> {
    if user == account { Vec::new() } else { user.0.to_be_bytes().to_vec() }
}

#[derive(Clone)]
enum Origin {
    Stored(Blob),
    Memory(Bytes),
}

/// A range of a stored blob, or of a decoded copy. As a [`Source`], it yields the range undecoded.
#[derive(Clone)]
pub(crate) struct Content {
    origin: Origin,
    range: Range<u64>,
    /// The transfer encoding, if it changes the bytes.
    encoding: Option<Bytes>,
}

impl Source for Content {
    fn read(&self, range: Range<u64>) -> Result<Bytes, Error> {
        let absolute = |offset: u64| self.range.start.saturating_add(offset).min(self.range.end);
        let range = absolute(range.start)..absolute(range.end);
        match &self.origin {
            _ if range.is_empty() => Ok(Bytes::new()),
            Origin::Memory(bytes) => bytes.read(range),
            Origin::Stored(blob) => Ok(match blob.read(range).or_fail()?.as_slice() {
                [piece] => piece.clone(),
                pieces => pieces.concat().into(),
            }),
        }
    }
}

impl Content {
    pub(crate) fn stored(blob: Blob) -> Content {
        Content { range: 0..blob.len(), origin: Origin::Stored(blob), encoding: None }
    }

    fn memory(bytes: Bytes) -> Content {
        Content { range: 0..bytes.len() as u64, origin: Origin::Memory(bytes), encoding: None }
    }

    fn raw_size(&self) -> u64 {
        self.range.end.saturating_sub(self.range.start)
    }

    /// The size in bytes, if it is known without decoding.
    pub(crate) fn size(&self) -> Option<u64> {
        self.encoding.is_none().then(|| self.raw_size())
    }

    /// The bytes that it keeps in memory.
    pub(crate) fn memory_bytes(&self) -> usize {
        if let Origin::Memory(bytes) = &self.origin { bytes.len() } else { 0 }
    }

    /// Like [`Content::decoded`], for a range of the decoded bytes.
    pub(crate) fn decoded_range(
        mut self,
        range: Range<u64>,
    ) -> impl Iterator<Item = Result<Bytes, Error>> + Send + 'static {
        let mut offset = 0;
        if self.encoding.is_none() {
            offset = range.start.min(self.raw_size());
            self.range.start += offset;
        }
        let mut chunks = self.decoded();
        std::iter::from_fn(move || {
            let chunk = (offset < range.end).then(|| chunks.next()).flatten()?;
            Some(chunk.and_then(|chunk| {
                let wanted = range.start.saturating_sub(offset)..range.end - offset;
                offset += chunk.len() as u64;
                chunk.read(wanted)
            }))
        })
    }

    /// Iterates over the decoded bytes. Each step blocks.
    pub(crate) fn decoded(self) -> impl Iterator<Item = Result<Bytes, Error>> + Send + 'static {
        let mut decoder = self.encoding.as_deref().map(|name| BodyDecoder::new(Some(name)));
        let mut offset = 0;
        std::iter::from_fn(move || {
            let mut out = Vec::new();
            if offset >= self.raw_size() {
                decoder.take()?.end(&mut out);
                return Some(Ok(out.into()));
            }
            let chunk = self.read(offset..offset + CHUNK_BYTES as u64);
            offset += CHUNK_BYTES as u64;
            Some(chunk.map(|chunk| match &mut decoder {
                Some(decoder) => {
                    decoder.push(&chunk, &mut out);
                    out.into()
                }
                None => chunk,
            }))
        })
    }
}

impl Context {
    /// Opens a stored blob. A node that lacks it first fetches it from another, or from the cold tier.
    pub(crate) fn blob(&self, hash: &BlobHash) -> Result<Blob, Error> {
        let at = self.at;
        self.mail().blob(hash).or_else(|error| {
            if self.mail().find_cold(at, hash).or_fail()?.is_some() {
                self.mail().prefetch(at, [*hash]).or_fail()?;
            } else {
                self.wait(|mail| async move { AccountSession::new(mail, at).recover(error).await })?
                    .or_fail()?;
            }
            self.mail().blob(hash).or_fail()
        })
    }

    /// Runs `read`, and repeats it if another node supplies a blob that was missing or corrupt. Returns
    /// `None` if no node has the blob, so that one damaged message does not fail a call about many.
    /// Fails with [`message_unavailable`] if an unreachable node may have the blob.
    pub(crate) fn unless_lost<T>(
        &self,
        hash: BlobHash,
        mut read: impl FnMut() -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        match read() {
            Err(error) if error.kind == "serverFail" => {}
            result => return result.map(Some),
        }
        self.mail().prefetch(self.at, [hash]).or_fail()?;
        if self.mail().is_lost(self.at, &hash) {
            return Ok(None);
        }
        if self.mail().store().can_read(&hash) { read().map(Some) } else { Err(message_unavailable()) }
    }

    /// Reads content as a message.
    pub(crate) fn message(&self, mut content: Content) -> Result<(Content, Arc<Structure>), Error> {
        if content.encoding.is_some() {
            if content.raw_size() > ENCODED_MESSAGE_MAX_BYTES {
                return Err(Error::new(
                    "tooLarge",
                    "the encoded message is too large; upload it to parse it",
                ));
            }
            let decoded = content.decoded().collect::<Result<Vec<_>, _>>()?.concat();
            content = Content::memory(decoded.into());
        }
        if let Origin::Stored(blob) = &content.origin
            && content.raw_size() == blob.len()
        {
            let structure = self.mail().structure(&blob.hash()).or_fail()?;
            return Ok((content, structure));
        }
        let mut scanner = Scanner::new();
        for chunk in chunks(&content, 0..content.raw_size()) {
            self.check_time()?;
            scanner.feed(&chunk?);
        }
        Ok((content, Arc::new(scanner.finish())))
    }

    /// Finds a blob of the account; `None` if there is none with this ID.
    pub(crate) fn content(&self, view: &AccountView, id: &BlobId) -> Result<Option<Content>, Error> {
        let hash = match id.root {
            BlobRoot::Email(number) => match view.email(EmailId(number)).or_fail()? {
                Some(email) => Some(Some(email.blob)),
                None => destroyed::find(self, view, EmailId(number))?.map(Some),
            },
            BlobRoot::Upload(number) => view
                .object(ObjectKind::Upload, number)
                .or_fail()?
                .filter(|upload| upload.value == uploader(self.user.account, self.at.account))
                .map(|upload| upload.blob.map(|held| held.hash)),
        };
        let mut content = match hash {
            Some(Some(hash)) => Content::stored(self.blob(&hash)?),
            // An empty upload has no blob.
            Some(None) => Content::memory(Bytes::new()),
            None => return Ok(None),
        };
        for (index, is_of_view) in &id.parts {
            let (mut message, mut structure) = self.message(content)?;
            if *is_of_view {
                self.check_time()?;
                let Some(view) = view_of(&structure, &message)? else { return Ok(None) };
                message = Content::memory(view.bytes);
                structure = Arc::new(view.structure);
            }
            let part =
                structure.at(*index).filter(|part| part.kind != Kind::Multipart || part.is_undivided());
            let Some(part) = part else { return Ok(None) };
            let is_encoding = |name: &Bytes| {
                name.eq_ignore_ascii_case(b"base64") || name.eq_ignore_ascii_case(b"quoted-printable")
            };
            content = Content {
                range: message.range.start + part.body_start..message.range.start + part.body_end,
                origin: message.origin,
                encoding: part.encoding.clone().filter(is_encoding),
            };
            if *is_of_view {
                // A slow download then holds only its own part of the view.
                let own = Bytes::copy_from_slice(&content.read(0..content.raw_size())?);
                content = Content { encoding: content.encoding, ..Content::memory(own) };
            }
        }
        Ok(Some(content))
    }

    /// Like [`Context::content`], for an ID as the client wrote it.
    pub(crate) fn content_named(&self, view: &AccountView, id: &str) -> Result<Option<Content>, Error> {
        BlobId::parse(id).map_or(Ok(None), |id| self.content(view, &id))
    }
}
