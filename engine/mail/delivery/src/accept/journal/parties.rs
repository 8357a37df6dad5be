//! Finds the journals that a message concerns, and the recipients that each of them may name.
//!
//! Invariants:
//! - A report names an address of another customer only if the domain's own user, list or forward has
//!   named it. It never shows where that address leads.
//! - An account beyond the scope of a journal causes no report, and is named only by a sender within it.

use super::super::{Acceptor, Incoming, Source};
use crate::edits::Version;
use crate::plan::Plan;
use estafette_directory::{Archive, Directory};
use estafette_model::JournalReport;
use estafette_node::admission::pace;
use estafette_queue::Forwarder;
use estafette_types::{AccountId, Address, Domain, DomainId, ForwardPath, ReversePath};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The content of one report.
pub(super) struct Report {
    pub(super) tag: JournalReport,
    /// The name of the journal's domain.
    pub(super) name: Domain,
    pub(super) archive: Archive,
    pub(super) is_full: bool,
    /// Whether the message is the domain's own, so that the report has the whole envelope.
    pub(super) is_sent: bool,
    /// The account that has sent the message, unless the envelope sender is one of its own addresses.
    pub(super) deputy: Option<Address>,
    pub(super) lines: BTreeSet<Line>,
    /// The envelope recipients that must not succeed without this report.
    pub(super) owners: BTreeSet<usize>,
    /// The message as it has reached the domain, before the domain's own scripts have edited it.
    pub(super) version: Version,
    /// The accounts whose mail the report holds. `None` stands for an alias with a remote destination.
    holders: BTreeSet<Option<AccountId>>,
}

impl Report {
    /// Returns the account whose erasure deletes the waiting report, because it holds nobody else's mail.
    pub(super) fn sole_account(&self) -> Option<AccountId> {
        self.holders.first().copied().flatten().filter(|_| self.holders.len() == 1)
    }
}

/// A final recipient.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Line {
    pub(super) address: Address,
    /// The envelope recipient that has led there, unless the report must not show it.
    pub(super) written: Option<Address>,
    /// Whether an account has passed the message on, and not an alias or a group.
    pub(super) is_forwarded: bool,
    /// Whether the sender has not addressed this recipient even indirectly, as with a Bcc list.
    pub(super) is_added: bool,
}

/// A destination of the message.
#[derive(Clone, Copy)]
struct Destination<'a> {
    /// `None` for the mailbox of the holder.
    address: Option<&'a Address>,
    /// The account with the mailbox, or the account or alias that names the address.
    holder: Forwarder,
    /// The envelope recipient that leads here, if that is known.
    owner: Option<usize>,
    is_added: bool,
}

impl Destination<'_> {
    fn mailbox(account: AccountId, owner: Option<usize>, is_added: bool) -> Self {
        Destination {
            address: None,
            holder: Forwarder { account: Some(account), domain: None },
            owner,
            is_added,
        }
    }
}

/// Whether the journal of `domain` exists and copies the mail of `account`. An alias has no account.
fn covers(directory: &Directory, domain: DomainId, account: Option<AccountId>) -> bool {
    directory.domain_journal(domain).is_some_and(|journal| {
        let account = account.and_then(|id| directory.account(id));
        account.is_none_or(|account| directory.journal_scope_for(domain, account) <= journal.scope)
    })
}

/// Collects the reports of one message.
struct Collector<'a> {
    incoming: &'a Incoming,
    plan: &'a Plan,
    /// The account that has the address of each envelope recipient, or is the only one behind it.
    addressees: HashMap<usize, AccountId>,
    /// Whether the addressee owns the address of an envelope recipient. The answer is kept, because finding
    /// it expands the whole alias.
    is_owned: HashMap<usize, bool>,
    reports: BTreeMap<DomainId, Report>,
    /// The domains for which the message is their own.
    senders: Vec<DomainId>,
    /// The envelope recipients that a line in the report of each domain shows.
    shown: BTreeSet<(DomainId, usize)>,
}

