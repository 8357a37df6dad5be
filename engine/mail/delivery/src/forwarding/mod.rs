//! Decides how a copy is forwarded to another server, and who learns of its failure (decision 111).
//!
//! Invariants:
//! - The owner of a forward is the account or the domain that names the remote address. Only the owner
//!   is shown that address, its server or its reply.
//! - A failed copy is stored for each of its owners, unless the message is already in a mailbox.
//! - The sender gets a DSN only for a copy that was the sole destination of the address written to.

mod bounce;
mod dmarc;
mod failure;
mod token;

pub use bounce::Bounce;
pub use dmarc::{Protected, signed_names};
pub use token::mark_forward;

use crate::accept::filtering::Reception;
use crate::plan::{Owners, Plan};
use crate::{Acceptor, Incoming, Source};
use estafette_directory::{Directory, FORMAT_V0_2, MailboxTarget, Targets};
use estafette_queue::{Fallback, Forwarder, Forwarders};
use estafette_types::{AccountId, Address, DomainId, DsnNotify, ForwardPath};
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// A remote address for which a variant of a message was queued.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queued {
    pub(crate) address: Address,
    /// The forwarders to which that copy returns if it fails.
    pub(crate) owners: Vec<Forwarder>,
}

/// Removes and returns the `recipients` for which a `queued` copy suffices. A copy does not suffice if
/// its failure would leave a further owner without the message.
pub(crate) fn remove_queued(
    queued: &[Queued],
    recipients: &mut BTreeMap<Address, Option<Forwarders>>,
) -> HashSet<Address> {
    let mut earlier: BTreeMap<&Address, BTreeSet<Forwarder>> = BTreeMap::new();
    for copy in queued {
        earlier.entry(&copy.address).or_default().extend(&copy.owners);
    }
    earlier.retain(|address, known| {
        let mut owners = recipients.get(*address).into_iter().flatten().flat_map(Forwarders::owners);
        // A copy without owners goes to an address that the sender has named, and is no forward.
        known.is_empty()
            || owners.all(|(owner, fallback)| fallback == Fallback::Notify || known.contains(&owner))
    });
    recipients.retain(|address, _| !earlier.contains_key(address));
    earlier.into_keys().cloned().collect()
}

/// Returns the account whose mailbox takes the failures of a forward. For an alias, and for an account
/// without a mailbox, that is the administrator of the domain.
fn owning_account(directory: &Directory, owner: Forwarder) -> Option<AccountId> {
    let administrator = |domain: Option<DomainId>| Some(directory.domain(domain?)?.administrator);
    let Some(id) = owner.account else { return administrator(owner.domain) };
    match directory.account(id) {
        Some(account) if account.services.mailbox => Some(id),
        Some(account) => administrator(account.domain),
        None => directory.is_kept(id).then_some(id),
    }
}

impl Acceptor {
    /// Completes the forwarded ones among the remote `recipients` of a complete plan.
    pub(crate) fn complete_forwards(
        &self,
        incoming: &Incoming,
        reception: &Reception<'_>,
        plan: &mut Plan,
        recipients: &mut BTreeMap<Address, Option<Forwarders>>,
    ) {
        if recipients.values().all(Option::is_none) {
            return;
        }
        crate::lists::mark_copies(&self.directory().read(), recipients);
        preserve_dmarc(incoming, reception, plan, recipients);
        // Without a filter, the operator trusts the client. A requeued message has lost its verdict.
        let is_received = matches!(incoming.source, Source::Received { .. });
        let is_ham = is_received && reception.filter.is_none_or(|filter| filter.is_ham());
        // A replica that runs version 0.1 would drop the mark.
        if is_ham && self.directory().read().format() >= FORMAT_V0_2 {
            for hops in recipients.values_mut().flatten() {
                hops.is_ham = Some(true);
            }
        }
        assign_failures(&self.directory().read(), plan, recipients);
    }

    /// Removes remote targets. If no mailbox remains apart from Bcc recipients, adds that of the
    /// forwarding account, or else that of the domain's administrator, and returns its account.
    pub(crate) fn keep_local(&self, path: &ForwardPath, targets: &mut Targets) -> Option<AccountId> {
        targets.outside.clear();
        if targets.mailboxes.iter().any(|mailbox| !mailbox.is_bcc) {
            return None;
        }
        let directory = self.directory().read();
        let administrator = || match self.unless_postmaster(path, &directory) {
            Some(address) => Some(directory.domain_named(&address.domain)?.administrator),
            None => Some(directory.postmaster_domain()?.administrator),
        };
        let has_mailbox =
            |id: &AccountId| directory.account(*id).is_some_and(|account| account.services.mailbox);
        let account = targets.named.filter(has_mailbox).or_else(administrator)?;
        let shard = directory.account(account)?.shard?;
        targets.mailboxes.retain(|mailbox| mailbox.account != account);
        targets.mailboxes.push(MailboxTarget { account, shard, detail: None, is_bcc: false });
        Some(account)
    }
}

