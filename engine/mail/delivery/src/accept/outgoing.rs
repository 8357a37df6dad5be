//! Prepares the remote copies of a message for the check of outgoing mail (decision 087). An address
//! of another customer on this server is called foreign, and counts like a remote one.
//!
//! Resolution and Sieve look at the limits early, while a mailbox can still take the place of a
//! forward. [`Acceptor::clear`] makes the binding check, before any copy is delivered.
//!
//! Invariant: a limit loses no received mail. The message stays in the mailbox of the forwarding
//! account, or its recipient is deferred.

use super::filtering::Reception;
use super::quota::Waiting;
use super::{Acceptor, Incoming, Problem, Source};
use crate::plan::{Mailbox, Owners, Plan};
use estafette_directory::{DEPTH_MAX, Directory, MailboxTarget, OutsideTarget, Poster, Targets, Via};
use estafette_mailstore::{Author, Clearance, Cleared};
use estafette_queue::{Forwarder, Forwarders};
use estafette_types::{AccountId, Address, ForwardPath, ShardId};
use std::collections::{BTreeMap, BTreeSet};

/// The most accounts that are recorded for one remote copy, counted from its last hop.
const FORWARDERS_MAX: usize = 2 * DEPTH_MAX;

/// Returns the account, or the domain of the alias, that `via` stands for.
pub(crate) fn forwarder(directory: &Directory, via: Via) -> Forwarder {
    match via {
        Via::Forwarding(id) | Via::Group(id) | Via::Copy(id) => Forwarder { account: Some(id), domain: None },
        Via::Alias(id) => Forwarder { account: None, domain: directory.alias(id).map(|alias| alias.domain) },
        Via::Srs => Forwarder::default(),
    }
}

fn mailbox_shard(directory: &Directory, account: AccountId) -> Option<ShardId> {
    directory.account(account).filter(|account| account.services.mailbox)?.shard
}

/// The hops by which a message reaches its accounts and remote addresses. The first route counts.
#[derive(Debug, Default)]
pub(crate) struct Hops {
    /// The account from which each account got the message.
    passed_by: BTreeMap<AccountId, AccountId>,
    /// The last account on the way to each forwarded address, and the forwarder that names it.
    remote: BTreeMap<Address, (Option<AccountId>, Forwarder)>,
    /// The forwarder that names each foreign address.
    foreign: BTreeMap<Address, Forwarder>,
    /// The number of addresses of each forwarder.
    counts: BTreeMap<Forwarder, u32>,
}

impl Hops {
    /// Adds the hops to `targets`, which come after the account `by` if it has redirected the message.
    pub(crate) fn add(&mut self, targets: &Targets, by: Option<AccountId>, directory: &Directory) {
        for (account, before) in &targets.passed_by {
            self.passed_by.entry(*account).or_insert(*before);
        }
        for target in &targets.outside {
            self.add_remote(&target.address, target.passed_by.or(by), forwarder(directory, target.via));
        }
        for target in targets.foreign_destinations() {
            self.add_foreign(&target.address, forwarder(directory, target.via));
        }
        let Some(by) = by else { return };
        let accounts = targets.mailboxes.iter().map(|mailbox| mailbox.account);
        let accounts = accounts.chain(targets.passed_by.iter().map(|(_, before)| *before));
        for account in accounts.chain(targets.outside.iter().filter_map(|target| target.passed_by)) {
            self.passed_by.entry(account).or_insert(by);
        }
    }

    fn add_remote(&mut self, address: &Address, passed_by: Option<AccountId>, last: Forwarder) {
        if !self.remote.contains_key(address) {
            self.remote.insert(address.clone(), (passed_by, last));
            *self.counts.entry(last).or_default() += 1;
        }
    }

    fn add_foreign(&mut self, address: &Address, last: Forwarder) {
        if !self.foreign.contains_key(address) {
            self.foreign.insert(address.clone(), last);
            *self.counts.entry(last).or_default() += 1;
        }
    }

    /// The foreign addresses, each with the forwarder that names it.
    pub(crate) fn foreign(&self) -> impl Iterator<Item = (&Address, Forwarder)> {
        self.foreign.iter().map(|(address, last)| (address, *last))
    }

    /// The accounts that have passed the message on.
    pub(crate) fn passers(&self) -> BTreeSet<AccountId> {
        let to_remote = self.remote.values().filter_map(|(account, _)| *account);
        self.passed_by.values().copied().chain(to_remote).collect()
    }

    /// Whether an earlier route has led to a remote or foreign address.
    pub(crate) fn has(&self, address: &Address) -> bool {
        self.remote.contains_key(address) || self.foreign.contains_key(address)
    }

    /// Follows the hops back from an address, up to an account that the sender has addressed itself.
    fn forwarders(&self, address: &Address, addressed: &BTreeSet<AccountId>) -> Option<Forwarders> {
        let (mut next, last) = *self.remote.get(address)?;
        let mut accounts = Vec::new();
        while let Some(account) = next.filter(|id| !accounts.contains(id) && accounts.len() < FORWARDERS_MAX)
        {
            accounts.push(account);
            next = self.passed_by.get(&account).copied().filter(|_| !addressed.contains(&account));
        }
        Some(Forwarders { accounts, last, ..Forwarders::default() })
    }
}