impl<'a> Collector<'a> {
    fn written(&self, owner: usize) -> Option<&'a Address> {
        match &self.incoming.envelope.recipients.get(owner)?.path {
            ForwardPath::Address(address) => Some(address),
            ForwardPath::Postmaster => None,
        }
    }

    fn wanted(&self) -> Vec<usize> {
        (0..self.plan.problems.len()).filter(|owner| self.plan.is_wanted(&[*owner])).collect()
    }

    /// Returns the report of a domain with a journal. A new one has the message in `version`.
    fn report(&mut self, directory: &Directory, domain: DomainId, version: Version) -> Option<&mut Report> {
        let journal = directory.domain_journal(domain)?;
        let name = &directory.domain(domain)?.name;
        let report = self.reports.entry(domain).or_insert_with(|| Report {
            tag: JournalReport { domain: domain.0, scope: journal.scope },
            name: name.clone(),
            archive: directory.archive_of(journal),
            is_full: journal.is_full,
            is_sent: false,
            deputy: None,
            lines: BTreeSet::new(),
            owners: BTreeSet::new(),
            version,
            holders: BTreeSet::new(),
        });
        report.version = report.version.min(version);
        Some(report)
    }

    /// Starts the reports of the author's domain, and of those in whose name the author writes. `signer` is
    /// the domain in From.
    fn add_senders(&mut self, directory: &Directory, author: AccountId, signer: Option<DomainId>) {
        let Some(account) = directory.account(author) else { return };
        let sender = match &self.incoming.envelope.reverse_path {
            ReversePath::Address(address) => Some(address),
            ReversePath::Null => None,
        };
        let of_sender = sender.and_then(|from| Some(directory.proven_domain(&from.domain)?.id));
        // A list server submits the posts of other customers under their From.
        let signer =
            signer.filter(|id| directory.customer_of_domain(*id) == directory.customer_of_account(author));
        for domain in BTreeSet::from_iter([account.domain, of_sender, signer].into_iter().flatten()) {
            if covers(directory, domain, Some(author))
                && let Some(report) = self.report(directory, domain, None)
            {
                report.is_sent = true;
                report.holders.insert(Some(author));
                let is_deputy = sender.is_some_and(|from| !directory.owns(author, from));
                report.deputy = directory.primary_address(account).filter(|_| is_deputy);
                self.senders.push(domain);
            }
        }
    }

    /// Whether `addressee`, the account behind the envelope recipient, has forwarded the message to a
    /// destination. A group expands it instead.
    fn has_forwarded(&mut self, directory: &Directory, addressee: AccountId, to: Destination<'_>) -> bool {
        if directory.account(addressee).is_none_or(|account| account.services.group) {
            return false;
        }
        if to.holder.account.is_some() {
            return true;
        }
        // An alias with one account can itself name addresses of other customers.
        let Some(owner) = to.owner else { return false };
        let Some(written) = self.written(owner) else { return false };
        *self.is_owned.entry(owner).or_insert_with(|| directory.owns(addressee, written))
    }

    /// Adds a destination to the reports that may name it.
    fn add(&mut self, directory: &Directory, to: Destination<'_>) {
        let account = to.holder.account.and_then(|id| directory.account(id));
        let Some(home) = account.map_or(to.holder.domain, |account| account.domain) else { return };
        let written = to.owner.and_then(|owner| self.written(owner));
        let written_in = written.and_then(|address| Some(directory.receiving_domain(&address.domain)?.id));
        let addressee = to.owner.and_then(|owner| self.addressees.get(&owner).copied());
        let candidates = [Some(home), written_in].into_iter().flatten().chain(self.senders.clone());
        for domain in candidates {
            let is_own = |other| directory.customer_of_domain(other) == directory.customer_of_domain(domain);
            if !covers(directory, domain, to.holder.account) || !is_own(home) {
                continue;
            }
            let is_shown = written_in.is_some_and(is_own) && covers(directory, domain, addressee);
            let address = to.address.cloned().or_else(|| directory.primary_address(account?));
            let Some(address) = address.filter(|_| is_shown || domain == home) else { continue };
            let passer = addressee.filter(|id| to.address.is_some() || Some(*id) != to.holder.account);
            let is_forwarded = passer.is_some_and(|id| self.has_forwarded(directory, id, to));
            let received = to.holder.account.and_then(|id| self.plan.edits.received_by(id));
            let owners = to.owner.map_or_else(|| self.wanted(), |owner| vec![owner]);
            let Some(report) = self.report(directory, domain, received.filter(|_| !is_shown)) else {
                continue;
            };
            let written = written.filter(|_| is_shown).cloned();
            report.lines.insert(Line { address, written, is_forwarded, is_added: to.is_added });
            report.owners.extend(owners);
            report.holders.insert(to.holder.account);
            report.holders.extend(passer.filter(|_| is_shown).map(Some));
            self.shown.extend(to.owner.filter(|_| is_shown).map(|owner| (domain, owner)));
        }
    }

    /// Adds an envelope recipient as it was written to the reports that must show it, and do not yet.
    fn add_written(&mut self, directory: &Directory, owner: usize) {
        let written = self.written(owner);
        // Only the old server knows where such an address leads.
        let relayed = written.filter(|address| self.plan.relayed.contains(*address));
        let relayed_by = relayed.and_then(|address| Some(directory.domain_named(&address.domain)?.id));
        for domain in self.senders.clone().into_iter().chain(relayed_by) {
            let is_shown = self.shown.contains(&(domain, owner));
            let Some(report) = self.report(directory, domain, None) else { continue };
            report.owners.insert(owner);
            if let Some(address) = written.filter(|_| !is_shown) {
                let written = Some(address.clone());
                report.lines.insert(Line {
                    address: address.clone(),
                    written,
                    is_forwarded: false,
                    is_added: false,
                });
            }
        }
    }
}

