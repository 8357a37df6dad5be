//! Announces changes to credentials and forwards, which wait in the directory (decision 089).
//!
//! Invariants:
//! - The owner's copy is stored in the inbox without routing, so no forward, rule or quota hides it.
//! - A notice is sent before it is recorded as sent. The mailbox ignores an exact repetition.
//! - A record on which the directory fails delays only the notices of its own account.

use crate::generated::{Texts, language, translate};
use crate::notices::{Error, Notice, Notifier, text};
use estafette_directory::{Account, Announcements, Change, CredentialChange};
use estafette_mailbox::{Action, DeliveryId, Flags, NewMessage, Response, Target};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::EntryId;
use estafette_raft::NewBlob;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The interval at which the directory is examined.
const INTERVAL: Duration = Duration::from_millis(500);
/// The pause after the directory has failed on the record of an account, whose notices are then sent again.
const UNRECORDED_PAUSE: Duration = Duration::from_secs(3600);
/// The most accounts in one run.
const ACCOUNTS_MAX: usize = 64;

/// The accounts whose record has failed, each with the time of the failure.
type Paused = BTreeMap<AccountId, Instant>;

impl Notifier {
    /// Starts announcing changes. While `is_enabled` returns false, they are discarded instead.
    pub(super) fn start_announcements(
        self: &Arc<Self>,
        is_enabled: Arc<dyn Fn() -> bool + Send + Sync>,
        jobs: &mut Jobs,
    ) {
        let job = Job::every("security-notices", INTERVAL).on_control_leader();
        jobs.add_with_state(job, self, move |notifier, paused| {
            Box::pin(notifier.announce_due(is_enabled(), paused))
        });
    }

    async fn announce_due(self: Arc<Self>, is_enabled: bool, paused: &mut Paused) -> JobResult {
        paused.retain(|_, since| since.elapsed() < UNRECORDED_PAUSE);
        let due: Vec<(AccountId, Announcements)> = {
            let directory = self.mail.directory().read();
            let due = directory.due_announcements(now_ms()).filter(|(id, _)| !paused.contains_key(id));
            due.take(ACCOUNTS_MAX).map(|(id, waiting)| (id, waiting.clone())).collect()
        };
        if due.is_empty() {
            return Ok(Done);
        }
        // A leader that cannot record its attempts would repeat them without a limit.
        self.mail.peers().directory_barrier().await?;
        let mut sending = Vec::new();
        for (id, waiting) in &due {
            sending.push(self.announce(*id, waiting, is_enabled));
        }
        let outcomes = join_all(sending).await;
        let mut attempts = Vec::new();
        let mut failure = None;
        for ((id, waiting), outcome) in due.iter().zip(outcomes) {
            let through = waiting.events.last().map_or(0, |event| event.sequence);
            attempts.push((*id, outcome.is_ok().then_some(through)));
            if let Err(error) = outcome {
                failure = Some(format!("cannot announce the changes of account {id}: {error}"));
            }
        }
        if !self.record_attempts(attempts.clone()).await? {
            for (id, through) in attempts {
                if due.len() == 1 || !self.record_attempts(vec![(id, through)]).await? {
                    paused.insert(id, Instant::now());
                }
            }
        }
        failure.map_or(Ok(Done), |failure| Err(failure.into()))
    }

    /// Returns false if the directory has set the record aside.
    async fn record_attempts(
        &self,
        attempts: Vec<(AccountId, Option<u64>)>,
    ) -> Result<bool, estafette_node::Error> {
        let record = Change::Credential(CredentialChange::Announced(attempts));
        match self.mail.peers().system_change(record).await {
            Err(estafette_node::Error::Raft(error)) if error.is_set_aside() => Ok(false),
            recorded => recorded.map(|_| true),
        }
    }

