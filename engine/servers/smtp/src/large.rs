//! Large messages, which are spooled to disk while they arrive.
//!
//! The header must be written before the filter has seen the whole message, so it is based on a
//! scan of the beginning. If the rescan changes the result, or the results differ between
//! recipients, the message is copied under another header. A warning text is added by the same
//! copy. This happens at most four times, regardless of the number of recipients (decision 027).
//! `mailbox_filter` bounds the further copies for the mailboxes behind those recipients.

use crate::headers::warning;
use crate::pipeline::{Content, Pipeline, Transaction};
use crate::replies;
use bytes::Bytes;
use estafette_delivery::compose::{Text, subject_tag};
use estafette_mailstore::{Error, Spool, spooling};
use estafette_raft::NewBlob;
use estafette_smtp::Reply;
use estafette_spam_checks::READ_MAX_BYTES;
use estafette_spam_filter::{Disposition, Group, ScanResult};
use estafette_storage::Store;

/// Bytes that are copied at once.
const COPY_BYTES: usize = 1024 * 1024;

/// A message that is still arriving. Dropping it removes what was written.
pub(crate) enum Partial {
    /// Nothing is written before the header is complete.
    Header(Vec<Bytes>),
    Spooling(Box<Spool>, Option<Box<Prefix>>),
}

/// What is kept of the beginning of a filtered message.
pub(crate) struct Prefix {
    /// Taken by the rescan. `None` for a submission, which is spooled without result headers.
    pub(crate) scan: Option<Box<ScanResult>>,
    /// The header as it was received, or as the milters have edited it.
    pub(crate) received: Text,
    /// Return-Path and Received.
    trace_headers: [Bytes; 2],
    /// The whole header as it was spooled.
    pub(crate) written: Bytes,
}

impl Prefix {
    /// Spools the message again without result headers. Its body is `body` from the offset `start`.
    pub(crate) async fn respool(
        &mut self,
        store: &Store,
        body: NewBlob,
        start: u64,
    ) -> Result<NewBlob, Reply> {
        self.written =
            self.trace_headers.iter().chain(self.received.pieces().next()).flatten().copied().collect();
        let frame = Frame { head: [&self.written[..], b"\r\n"].concat().into(), tail: Bytes::new() };
        let spool = Spool::new(store).map_err(replies::of_error)?;
        writing(store, move || copy(spool, frame, &body, start)).await
    }

    /// Reads as much of a spooled submission as the filter examines, without this server's headers.
    pub(crate) async fn read_beginning(&self, blob: &NewBlob) -> Result<Text, Reply> {
        let blob = blob.clone();
        let start = self.trace_headers.iter().map(Bytes::len).sum::<usize>() as u64;
        blocking(move || Ok(Text::split(blob.read(start..start + READ_MAX_BYTES as u64)?))).await
    }
}

/// What surrounds the spooled body, which begins with its empty line.
struct Frame {
    /// The header, and the part with the warning if there is one.
    head: Bytes,
    /// The closing boundary if there is a warning.
    tail: Bytes,
}

