//! Looks at a mailbox on the old server before its move: its size, and what tells it from other mailboxes.
//!
//! This takes one login, and reads no message.

use crate::imap::{Folder, Session};
use crate::pass::{Transfer, derive_key};
use crate::{Error, Importer};
use estafette_directory::ImapSource;
use estafette_types::AccountId;
use std::time::Duration;
use tokio::time::timeout;

/// How long the login and the listing of the folders may take, and after them the measurement.
const STEP_TIMEOUT: Duration = Duration::from_secs(45);
/// The number of first messages by which an INBOX without a GUID is recognized.
const SAMPLE_MESSAGES: usize = 8;

/// A value that is equal for all login names of one mailbox.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MailboxIdentity {
    /// A digest of the GUID that Dovecot gives to INBOX, which no other mailbox has.
    Certain([u8; 16]),
    /// A digest of the UIDVALIDITY and the first messages of INBOX. Accounts that were created together,
    /// and have only got the same mail, share it.
    Likely([u8; 16]),
}

/// A mailbox on the old server. The numbers cover the folders that a move would copy.
#[derive(Clone, Debug)]
pub struct OldMailbox {
    /// The number of messages.
    pub messages: u64,
    /// Their size; `None` if it was not asked for, or the server has not told it in time.
    pub bytes: Option<u64>,
    /// `None` for an empty INBOX without a GUID.
    pub identity: Option<MailboxIdentity>,
}

impl Importer {
    /// Logs in to the old server by IMAP, and describes the mailbox, with its size if `measures` is set.
    ///
    /// # Errors
    /// Whatever would keep a move from listing the folders.
    #[crate::boxed]
    pub async fn inspect(
        &self,
        source: &ImapSource,
        password: &str,
        measures: bool,
    ) -> Result<OldMailbox, Error> {
        // No account is read or written.
        let mut session = Session::new(Transfer { importer: self, account: AccountId(0), source, password });
        let listing = async {
            let survey = session.survey().await?;
            let inbox = survey.folders.iter().chain(&survey.omitted).find(|folder| folder.is_inbox());
            let identity = match inbox {
                Some(inbox) => identify(&mut session, inbox).await?,
                None => None,
            };
            Ok::<_, Error>((survey.folders, identity))
        };
        let listed = timeout(STEP_TIMEOUT, Box::pin(listing)).await;
        let (folders, identity) = listed.map_err(|_| Error::Connect("timed out".into()))??;
        let messages =
            folders.iter().flat_map(Folder::state).map(|(_, status)| u64::from(status.messages)).sum();
        let mut bytes = None;
        if measures {
            let measured = timeout(STEP_TIMEOUT, Box::pin(measure(&mut session, &folders))).await;
            bytes = measured.ok().and_then(Result::ok);
            if bytes.is_none() {
                session.disconnect();
            }
        }
        session.log_out().await;
        Ok(OldMailbox { messages, bytes, identity })
    }
}

async fn identify(session: &mut Session<'_>, inbox: &Folder) -> Result<Option<MailboxIdentity>, Error> {
    let Ok(status) = &inbox.status else { return Ok(None) };
    let validity = status.uid_validity.0.get().to_le_bytes();
    if let Some(guid) = session.status_items(&[inbox], "X-GUID").await?.pop() {
        return Ok(Some(MailboxIdentity::Certain(derive_key(&[&validity, guid.as_bytes()]))));
    }
    if status.messages == 0 {
        return Ok(None);
    }
    let mut cursor = session.open(inbox, 1).await?;
    while let Some(window) = session.window(&mut cursor).await? {
        if !window.messages.is_empty() {
            let keys: Vec<u8> =
                window.messages.iter().take(SAMPLE_MESSAGES).flat_map(|one| one.key).collect();
            return Ok(Some(MailboxIdentity::Likely(derive_key(&[&validity, &keys]))));
        }
    }
    Ok(None)
}

/// Asks for the size of each folder (RFC 8438), or else adds up those of its messages. The server's quota
/// would not do, because it counts excluded folders and may be out of date.
async fn measure(session: &mut Session<'_>, folders: &[Folder]) -> Result<u64, Error> {
    let filled: Vec<&Folder> =
        folders.iter().filter(|folder| folder.state().is_ok_and(|(_, status)| status.messages > 0)).collect();
    let sizes = session.status_items(&filled, "SIZE").await?;
    let sizes: Vec<u64> = sizes.iter().filter_map(|size| size.parse().ok()).collect();
    if sizes.len() == filled.len() {
        return Ok(sizes.into_iter().fold(0, u64::saturating_add));
    }
    let mut bytes = 0_u64;
    for folder in filled {
        let mut cursor = session.open(folder, 1).await?;
        while let Some(window) = session.window(&mut cursor).await? {
            bytes = window.messages.iter().map(|one| one.size).fold(bytes, u64::saturating_add);
        }
    }
    Ok(bytes)
}
