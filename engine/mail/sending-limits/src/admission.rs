//! Checks a submission against the limits of its account and of that account's domain.
//!
//! RCPT gives an early answer. The binding check is at the end of the data, where checking and
//! reserving are one step, so that concurrent sessions cannot pass a limit together.

use crate::Limiter;
use crate::usage::{Activity, SentCounts, Subject};
use estafette_directory::SendingLimit;
use estafette_raft::NewBlob;
use estafette_spam_checks::state::ContactHash;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use std::collections::HashSet;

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
    }
}

/// The limits in force for one subject, in the order of [`SendingLimit::RATES`].
#[derive(Clone, Copy)]
struct Allowance {
    subject: Subject,
    allowed: [u64; SendingLimit::RATES.len()],
}

impl Allowance {
    /// A limit that `more` does not add to is no obstacle, even if it is exceeded already.
    fn check(&self, before: Activity, more: SentCounts) -> Result<(), Exceeded> {
        let after = before.plus(more);
        for (limit, allowed) in SendingLimit::RATES.into_iter().zip(self.allowed) {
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

/// A message that is within the limits. It counts while this value exists, and for good after
/// [`Admission::commit`].
pub struct Admission<'a> {
    limiter: &'a Limiter,
    account: AccountId,
    allowances: Vec<Allowance>,
    counts: SentCounts,
    new_contacts: HashSet<ContactHash>,
    is_committed: bool,
}

impl Admission<'_> {
    /// Records that the message was accepted, and has its content scored in the background.
    pub fn commit(mut self, message: NewBlob) {
        self.is_committed = true;
        for contact in self.new_contacts.drain() {
            self.limiter.counted.insert(contact, now_ms());
        }
        self.limiter.score_later(self.account, self.counts.new_recipients, message);
    }
}

impl Drop for Admission<'_> {
    fn drop(&mut self) {
        let mut unreplicated = self.limiter.unreplicated.lock();
        for allowance in &self.allowances {
            unreplicated.unreserve(allowance.subject, self.counts);
            if self.is_committed {
                unreplicated.add(allowance.subject, self.counts);
            }
        }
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
        for allowance in self.allowances(account) {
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
    ) -> Result<Option<Admission<'a>>, Exceeded> {
        if remote.is_empty() || !self.settings.load().enabled {
            return Ok(None);
        }
        let (new_contacts, allowances) = (self.new_contacts(account, remote), self.allowances(account));
        let count = |len: usize| u32::try_from(len).unwrap_or(u32::MAX);
        let (recipients, new_recipients) = (count(remote.len()), count(new_contacts.len()));
        let counts = SentCounts { messages: 1, recipients, new_recipients, ..SentCounts::default() };
        {
            let mut unreplicated = self.unreplicated.lock();
            for allowance in &allowances {
                allowance.check(self.activity_since(&unreplicated, allowance.subject, 0), counts)?;
            }
            allowances.iter().for_each(|allowance| unreplicated.reserve(allowance.subject, counts));
        }
        let admission =
            Admission { limiter: self, account, allowances, counts, new_contacts, is_committed: false };
        if new_recipients > 0 {
            self.hold_if_suspected(account).await;
        }
        Ok(Some(admission))
    }

    /// Counts the copy of a `message` that the rules of its submitter have redirected to `remote`
    /// addresses. It is already queued, so it counts even beyond a limit.
    #[crate::boxed]
    pub async fn count_redirects(&self, account: AccountId, remote: &[Address], message: NewBlob) {
        if !self.settings.load().enabled {
            return;
        }
        let remote: Vec<&Address> = remote.iter().collect();
        let (new_contacts, allowances) = (self.new_contacts(account, &remote), self.allowances(account));
        let count = |len: usize| u32::try_from(len).unwrap_or(u32::MAX);
        let (recipients, new_recipients) = (count(remote.len()), count(new_contacts.len()));
        let counts = SentCounts { messages: 1, recipients, new_recipients, ..SentCounts::default() };
        {
            let mut unreplicated = self.unreplicated.lock();
            allowances.iter().for_each(|allowance| unreplicated.reserve(allowance.subject, counts));
        }
        Admission { limiter: self, account, allowances, counts, new_contacts, is_committed: false }
            .commit(message);
        if new_recipients > 0 {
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
        self.allowances(account)
            .iter()
            .try_for_each(|allowance| allowance.check(self.activity(allowance.subject), more))
    }

    fn allowances(&self, account: AccountId) -> Vec<Allowance> {
        let (settings, directory) = (self.settings.load(), self.directory().read());
        let limits = &directory.account_sending(account).limits;
        let allowed =
            SendingLimit::RATES.map(|limit| limits.effective(limit, settings.account_default(limit)));
        let of_domain = directory.account(account).and_then(|account| account.domain).map(|domain| {
            let limits = &directory.domain_sending(domain).limits;
            let allowed =
                SendingLimit::RATES.map(|limit| limits.effective(limit, settings.domain_default(limit)));
            Allowance { subject: Subject::Domain(domain), allowed }
        });
        [Allowance { subject: Subject::Account(account), allowed }].into_iter().chain(of_domain).collect()
    }

    /// The recipients that the account has not written to. Those that it addressed before its last
    /// release are known only if they were reached, because their mail may have been purged.
    fn new_contacts(&self, account: AccountId, recipients: &[&Address]) -> HashSet<ContactHash> {
        let released_ms = self.directory().read().account_sending(account).released_ms;
        let state = self.spam_filter.state();
        let is_new = |contact: &ContactHash| {
            self.counted.get(contact).is_none_or(|time_ms| time_ms < released_ms)
                && !state.read().has_written(contact)
        };
        recipients.iter().map(|to| ContactHash::new(account.0, &to.to_string())).filter(is_new).collect()
    }
}
