//! The delivery plan of a message: local mailboxes grouped by shard, and remote addresses.
//!
//! A mailbox or address gets the message once, even if several recipients resolve to it.

use crate::accept::filtering::FilteredCopy;
use crate::accept::outgoing::{Hops, forwarder};
use crate::accept::quota::{delivery_quota, storage_quota};
use crate::accept::{Place, Problem};
use crate::edits::Edits;
use crate::forwarding::Queued;
use crate::log::party_via;
use crate::user_rules::PendingReply;
use estafette_directory::{AccountHome, Directory, Targets, Via};
use estafette_mailbox::SeenId;
use estafette_mailstore::NewRecipient;
use estafette_message_log::Party;
use estafette_model::Phrase;
use estafette_queue::{FileTarget, Forwarder, LocalAction};
use estafette_types::{
    AccountId, Address, Domain, DsnNotify, Envelope, ForwardPath, LocalPart, Recipient, ReversePath, ShardId,
};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

/// The indexes of the envelope recipients that resolve to a target.
pub(crate) type Owners = Vec<usize>;

/// A mailbox that gets the message.
#[derive(Clone, Debug)]
pub(crate) struct Mailbox {
    pub(crate) account: AccountId,
    pub(crate) quota: Option<u64>,
    pub(crate) owners: Owners,
    pub(crate) filing: FileTarget,
    /// Whether a refusal for the quota can defer the recipients. Otherwise the copy waits.
    pub(crate) can_defer: bool,
    /// Whether only Bcc lists lead here.
    pub(crate) is_bcc: bool,
    /// The filter's decision for the account, unless that for the envelope recipient covers it.
    pub(crate) filtered: Option<Arc<FilteredCopy>>,
    /// The queue recipient that takes the place of the mailbox, if the old server gets this copy.
    pub(crate) relayed: Option<Box<NewRecipient>>,
}

impl Mailbox {
    fn new(account: AccountId, owner: usize) -> Mailbox {
        let owners = vec![owner];
        let filing = FileTarget::default();
        Mailbox {
            account,
            quota: None,
            owners,
            filing,
            can_defer: false,
            is_bcc: false,
            filtered: None,
            relayed: None,
        }
    }

    /// Returns where the filter puts this copy. `common` is the place of the message.
    pub(crate) fn place<'a>(&'a self, common: &'a Place) -> &'a Place {
        self.filtered.as_ref().map_or(common, |copy| &copy.place)
    }

    /// Returns the folder and the flags for a delivery from the queue.
    pub(crate) fn file_target(&self, common: &Place) -> FileTarget {
        let aside = Some(self.place(common)).filter(|place| **place != Place::Inbox).map(Place::target);
        FileTarget { target: self.filing.target.clone().or(aside), ..self.filing.clone() }
    }
}

