//! Downloads and verifies packs, and brings mail back to the nodes.
//!
//! A message that its pack no longer yields is taken from any node or from the backup, and becomes
//! local. A later pass moves it to a new pack.
//!
//! Invariant: an email that cannot be repaired keeps its location, because its pack may return.

use crate::objects::PackName;
use crate::pass::Survey;
use crate::{ColdTier, Error, pack, step};
use bytes::Bytes;
use estafette_mailbox::AccountRef;
use estafette_mailbox::cold::{self, ColdAction, ColdEmail, PackId};
use estafette_node::job::{Done, JobResult, NotDue};
use estafette_storage::{BlobHash, NewBlob};
use estafette_types::EmailId;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The longest pause after a repair has failed.
pub(crate) const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// The number of failed downloads after which a pack is repaired.
const ATTEMPTS_MAX: usize = 3;
/// The limits of a command that brings mail back. Deliveries to the shard wait for one command.
const COMMAND_EMAILS: usize = 256;
const COMMAND_BYTES: u64 = 2 << 20;

/// Repairs one pack that a reader has found damaged.
pub(crate) async fn run(tier: Arc<ColdTier>) -> JobResult {
    let Some((account, pack)) = tier.reader.take_suspect() else { return Ok(NotDue) };
    let Some((at, record)) = tier.mail.account_ref(account).zip(tier.record()) else { return Ok(Done) };
    tier.probe(record).await?;
    // A backup also reads the packs of other nodes' shards, whose leaders then repair them.
    let unreadable = match tier.mail.shards().is_local(at.shard) {
        true => {
            let used = Survey::take(&tier, at, None).await?.packs.remove(&pack);
            tier.download(at, pack, used.map(|used| used.emails).unwrap_or_default()).await?.unreadable > 0
        }
        false => true,
    };
    if unreadable {
        tier.commit(at, ColdAction::Scrubbed(0), Vec::new()).await?;
        return Err(format!(
            "the pack {} is damaged or missing, and is not repaired yet",
            tier.name(account, pack)?
        )
        .into());
    }
    Ok(Done)
}

/// The content of a pack.
#[derive(Default)]
pub(crate) struct Downloaded {
    /// The emails that the pack has intact, in its order.
    pub(crate) intact: Vec<(ColdEmail, Bytes)>,
    /// The number of other emails that could not be repaired.
    pub(crate) unreadable: u64,
}

impl ColdTier {
    /// Reads those of the emails that are still in a pack, and repairs the ones that it does not yield.
    pub(crate) async fn download(
        self: &Arc<Self>,
        at: AccountRef,
        pack: PackId,
        ids: Vec<EmailId>,
    ) -> Result<Downloaded, Error> {
        let find = self.blocking(move |tier| {
            let found = ids.into_iter().filter_map(|id| cold::email(tier.mail.store(), at, id).transpose());
            Ok(found.collect::<Result<Vec<_>, _>>()?)
        });
        let mut emails = find.await?;
        let name = self.name(at.account, pack)?;
        emails.retain(|email| email.location.pack == pack);
        emails.sort_by_key(|email| email.location);
        if emails.is_empty() {
            return Ok(Downloaded::default());
        }
        let bytes = self.get_or_give_up(name, pack::range_of(&emails)).await?;
        let read =
            self.blocking(move |tier| Ok(Vec::from_iter(pack::read(&tier.key(name), &bytes, &emails))));
        let mut intact = Vec::new();
        let mut damaged = Vec::new();
        for (email, message) in read.await? {
            match message {
                Some(message) => intact.push((email, message)),
                None => damaged.push(email),
            }
        }
        if !damaged.is_empty() {
            tracing::error!(pack = %name, messages = damaged.len(), "repairing a damaged or missing pack");
            damaged = self.repair_from_nodes(at, damaged).await?;
        }
        if !damaged.is_empty()
            && !self.mail.find_in_backup(damaged.iter().map(|email| email.blob).collect()).await.is_empty()
        {
            damaged = self.repair_from_nodes(at, damaged).await?;
        }
        Ok(Downloaded { intact, unreadable: damaged.len() as u64 })
    }

    /// Reads a range. A pack that keeps failing while the bucket responds is treated as missing.
    async fn get_or_give_up(&self, name: PackName, range: Range<u64>) -> Result<Bytes, Error> {
        for _ in 0..ATTEMPTS_MAX {
            match self.objects()?.get(name, range.clone()).await {
                Err(Error::Bucket(error)) => tracing::warn!(pack = %name, %error, "cannot read a pack"),
                result => return result,
            }
            self.probe(self.record().ok_or(Error::NotStarted)?).await?;
        }
        Ok(Bytes::new())
    }

    /// Makes those emails local of which a node has a copy, and returns the others.
    async fn repair_from_nodes(
        self: &Arc<Self>,
        at: AccountRef,
        emails: Vec<ColdEmail>,
    ) -> Result<Vec<ColdEmail>, Error> {
        let mut found = Vec::new();
        let mut left = Vec::new();
        for copies in emails.chunk_by(|one, next| one.blob == next.blob) {
            let Some(first) = copies.first() else { continue };
            match self.find_copy(first.blob).await? {
                Some(message) => found.extend(copies.iter().map(|email| (*email, message.clone()))),
                None => left.extend(copies),
            }
        }
        let count = found.len() as u64;
        self.recall(at, found).await?;
        metrics::counter!("estafette_cold_repaired_messages_total").increment(count);
        Ok(left)
    }

    async fn find_copy(self: &Arc<Self>, hash: BlobHash) -> Result<Option<Bytes>, Error> {
        let remote = match self.mail.store().can_read(&hash) {
            true => None,
            false => self.mail.fetch_blob(hash, &|_| Instant::now()).await,
        };
        self.blocking(move |tier| {
            let pieces = remote
                .and_then(|blob| blob.read(0..blob.len()).ok())
                .or_else(|| tier.mail.blob(&hash).ok()?.all().ok());
            Ok(pieces.filter(|pieces| BlobHash::of(pieces) == hash).map(|pieces| pieces.concat().into()))
        })
        .await
    }

    /// Stores verified messages on the replicas, which makes their emails local.
    pub(crate) async fn recall(
        &self,
        at: AccountRef,
        messages: Vec<(ColdEmail, Bytes)>,
    ) -> Result<(), Error> {
        let mut rest = messages.into_iter().peekable();
        while rest.peek().is_some() {
            if !self.mail.accepts_mail() {
                return Err(estafette_mailstore::Error::DiskFull.into());
            }
            let mut emails = Vec::new();
            let mut blobs = Vec::<NewBlob>::new();
            let mut bytes = 0;
            while let Some((email, message)) =
                rest.next_if(|_| emails.len() < COMMAND_EMAILS && bytes < COMMAND_BYTES)
            {
                emails.push((email.id, email.blob));
                if blobs.iter().all(|blob| blob.hash() != email.blob) {
                    blobs.push(NewBlob::with_hash(email.blob, vec![message]).uncached());
                    bytes += email.size;
                }
            }
            self.commit(at, ColdAction::Recall(emails), blobs).await?;
            step("recalled")?;
        }
        Ok(())
    }
}
