//! Explains the expansion of an address, step by step, for "test an address".
//!
//! The search visits the same vertices in the same order as delivery does, which a property test
//! checks. It ends after [`ROUTE_STEPS_MAX`] steps.

use super::{DEPTH_MAX, Found, Name, Node, Overlay, Resolution};
use crate::AccountHome;
use crate::lists::Writers;
use crate::lists::gate::{Gate, Poster};
use crate::model::{Account, Alias, Destination, Pass};
use crate::store::tables::Directory;
pub use estafette_model::{RouteMatch, RouteOutcome, RouteReason};
use estafette_types::{AccountId, Address, DomainId};
use std::collections::HashSet;

/// The most steps in one explanation.
pub const ROUTE_STEPS_MAX: usize = 2_000;

/// One vertex in the tree of an expansion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteStep {
    /// The index of the step that leads here, which is an earlier one; `None` for the first.
    pub parent: Option<usize>,
    /// Why the parent leads here.
    pub reason: RouteReason,
    /// The address as the parent names it; for a username, the account's primary address.
    pub address: String,
    /// The address of the alias or account that takes the mail, and how it was chosen, if that
    /// address is another one.
    pub taken_by: Option<(String, RouteMatch)>,
    /// What becomes of the mail here.
    pub outcome: RouteOutcome,
    /// The account, if this step is one.
    pub account: Option<AccountId>,
    /// The hosted domain, unless the address is external.
    pub domain: Option<DomainId>,
    /// Who may write to the alias or group of this step.
    pub writers: Writers,
}

struct Explanation<'a> {
    overlay: Overlay<'a>,
    gate: Option<Gate<'a>>,
    steps: Vec<RouteStep>,
    path: Vec<Node>,
    done: HashSet<Node>,
    outside: HashSet<Address>,
    /// The accounts in whose mailboxes delivery stores the mail.
    stored: HashSet<AccountId>,
    /// The steps whose Bcc lists are still to be expanded, with the account and the local part.
    copied: Vec<(usize, AccountId, String)>,
    truncated: bool,
}

impl Directory {
    /// The steps by which mail to an address reaches its recipients, and whether some are left out.
    /// The mail is that of `poster`, if that is given. `by_state` is false for an address that no
    /// other server takes.
    pub fn explain_for(
        &self,
        address: &Address,
        by_state: bool,
        poster: Option<Poster<'_>>,
    ) -> (Vec<RouteStep>, bool) {
        let find = |overlay: &Overlay<'_>| Overlay { by_state, ..*overlay }.find(address);
        let mut resolution = self.expand_found(&find, false);
        if let Resolution::Deliver(targets) = &resolution
            && let Some((start, poster)) = targets.restricted.as_deref().zip(poster)
        {
            resolution = self.expand_restricted(start, poster).unwrap_or(Resolution::Unknown);
        }
        let stored = match &resolution {
            Resolution::Deliver(targets) => targets.mailboxes.iter().map(|target| target.account).collect(),
            _ => HashSet::new(),
        };
        let mut walk = Explanation {
            stored,
            gate: poster.map(|poster| Gate::new(self, poster)),
            overlay: Overlay {
                past_suspension: matches!(resolution, Resolution::Deliver(_)),
                by_state: true,
                ..Overlay::plain(self)
            },
            steps: Vec::new(),
            path: Vec::new(),
            done: HashSet::new(),
            outside: HashSet::new(),
            copied: Vec::new(),
            truncated: false,
        };
        walk.address(None, RouteReason::Tested, address, find(&walk.overlay));
        while let Some((step, id, local)) = walk.copied.pop() {
            let Some(account) = self.account(id) else { continue };
            for to in self.user_rules(id).and_then(|rules| rules.bcc.get(&local)).into_iter().flatten() {
                walk.pass_on(step, RouteReason::Bcc, account, to);
            }
        }
        if let Some(id) = self.last_resort(address, &resolution).and_then(|targets| targets.sole())
            && let Some(step) = walk.push(Some(0), RouteReason::Alias, walk.address_of(Node::Account(id)))
        {
            let domain = self.account(id).and_then(|account| account.domain);
            walk.update(step, |step| {
                step.outcome = RouteOutcome::Mailbox;
                step.account = Some(id);
                step.domain = domain;
            });
        }
        (walk.steps, walk.truncated)
    }
}

