//! Expands an address to its recipients, through domain aliases, aliases, groups, forwards,
//! catch-alls and finally Bcc lists.
//!
//! Expansion is a depth-first search that visits each account and alias once. It always terminates,
//! and a loop loses no mail: the back edge is skipped and reported in [`Targets::loops`]. The
//! limits are [`DEPTH_MAX`], [`STEPS_MAX`] and [`TARGETS_MAX`].
//!
//! An account keeps the mail if its forward and group reach nobody, or have a paused destination. Mail to
//! `postmaster` that would be refused goes to the mailbox of the domain's administrator (RFC 5321 §4.5.1).
//!
//! An address is deferred if all of its recipients are suspended. Beside another recipient, suspended ones
//! are targets too, because the sender will not retry.
//!
//! The same search over an [`Overlay`] detects a loop before a change is saved.

mod destinations;
pub(crate) mod explain;
pub(crate) mod foreign;
mod members;
mod old_server;
mod owners;
mod remarks;
pub(crate) mod restricted;
mod targets;
mod width;

use crate::lists::gate::{Gate, Poster};
use crate::lookup::folds_to;
use crate::model::{Account, Alias, AliasId, CatchAll, Destination, HostedDomain, Pass};
use crate::refusal::Refusal;
use crate::store::indexes::LocalPartEntry;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, ShardId};
use foreign::Foreign;
use restricted::Restricted;
use std::collections::HashSet;

/// The deepest nesting of aliases and accounts.
pub const DEPTH_MAX: usize = 32;
/// The most edges that one resolution follows.
pub const STEPS_MAX: usize = 100_000;
/// The most mailboxes and external addresses in one resolution.
pub const TARGETS_MAX: usize = 10_000;
/// The most dead ends, paused accounts and loops that are kept for the log.
const REMARKS_MAX: usize = 16;

/// The result of resolving an address.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "a box would cost each delivery an allocation")]
pub enum Resolution {
    /// The address has at least one recipient.
    Deliver(Targets),
    /// The domain is not hosted here, or is still preparing.
    NotLocal,
    /// No account or alias has the address, and the domain's old server takes such mail.
    OldServer,
    /// The user is unknown (550 5.1.1).
    Unknown,
    /// The address is disabled, or the account accepts no mail (550 5.2.1).
    Disabled,
    /// The domain is suspended (450 4.2.1).
    Suspended,
    /// The alias rejects all mail (550 5.7.1).
    Bounce,
    /// The address expands only to itself (550 5.4.6).
    Loop,
    /// The expansion exceeds a limit (550 5.4.6).
    TooMany,
}

/// The recipients of a message, without duplicates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Targets {
    /// The account that has the resolved address; `None` for an alias.
    pub named: Option<AccountId>,
    /// Local mailboxes.
    pub mailboxes: Vec<MailboxTarget>,
    /// External addresses.
    pub outside: Vec<OutsideTarget>,
    /// The further routes to external addresses that several aliases or accounts name.
    pub repeated: Vec<OutsideTarget>,
    /// Whether the administrator's mailbox takes mail that would be refused, even during a suspension.
    pub is_last_resort: bool,
    /// A few of the undeliverable destinations, each after the list that names it, for the log.
    pub dead_ends: Vec<(Via, String)>,
    /// A few of the accounts that have a paused destination, for the log.
    pub paused: Vec<AccountId>,
    /// A few of the names at which the expansion looped, for the log.
    pub loops: Vec<String>,
    /// The accounts that got the message from another account, each before that account.
    pub passed_by: Vec<(AccountId, AccountId)>,
    /// The forwards and Bcc lists that delivery has left out at a limit, for the log.
    pub limited: Vec<Via>,
    /// The accounts in `mailboxes` that have not moved here. Their forwards are left to the old server.
    pub unmoved: Vec<AccountId>,
    /// Whether the address itself goes to the old server. There are no other targets then.
    pub is_relayed: bool,
    /// Set if a list on the way limits its senders. Mail must then pass [`Directory::for_poster`].
    pub restricted: Option<Box<Restricted>>,
    /// Set if an alias or an account on the way passes the mail to another customer.
    pub foreign: Option<Box<Foreign>>,
}

