//! The history of senders: what the site and each user have seen of an authenticated sender (decision 162).
//!
//! The site's part is the reputation in the shared state. A user's part lies in the account's shard. This
//! module reads both for a scan, and turns deliveries, replies and moves into changes.
//!
//! - `changes` carries the changes to the shards in the background.
//! - `flood` counts the first-time senders of a mailbox.
//! - `imported` seeds the history from imported mail.
//!
//! Invariants:
//! - A history counts only for the [`Identity`] that has authenticated.
//! - Until the cluster format of version 0.2 is active, users have no history besides the hashes of the
//!   addresses to which they have written.

mod changes;
mod flood;
mod imported;

pub(crate) use changes::{Changes, start};
pub(crate) use flood::Newcomers;

use crate::{AUTHENTICATED_DOMAIN_HEADER, Report, ScanResult, SpamFilter};
use estafette_delivery::{SentObserver, delivery_id};
use estafette_directory::FORMAT_V0_2;
use estafette_mailbox::{KnownSender, SenderChange, SenderDecision, SenderEvent, SenderRecord};
use estafette_spam_checks::evidence::{AuthResult, Authentication, History};
use estafette_spam_checks::identity::{Identity, address_name, domain_of};
use estafette_spam_checks::network::is_domain;
use estafette_spam_checks::state::{Audience, Basis, ContactHash, DomainUpdate, Event, Reputation};
use estafette_spam_checks::verdict::{EffectivePolicy, Standing};
use estafette_spam_checks::{Evidence, Message, READ_MAX_BYTES};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};

/// In the site's history, a user's first answer or a rescue weighs as much as so many delivered messages.
const ENDORSEMENT_HAM: u32 = 10;

/// What the history of one account says about a scanned message.
#[derive(Clone, Copy, Default)]
struct Acquaintance {
    decision: Option<SenderDecision>,
    is_correspondent: bool,
    is_regular: bool,
    /// Whether the history has no entry for the sender.
    is_stranger: bool,
    /// Whether the message belongs to a flood of first-time senders.
    is_flood: bool,
    /// Whether the delivery is to be recorded.
    wants_sample: bool,
}

/// What the histories of a message's recipients say about it.
#[derive(Default)]
pub(crate) struct Acquaintances {
    /// The hash of the From domain, if a message of this kind can belong to a flood.
    newcomer: Option<u32>,
    /// Delivery can find further accounts while it shares the scan.
    by_account: Mutex<HashMap<AccountId, Acquaintance>>,
}

impl Acquaintances {
    fn of(&self, account: AccountId) -> Acquaintance {
        self.by_account.lock().get(&account).copied().unwrap_or_default()
    }
}

impl ScanResult {
    /// Returns the name under which the site's history knows the sender, if anything has authenticated.
    pub fn sender_name(&self) -> Option<String> {
        self.identity.as_ref().map(Identity::site_name).or_else(|| self.authenticated.clone())
    }
}

impl SpamFilter {
    fn keeps_histories(&self) -> bool {
        self.directory.read().format() >= FORMAT_V0_2
    }

    /// Returns whether anyone can get an address in a domain.
    pub(crate) fn is_shared_domain(&self, domain: &str) -> bool {
        self.phishing.load().is_shared_domain(domain)
    }

    /// Returns the identity that this server has recorded in a stored message. The caller must make sure that
    /// the message was delivered here, because a user can store any header.
    pub(crate) fn identity_of_stored(&self, message: &Message<'_>) -> Option<Identity> {
        // Forged headers were not removed from a header section that exceeds the read limit.
        let is_endless = message.header().len() >= READ_MAX_BYTES;
        let domain =
            message.field(AUTHENTICATED_DOMAIN_HEADER).filter(|name| is_domain(name) && !is_endless)?;
        let author = crate::scan::author_of(message);
        Some(Identity::new(&author, &domain, |domain| self.is_shared_domain(domain)))
    }