/// The targets of a message, and the outcome of each recipient so far.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) mailboxes: BTreeMap<ShardId, Vec<Mailbox>>,
    pub(crate) outside: Vec<(NewRecipient, Owners)>,
    /// The failure of each envelope recipient, if any.
    pub(crate) problems: Vec<Option<Problem>>,
    /// A description of the Sieve actions for each envelope recipient.
    pub(crate) descriptions: Vec<Option<Phrase>>,
    /// Recipients with the accounts that own their addresses. These accounts may auto-reply.
    pub(crate) addressees: Vec<(usize, AccountId)>,
    /// Target accounts whose Sieve scripts have not run yet.
    pub(crate) sieve_pending: Vec<AccountId>,
    /// Recipients that resolved to an account after its Sieve script had run.
    pub(crate) late: Vec<(AccountId, usize)>,
    /// The copies that each account's Sieve script asked for.
    pub(crate) sieve_copies: HashMap<AccountId, Vec<FileTarget>>,
    /// The versions of the message that Sieve scripts have edited.
    pub(crate) edits: Edits,
    /// The IDs that each account records for the Sieve test `duplicate`, if one of these recipients
    /// succeeds.
    pub(crate) seen: Vec<(AccountId, Owners, Vec<SeenId>)>,
    /// Auto-replies and notifications to queue.
    pub(crate) auto_replies: Vec<PendingReply>,
    /// Accounts that get the message only through Bcc or a redirect.
    pub(crate) indirect: BTreeSet<AccountId>,
    /// The addresses on other servers or of other customers that only the submitter's own rules have added.
    pub(crate) redirected: Vec<Address>,
    /// The recipients whose mail is passed to another customer, and counted for that.
    pub(crate) foreign_owners: BTreeSet<usize>,
    /// Recipients with the accounts whose Sieve scripts discarded the message.
    pub(crate) discarded: Vec<(usize, AccountId)>,
    /// The recipients that get nothing, because the message is the loop of a journal that covers them.
    pub(crate) looped: BTreeSet<usize>,
    /// Who has the message forwarded to each remote address.
    pub(crate) forwarders: HashMap<Address, Party>,
    /// All forwarders that name each remote address, with the recipients that lead to them.
    pub(crate) named_by: HashMap<Address, BTreeMap<Forwarder, Owners>>,
    /// The remote addresses that need no copy, because an earlier variant was queued for them.
    pub(crate) queued: HashSet<Address>,
    /// The remote addresses to which only Bcc lists lead.
    pub(crate) remote_bcc: HashSet<Address>,
    /// The hops to the accounts and the remote addresses.
    pub(crate) hops: Hops,
    /// Recipients with the forwards that were left out at a limit.
    pub(crate) limited: Vec<(usize, Via)>,
    /// Whether the server alone wrote the message, so that it may exceed a quota a little.
    pub(crate) has_grace: bool,
    /// Target accounts on which the filter has not decided yet, each after its first recipient.
    pub(crate) filter_pending: Vec<(usize, AccountId)>,
    /// Target accounts on which the filter could not decide.
    pub(crate) unfiltered: Vec<(AccountId, Problem)>,
    /// The mailboxes whose filter policy discarded the message.
    pub(crate) deleted: Vec<Mailbox>,
    /// The mailboxes that had no room for the message.
    pub(crate) full: Vec<(ShardId, Mailbox)>,
    /// The destinations that accept no mail, each after its recipient and the party that lists it.
    pub(crate) dead_ends: Vec<(usize, Party, String)>,
    /// The accounts that have a paused destination, each after its recipient.
    pub(crate) paused: BTreeSet<(usize, AccountId)>,
    /// The target accounts that have not moved here, each with its address on the old server.
    pub(crate) unmoved: HashMap<AccountId, Address>,
    /// The accounts whose copies have been queued for their old servers.
    pub(crate) relayed_accounts: Vec<AccountId>,
    /// The envelope recipients that only an old server knows.
    pub(crate) relayed: HashSet<Address>,
    /// The number of mailboxes of each recipient that has several, and is deferred if all are full.
    mailbox_counts: BTreeMap<usize, usize>,
    known_mailboxes: HashMap<AccountId, (ShardId, usize)>,
    known_addresses: HashMap<Address, usize>,
}

impl Plan {
    pub(crate) fn new(recipients: usize) -> Plan {
        Plan { problems: vec![None; recipients], descriptions: vec![None; recipients], ..Plan::default() }
    }

    /// Appends `what` to the description of the Sieve actions for these recipients.
    pub(crate) fn describe(&mut self, owners: &[usize], what: &Phrase) {
        for owner in owners {
            if let Some(descriptions) = self.descriptions.get_mut(*owner) {
                let before = descriptions.iter().flat_map(Phrase::parts);
                *descriptions = Some(Phrase::clauses(before.chain(what.parts()).cloned().collect()));
            }
        }
    }

    /// Returns whether any of these recipients has not failed.
    pub(crate) fn is_wanted(&self, owners: &[usize]) -> bool {
        owners.iter().any(|owner| self.problems.get(*owner).is_some_and(Option::is_none))
    }

    /// Returns whether a recipient that has not failed passes the message to another customer.
    pub(crate) fn reaches_other_customer(&self) -> bool {
        self.foreign_owners.iter().any(|owner| self.is_wanted(&[*owner]))
    }

    /// Removes and returns the auto-replies and notifications of the recipients that have not failed.
    /// A script that rejects a message may still notify of it.
    pub(crate) fn take_due_replies(&mut self) -> Vec<PendingReply> {
        let mut due = std::mem::take(&mut self.auto_replies);
        due.retain(|due| match self.problems.get(due.owner) {
            Some(Some(Problem::Rejected(_))) => matches!(due.action, LocalAction::Notify(_)),
            _ => self.is_wanted(&[due.owner]),
        });
        due
    }