impl Pipeline<'_> {
    /// Adds the next pieces of a message.
    pub(crate) async fn spool(
        &self,
        partial: Partial,
        pieces: Vec<Bytes>,
        transaction: &Transaction,
    ) -> Result<Partial, Reply> {
        let (mut spool, prefix, pieces) = match partial {
            Partial::Spooling(spool, prefix) => (spool, prefix, pieces),
            Partial::Header(mut before) => {
                before.extend(pieces);
                let text = Text::split(before);
                if text.is_open() {
                    return Ok(Partial::Header(text.into_pieces()));
                }
                let text = self.check_header(text, transaction).await?;
                let spool = Spool::new(self.inbound.mail.store()).map_err(replies::of_error)?;
                let (prefix, pieces) = self.begin(text, transaction).await?;
                (Box::new(spool), prefix, pieces)
            }
        };
        let spool = writing(self.inbound.mail.store(), move || spool.push(&pieces).map(|()| spool)).await?;
        Ok(Partial::Spooling(spool, prefix))
    }

    pub(crate) async fn finish_spooling(
        &self,
        partial: Partial,
        rest: Vec<Bytes>,
        transaction: &Transaction,
    ) -> Result<Content, Reply> {
        match self.spool(partial, rest, transaction).await? {
            Partial::Spooling(spool, prefix) => {
                let blob = writing(self.inbound.mail.store(), move || spool.finish()).await?;
                Ok(Content::Spooled(blob, prefix))
            }
            // The whole message is header.
            Partial::Header(pieces) => {
                self.check_header(Text::split(pieces), transaction).await.map(Content::Memory)
            }
        }
    }

    /// Scans the beginning of a message, and returns it under the header for its first recipient.
    async fn begin(
        &self,
        text: Text,
        transaction: &Transaction,
    ) -> Result<(Option<Box<Prefix>>, Vec<Bytes>), Reply> {
        if !self.may_be_filtered() && !self.has_milters() {
            return Ok((None, text.under(self.trace_headers())));
        }
        let mut decided = None;
        if self.is_filtered() {
            let recipients = self.resolve_early(transaction).await?;
            let scan = self.scan_text(&text, &recipients, recipients.accounts.clone(), false).await;
            decided = Some((self.apply_policies(&scan, &recipients)?, scan));
        }
        let (groups, scan): (Option<Vec<Group>>, Option<Box<ScanResult>>) = decided.unzip();
        let groups = groups.unwrap_or_default();
        let mut pieces = text.pieces();
        // Copied, so that the receive buffer can be freed.
        let received =
            Text::split(Vec::from_iter(pieces.next().map(|header| Bytes::copy_from_slice(header))));
        let mut prefix =
            Prefix { scan: None, received, trace_headers: self.trace_headers(), written: Bytes::new() };
        prefix.written = match groups.first().zip(scan.as_deref()) {
            Some((first, scan)) => self.frame_for(first, &groups, &prefix, scan, None).head,
            None => prefix.trace_headers.iter().chain(text.pieces().next()).flatten().copied().collect(),
        };
        let pieces = [prefix.written.clone()].into_iter().chain(pieces.cloned()).collect();
        Ok((Some(Box::new(Prefix { scan, ..prefix })), pieces))
    }

    /// One blob for each group, with the header that the complete scan calls for.
    pub(crate) async fn rewrite_headers(
        &self,
        blob: &NewBlob,
        prefix: &Prefix,
        scan: &ScanResult,
        groups: &[Group],
    ) -> Result<Vec<NewBlob>, Reply> {
        let mut blobs: Vec<NewBlob> = Vec::with_capacity(groups.len());
        for group in groups {
            if let Some((_, shared)) = groups.iter().zip(&blobs).find(|(other, _)| share_blob(other, group)) {
                blobs.push(shared.clone());
                continue;
            }
            blobs.push(self.rewrite_header(blob, prefix, scan, group, groups).await?);
        }
        Ok(blobs)
    }

    /// The blob for `group`. It reveals the group's lists only if no other of `all` shares it, and
    /// never if `all` is empty.
    pub(crate) async fn rewrite_header(
        &self,
        blob: &NewBlob,
        prefix: &Prefix,
        scan: &ScanResult,
        group: &Group,
        all: &[Group],
    ) -> Result<NewBlob, Reply> {
        let frame = self.frame_for(group, all, prefix, scan, Some(blob));
        let store = self.inbound.mail.store();
        let blob = blob.clone();
        let from = prefix.written.len() as u64;
        if frame.head == prefix.written {
            return Ok(blob);
        }
        let spool = Spool::new(store).map_err(replies::of_error)?;
        writing(store, move || copy(spool, frame, &blob, from)).await
    }

    /// The frame for `group` and for the groups that share its blob. It has a warning only with the
    /// complete `blob`, from whose hash the MIME boundary is made.
    fn frame_for(
        &self,
        group: &Group,
        all: &[Group],
        prefix: &Prefix,
        scan: &ScanResult,
        blob: Option<&NewBlob>,
    ) -> Frame {
        let sharing = || all.iter().filter(|other| share_blob(other, group));
        let is_private = sharing().count() == 1;
        let mut received = prefix.received.clone();
        let mut tag = None;
        let mut wrapped = None;
        let defaults = self.inbound.spam_filter.settings();
        if let Some(own) = &group.marking {
            // A copy for each marking would be unbounded, so recipients who differ get the default.
            let others = || sharing().filter_map(|other| other.marking.as_ref());
            let subject_tag = match others().all(|other| other.tag == own.tag) {
                true => own.tag.clone(),
                false => subject_tag(&defaults.tag),
            };
            let is_common = others().all(|other| other.warning == own.warning);
            let text = if is_common { &own.warning } else { &defaults.tag_text };
            // The reason may name an entry of the recipient's own denylist.
            let text = warning(text, (own.adds_reason && is_private).then_some(group));
            received.tag_subject(&subject_tag);
            tag = Some(subject_tag);
            if let Some((text, blob)) = text.zip(blob) {
                wrapped = received.wrap_header(&text, self.queue_id, &blob.hash().0);
            }
        }
        let [before, tail] = wrapped.unwrap_or_default();
        // Otherwise the sender could suppress a warning by naming another recipient first.
        let impersonation = sharing().chain([group]).find_map(|other| other.impersonation.as_deref());
        let results = self.result_headers(scan, group, tag.as_deref(), impersonation, is_private);
        let header = prefix.trace_headers.iter().chain([&results]).chain(received.pieces().next());
        Frame { head: header.chain([&before]).flatten().copied().collect(), tail }
    }
}

fn share_blob(one: &Group, other: &Group) -> bool {
    let key = |group: &Group| (group.verdict.class, group.disposition == Disposition::Tag);
    key(one) == key(other)
}

/// Writes `blob` from the offset `from`, within `frame`. Blocks.
fn copy(mut into: Spool, frame: Frame, blob: &NewBlob, from: u64) -> Result<NewBlob, Error> {
    metrics::counter!("estafette_filter_header_rewrites_total").increment(1);
    into.push(&[frame.head])?;
    for start in (from..blob.len()).step_by(COPY_BYTES) {
        into.push(&blob.read(start..start + COPY_BYTES as u64)?)?;
    }
    into.push(&[frame.tail])?;
    into.finish()
}

/// Writes to a spool on a blocking thread, and defers the message if the disk stalls.
pub(crate) async fn writing<T: Send + 'static>(
    store: &Store,
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Reply> {
    spooling(store, work).await.map_err(replies::of_error)
}

/// Runs disk I/O on a blocking thread. A panic there has been logged.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Reply> {
    tokio::task::spawn_blocking(work).await.map_err(|_| replies::temporary())?.map_err(replies::of_error)
}