/// A local recipient.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MailboxTarget {
    /// The recipient's account.
    pub account: AccountId,
    /// The shard that holds the account's mailboxes.
    pub shard: ShardId,
    /// The detail of `user+detail@` (RFC 5233), which may name a folder.
    pub detail: Option<String>,
    /// Whether this is a Bcc recipient. Those never get spam.
    pub is_bcc: bool,
}

/// An external recipient.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutsideTarget {
    /// The address.
    pub address: Address,
    /// The alias or account that sends the message there.
    pub via: Via,
    /// Whether this is a Bcc recipient.
    pub is_bcc: bool,
    /// The last account on the way to the address. [`Targets::passed_by`] gives the earlier ones.
    pub passed_by: Option<AccountId>,
}

/// The feature that sends a message to an external address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Via {
    /// An alias.
    Alias(AliasId),
    /// A group.
    Group(AccountId),
    /// An account's forward.
    Forwarding(AccountId),
    /// The Bcc list of one of the account's addresses.
    Copy(AccountId),
    /// A bounce to an SRS address, which returns to the original sender.
    Srs,
}

/// A vertex of the expansion graph.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Node {
    #[n(0)] Account(#[n(0)] AccountId),
    #[n(1)] Alias(#[n(0)] AliasId),
}

/// The directory as it would be after a pending change to some records.
#[derive(Clone, Copy)]
pub(crate) struct Overlay<'a> {
    pub(crate) directory: &'a Directory,
    pub(crate) account: Option<&'a Account>,
    pub(crate) alias: Option<&'a Alias>,
    pub(crate) domain: Option<&'a HostedDomain>,
    pub(crate) domain_alias: Option<(&'a Domain, DomainId)>,
    /// Treats suspended domains and disabled addresses as enabled, because they may be enabled
    /// later.
    pub(crate) all_on: bool,
    /// Goes on into suspended domains. Delivery lets the copies for their mailboxes wait.
    pub(crate) past_suspension: bool,
    /// Routes by the states of domains and accounts. Rights and checks of changes treat all as live.
    pub(crate) by_state: bool,
    /// The routes that pass nothing to other customers, because they are at a sending limit.
    pub(crate) limited: &'a [Via],
}

/// The name by which an account was reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Name {
    /// The lower-case local part; `None` if reached by username or catch-all.
    local: Option<String>,
    detail: Option<String>,
}

enum Found {
    Node(Node, Name),
    NotLocal,
    OldServer,
    Nobody,
    Disabled,
    Suspended,
}

/// Finds the vertex at which an expansion begins.
type Find<'a> = dyn Fn(&Overlay<'_>) -> Found + 'a;

impl<'a> Overlay<'a> {
    pub(crate) fn plain(directory: &'a Directory) -> Overlay<'a> {
        Overlay {
            directory,
            account: None,
            alias: None,
            domain: None,
            domain_alias: None,
            all_on: false,
            past_suspension: false,
            by_state: false,
            limited: &[],
        }
    }

    /// An overlay for checking a change before it is saved.
    pub(crate) fn saving(directory: &'a Directory) -> Overlay<'a> {
        Overlay { all_on: true, ..Overlay::plain(directory) }
    }

    fn account(&self, id: AccountId) -> Option<&'a Account> {
        match self.account {
            Some(account) if account.id == id => Some(account),
            _ => self.directory.account(id).map(AsRef::as_ref),
        }
    }

    fn alias(&self, id: AliasId) -> Option<&'a Alias> {
        match self.alias {
            Some(alias) if alias.id == id => Some(alias),
            _ => self.directory.alias(id).map(AsRef::as_ref),
        }
    }