impl Incoming {
    /// The accounts whose own addresses are in the envelope.
    fn addressed(&self, directory: &Directory) -> BTreeSet<AccountId> {
        let accounts = self.envelope.recipients.iter().filter_map(|recipient| match &recipient.path {
            ForwardPath::Address(address) => directory.account_at(address).map(|account| account.id),
            ForwardPath::Postmaster => None,
        });
        accounts.collect()
    }

    pub(super) fn author(&self) -> Author {
        match self.source {
            Source::Received { .. } => self.submitter.map_or(Author::Nobody, Author::Submitter),
            Source::Generated { author, .. } | Source::Requeued { author, .. } => author,
        }
    }
}

impl Acceptor {
    /// Replaces the forwards that exceed a limit by the mailboxes of their accounts, and leaves out such
    /// Bcc copies. `poster` is the sender for which the targets were reduced, if any.
    ///
    /// # Errors
    /// [`Problem::SendingLimit`] if no mailbox can take the place of a remote or foreign copy.
    pub(super) fn limit_forwards(
        &self,
        mut targets: Targets,
        poster: Option<Poster<'_>>,
    ) -> Result<Targets, Problem> {
        if targets.outside.is_empty() && targets.foreign.is_none() {
            return Ok(targets);
        }
        let mut counts: BTreeMap<Forwarder, u32> = BTreeMap::new();
        for target in targets.outside.iter().chain(targets.foreign_destinations()) {
            *counts.entry(forwarder(&self.directory().read(), target.via)).or_default() += 1;
        }
        let exceeding = BTreeSet::from_iter(self.limits.exceeding(&Vec::from_iter(counts)));
        let directory = self.directory().read();
        let exceeds = |target: &OutsideTarget| exceeding.contains(&forwarder(&directory, target.via));
        let mut left_out: Vec<OutsideTarget> =
            targets.foreign_destinations().iter().filter(|target| exceeds(target)).cloned().collect();
        if !left_out.is_empty() {
            let mut limited: Vec<Via> = left_out.iter().map(|target| target.via).collect();
            limited.dedup();
            targets = directory.without_foreign(targets, &limited, poster);
        }
        left_out.extend(targets.outside.extract_if(.., |target| exceeds(target)));
        for target in left_out {
            if targets.limited.last() == Some(&target.via) {
                continue;
            }
            targets.limited.push(target.via);
            let mailbox = match target.via {
                Via::Forwarding(account) => mailbox_shard(&directory, account).map(|shard| (account, shard)),
                Via::Alias(_) | Via::Group(_) | Via::Copy(_) | Via::Srs => None,
            };
            match mailbox {
                Some((account, shard)) if targets.mailboxes.iter().all(|known| known.account != account) => {
                    targets.mailboxes.push(MailboxTarget {
                        account,
                        shard,
                        detail: None,
                        is_bcc: target.is_bcc,
                    });
                }
                None if !target.is_bcc => return Err(Problem::SendingLimit),
                _ => {}
            }
        }
        // Empty targets would stand for a remote recipient.
        if targets.is_empty() { Err(Problem::SendingLimit) } else { Ok(targets) }
    }

    /// Adds the hops of a redirect by an account to `address`, whose `targets` are empty if it is remote.
    /// Returns false, and adds nothing, if the redirect would exceed a limit.
    pub(crate) fn admit_redirect(
        &self,
        by: AccountId,
        (address, targets): (&Address, &Targets),
        hops: &mut Hops,
    ) -> bool {
        let is_foreign = self.directory().read().is_foreign_address(by, address);
        let own = (targets.is_empty() || is_foreign).then_some((address, Via::Forwarding(by)));
        let further = targets.outside.iter().chain(targets.foreign_destinations());
        let counted = further.map(|target| (&target.address, target.via)).chain(own);
        let mut counts: BTreeMap<Forwarder, u32> = BTreeMap::new();
        for (_, via) in counted.filter(|(address, _)| !hops.has(address)) {
            let last = forwarder(&self.directory().read(), via);
            *counts.entry(last).or_insert_with(|| hops.counts.get(&last).copied().unwrap_or(0)) += 1;
        }
        if !self.limits.exceeding(&Vec::from_iter(counts)).is_empty() {
            return false;
        }
        let redirector = Forwarder { account: Some(by), domain: None };
        if targets.is_empty() {
            hops.add_remote(address, Some(by), redirector);
        } else if is_foreign {
            hops.add_foreign(address, redirector);
        }
        hops.add(targets, Some(by), &self.directory().read());
        true
    }

    /// Removes the mailboxes of other customers if `author` is held. Their copies wait like remote ones.
    pub(super) fn take_held(
        &self,
        author: AccountId,
        mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>,
    ) -> Option<Waiting> {
        let directory = self.directory().read();
        directory.sending_hold(author)?;
        let own = directory.customer_of_account(author);
        let mut held = Vec::new();
        for (shard, of_shard) in mailboxes.iter_mut() {
            let foreign = of_shard.extract_if(.., |to| directory.customer_of_account(to.account) != own);
            held.extend(foreign.map(|to| (*shard, to)));
        }
        mailboxes.retain(|_, of_shard| !of_shard.is_empty());
        Some((held, Clearance::held(author)))
    }

