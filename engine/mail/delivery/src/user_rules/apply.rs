//! Applies the auto-replies and Sieve scripts of the recipients to a delivery plan.
//!
//! All recipients of a message share a budget of [`WORK_MAX`]. Once it is spent, the remaining
//! recipients get the message in their inboxes. The directory lock is never held while a script
//! runs.

use super::context::{BRIEF_WORK, Refusing, Runner};
use super::responders::{self, Addressed};
use super::sieve::{Actions, Environment};
use super::{MessagePrefix, notification, rejection};
use crate::Acceptor;
use crate::accept::filtering::{MailboxFilter, Reception};
use crate::accept::{Incoming, Place, Problem};
use crate::edits::{self, Version};
use crate::log::party_of;
use crate::loops::Forwarded;
use crate::plan::Plan;
use estafette_directory::{Destination, Poster, Resolution, Services, Targets, UserRules, Via};
use estafette_mailbox::Target;
use estafette_node::admission::{offload, pace};
use estafette_queue::{AutoReply, FileTarget, LocalAction};
use estafette_sieve::{Notification, Rejection};
use estafette_spam_checks::{Message, backscatter};
use estafette_types::{AccountId, Address, ForwardPath, Recipient};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

/// The work budget of one message, in steps of about one byte. It amounts to about 0.1 seconds.
const WORK_MAX: usize = 50_000_000;
/// The cost of redirecting a message to one more mailbox or address.
const TARGET_WORK: usize = 1000;
/// The size of the largest message that is parsed for rules on a shared thread.
const BRIEF_MESSAGE_BYTES: u64 = 64 * 1024;

/// A candidate auto-reply or notification, with the index of the recipient that triggered it.
#[derive(Clone, Debug)]
pub(crate) struct PendingReply {
    pub(crate) owner: usize,
    pub(crate) account: AccountId,
    /// The recipient address.
    pub(crate) address: Address,
    pub(crate) action: LocalAction,
}

impl Acceptor {
    /// Applies the recipients' rules to `plan`.
    pub(crate) async fn apply_user_rules(
        &self,
        incoming: &Incoming,
        forwarded: &Forwarded,
        reception: &Reception<'_>,
        plan: &mut Plan,
    ) {
        if incoming.body.len() > BRIEF_MESSAGE_BYTES {
            offload().await;
        }
        let reading = match MessagePrefix::of(&incoming.body) {
            Ok(reading) => reading,
            Err(error) => {
                tracing::warn!(%error, "cannot read message; skipping Sieve and auto-replies");
                return;
            }
        };
        let message = reading.message();
        let mut evaluation = Evaluation {
            acceptor: self,
            filter: reception.filter,
            poster: reception.poster(incoming),
            incoming,
            forwarded,
            message: &message,
            texts: None,
            addressed: None,
            addressees: std::mem::take(&mut plan.addressees),
            redirects: HashMap::new(),
            rejections: BTreeMap::new(),
            runner: Runner::new(self, incoming.sieve),
            now_ms: estafette_storage::now_ms(),
            work: WORK_MAX,
            is_copy_clean: None,
        };
        for (owner, account) in evaluation.addressees.clone() {
            if !plan.unmoved.contains_key(&account) {
                evaluation.evaluate_auto_replies(owner, account, plan).await;
            }
        }
        loop {
            pace().await;
            reception.filter_mailboxes(&incoming.body, plan).await;
            if let Some(account) = plan.sieve_pending.pop() {
                evaluation.run_sieve(account, plan).await;
            } else if let Some((account, owner)) = plan.late.pop() {
                evaluation.join(account, owner, plan);
            } else {
                break;
            }
        }
        let rejected =
            evaluation.rejections.keys().map(|account| (*account, plan.owners_of(*account))).collect();
        plan.expand_copies();
        evaluation.reject(rejected, plan);
        plan.edits.make_blobs(self.locator().store(), &incoming.body, message.header().len() as u64).await;
    }