    /// Drops targets whose recipients have all failed. The client's retry would duplicate them.
    pub(crate) fn drop_failed(&mut self, mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>) {
        for of_shard in mailboxes.values_mut() {
            of_shard.retain(|mailbox| self.is_wanted(&mailbox.owners));
        }
        mailboxes.retain(|_, of_shard| !of_shard.is_empty());
        let mut outside = std::mem::take(&mut self.outside);
        outside.retain(|(_, owners)| self.is_wanted(owners));
        self.outside = outside;
    }

    /// Removes the remote addresses that already have the message, and returns the others.
    pub(crate) fn skip_queued(&mut self) -> Vec<Queued> {
        self.outside.retain(|(new, _)| !self.queued.contains(&new.address));
        let remaining = self.outside.iter().map(|(new, _)| {
            let named_by = self.named_by.get(&new.address).filter(|_| new.forwarded);
            let owners = named_by.into_iter().flat_map(BTreeMap::keys).copied().collect();
            Queued { address: new.address.clone(), owners }
        });
        remaining.collect()
    }

    /// Records that the forwarder `by` names `address`, and is reached from the recipient `owner`.
    pub(crate) fn add_forwarder(&mut self, address: &Address, by: Forwarder, owner: usize) {
        add(self.named_by.entry(address.clone()).or_default().entry(by).or_default(), owner);
    }

    /// Removes the mailboxes whose policy discards the message, and defers the recipients of those on
    /// which the filter could not decide. No target may be added later.
    pub(crate) fn drop_filtered(&mut self) {
        for (account, problem) in std::mem::take(&mut self.unfiltered) {
            let own = self.mailboxes.values().flatten().find(|mailbox| mailbox.account == account);
            let owners = own.map(|mailbox| mailbox.owners.clone()).unwrap_or_default();
            self.settle(&owners, Some(problem));
        }
        for of_shard in self.mailboxes.values_mut() {
            let is_discarded = |to: &mut Mailbox| to.filtered.as_ref().is_some_and(|copy| copy.is_discarded);
            self.deleted.extend(of_shard.extract_if(.., is_discarded));
        }
        self.known_mailboxes.clear();
    }

    /// Defers the recipients whose mailboxes are all full.
    pub(crate) fn defer_full(&mut self) {
        let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
        for owner in self.full.iter().filter(|(_, to)| to.can_defer).flat_map(|(_, to)| &to.owners) {
            *counts.entry(*owner).or_default() += 1;
        }
        counts.retain(|owner, full| *full == self.mailbox_counts.get(owner).copied().unwrap_or(1));
        // A copy that waits for one recipient would be duplicated by the retry of another.
        for (_, mailbox) in &self.full {
            if mailbox.owners.iter().any(|owner| !counts.contains_key(owner)) {
                counts.retain(|owner, _| !mailbox.owners.contains(owner));
            }
        }
        self.settle(&counts.into_keys().collect::<Owners>(), Some(Problem::OverQuota));
    }

    /// Returns the recipients that lead only to mailboxes with a quota, and that [`Plan::defer_full`] would
    /// not defer, each with those accounts. Bcc copies do not count.
    pub(crate) fn may_only_wait(&self) -> BTreeMap<usize, Vec<AccountId>> {
        let named = || self.mailboxes.values().flatten().filter(|to| !to.is_bcc && to.filing.copy == 0);
        let mut found: BTreeMap<usize, Vec<AccountId>> = BTreeMap::new();
        for to in named().filter(|to| !to.can_defer && to.quota.is_some()) {
            found.extend(to.owners.iter().map(|owner| (*owner, Vec::new())));
        }
        for to in named() {
            for owner in &to.owners {
                if to.quota.is_none() || to.relayed.is_some() {
                    found.remove(owner);
                } else if let Some(accounts) = found.get_mut(owner) {
                    accounts.push(to.account);
                }
            }
        }
        let remote = self.outside.iter().filter(|(new, _)| !self.remote_bcc.contains(&new.address));
        for owner in remote.flat_map(|(_, owners)| owners) {
            found.remove(owner);
        }
        found
    }

    /// Removes the targets to which only the recipients `looped` lead. Their mail is accepted and discarded.
    pub(crate) fn end_journal_loop(&mut self, looped: BTreeSet<usize>) {
        let remains = |owners: &mut Owners| {
            let ended = owners.extract_if(.., |owner| looped.contains(owner)).count();
            ended == 0 || !owners.is_empty()
        };
        for of_shard in self.mailboxes.values_mut() {
            of_shard.retain_mut(|mailbox| remains(&mut mailbox.owners));
        }
        self.mailboxes.retain(|_, of_shard| !of_shard.is_empty());
        self.known_mailboxes.clear();
        self.outside.retain_mut(|(_, owners)| remains(owners));
        self.known_addresses.clear();
        self.auto_replies.retain(|reply| !looped.contains(&reply.owner));
        self.foreign_owners.retain(|owner| !looped.contains(owner));
        self.looped = looped;
    }

