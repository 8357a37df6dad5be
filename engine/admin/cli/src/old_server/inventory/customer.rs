//! Imports one customer of an inventory, with its domains.
//!
//! Invariants:
//! - Only the accepted domains are written to. An existing domain is accepted if it is proven, not live, on
//!   no other old server, and the customer's own. One that has finished its move is accepted only as the
//!   home of the administrator, or as a parent.
//! - A cPanel account never joins a customer that merely has its name.

use super::mailbox::{self, Target};
use super::{Run, leftovers};
use crate::CliError;
use crate::import::forwarders::{self, Accounts};
use crate::import::quotas::{self, Room};
use crate::import::session::{Report, Session, problem, withheld};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::{Customer, MailDomain};

/// The creator of what the command line makes.
const CONSOLE: &str = "console";

/// The customer here.
struct Owner {
    /// For a domain that is its own customer and does not exist yet, the name of the domain.
    name: String,
    /// `None` if the customer is still to be created.
    info: Option<wire::CustomerInfo>,
    /// `None` in a dry run that has not created the plan.
    plan: Option<wire::PlanInfo>,
    /// The state of its main domain; `Preparing` if that is still to be created.
    state: wire::DomainState,
}

/// A domain that may be written to.
struct Accepted<'a> {
    domain: &'a MailDomain,
    /// `None` in a dry run that has not created it.
    info: Option<wire::DomainInfo>,
    is_new: bool,
}

impl Accepted<'_> {
    fn is_live(&self) -> bool {
        self.info.as_ref().is_some_and(|info| info.state == wire::DomainState::Live)
    }
}

struct Import<'a> {
    run: &'a Run<'a>,
    customer: &'a Customer,
    owner: Owner,
    accepted: Vec<Accepted<'a>>,
}

pub(super) fn import(session: &mut Session, run: &Run<'_>, customer: &Customer) -> Result<(), CliError> {
    let Some(main) = customer.domains.first() else { return Ok(()) };
    let name = customer.name.as_deref().unwrap_or(main.name.as_str());
    let owner = session.entry(&customer.place, name, |session, report| {
        let owner = find_owner(session, run, customer, main).map_err(|error| match error {
            CliError::Refused { message, .. } => problem(format!("{name} is left out: {message}")),
            other => other,
        })?;
        create_customer(session, report, run, customer, &owner)?;
        Ok(owner)
    })?;
    let Some(owner) = owner else { return Ok(()) };
    let mut import = Import { run, customer, owner, accepted: Vec::new() };
    for domain in &customer.domains {
        let accepted = session.entry(&domain.place, domain.name.as_str(), |session, report| {
            import.domain(session, report, domain)
        })?;
        import.accepted.extend(accepted);
        // The further domains need the administrator, who is in the first one.
        if import.accepted.is_empty() {
            return Ok(());
        }
    }
    import.addresses(session)
}

/// Fails unless an existing domain may be written to by somebody.
fn check_domain(
    session: &mut Session,
    run: &Run<'_>,
    domain: &MailDomain,
    info: &wire::DomainInfo,
) -> Result<(), CliError> {
    let name = &domain.name;
    if info.name != name.as_str() {
        return Err(problem(format!("{name} is an alias of {} here", info.name)));
    }
    if info.proof.method.is_none() {
        return Err(problem(format!("the customer {} has an unproven claim to {name}", info.customer)));
    }
    if run.finished.contains(info.name.as_str()) {
        return Ok(());
    }
    if info.state == wire::DomainState::Live {
        return Err(problem(format!("{name} is live here; to move it, give it the state 'preparing'")));
    }
    let server = session.client.call(&op::ShowDomainMigration { domain: name.to_string() })?.server;
    if server.is_some_and(|server| server.name.as_deref() != Some(run.server)) {
        return Err(problem(format!("{name} has another old server; see `estafette old-server add-domain`")));
    }
    Ok(())
}

