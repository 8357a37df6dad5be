//! What needs all of a large message: who signed it (F-6), the scan for viruses (F-23), and its attachments' hashes (F-13).
//!
//! Such a message is judged by its beginning while the rest still comes. Once all of it lies on the disk, it is read from there in
//! pieces, and what is found then changes what is done with it. Its header is written by that time: the fields of this server
//! say what was known at first; traces and the verdict have all.

use super::Filters;
use super::judge::{Beginning, Judged, is_suspect};
use crate::engine::Engine;
use bytes::Bytes;
use estafette_filter::evidence::{Answer, Authentication, Check, Looked, Remembered};
use estafette_filter::fingerprints::denied_files;
use estafette_filter::network::{Question, Seen};
use estafette_filter::signed::{BodyHashes, BodyHashing};
use estafette_filter::{Evidence, Message, courtesy, stages};
use estafette_raft::NewBody;
use futures_util::{Stream, StreamExt, stream};
use std::io;
use std::ops::Range;

/// Bytes that are read from the disk at once. The header ends within the first of them, or no signature fits.
const READ_BYTES: usize = 1024 * 1024;

impl Engine {
    /// Judges what needs all of a message whose beginning was judged. True: there is something new to decide by.
    pub(crate) async fn judge_whole(&self, judged: &mut Judged, by: Question<'_>, body: &NewBody) -> bool {
        let Some(Beginning { header, remembered }) = judged.beginning.take() else { return false };
        let filters = &self.filters;
        let (authentication, (virus, unscanned), denied_files) = tokio::join!(
            filters.who_sent(by, &header, body),
            filters.scan(pieces_of(body), body.len()),
            denied_files_of(body, self.denied_hashes())
        );
        let looked = Looked { authentication, virus, ..Looked::default() };
        let message = Message::read(&header, false);
        if let Some(found) = looked.authentication.got() {
            judged.note_sender(by.sender, &message, found);
        }
        judged.unscanned = unscanned;
        let standing = judged.proved.as_deref().and_then(|domain| filters.memory.read().standing(domain));
        let remembered = Remembered { standing, denied_files, ..remembered };
        let evidence = Evidence {
            client: by.client,
            hello: by.hello,
            sender: by.sender,
            recipients: &[],
            message: &message,
            hits: &[],
            looked: &looked,
            remembered: &remembered,
            sealers: &filters.config.arc_sealers,
        };
        let is_new = stages::judge_whole(&evidence, &mut judged.findings);
        judged.is_suspect = is_suspect(&evidence, &judged.findings, filters);
        is_new
    }
}

impl Filters {
    async fn who_sent(&self, by: Question<'_>, header: &[u8], body: &NewBody) -> Answer<Authentication> {
        let is_inside = self.config.allow_clients.contain(by.client);
        let Some(network) = self.network_for(is_inside) else { return Answer::NotAsked };
        let hashes = match hashes_of(body, BodyHashing::of_header(header)).await {
            Ok(hashes) => hashes,
            Err(error) => return Answer::Failed(error.to_string()),
        };
        network.who_sent(Question { message: Seen::Header(header, &hashes), ..by }).await
    }
}

impl Judged {
    /// Notes what is known of who sent it.
    pub(super) fn note_sender(&mut self, sender: &str, message: &Message<'_>, found: &Authentication) {
        self.proved = found.domain().map(str::to_owned);
        self.is_forged = found.spf == Check::Fail || found.dmarc == Check::Fail;
        self.may_be_told = courtesy::may_be_told(sender, message, found);
    }
}

/// Hashes the body of a message as it lies on the disk, after its header.
async fn hashes_of(body: &NewBody, mut hashing: BodyHashing) -> io::Result<BodyHashes> {
    if hashing.is_needless() {
        return Ok(hashing.finish());
    }
    let body = body.clone();
    let hashed = tokio::task::spawn_blocking(move || {
        let mut is_header = true;
        for start in (0..body.len()).step_by(READ_BYTES) {
            let piece = read(&body, start)?;
            let mut rest = &piece[..];
            if std::mem::take(&mut is_header) {
                let end = memchr::memmem::find(rest, b"\r\n\r\n").map(|end| end + 4);
                rest = end.and_then(|end| rest.get(end..)).unwrap_or_default();
            }
            hashing.push(rest);
        }
        Ok(hashing.finish())
    });
    hashed.await.map_err(io::Error::other)?
}

/// Attachments whose hashes the provider does not want.
async fn denied_files_of(body: &NewBody, denied: Vec<String>) -> Answer<Vec<String>> {
    if denied.is_empty() {
        return Answer::NotAsked;
    }
    let body = body.clone();
    let found = tokio::task::spawn_blocking(move || {
        denied_files(body.len(), |range| read_range(&body, range), &denied)
    });
    match found.await.map_err(io::Error::other).flatten() {
        Ok(found) => Answer::Got(found),
        Err(error) => Answer::Failed(error.to_string()),
    }
}

fn read(body: &NewBody, start: u64) -> io::Result<Bytes> {
    read_range(body, start..start + READ_BYTES as u64)
}

fn read_range(body: &NewBody, range: Range<u64>) -> io::Result<Bytes> {
    let pieces = body.read(range).map_err(io::Error::other)?;
    Ok(Bytes::from(pieces.concat()))
}

/// A body as it lies on the disk.
fn pieces_of(body: &NewBody) -> impl Stream<Item = io::Result<Bytes>> {
    let body = body.clone();
    stream::iter((0..body.len()).step_by(READ_BYTES)).then(move |start| {
        let body = body.clone();
        async move { tokio::task::spawn_blocking(move || read(&body, start)).await.map_err(io::Error::other)? }
    })
}
