//! The second pass over a large message: DKIM and ARC, the virus scan and attachment hashes.
//!
//! The first pass scans a prefix while the rest is still arriving, and presumes that its signatures
//! are valid. This pass reads the spooled message in chunks, and verifies them. The message must not
//! be delivered or recorded before it has finished.

use super::Caller;
use super::scan::{PrefixScan, ScanResult, suspicion};
use crate::{Relay, SpamFilter};
use bytes::Bytes;
use estafette_delivery::forwarding::Protected;
use estafette_raft::NewBlob;
use estafette_spam_checks::attachment_hashes::denied_files;
use estafette_spam_checks::evidence::{Answer, AuthResult, Authentication, DmarcPolicy, History, Lookups};
use estafette_spam_checks::network::{Query, SignedInput};
use estafette_spam_checks::signed::{BodyHashing, HashedMessage};
use estafette_spam_checks::{Evidence, Message, backscatter, stages};
use futures_util::{Stream, StreamExt, stream};
use std::io;
use std::ops::Range;

/// The chunk size. If the header section does not end in the first chunk, no signature verifies.
const READ_BYTES: usize = 1024 * 1024;

impl SpamFilter {
    /// Completes a prefix scan with the stages that need the whole message. Does nothing if the
    /// whole message was scanned already. `recipients` are the addresses of the envelope, and `accounts`
    /// those that count as its recipients.
    #[crate::boxed]
    pub async fn rescan(
        &self,
        scan: &mut ScanResult,
        caller: &Caller<'_>,
        (recipients, accounts): (&[String], &[u64]),
        body: &NewBlob,
    ) {
        let Some(PrefixScan { header, history, hits, phishing, authentication }) = scan.beginning.take()
        else {
            return;
        };
        let relay = scan.relay.clone();
        let caller = &caller.behind(relay.as_ref());
        let sender = &caller.sender.to_string();
        let denied_files = denied_files_of(body, self.denied_hashes());
        let (authentication, (virus, unscanned), denied_files) = match scan.submitter {
            Some(_) => (authentication, (Answer::NotAsked, None), denied_files.await),
            None => tokio::join!(
                self.authenticate(caller, relay.as_ref(), &header, body, authentication),
                self.scan(pieces_of(body), body.len()),
                denied_files
            ),
        };
        let lookups = Lookups { authentication, virus, ..Lookups::default() };
        let message = Message::read(&header, false);
        scan.set_authentication(sender, &message, lookups.authentication.got(), &self.settings().arc_sealers);
        scan.unscanned = unscanned;
        let mut history = History { denied_files, ..history };
        self.read_site_history(&mut history, lookups.authentication.got(), &scan.author, scan.audience);
        self.recall_sender(&mut history);
        scan.reports.clone_from(&history.reports);
        if scan.identity != history.identity {
            scan.identity.clone_from(&history.identity);
            self.reread_user_histories(scan, accounts).await;
        }
        let evidence = Evidence {
            client: caller.client.to_canonical(),
            hello: caller.hello,
            sender,
            recipients,
            message: &message,
            hits: &hits,
            phishing: &phishing,
            lookups: &lookups,
            history: &history,
            sealers: &self.settings().arc_sealers,
        };
        stages::reevaluate(&evidence, &mut scan.results);
        crate::submitted::forget_connection(scan.submitter, &mut scan.results);
        scan.phishing = stages::phishing_findings(&evidence).cloned().collect();
        scan.self_spoof_result = stages::self_spoof_result(&evidence);
        scan.is_in_good_standing = stages::is_in_good_standing(&evidence);
        scan.suspicion = suspicion(&evidence, &scan.results);
    }
}

impl SpamFilter {
    /// Repeats authentication with the body, if the message has signatures.
    async fn authenticate(
        &self,
        caller: &Caller<'_>,
        relay: Option<&Relay>,
        header: &[u8],
        body: &NewBlob,
        presumed: Answer<Authentication>,
    ) -> Answer<Authentication> {
        let client = caller.client.to_canonical();
        let hello = caller.hello;
        let is_exempt = self.skips_client_checks(client, relay);
        let Some(network) = self.network() else { return Answer::NotAsked };
        let Some(hashing) = BodyHashing::of_header(header) else { return presumed };
        match hashes_of(body, hashing).await {
            Ok(hashed) => {
                let sender = &caller.sender.to_string();
                let message = SignedInput::Hashed(&hashed);
                network.authenticate(Query { client, is_exempt, hello, sender, message, domains: &[] }).await
            }
            Err(error) => Answer::Failed(error.to_string()),
        }
    }
}