    async fn announce(&self, id: AccountId, waiting: &Announcements, is_enabled: bool) -> Result<(), String> {
        let Some(last) = waiting.events.last().filter(|_| is_enabled) else { return Ok(()) };
        let (account, own, recovery, language) = {
            let directory = self.mail.directory().read();
            let Some(account) = directory.account(id).cloned() else { return Ok(()) };
            let own = directory.primary_address(&account);
            let language = language(&directory, Some(id), account.domain);
            (account, own, directory.announcement_recipients(waiting), language)
        };
        let login = own.as_ref().map_or_else(|| account.username.to_string(), ToString::to_string);
        let changes = describe(waiting, &language);
        let has_mailbox = waiting.events.iter().any(|event| event.had_mailbox);
        let mut result = Ok(());
        if let Some(to) = own.filter(|_| has_mailbox) {
            let notice = self.security_notice(&account, to, &login, &changes);
            let seed = format!("security notice {id} {} {}", last.sequence, last.time_ms);
            result = self.store_in_inbox(id, &notice, &language, &seed).await;
        }
        for to in recovery {
            match self.send(self.security_notice(&account, to, &login, &changes)).await {
                Ok(()) | Err(Error::Rejected(_)) => {}
                Err(error) => result = Err(error.to_string()),
            }
        }
        result
    }

    fn security_notice(&self, account: &Account, to: Address, login: &str, changes: &str) -> Notice {
        // An intruder with an administrator's account could have changed the domain's own host name.
        let url = self.url(None, &format!("/accounts/{}/security", account.username));
        let values = vec![("login", login.to_owned()), ("changes", changes.to_owned()), ("url", url)];
        Notice { to, about: Some(account.id), domain: account.domain, template: "security", values }
    }

    /// Stores a notice without routing, once for each `seed`.
    pub(super) async fn store_in_inbox(
        &self,
        account: AccountId,
        notice: &Notice,
        language: &Texts,
        seed: &str,
    ) -> Result<(), String> {
        let Some(at) = self.mail.account_ref(account) else { return Ok(()) };
        let mut name = [0; 16];
        blake3::Hasher::new().update(seed.as_bytes()).finalize_xof().fill(&mut name);
        let from = {
            let directory = self.mail.directory().read();
            self.sender(&directory).for_reader(&directory, Some(account))
        };
        let (_, pieces) = text::compose(notice, language, &from, EntryId(name));
        let blob = NewBlob::of(pieces);
        let message = NewMessage::of(&blob, Flags::default(), None).map_err(|error| error.to_string())?;
        let id = DeliveryId { message: name, recipient: 0 };
        let quota = Some(estafette_mailstore::EXEMPT_FROM_LIMITS);
        let action = Action::Deliver { id, target: Target::Inbox, message, quota };
        match self.mail.execute(at, action, vec![blob]).await {
            Ok((_, Response::Refused(refusal))) => Err(refusal.to_string()),
            Ok(_) => Ok(()),
            Err(error) => Err(error.to_string()),
        }
    }
}

fn describe(waiting: &Announcements, language: &Texts) -> String {
    let mut lines = Vec::new();
    for event in &waiting.events {
        lines.push(format!("- {}", translate(language, &format!("security-{}", event.change), &[])));
        lines.extend(event.addresses.iter().map(|address| format!("  {address}")));
        let by = if event.client.is_some() { "security-by-owner" } else { "security-by-other" };
        let client = event.client.map(|client| client.to_string()).unwrap_or_default();
        let date = language.date(event.time_ms);
        lines.push(format!("  {}", translate(language, by, &[("date", &date), ("client", &client)])));
    }
    if waiting.omitted > 0 {
        let count = waiting.omitted.to_string();
        lines.push(format!("- {}", translate(language, "security-omitted", &[("count", &count)])));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_change_has_a_text() {
        for change in estafette_model::SecurityChange::ALL {
            let id = format!("security-{change}");
            assert_ne!(crate::generated::english(&id, &[]), id);
        }
    }
}