    /// Returns whether any rules apply. Copies for Junk or the quarantine are left alone.
    pub(crate) fn has_user_rules(&self, incoming: &Incoming, plan: &Plan) -> bool {
        let is_aside = |place: &Place| place.target() != Target::Inbox;
        let mut mailboxes = plan.mailboxes.values().flatten();
        if is_aside(&incoming.place) && mailboxes.all(|mailbox| is_aside(mailbox.place(&incoming.place))) {
            return false;
        }
        let directory = self.directory().read();
        let accounts = plan.addressees.iter().map(|(_, account)| account).chain(&plan.sieve_pending);
        accounts.into_iter().any(|account| directory.user_rules(*account).is_some())
    }
}

struct Evaluation<'a> {
    acceptor: &'a Acceptor,
    filter: Option<&'a dyn MailboxFilter>,
    /// The original sender, whom the lists behind a redirect judge.
    poster: Poster<'a>,
    incoming: &'a Incoming,
    forwarded: &'a Forwarded,
    message: &'a Message<'a>,
    /// The subject and the body texts in lower case, computed on first use.
    texts: Option<Vec<String>>,
    /// The addressees in the header, computed on first use.
    addressed: Option<Addressed>,
    /// Recipients with the accounts that own their addresses.
    addressees: Vec<(usize, AccountId)>,
    /// The redirects of each account's script.
    redirects: HashMap<AccountId, Vec<(Address, Targets)>>,
    /// The accounts whose scripts have rejected the message.
    rejections: BTreeMap<AccountId, Rejection>,
    runner: Runner<'a>,
    now_ms: u64,
    /// The remaining work budget.
    work: usize,
    /// Whether the message is ham for the account whose script is running, if it has its own verdict.
    is_copy_clean: Option<bool>,
}