    /// Adds the identity of a message from `author` to `history`, and what the site knows about it.
    pub(crate) fn read_site_history(
        &self,
        history: &mut History,
        found: Option<&Authentication>,
        author: &str,
        audience: Audience,
    ) {
        let is_shared = |domain: &str| self.is_shared_domain(domain);
        let identity =
            found.and_then(|found| Identity::of(found, author, &self.settings().arc_sealers, is_shared));
        history.reputation = identity.as_ref().and_then(|sender| self.reputation_of(sender, audience));
        let is_author = identity.as_ref().is_some_and(|identity| identity.is_author);
        history.identity = identity;
        history.expects_authentication =
            !is_author && found.is_some_and(|found| self.expects_authentication(found, author));
    }

    /// Anybody can send through a mailing service. Its bad reputation therefore counts against all of its
    /// authors, but in place of a good one each author has its own.
    fn reputation_of(&self, sender: &Identity, audience: Audience) -> Option<Reputation> {
        let reputation = self.reputation(&sender.site_name(), audience)?;
        match sender.hosted_name().filter(|_| reputation.is_good()) {
            Some(name) => self.reputation(&name, audience),
            None => Some(reputation),
        }
    }

    /// Returns whether the From domain is known to authenticate its mail. A mail provider that publishes a
    /// DMARC record does so from the first day.
    fn expects_authentication(&self, found: &Authentication, author: &str) -> bool {
        let author = address_name(author);
        let domain = domain_of(&author);
        if self.is_shared_domain(domain) {
            return found.dmarc == AuthResult::Fail;
        }
        self.reputation(domain, Audience::Everybody).is_some_and(|known| known.always_authenticates)
    }

    /// Prepares the reading of users' histories for a message, which `submitter` may have submitted.
    pub(crate) fn acquaintances(
        &self,
        evidence: &Evidence<'_>,
        submitter: Option<AccountId>,
    ) -> Acquaintances {
        let newcomer = if submitter.is_some() { None } else { self.newcomer_domain(evidence) };
        Acquaintances { newcomer, by_account: Mutex::default() }
    }

    /// Reads the histories of `accounts` for a scan, except those that it has already. It waits at most a
    /// second for a shard on other nodes. An account whose history cannot be read knows no sender.
    #[crate::boxed]
    pub async fn read_user_histories(&self, scan: &ScanResult, accounts: &[u64]) {
        let name = scan.identity.as_ref().map(Identity::user_name).unwrap_or_default();
        let known = &scan.acquaintances;
        if !self.keeps_histories() || (name.is_empty() && known.newcomer.is_none()) {
            return;
        }
        let unread =
            accounts.iter().copied().map(AccountId).filter(|id| !known.by_account.lock().contains_key(id));
        let unread: Vec<_> = unread.filter_map(|id| self.mail.account_ref(id)).collect();
        let records = self.mail.sender_records(&unread, &name).await;
        let now_ms = now_ms();
        for (account, SenderRecord { sender, newcomers }) in records {
            let sender = sender.as_ref();
            let may_be_flood = sender.is_none() && known.newcomer.is_some();
            let acquaintance = Acquaintance {
                decision: sender.and_then(|sender| sender.decision).map(|(decision, _)| decision),
                is_correspondent: sender.is_some_and(|sender| sender.is_correspondent(now_ms)),
                is_regular: sender.is_some_and(|sender| sender.is_regular(now_ms)),
                is_stranger: sender.is_none(),
                is_flood: may_be_flood && self.newcomers.is_flooded(account, &newcomers, now_ms),
                wants_sample: !name.is_empty() && sender.is_none_or(|sender| sender.wants_sample(now_ms)),
            };
            known.by_account.lock().insert(account, acquaintance);
        }
    }

    /// Forgets the histories that a scan has read, and reads those of `accounts` for its present identity.
    pub(crate) async fn reread_user_histories(&self, scan: &ScanResult, accounts: &[u64]) {
        scan.acquaintances.by_account.lock().clear();
        self.read_user_histories(scan, accounts).await;
    }