impl<'a> Explanation<'a> {
    /// Adds a step, unless a limit is reached.
    fn push(&mut self, parent: Option<usize>, reason: RouteReason, address: String) -> Option<usize> {
        if self.steps.len() >= ROUTE_STEPS_MAX || self.path.len() > DEPTH_MAX {
            self.truncated = true;
            return None;
        }
        let outcome = RouteOutcome::Passed;
        self.steps.push(RouteStep {
            parent,
            reason,
            address,
            taken_by: None,
            outcome,
            account: None,
            domain: None,
            writers: Writers::Anyone,
        });
        Some(self.steps.len() - 1)
    }

    fn update(&mut self, step: usize, update: impl FnOnce(&mut RouteStep)) {
        if let Some(step) = self.steps.get_mut(step) {
            update(step);
        }
    }

    /// Follows a destination of an account, unless delivery would skip it. Returns whether it has.
    fn pass_on(&mut self, parent: usize, reason: RouteReason, from: &Account, to: &'a Destination) -> bool {
        let directory = self.overlay.directory;
        if !directory.may_forward_to(from, to) {
            self.skip(parent, reason, to, RouteOutcome::NotPermitted);
            return false;
        }
        if directory.is_paused(from, to) {
            self.skip(parent, reason, to, RouteOutcome::Paused);
            return false;
        }
        self.destination(parent, reason, to);
        true
    }

    /// Adds a step for a destination that gets no mail.
    fn skip(&mut self, parent: usize, reason: RouteReason, to: &Destination, outcome: RouteOutcome) {
        if let Some(step) = self.push(Some(parent), reason, self.overlay.directory.destination_name(to)) {
            self.update(step, |step| step.outcome = outcome);
        }
    }

    fn destination(&mut self, parent: usize, reason: RouteReason, to: &'a Destination) {
        match to {
            Destination::Account(id) | Destination::Successor(id, _) => {
                match (self.overlay.locate(to), self.overlay.directory.destination_address(to)) {
                    (found @ (Found::NotLocal | Found::Nobody), Some(address)) => {
                        self.address(Some(parent), reason, &address, found);
                    }
                    _ => self.by_username(parent, reason, *id, Name::default()),
                }
            }
            Destination::Address(address) => {
                self.address(Some(parent), reason, address, self.overlay.locate(to))
            }
            Destination::ForeignSuccessor(address, _) => {
                self.address(Some(parent), reason, address, self.overlay.locate(to))
            }
            Destination::Bound(binding) => {
                let present = self.overlay.directory.bound_address(binding);
                self.address(
                    Some(parent),
                    reason,
                    present.as_ref().unwrap_or(&binding.address),
                    self.overlay.locate(to),
                );
            }
        }
    }

    fn by_username(&mut self, parent: usize, reason: RouteReason, id: AccountId, name: Name) {
        let node = Node::Account(id);
        if let Some(step) = self.push(Some(parent), reason, self.address_of(node)) {
            self.node(step, node, name);
        }
    }

    fn address_of(&self, node: Node) -> String {
        let account = match node {
            Node::Account(id) => self.overlay.account(id),
            Node::Alias(_) => None,
        };
        let primary = account.and_then(|account| self.overlay.directory.primary_address(account));
        primary.map_or_else(|| self.overlay.name(node), |address| address.to_string())
    }

    fn address(&mut self, parent: Option<usize>, reason: RouteReason, address: &Address, found: Found) {
        let Some(step) = self.push(parent, reason, address.to_string()) else { return };
        let domain = self.overlay.directory.receiving_domain(&address.domain).map(|domain| domain.id);
        self.update(step, |step| step.domain = domain);
        let outcome = match found {
            Found::Node(node, name) => {
                let own = self.address_of(node);
                let how = match &name.local {
                    None => RouteMatch::CatchAll,
                    Some(local) if *local != address.local.folded() => RouteMatch::Subaddress,
                    Some(_) => RouteMatch::OtherAddress,
                };
                if own.to_lowercase() != address.to_string().to_lowercase() {
                    self.update(step, |step| step.taken_by = Some((own, how)));
                }
                return self.node(step, node, name);
            }
            Found::NotLocal if self.outside.insert(address.clone()) => RouteOutcome::Outside,
            Found::OldServer if self.outside.insert(address.clone()) => RouteOutcome::OldServer,
            Found::NotLocal | Found::OldServer => RouteOutcome::Duplicate,
            Found::Nobody => RouteOutcome::Unknown,
            Found::Disabled => RouteOutcome::Disabled,
            Found::Suspended => RouteOutcome::Suspended,
        };
        self.update(step, |step| step.outcome = outcome);
    }

