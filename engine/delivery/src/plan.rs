//! Where the recipients of a message lead: mailboxes by shard, and addresses elsewhere.
//!
//! A mailbox or address that several recipients lead to gets the message once.

use crate::accept::{Place, Problem};
use crate::user_rules::Due;
use estafette_directory::{Directory, Targets};
use estafette_mailstore::NewRecipient;
use estafette_queue::{Filing, LocalAction};
use estafette_types::{
    AccountId, Address, Domain, DsnNotify, Envelope, ForwardPath, LocalPart, Recipient, ReversePath, ShardId,
};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

/// Which recipients of the envelope something belongs to, by their places.
pub(crate) type Owners = Vec<usize>;

/// A mailbox that gets the message.
#[derive(Clone, Debug)]
pub(crate) struct Mailbox {
    pub(crate) account: AccountId,
    pub(crate) quota: Option<u64>,
    pub(crate) owners: Owners,
    pub(crate) filing: Filing,
}

/// Where a message goes.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) mailboxes: BTreeMap<ShardId, Vec<Mailbox>>,
    pub(crate) outside: Vec<(NewRecipient, Owners)>,
    /// One for each recipient of the envelope: why it cannot have the message.
    pub(crate) problems: Vec<Option<Problem>>,
    /// What was done for them beside, for people.
    pub(crate) told: Vec<Option<String>>,
    /// Recipients and the accounts whose addresses they are: their autoresponders may answer.
    pub(crate) addressees: Vec<(usize, AccountId)>,
    /// Accounts that take the message, whose rules were not asked yet.
    pub(crate) unsorted: Vec<AccountId>,
    /// Recipients that turned out to lead to an account as well whose rules had been asked.
    pub(crate) late: Vec<(AccountId, usize)>,
    /// How many copies the rules of an account want, and where.
    pub(crate) sorted: HashMap<AccountId, Vec<Filing>>,
    /// Answers that may be due.
    pub(crate) answers: Vec<Due>,
    /// Accounts to which nobody wrote: they get copies, or what others send on.
    pub(crate) also: BTreeSet<AccountId>,
    known_mailboxes: HashMap<AccountId, (ShardId, usize)>,
    known_addresses: HashMap<Address, usize>,
}

impl Plan {
    pub(crate) fn new(recipients: usize) -> Plan {
        Plan { problems: vec![None; recipients], told: vec![None; recipients], ..Plan::default() }
    }

    /// Says for people what was done for recipients.
    pub(crate) fn tell(&mut self, owners: &[usize], what: &str) {
        for owner in owners {
            if let Some(told) = self.told.get_mut(*owner) {
                let before = told.take().map(|before| format!("{before}; ")).unwrap_or_default();
                *told = Some(before + what);
            }
        }
    }

    /// Whether anybody is still to have what belongs to these recipients.
    fn is_wanted(&self, owners: &[usize]) -> bool {
        owners.iter().any(|owner| self.problems.get(*owner).is_some_and(Option::is_none))
    }

    /// Leaves out what only belongs to recipients that were refused: whoever tries again would bring it once more.
    pub(crate) fn forget_refused(&mut self, mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>) {
        for of_shard in mailboxes.values_mut() {
            of_shard.retain(|mailbox| self.is_wanted(&mailbox.owners));
        }
        mailboxes.retain(|_, of_shard| !of_shard.is_empty());
        let mut outside = std::mem::take(&mut self.outside);
        outside.retain(|(_, owners)| self.is_wanted(owners));
        self.outside = outside;
    }

    /// The recipients that lead to an account.
    pub(crate) fn owners_of(&self, account: AccountId) -> Owners {
        let known = self.known_mailboxes.get(&account);
        let mailbox = known.and_then(|(shard, place)| self.mailboxes.get(shard)?.get(*place));
        mailbox.map(|mailbox| mailbox.owners.clone()).unwrap_or_default()
    }

    /// Whether the message is kept by an account, or may be, as far as its rules were asked.
    pub(crate) fn takes(&self, account: AccountId) -> bool {
        self.sorted.get(&account).is_none_or(|filings| !filings.is_empty())
    }

    /// Puts copies where the rules of their accounts want them. Nothing is added after that.
    pub(crate) fn spread(&mut self) {
        let sorted = std::mem::take(&mut self.sorted);
        for mailboxes in self.mailboxes.values_mut() {
            *mailboxes = std::mem::take(mailboxes)
                .into_iter()
                .flat_map(|mailbox| {
                    let filings = sorted.get(&mailbox.account).cloned();
                    let filings = filings.unwrap_or_else(|| vec![Filing::default()]);
                    // Once the first copy is there, no further one refuses the message.
                    filings.into_iter().map(move |filing| Mailbox {
                        quota: mailbox.quota.filter(|_| filing.copy == 0),
                        filing,
                        ..mailbox.clone()
                    })
                })
                .collect();
        }
        self.mailboxes.retain(|_, mailboxes| !mailboxes.is_empty());
        self.known_mailboxes.clear();
    }

    /// The first problem of a recipient stays.
    pub(crate) fn settle(&mut self, owners: &[usize], problem: Option<Problem>) {
        let Some(problem) = problem else { return };
        for owner in owners {
            if let Some(place) = self.problems.get_mut(*owner) {
                place.get_or_insert_with(|| problem.clone());
            }
        }
    }

