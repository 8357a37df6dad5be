//! Decides commands on domains: creation, updates, domain aliases and the catch-all.

use crate::command::{Administrator, DomainChange, NewDomain, QuotaChoice, Reply};
use crate::customer::{Customer, CustomerFields};
use crate::decide::{Draft, check_text};
use crate::domain::prefix::derive_prefix;
use crate::migration::DomainState;
use crate::model::{
    Account, Alias, CatchAll, DEFAULT_ADDRESSES, Destination, HostedDomain, PlanId, PlanSource, Prefix,
};
use crate::refusal::Refusal;
use crate::resolve::{Node, Overlay};
use crate::store::indexes::{Referrer, Usage};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, Domain, DomainId, LocalPart};

/// The longest explicit prefix.
const PREFIX_MAX: usize = 32;

impl Draft<'_> {
    pub(crate) fn create_domain(&mut self, new: &NewDomain) -> Result<Reply, Refusal> {
        self.check_entered_name(new)?;
        check_text("description", &new.description, true)?;
        let (customer, parent) = self.place_of(new)?;
        let plan = self.directory.need_plan(&customer)?;
        let default_quota_bytes = new.default_quota_bytes.unwrap_or_else(|| plan.share_bytes());
        if default_quota_bytes == 0 {
            return Err(Refusal::InvalidText { field: "default-quota".to_owned() });
        }
        let id = self.next_domain()?;
        let mut prefix = self.prefix_for(&new.name, new.prefix.as_ref())?;
        prefix.domain = Some(id);
        let state = if new.chooses_preparation() { new.state } else { self.first_state(new.state, parent)? };
        let mut domain = HostedDomain {
            id,
            name: new.name.clone(),
            prefix: prefix.name.clone(),
            customer: customer.id,
            parent,
            description: new.description.clone(),
            contact: new.contact.clone(),
            default_quota_bytes,
            administrator: AccountId(0),
            suspended: false,
            catch_all: None,
            created_ms: self.time_ms,
            created_by: self.actor.clone(),
            manager_host: None,
            mail_hosts: Default::default(),
            working_hosts: Vec::new(),
            address_book: true,
            former_names: Vec::new(),
            session_epoch: 0,
            state,
            live_until_ms: None,
            ownership: None,
            mx_elsewhere_ms: None,
        };
        self.apply_basis(&mut domain, new.basis)?;
        let (administrator, made) = match &new.administrator {
            Administrator::New(account) => {
                let made = self.new_administrator(&domain, plan, account, &mut prefix)?;
                (made.clone(), Some(made))
            }
            Administrator::Existing(account) => {
                (self.existing_administrator(&domain, *account)?.clone(), None)
            }
        };
        let asked = Usage::of_domain(&domain).plus(made.as_ref().map(Usage::of_account).unwrap_or_default());
        self.check_room_for_domain(&customer, asked, made.as_ref())?;
        domain.administrator = administrator.id;
        self.audit.object = domain.name.to_string();
        self.audit.domain = Some(id);
        self.audit.set("plan", &plan.fields.name);
        self.audit.set("prefix", &domain.prefix);
        self.audit.changed("state", None, Some(domain.state).filter(|state| *state != DomainState::Live));
        self.audit.set("administrator", &administrator.username);
        self.put(prefix);
        self.put(domain.clone());
        self.keep_administrators(&domain);
        self.set_language(id, new.language);
        self.put_default_addresses(id, administrator.id, made)?;
        Ok(Reply::Domain { id, administrator: administrator.id, username: administrator.username })
    }

    /// Writes the account that is `made` with a domain, and the default addresses that it does not have.
    fn put_default_addresses(
        &mut self,
        id: DomainId,
        administrator: AccountId,
        made: Option<Account>,
    ) -> Result<(), Refusal> {
        let taken = made.as_ref().and_then(|account| account.addresses.first()).map(|a| a.local.folded());
        if let Some(account) = made {
            self.put(account);
        }
        for name in DEFAULT_ADDRESSES.into_iter().filter(|name| taken.as_deref() != Some(name)) {
            let local =
                LocalPart::parse(name).map_err(|_| Refusal::UnknownAddress { address: name.into() })?;
            self.put_default_alias(id, local, administrator)?;
        }
        Ok(())
    }

    /// Stores the language of a domain, which is one of its sending settings.
    fn set_language(&mut self, id: DomainId, language: Option<crate::Language>) {
        let before = self.directory.domain_sending(id);
        if before.language == language {
            return;
        }
        self.audit.changed("language", before.language, language);
        let after = crate::DomainSending { language, ..before.clone() };
        if after == crate::DomainSending::default() {
            self.remove(RecordName::DomainSending(id));
        } else {
            self.put(Record::DomainSending(id, after));
        }
    }

    /// Makes the account that is created together with a domain.
    fn new_administrator(
        &mut self,
        domain: &HostedDomain,
        plan: &crate::Plan,
        account: &crate::NewAccount,
        prefix: &mut Prefix,
    ) -> Result<Account, Refusal> {
        let mut made = self.new_account(domain, account, prefix)?;
        made.role = made.role.max(crate::Role::DomainAdministrator);
        // The customer's administrator leaves the storage to the mailboxes that were sold.
        let is_first = self.directory.customer_administrator(domain.customer).is_none();
        if is_first && account.quota == QuotaChoice::Default && plan.fields.storage_bytes.is_some() {
            made.quota_bytes = Some(domain.default_quota_bytes.min(plan.allowance_bytes()));
        }
        self.keep_here(made.id, domain);
        Ok(made)
    }

    pub(crate) fn check_new_name(&self, name: &Domain) -> Result<(), Refusal> {
        if name.is_literal() {
            return Err(Refusal::InvalidDomain { name: name.to_string() });
        }
        if self.directory.is_local_domain(name) {
            return Err(Refusal::NameTaken { name: name.to_string() });
        }
        Ok(())
    }

    /// The customer of a new domain, which is created if necessary, and the domain's parent.
    fn place_of(&mut self, new: &NewDomain) -> Result<(Customer, Option<DomainId>), Refusal> {
        let directory = self.directory;
        let above = match new.plan_source {
            PlanSource::Plan(plan) => return Ok((self.create_customer_for(&new.name, plan)?, None)),
            PlanSource::Customer(id) => return Ok((directory.need_customer(id)?.clone(), None)),
            PlanSource::Subdomain { of } => &directory.need_domain(of)?.record,
        };
        let parent = above.name.as_str();
        let below = new.name.as_str().strip_suffix(parent).is_some_and(|rest| rest.ends_with('.'));
        if !below || above.parent.is_some() {
            return Err(Refusal::NotSubdomain { name: new.name.to_string(), parent: parent.to_owned() });
        }
        Ok((directory.need_customer(above.customer)?.clone(), Some(above.id)))
    }

    /// Checks that an account can receive the mail to the default addresses of a new domain.
    fn existing_administrator(&self, new: &HostedDomain, id: AccountId) -> Result<&Account, Refusal> {
        let (account, home) = self.directory.need_mailbox(id)?;
        if home.record.customer != new.customer {
            return Err(Refusal::OtherDomain);
        }
        // The account's forwards to the new domain become local, and may now form a loop.
        for target in Overlay::saving(self.directory).outside(Node::Account(id))? {
            if target.domain == new.name && crate::model::is_default_name(&target.local) {
                let name = account.username.to_string();
                return Err(Refusal::AliasLoop { path: vec![name.clone(), target.to_string(), name] });
            }
        }
        Ok(account)
    }

    pub(crate) fn prefix_for(&self, domain: &Domain, asked: Option<&String>) -> Result<Prefix, Refusal> {
        let existing = |name: &str| self.directory.prefixes.get(name);
        let next_number = self.counters.first_number.unwrap_or(1);
        let fresh = |name: &str| Prefix { name: name.to_owned(), next_number, domain: None };
        if let Some(asked) = asked {
            if !is_prefix(asked) {
                return Err(Refusal::InvalidPrefix);
            }
            return match existing(asked) {
                Some(prefix) if prefix.domain.is_some() => {
                    Err(Refusal::PrefixTaken { prefix: asked.clone() })
                }
                Some(prefix) => Ok(prefix.clone()),
                None => Ok(fresh(asked)),
            };
        }
        let base = derive_prefix(domain);
        for turn in 0..=self.directory.prefixes.len() as u64 {
            let name = format!("{base}{}", letters(turn));
            if existing(&name).is_none() {
                return Ok(fresh(&name));
            }
        }
        Err(Refusal::Exhausted)
    }

    /// Returns a copy of a domain for updating, and names it in the audit entry.
    pub(crate) fn edit_domain(&mut self, id: DomainId) -> Result<HostedDomain, Refusal> {
        let domain = HostedDomain::clone(&self.directory.need_domain(id)?.record);
        self.audit.object = domain.name.to_string();
        Ok(domain)
    }

    pub(crate) fn change_domain(&mut self, id: DomainId, change: &DomainChange) -> Result<Reply, Refusal> {
        let mut domain = self.edit_domain(id)?;
        if let Some(description) = &change.description {
            check_text("description", description, true)?;
            self.audit.changed("description", Some(&domain.description), Some(description));
            domain.description.clone_from(description);
        }
        if let Some(contact) = &change.contact {
            self.audit.changed("contact", domain.contact.as_ref(), contact.as_ref());
            domain.contact.clone_from(contact);
        }
        if let Some(bytes) = change.default_quota_bytes {
            if bytes == 0 {
                return Err(Refusal::InvalidText { field: "default-quota".to_owned() });
            }
            self.audit.changed("default-quota-bytes", Some(domain.default_quota_bytes), Some(bytes));
            domain.default_quota_bytes = bytes;
        }
        if let Some(language) = change.language {
            self.set_language(id, language);
        }
        if let Some(plan) = change.plan {
            self.change_domain_plan(&domain, plan)?;
        }
        if let Some(suspended) = change.suspended {
            self.track_suspension(domain.customer, crate::Owner::Domain(id), domain.suspended, suspended)?;
            if suspended && !domain.suspended {
                let covered = self.directory.family(id).map(|entry| entry.record.id).collect();
                self.suspend(&covered)?;
                domain.session_epoch = self.counters.audit;
            }
            self.audit.changed("suspended", Some(domain.suspended), Some(suspended));
            domain.suspended = suspended;
        }
        if let Some(administrator) = change.administrator {
            self.change_administrator(&mut domain, administrator)?;
        }
        match change.state.filter(|state| *state != domain.state) {
            Some(state) => self.change_state(domain, state, change.force)?,
            None => self.put(domain),
        }
        Ok(Reply::Done)
    }

    /// Gives the customer of a domain another plan, and returns the customer.
    pub(crate) fn change_domain_plan(
        &mut self,
        domain: &HostedDomain,
        plan: PlanId,
    ) -> Result<Customer, Refusal> {
        if domain.parent.is_some() {
            return Err(Refusal::SubdomainPlan);
        }
        let customer = self.directory.need_customer(domain.customer)?.clone();
        self.update_customer(customer, &CustomerFields { plan: Some(plan), ..CustomerFields::default() })
    }

    /// Also updates the default addresses that point only to the old administrator.
    fn change_administrator(&mut self, domain: &mut HostedDomain, to: AccountId) -> Result<(), Refusal> {
        let (account, home) = self.directory.need_mailbox(to)?;
        if home.record.customer != domain.customer {
            return Err(Refusal::OtherDomain);
        }
        let old = Some(domain.administrator);
        let entry = self.directory.need_domain(domain.id)?;
        let following: Vec<&Alias> = entry
            .aliases
            .iter()
            .filter_map(|alias| self.directory.alias(*alias))
            .map(AsRef::as_ref)
            .filter(|alias| {
                alias.is_default() && matches!(alias.destinations.as_slice(), [only] if only.account() == old)
            })
            .collect();
        let goals: Vec<Node> = following.iter().map(|alias| Node::Alias(alias.id)).collect();
        let overlay = Overlay::saving(self.directory);
        if let Some(path) = overlay.path(Node::Account(to), &goals)? {
            return Err(overlay.loop_refusal(path.into_iter().chain([Node::Account(to)]).collect()));
        }
        let before = self.directory.account(domain.administrator).map(|old| &old.username);
        self.audit.changed("administrator", before, Some(&account.username));
        domain.administrator = to;
        for alias in following {
            let destinations = vec![Destination::Account(to)];
            self.put(Alias { destinations, ..alias.clone() });
        }
        Ok(())
    }

    pub(crate) fn add_domain_alias(&mut self, id: DomainId, name: &Domain) -> Result<Reply, Refusal> {
        let record = &self.directory.need_domain(id)?.record;
        self.check_new_name(name)?;
        // Destinations in this domain become local, and may now form a loop.
        let overlay = Overlay { domain_alias: Some((name, id)), ..Overlay::saving(self.directory) };
        for node in self.directory.nodes_naming(name) {
            overlay.check_loop(node)?;
        }
        self.audit.object = record.name.to_string();
        self.audit.set("alias", name);
        self.put(Record::DomainAlias(name.clone(), id));
        Ok(Reply::Done)
    }

    pub(crate) fn remove_domain_alias(&mut self, name: &Domain) -> Result<Reply, Refusal> {
        let domain = self.directory.domain_named(name).ok_or(Refusal::UnknownDomain)?;
        if domain.name == *name {
            return Err(Refusal::UnknownDomain);
        }
        self.audit.object = domain.name.to_string();
        self.audit.changed("alias", Some(name), None);
        self.remove(RecordName::DomainAlias(name.clone()));
        self.remove(RecordName::Dkim(name.clone()));
        self.forget_srs_domain(name);
        self.note_disputed(name, domain);
        Ok(Reply::Done)
    }

    pub(crate) fn set_catch_all(&mut self, id: DomainId, to: Option<CatchAll>) -> Result<Reply, Refusal> {
        let mut domain = HostedDomain::clone(&self.directory.need_domain(id)?.record);
        let node = match to {
            None => None,
            Some(CatchAll::Account(account)) => {
                let (_, home) = self.directory.need_mailbox(account)?;
                if home.record.customer != domain.customer {
                    return Err(Refusal::OtherDomain);
                }
                Some(Node::Account(account))
            }
            Some(CatchAll::Alias(alias)) => {
                if self.directory.need_alias(alias)?.domain != id {
                    return Err(Refusal::OtherDomain);
                }
                Some(Node::Alias(alias))
            }
        };
        let before = domain.catch_all;
        domain.catch_all = to;
        let overlay = Overlay { domain: Some(&domain), ..Overlay::saving(self.directory) };
        if let Some(node) = node {
            overlay.check_loop(node)?;
        }
        let name = |to: CatchAll| match to {
            CatchAll::Account(id) => overlay.name(Node::Account(id)),
            CatchAll::Alias(id) => overlay.name(Node::Alias(id)),
        };
        self.audit.object = domain.name.to_string();
        self.audit.changed("catch-all", before.map(name), to.map(name));
        self.put(domain);
        Ok(Reply::Done)
    }
}