    /// Returns the mailbox of an account, until the copies are expanded.
    pub(crate) fn mailbox_of(&self, account: AccountId) -> Option<&Mailbox> {
        let (shard, place) = self.known_mailboxes.get(&account)?;
        self.mailboxes.get(shard)?.get(*place)
    }

    pub(crate) fn mailbox_mut(&mut self, account: AccountId) -> Option<&mut Mailbox> {
        let (shard, place) = self.known_mailboxes.get(&account)?;
        self.mailboxes.get_mut(shard)?.get_mut(*place)
    }

    /// Returns the recipients that resolve to an account.
    pub(crate) fn owners_of(&self, account: AccountId) -> Owners {
        self.mailbox_of(account).map(|mailbox| mailbox.owners.clone()).unwrap_or_default()
    }

    /// Returns whether an account keeps the message. True if its script has not run yet.
    pub(crate) fn takes(&self, account: AccountId) -> bool {
        self.sieve_copies.get(&account).is_none_or(|filings| !filings.is_empty())
    }

    /// Expands each mailbox into the copies that its script asked for. No target may be added
    /// later.
    pub(crate) fn expand_copies(&mut self) {
        let sieve_copies = std::mem::take(&mut self.sieve_copies);
        for mailboxes in self.mailboxes.values_mut() {
            *mailboxes = std::mem::take(mailboxes)
                .into_iter()
                .flat_map(|mailbox| {
                    let filings = sieve_copies.get(&mailbox.account).cloned();
                    let filings = filings.unwrap_or_else(|| vec![FileTarget::default()]);
                    // A deferral for a further copy would duplicate the first.
                    filings.into_iter().map(move |filing| Mailbox {
                        can_defer: mailbox.can_defer && filing.copy == 0,
                        filing,
                        ..mailbox.clone()
                    })
                })
                .collect();
        }
        self.mailboxes.retain(|_, mailboxes| !mailboxes.is_empty());
        self.known_mailboxes.clear();
    }

    /// Records a failure for recipients. The first failure of a recipient is kept.
    pub(crate) fn settle(&mut self, owners: &[usize], problem: Option<Problem>) {
        let Some(problem) = problem else { return };
        for owner in owners {
            if let Some(place) = self.problems.get_mut(*owner) {
                place.get_or_insert_with(|| problem.clone());
            }
        }
    }

    /// Adds the targets of a recipient. If `strict`, the recipient is deferred if all of its targets
    /// are full mailboxes, not counting Bcc copies.
    pub(crate) fn place(
        &mut self,
        owner: usize,
        recipient: &Recipient,
        targets: &Targets,
        directory: &Directory,
        strict: bool,
    ) {
        let has_grace = self.has_grace;
        let quota_of = |account: AccountId| -> Option<u64> {
            fail::fail_point!("planted::copy-without-quota", |_| None);
            match targets.is_last_resort {
                true => storage_quota(directory, directory.account(account)?, has_grace),
                false => delivery_quota(directory, account, has_grace),
            }
        };
        self.note_unmoved(targets, directory);
        let named = || targets.mailboxes.iter().filter(|target| !target.is_bcc);
        let can_defer = strict
            && targets.outside.iter().all(|target| target.is_bcc)
            && named().all(|to| quota_of(to.account).is_some() && !self.unmoved.contains_key(&to.account));
        if can_defer && let count @ 2.. = named().count() {
            self.mailbox_counts.insert(owner, count);
        }
        self.paused.extend(targets.paused.iter().map(|account| (owner, *account)));
        let dead_ends = targets.dead_ends.iter();
        self.dead_ends.extend(dead_ends.map(|(via, name)| (owner, party_via(directory, *via), name.clone())));
        for target in &targets.mailboxes {
            let quota = quota_of(target.account);
            let is_bcc = target.is_bcc;
            let new = Mailbox::new(target.account, owner);
            self.mailbox(
                target.shard,
                Mailbox { quota, can_defer: can_defer && !is_bcc, is_bcc, ..new },
                owner,
            );
            if target.is_bcc {
                self.indirect.insert(target.account);
            }
        }
        self.hops.add(targets, None, directory);
        if !targets.foreign_destinations().is_empty() {
            self.foreign_owners.insert(owner);
        }
        self.limited.extend(targets.limited.iter().map(|via| (owner, *via)));
        for target in targets.outside.iter().chain(&targets.repeated) {
            self.add_forwarder(&target.address, forwarder(directory, target.via), owner);
            let is_bcc = target.is_bcc
                && (self.remote_bcc.contains(&target.address)
                    || !self.known_addresses.contains_key(&target.address));
            self.address(&target.address, true, recipient, owner);
            self.remote_bcc.extend(is_bcc.then(|| target.address.clone()));
            self.forwarders.entry(target.address.clone()).or_insert_with(|| party_via(directory, target.via));
        }
        if let (true, ForwardPath::Address(address)) =
            (targets.mailboxes.is_empty() && targets.outside.is_empty(), &recipient.path)
        {
            self.address(address, false, recipient, owner);
            self.relayed.extend(targets.is_relayed.then(|| address.clone()));
        }
    }