    fn domain(&self, id: DomainId) -> Option<&'a HostedDomain> {
        match self.domain {
            Some(domain) if domain.id == id => Some(domain),
            _ => self.directory.domains.get(&id).map(|entry| entry.record.as_ref()),
        }
    }

    fn is_suspended(&self, domain: DomainId) -> bool {
        !self.past_suspension && self.directory.is_suspended(domain)
    }

    fn domain_named(&self, name: &Domain) -> Option<DomainId> {
        match self.domain_alias {
            Some((other, id)) if other == name => Some(id),
            _ => self.directory.names.get(name).copied(),
        }
    }

    fn holder(&self, domain: DomainId, folded: &str) -> LocalPartEntry {
        let entry = self.directory.domains.get(&domain);
        let mut holder = entry.map(|e| self.directory.holder(e.record.id, folded)).unwrap_or_default();
        if let Some(account) = self.account.filter(|a| a.domain == Some(domain)) {
            if account.addresses.iter().any(|a| a.local.folded() == folded) {
                holder.account = Some(account.id);
            } else if holder.account == Some(account.id) {
                holder.account = None;
            }
        }
        if let Some(alias) = self.alias.filter(|a| a.domain == domain && a.local.folded() == folded) {
            holder.alias = Some(alias.id);
        }
        holder
    }

    fn find(&self, address: &Address) -> Found {
        let Some(domain) = self.domain_named(&address.domain).and_then(|id| self.domain(id)) else {
            return Found::NotLocal;
        };
        if self.is_preparing(domain.id) {
            return Found::NotLocal;
        }
        if (self.is_suspended(domain.id) || self.directory.changing.contains(&domain.id)) && !self.all_on {
            return Found::Suspended;
        }
        let folded = address.local.folded();
        let exact = self.held(domain, &folded, None);
        if !matches!(exact, Found::Nobody) {
            return exact;
        }
        if let Some((user, detail)) =
            self.directory.settings.detail_separator.and_then(|sep| address.local.as_str().split_once(sep))
            && !user.is_empty()
        {
            let base = self.held(domain, &user.to_lowercase(), Some(detail));
            if !matches!(base, Found::Nobody) {
                return base;
            }
        }
        if self.by_state
            && self.directory.relays_unknown(domain)
            && !self.directory.is_leaving_old_server(domain.id)
            && !Directory::is_source_routed(&address.local)
        {
            return Found::OldServer;
        }
        match domain.catch_all {
            Some(CatchAll::Account(id)) => Found::Node(Node::Account(id), Name::default()),
            Some(CatchAll::Alias(id)) => Found::Node(Node::Alias(id), Name::default()),
            None => Found::Nobody,
        }
    }

    fn held(&self, domain: &HostedDomain, folded: &str, detail: Option<&str>) -> Found {
        let holder = self.holder(domain.id, folded);
        let detail = detail.filter(|d| !d.is_empty()).map(str::to_owned);
        let name = Name { local: Some(folded.to_owned()), detail };
        match (holder.alias, holder.account) {
            (Some(alias), _) => Found::Node(Node::Alias(alias), name),
            (None, Some(id)) if self.all_on || self.is_enabled(id, folded) => {
                Found::Node(Node::Account(id), name)
            }
            (None, Some(_)) => Found::Disabled,
            (None, None) => Found::Nobody,
        }
    }

    fn is_enabled(&self, account: AccountId, folded: &str) -> bool {
        let addresses = self.account(account).map_or(&[][..], |a| &a.addresses);
        addresses.iter().any(|a| a.enabled && folds_to(&a.local, folded))
    }

    /// The accounts that have the address enabled, with or without its detail.
    fn holders(&self, domain: DomainId, address: &Address) -> impl Iterator<Item = AccountId> {
        let separator = self.directory.settings.detail_separator;
        let user = separator.and_then(|sep| address.local.as_str().split_once(sep)).map(|(user, _)| user);
        let names = [Some(address.local.folded()), user.map(str::to_lowercase)];
        names.into_iter().flatten().filter_map(move |name| {
            let account = self.holder(domain, &name).account?;
            self.is_enabled(account, &name).then_some(account)
        })
    }

    /// The path by which mail to `start` reaches one of `goals`, if there is one.
    pub(crate) fn path(&self, start: Node, goals: &[Node]) -> Result<Option<Vec<Node>>, Refusal> {
        let mut walk = Walk::new(self);
        walk.goals = goals;
        walk.node(start, Name::default()).map_err(|TooMany| Refusal::TooManyTargets)?;
        Ok(walk.goal)
    }

    /// The external addresses that `start` expands to.
    pub(crate) fn outside(&self, start: Node) -> Result<Vec<Address>, Refusal> {
        let mut walk = Walk::new(self);
        walk.node(start, Name::default()).map_err(|TooMany| Refusal::TooManyTargets)?;
        Ok(walk.targets.outside.into_iter().map(|target| target.address).collect())
    }

    /// Whether mail to `start` has any recipient.
    pub(crate) fn delivers(&self, start: Node) -> bool {
        let mut walk = Walk::new(self);
        walk.node(start, Name::default()).is_ok() && !walk.targets.is_empty()
    }

    /// The accounts that `start` lists, directly or through aliases, but not as "everyone". `None` if
    /// the expansion exceeds a limit.
    pub(crate) fn listed_accounts(&self, start: Node) -> Option<Vec<AccountId>> {
        let mut walk = Walk { stop_at_accounts: true, without_everyone: true, ..Walk::new(self) };
        walk.node(start, Name::default()).ok()?;
        Some(walk.targets.mailboxes.iter().map(|target| target.account).collect())
    }

    /// Whether an account's permissions let it pass mail on to a destination.
    fn may_pass(&self, account: &Account, to: &Destination) -> bool {
        self.all_on || self.directory.may_forward_to(account, to)
    }

    /// Refuses if mail to `node` would return to it.
    pub(crate) fn check_loop(&self, node: Node) -> Result<(), Refusal> {
        match self.path(node, &[node])? {
            Some(path) => Err(self.loop_refusal(path)),
            None => Ok(()),
        }
    }

    pub(crate) fn name(&self, node: Node) -> String {
        match node {
            Node::Account(id) => self.account(id).map_or_else(|| id.to_string(), |a| a.username.to_string()),
            Node::Alias(id) => self.alias(id).map_or_else(
                || id.to_string(),
                |alias| match self.domain(alias.domain) {
                    Some(domain) => format!("{}@{}", alias.local, domain.name),
                    None => alias.local.to_string(),
                },
            ),
        }
    }
}