impl Evaluation<'_> {
    /// Returns whether the message is ham. Spam is neither redirected nor auto-replied to.
    fn is_clean(&self) -> bool {
        self.is_copy_clean.unwrap_or(self.incoming.place == Place::Inbox && self.incoming.may_forward)
    }

    fn recipient(&self, owner: usize) -> Option<&Recipient> {
        self.incoming.envelope.recipients.get(owner)
    }

    /// Returns the envelope address through which the message reached an account.
    fn written_to(&self, owner: usize, account: AccountId) -> Option<Address> {
        match &self.recipient(owner)?.path {
            ForwardPath::Address(address) => Some(address.clone()),
            ForwardPath::Postmaster => {
                let directory = self.acceptor.directory().read();
                directory.primary_address(directory.account(account)?)
            }
        }
    }

    /// Returns the rules of an account and its enabled services.
    fn user_rules(&self, account: AccountId) -> Option<(Arc<UserRules>, Services)> {
        let directory = self.acceptor.directory().read();
        Some((directory.shared_user_rules(account)?, directory.account(account)?.services))
    }

    /// Evaluates the auto-replies of an addressee.
    async fn evaluate_auto_replies(&mut self, owner: usize, account: AccountId, plan: &mut Plan) {
        let Some((user_rules, services)) = self.user_rules(account).filter(|_| self.is_clean()) else {
            return;
        };
        let copy = plan.mailbox_of(account).and_then(|mailbox| mailbox.filtered.as_ref());
        if !services.auto_reply || copy.is_some_and(|copy| copy.place != Place::Inbox) {
            return;
        }
        for (name, responder) in &user_rules.responders {
            pace().await;
            if !responder.is_due(self.now_ms) || !self.has_word(account, &responder.words).await {
                continue;
            }
            if let Some(to) = responder.forward_to.as_ref().filter(|_| services.forward) {
                let targets = self.redirect_targets(owner, account, to).await;
                self.redirect(account, &[owner], targets, plan);
            }
            if self.may_auto_reply(account, &[]).await {
                self.add_auto_reply(owner, account, responders::auto_reply_of(name, responder), plan);
            }
        }
    }

    /// Returns whether `words` is empty, or one of them occurs in the subject or the visible text.
    async fn has_word(&mut self, account: AccountId, words: &[String]) -> bool {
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
        if cost > BRIEF_WORK {
            self.runner.offload(account).await;
        }
        words.iter().any(|word| {
            let word = word.to_lowercase();
            texts.iter().any(|text| text.contains(&word))
        })
    }

    async fn may_auto_reply(&mut self, account: AccountId, more: &[String]) -> bool {
        if !self.incoming.may_auto_reply || !self.is_clean() {
            return false;
        }
        if self.addressed.is_none() {
            let sender = &self.incoming.envelope.reverse_path;
            self.addressed = Some(Addressed::of(self.acceptor, sender, self.message).await);
        }
        self.addressed.as_ref().is_some_and(|addressed| addressed.may_auto_reply(account, more))
    }

    /// Adds an auto-reply, once per rule even if several addresses of the account were recipients.
    fn add_auto_reply(&self, owner: usize, account: AccountId, mut auto_reply: AutoReply, plan: &mut Plan) {
        let is_there = |due: &PendingReply| {
            due.account == account
                && matches!(&due.action, LocalAction::AutoReply(known) if known.by == auto_reply.by)
        };
        if plan.auto_replies.iter().any(is_there) {
            return;
        }
        if let Some(address) = self.written_to(owner, account) {
            auto_reply.from = auto_reply.from.or_else(|| self.own_author(account, &address));
            let action = LocalAction::AutoReply(Box::new(auto_reply));
            plan.auto_replies.push(PendingReply { owner, account, address, action });
        }
    }

    /// Returns the account's primary address if it was reached through an address of another domain
    /// that it may not send as. A reply from that address would get the other domain's signature.
    fn own_author(&self, account: AccountId, written_to: &Address) -> Option<Address> {
        let directory = self.acceptor.directory().read();
        let record = directory.account(account)?;
        let is_at_home = directory.domain_named(&written_to.domain).map(|domain| domain.id) == record.domain;
        directory
            .primary_address(record)
            .filter(|_| !is_at_home && !directory.may_send_as(account, written_to))
    }

    /// Resolves a destination. A remote address has empty targets, and one that is invalid, paused or
    /// forbidden to the account yields `None`.
    fn resolved(&self, by: AccountId, to: &Destination) -> Option<(Address, Targets)> {
        let directory = self.acceptor.directory().read();
        let account = directory.account(by)?;
        if !directory.may_forward_to(account, to) || directory.is_paused(account, to) {
            return None;
        }
        let address = directory.destination_address(to)?;
        if directory.domain_named(&address.domain).is_some_and(|domain| domain.has_provisional_name()) {
            return None;
        }
        match directory.for_poster(directory.resolve_redirect(&address), self.poster) {
            Resolution::Deliver(targets) => Some((address, targets)),
            Resolution::NotLocal | Resolution::OldServer => Some((address, Targets::default())),
            _ => None,
        }
    }

    /// Resolves the destination of a redirect, without the forwards of accounts for which the message is
    /// spam.
    async fn redirect_targets(
        &mut self,
        owner: usize,
        by: AccountId,
        to: &Destination,
    ) -> Option<(Address, Targets)> {
        let address = self.acceptor.directory().read().destination_address(to)?;
        self.acceptor.meter_expansion(&address).await;
        let (address, mut targets) = self.resolved(by, to)?;
        if let Some(filter) = self.filter {
            self.acceptor.filter_forwards(filter, owner, &mut targets).await.ok()?;
        }
        Some((address, targets))
    }

    /// Adds a redirect. Returns false if the address is undeliverable, the message is in a
    /// forwarding loop, the budget is spent, a sending limit is reached, or no target keeps the message.
    fn redirect(
        &mut self,
        by: AccountId,
        owners: &[usize],
        to: Option<(Address, Targets)>,
        plan: &mut Plan,
    ) -> bool {
        let Some((address, targets)) = to else { return false };
        let is_new = |owner: &usize| {
            !self
                .recipient(*owner)
                .is_some_and(|to| self.forwarded.is_loop(self.acceptor.directory(), &to.path))
        };
        let owners: Vec<usize> = owners.iter().copied().filter(is_new).collect();
        if owners.is_empty() {
            return false;
        }
        let count = (targets.mailboxes.len() + targets.outside.len() + 1).saturating_mul(owners.len());
        let left = self.work.checked_sub(count.saturating_mul(TARGET_WORK));
        self.work = left.unwrap_or(0);
        if left.is_none() {
            return false;
        }
        let is_foreign = self.acceptor.directory().read().is_foreign_address(by, &address);
        let is_known = plan.hops.has(&address);
        if !self.acceptor.admit_redirect(by, (&address, &targets), &mut plan.hops) {
            plan.limited.extend(owners.iter().map(|owner| (*owner, Via::Forwarding(by))));
            return false;
        }
        let is_elsewhere = targets.mailboxes.is_empty() && targets.outside.is_empty();
        let is_kept = is_elsewhere
            || !targets.outside.is_empty()
            || targets.mailboxes.iter().any(|mailbox| plan.takes(mailbox.account));
        let known = plan.outside.len();
        for owner in &owners {
            let Some(recipient) = self.recipient(*owner) else { continue };
            if is_elsewhere {
                plan.address(&address, true, recipient, *owner);
                let forwarder = estafette_queue::Forwarder { account: Some(by), domain: None };
                plan.add_forwarder(&address, forwarder, *owner);
                let party = party_of(&self.acceptor.directory().read(), by);
                plan.forwarders.entry(address.clone()).or_insert(party);
            } else {
                plan.place(*owner, recipient, &targets, &self.acceptor.directory().read(), false);
            }
        }
        if is_foreign {
            plan.foreign_owners.extend(&owners);
        }
        let is_added = if is_elsewhere { plan.outside.len() > known } else { is_foreign && !is_known };
        if is_added && self.incoming.submitter == Some(by) {
            plan.redirected.push(address);
        }
        plan.indirect.extend(targets.mailboxes.iter().map(|mailbox| mailbox.account));
        is_kept
    }

    /// Attaches an account's redirects to one more recipient, so that they are sent even if all
    /// other recipients fail.
    fn join(&mut self, account: AccountId, owner: usize, plan: &mut Plan) {
        for targets in self.redirects.get(&account).cloned().unwrap_or_default() {
            let is_kept = self.redirect(account, &[owner], Some(targets), plan);
            if !is_kept && self.work == 0 {
                // This recipient may be the only one that succeeds, and the message must not be
                // lost.
                let filings = plan.sieve_copies.entry(account).or_default();
                if filings.is_empty() {
                    filings.push(FileTarget::default());
                }
            }
        }
    }

    /// Runs the Sieve script of a target account.
    async fn run_sieve(&mut self, account: AccountId, plan: &mut Plan) {
        let Some((user_rules, services)) = self.user_rules(account) else { return };
        let Some(rules) = &user_rules.rules else { return };
        if !rules.is_parsed() {
            self.runner.offload(account).await;
        }
        let Some(script) = rules.script() else { return };
        let mailbox = plan.mailbox_of(account).filter(|_| !plan.unmoved.contains_key(&account));
        let Some(mailbox) = mailbox else { return };
        let is_unfiltered = plan.unfiltered.iter().any(|(other, _)| *other == account);
        if is_unfiltered || mailbox.place(&self.incoming.place).target() != Target::Inbox {
            return;
        }
        let owners = mailbox.owners.clone();
        let copy = mailbox.filtered.as_deref();
        self.is_copy_clean = copy.map(|copy| copy.place == Place::Inbox && copy.may_forward);
        self.runner.facts.spam_percent =
            copy.map_or(self.incoming.sieve.spam_percent, |copy| copy.spam_percent);
        let first = owners.first().copied().unwrap_or_default();
        let recipient =
            self.written_to(first, account).map(|address| address.to_string()).unwrap_or_default();
        let separator = self.acceptor.directory().read().settings().detail_separator;
        let scripts = self.acceptor.directory().read().sieve_scripts(account);
        let edited = plan.edits.header(plan.edits.received_by(account));
        let environment = Environment {
            header: edited.as_deref().unwrap_or(self.message.header()),
            message: self.message.bytes(),
            sender: &self.incoming.envelope.reverse_path,
            recipient: &recipient,
            size: self.incoming.body.len(),
            now_ms: self.now_ms,
            separator,
        };
        let (outcome, seen) =
            self.runner.run(account, (script, &scripts), &environment, &mut self.work).await;
        let wanted = Actions::of(outcome, self.is_clean() && services.forward);
        if !seen.is_empty() && wanted.rejection.is_none() {
            plan.seen.push((account, owners.clone(), seen));
        }
        self.carry_out(account, services, &owners, wanted, plan).await;
        self.is_copy_clean = None;
    }

    /// Returns the version that an account makes by giving the message this header.
    fn version(&self, by: AccountId, header: Option<&Arc<[u8]>>, plan: &mut Plan) -> Version {
        let received = plan.edits.received_by(by);
        let size = self.incoming.body.len();
        // A header that extends beyond the part of the message that was read cannot be replaced.
        let is_whole = !self.message.body().is_empty() || self.message.bytes().len() as u64 == size;
        let Some(header) = header.filter(|_| is_whole) else { return received };
        plan.edits.add(received, header, self.incoming.submitter == Some(by), size)
    }

    /// Follows a redirect of a script, and returns whether a target keeps the message. The targets
    /// that it adds get the edited `header`, unless that is a forgery.
    async fn follow(
        &mut self,
        by: AccountId,
        owners: &[usize],
        to: &Address,
        header: Option<&Arc<[u8]>>,
        plan: &mut Plan,
    ) -> bool {
        if self.acceptor.directory().read().is_redirect_paused(by, to) {
            plan.paused.extend(owners.iter().map(|owner| (*owner, by)));
            return false;
        }
        let known_accounts = plan.sieve_pending.len();
        let known_addresses = plan.outside.len();
        let bound = self.acceptor.directory().read().redirect_destination(by, to.clone());
        let Some((bound, owner)) = bound.zip(owners.first()) else { return false };
        let targets = self.redirect_targets(*owner, by, &bound).await;
        if !self.redirect(by, owners, targets.clone(), plan) {
            return false;
        }
        self.redirects.entry(by).or_default().extend(targets);
        let header = header.filter(|edited| {
            edits::may_pass_on(&self.acceptor.directory().read(), by, self.message.header(), edited)
        });
        if let version @ Some(_) = self.version(by, header, plan) {
            let accounts = plan.sieve_pending.iter().skip(known_accounts);
            plan.edits.received.extend(accounts.map(|account| (*account, version)));
            let addresses = plan.outside.iter().skip(known_addresses);
            plan.edits.addresses.extend(addresses.map(|(new, _)| (new.address.clone(), version)));
        }
        true
    }

    /// Adds the actions of an account's script to the plan.
    async fn carry_out(
        &mut self,
        account: AccountId,
        services: Services,
        owners: &[usize],
        mut wanted: Actions,
        plan: &mut Plan,
    ) {
        let first = owners.first().copied().unwrap_or_default();
        for filing in &wanted.filings {
            let version = self.version(account, wanted.copy_headers.get(&filing.copy), plan);
            plan.edits.copies.extend(version.map(|_| ((account, filing.copy), version)));
        }
        // Record the result before following redirects, so that two accounts that redirect
        // everything to each other do not lose the message.
        plan.sieve_copies.insert(account, wanted.filings.clone());
        for address in std::mem::take(&mut wanted.redirects) {
            if self.follow(account, owners, &address, wanted.redirect_headers.get(&address), plan).await {
                wanted.redirects.push(address);
            } else {
                wanted.is_lost = true;
            }
        }
        if wanted.filings.is_empty() && wanted.is_lost {
            wanted.filings.push(FileTarget::default());
            plan.sieve_copies.insert(account, wanted.filings.clone());
        }
        if wanted.filings.is_empty() && wanted.redirects.is_empty() {
            plan.discarded.extend(owners.iter().map(|owner| (*owner, account)));
        }
        // The actions are reported only for the account's own addresses.
        let own =
            self.addressees.iter().filter(|(_, addressee)| *addressee == account).map(|(owner, _)| *owner);
        plan.describe(&own.collect::<Vec<_>>(), &wanted.description());
        self.rejections.extend(wanted.rejection.map(|rejection| (account, rejection)));
        for asked in wanted.notifications.into_iter().filter(|_| services.forward) {
            // Its sender and its recipient may both be large lists.
            self.runner.offload(account).await;
            plan.auto_replies.extend(self.notification(first, account, asked));
        }
        if let Some((mut auto_reply, more)) = wanted.auto_reply.filter(|_| services.auto_reply)
            && self.may_auto_reply(account, &more).await
        {
            if let Some(from) = &auto_reply.from {
                self.acceptor.meter_expansion(from).await;
            }
            let directory = self.acceptor.directory().read();
            auto_reply.from = auto_reply.from.filter(|from| directory.may_send_as(account, from));
            drop(directory);
            self.add_auto_reply(first, account, auto_reply, plan);
        }
    }

    /// Completes a notification. It can carry the content of the message, so it is allowed only where a
    /// redirect would be.
    fn notification(&self, owner: usize, account: AccountId, asked: Notification) -> Option<PendingReply> {
        if !self.is_clean() || !notification::is_allowed(&self.incoming.envelope.reverse_path, self.message) {
            return None;
        }
        let spelled = Address::parse(&asked.to).ok()?;
        if self.acceptor.directory().read().is_redirect_paused(account, &spelled) {
            return None;
        }
        let bound = self.acceptor.directory().read().redirect_destination(account, spelled)?;
        let (to, _) = self.resolved(account, &bound)?;
        let address = self.written_to(owner, account)?;
        let directory = self.acceptor.directory().read();
        let from = asked.from.as_deref().and_then(|from| Address::parse(from).ok());
        let from = from.filter(|from| directory.may_send_as(account, from));
        let from = from.or_else(|| directory.primary_address(directory.account(account)?))?;
        let action = LocalAction::Notify(Box::new(notification::of(asked, from, to, self.message)));
        Some(PendingReply { owner, account, address, action })
    }

    /// Tells the sender of the rejections: in the protocol where possible, and otherwise by a notice
    /// if that is not backscatter. `rejected` has the recipients that resolve to each account.
    fn reject(&self, rejected: Vec<(AccountId, Vec<usize>)>, plan: &mut Plan) {
        if rejected.is_empty() {
            return;
        }
        // The recipients for which some other target accepts the message.
        let mailboxes = plan.mailboxes.values().flatten().flat_map(|mailbox| &mailbox.owners);
        let discarded = plan.discarded.iter().filter(|(_, account)| !self.rejections.contains_key(account));
        let outside = plan.outside.iter().flat_map(|(_, owners)| owners);
        let accepted: HashSet<usize> =
            mailboxes.chain(outside).chain(discarded.map(|(owner, _)| owner)).copied().collect();
        // The sender learns nothing of a group member or a Bcc recipient who alone rejects.
        let mut due: BTreeMap<usize, (AccountId, &Rejection)> = BTreeMap::new();
        for ((account, owners), rejection) in rejected.into_iter().zip(self.rejections.values()) {
            for owner in owners {
                if self.addressees.contains(&(owner, account))
                    || !(accepted.contains(&owner) || due.contains_key(&owner))
                {
                    due.insert(owner, (account, rejection));
                }
            }
        }
        let is_genuine = self.is_clean() && self.incoming.may_auto_reply;
        let sender = self.incoming.envelope.reverse_path.to_string();
        let may_reply = is_genuine && backscatter::may_auto_reply(&sender, self.message);
        // `reject` must preserve its text, which a reply cannot do outside ASCII (RFC 5429 §2.2).
        let can_refuse = |owner: &usize| {
            let needs_notice =
                |rejection: &Rejection| may_reply && !rejection.is_extended && !rejection.reason.is_ascii();
            !accepted.contains(owner) && due.get(owner).is_some_and(|(_, rejection)| !needs_notice(rejection))
        };
        let refuses = match self.incoming.sieve.refusing {
            Refusing::Never => false,
            Refusing::All => (0..plan.problems.len()).all(|owner| can_refuse(&owner)),
            // The server in front has accepted the message, and would turn a refusal into a bounce.
            Refusing::Each => is_genuine,
        };
        for (owner, (account, rejection)) in &due {
            if refuses && can_refuse(owner) {
                plan.settle(&[*owner], Some(Problem::Rejected(rejection::reply_text(rejection))));
            } else if may_reply && let Some(address) = self.written_to(*owner, *account) {
                let mut rejection = Rejection::clone(rejection);
                // An account without auto-replies does not get to choose the text.
                if !self.user_rules(*account).is_some_and(|(_, services)| services.auto_reply) {
                    rejection::DEFAULT_REASON.clone_into(&mut rejection.reason);
                }
                self.add_auto_reply(
                    *owner,
                    *account,
                    rejection::notice(&rejection, &address, self.message),
                    plan,
                );
            }
        }
    }
}