impl ScanResult {
    /// Replaces all fields that derive from sender authentication.
    pub(crate) fn set_authentication(
        &mut self,
        sender: &str,
        message: &Message<'_>,
        found: Option<&Authentication>,
        sealers: &[String],
    ) {
        self.authenticated = found.and_then(Authentication::domain).map(str::to_owned);
        self.auth_results =
            found.filter(|_| self.submitter.is_none()).map(|found| found.auth_results.clone());
        self.is_sender_authenticated = found.is_some_and(Authentication::is_of_sender);
        self.is_forged = found.is_some_and(|found| found.is_author_forged(&self.author, sealers));
        self.is_author_authenticated = found.is_some_and(|found| found.is_of_author(&self.author));
        self.dmarc_evaluation = found.and_then(|found| found.dmarc_evaluation.clone());
        self.protected = found.filter(|found| found.dmarc == AuthResult::Pass).map(|found| Protected {
            author: self.author.clone(),
            header: message.header().to_vec(),
            is_dkim_aligned: found.is_dkim_aligned,
            is_enforced: found.dmarc_policy != DmarcPolicy::None,
        });
        self.trusted_sealer = found.and_then(|found| found.trusted_sealer(sealers)).map(str::to_owned);
        let failed = found.filter(|found| found.dmarc == AuthResult::Fail && self.trusted_sealer.is_none());
        self.failed_dmarc = failed.map(|found| found.dmarc_policy);
        self.is_sender_forged = found.is_some_and(Authentication::is_sender_forged);
        self.may_challenge = found.is_some_and(|found| backscatter::may_challenge(sender, message, found));
    }
}

/// Computes the DKIM body hashes of a spooled message.
async fn hashes_of(body: &NewBlob, mut hashing: BodyHashing) -> io::Result<HashedMessage> {
    let body = body.clone();
    let hashed = tokio::task::spawn_blocking(move || {
        let mut is_header = true;
        for start in (0..body.len()).step_by(READ_BYTES) {
            let piece = read(&body, start)?;
            let mut rest = &piece[..];
            if std::mem::take(&mut is_header) {
                // If the header section has no end, hash it too, so that verification fails.
                rest = after_header(rest).unwrap_or(rest);
            }
            hashing.push(rest);
        }
        Ok(hashing.finish())
    });
    hashed.await.map_err(io::Error::other)?
}

/// Returns the body as mail clients delimit it, so that no displayed text escapes the hash.
fn after_header(message: &[u8]) -> Option<&[u8]> {
    let rest = message.get(estafette_mime::fields(message).last()?.raw.end..)?;
    rest.strip_prefix(b"\r\n").or_else(|| rest.strip_prefix(b"\n"))
}

/// Returns the names of the attachments whose hashes are on the denylist.
async fn denied_files_of(body: &NewBlob, denied: Vec<String>) -> Answer<Vec<String>> {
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

fn read(body: &NewBlob, start: u64) -> io::Result<Bytes> {
    read_range(body, start..start + READ_BYTES as u64)
}

fn read_range(body: &NewBlob, range: Range<u64>) -> io::Result<Bytes> {
    let pieces = body.read(range).map_err(io::Error::other)?;
    Ok(Bytes::from(pieces.concat()))
}

/// Streams a spooled message in chunks.
pub(crate) fn pieces_of(body: &NewBlob) -> impl Stream<Item = io::Result<Bytes>> {
    let body = body.clone();
    stream::iter((0..body.len()).step_by(READ_BYTES)).then(move |start| {
        let body = body.clone();
        async move { tokio::task::spawn_blocking(move || read(&body, start)).await.map_err(io::Error::other)? }
    })
}