/// The expansion exceeded a limit.
struct TooMany;

struct Walk<'a> {
    overlay: &'a Overlay<'a>,
    goals: &'a [Node],
    goal: Option<Vec<Node>>,
    /// Treats accounts as final recipients, ignoring their groups and forwards.
    stop_at_accounts: bool,
    without_everyone: bool,
    /// Follows groups, but not forwards.
    without_forwards: bool,
    /// Treats the addresses of all customers but this one as external.
    within: Option<CustomerId>,
    /// The first vertex, and the account whose Bcc list is being expanded.
    start: Option<Node>,
    copier: Option<Node>,
    /// Grows whenever an edge ends in a recipient, even a known or a suspended one.
    reached: usize,
    /// The vertices in `done` that have led to no recipient.
    dead: HashSet<Node>,
    path: Vec<Node>,
    done: HashSet<Node>,
    outside: HashSet<Address>,
    /// The accounts, with the local part used, whose Bcc lists are still to be expanded.
    copied: Vec<(AccountId, String)>,
    is_copying: bool,
    steps: usize,
    targets: Targets,
    bounced: bool,
    disabled: bool,
    suspended: bool,
    /// Whether a recipient is in a domain that is only partly written. All of the mail then waits.
    changing: bool,
    /// Judges the sender at the lists that limit theirs.
    gate: Option<Gate<'a>>,
    is_restricted: bool,
    /// The destinations so far that belong to another customer than the list that names them.
    foreign: Vec<OutsideTarget>,
}

