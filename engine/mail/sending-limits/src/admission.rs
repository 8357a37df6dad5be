//! Checks a message against the limits of its author and its forwarders, and of their domains and
//! customers.
//!
//! RCPT gives an early answer. The binding check is at the end of the data, where checking and
//! reserving are one step, so that concurrent sessions cannot pass a limit together.

use crate::usage::{Activity, SentCounts, Subject};
use crate::{Limiter, Rates};
use estafette_directory::SendingLimit;
use estafette_mailstore::{Charge, RateLimits, Reservation};
use estafette_queue::Forwarder;
use estafette_raft::NewBlob;
use estafette_spam_checks::state::ContactHash;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use std::borrow::Borrow;
use std::collections::{BTreeMap, HashSet};
use std::pin::Pin;
use std::sync::Arc;

/// A limit that a submission would exceed. The text is meant for an SMTP reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Sending limit exceeded: at most {allowed} {} for this {}, try again later", unit(*limit), scope(*subject))]
pub struct Exceeded {
    subject: Subject,
    limit: SendingLimit,
    allowed: u64,
}

fn unit(limit: SendingLimit) -> String {
    limit.as_str().replace('_', " ")
}

fn scope(subject: Subject) -> &'static str {
    match subject {
        Subject::Account(_) => "account",
        Subject::Domain(_) => "domain",
        Subject::Customer(_) => "customer",
    }
}

/// The limits in force for one subject.
#[derive(Clone, Copy)]
struct Allowance {
    subject: Subject,
    allowed: Rates,
}

impl Allowance {
    /// A limit that `more` does not add to is no obstacle, even if it is exceeded already.
    fn check(&self, before: Activity, more: SentCounts) -> Result<(), Exceeded> {
        let after = before.plus(more);
        for (limit, allowed) in self.allowed {
            let used = after.used(limit);
            if used != before.used(limit) && u64::from(used.unwrap_or(0)) > allowed {
                let scope = scope(self.subject);
                metrics::counter!("estafette_sending_limit_refusals_total", "scope" => scope).increment(1);
                return Err(Exceeded { subject: self.subject, limit, allowed });
            }
        }
        Ok(())
    }
}

/// The amounts that one message adds.
#[derive(Default)]
struct Demand {
    counts: BTreeMap<Subject, (Allowance, SentCounts)>,
    /// The recipients that the author has not written to.
    new_contacts: HashSet<ContactHash>,
}

impl Demand {
    fn of(&self, subject: Subject) -> SentCounts {
        self.counts.get(&subject).map(|(_, counts)| *counts).unwrap_or_default()
    }

    fn add(&mut self, allowances: Vec<Allowance>, more: SentCounts) {
        for allowance in allowances {
            let counts = self.of(allowance.subject).plus(more);
            self.counts.insert(allowance.subject, (allowance, counts));
        }
    }
}

pub(crate) fn count(len: usize) -> u32 {
    u32::try_from(len).unwrap_or(u32::MAX)
}

/// A message that is within the limits. It counts while this value exists, and for good after
/// [`Reserved::commit`].
pub struct Reserved<L: Borrow<Limiter>> {
    limiter: L,
    demand: Demand,
    is_committed: bool,
    /// Whether [`Limiter::admit`] has scored the message as spam.
    pub is_spam: bool,
}

/// The reservation of a session for its submission.
pub type Admission<'a> = Reserved<&'a Limiter>;

impl<L: Borrow<Limiter>> Reserved<L> {
    fn new(limiter: L, demand: Demand) -> Result<Self, Exceeded> {
        {
            let limiter: &Limiter = limiter.borrow();
            let mut unreplicated = limiter.unreplicated.lock();
            for (subject, (allowance, counts)) in &demand.counts {
                allowance.check(limiter.activity_since(&unreplicated, *subject, 0), *counts)?;
            }
            demand.counts.iter().for_each(|(subject, (_, counts))| unreplicated.reserve(*subject, *counts));
        }
        Ok(Reserved { limiter, demand, is_committed: false, is_spam: false })
    }

    /// Records that the message was accepted.
    pub fn commit(mut self) {
        self.is_committed = true;
        let limiter: &Limiter = self.limiter.borrow();
        for contact in self.demand.new_contacts.drain() {
            limiter.counted.insert(contact, now_ms());
        }
    }
}

impl<L: Borrow<Limiter>> Drop for Reserved<L> {
    fn drop(&mut self) {
        let limiter: &Limiter = self.limiter.borrow();
        let mut unreplicated = limiter.unreplicated.lock();
        for (subject, (_, counts)) in &self.demand.counts {
            unreplicated.unreserve(*subject, *counts);
            if self.is_committed {
                unreplicated.add(*subject, *counts);
            }
        }
    }
}

impl Reservation for Reserved<Arc<Limiter>> {
    fn confirm(self: Box<Self>) {
        (*self).commit();
    }
}

impl RateLimits for Limiter {
    fn examine<'a>(
        &'a self,
        author: AccountId,
        remote: &'a [&'a Address],
        message: &'a NewBlob,
    ) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>> {
        Box::pin(async move {
            self.score(author, remote, message).await;
        })
    }

    fn exceeding(&self, forwarded: &[(Forwarder, u32)]) -> Vec<Forwarder> {
        let mut demand = Demand::default();
        let mut exceeding = Vec::new();
        if !self.settings.load().enabled {
            return exceeding;
        }
        for (forwarder, recipients) in forwarded {
            let (allowances, more) = self.forwarded(*forwarder, *recipients);
            let has_room = |one: &Allowance| {
                one.check(self.activity(one.subject), demand.of(one.subject).plus(more)).is_ok()
            };
            if allowances.iter().all(has_room) {
                demand.add(allowances, more);
            } else {
                exceeding.push(*forwarder);
            }
        }
        exceeding
    }

    fn reserve(self: Arc<Self>, charge: &Charge<'_>) -> Option<Box<dyn Reservation>> {
        let mut demand = Demand::default();
        if self.settings.load().enabled {
            if let Some((account, remote)) = &charge.written {
                demand = self.written(*account, remote);
            }
            for (forwarder, recipients) in &charge.forwarded {
                let (allowances, more) = self.forwarded(*forwarder, *recipients);
                demand.add(allowances, more);
            }
        }
        let reserved = Reserved::new(self, demand).ok()?;
        Some(Box::new(reserved))
    }
}