    /// Adds the targets of a recipient. Quotas are held for one that leads to a single mailbox, but for copies, if
    /// `strict`.
    pub(crate) fn place(
        &mut self,
        owner: usize,
        recipient: &Recipient,
        targets: &Targets,
        directory: &Directory,
        strict: bool,
    ) {
        let sole = targets.sole().filter(|_| strict);
        for target in &targets.mailboxes {
            let of = Some(target.account).filter(|account| sole == Some(*account));
            let quota = of.and_then(|account| directory.account(account)?.quota_bytes);
            self.mailbox(target.shard, target.account, quota, owner);
            if target.is_copy {
                self.also.insert(target.account);
            }
        }
        for target in &targets.outside {
            self.address(&target.address, true, recipient, owner);
        }
        if let (true, ForwardPath::Address(address)) =
            (targets.mailboxes.is_empty() && targets.outside.is_empty(), &recipient.path)
        {
            self.address(address, false, recipient, owner);
        }
    }

    fn mailbox(&mut self, shard: ShardId, account: AccountId, quota: Option<u64>, owner: usize) {
        let known = self.known_mailboxes.get(&account).copied();
        let found = known.and_then(|(shard, place)| self.mailboxes.get_mut(&shard)?.get_mut(place));
        if let Some(mailbox) = found {
            // Its refusal would be one for both, and only one of them can be told.
            mailbox.quota = mailbox.quota.filter(|_| quota.is_some());
            if add(&mut mailbox.owners, owner) && self.sorted.contains_key(&account) {
                self.late.push((account, owner));
            }
            return;
        }
        let of_shard = self.mailboxes.entry(shard).or_default();
        self.known_mailboxes.insert(account, (shard, of_shard.len()));
        self.unsorted.push(account);
        of_shard.push(Mailbox { account, quota, owners: vec![owner], filing: Filing::default() });
    }

    pub(crate) fn address(
        &mut self,
        address: &Address,
        forwarded: bool,
        recipient: &Recipient,
        owner: usize,
    ) {
        let known = self.known_addresses.get(address).copied();
        if let Some((_, owners)) = known.and_then(|place| self.outside.get_mut(place)) {
            add(owners, owner);
            return;
        }
        self.known_addresses.insert(address.clone(), self.outside.len());
        // RFC 3461 §5.2.1: without ORCPT, the address that the sender wrote may take its place.
        let written = || match &recipient.path {
            ForwardPath::Address(written) if forwarded => {
                let kind = if written.to_string().is_ascii() { "rfc822" } else { "utf-8" };
                Some((kind.to_owned(), written.to_string()))
            }
            _ => None,
        };
        let new = NewRecipient {
            address: address.clone(),
            local: None,
            notify: recipient.notify,
            original: recipient.original.clone().or_else(written),
            forwarded,
            errand: None,
        };
        self.outside.push((new, vec![owner]));
    }
}

/// Each once, however many ways lead there: rules ask for all of them at each step. False if it was there.
fn add(owners: &mut Owners, owner: usize) -> bool {
    let is_new = !owners.contains(&owner);
    if is_new {
        owners.push(owner);
    }
    is_new
}

/// A mailbox as a recipient of the queue: one whose shard cannot take it now, or whose sender wants to know.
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
    let aside = Some(place).filter(|place| **place != Place::Inbox).map(Place::target);
    let filing = Filing { target: mailbox.filing.target.clone().or(aside), ..mailbox.filing.clone() };
    Some(NewRecipient {
        address,
        local: Some(mailbox.account),
        notify: recipient.notify,
        original: recipient.original.clone(),
        forwarded: false,
        errand: Some(filing).filter(|filing| *filing != Filing::default()).map(LocalAction::File),
    })
}

/// Takes those mailboxes out that have to wait for others, which may refuse the message for the same recipient.
pub(crate) fn waiting(mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>) -> BTreeMap<ShardId, Vec<Mailbox>> {
    let strict = mailboxes.values().flatten().filter(|mailbox| mailbox.quota.is_some());
    let asked: HashSet<usize> = strict.flat_map(|mailbox| &mailbox.owners).copied().collect();
    let waits = |mailbox: &Mailbox| {
        mailbox.quota.is_none() && mailbox.owners.iter().any(|owner| asked.contains(owner))
    };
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

/// True when the sender wants to hear that this recipient has the message.
pub(crate) fn wants_success(envelope: &Envelope, owner: usize) -> bool {
    let notify = envelope.recipients.get(owner).and_then(|recipient| recipient.notify);
    envelope.reverse_path != ReversePath::Null && matches!(notify, Some(DsnNotify::On { success: true, .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rules that sent a message on five times to each next account made lists of thousands of millions.
    #[test]
    fn a_recipient_is_named_once_however_many_ways_lead_there() {
        let (mut plan, shard, account) = (Plan::new(2), ShardId(1), AccountId(7));
        [0, 1, 0, 0, 1].into_iter().for_each(|owner| plan.mailbox(shard, account, Some(5), owner));
        assert_eq!(plan.owners_of(account), [0, 1]);
        let quota =
            |plan: &Plan| plan.mailboxes.values().flatten().map(|mailbox| mailbox.quota).collect::<Vec<_>>();
        assert_eq!(quota(&plan), [Some(5)]);
        // One to whom it comes as a copy cannot be told that it is full.
        plan.mailbox(shard, account, None, 1);
        assert_eq!(quota(&plan), [None]);
    }

    /// What its rules send on was only of those who led there before: it stayed behind if they were refused.
    #[test]
    fn who_leads_to_a_sorted_account_is_told_of() {
        let (mut plan, shard, account) = (Plan::new(3), ShardId(1), AccountId(7));
        plan.mailbox(shard, account, None, 0);
        assert!(plan.late.is_empty());
        plan.sorted.insert(account, Vec::new());
        [0, 2, 2].into_iter().for_each(|owner| plan.mailbox(shard, account, None, owner));
        assert_eq!(plan.late, [(account, 2)]);
    }
}