impl<'a> Walk<'a> {
    fn new(overlay: &'a Overlay<'a>) -> Walk<'a> {
        Walk {
            overlay,
            goals: &[],
            goal: None,
            stop_at_accounts: false,
            without_everyone: false,
            without_forwards: false,
            within: None,
            start: None,
            copier: None,
            reached: 0,
            dead: HashSet::new(),
            path: Vec::new(),
            done: HashSet::new(),
            outside: HashSet::new(),
            copied: Vec::new(),
            is_copying: false,
            steps: 0,
            targets: Targets::default(),
            bounced: false,
            disabled: false,
            suspended: false,
            changing: false,
            gate: None,
            is_restricted: false,
            foreign: Vec::new(),
        }
    }

    fn destination(&mut self, destination: &'a Destination, via: Via) -> Result<(), TooMany> {
        let directory = self.overlay.directory;
        let is_foreign =
            self.within.is_some() && self.within != directory.customer_of_destination(destination);
        let is_outside = is_foreign || self.overlay.names_strangers_claim(destination, via);
        let found = if is_outside { Found::NotLocal } else { self.overlay.locate(destination) };
        match found {
            // An address of the old server forms no loop through the catch-all.
            Found::Node(_, Name { local: None, .. })
                if !self.goals.is_empty() && directory.may_exist_elsewhere(destination) => {}
            Found::Node(node, name) => return self.pass_on(destination, via, node, name),
            Found::NotLocal | Found::OldServer if !is_foreign || destination.target().is_none() => {
                if let Some(address) = directory.destination_address(destination) {
                    return self.send_out(address, via);
                }
            }
            Found::NotLocal | Found::OldServer | Found::Nobody => {}
            Found::Disabled => self.disabled = true,
            Found::Suspended => {
                self.suspended = true;
                self.reached += 1;
                let address = directory.destination_address(destination);
                self.note_domain(address.and_then(|address| self.overlay.domain_named(&address.domain)));
            }
        }
        self.dead_end(directory.destination_name(destination));
        Ok(())
    }

    fn note_domain(&mut self, domain: Option<DomainId>) {
        self.changing |= domain.is_some_and(|domain| self.overlay.directory.changing.contains(&domain));
    }

    fn send_out(&mut self, address: Address, via: Via) -> Result<(), TooMany> {
        self.reached += 1;
        let is_bcc = self.is_copying;
        let passed_by = self.last_account();
        let target = OutsideTarget { address: address.clone(), via, is_bcc, passed_by };
        if self.outside.insert(address) {
            self.targets.outside.push(target);
        } else if self.targets.repeated.len() < TARGETS_MAX {
            self.targets.repeated.push(target);
        }
        self.within_limits()
    }

    /// The nearest account through which the search has come.
    fn last_account(&self) -> Option<AccountId> {
        self.path.iter().rev().chain(&self.copier).find_map(|node| match node {
            Node::Account(id) => Some(*id),
            Node::Alias(_) => None,
        })
    }

    fn within_limits(&self) -> Result<(), TooMany> {
        let targets = self.targets.mailboxes.len() + self.targets.outside.len();
        if targets > TARGETS_MAX || self.steps > STEPS_MAX { Err(TooMany) } else { Ok(()) }
    }

    fn node(&mut self, node: Node, name: Name) -> Result<(), TooMany> {
        self.steps += 1;
        self.within_limits()?;
        if !self.path.is_empty() && self.goal.is_none() && self.goals.contains(&node) {
            let mut path = self.path.clone();
            path.push(node);
            self.goal = Some(path);
        }
        if self.path.contains(&node) {
            if self.targets.loops.len() < REMARKS_MAX {
                self.targets.loops.push(self.overlay.name(node));
            }
            return Ok(());
        }
        if self.done.contains(&node) {
            self.reached += usize::from(!self.dead.contains(&node));
            return Ok(());
        }
        if self.path.len() >= DEPTH_MAX {
            return Err(TooMany);
        }
        if let (Node::Account(id), Some(before)) = (node, self.last_account()) {
            self.targets.passed_by.push((id, before));
        }
        self.path.push(node);
        let reached = self.reached;
        let expanded = match node {
            Node::Account(id) => self.account(id, name),
            Node::Alias(id) => self.alias(id, name),
        };
        self.path.pop();
        self.done.insert(node);
        if self.reached == reached {
            self.dead.insert(node);
        }
        expanded
    }

    fn alias(&mut self, id: AliasId, name: Name) -> Result<(), TooMany> {
        let Some(alias) = self.overlay.alias(id) else { return Ok(()) };
        if !self.admits(Node::Alias(id), alias.options.writers) {
            return Ok(());
        }
        if alias.options.bounce {
            self.bounced = true;
            return Ok(());
        }
        if let Some(account) = self.overlay.unmoved_namesake(alias) {
            return self.node(Node::Account(account), name);
        }
        for destination in &alias.destinations {
            match self.overlay.all_on || self.overlay.directory.alias_may_reach(alias.domain, destination) {
                true => self.destination(destination, Via::Alias(id))?,
                false => self.dead_end(self.overlay.directory.destination_name(destination)),
            }
        }
        if alias.options.deliver_locally
            && let Some(account) = self.overlay.holder(alias.domain, &alias.local.folded()).account
        {
            self.node(Node::Account(account), name)?;
        }
        if alias.options.everyone && !self.without_everyone {
            self.everyone(alias.domain)?;
        }
        Ok(())
    }

    /// Expands to the persons of the domain.
    fn everyone(&mut self, domain: DomainId) -> Result<(), TooMany> {
        let Some(entry) = self.overlay.directory.domains.get(&domain) else { return Ok(()) };
        for id in &entry.accounts {
            if self.overlay.account(*id).is_some_and(|account| account.counts_as_everyone()) {
                self.node(Node::Account(*id), Name::default())?;
            }
        }
        Ok(())
    }

    /// Expands Bcc lists. This comes last, so that a direct recipient is never demoted to a Bcc
    /// recipient. Mutual Bcc lists are not a loop.
    fn bcc(&mut self) -> Result<(), TooMany> {
        self.is_copying = true;
        while let Some((id, local)) = self.copied.pop() {
            self.copier = Some(Node::Account(id));
            let bcc = self.overlay.directory.user_rules(id).and_then(|user_rules| user_rules.bcc.get(&local));
            let Some(from) = self.overlay.account(id) else { continue };
            for destination in bcc.into_iter().flatten() {
                if self.overlay.may_pass(from, destination) && !self.skips_paused(from, destination) {
                    self.destination(destination, Via::Copy(id))?;
                }
            }
        }
        Ok(())
    }

    /// Expands an address and its Bcc lists. If those exceed a limit, the message is delivered
    /// without them.
    fn whole(&mut self, node: Node, name: Name) -> Resolution {
        self.start = Some(node);
        let walked = self.node(node, name);
        if walked.is_ok() && self.bcc().is_err() {
            self.targets.without_bcc();
            self.foreign.retain(|target| !target.is_bcc);
        }
        self.finish(walked)
    }

    fn account(&mut self, id: AccountId, name: Name) -> Result<(), TooMany> {
        let Some(account) = self.overlay.account(id) else { return Ok(()) };
        if !self.admits(Node::Account(id), self.overlay.directory.writers_of(account)) {
            return Ok(());
        }
        let Some(shard) = account.shard else {
            self.dead_end(account.username.to_string());
            return Ok(());
        };
        self.note_domain(account.domain);
        let domain = account.domain.and_then(|domain| self.overlay.domain(domain));
        if domain.is_none_or(|domain| self.overlay.is_suspended(domain.id)) && !self.overlay.all_on {
            self.reached += 1;
            self.suspended = true;
            self.dead_end(account.username.to_string());
            return Ok(());
        }
        if self.overlay.is_unmoved(account) {
            self.reached += 1;
            self.targets.unmoved.push(id);
            let detail = name.detail;
            let is_bcc = self.is_copying;
            self.targets.mailboxes.push(MailboxTarget { account: id, shard, detail, is_bcc });
            return self.within_limits();
        }
        let reached = self.reached;
        let has_bcc = self.overlay.directory.user_rules(id).is_some_and(|rules| !rules.bcc.is_empty());
        let may_copy = has_bcc && account.services.forward && !self.stop_at_accounts;
        let mut has_paused = false;
        if !self.stop_at_accounts {
            let without_forwards = self.without_forwards;
            let is_followed = |pass: &Pass| !(without_forwards && matches!(pass, Pass::Forwarding));
            for (destination, pass) in account.passes_to().filter(|(_, pass)| is_followed(pass)) {
                if !self.overlay.may_pass(account, destination) {
                    self.dead_end(self.overlay.directory.destination_name(destination));
                    continue;
                }
                if self.skips_paused(account, destination) {
                    has_paused = true;
                    continue;
                }
                let via = match pass {
                    Pass::Group => Via::Group(id),
                    Pass::Forwarding => Via::Forwarding(id),
                };
                self.destination(destination, via)?;
            }
        }
        // Mail that none of the destinations may or can receive stays in the mailbox. A pause must
        // lose no mail, so it stores even for an account whose mailbox is switched off.
        let passed = self.reached > reached;
        let keeps = account.keeps() || has_paused || (account.services.mailbox && !passed);
        if may_copy && (keeps || account.passes_to().any(|(to, _)| self.overlay.may_pass(account, to))) {
            self.copied.extend(name.local.clone().map(|local| (id, local)));
        }
        if keeps || self.stop_at_accounts {
            self.reached += 1;
            let detail = name.detail;
            let is_bcc = self.is_copying;
            self.targets.mailboxes.push(MailboxTarget { account: id, shard, detail, is_bcc });
        } else if !passed {
            self.disabled |= self.targets.loops.is_empty();
            self.dead_end(account.username.to_string());
        }
        self.within_limits()
    }

    fn finish(&mut self, walked: Result<(), TooMany>) -> Resolution {
        match walked {
            Err(TooMany) => Resolution::TooMany,
            Ok(()) if self.changing => Resolution::Suspended,
            Ok(()) if !(self.targets.mailboxes.is_empty() && self.targets.outside.is_empty()) => {
                Resolution::Deliver(std::mem::take(&mut self.targets))
            }
            Ok(()) if self.bounced => Resolution::Bounce,
            Ok(()) if self.suspended => Resolution::Suspended,
            Ok(()) if self.disabled => Resolution::Disabled,
            Ok(()) if !self.targets.loops.is_empty() => Resolution::Loop,
            Ok(()) => Resolution::Unknown,
        }
    }
}