/// Lists the destinations of the recipients that have not failed.
fn destinations(plan: &Plan) -> Vec<Destination<'_>> {
    let mut all = Vec::new();
    for mailbox in plan.mailboxes.values().flatten().filter(|mailbox| mailbox.filing.copy == 0) {
        let owners = mailbox.owners.iter();
        all.extend(owners.map(|owner| Destination::mailbox(mailbox.account, Some(*owner), mailbox.is_bcc)));
    }
    // An owner's script must not keep mail from the journal.
    all.extend(
        plan.discarded.iter().map(|(owner, account)| Destination::mailbox(*account, Some(*owner), false)),
    );
    for (new, _) in &plan.outside {
        let address = Some(&new.address);
        let is_added = plan.remote_bcc.contains(&new.address);
        for (holder, owners) in plan.named_by.get(&new.address).into_iter().flatten() {
            let holder = *holder;
            all.extend(owners.iter().map(|owner| Destination {
                address,
                holder,
                owner: Some(*owner),
                is_added,
            }));
        }
    }
    if plan.reaches_other_customer() {
        let owner = plan.foreign_owners.first().copied().filter(|_| plan.foreign_owners.len() == 1);
        for (address, holder) in plan.hops.foreign() {
            all.push(Destination { address: Some(address), holder, owner, is_added: false });
        }
    }
    all.retain(|to| to.owner.is_none_or(|owner| plan.is_wanted(&[owner])));
    all
}

impl Acceptor {
    /// Returns the reports that a complete plan needs.
    pub(super) async fn plan_reports(
        &self,
        incoming: &Incoming,
        addressees: &[(usize, AccountId)],
        plan: &Plan,
    ) -> Vec<Report> {
        let mut collector = Collector {
            incoming,
            plan,
            addressees: addressees.iter().copied().collect(),
            is_owned: HashMap::new(),
            reports: BTreeMap::new(),
            senders: Vec::new(),
            shown: BTreeSet::new(),
        };
        // The sender's journal got a requeued message when it was submitted.
        let is_new = !matches!(incoming.source, Source::Requeued { .. });
        if let Some(author) = incoming.author().account().filter(|_| is_new) {
            let signer = incoming.submitter.and_then(|_| self.signer(&incoming.body, None));
            collector.add_senders(&self.directory().read(), author, signer);
        }
        for destination in destinations(plan) {
            pace().await;
            collector.add(&self.directory().read(), destination);
        }
        for owner in collector.wanted() {
            pace().await;
            collector.add_written(&self.directory().read(), owner);
        }
        // A message can pass through an account of a domain without beginning or ending there.
        for account in plan.hops.passers() {
            pace().await;
            let directory = self.directory().read();
            let home = directory.account(account).and_then(|account| account.domain);
            if home.is_some_and(|home| !collector.reports.contains_key(&home)) {
                collector.add(&directory, Destination::mailbox(account, None, false));
            }
        }
        collector.reports.into_values().filter(|report| !report.owners.is_empty()).collect()
    }
}