    /// Returns whether the shared state has the hash of an address to which the account has written. The
    /// sending limits keep these hashes, and version 0.1.0 had no other record.
    fn has_contact(&self, account: AccountId, address: &str) -> bool {
        !address.is_empty() && self.state.read().has_written(&ContactHash::new(account.0, address))
    }

    fn has_author_as_contact(&self, scan: &ScanResult, account: AccountId) -> bool {
        scan.identity.as_ref().is_some_and(|identity| identity.is_author)
            && self.has_contact(account, &scan.author)
    }

    /// Returns the standing of a message's sender with an account. `sender` is the envelope sender. A standing
    /// whose stage the policy disables gives way to the next one.
    pub(crate) fn standing(
        &self,
        scan: &ScanResult,
        sender: &str,
        account: AccountId,
        policy: &EffectivePolicy,
    ) -> Option<Standing> {
        if !self.directory.read().account(account)?.services.filter {
            return None;
        }
        let known = scan.acquaintances.of(account);
        let is_sender_proven = scan.is_sender_authenticated && !scan.is_sender_forged && !scan.is_forged;
        let is_correspondent = known.is_correspondent
            || self.has_author_as_contact(scan, account)
            || (is_sender_proven && self.has_contact(account, sender));
        let candidates = [
            (Standing::Reported, known.decision == Some(SenderDecision::Junk)),
            (Standing::Rescued, known.decision == Some(SenderDecision::Inbox)),
            (Standing::Correspondent, is_correspondent),
            (Standing::Regular, known.is_regular),
            (Standing::Flood, known.is_flood && !is_correspondent),
        ];
        let applies = |(standing, holds): &(Standing, bool)| *holds && policy.counts(standing.stage());
        candidates.into_iter().find(applies).map(|(standing, _)| standing)
    }

    /// Returns the changes to the site's history for a message that was ham for all of its `recipients`.
    pub(crate) fn site_history_events(&self, scan: &ScanResult, recipients: usize) -> Vec<Event> {
        let Some(identity) = &scan.identity else { return Vec::from_iter(self.unauthenticated_event(scan)) };
        // The shared state is in the memory of every node, and most people write to only a few users.
        let is_bulk = || scan.campaign_refs.counts.iter().any(|bulk| bulk.recipients >= bulk.threshold);
        let deserves_row =
            |address: &String| is_bulk() || self.reputation(address, Audience::Everybody).is_some();
        let name = Some(identity.site_name()).filter(|name| !identity.is_shared || deserves_row(name));
        let ham = u32::try_from(recipients).unwrap_or(u32::MAX);
        let basis = (identity.is_author && self.keeps_histories()).then_some(Basis::Author);
        let names = name.into_iter().chain(identity.hosted_name().filter(deserves_row));
        names.map(|domain| Event::Domain(DomainUpdate { domain, ham, complained: None, basis })).collect()
    }

    /// Unauthenticated ham shows that its From domain does not always authenticate. Once the domain is known
    /// to, forgers must not be able to change that.
    fn unauthenticated_event(&self, scan: &ScanResult) -> Option<Event> {
        let domain = domain_of(&address_name(&scan.author)).to_owned();
        let known = self.reputation(&domain, Audience::Everybody)?;
        let counts = scan.auth_results.is_some() && !known.always_authenticates && self.keeps_histories();
        let update = DomainUpdate { domain, ham: 0, complained: None, basis: Some(Basis::Unauthenticated) };
        counts.then_some(Event::Domain(update))
    }