    /// Notes the accounts that were unmoved at resolution, and the unmoved ones that were added since.
    fn note_unmoved(&mut self, targets: &Targets, directory: &Directory) {
        let resolved: BTreeSet<&AccountId> = targets.unmoved.iter().collect();
        for target in &targets.mailboxes {
            if let Some(account) = directory.account(target.account)
                && (directory.account_home(account) != AccountHome::Here || resolved.contains(&account.id))
                && let Some(address) = directory.old_address(account, target.detail.as_deref())
            {
                self.unmoved.entry(account.id).or_insert(address);
            }
        }
    }

    fn mailbox(&mut self, shard: ShardId, new: Mailbox, owner: usize) {
        let account = new.account;
        if let Some(mailbox) = self.mailbox_mut(account) {
            // A deferral would affect both recipients, but can be reported for only one.
            mailbox.can_defer &= new.can_defer;
            mailbox.is_bcc &= new.is_bcc;
            if add(&mut mailbox.owners, owner) && self.sieve_copies.contains_key(&account) {
                self.late.push((account, owner));
            }
            return;
        }
        let of_shard = self.mailboxes.entry(shard).or_default();
        self.known_mailboxes.insert(account, (shard, of_shard.len()));
        self.sieve_pending.push(account);
        self.filter_pending.push((owner, account));
        of_shard.push(new);
    }

    pub(crate) fn address(
        &mut self,
        address: &Address,
        forwarded: bool,
        recipient: &Recipient,
        owner: usize,
    ) {
        self.remote_bcc.remove(address);
        let known = self.known_addresses.get(address).copied();
        if let Some((known, owners)) = known.and_then(|place| self.outside.get_mut(place)) {
            // The holds and limits of a forwarder do not apply to an address that the sender has named.
            if known.forwarded && !forwarded {
                known.forwarded = false;
                known.local_action = None;
                known.notify = recipient.notify;
                known.original = recipient.original.clone();
            }
            add(owners, owner);
            return;
        }
        self.known_addresses.insert(address.clone(), self.outside.len());
        // Without ORCPT, the address from RCPT may be used in its place (RFC 3461 §5.2.1).
        let written = || match &recipient.path {
            ForwardPath::Address(written) if forwarded => {
                let kind = if written.to_string().is_ascii() { "rfc822" } else { "utf-8" };
                Some((kind.to_owned(), written.to_string()))
            }
            _ => None,
        };
        let local_action = match &recipient.path {
            ForwardPath::Address(written) if forwarded => Some(LocalAction::Forward(written.clone())),
            _ => None,
        };
        let new = NewRecipient {
            address: address.clone(),
            local: None,
            notify: recipient.notify,
            original: recipient.original.clone().or_else(written),
            forwarded,
            local_action,
        };
        self.outside.push((new, vec![owner]));
    }
}

/// Adds `owner` unless it is present, and returns whether it was new. Duplicates would multiply
/// with every redirect.
fn add(owners: &mut Owners, owner: usize) -> bool {
    let is_new = !owners.contains(&owner);
    if is_new {
        owners.push(owner);
    }
    is_new
}