    fn node(&mut self, step: usize, node: Node, name: Name) {
        let (account, alias) = match node {
            Node::Account(id) => (self.overlay.account(id), None),
            Node::Alias(id) => (None, self.overlay.alias(id)),
        };
        let domain = account.and_then(|account| account.domain).or(alias.map(|alias| alias.domain));
        self.update(step, |step| {
            step.account = account.map(|account| account.id);
            step.domain = domain;
        });
        let of_group = account.map(|account| self.overlay.directory.writers_of(account));
        let writers = alias.map(|alias| alias.options.writers).or(of_group).unwrap_or_default();
        self.update(step, |step| step.writers = writers);
        let outcome = if self.gate.as_mut().is_some_and(|gate| !gate.admits(node, writers)) {
            RouteOutcome::Restricted
        } else if self.path.contains(&node) {
            RouteOutcome::Loop
        } else if !self.done.insert(node) {
            RouteOutcome::Duplicate
        } else {
            self.path.push(node);
            let outcome = match (account, alias) {
                (Some(account), _) => self.account(step, account, name),
                (None, Some(alias)) => self.alias(step, alias, name),
                (None, None) => RouteOutcome::Unknown,
            };
            self.path.pop();
            outcome
        };
        self.update(step, |step| step.outcome = outcome);
    }

    fn alias(&mut self, step: usize, alias: &'a Alias, name: Name) -> RouteOutcome {
        if alias.options.bounce {
            return RouteOutcome::Rejected;
        }
        if let Some(id) = self.overlay.unmoved_namesake(alias) {
            self.by_username(step, RouteReason::SameName, id, name);
            return RouteOutcome::Passed;
        }
        for to in &alias.destinations {
            if self.overlay.directory.alias_may_reach(alias.domain, to) {
                self.destination(step, RouteReason::Alias, to);
            } else {
                self.skip(step, RouteReason::Alias, to, RouteOutcome::NotPermitted);
            }
        }
        if alias.options.deliver_locally
            && let Some(id) = self.overlay.holder(alias.domain, &alias.local.folded()).account
        {
            self.by_username(step, RouteReason::SameName, id, name);
        }
        let entry = self.overlay.directory.domains.get(&alias.domain).filter(|_| alias.options.everyone);
        for id in entry.into_iter().flat_map(|entry| &entry.accounts) {
            if self.truncated {
                break;
            }
            if self.overlay.account(*id).is_some_and(|account| account.counts_as_everyone()) {
                self.by_username(step, RouteReason::Everyone, *id, Name::default());
            }
        }
        RouteOutcome::Passed
    }

    fn account(&mut self, step: usize, account: &'a Account, name: Name) -> RouteOutcome {
        if account
            .domain
            .and_then(|id| self.overlay.domain(id))
            .is_none_or(|domain| self.overlay.is_suspended(domain.id))
        {
            return RouteOutcome::Suspended;
        }
        match self.overlay.directory.account_home(account) {
            AccountHome::Here => {}
            AccountHome::Old => return RouteOutcome::OldServer,
            AccountHome::Wait => return RouteOutcome::Switching,
        }
        let mut passed = false;
        for (to, pass) in account.passes_to() {
            let reason = match pass {
                Pass::Group => RouteReason::Group,
                Pass::Forwarding => RouteReason::Forward,
            };
            passed |= self.pass_on(step, reason, account, to);
        }
        let keeps = account.keeps() || self.stored.contains(&account.id);
        if account.services.forward && (passed || keeps) {
            self.copied.extend(name.local.map(|local| (step, account.id, local)));
        }
        match (keeps, passed) {
            (true, _) => RouteOutcome::Mailbox,
            (false, true) => RouteOutcome::Passed,
            (false, false) => RouteOutcome::Disabled,
        }
    }
}
