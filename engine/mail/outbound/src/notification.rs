//! Sends the queued notifications of Sieve scripts (RFC 5436).
//!
//! A notification is the account's own outgoing mail: it counts against the sending limits, and waits
//! in the queue while the account is held. Its ID is derived from its queue entry, so a retry after a
//! crash sends no duplicate.

use super::auto_reply::{done, later};
use super::job::Job;
use estafette_delivery::user_rules::{name_of, notification};
use estafette_delivery::{Author, Incoming, Problem};
use estafette_mailbox::{Action, AutoReplyKey, Response};
use estafette_queue::{Entry, LastReply, Notification, State};
use estafette_types::AccountId;

impl Job<'_> {
    /// Sends the notification of the recipient at `index`, and returns its new state. A suppressed one
    /// counts as delivered, because it needs no DSN.
    pub(super) async fn send_notification(
        &self,
        entry: &Entry,
        index: u32,
        account: AccountId,
        wanted: &Notification,
    ) -> (State, LastReply) {
        let acceptor = &self.context.acceptor;
        let settings = &self.context.settings;
        let Some(at) = acceptor.locator().of(account) else {
            return self.dropped(wanted, "the account was deleted");
        };
        if !acceptor.directory().read().permissions(account).submission {
            return self.dropped(wanted, "sending is disabled for the account");
        }
        let id = self.key.id.derived("notification", &[index]);
        let to = name_of(&[&wanted.to.to_string().to_lowercase()]);
        let name = AutoReplyKey { by: name_of(&["notification"]), to, reply_id: id.0 };
        match acceptor
            .locator()
            .mailbox(at, Action::AutoReply { name, limits: notification::LIMITS }, Vec::new())
            .await
        {
            Ok((_, Response::Refused(_))) => {
                return self.dropped(wanted, "the daily limit for the address is reached");
            }
            Ok(_) => {}
            Err(error) => return self.deferred(&error),
        }
        let message_id = format!("{id}@{}", settings.hostname);
        let mail = notification::compose(wanted, &message_id, estafette_storage::now_ms());
        let incoming = Incoming::generated(id, at.shard, Author::Account(account), mail);
        let incoming = Incoming { submitter: Some(account), ..incoming.caused_by(entry.message) };
        match acceptor.accept(incoming).await.problem() {
            Some(Problem::SendingLimit) => self.dropped(wanted, "a sending limit is reached"),
            Some(problem) if problem.is_transient() => later("Notification deferred"),
            Some(_) => self.dropped(wanted, "it is undeliverable"),
            _ => {
                tracing::info!(queue_entry = %self.key, queue_id = %self.queue_id(), recipient = %wanted.to, account = account.0, "notification sent");
                done("Notification sent")
            }
        }
    }

    fn dropped(&self, wanted: &Notification, reason: &str) -> (State, LastReply) {
        tracing::info!(queue_entry = %self.key, queue_id = %self.queue_id(), recipient = %wanted.to, reason, "notification suppressed");
        done(&format!("Notification suppressed: {reason}"))
    }
}
