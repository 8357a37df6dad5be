//! Decides the commands on claims, and what a new domain records of its name.
//!
//! Invariant: a claim that loses its name keeps its accounts and their mail, and passes nothing on to the
//! next holder. It keeps nothing that is tied to the name either.

use crate::command::{Administrator, NewDomain, Reply};
use crate::decide::Draft;
use crate::domain::claims::{ClaimChange, NameBasis, Ownership, ProofMethod, disputed_key};
use crate::model::{HostedDomain, PlanSource};
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::roles::is_within;
use crate::store::tables::{Directory, Record, RecordName};
use crate::{DomainState, FORMAT_V0_2, RoleRefusal};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId};

/// The most names that are tried as the provisional name of a claim.
const PROVISIONAL_NAMES_MAX: u32 = 100;

impl Draft<'_> {
    pub(crate) fn change_claim(&mut self, change: &ClaimChange) -> Result<Reply, Refusal> {
        match change {
            ClaimChange::Prove { domain, names, method } => self.prove(*domain, names, *method)?,
            ClaimChange::Displace(name) => self.displace(name)?,
            ClaimChange::NoteMx { domain, is_elsewhere } => {
                let domain = self.edit_domain(*domain)?;
                let mx_elsewhere_ms = is_elsewhere.then_some(domain.mx_elsewhere_ms.unwrap_or(self.time_ms));
                self.put(HostedDomain { mx_elsewhere_ms, ..domain });
            }
        }
        Ok(Reply::Done)
    }

    /// Builds the record of a proof or a waiver, and notes it in the audit entry.
    fn proven(&mut self, method: ProofMethod) -> Result<Ownership, Refusal> {
        let is_waiver = method == ProofMethod::Operator;
        if is_waiver && (self.by_token || !self.by_operator) {
            return Err(Refusal::NotAllowed);
        }
        self.audit.set("proof", method);
        let waived_by = is_waiver.then(|| self.actor.clone());
        Ok(Ownership::Proven { method, time_ms: self.time_ms, waived_by })
    }

    /// Checks the name of a new domain. A contested name must be held by a claim, or else be free.
    pub(crate) fn check_entered_name(&self, new: &NewDomain) -> Result<(), Refusal> {
        if new.basis.is_some() && !self.directory.records_proofs() {
            return Err(Refusal::FormatNotActive { format: FORMAT_V0_2 });
        }
        let is_held_by_claim =
            self.directory.names.get(&new.name).is_some_and(|id| self.directory.is_claim_id(*id));
        if new.basis == Some(NameBasis::Contest) && is_held_by_claim {
            return Ok(());
        }
        self.check_new_name(&new.name)
    }

    /// Gives a new domain the ownership, the state and the name that follow from `basis`.
    pub(crate) fn apply_basis(
        &mut self,
        domain: &mut HostedDomain,
        basis: Option<NameBasis>,
    ) -> Result<(), Refusal> {
        let Some(basis) = basis else { return Ok(()) };
        if let NameBasis::Proof(method) = basis {
            domain.ownership = Some(self.proven(method)?);
            return Ok(());
        }
        let claimed = (basis == NameBasis::Contest).then(|| domain.name.clone());
        if let Some(name) = &claimed {
            domain.name = self.provisional_name(domain.id, name)?;
            self.note_disputed(name, domain);
        }
        domain.ownership = Some(Ownership::Claimed { name: claimed });
        domain.state = DomainState::Preparing;
        Ok(())
    }

    /// Lets those who administer a whole customer administer the domain that one of them adds. They would
    /// otherwise lose that standing, which needs all domains.
    pub(crate) fn keep_administrators(&mut self, domain: &HostedDomain) {
        let directory = self.directory;
        if self.by_operator || self.reseller.is_some() || domain.parent.is_some() {
            return;
        }
        let Some(oldest) = directory.domains_of_customer(domain.customer).next() else { return };
        let has_it_by_role = |id: AccountId| {
            let account = directory.account(id);
            id == domain.administrator
                && account.is_some_and(|one| one.role == crate::Role::DomainAdministrator)
        };
        let mut access = self.domain_access(domain.id);
        for id in directory.administrators_of(oldest) {
            if !has_it_by_role(id) && directory.administers_customer(id, domain.customer) {
                access.administrators.insert(id);
            }
        }
        if !access.administrators.is_empty() {
            self.put_domain_access(domain.id, access);
        }
    }

    /// Remembers that an MX record no longer says whose a name is. The customer of `cause` pays for that.
    pub(crate) fn note_disputed(&mut self, name: &Domain, cause: &HostedDomain) {
        let key = disputed_key(name);
        if self.directory.records_proofs() && !self.directory.disputed_names.contains_key(&key) {
            self.put(Record::DisputedName(key, cause.customer));
        }
    }

    /// A free name for the claim `id`, such as `example.org.claim-17.invalid`.
    fn provisional_name(&self, id: DomainId, claimed: &Domain) -> Result<Domain, Refusal> {
        let usual = format!("{claimed}.claim-{}.invalid", id.0);
        // The usual name may be too long.
        let short = (1..PROVISIONAL_NAMES_MAX).map(|number| format!("claim-{}-{number}.invalid", id.0));
        let mut names = std::iter::once(usual).chain(short).filter_map(|name| Domain::parse(&name).ok());
        names.find(|name| !self.directory.is_local_domain(name)).ok_or(Refusal::Exhausted)
    }

    fn prove(&mut self, id: DomainId, names: &[Domain], method: ProofMethod) -> Result<(), Refusal> {
        let mut domain = self.edit_domain(id)?;
        if !self.directory.is_unproven(&domain) {
            return Ok(());
        }
        if self.directory.names_to_prove(&domain) != names {
            return Err(RoleRefusal::Unproven { name: domain.name.to_string() }.into());
        }
        let claimed = domain.claimed_name().cloned();
        domain.ownership = Some(self.proven(method)?);
        let Some(name) = claimed else {
            self.put(domain);
            return Ok(());
        };
        self.check_new_name(&name)?;
        self.drop_name(&domain)?;
        self.put_renamed(domain, &name);
        Ok(())
    }

    fn displace(&mut self, name: &Domain) -> Result<(), Refusal> {
        let Some(holder) = self.directory.domain_named(name) else { return Ok(()) };
        if !self.directory.is_claim(holder) {
            return Err(Refusal::NameTaken { name: name.to_string() });
        }
        let mut domain = HostedDomain::clone(holder);
        if domain.name != *name {
            self.drop_login_names_at(domain.id, name)?;
            return self.remove_domain_alias(name).map(drop);
        }
        let provisional = self.provisional_name(domain.id, name)?;
        self.note_disputed(name, &domain);
        self.drop_name(&domain)?;
        domain.ownership = Some(Ownership::Claimed { name: Some(name.clone()) });
        self.put_renamed(domain, &provisional);
        Ok(())
    }

    /// Removes what is tied to the present name of a domain that gives this name up.
    fn drop_name(&mut self, domain: &HostedDomain) -> Result<(), Refusal> {
        self.remove(RecordName::Dkim(domain.name.clone()));
        self.forget_srs_domain(&domain.name);
        self.drop_login_names_at(domain.id, &domain.name)
    }

    /// Removes the further login names at `name` from the accounts of a domain. The passwords of the next
    /// holder's users would otherwise be checked against these accounts, and perhaps on their LDAP server.
    fn drop_login_names_at(&mut self, id: DomainId, name: &Domain) -> Result<(), Refusal> {
        let directory = self.directory;
        let is_at_name = |login: &String| Address::parse(login).is_ok_and(|address| address.domain == *name);
        let deleted = directory.deleted_accounts_of(id).map(|one| one.account.id);
        for account in directory.need_domain(id)?.accounts.iter().copied().chain(deleted) {
            let logins = directory.login_names(account);
            let kept: Vec<String> = logins.iter().filter(|login| !is_at_name(login)).cloned().collect();
            if kept.len() == logins.len() {
                continue;
            }
            if kept.is_empty() {
                self.remove(RecordName::LoginNames(account));
            } else {
                self.put(Record::LoginNames(account, kept));
            }
        }
        Ok(())
    }
}

