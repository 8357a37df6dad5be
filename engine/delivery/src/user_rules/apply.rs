//! Wishes of recipients, heeded while a message is planned.
//!
//! What wishes cost is counted for each message: past [`WORK_MAX`] it goes into the inboxes of those who are left. The
//! directory is looked at between, never while rules run.

use super::responders::{self, Addressed};
use super::{MessagePrefix, sieve};
use crate::Acceptor;
use crate::accept::{Incoming, Place};
use crate::plan::Plan;
use estafette_directory::{Destination, Resolution, Services, Targets, Wishes};
use estafette_filter::Message;
use estafette_mailbox::Target;
use estafette_queue::{AutoReply, Filing};
use estafette_types::{AccountId, Address, ForwardPath, Recipient};
use std::collections::HashMap;
use std::sync::Arc;

/// Steps that the rules and words of all its recipients may take for one message, about a byte each: a tenth of a second.
const WORK_MAX: usize = 50_000_000;
/// What it costs to send a message on to one more mailbox or address.
const TARGET_WORK: usize = 1000;

/// An answer that may be due, with the recipient whose message it answers.
#[derive(Clone, Debug)]
pub(crate) struct Due {
    pub(crate) owner: usize,
    pub(crate) account: AccountId,
    /// The address that was written to.
    pub(crate) address: Address,
    pub(crate) answer: AutoReply,
}

impl Acceptor {
    /// Adds to a plan what its recipients want. What the filters have put aside is left there.
    pub(crate) fn apply_user_rules(&self, incoming: &Incoming, plan: &mut Plan) {
        if incoming.place.target() != Target::Inbox || !self.has_user_rules(plan) {
            return;
        }
        let reading = match MessagePrefix::of(&incoming.body) {
            Ok(reading) => reading,
            Err(error) => {
                tracing::warn!(%error, "rules and answers are passed over, as the message cannot be read");
                return;
            }
        };
        let message = reading.message();
        let mut evaluation = Evaluation {
            acceptor: self,
            incoming,
            message: &message,
            texts: None,
            addressed: None,
            addressees: std::mem::take(&mut plan.addressees),
            passed_on: HashMap::new(),
            now_ms: estafette_storage::now_ms(),
            work: WORK_MAX,
        };
        for (owner, account) in evaluation.addressees.clone() {
            evaluation.answer(owner, account, plan);
        }
        loop {
            if let Some(account) = plan.unsorted.pop() {
                evaluation.sort(account, plan);
            } else if let Some((account, owner)) = plan.late.pop() {
                evaluation.join(account, owner, plan);
            } else {
                break;
            }
        }
        plan.spread();
    }

    fn has_user_rules(&self, plan: &Plan) -> bool {
        let directory = self.directory().read();
        let accounts = plan.addressees.iter().map(|(_, account)| account).chain(&plan.unsorted);
        accounts.into_iter().any(|account| directory.wishes(*account).is_some())
    }
}

struct Evaluation<'a> {
    acceptor: &'a Acceptor,
    incoming: &'a Incoming,
    message: &'a Message<'a>,
    /// Subject and texts in lower case, once somebody looks for words.
    texts: Option<Vec<String>>,
    /// Who is written to in its header, once somebody may answer.
    addressed: Option<Addressed>,
    /// Recipients and the accounts whose addresses they are.
    addressees: Vec<(usize, AccountId)>,
    /// Where the rules of accounts send the message.
    passed_on: HashMap<AccountId, Vec<(Address, Targets)>>,
    now_ms: u64,
    /// What is left of it.
    work: usize,
}