impl Directory {
    /// The accounts and aliases that have a destination in the domain `name`.
    pub(crate) fn nodes_naming(&self, name: &Domain) -> Vec<Node> {
        let referrers = self.domain_referrers.get(name).into_iter().flatten();
        let nodes = referrers.filter_map(|referrer| match referrer {
            Referrer::Account(id) => Some(Node::Account(*id)),
            Referrer::Alias(id) => Some(Node::Alias(*id)),
            Referrer::UserRules(_) | Referrer::Redirects(_) => None,
        });
        let mut nodes: Vec<Node> = nodes.collect();
        // The order decides which loop is reported, and must be the same on every replica.
        nodes.sort_unstable();
        nodes
    }
}

/// A prefix starts with a letter. It may not end with a digit, so that the number after it is
/// unambiguous.
fn is_prefix(text: &str) -> bool {
    (1..=PREFIX_MAX).contains(&text.len())
        && text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit())
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && !text.ends_with(|c: char| c.is_ascii_digit())
}

/// The suffix that makes a prefix unique: empty for 0, then `b` to `z`, `ba` and so on.
fn letters(mut number: u64) -> String {
    let mut reversed = String::new();
    while number > 0 {
        let digit = u8::try_from(number % 26).unwrap_or(0);
        reversed.push(char::from(b'a' + digit));
        number /= 26;
    }
    reversed.chars().rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes() {
        let derive = |name| derive_prefix(&Domain::parse(name).unwrap());
        assert_eq!(derive("example.org"), "example");
        assert_eq!(derive("my-shop24.example"), "myshop");
        assert_eq!(derive("123.example"), "mail");
        assert_eq!(derive("4you.example"), "you");
        assert_eq!(derive("a-very-long-name-of-a-domain.example"), "averylongnameofa");
        let made: Vec<String> = [0, 1, 25, 26, 27].into_iter().map(letters).collect();
        assert_eq!(made, ["", "b", "z", "ba", "bb"]);
        for bad in ["", "1a", "a1", "A", "a.b", "é"] {
            assert!(!is_prefix(bad), "{bad}");
        }
    }
}