impl Limiter {
    /// Checks a remote recipient at RCPT, and adds it to `transaction`, which holds the earlier ones.
    ///
    /// # Errors
    /// The limit that the message would exceed with this recipient.
    pub fn check_recipient(
        &self,
        account: AccountId,
        recipient: &Address,
        transaction: &mut SentCounts,
    ) -> Result<(), Exceeded> {
        if !self.settings.load().enabled {
            return Ok(());
        }
        let new_recipients = self.new_contacts(account, &[recipient]).len().try_into().unwrap_or(1);
        let more = transaction.plus(SentCounts { recipients: 1, new_recipients, ..SentCounts::default() });
        let more = SentCounts { messages: 1, ..more };
        for allowance in self.allowances(Subject::Account(account)) {
            allowance.check(self.activity(allowance.subject), more)?;
        }
        *transaction = more;
        Ok(())
    }

    /// Admits a complete message to the `remote` recipients. If the message makes its account
    /// suspect, the hold is in force when this returns. Returns `None` if nothing is counted.
    ///
    /// # Errors
    /// The limit that the message would exceed.
    #[crate::boxed]
    pub async fn admit<'a>(
        &'a self,
        account: AccountId,
        remote: &[&Address],
        message: &NewBlob,
    ) -> Result<Option<Admission<'a>>, Exceeded> {
        if remote.is_empty() || !self.settings.load().enabled {
            return Ok(None);
        }
        // The score comes first, because messages that wait for theirs would dilute the share of spam.
        let is_spam = self.score(account, remote, message).await;
        let mut admission = Reserved::new(self, self.written(account, remote))?;
        admission.is_spam = is_spam;
        if !admission.demand.new_contacts.is_empty() {
            self.hold_if_suspected(account).await;
        }
        Ok(Some(admission))
    }

    /// Counts the copy of a message that the rules of its submitter have redirected to `remote`
    /// addresses. It is already queued, so it counts even beyond a limit.
    #[crate::boxed]
    pub async fn count_redirects(&self, account: AccountId, remote: &[Address]) {
        if !self.settings.load().enabled {
            return;
        }
        let remote: Vec<&Address> = remote.iter().collect();
        let demand = self.written(account, &remote);
        let has_new_contacts = !demand.new_contacts.is_empty();
        for (subject, (_, counts)) in &demand.counts {
            self.unreplicated.lock().reserve(*subject, *counts);
        }
        Reserved { limiter: self, demand, is_committed: false, is_spam: false }.commit();
        if has_new_contacts {
            self.hold_if_suspected(account).await;
        }
    }

    /// Checks that the limits of an account and its domain leave room for one more redirect.
    ///
    /// # Errors
    /// The limit that is reached.
    pub fn check_redirect(&self, account: AccountId) -> Result<(), Exceeded> {
        if !self.settings.load().enabled {
            return Ok(());
        }
        let more = SentCounts { messages: 1, recipients: 1, ..SentCounts::default() };
        self.allowances(Subject::Account(account))
            .iter()
            .try_for_each(|allowance| allowance.check(self.activity(allowance.subject), more))
    }

    /// The demand of a message that `account` has written to the `remote` addresses.
    fn written(&self, account: AccountId, remote: &[&Address]) -> Demand {
        let new_contacts = self.new_contacts(account, remote);
        let recipients = count(remote.len());
        let new_recipients = count(new_contacts.len());
        let mut demand = Demand { counts: BTreeMap::new(), new_contacts };
        let counts = SentCounts { messages: 1, recipients, new_recipients, ..SentCounts::default() };
        demand.add(self.allowances(Subject::Account(account)), counts);
        demand
    }

    fn forwarded(&self, by: Forwarder, forwarded_recipients: u32) -> (Vec<Allowance>, SentCounts) {
        let subject = by.account.map(Subject::Account).or(by.domain.map(Subject::Domain));
        let allowances = subject.map(|subject| self.allowances(subject)).unwrap_or_default();
        (allowances, SentCounts { forwarded_recipients, ..SentCounts::default() })
    }

    /// The limits of a subject and of those that enclose it.
    fn allowances(&self, subject: Subject) -> Vec<Allowance> {
        let settings = self.settings.load();
        let directory = self.directory().read();
        let subjects = std::iter::once(subject).chain(subject.enclosing(&directory));
        subjects
            .map(|subject| Allowance { subject, allowed: settings.allowed(&directory, subject) })
            .collect()
    }

    /// The recipients that the account has not written to. Those that it addressed before its last
    /// release are known only if they were reached, because their mail may have been purged.
    pub(crate) fn new_contacts(&self, account: AccountId, recipients: &[&Address]) -> HashSet<ContactHash> {
        let released_ms = self.directory().read().account_sending(account).released_ms;
        let state = self.spam_filter.state();
        let is_new = |contact: &ContactHash| {
            self.counted.get(contact).is_none_or(|time_ms| time_ms < released_ms)
                && !state.read().has_written(contact)
        };
        recipients.iter().map(|to| ContactHash::new(account.0, &to.to_string())).filter(is_new).collect()
    }
}
