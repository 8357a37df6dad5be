//! Quarantine challenges: mail that offers a sender a link to release a quarantined message.
//!
//! The leader of the shared-state group sends them. The challenge ID is also the delivery ID, so a
//! new leader does not send duplicates. Challenges have a null sender, and affect neither quotas
//! nor the auto-allowlist. The hold and the sending limits of the recipient's account apply to them.

use super::ScanResult;
use super::stats::Run;
use crate::SpamFilter;
use estafette_delivery::generated::{Composer, Mail, Part, Texts, language, translate};
use estafette_delivery::{Acceptor, Author, Incoming, Problem, compose};
use estafette_directory::Language;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::EntryId;
use estafette_spam_checks::stages::CHALLENGE;
use estafette_spam_checks::state::{Challenge, Event};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, ForwardPath};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

/// The interval between polls for unsent challenges.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Formats a challenge ID as it appears in the release URL.
pub fn link_name(id: &[u8; 16]) -> String {
    EntryId(*id).to_string()
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, acceptor: Acceptor, jobs: &mut Jobs) {
    let job = Job::every("sender-challenges", POLL_INTERVAL).on_shared_state_leader();
    jobs.add_with_state(job, spam_filter, move |spam_filter, told| {
        Box::pin(run(spam_filter, acceptor.clone(), told))
    });
}

/// Sends the pending challenges. `told` holds those that were sent, but whose `ChallengeSent` event is
/// not committed yet.
async fn run(spam_filter: Arc<SpamFilter>, acceptor: Acceptor, told: &mut HashSet<[u8; 16]>) -> JobResult {
    let waiting = spam_filter.state().read().challenges().waiting();
    told.retain(|id| waiting.iter().any(|challenge| challenge.id == *id));
    let count = waiting.len();
    for challenge in waiting {
        if told.contains(&challenge.id) || !spam_filter.send_challenge(&acceptor, &challenge).await {
            continue;
        }
        told.insert(challenge.id);
        spam_filter.publish(Event::ChallengeSent(challenge.id));
    }
    if told.len() < count { Err("a challenge was deferred".into()) } else { Ok(Done) }
}

impl SpamFilter {
    /// Queues a challenge for a quarantined message. Does nothing if challenges are not configured,
    /// the sender's domain is local, or the sender fails the backscatter check.
    pub fn challenge_sender(
        &self,
        scan: &ScanResult,
        sender: &str,
        (account, recipient): (AccountId, &str),
        trace: &str,
    ) {
        let is_ours = |address: &Address| self.directory.read().receiving_domain(&address.domain).is_some();
        let is_elsewhere = || Address::parse(sender).is_ok_and(|sender| !is_ours(&sender));
        let is_due = || scan.may_challenge && !self.settings().release_url.is_empty() && is_elsewhere();
        if !Run::default().timed(CHALLENGE, is_due) {
            return;
        }
        let mut id = [0; 16];
        let mut secret = [0; 32];
        if getrandom::fill(&mut id).and_then(|()| getrandom::fill(&mut secret)).is_err() {
            return;
        }
        self.publish(Event::Quarantined(Box::new(Challenge {
            id,
            secret,
            sender: sender.to_owned(),
            recipient: recipient.to_owned(),
            account: account.0,
            subject: scan.subject.clone(),
            message_id: scan.message_id.clone(),
            trace: trace.to_owned(),
        })));
    }

    /// Returns `false` after a transient failure, which should be retried.
    async fn send_challenge(&self, acceptor: &Acceptor, challenge: &Challenge) -> bool {
        let home = self.mail.account_ref(AccountId(challenge.account));
        let (Ok(sender), Some(home)) = (Address::parse(&challenge.sender), home) else { return true };
        let incoming = Incoming::generated(
            EntryId(challenge.id),
            home.shard,
            Author::Automatic(home.account),
            self.challenge_mail(challenge, &sender),
        );
        match acceptor.accept(incoming).await.problem() {
            Some(Problem::SendingLimit) => {
                tracing::info!(recipient = %sender, queue_id = challenge.trace, "quarantine challenge dropped: a sending limit is reached");
                true
            }
            Some(problem) if problem.is_transient() => false,
            problem => {
                metrics::counter!("estafette_filter_challenges_total", "event" => "sent").increment(1);
                tracing::info!(recipient = %sender, queue_id = challenge.trace, ?problem, "quarantine challenge sent");
                true
            }
        }
    }

    fn challenge_mail(&self, challenge: &Challenge, sender: &Address) -> Mail {
        let name = link_name(&challenge.id);
        let host = &self.hostname;
        let subject: String = challenge.subject.chars().filter(|c| !c.is_control()).collect();
        let settings = self.settings();
        let url = settings.release_url.trim_end_matches('/');
        let days = settings.quarantine_retention.millis() / estafette_spam_checks::state::DAY_MS;
        let link = format!("{url}/release/{name}");
        let days = days.to_string();
        let values = [
            ("recipient", challenge.recipient.as_str()),
            ("subject", &subject),
            ("days", &days),
            ("link", &link),
        ];
        // The sender's language is unknown, so English follows that of the recipient's domain.
        let (first, second) = self.languages(AccountId(challenge.account));
        let mut bodies =
            Vec::from([&first, &second].map(|texts| translate(texts, "challenge-body", &values)));
        bodies.dedup();
        let text = bodies.join("\n\n* * *\n\n");
        Composer::new(&format!("{name}@{host}"), now_ms(), &translate(&first, "challenge-subject", &[]))
            .address("From", "Mail Filter", &format!("postmaster@{host}"))
            .address("To", "", &compose::header_address(sender))
            .auto_replied(&challenge.message_id)
            .with_envelope(ForwardPath::Address(sender.clone()), Part::unencoded_text(&text))
    }

    fn languages(&self, account: AccountId) -> (Texts, Texts) {
        let directory = self.directory.read();
        let domain = directory.account(account).and_then(|account| account.domain);
        (language(&directory, None, domain), Texts::of(&directory, Language::EN))
    }
}
