//! Tells senders that a message of theirs is kept back, and where they can release it (SPEC §6).
//!
//! The node that leads the traffic group sends the notices; each has its own name, so that another node that goes on with
//! them sends none twice. They have a null sender, and count for nothing: neither quota nor correspondence.

use super::ScanResult;
use super::stats::Run;
use crate::Antispam;
use bytes::Bytes;
use estafette_delivery::{Acceptor, Incoming, Outcome, compose};
use estafette_filter::memory::{Note, Notice};
use estafette_filter::stages::NOTICES;
use estafette_queue::ItemId;
use estafette_raft::NewBody;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, BodyType, Envelope, ForwardPath, Recipient, ReversePath};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two looks.
const PAUSE: Duration = Duration::from_secs(1);
/// Characters of an identifier that is repeated.
const MESSAGE_ID_MAX: usize = 250;

/// The name of a notice in its link.
pub fn link_name(id: &[u8; 16]) -> String {
    ItemId(*id).to_string()
}

/// Sends the notices until the node stops.
pub(crate) async fn run(antispam: Arc<Antispam>, acceptor: Acceptor) {
    // Those that the other nodes have not heard of yet.
    let mut told = HashSet::new();
    loop {
        tokio::time::sleep(PAUSE).await;
        if !antispam.shared_state.leads() {
            told.clear();
            continue;
        }
        let waiting = antispam.memory().read().notices().waiting();
        told.retain(|id| waiting.iter().any(|notice| notice.id == *id));
        for notice in waiting {
            if told.contains(&notice.id) || !antispam.tell_sender(&acceptor, &notice).await {
                continue;
            }
            told.insert(notice.id);
            antispam.note(Note::Told(notice.id));
        }
    }
}

impl Antispam {
    /// Remembers a message that was put into quarantine, if its sender may be told of it.
    pub fn challenge_sender(
        &self,
        scan: &ScanResult,
        sender: &str,
        (account, recipient): (AccountId, &str),
        trace: &str,
    ) {
        let is_ours = |address: &Address| self.directory.read().domain_named(&address.domain).is_some();
        let is_elsewhere = || Address::parse(sender).is_ok_and(|sender| !is_ours(&sender));
        let is_due = || scan.may_be_told && !self.config.release_url.is_empty() && is_elsewhere();
        if !Run::default().timed(NOTICES, is_due) {
            return;
        }
        let (mut id, mut secret) = ([0; 16], [0; 32]);
        if getrandom::fill(&mut id).and_then(|()| getrandom::fill(&mut secret)).is_err() {
            return;
        }
        self.note(Note::Held(Box::new(Notice {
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

    /// True when it is done, or never can be.
    async fn tell_sender(&self, acceptor: &Acceptor, notice: &Notice) -> bool {
        let home = self.mail.account_ref(AccountId(notice.account));
        let (Ok(sender), Some(home)) = (Address::parse(&notice.sender), home) else { return true };
        let text = self.text_of(notice, &sender);
        let eight_bit = !text.is_ascii();
        let recipient = Recipient::new(ForwardPath::Address(sender.clone()));
        let envelope = Envelope {
            body_type: if eight_bit { BodyType::EightBitMime } else { BodyType::SevenBit },
            smtputf8: sender.needs_smtputf8(),
            ..Envelope::new(ReversePath::Null, vec![recipient])
        };
        let body = NewBody::of(vec![compose::return_path(&ReversePath::Null), text]);
        let incoming = Incoming::own(envelope, body);
        match acceptor.notice(ItemId(notice.id), home.shard, incoming).await.first() {
            Some(Outcome::Failed(problem)) if problem.is_passing() => false,
            outcome => {
                metrics::counter!("estafette_filter_notices_total", "what" => "told").increment(1);
                tracing::info!(to = %sender, message = notice.trace, ?outcome, "told that a message is kept back");
                true
            }
        }
    }

    fn text_of(&self, notice: &Notice, sender: &Address) -> Bytes {
        let (name, host) = (link_name(&notice.id), &self.hostname);
        let mut references = String::new();
        let id = notice.message_id.trim();
        let is_plain = id.starts_with('<') && id.ends_with('>') && id.bytes().all(|b| b.is_ascii_graphic());
        if is_plain && id.len() <= MESSAGE_ID_MAX {
            references = format!("In-Reply-To: {id}\r\nReferences: {id}\r\n");
        }
        let subject: String = notice.subject.chars().filter(|c| !c.is_control()).collect();
        let (url, days) = (self.config.release_url.trim_end_matches('/'), self.config.quarantine_days);
        Bytes::from(format!(
            "Date: {date}\r\nFrom: Mail Filter <postmaster@{host}>\r\nTo: <{sender}>\r\n\
             Subject: Your message is kept back\r\nMessage-ID: <{name}@{host}>\r\n{references}\
             Auto-Submitted: auto-replied\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n\
             Content-Transfer-Encoding: 8bit\r\n\r\n\
             Your message to <{recipient}> looks like spam to our filter, and\r\n\
             was not delivered yet. Its subject:\r\n\r\n    {subject}\r\n\r\n\
             If it is none, please release it within {days} days:\r\n\r\n    {url}/release/{name}\r\n\r\n\
             There you copy five letters from a picture, to show that you are\r\n\
             human; then the message is delivered at once.\r\n\r\n\
             If you did not write that message, you need not do anything.\r\n",
            date = compose::date(now_ms()),
            recipient = notice.recipient,
        ))
    }
}
