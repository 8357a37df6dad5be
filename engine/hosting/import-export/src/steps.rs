//! Proposes the steps of a pass to an account's shard, from any node.

use bytes::Bytes;
use estafette_mailbox::{
    Action, Flags, Mirror, MirrorKey, MirrorMessage, MirrorStep, Mirrored, NewMessage, Refusal, Response,
};
use estafette_mailstore::{Error, MailStore};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Uid};
use std::collections::HashSet;

/// A message as it was read from the source.
#[derive(Clone, Debug)]
pub struct SourceMessage {
    /// Its key within its folder.
    pub key: MirrorKey,
    /// The UID that it should keep.
    pub uid: Option<Uid>,
    /// The POP3 unique ID that it should keep.
    pub unique_id: Option<String>,
    /// Its flags and keywords.
    pub flags: Flags,
    /// Its INTERNALDATE in ms since 1970; `None` for now.
    pub date_ms: Option<i64>,
    /// The whole message.
    pub body: Bytes,
}

async fn propose(
    mail: &MailStore,
    account: AccountId,
    mirror: Mirror,
    blobs: Vec<NewBlob>,
) -> Result<Mirrored, Error> {
    let at = mail.account_ref(account).ok_or(Refusal::NoAccount)?;
    match mail.execute(at, Action::Mirror(Box::new(mirror)), blobs).await?.1 {
        Response::Mirrored(done) => Ok(*done),
        Response::Refused(refusal) => Err(refusal.into()),
        _ => Err(Error::Unexpected),
    }
}

/// Applies a step that adds no messages.
///
/// # Errors
/// [`Error::Refused`], for example if a later pass has begun; as [`MailStore::execute`].
#[crate::boxed]
pub async fn apply(mail: &MailStore, account: AccountId, mirror: Mirror) -> Result<Mirrored, Error> {
    propose(mail, account, mirror, Vec::new()).await
}

/// Adds messages in one log entry, as [`MirrorStep::Add`] does.
///
/// # Errors
/// As [`apply`], also if the account is over quota; [`Error::DiskFull`].
#[crate::boxed]
pub async fn add(
    mail: &MailStore,
    account: AccountId,
    (folder, pass): (MirrorKey, u32),
    messages: Vec<SourceMessage>,
) -> Result<Mirrored, Error> {
    if !mail.accepts_mail() {
        return Err(Error::DiskFull);
    }
    let (mut blobs, mut hashes, mut list) = (Vec::new(), HashSet::new(), Vec::new());
    for SourceMessage { key, uid, unique_id, flags, date_ms, body } in messages {
        let blob = NewBlob::of(vec![body]);
        list.push(MirrorMessage { key, uid, unique_id, message: NewMessage::of(&blob, flags, date_ms)? });
        if hashes.insert(blob.hash()) {
            blobs.push(blob);
        }
    }
    let step = MirrorStep::Add { messages: list, quota: mail.quota(account) };
    let done = propose(mail, account, Mirror { folder, pass, step }, blobs).await?;
    metrics::counter!("estafette_imported_messages_total").increment(done.changed.into());
    Ok(done)
}
