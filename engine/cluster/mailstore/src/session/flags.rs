//! Reads the flags of messages in the selected mailbox, without any other data of their emails.

use super::AccountSession;
use super::snapshot::require_present;
use crate::{Error, MailStore};
use estafette_mailbox::read::{self, MessageFlags};
use estafette_mailbox::{KeywordTable, MailboxRef};
use estafette_types::{MailboxId, ModSeq, Uid, UidSet};
use std::sync::Arc;

/// The most runs of consecutive UIDs that are read on the calling thread. Each may need its own row.
const INLINE_RUNS_MAX: usize = 128;

/// The result of [`AccountSession::flags`].
#[derive(Debug)]
pub struct FlagList {
    /// The messages that exist, by ascending UID.
    pub messages: Vec<MessageFlags>,
    /// The names of their keywords.
    pub keywords: Arc<KeywordTable>,
    /// The rows are at least as new as this.
    pub modseq: ModSeq,
}

impl AccountSession {
    /// Reads the flags of one batch of messages, of about [`super::BATCH_MESSAGES`] at most.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn flags(&mut self, mailbox: MailboxId, uids: UidSet) -> Result<FlagList, Error> {
        let at = self.mailbox(mailbox);
        let modseq = self.latest_modseq(at)?;
        let messages = if uids.runs().len() <= INLINE_RUNS_MAX {
            read_flags(&self.mail, at, &uids)?
        } else {
            let mail = Arc::clone(&self.mail);
            self.compute(true, move || read_flags(&mail, at, &uids)).await?
        };
        let keywords = self.keywords_for(at, messages.iter().map(|message| message.keywords))?;
        Ok(FlagList { messages, keywords, modseq })
    }
}

fn read_flags(mail: &MailStore, at: MailboxRef, uids: &UidSet) -> Result<Vec<MessageFlags>, Error> {
    let uids: Vec<Uid> = uids.iter().collect();
    let messages = read::flags_of(&mail.store, at, &uids)?;
    if messages.len() < uids.len() {
        require_present(&mail.store, at.owner())?;
    }
    Ok(messages)
}
