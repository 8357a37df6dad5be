//! Quarantine challenges: mail that offers a sender a link to release a quarantined message.
//!
//! The leader of the shared-state group sends them. The challenge ID is also the delivery ID, so a
//! new leader does not send duplicates. Challenges have a null sender, and affect neither quotas
//! nor the auto-allowlist.

use super::ScanResult;
use super::stats::Run;
use crate::Antispam;
use bytes::Bytes;
use estafette_delivery::{Acceptor, Incoming, Outcome, compose};
use estafette_directory::Language;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::EntryId;
use estafette_raft::NewBlob;
use estafette_spam_checks::stages::CHALLENGE;
use estafette_spam_checks::state::{Challenge, Event};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, BodyType, Envelope, ForwardPath, Recipient, ReversePath};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

/// The interval between polls for unsent challenges.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest Message-ID that is copied to `In-Reply-To`, in bytes.
const MESSAGE_ID_MAX: usize = 250;

/// Formats a challenge ID as it appears in the release URL.
pub fn link_name(id: &[u8; 16]) -> String {
    EntryId(*id).to_string()
}

pub(crate) fn start(antispam: &Arc<Antispam>, acceptor: Acceptor, jobs: &mut Jobs) {
    let job = Job::every("sender-challenges", POLL_INTERVAL).on_shared_state_leader();
    jobs.add_with_state(job, antispam, move |antispam, told| Box::pin(run(antispam, acceptor.clone(), told)));
}

/// Sends the pending challenges. `told` holds those that were sent, but whose `ChallengeSent` event is
/// not committed yet.
async fn run(antispam: Arc<Antispam>, acceptor: Acceptor, told: &mut HashSet<[u8; 16]>) -> JobResult {
    let waiting = antispam.state().read().challenges().waiting();
    told.retain(|id| waiting.iter().any(|challenge| challenge.id == *id));
    let count = waiting.len();
    for challenge in waiting {
        if told.contains(&challenge.id) || !antispam.send_challenge(&acceptor, &challenge).await {
            continue;
        }
        told.insert(challenge.id);
        antispam.publish(Event::ChallengeSent(challenge.id));
    }
    if told.len() < count { Err("a challenge was deferred".into()) } else { Ok(Done) }
}

impl Antispam {
    /// Queues a challenge for a quarantined message. Does nothing if challenges are not configured,
    /// the sender's domain is local, or the sender fails the backscatter check.
    pub fn challenge_sender(
        &self,
        scan: &ScanResult,
        sender: &str,
        (account, recipient): (AccountId, &str),
        trace: &str,
    ) {
        let is_ours = |address: &Address| self.directory.read().domain_named(&address.domain).is_some();
        let is_elsewhere = || Address::parse(sender).is_ok_and(|sender| !is_ours(&sender));
        let is_due = || scan.may_challenge && !self.settings().release_url.is_empty() && is_elsewhere();
        if !Run::default().timed(CHALLENGE, is_due) {
            return;
        }
        let (mut id, mut secret) = ([0; 16], [0; 32]);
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
        let text = self.text_of(challenge, &sender);
        let eight_bit = !text.is_ascii();
        let recipient = Recipient::new(ForwardPath::Address(sender.clone()));
        let envelope = Envelope {
            body_type: if eight_bit { BodyType::EightBitMime } else { BodyType::SevenBit },
            smtputf8: sender.needs_smtputf8(),
            ..Envelope::new(ReversePath::Null, vec![recipient])
        };
        let body = NewBlob::of(vec![compose::return_path(&ReversePath::Null), text]);
        let incoming = Incoming::own(envelope, body);
        match acceptor.accept_generated(EntryId(challenge.id), home.shard, incoming).await.first() {
            Some(Outcome::Failed(problem)) if problem.is_transient() => false,
            outcome => {
                metrics::counter!("estafette_filter_challenges_total", "event" => "sent").increment(1);
                tracing::info!(recipient = %sender, queue_id = challenge.trace, ?outcome, "quarantine challenge sent");
                true
            }
        }
    }

    fn text_of(&self, challenge: &Challenge, sender: &Address) -> Bytes {
        let (name, host) = (link_name(&challenge.id), &self.hostname);
        let mut references = String::new();
        let id = challenge.message_id.trim();
        let is_plain = id.starts_with('<') && id.ends_with('>') && id.bytes().all(|b| b.is_ascii_graphic());
        if is_plain && id.len() <= MESSAGE_ID_MAX {
            references = format!("In-Reply-To: {id}\r\nReferences: {id}\r\n");
        }
        let subject: String = challenge.subject.chars().filter(|c| !c.is_control()).collect();
        let settings = self.settings();
        let (url, days) = (
            settings.release_url.trim_end_matches('/'),
            settings.quarantine_retention.millis() / estafette_spam_checks::state::DAY_MS,
        );
        let (link, recipient) = (format!("{url}/release/{name}"), &challenge.recipient);
        let english = format!(
            "Your message to <{recipient}> has not been delivered.\r\n\
             Our filter classified it as spam and placed it in quarantine.\r\n\r\n    Subject: {subject}\r\n\r\n\
             To have it delivered, open this link within {days} days and enter the\r\n\
             five letters of the CAPTCHA:\r\n\r\n    {link}\r\n\r\n\
             If you did not send this message, no action is needed.\r\n"
        );
        let french = format!(
            "Votre message à <{recipient}> n’a pas été distribué.\r\n\
             Notre filtre l’a classé comme indésirable et l’a placé en quarantaine.\r\n\r\n    \
             Objet\u{a0}: {subject}\r\n\r\n\
             Pour qu’il soit distribué, ouvrez ce lien sous {days} jours et saisissez\r\n\
             les cinq lettres du CAPTCHA\u{a0}:\r\n\r\n    {link}\r\n\r\n\
             Si vous n’avez pas envoyé ce message, vous n’avez rien à faire.\r\n"
        );
        // The sender's language is unknown, so the mail has both, that of the recipient's domain first.
        let (title, first, second) = match self.domain_language(AccountId(challenge.account)) {
            Language::Fr => ("Action requise\u{a0}: votre message est en quarantaine", french, english),
            Language::En => ("Action required: your message was quarantined", english, french),
        };
        Bytes::from(format!(
            "Date: {date}\r\nFrom: Mail Filter <postmaster@{host}>\r\nTo: <{sender}>\r\n\
             Subject: {title}\r\nMessage-ID: <{name}@{host}>\r\n{references}\
             Auto-Submitted: auto-replied\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n\
             Content-Transfer-Encoding: 8bit\r\n\r\n{first}\r\n* * *\r\n\r\n{second}",
            date = compose::date(now_ms()),
            title = compose::encoded_words(title).replace("?= =?", "?=\r\n =?"),
        ))
    }

    fn domain_language(&self, account: AccountId) -> Language {
        let directory = self.directory.read();
        let domain = directory.account(account).and_then(|account| account.domain);
        domain.map(|domain| directory.domain_sending(domain).language).unwrap_or_default()
    }
}
