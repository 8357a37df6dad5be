//! Tells the owner of a mailbox that a message has waited for it in vain, or that it is being flooded.
//!
//! Such a notice is stored directly, because the mailbox may accept no mail. It takes space beyond the quota,
//! so the account's shard allows one in 24 hours. The message log lists every message.

use super::{Notice, ServiceSender, language, text};
use crate::{Acceptor, delivery, summary_of_blob};
use estafette_mailbox::{AccountRef, Action, AutoReplyKey, AutoReplyLimits, NewMessage, Response, Target};
use estafette_mailstore::Error;
use estafette_queue::{Entry, EntryId, FileTarget};
use estafette_raft::NewBlob;
use estafette_types::AccountId;

/// The names under which the shard limits the notices, as it does the replies of a responder.
const RESPONDER: [u8; 16] = *b"undelivered mail";
const FLOOD_RESPONDER: [u8; 16] = *b"flood of senders";
const LIMITS: AutoReplyLimits =
    AutoReplyLimits { per_day: 1, interval_ms: 24 * 3600 * 1000, remembered: 100 };

/// A notice of which an account gets one in 24 hours for each kind and topic.
pub(crate) struct Daily {
    pub(crate) id: EntryId,
    pub(crate) kind: [u8; 16],
    pub(crate) topic: [u8; 16],
    pub(crate) template: &'static str,
    pub(crate) values: Vec<(&'static str, String)>,
    /// The use of storage, in bytes, beyond which the notice is dropped.
    pub(crate) quota: Option<u64>,
}

impl Acceptor {
    /// Reports that the message `body` of `entry` will not be delivered. A repetition adds nothing.
    ///
    /// # Errors
    /// Fails if the account's shard is unavailable.
    #[crate::boxed]
    pub async fn report_undelivered(
        &self,
        at: AccountRef,
        entry: &Entry,
        body: &NewBlob,
    ) -> Result<(), Error> {
        let id = EntryId(entry.message).derived("undelivered", &[]);
        let values = vec![("sender", entry.reverse_path.to_string()), ("subject", summary_of_blob(body).0)];
        let notice = Daily {
            id,
            kind: RESPONDER,
            topic: [0; 16],
            template: "undelivered",
            values,
            quota: Some(estafette_mailstore::EXEMPT_FROM_LIMITS),
        };
        self.store_daily(at, notice).await
    }

    /// Tells the owner of a mailbox that the mail of first-time senders goes to Junk for now. `message` is the
    /// delivery ID of one such message. An account is told once in 24 hours.
    ///
    /// # Errors
    /// Fails if the account's shard is unavailable.
    #[crate::boxed]
    pub async fn report_flood(&self, at: AccountRef, message: [u8; 16]) -> Result<(), Error> {
        let notice = Daily {
            id: EntryId(message).derived("flood", &[]),
            kind: FLOOD_RESPONDER,
            topic: [0; 16],
            template: "flood",
            values: Vec::new(),
            quota: Some(estafette_mailstore::EXEMPT_FROM_LIMITS),
        };
        self.store_daily(at, notice).await
    }

    /// Stores a notice in the inbox, past forwards and rules.
    pub(crate) async fn store_daily(&self, at: AccountRef, daily: Daily) -> Result<(), Error> {
        let id = daily.id;
        let quota = daily.quota;
        let name = AutoReplyKey { by: daily.kind, to: daily.topic, reply_id: id.0 };
        let (at, response) =
            self.locator().mailbox(at, Action::AutoReply { name, limits: LIMITS }, Vec::new()).await?;
        if response == Response::Done
            && let Some(notice) = self.compose_daily(at.account, daily)
        {
            let content = NewMessage::arriving(&notice);
            let action = delivery(id.0, at.account, content, quota, &FileTarget::default(), &Target::Inbox);
            self.locator().mailbox(at, action, vec![notice]).await?;
        }
        Ok(())
    }

    fn compose_daily(&self, to: AccountId, Daily { id, template, values, .. }: Daily) -> Option<NewBlob> {
        let directory = self.directory().read();
        let account = directory.account(to)?;
        let about = Some(to);
        let to = directory.primary_address(account)?;
        let domain = account.domain;
        let notice = Notice { to, about, domain, template, values };
        let language = language(&directory, about, domain);
        let from =
            ServiceSender::of(&directory, &self.hostname().as_ref().unwrap_or(&notice.to.domain).to_ascii());
        let from = from.for_reader(&directory, about);
        Some(NewBlob::of(text::compose(&notice, &language, &from, id).1))
    }
}
