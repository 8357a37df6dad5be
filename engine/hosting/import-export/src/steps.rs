//! Proposes the steps of a pass to an account's shard. Any node can add messages; the other steps need
//! a node that holds the shard.

use bytes::Bytes;
use estafette_directory::{Change, OwnerChange};
use estafette_mailbox::{
    AccountRef, Action, Flags, MailboxName, Mirror, MirrorKey, MirrorMessage, MirrorStep, Mirrored, Refusal,
    Response, SourceFolder, read,
};
use estafette_mailstore::{Error, MailStore};
use estafette_storage::BlobHash;
use estafette_types::{AccountId, Uid};
use std::sync::Arc;

/// The number of bytes of a message in which its header is sought.
pub(crate) const HEAD_BYTES: u64 = 32 << 10;
/// The most notices that are moved out of the way of an import.
const NOTICES_MAX: u32 = 100;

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

fn mirrored(response: Response) -> Result<Mirrored, Error> {
    match response {
        Response::Mirrored(done) => Ok(*done),
        Response::Refused(refusal) => Err(refusal.into()),
        _ => Err(Error::Unexpected),
    }
}

/// The mailbox for the messages that would keep another one from taking the UIDs of the source.
pub(crate) fn aside() -> Option<MailboxName> {
    MailboxName::parse("Before import").ok()
}

/// Reads the first bytes of a stored message, which hold its header unless that is very long.
pub(crate) async fn head(
    mail: &Arc<MailStore>,
    account: AccountId,
    (hash, size): (BlobHash, u64),
) -> Result<Vec<u8>, Error> {
    let at = mail.account_ref(account).ok_or(Refusal::NoAccount)?;
    let read = || Ok(mail.store().blob_with_len(hash, size).read(0..size.min(HEAD_BYTES))?.concat());
    mail.read_fetching(at, read).await
}

/// Whether this server has written a message. All mail from elsewhere has a `Received` field.
fn is_notice(head: &[u8]) -> bool {
    let text = String::from_utf8_lossy(head);
    let has =
        |start: &str| text.lines().take_while(|line| !line.is_empty()).any(|one| one.starts_with(start));
    has("Return-Path: <>") && has("Auto-Submitted: auto-generated") && !has("Received:")
}

async fn has_only_notices(mail: &Arc<MailStore>, at: AccountRef, name: &MailboxName) -> Result<bool, Error> {
    let view = mail.account_view(mail.read_barrier(at).await?)?;
    let found = read::mailbox_by_name(view.rows(), view.at(), name)?;
    let Some((at, _)) = found.filter(|(_, row)| (1..=NOTICES_MAX).contains(&row.exists)) else {
        return Ok(false);
    };
    let messages = read::messages(view.rows(), at, Uid::MIN..=Uid::MAX)?.collect::<Result<Vec<_>, _>>()?;
    for message in messages {
        if !is_notice(&head(mail, at.account, (message.row.blob, message.row.size)).await?) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Reads the folders that all imports have copied into an account. One that was never opened has none.
///
/// # Errors
/// As [`MailStore::read_account`].
#[crate::boxed]
pub async fn source_folders(mail: &Arc<MailStore>, account: AccountId) -> Result<Vec<SourceFolder>, Error> {
    let at = mail.account_ref(account).ok_or(Refusal::NoAccount)?;
    match mail.read_account(at, |view| Ok(view.source_folders()?)).await {
        Err(Error::Refused(Refusal::NoAccount)) => Ok(Vec::new()),
        other => other,
    }
}

/// Applies a step that adds no messages.
///
/// If only notices of this server keep a mailbox from taking the source's UIDVALIDITY, `Open` moves
/// them to another mailbox. Any UID that they held would be the source's in a later pass.
///
/// # Errors
/// [`Error::Refused`], for example if a later pass has begun; as [`MailStore::execute`].
#[crate::boxed]
pub async fn apply(mail: &Arc<MailStore>, account: AccountId, mirror: Mirror) -> Result<Mirrored, Error> {
    let at = mail.account_ref(account).ok_or(Refusal::NoAccount)?;
    let folder = mirror.folder;
    let execute = |mirror| mail.execute(at, Action::Mirror(Box::new(mirror)), Vec::new());
    let opened = match &mirror.step {
        MirrorStep::Open(open) if open.uid_validity.is_some() => Some(open.name.clone()),
        _ => None,
    };
    let mut done = mirrored(execute(mirror).await?.1)?;
    // An INBOX can have the source's UIDVALIDITY by chance.
    let is_blocked = |name: &MailboxName| !done.keeps_uids || (done.pass == 1 && name.is_inbox());
    if let Some(name) = opened.filter(|name| done.is_new && is_blocked(name))
        && has_only_notices(mail, at, &name).await?
    {
        let restart = Mirror { folder, pass: done.pass, step: MirrorStep::Restart { name, aside: aside() } };
        done.more = true;
        while done.more {
            done = mirrored(execute(restart.clone()).await?.1)?;
        }
    }
    Ok(done)
}

/// Lets the account's clients see the levels of `path` as the source spells them, if that is not in NFC.
/// Under the normalized name they would download the folder again.
///
/// # Errors
/// Fails if the directory cannot commit the change.
#[crate::boxed]
pub async fn keep_spelling(
    mail: &MailStore,
    account: AccountId,
    path: &str,
) -> Result<(), estafette_node::Error> {
    let naming = mail.directory().read().folder_naming(account).with_spellings_in(path);
    if let Some(naming) = naming {
        let change = OwnerChange::SetFolderNaming(naming);
        mail.peers().system_change(Change::Owner { account, change }).await?;
        // The next folder adds to this naming.
        mail.peers().directory_barrier().await?;
    }
    Ok(())
}

/// Adds messages as [`MirrorStep::Add`] does, in the entries of [`MailStore::commit_batch`].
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
    let split = |one: SourceMessage| ((one.key, one.uid, one.unique_id), (one.body, one.flags, one.date_ms));
    let (mut names, contents): (Vec<_>, _) = messages.into_iter().map(split).unzip();
    let action = move |parsed: Vec<_>, quota| {
        let join = |((key, uid, unique_id), message)| MirrorMessage { key, uid, unique_id, message };
        let messages = names.drain(..parsed.len()).zip(parsed).map(join).collect();
        Action::Mirror(Box::new(Mirror { folder, pass, step: MirrorStep::Add { messages, quota } }))
    };
    let at = mail.account_ref(account).ok_or(Refusal::NoAccount)?;
    let mut done = Mirrored { pass, ..Mirrored::default() };
    for (first, response) in mail.commit_batch(at, contents, Box::new(action)).await? {
        let entry = mirrored(response)?;
        done.changed += entry.changed;
        done.pending.extend(entry.pending.iter().map(|position| first + position));
    }
    mail.note_import(account);
    metrics::counter!("estafette_imported_messages_total").increment(done.changed.into());
    Ok(done)
}
