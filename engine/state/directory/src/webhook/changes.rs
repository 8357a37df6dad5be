//! Derives the events of a command from its writes, so that no kind of command can omit them.
//!
//! The accounts and aliases that go or return with their domain have no events of their own.

use super::{Event, EventObject, WebhookEventType as Type};
use crate::customer::Customer;
use crate::decide::{Write, at};
use crate::ldap::LdapLink;
use crate::model::{Account, Alias, AliasId, HostedDomain, Plan, PlanId};
use crate::policy::sending::SendingHold;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The most events of one command. Only the aliases that lose a deleted account can be more.
const EVENTS_MAX: usize = 5_000;

/// The last state that a command gives to each object; `None` if it removes the object.
type Written<'a, K, V> = BTreeMap<K, Option<&'a V>>;

/// The writes of a command, and the directory before them.
pub(super) struct Changes<'a> {
    before: &'a Directory,
    plans: Written<'a, PlanId, Plan>,
    customers: Written<'a, CustomerId, Customer>,
    domains: Written<'a, DomainId, HostedDomain>,
    accounts: Written<'a, AccountId, Account>,
    aliases: Written<'a, AliasId, Alias>,
    holds: Written<'a, AccountId, SendingHold>,
    links: Written<'a, AccountId, LdapLink>,
    /// The domains that gain or lose a domain alias.
    realiased: BTreeSet<DomainId>,
    /// The reseller that the command gives to each customer.
    resellers: BTreeMap<CustomerId, Option<AccountId>>,
    erased: Vec<Owner>,
}

impl Directory {
    /// The events of pending writes to which some webhook subscribes.
    pub(crate) fn events_of(&self, writes: &[Write]) -> Vec<Event> {
        if self.webhooks.is_empty() {
            return Vec::new();
        }
        let changes = Changes::new(self, writes);
        let plans = changes.plans.iter().filter_map(|(id, new)| changes.of_plan(*id, *new));
        let customers = changes.customers.iter().flat_map(|(id, new)| changes.of_customer(*id, *new));
        let resold = changes.resellers.iter().filter_map(|(id, new)| changes.of_resale(*id, *new));
        let domains = changes.domains.iter().flat_map(|(id, new)| changes.of_domain(*id, *new));
        let realiased = changes.realiased.iter().filter_map(|id| changes.of_domain_aliases(*id));
        let accounts = changes.accounts.iter().flat_map(|(id, new)| changes.of_account(*id, *new));
        let holds = changes.holds.iter().filter_map(|(id, new)| changes.of_hold(*id, *new));
        let erased = changes.erased.iter().filter_map(|subject| changes.of_erasure(*subject));
        let aliases = changes.aliases.iter().filter_map(|(id, new)| changes.of_alias(*id, *new));
        let all = plans.chain(customers).chain(resold).chain(domains).chain(realiased).chain(accounts);
        let is_subscribed = |event: &Event| self.webhooks().any(|webhook| webhook.subscribes_to(event.kind));
        all.chain(holds).chain(erased).chain(aliases).filter(is_subscribed).take(EVENTS_MAX).collect()
    }

    /// Gives events the resellers that their customers have after the writes. A customer that is gone
    /// keeps the one that it had.
    pub(crate) fn with_resellers(&self, mut events: Vec<Event>) -> Vec<Event> {
        for event in &mut events {
            if let Some(customer) = event.customer.as_ref().and_then(|one| self.customer(CustomerId(one.id)))
            {
                event.reseller = self.reseller_of(customer.id);
            }
        }
        events
    }
}

fn object(id: u64, name: &str) -> Option<EventObject> {
    Some(EventObject { id, name: name.to_owned() })
}

/// The event of an update, unless none of the properties has changed.
fn updated(event: Event, properties: &[(&str, bool)]) -> Option<Event> {
    let changed = properties.iter().filter(|(_, differs)| *differs).map(|(name, _)| (*name).to_owned());
    Some(Event { changed: changed.collect(), ..event }).filter(|event| !event.changed.is_empty())
}