/// The customer has the name of the cPanel account. If a stranger has that, the name of the old server is
/// appended after a dot, which no account has.
fn find_owner(
    session: &mut Session,
    run: &Run<'_>,
    customer: &Customer,
    main: &MailDomain,
) -> Result<Owner, CliError> {
    let names = customer.name.iter().flat_map(|user| [user.clone(), format!("{user}.{}", run.server)]);
    let names: Vec<String> = names.collect();
    let found = session.find_domain(&main.name)?;
    let state = found.as_ref().map_or(wire::DomainState::Preparing, |found| found.domain.state);
    let (name, info) = match found {
        Some(found) => {
            let name = found.domain.customer.clone();
            if !names.is_empty() && !names.iter().any(|own| own.eq_ignore_ascii_case(&name)) {
                return Err(foreign(main, &name));
            }
            check_domain(session, run, main, &found.domain)?;
            let info = session.client.call(&op::ShowCustomer { customer: name.clone() })?;
            (name, Some(info))
        }
        None if run.is_cautious => return Err(missing(main)),
        None if names.is_empty() => (main.name.to_string(), None),
        None => free_name(session, names)?,
    };
    let plan = info.as_ref().map_or(run.plan, |info| &info.plan).to_owned();
    Ok(Owner { name, info, plan: session.find(&op::ShowPlan { plan })?, state })
}

/// An empty customer that the console has made is from an interrupted run, or was prepared for this one.
fn free_name(
    session: &mut Session,
    names: Vec<String>,
) -> Result<(String, Option<wire::CustomerInfo>), CliError> {
    let is_unused = |info: &wire::CustomerInfo| {
        info.domain_names.is_empty() && info.reseller.is_none() && info.created_by == CONSOLE
    };
    for name in &names {
        let info = session.find(&op::ShowCustomer { customer: name.clone() })?;
        if info.as_ref().is_none_or(is_unused) {
            return Ok((name.clone(), info));
        }
    }
    Err(problem(format!("other customers have the names {}; rename one", names.join(" and "))))
}

/// The domain may be new on the old server, or it was deleted or renamed here.
fn missing(domain: &MailDomain) -> CliError {
    withheld(&format!("create the preparing domain {}", domain.name))
}

fn foreign(domain: &MailDomain, customer: &str) -> CliError {
    problem(format!("{} belongs to the customer {customer} here", domain.name))
}

fn create_customer(
    session: &mut Session,
    report: &mut Report,
    run: &Run<'_>,
    customer: &Customer,
    owner: &Owner,
) -> Result<(), CliError> {
    if customer.name.is_none() || owner.state == wire::DomainState::Live {
        return Ok(());
    }
    if owner.info.is_none() {
        let new = wire::NewCustomer {
            name: owner.name.clone(),
            plan: run.plan.to_owned(),
            extra_storage_bytes: None,
            extra_mailboxes: None,
            external_id: None,
        };
        session.change(&op::CreateCustomer {}, &new)?;
        report.did(format!("create the customer {}", owner.name));
    }
    let is_suspended = owner.info.as_ref().is_some_and(|info| info.suspended);
    let is_protected = run.is_cautious && owner.state == wire::DomainState::Migrating;
    if customer.is_suspended && !is_suspended && is_protected {
        report.problem(withheld("suspend the customer"));
    } else if customer.is_suspended && !is_suspended {
        let update = wire::CustomerUpdate { suspended: Some(true), ..wire::CustomerUpdate::default() };
        session.change(&op::ChangeCustomer { customer: owner.name.clone() }, &update)?;
        report.did("suspend it");
    } else if is_suspended && !customer.is_suspended {
        report.note("the customer is suspended only here");
    }
    Ok(())
}