/// Decides when each forwarded copy gets a new From. If a copy for a member of a mailing list may need one
/// and cannot get it, the copy leaves without the fields of the list.
fn preserve_dmarc(
    incoming: &Incoming,
    reception: &Reception<'_>,
    plan: &Plan,
    recipients: &mut BTreeMap<Address, Option<Forwarders>>,
) {
    let protected = reception.filter.and_then(|filter| filter.protected());
    // The author's domain signs the first kind anew. The second has no DMARC result to lose.
    let needs_no_signature = incoming.submitter.is_some()
        || (protected.is_none()
            && reception.filter.is_some_and(|filter| filter.is_scanned() && filter.is_ham()));
    let mut known = BTreeMap::new();
    for (new, _) in &plan.outside {
        let Some(Some(hops)) = recipients.get_mut(&new.address) else { continue };
        let version = plan.edits.of_queued(new);
        let copy = plan.edits.blob(version).unwrap_or(&incoming.body);
        let is_of_list = hops.list.is_some();
        let (rewrite, stays_of_list) = *known.entry((version, is_of_list)).or_insert_with(|| {
            let rewrite = protected.and_then(|protected| protected.rewrite_of(copy, is_of_list));
            let is_harmless = || {
                rewrite.is_some()
                    || needs_no_signature
                    || protected.is_some_and(|protected| !protected.is_dkim_aligned)
                    || !dmarc::is_broken_by_list_fields(copy)
            };
            (rewrite, is_of_list && is_harmless())
        });
        hops.rewrite = rewrite;
        hops.list = hops.list.filter(|_| stays_of_list);
    }
}

/// Sets the fallback of each forwarded copy, and withdraws the DSNs that would describe only one of
/// several destinations.
fn assign_failures(
    directory: &Directory,
    plan: &mut Plan,
    recipients: &mut BTreeMap<Address, Option<Forwarders>>,
) {
    let mailboxes = || plan.mailboxes.values().flatten();
    let accounts: BTreeSet<AccountId> = mailboxes().map(|to| to.account).collect();
    let stored: BTreeSet<usize> =
        mailboxes().filter(|to| !to.is_bcc).flat_map(|to| &to.owners).copied().collect();
    let mut remote: BTreeMap<usize, usize> = BTreeMap::new();
    let named = plan.outside.iter().filter(|(new, _)| !plan.remote_bcc.contains(&new.address));
    for owner in named.flat_map(|(_, owners)| owners) {
        *remote.entry(*owner).or_default() += 1;
    }
    let is_group = |id: &AccountId| {
        directory.account(*id).is_some_and(|account| account.services.group && account.group.is_some())
    };
    let fallback = |owner: Forwarder, reached_from: &Owners| {
        let owning = owning_account(directory, owner);
        // An administrator gets the mail of others only if no mailbox has it.
        let has_copy = owning.is_some_and(|id| accounts.contains(&id))
            || (owning != owner.account && reached_from.iter().all(|index| stored.contains(index)));
        if has_copy { Fallback::Notify } else { Fallback::Keep }
    };
    let mut confirmed = stored.clone();
    for (new, owners) in &mut plan.outside {
        let (Some(Some(hops)), Some(owner)) = (recipients.get_mut(&new.address), owners.first()) else {
            continue;
        };
        let last = hops.last;
        let named_by = plan.named_by.get(&new.address);
        hops.fallback = Some(fallback(last, named_by.and_then(|all| all.get(&last)).unwrap_or(owners)));
        for (other, reached_from) in named_by.into_iter().flatten().filter(|(other, _)| **other != last) {
            hops.others.get_or_insert_default().push((*other, fallback(*other, reached_from)));
        }
        let is_bcc = plan.remote_bcc.contains(&new.address);
        if is_bcc
            || stored.contains(owner)
            || remote.get(owner) != Some(&1)
            || hops.accounts.iter().any(is_group)
        {
            let is_asked = matches!(new.notify, Some(DsnNotify::On { success: true, .. }));
            new.notify = Some(match is_asked && !is_bcc && confirmed.insert(*owner) {
                true => DsnNotify::On { success: true, failure: false, delay: false },
                false => DsnNotify::Never,
            });
        }
    }
}