impl Directory {
    /// Expands an address to its recipients.
    pub fn resolve(&self, address: &Address) -> Resolution {
        let resolution = self.expand(address);
        self.last_resort(address, &resolution).map_or(resolution, Resolution::Deliver)
    }

    /// Expands the address of a redirect, whose sender will not retry, to suspended recipients too.
    pub fn resolve_redirect(&self, address: &Address) -> Resolution {
        match self.resolve(address) {
            Resolution::Suspended => self.expand_past(address, true),
            resolution => resolution,
        }
    }

    fn expand(&self, address: &Address) -> Resolution {
        self.expand_past(address, false)
    }

    fn expand_past(&self, address: &Address, past_suspension: bool) -> Resolution {
        self.expand_found(&|overlay| overlay.find(address), past_suspension)
    }

    fn expand_found(&self, find: &Find<'_>, past_suspension: bool) -> Resolution {
        self.expand_for(find, past_suspension, None)
    }

    fn expand_for(&self, find: &Find<'_>, past_suspension: bool, poster: Option<Poster<'_>>) -> Resolution {
        let overlay = Overlay { past_suspension, by_state: true, ..Overlay::plain(self) };
        self.expand_in(overlay, find, poster)
    }

    fn expand_in(&self, overlay: Overlay<'_>, find: &Find<'_>, poster: Option<Poster<'_>>) -> Resolution {
        let (node, name) = match find(&overlay) {
            Found::OldServer => return Resolution::OldServer,
            Found::NotLocal => return Resolution::NotLocal,
            Found::Nobody => return Resolution::Unknown,
            Found::Disabled => return Resolution::Disabled,
            Found::Suspended => return Resolution::Suspended,
            Found::Node(node, name) => (node, name),
        };
        let mut walk = Walk { gate: poster.map(|poster| Gate::new(self, poster)), ..Walk::new(&overlay) };
        walk.targets.named = if let Node::Account(id) = node { Some(id) } else { None };
        let mut targets = match walk.whole(node, name) {
            Resolution::Deliver(targets) => targets,
            resolution => return resolution,
        };
        if walk.suspended && !overlay.past_suspension {
            return self.expand_in(Overlay { past_suspension: true, ..overlay }, find, poster);
        }
        if walk.is_restricted {
            targets.restricted = Restricted::at(find(&overlay));
        }
        if !walk.foreign.is_empty() {
            targets.foreign = Foreign::at(find(&overlay), walk.foreign);
        }
        Resolution::Deliver(targets)
    }

    /// The domain that receives mail to `postmaster` without a domain.
    pub fn postmaster_domain(&self) -> Option<&HostedDomain> {
        let chosen = self.settings.postmaster_domain.and_then(|id| self.domains.get(&id));
        let all = || chosen.into_iter().chain(self.domains.values()).map(|entry| entry.record.as_ref());
        all()
            .find(|domain| self.receiving_domain(&domain.name).is_some())
            .or_else(|| all().find(|domain| !self.is_claim(domain)))
    }

    /// Expands `postmaster` without a domain (RFC 5321 §4.5.1).
    pub fn resolve_postmaster(&self) -> Resolution {
        let Some(domain) = self.postmaster_domain() else { return Resolution::Unknown };
        let address = Address::parse(&format!("postmaster@{}", domain.name));
        address.map_or(Resolution::Unknown, |address| self.resolve_here(&address))
    }
}
