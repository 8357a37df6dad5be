//! Connects the grants in the directory with the mailboxes and collections in the shards (decision 124).

use crate::session::blocking;
use crate::{Error, MailStore};
use estafette_directory::{AclChange, Change, Directory, Observer, OwnerChange, Shared};
use estafette_mailbox::{
    AccountRef, Action, DeliveryId, Flags, NewMessage, Response, SentBy, SpecialUse, SystemFlags, Target,
};
use estafette_raft::NewBlob;
use estafette_storage::BlobHash;
use estafette_types::{AccountId, EmailId, MailboxId, ReversePath, Rights};
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::watch;

/// The recipient in the delivery ID of a sent copy, since the team may also receive the message.
const SENT_COPY: u32 = u32::MAX - 1;

/// Signals every change of the local directory.
#[derive(Debug, Default)]
pub(crate) struct DirectorySignal(watch::Sender<()>);

impl Observer for DirectorySignal {
    fn applied(&self, _: &Directory, _: &Change) {
        self.0.send_replace(());
    }

    fn replaced(&self, _: &Directory) {
        self.0.send_replace(());
    }
}

impl MailStore {
    /// Watches the local directory, any change of which may end a user's access to a shared mailbox.
    pub fn watch_directory(&self) -> watch::Receiver<()> {
        self.directory_signal.0.subscribe()
    }

    /// Lists everything that an account can share, each with its name: `*` for the whole mailbox, the
    /// full name of a folder, and the last segment of the URL of a collection.
    ///
    /// # Errors
    /// As [`MailStore::mailbox_names`].
    #[crate::boxed]
    pub async fn shareable(&self, at: AccountRef) -> Result<BTreeMap<Shared, String>, Error> {
        let mut all = BTreeMap::from([(Shared::Mail, "*".to_owned())]);
        let folders = self.mailbox_names(at).await?;
        all.extend(folders.into_iter().map(|(id, name)| (Shared::Mailbox(id), name.to_string())));
        let stored = self.collection_keys(at).await?.into_iter().map(Shared::Collection);
        for one in stored.chain(Shared::built_in_collections()).filter(Shared::is_grantable) {
            let name = one.calendar_name().or(one.address_book_name()).unwrap_or_default().to_owned();
            all.insert(one, name);
        }
        Ok(all)
    }

    /// Gives new mailboxes the grants on `parent` (RFC 4314 §4). They exist already, so a failure only
    /// leaves them unshared, and is logged.
    #[crate::boxed]
    pub async fn inherit_grants(&self, account: AccountId, parent: MailboxId, children: Vec<MailboxId>) {
        if self.directory().read().grants_of(account).all(|(on, ..)| *on != Shared::Mailbox(parent)) {
            return;
        }
        let change = OwnerChange::Acl(AclChange::Inherit { parent, children });
        if let Err(error) = self.peers.system_change(Change::Owner { account, change }).await {
            tracing::warn!(account = account.0, %error, "new mailbox did not inherit its parent's grants");
        }
    }

    /// The team for which `member` sends if it uses this envelope sender: the account that owns the
    /// address, and has granted the right `p` on its whole mailbox.
    pub fn team_of(&self, member: AccountId, sender: &ReversePath) -> Option<AccountId> {
        let ReversePath::Address(address) = sender else { return None };
        let directory = self.directory().read();
        let owners = Some(directory.owners(address)).filter(|owners| !owners.contains(&member))?;
        owners.into_iter().find(|team| directory.rights_on(*team, &Shared::Mail, member).has(Rights::POST))
    }

    /// Stores a message that a member has sent in the Sent folder of `team`, once for each `queue_id`. The
    /// message has left already, so a failure is only logged.
    #[crate::boxed]
    pub async fn file_sent(&self, team: AccountId, member: AccountId, queue_id: [u8; 16], blob: NewBlob) {
        if let Err(error) = self.store_sent(team, member, queue_id, blob).await {
            tracing::warn!(account = team.0, %error, "cannot file a member's message in Sent");
        }
    }

    /// The name and the primary address of an account.
    pub fn person(&self, id: AccountId) -> Option<SentBy> {
        let directory = self.directory().read();
        let account = directory.account(id)?;
        let address = directory.primary_address(account)?.to_string();
        Some(SentBy { name: account.real_name.trim().to_owned(), address })
    }

    /// Records that `member` has sent an email of a shared account, whose message is `blob`. The message
    /// has left already, so a failure is only logged.
    #[crate::boxed]
    pub async fn record_sent_by(&self, at: AccountRef, email: EmailId, blob: BlobHash, member: AccountId) {
        let Some(by) = self.person(member) else { return };
        match self.execute(at, Action::RecordSentBy { email, blob, by }, Vec::new()).await {
            Ok(_) | Err(Error::FormatNotActive(_)) => {}
            Err(error) => {
                tracing::warn!(account = at.account.0, %error, "cannot record who has sent a message")
            }
        }
    }

    async fn store_sent(
        &self,
        team: AccountId,
        member: AccountId,
        queue_id: [u8; 16],
        blob: NewBlob,
    ) -> Result<(), Error> {
        let Some(at) = self.account_ref(team) else { return Ok(()) };
        let seen = Flags { system: SystemFlags::SEEN, ..Flags::default() };
        let (message, blob) = blocking(move || Ok((NewMessage::of(&blob, seen, None)?, blob))).await?;
        let id = DeliveryId { message: queue_id, recipient: SENT_COPY };
        let target = Target::Use(SpecialUse::Sent);
        let hash = blob.hash();
        let action = Action::Deliver { id, target, message, quota: self.quota(team) };
        match self.execute(at, action, vec![blob]).await? {
            (_, Response::Refused(refusal)) => Err(refusal.into()),
            (at, Response::Delivered(copy) | Response::Duplicate(copy)) => {
                self.record_sent_by(at, copy.email, hash, member).await;
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Removes the grants on an account's deleted mailboxes and collections. They give no access, but
    /// count towards the limit. A failure is only logged, and the next call tries again.
    #[crate::boxed]
    pub async fn prune_grants(&self, at: AccountRef) {
        let stale = match self.stale_grants(at).await {
            Ok(stale) if stale.is_empty() => return,
            Ok(stale) => stale,
            Err(error) => return tracing::debug!(%error, "cannot look for stale grants"),
        };
        let change = OwnerChange::Acl(AclChange::Forget(stale));
        if let Err(error) = self.peers.system_change(Change::Owner { account: at.account, change }).await {
            tracing::debug!(%error, "cannot remove stale grants");
        }
    }

    async fn stale_grants(&self, at: AccountRef) -> Result<Vec<Shared>, Error> {
        // The grants are read first, so that each of their objects is older than the list.
        let mut granted: BTreeSet<Shared> =
            self.directory().read().grants_of(at.account).map(|(on, ..)| on.clone()).collect();
        granted.remove(&Shared::Mail);
        if !granted.is_empty() {
            let present = self.shareable(at).await?;
            granted.retain(|on| !present.contains_key(on));
        }
        Ok(granted.into_iter().collect())
    }
}