impl<'a> Import<'a> {
    /// Creates or checks a domain, and adds it to the old server.
    fn domain(
        &self,
        session: &mut Session,
        report: &mut Report,
        domain: &'a MailDomain,
    ) -> Result<Accepted<'a>, CliError> {
        let name = domain.name.to_string();
        let mut info = session.find_domain(&domain.name)?.map(|found| found.domain);
        let is_new = info.is_none();
        if let Some(info) = &info {
            if !info.customer.eq_ignore_ascii_case(&self.owner.name) {
                return Err(foreign(domain, &info.customer));
            }
            check_domain(session, self.run, domain, info)?;
            if self.run.is_cautious && info.state == wire::DomainState::Migrating {
                session.protect(&domain.name);
            }
        } else if self.run.is_cautious {
            return Err(missing(domain));
        } else if session.dry_run {
            if self.accepted.is_empty() {
                session.plan_account(&self.customer.administrator);
            }
        } else {
            info = Some(session.client.send(&op::CreateDomain {}, &self.new_domain(domain))?.details.domain);
        }
        session.remember_domain(&domain.name, info.as_ref().map_or(&self.owner.name, |info| &info.customer));
        if is_new && self.accepted.is_empty() {
            report.did(format!("create the domain with the administrator {}", self.customer.administrator));
        } else if is_new {
            report.did("create the domain");
        }
        if self.run.finished.contains(name.as_str()) {
            report.note("the domain has gone live, so its files are not used any more");
        } else if is_new
            || session.client.call(&op::ShowDomainMigration { domain: name.clone() })?.server.is_none()
        {
            self.add_to_server(session, name)?;
            report.did(format!("add it to the old server {}", self.run.server));
        }
        Ok(Accepted { domain, info, is_new })
    }

    fn add_to_server(&self, session: &mut Session, domain: String) -> Result<(), CliError> {
        if session.dry_run {
            return Ok(());
        }
        let body =
            wire::NewOldServerDomains { domains: vec![domain], ..wire::NewOldServerDomains::default() };
        let added =
            session.client.send(&op::AddOldServerDomains { server: self.run.server.to_owned() }, &body)?;
        let error = added.items.into_iter().find_map(|added| added.error);
        error.map_or(Ok(()), |error| Err(problem(error.message)))
    }

    fn new_domain(&self, domain: &MailDomain) -> wire::NewDomain {
        // A parent that was refused may be another customer's.
        let is_accepted = |name: &&_| self.accepted.iter().any(|one| one.domain.name == **name);
        let parent = domain.parent.as_ref().filter(is_accepted).map(ToString::to_string);
        let is_named = self.customer.name.is_some();
        let administrator = wire::NewAdministrator {
            local: self.customer.administrator.local.to_string(),
            quota: (is_named && self.plan_bytes().is_none()).then(|| quotas::to_wire(self.run.default_quota)),
            password: Some(None),
            ..wire::NewAdministrator::default()
        };
        let existing = self.accepted.first().and_then(|first| first.info.as_ref());
        wire::NewDomain {
            name: domain.name.to_string(),
            prefix: None,
            plan: (!is_named).then(|| self.run.plan.to_owned()),
            customer: (is_named && parent.is_none()).then(|| self.owner.name.clone()),
            subdomain_of: parent,
            description: String::new(),
            contact: None,
            default_quota_bytes: None,
            new_administrator: existing.is_none().then_some(administrator),
            administrator: existing.map(|first| first.administrator.clone()),
            language: None,
            onboarding: None,
            state: Some(wire::DomainState::Preparing),
            waive_proof: None,
            contest: false,
        }
    }

    /// The limit of the plan on the sum of the quotas.
    fn plan_bytes(&self) -> Option<u64> {
        self.owner.plan.as_ref().filter(|plan| !plan.overcommit)?.storage_bytes
    }

    fn room(&self, session: &mut Session) -> Result<Room, CliError> {
        if let Some(first) = self.accepted.first().filter(|_| self.plan_bytes().is_some())
            && let Some(details) = session.find_domain(&first.domain.name)?
        {
            return Ok(Room::of(&details));
        }
        let mailboxes = self.owner.plan.as_ref().and_then(|plan| plan.mailboxes).unwrap_or(1);
        let share = self.plan_bytes().and_then(|bytes| bytes.checked_div(mailboxes.into()));
        Ok(Room { left_bytes: self.plan_bytes(), default_bytes: share.unwrap_or(u64::MAX) })
    }

    /// Imports the domain aliases, the mailboxes and the forwarders of the accepted domains.
    fn addresses(&self, session: &mut Session) -> Result<(), CliError> {
        let unfinished = || self.accepted.iter().filter(|accepted| !accepted.is_live());
        let domains = || unfinished().map(|accepted| accepted.domain);
        for alias in domains().flat_map(|domain| &domain.aliases) {
            let work =
                |session: &mut Session, report: &mut Report| forwarders::domain_alias(session, report, alias);
            session.entry(&alias.place, alias.name.as_str(), work)?;
        }
        let mut targets = Vec::new();
        for accepted in unfinished() {
            targets.extend(accepted.domain.mailboxes.iter().map(|mailbox| Target {
                mailbox,
                domain: accepted.info.as_ref(),
                quota: quotas::old(mailbox).unwrap_or(self.run.default_quota),
                is_administrator: mailbox.address == self.customer.administrator,
                is_sending_held: self.customer.is_sending_held,
            }));
        }
        self.room(session)?
            .allot(session, targets.iter_mut().map(|target| (target.mailbox, &mut target.quota)))?;
        for target in &targets {
            mailbox::import(session, target)?;
        }
        let all: Vec<_> = domains().flat_map(|domain| &domain.forwarders).collect();
        forwarders::import_all(session, &all, Accounts::Unmoved)?;
        for accepted in unfinished().filter(|accepted| !accepted.is_new) {
            if let Some(info) = &accepted.info {
                leftovers::note(session, accepted.domain, info)?;
            }
        }
        Ok(())
    }
}