/// Turns a mailbox into a queue recipient, because its shard is unavailable or the sender asked for
/// a success DSN.
pub(crate) fn queued(
    mailbox: &Mailbox,
    owner: usize,
    envelope: &Envelope,
    place: &Place,
    directory: &Directory,
) -> Option<NewRecipient> {
    let recipient = envelope.recipients.get(owner)?;
    let address = match &recipient.path {
        ForwardPath::Address(address) => address.clone(),
        ForwardPath::Postmaster => {
            let own =
                directory.account(mailbox.account).and_then(|account| directory.primary_address(account));
            own.or_else(postmaster)?
        }
    };
    let filing = mailbox.file_target(place);
    Some(NewRecipient {
        address,
        local: Some(mailbox.account),
        notify: recipient.notify,
        original: recipient.original.clone(),
        forwarded: false,
        local_action: Some(filing).filter(|filing| *filing != FileTarget::default()).map(LocalAction::File),
    })
}

/// Removes and returns the mailboxes that must wait for a quota check on another mailbox of the
/// same recipient.
pub(crate) fn dependent(mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>) -> BTreeMap<ShardId, Vec<Mailbox>> {
    let strict = mailboxes.values().flatten().filter(|mailbox| mailbox.can_defer);
    let asked: HashSet<usize> = strict.flat_map(|mailbox| &mailbox.owners).copied().collect();
    let waits =
        |mailbox: &Mailbox| !mailbox.can_defer && mailbox.owners.iter().any(|owner| asked.contains(owner));
    let mut waiting = BTreeMap::new();
    for (shard, of_shard) in mailboxes.iter_mut() {
        let (later, now): (Vec<_>, Vec<_>) = std::mem::take(of_shard).into_iter().partition(waits);
        *of_shard = now;
        if !later.is_empty() {
            waiting.insert(*shard, later);
        }
    }
    mailboxes.retain(|_, of_shard| !of_shard.is_empty());
    waiting
}

fn postmaster() -> Option<Address> {
    Some(Address { local: LocalPart::parse("postmaster").ok()?, domain: Domain::parse("localhost").ok()? })
}

/// Returns whether the sender asked for a success DSN for this recipient.
pub(crate) fn wants_success(envelope: &Envelope, owner: usize) -> bool {
    let notify = envelope.recipients.get(owner).and_then(|recipient| recipient.notify);
    envelope.reverse_path != ReversePath::Null && matches!(notify, Some(DsnNotify::On { success: true, .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A chain of scripts with five redirects each must not grow the list exponentially.
    #[test]
    fn owners_are_deduplicated() {
        let mut plan = Plan::new(2);
        let shard = ShardId(1);
        let account = AccountId(7);
        for owner in [0, 1, 0, 0, 1] {
            plan.mailbox(shard, Mailbox { can_defer: true, ..Mailbox::new(account, owner) }, owner);
        }
        assert_eq!(plan.owners_of(account), [0, 1]);
        assert!(plan.mailbox_of(account).unwrap().can_defer);
        // A Bcc copy cannot be deferred for its quota.
        plan.mailbox(shard, Mailbox::new(account, 1), 1);
        assert!(!plan.mailbox_of(account).unwrap().can_defer);
    }

    #[test]
    fn a_recipient_is_deferred_only_if_none_of_its_copies_is_stored_or_waits() {
        let mut plan = Plan::new(4);
        plan.mailbox_counts = [(1, 2), (2, 2)].into();
        for (account, owners) in [(1, vec![0]), (2, vec![1]), (3, vec![1]), (4, vec![2, 3])] {
            let full = Mailbox { can_defer: true, owners, ..Mailbox::new(AccountId(account), 0) };
            plan.full.push((ShardId(1), full));
        }
        plan.defer_full();
        assert_eq!([0, 1, 2, 3].map(|owner| plan.is_wanted(&[owner])), [false, false, true, true]);
    }

    /// The account's redirects must belong to the late recipient too, in case the earlier ones
    /// fail.
    #[test]
    fn late_recipient_of_an_evaluated_account_is_recorded() {
        let mut plan = Plan::new(3);
        let shard = ShardId(1);
        let account = AccountId(7);
        plan.mailbox(shard, Mailbox::new(account, 0), 0);
        assert!(plan.late.is_empty());
        plan.sieve_copies.insert(account, Vec::new());
        [0, 2, 2].into_iter().for_each(|owner| plan.mailbox(shard, Mailbox::new(account, owner), owner));
        assert_eq!(plan.late, [(account, 2)]);
    }
}