/// The type of the event of a switch that was turned on or off.
fn switched(old: bool, new: bool, on: Type, off: Type) -> Option<Type> {
    (old != new).then_some(if new { on } else { off })
}

impl<'a> Changes<'a> {
    pub(super) fn new(before: &'a Directory, writes: &'a [Write]) -> Changes<'a> {
        let mut all = Changes {
            before,
            plans: BTreeMap::new(),
            customers: BTreeMap::new(),
            domains: BTreeMap::new(),
            accounts: BTreeMap::new(),
            aliases: BTreeMap::new(),
            holds: BTreeMap::new(),
            links: BTreeMap::new(),
            realiased: BTreeSet::new(),
            resellers: BTreeMap::new(),
            erased: Vec::new(),
        };
        for write in writes {
            match write {
                Write::Put(Record::Plan(id, new)) => _ = all.plans.insert(*id, Some(new)),
                Write::Put(Record::Customer(id, new)) => _ = all.customers.insert(*id, Some(new)),
                Write::Put(Record::Domain(id, new)) => _ = all.domains.insert(*id, Some(new)),
                Write::Put(Record::Account(id, new)) => _ = all.accounts.insert(*id, Some(new)),
                Write::Put(Record::Alias(id, new)) => _ = all.aliases.insert(*id, Some(new)),
                Write::Put(Record::AccountSending(id, new)) => _ = all.holds.insert(*id, new.hold.as_ref()),
                Write::Put(Record::LdapLink(id, new)) => _ = all.links.insert(*id, Some(new)),
                Write::Put(Record::DomainAlias(_, id)) => _ = all.realiased.insert(*id),
                Write::Put(Record::Resale(id, new)) => _ = all.resellers.insert(*id, Some(new.reseller)),
                Write::Put(Record::Erasure(id, _)) if before.erasure(*id).is_none() => all.erased.push(*id),
                Write::Remove(RecordName::Plan(id)) => _ = all.plans.insert(*id, None),
                Write::Remove(RecordName::Customer(id)) => _ = all.customers.insert(*id, None),
                Write::Remove(RecordName::Domain(id)) => _ = all.domains.insert(*id, None),
                Write::Remove(RecordName::Account(id)) => _ = all.accounts.insert(*id, None),
                Write::Remove(RecordName::Alias(id)) => _ = all.aliases.insert(*id, None),
                Write::Remove(RecordName::AccountSending(id)) => _ = all.holds.insert(*id, None),
                Write::Remove(RecordName::LdapLink(id)) => _ = all.links.insert(*id, None),
                Write::Remove(RecordName::Resale(id)) => _ = all.resellers.insert(*id, None),
                Write::Remove(RecordName::DomainAlias(name)) => all.realiased.extend(before.names.get(name)),
                _ => {}
            }
        }
        all
    }

    /// The latest state of a domain, which may be deleted.
    fn domain(&self, id: DomainId) -> Option<&'a HostedDomain> {
        let before = self.before;
        let old = || before.domain(id).map(|one| &**one).or_else(|| Some(&before.deleted_domain(id)?.domain));
        self.domains.get(&id).copied().flatten().or_else(old)
    }

    /// Whether the command deletes or restores a domain.
    fn goes_or_returns(&self, id: DomainId) -> bool {
        self.domains.get(&id).is_some_and(|new| new.is_none() || self.before.deleted_domain(id).is_some())
    }

    fn about_customer(&self, kind: Type, id: CustomerId) -> Event {
        let customer = self.customers.get(&id).copied().flatten().or_else(|| self.before.customer(id));
        let plan = customer.and_then(|one| {
            self.plans.get(&one.plan).copied().flatten().or_else(|| self.before.plan(one.plan))
        });
        Event {
            reseller: self.before.reseller_of(id),
            customer: object(id.0, customer.map_or("", |one| one.name.as_str())),
            plan: plan.and_then(|plan| object(plan.id.0.into(), &plan.fields.name)),
            ..Event::new(kind)
        }
    }

    fn about_domain(&self, kind: Type, domain: &HostedDomain) -> Event {
        Event {
            domain: object(domain.id.0, domain.name.as_str()),
            ..self.about_customer(kind, domain.customer)
        }
    }

    pub(super) fn about_account(&self, kind: Type, account: &Account) -> Event {
        let domain = account.domain.and_then(|id| self.domain(id));
        Event {
            account: object(account.id.0, account.username.as_str()),
            address: account.addresses.first().zip(domain).map(|(first, domain)| at(&first.local, domain)),
            quota_bytes: account.quota_bytes,
            ..domain.map_or_else(|| Event::new(kind), |domain| self.about_domain(kind, domain))
        }
    }

    fn of_plan(&self, id: PlanId, new: Option<&Plan>) -> Option<Event> {
        let (kind, plan) = match (self.before.plan(id), new) {
            (None, new) => (Type::PlanCreated, new?),
            (Some(old), None) => (Type::PlanDeleted, old),
            (Some(old), Some(new)) => (Type::PlanUpdated, Some(new).filter(|new| *new != old)?),
        };
        Some(Event { plan: object(id.0.into(), &plan.fields.name), ..Event::new(kind) })
    }

    fn of_customer(&self, id: CustomerId, new: Option<&Customer>) -> Vec<Event> {
        let event = |kind| self.about_customer(kind, id);
        let (old, new) = match (self.before.customer(id), new) {
            (None, None) => return Vec::new(),
            (None, Some(_)) => return vec![event(Type::CustomerCreated)],
            (Some(_), None) => return vec![event(Type::CustomerDeleted)],
            (Some(old), Some(new)) => (old, new),
        };
        let properties = [
            ("name", old.name != new.name),
            ("plan", old.plan != new.plan),
            ("extra_storage_bytes", old.extra_storage_bytes != new.extra_storage_bytes),
            ("extra_mailboxes", old.extra_mailboxes != new.extra_mailboxes),
            ("pool", old.pool != new.pool),
        ];
        let full = Type::CustomerStorageFull;
        let available = Type::CustomerStorageAvailable;
        let switches = [
            switched(old.suspended, new.suspended, Type::CustomerSuspended, Type::CustomerResumed),
            switched(old.storage_full, new.storage_full, full, available),
        ];
        let update = updated(event(Type::CustomerUpdated), &properties);
        update.into_iter().chain(switches.into_iter().flatten().map(event)).collect()
    }

    fn of_resale(&self, id: CustomerId, new: Option<AccountId>) -> Option<Event> {
        let stays = self.before.customer(id).is_some() && !matches!(self.customers.get(&id), Some(None));
        let differs = stays && self.before.reseller_of(id) != new;
        updated(self.about_customer(Type::CustomerUpdated, id), &[("reseller", differs)])
    }

    fn of_domain(&self, id: DomainId, new: Option<&HostedDomain>) -> Vec<Event> {
        let (old, new) = match (self.before.domain(id), new) {
            (None, None) => return Vec::new(),
            (None, Some(new)) if self.goes_or_returns(id) => {
                return vec![self.about_domain(Type::DomainRestored, new)];
            }
            (None, Some(new)) => return vec![self.about_domain(Type::DomainCreated, new)],
            (Some(old), None) => return vec![self.about_domain(Type::DomainDeleted, old)],
            (Some(old), Some(new)) => (old, new),
        };
        let properties = [
            ("name", old.name != new.name),
            ("description", old.description != new.description),
            ("contact", old.contact != new.contact),
            ("default_quota_bytes", old.default_quota_bytes != new.default_quota_bytes),
            ("administrator", old.administrator != new.administrator),
            ("catch_all", old.catch_all != new.catch_all),
            ("state", old.state != new.state),
            ("proof", self.before.is_claim(old) != self.before.is_claim(new)),
        ];
        let event = |kind| self.about_domain(kind, new);
        let switch = switched(old.suspended, new.suspended, Type::DomainSuspended, Type::DomainResumed);
        updated(event(Type::DomainUpdated), &properties).into_iter().chain(switch.map(event)).collect()
    }

    fn of_domain_aliases(&self, id: DomainId) -> Option<Event> {
        let domain = self.domain(id).filter(|_| !self.goes_or_returns(id))?;
        updated(self.about_domain(Type::DomainUpdated, domain), &[("aliases", true)])
    }

    fn of_account(&self, id: AccountId, new: Option<&Account>) -> Vec<Event> {
        let old = self.before.peek_account(id);
        let home = new.or(old.as_ref()).and_then(|account| account.domain);
        if home.is_some_and(|domain| self.goes_or_returns(domain)) {
            return Vec::new();
        }
        let customer = |account: &Account| Some(self.domain(account.domain?)?.customer);
        let (old, new) = match (old.as_ref(), new) {
            (None, Some(new)) if self.before.deleted_account(id).is_some() => {
                return vec![self.about_account(Type::AccountRestored, new)];
            }
            (Some(old), Some(new)) if customer(old) == customer(new) => (old, new),
            // Neither customer's reseller may learn of the other customer.
            (old, new) => {
                let left = old.map(|old| self.about_account(Type::AccountDeleted, old));
                let came = new.map(|new| self.about_account(Type::AccountCreated, new));
                return left.into_iter().chain(came).collect();
            }
        };
        let state = |link: Option<&LdapLink>| link.map(|link| link.has_left);
        let has_hash = old.password_hash.is_some() || new.password_hash.is_some();
        let properties = [
            ("domain", old.domain != new.domain),
            ("addresses", old.addresses != new.addresses),
            ("real_name", old.real_name != new.real_name),
            ("quota_bytes", old.quota_bytes != new.quota_bytes),
            ("role", old.role != new.role),
            ("kind", old.kind() != new.kind()),
            ("services", old.services != new.services),
            ("locked", old.locked != new.locked),
            ("password", has_hash && old.password_ms != new.password_ms),
            (
                "ldap",
                self.links.get(&id).is_some_and(|link| state(*link) != state(self.before.ldap_link(old))),
            ),
            ("forward", old.forwarding != new.forwarding),
            ("members", old.group != new.group),
        ];
        let event = |kind| self.about_account(kind, new);
        let switch = switched(old.disabled, new.disabled, Type::AccountDisabled, Type::AccountEnabled);
        updated(event(Type::AccountUpdated), &properties).into_iter().chain(switch.map(event)).collect()
    }

    /// A hold that ends with its account is not released.
    fn of_hold(&self, id: AccountId, new: Option<&SendingHold>) -> Option<Event> {
        if self.before.sending_hold(id) == new || matches!(self.accounts.get(&id), Some(None)) {
            return None;
        }
        let kind = if new.is_some() { Type::AccountSendingHeld } else { Type::AccountSendingReleased };
        Some(self.about_account(kind, &self.before.peek_account(id)?))
    }

    /// The erasure itself takes the names out of this event later.
    fn of_erasure(&self, subject: Owner) -> Option<Event> {
        match subject {
            Owner::Customer(id) => Some(self.about_customer(Type::CustomerErased, id)),
            Owner::Account(id) => Some(match self.before.kept_account(id) {
                Some(account) => self.about_account(Type::AccountErased, account),
                None => Event { account: object(id.0, ""), ..Event::new(Type::AccountErased) },
            }),
            Owner::Domain(_) => None,
        }
    }

    fn of_alias(&self, id: AliasId, new: Option<&Alias>) -> Option<Event> {
        let old = self.before.peek_alias(id);
        let alias = new.or(old.as_ref()).filter(|alias| !self.goes_or_returns(alias.domain))?;
        let domain = self.domain(alias.domain)?;
        let event = |kind| Event {
            alias: object(id.0, &at(&alias.local, domain)),
            ..self.about_domain(kind, domain)
        };
        match (&old, new) {
            (None, _) => Some(event(Type::AliasCreated)),
            (Some(_), None) => Some(event(Type::AliasDeleted)),
            (Some(old), Some(new)) => {
                let properties = [
                    ("destinations", old.destinations != new.destinations),
                    ("options", old.options != new.options),
                ];
                updated(event(Type::AliasUpdated), &properties)
            }
        }
    }
}
