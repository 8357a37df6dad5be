//! Commits batches of imported messages in the share of their customer (decision 088).
//!
//! A log entry delays every write behind it. On a server with several customers, a batch is therefore
//! split into small entries, and each customer commits one at a time. A sole customer's next entries
//! are hashed, parsed and compressed while one is committed.

use crate::{Error, ImportedMessage, MailStore};
use bytes::Bytes;
use estafette_mailbox::{AccountRef, Action, Flags, Imported, MailboxName, NewMessage, Response};
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_raft::NewBlob;
use estafette_types::AccountId;
use std::collections::{HashSet, VecDeque};
use std::sync::LazyLock;

/// The entries that are being parsed or committed.
const ENTRIES: Shares = Shares::new(32, 1);
/// An entry ends with the message that reaches either limit.
const ENTRY_MESSAGES: usize = 8;
const ENTRY_BYTES: u64 = 256 << 10;
/// The messages and bytes at which an entry of a sole customer ends.
const SOLE_ENTRY: (usize, u64) = (256, 2 << 20);
/// The entries of a sole customer that are being prepared at once.
const SOLE_ENTRIES_PREPARED: usize = 2;

static IMPORTS: LazyLock<Pool> = LazyLock::new(|| Pool::new("imports", ENTRIES));

/// A message, its flags, and its INTERNALDATE in ms since 1970.
type Content = (Bytes, Flags, Option<i64>);
/// Makes the command for the next messages of a batch, with the quota that it must check.
type MakeAction = Box<dyn FnMut(Vec<NewMessage>, Option<u64>) -> Action + Send>;

/// Splits a batch into at least one entry.
fn split(contents: Vec<Content>, (messages_max, bytes_max): (usize, u64)) -> Vec<Vec<Content>> {
    let mut entries = Vec::new();
    let mut entry = Vec::new();
    let mut bytes = 0;
    for content in contents {
        if entry.len() >= messages_max || bytes >= bytes_max {
            entries.push(std::mem::take(&mut entry));
            bytes = 0;
        }
        bytes += content.0.len() as u64;
        entry.push(content);
    }
    entries.push(entry);
    entries
}

/// Hashes, parses and packs each message while it is in the processor's cache.
fn prepare(contents: Vec<Content>) -> Result<(Vec<NewMessage>, Vec<NewBlob>), Error> {
    let mut messages = Vec::new();
    let mut blobs = Vec::new();
    let mut hashes = HashSet::new();
    for (body, flags, date_ms) in contents {
        let blob = NewBlob::of(vec![body]);
        messages.push(NewMessage::of(&blob, flags, date_ms)?);
        if hashes.insert(blob.hash()) {
            blob.pack();
            blobs.push(blob.uncached());
        }
    }
    Ok((messages, blobs))
}

impl MailStore {
    /// Adds messages to a mailbox in order, creating the mailbox if necessary.
    ///
    /// # Errors
    /// As [`MailStore::commit_batch`].
    #[crate::boxed]
    pub async fn import(
        &self,
        at: AccountRef,
        name: MailboxName,
        messages: Vec<ImportedMessage>,
    ) -> Result<Vec<Imported>, Error> {
        let (mut ids, contents): (Vec<_>, _) =
            messages.into_iter().map(|one| (one.id, (one.body, one.flags, one.date_ms))).unzip();
        let action = move |parsed: Vec<NewMessage>, quota| {
            let messages = ids.drain(..parsed.len()).zip(parsed).collect();
            Action::Import { name: name.clone(), messages, quota }
        };
        let mut all = Vec::new();
        for (_, response) in self.commit_batch(at, contents, Box::new(action)).await? {
            let Response::Imported(imported) = response else { return Err(Error::Unexpected) };
            all.extend(imported);
        }
        let added = all.iter().filter(|one| !one.duplicate).count();
        metrics::counter!("estafette_imported_messages_total").increment(added as u64);
        Ok(all)
    }

    /// Lets the spam filter learn from an account into which an administrator is importing mail.
    pub fn note_import(&self, account: AccountId) {
        self.observer().inspect(|observer| observer.imported(account));
    }

    /// The messages and bytes at which an entry with mail for `account` ends; `None` for a sole customer.
    pub fn entry_limits(&self, account: AccountId) -> Option<(usize, u64)> {
        let is_sole = self.peers.claimant(account).shares_with(Claimant::UNRESTRICTED);
        (!is_sole).then_some((ENTRY_MESSAGES, ENTRY_BYTES))
    }

    /// Commits a batch in one or more entries. Returns the position of each entry's first message,
    /// with the response to that entry.
    ///
    /// # Errors
    /// [`Error::Refused`], for example over quota; as [`MailStore::execute`]. Earlier entries stay.
    #[crate::boxed]
    pub async fn commit_batch(
        &self,
        at: AccountRef,
        contents: Vec<Content>,
        mut action: MakeAction,
    ) -> Result<Vec<(u32, Response)>, Error> {
        let limits = self.entry_limits(at.account);
        let claimant = self.peers.claimant(at.account);
        let prepared_max = if limits.is_some() { 1 } else { SOLE_ENTRIES_PREPARED };
        let mut rest_bytes: u64 = contents.iter().map(|(body, ..)| body.len() as u64).sum();
        let mut rest = split(contents, limits.unwrap_or(SOLE_ENTRY)).into_iter();
        let mut prepared = VecDeque::new();
        let mut position = 0_u32;
        let mut responses = Vec::new();
        for _ in 0..rest.len() {
            let place = IMPORTS.acquire(claimant).await;
            while prepared.len() < prepared_max {
                let Some(entry) = rest.next() else { break };
                prepared.push_back(place.run(move || prepare(entry)));
            }
            let next = prepared.pop_front().ok_or(Error::Unexpected)?;
            let (messages, blobs) = next.await.map_err(|_| Error::Unexpected)??;
            let first = position;
            for message in &messages {
                position += 1;
                rest_bytes = rest_bytes.saturating_sub(message.size);
            }
            // Each entry leaves room for the rest, so that a batch over the quota adds nothing.
            let quota = self.quota(at.account).map(|quota| quota.saturating_sub(rest_bytes));
            match self.execute(at, action(messages, quota), blobs).await?.1 {
                Response::Refused(refusal) => return Err(refusal.into()),
                response => responses.push((first, response)),
            }
        }
        Ok(responses)
    }
}