impl Evaluation<'_> {
    /// Only mail that nobody holds for spam is sent on or answered.
    fn is_clean(&self) -> bool {
        self.incoming.place == Place::Inbox && self.incoming.may_spread
    }

    fn recipient(&self, owner: usize) -> Option<&Recipient> {
        self.incoming.envelope.recipients.get(owner)
    }

    /// The address by which a message came to an account.
    fn written_to(&self, owner: usize, account: AccountId) -> Option<Address> {
        match &self.recipient(owner)?.path {
            ForwardPath::Address(address) => Some(address.clone()),
            ForwardPath::Postmaster => {
                let directory = self.acceptor.directory().read();
                directory.primary_address(directory.account(account)?)
            }
        }
    }

    /// What an account wants, and which of its services are on.
    fn wishes(&self, account: AccountId) -> Option<(Arc<Wishes>, Services)> {
        let directory = self.acceptor.directory().read();
        Some((directory.shared_wishes(account)?, directory.account(account)?.services))
    }

    /// The autoresponders of who was written to.
    fn answer(&mut self, owner: usize, account: AccountId, plan: &mut Plan) {
        let Some((wishes, services)) = self.wishes(account).filter(|_| self.is_clean()) else { return };
        if !services.autoresponders {
            return;
        }
        for (name, responder) in &wishes.responders {
            if !responder.is_due(self.now_ms) || !self.has_word(&responder.words) {
                continue;
            }
            if let Some(to) = responder.forward_to.as_ref().filter(|_| services.redirect) {
                let targets = self.resolved(to);
                self.pass_on(&[owner], targets, plan);
            }
            if self.may_answer(account, &[]) {
                self.note(owner, account, responders::answer_of(name, responder), plan);
            }
        }
    }

    /// One of the words stands in the subject or in what people see of the text, or none is asked for.
    fn has_word(&mut self, words: &[String]) -> bool {
        if words.is_empty() {
            return true;
        }
        let message = self.message;
        let texts = self.texts.get_or_insert_with(|| {
            let subject = message.field("subject").unwrap_or_default();
            std::iter::once(subject.as_str()).chain(message.shown()).map(str::to_lowercase).collect()
        });
        let cost = texts.iter().map(String::len).sum::<usize>().saturating_mul(words.len());
        let Some(left) = self.work.checked_sub(cost) else { return false };
        self.work = left;
        words.iter().any(|word| {
            let word = word.to_lowercase();
            texts.iter().any(|text| text.contains(&word))
        })
    }

    fn may_answer(&mut self, account: AccountId, more: &[String]) -> bool {
        if !self.incoming.may_answer || !self.is_clean() {
            return false;
        }
        let (acceptor, message) = (self.acceptor, self.message);
        let sender = &self.incoming.envelope.reverse_path;
        let addressed =
            self.addressed.get_or_insert_with(|| Addressed::of(acceptor.directory(), sender, message));
        addressed.may_answer(account, more)
    }

    /// Each answers a message once, to however many of its addresses that came.
    fn note(&self, owner: usize, account: AccountId, answer: AutoReply, plan: &mut Plan) {
        let is_there = |due: &Due| (due.account, due.answer.by) == (account, answer.by);
        if plan.answers.iter().any(is_there) {
            return;
        }
        if let Some(address) = self.written_to(owner, account) {
            plan.answers.push(Due { owner, account, address, answer });
        }
    }

    /// Where a destination leads, if anywhere. One that is elsewhere has no targets.
    fn resolved(&self, to: &Destination) -> Option<(Address, Targets)> {
        let directory = self.acceptor.directory().read();
        let address = match to {
            Destination::Address(address) => address.clone(),
            Destination::Account(id) => directory.primary_address(directory.account(*id)?)?,
        };
        match directory.resolve(&address) {
            Resolution::Deliver(targets) => Some((address, targets)),
            Resolution::NotLocal => Some((address, Targets::default())),
            _ => None,
        }
    }

    /// Sends the message to an address too; false if that leads nowhere, or only to where the message is not kept.
    fn pass_on(&mut self, owners: &[usize], to: Option<(Address, Targets)>, plan: &mut Plan) -> bool {
        let Some((address, targets)) = to else { return false };
        let count = (targets.mailboxes.len() + targets.outside.len() + 1).saturating_mul(owners.len().max(1));
        let left = self.work.checked_sub(count.saturating_mul(TARGET_WORK));
        self.work = left.unwrap_or(0);
        if left.is_none() {
            return false;
        }
        let is_elsewhere = targets.mailboxes.is_empty() && targets.outside.is_empty();
        let is_kept = is_elsewhere
            || !targets.outside.is_empty()
            || targets.mailboxes.iter().any(|mailbox| plan.takes(mailbox.account));
        for owner in owners {
            let Some(recipient) = self.recipient(*owner) else { continue };
            if is_elsewhere {
                plan.address(&address, true, recipient, *owner);
            } else {
                plan.place(*owner, recipient, &targets, &self.acceptor.directory().read(), false);
            }
        }
        plan.also.extend(targets.mailboxes.iter().map(|mailbox| mailbox.account));
        is_kept
    }

    /// What an account sends on belongs to one more recipient: it goes out even if all others are refused.
    fn join(&mut self, account: AccountId, owner: usize, plan: &mut Plan) {
        for targets in self.passed_on.get(&account).cloned().unwrap_or_default() {
            let is_kept = self.pass_on(&[owner], Some(targets), plan);
            if !is_kept && self.work == 0 {
                // It may be this owner's alone by the end, and then it has to be somewhere.
                let filings = plan.sorted.entry(account).or_default();
                if filings.is_empty() {
                    filings.push(Filing::default());
                }
            }
        }
    }

    /// The rules of an account that takes the message.
    fn sort(&mut self, account: AccountId, plan: &mut Plan) {
        let Some((wishes, services)) = self.wishes(account) else { return };
        let Some(script) = wishes.rules.as_ref().and_then(|rules| rules.script()) else { return };
        let owners = plan.owners_of(account);
        let first = owners.first().copied().unwrap_or_default();
        let recipient =
            self.written_to(first, account).map(|address| address.to_string()).unwrap_or_default();
        let circumstances = sieve::Circumstances {
            sender: &self.incoming.envelope.reverse_path,
            recipient: &recipient,
            size: self.incoming.body.len(),
            now_ms: self.now_ms,
            may_leave: self.is_clean() && services.redirect,
        };
        let mut wanted = sieve::run(script, self.message, &circumstances, &mut self.work);
        // Until it is known where it goes, it counts as not kept here: two that send all to each other lose nothing.
        plan.sorted.insert(account, wanted.filings.clone());
        for address in std::mem::take(&mut wanted.redirects) {
            let targets = self.resolved(&Destination::Address(address.clone()));
            if self.pass_on(&owners, targets.clone(), plan) {
                self.passed_on.entry(account).or_default().extend(targets);
                wanted.redirects.push(address);
            } else {
                wanted.is_lost = true;
            }
        }
        if wanted.filings.is_empty() && wanted.is_lost {
            wanted.filings.push(Filing::default());
            plan.sorted.insert(account, wanted.filings.clone());
        }
        // Nobody is told what the rules of others do.
        let own =
            self.addressees.iter().filter(|(_, addressee)| *addressee == account).map(|(owner, _)| *owner);
        plan.tell(&own.collect::<Vec<_>>(), &wanted.said());
        if let Some((mut answer, more)) = wanted.answer.filter(|_| services.autoresponders)
            && self.may_answer(account, &more)
        {
            let directory = self.acceptor.directory().read();
            answer.from = answer.from.filter(|from| directory.owns(account, from));
            drop(directory);
            self.note(first, account, answer, plan);
        }
    }
}