    /// Records the delivery `message` in the histories of `accounts`, for which it was ham or part of a flood.
    pub(crate) fn record_delivery(
        &self,
        scan: &ScanResult,
        sender: &str,
        message: [u8; 16],
        accounts: &BTreeSet<u64>,
    ) {
        let name = scan.identity.as_ref().map(Identity::user_name).unwrap_or_default();
        for account in accounts.iter().copied().map(AccountId) {
            let known = scan.acquaintances.of(account);
            let event = |event| SenderChange::Event(name.clone(), event);
            if let Some(domain) = scan.acquaintances.newcomer.filter(|_| known.is_stranger) {
                self.count_newcomer(account, domain);
            }
            if known.is_flood && self.diverts_flood(scan, sender, account) {
                self.changes.report_flood(account, message);
            } else if known.wants_sample {
                self.changes.push(account, event(SenderEvent::Delivered(delivery_id(message, account, 0))));
                if !known.is_correspondent && self.has_author_as_contact(scan, account) {
                    self.changes.push(account, event(SenderEvent::Written));
                }
            }
        }
    }

    /// Records a user's report on a message that was delivered with this `identity`.
    pub(crate) fn record_move(&self, account: AccountId, identity: &Identity, report: Report) {
        let event = match report {
            Report::Spam => SenderEvent::Decided(SenderDecision::Junk),
            Report::Ham => SenderEvent::Decided(SenderDecision::Inbox),
            Report::Withdrawn { was_spam: true } => SenderEvent::Undone(Some(SenderDecision::Junk)),
            Report::Withdrawn { was_spam: false } => SenderEvent::Undone(Some(SenderDecision::Inbox)),
        };
        if self.keeps_histories() {
            self.changes.push(account, SenderChange::Event(identity.user_name(), event));
        }
    }

    /// Counts a user's answer or rescue for a sender in the site's history.
    pub(crate) fn endorse(&self, name: String) {
        let update = DomainUpdate { domain: name, ham: ENDORSEMENT_HAM, complained: None, basis: None };
        self.publish(Event::Domain(update));
    }

    /// Returns the senders whose mail the owner of an account has moved into or out of Junk.
    ///
    /// # Errors
    /// If the account's shard is unavailable.
    #[crate::boxed]
    pub async fn decided_senders(
        &self,
        account: AccountId,
    ) -> Result<Vec<KnownSender>, estafette_mailstore::Error> {
        match self.mail.account_ref(account).filter(|_| self.keeps_histories()) {
            Some(at) => self.mail.decided_senders(at).await,
            None => Ok(Vec::new()),
        }
    }

    /// Withdraws an account's decision on a sender, or with `None` deletes its whole history. The change is in
    /// force when this returns.
    ///
    /// # Errors
    /// If the account's shard is unavailable.
    #[crate::boxed]
    pub async fn undo_history(
        &self,
        account: AccountId,
        sender: Option<String>,
    ) -> Result<(), estafette_mailstore::Error> {
        let change =
            sender.map_or(SenderChange::Clear, |name| SenderChange::Event(name, SenderEvent::Undone(None)));
        match self.mail.account_ref(account).filter(|_| self.keeps_histories()) {
            Some(at) => self.write_changes(at, vec![change]).await,
            None => Ok(()),
        }
    }
}

/// Makes remote recipients the correspondents of the sender, except those of the sender's own domain.
impl SentObserver for SpamFilter {
    fn sent(&self, account: AccountId, to: &Address) {
        let is_own = {
            let directory = self.directory.read();
            let domain = directory.account(account).and_then(|account| account.domain);
            domain.is_some() && directory.domain_named(&to.domain).map(|domain| domain.id) == domain
        };
        if is_own {
            return;
        }
        let address = to.to_string();
        let name = address_name(&address);
        // A domain that the site has never heard from is not answered, but written to.
        let domain = domain_of(&name);
        let is_answer =
            !self.is_shared_domain(domain) && self.reputation(domain, Audience::Everybody).is_some();
        if is_answer && !self.has_contact(account, &address) {
            self.endorse(domain.to_owned());
        }
        self.publish(Event::MailSent(ContactHash::new(account.0, &address)));
        if self.keeps_histories() && self.settings().enabled {
            self.changes.push(account, SenderChange::Event(name, SenderEvent::Written));
        }
    }
}