    /// Returns the foreign addresses of a plan, each with the forwarder that names it unless the author
    /// did. Adds the recipients that lead to them to the plan. A submitter's session counts its envelope.
    pub(super) fn foreign(
        &self,
        incoming: &Incoming,
        plan: &mut Plan,
    ) -> BTreeMap<Address, Option<Forwarder>> {
        let forwarded = plan.hops.foreign.iter().map(|(address, last)| (address.clone(), Some(*last)));
        let mut foreign: BTreeMap<_, _> = forwarded.collect();
        if let Author::Account(author) | Author::Automatic(author) = incoming.author() {
            let directory = self.directory().read();
            for (index, recipient) in incoming.envelope.recipients.iter().enumerate() {
                if let ForwardPath::Address(address) = &recipient.path
                    && directory.is_foreign_address(author, address)
                    && !plan.relayed.contains(address)
                {
                    foreign.insert(address.clone(), None);
                    plan.foreign_owners.insert(index);
                }
            }
        }
        foreign
    }

    /// Scores an account's text for the remote and `foreign` addresses that no session has scored it for.
    pub(super) async fn examine(
        &self,
        incoming: &Incoming,
        plan: &Plan,
        foreign: &BTreeMap<Address, Option<Forwarder>>,
    ) {
        let (author, remote): (_, Vec<&Address>) = match incoming.author() {
            Author::Submitter(author) => (author, plan.redirected.iter().collect()),
            Author::Account(author) => {
                let last_of = |to: &Address| plan.hops.remote.get(to).map(|(_, last)| *last);
                let remote = plan.outside.iter().map(|(new, _)| (&new.address, last_of(&new.address)));
                let all = remote.chain(foreign.iter().map(|(address, last)| (address, *last)));
                let chosen = all.filter(|(_, last)| last.is_none_or(|last| last.account == Some(author)));
                (author, chosen.map(|(address, _)| address).collect())
            }
            // A stranger chooses the recipient and the subject of an auto-reply, and must cause no hold.
            Author::Nobody | Author::Automatic(_) => return,
        };
        if !remote.is_empty() {
            self.limits.examine(author, &remote, &incoming.body).await;
        }
    }

    /// Clears the remote and `foreign` copies of a complete plan, apart from those that are queued already.
    /// At a limit, their recipients are deferred. Mail that the server writes for an account is not
    /// retried, and so still goes to the other mailboxes.
    pub(super) fn clear(
        &self,
        incoming: &Incoming,
        reception: &Reception<'_>,
        plan: &mut Plan,
        foreign: &BTreeMap<Address, Option<Forwarder>>,
    ) -> Cleared {
        if plan.outside.is_empty() && foreign.is_empty() {
            return Cleared::default();
        }
        // The only mailbox behind an alias does not count, because a held account may lie on the way.
        let addressed = incoming.addressed(&self.directory().read());
        let mut recipients = BTreeMap::new();
        for (new, _) in plan.outside.iter().filter(|(_, owners)| plan.is_wanted(owners)) {
            let forwarders = plan.hops.forwarders(&new.address, &addressed).filter(|_| new.forwarded);
            recipients.insert(new.address.clone(), forwarders);
        }
        self.complete_forwards(incoming, reception, plan, &mut recipients);
        plan.queued = crate::forwarding::remove_queued(reception.queued, &mut recipients);
        let author = incoming.author();
        Cleared::check_with_foreign(&self.limits, author, recipients, foreign).unwrap_or_else(|| {
            tracing::info!(queue_id = %incoming.id, ?author, "remote copies exceed a sending limit");
            let owners: Owners =
                std::mem::take(&mut plan.outside).into_iter().flat_map(|(_, of)| of).collect();
            plan.redirected.clear();
            let foreign_owners = Owners::from_iter(std::mem::take(&mut plan.foreign_owners));
            plan.settle(&foreign_owners, Some(Problem::SendingLimit));
            if matches!(author, Author::Nobody | Author::Submitter(_)) || plan.mailboxes.is_empty() {
                plan.settle(&owners, Some(Problem::SendingLimit));
            }
            Cleared::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hops_end_at_a_loop_or_at_an_addressed_account() {
        let [ann, bob, carl] = [1, 2, 3].map(AccountId);
        let to = Address::parse("a@x.example").unwrap();
        let mut hops = Hops { passed_by: [(carl, bob), (bob, ann), (ann, carl)].into(), ..Hops::default() };
        hops.add_remote(&to, Some(carl), Forwarder::default());
        assert_eq!(hops.forwarders(&to, &BTreeSet::new()).unwrap().accounts, [carl, bob, ann]);
        assert_eq!(hops.forwarders(&to, &BTreeSet::from([bob])).unwrap().accounts, [carl, bob]);
    }
}
