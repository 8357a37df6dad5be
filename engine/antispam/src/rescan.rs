//! What needs all of a large message: who signed it (F-6), the scan for viruses (F-23), and its attachments' hashes (F-13).
//!
//! Such a message is scan by its beginning while the rest still comes, as if its body were what its signatures claim. Once all of it
//! lies on the disk, it is read from there in pieces. Nothing may be done with it, or noted of it, before that.

use super::Caller;
use super::scan::{PrefixScan, ScanResult, suspicion};
use crate::Antispam;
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

impl Antispam {
    /// WorkerPool what needs all of a message whose beginning was scanned.
    pub async fn rescan(
        &self,
        scan: &mut ScanResult,
        caller: &Caller<'_>,
        recipients: &[String],
        body: &NewBody,
    ) {
        let Some(PrefixScan { header, remembered, authentication }) = scan.beginning.take() else { return };
        let sender = &caller.sender.to_string();
        let (authentication, (virus, unscanned), denied_files) = tokio::join!(
            self.who_sent(caller, &header, body, authentication),
            self.scan(pieces_of(body), body.len()),
            denied_files_of(body, self.denied_hashes())
        );
        let looked = Looked { authentication, virus, ..Looked::default() };
        let message = Message::read(&header, false);
        scan.note_sender(sender, &message, looked.authentication.got());
        scan.unscanned = unscanned;
        let standing = scan.proved.as_deref().and_then(|domain| self.memory.read().standing(domain));
        let remembered = Remembered { standing, denied_files, ..remembered };
        let evidence = Evidence {
            client: caller.client.to_canonical(),
            hello: caller.hello,
            sender,
            recipients,
            message: &message,
            hits: &[],
            looked: &looked,
            remembered: &remembered,
            sealers: &self.config.arc_sealers,
        };
        stages::judge_whole(&evidence, &mut scan.findings);
        scan.for_sender = stages::for_sender(&evidence);
        scan.suspicion = suspicion(&evidence, &scan.findings, self);
    }
}

impl Antispam {
    /// Name servers are asked again only if the body is not what was claimed.
    async fn who_sent(
        &self,
        caller: &Caller<'_>,
        header: &[u8],
        body: &NewBody,
        as_claimed: Answer<Authentication>,
    ) -> Answer<Authentication> {
        let (client, hello) = (caller.client.to_canonical(), caller.hello);
        let Some(network) = self.network_for(self.config.allow_clients.contain(client)) else {
            return Answer::NotAsked;
        };
        match hashes_of(body, BodyHashing::of_header(header)).await {
            Ok(hashes) if hashes == BodyHashes::claimed(header) => as_claimed,
            Ok(hashes) => {
                let (sender, message) = (&caller.sender.to_string(), Seen::Header(header, &hashes));
                network.who_sent(Question { client, hello, sender, message, links: &[] }).await
            }
            Err(error) => Answer::Failed(error.to_string()),
        }
    }
}

impl ScanResult {
    /// Notes what is known of who sent it, in the place of all that was.
    pub(crate) fn note_sender(
        &mut self,
        sender: &str,
        message: &Message<'_>,
        found: Option<&Authentication>,
    ) {
        self.proved = found.and_then(Authentication::domain).map(str::to_owned);
        self.results = found.map(|found| found.results.clone());
        self.is_forged = found.is_some_and(|found| found.spf == Check::Fail || found.dmarc == Check::Fail);
        self.may_be_told = found.is_some_and(|found| courtesy::may_be_told(sender, message, found));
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
                // Of a header without an end all is hashed, so that no signature fits.
                rest = after_header(rest).unwrap_or(rest);
            }
            hashing.push(rest);
        }
        Ok(hashing.finish())
    });
    hashed.await.map_err(io::Error::other)?
}

/// Where readers take the body to begin: no text may hide before what is hashed.
fn after_header(message: &[u8]) -> Option<&[u8]> {
    let rest = message.get(estafette_mime::fields(message).last()?.raw.end..)?;
    rest.strip_prefix(b"\r\n").or_else(|| rest.strip_prefix(b"\n"))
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