impl Directory {
    /// The part of [`Directory::allowed`] for an administrator who adds a further domain to a customer.
    pub(crate) fn may_add_domain(
        &self,
        actor: AccountId,
        customer: CustomerId,
        new: &NewDomain,
    ) -> Result<(), Refusal> {
        let is_allowed = self.records_proofs() && self.administers_customer(actor, customer);
        if !is_allowed {
            return Err(Refusal::NotAllowed);
        }
        match &new.administrator {
            Administrator::New(account) if account.role.is_provider() => return Err(Refusal::NotAllowed),
            Administrator::New(_) => {}
            Administrator::Existing(id) if Some(*id) == self.customer_administrator(customer) => {}
            Administrator::Existing(id) => {
                self.opens(actor, self.account(*id).ok_or(Refusal::NotAllowed)?, Right::Accounts)?;
            }
        }
        // A new domain would undo an operator's deletion, or keep another customer from undoing its own.
        let name = new.name.as_str();
        let is_reserved = self.deleted_domains().any(|one| {
            let other = one.domain.name.as_str();
            let binds = if one.domain.customer == customer {
                one.note.by_operator
            } else {
                !self.is_claim(&one.domain)
            };
            binds && (is_within(name, other) || is_within(other, name))
        });
        if is_reserved { Err(RoleRefusal::ForeignName { name: name.to_owned() }.into()) } else { Ok(()) }
    }

    /// Whether an administrator may delete a further domain of its customer, because that is only a claim.
    pub(crate) fn may_withdraw(&self, actor: AccountId, domain: &HostedDomain) -> bool {
        self.is_claim(domain)
            && self.domains_of_customer(domain.customer).next() != Some(domain.id)
            && self.administers_customer(actor, domain.customer)
    }
}

impl NewDomain {
    /// Whether the domain may begin in preparation, whoever asks for that. The customer can end it.
    pub(crate) fn chooses_preparation(&self) -> bool {
        self.basis.is_some()
            && self.state == DomainState::Preparing
            && matches!(self.plan_source, PlanSource::Customer(_))
    }
}
