//! Finds an owner in the directory of a backup, and installs the parts of its image that the live
//! directory lacks. The directory crate plans the commands (decision 096).

use super::Restorer;
use crate::Error;
use estafette_directory::{
    Account, Actor, At, Change, ClaimChange, Command, Directory, HostedDomain, HostingChange, InstallStep,
    Origin, Owner, RestoreRequest, TransactionRows,
};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId};
use std::cmp::Reverse;
use std::fmt;

/// The owner that a request names.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    Account(&'a str),
    Domain(&'a str),
    Customer(&'a str),
}

impl Subject<'_> {
    pub(super) fn exists_in(self, directory: &Directory) -> bool {
        match self {
            Subject::Account(name) => directory.login(name).is_some(),
            Subject::Domain(name) => {
                Domain::parse(name).is_ok_and(|name| directory.domain_named(&name).is_some())
            }
            Subject::Customer(name) => directory.customer_named(name).is_some(),
        }
    }

    /// Whether the subject is a domain whose name is held by a claim.
    pub(super) fn is_claim_in(self, directory: &Directory) -> bool {
        let Subject::Domain(name) = self else { return false };
        let holder = Domain::parse(name).ok().and_then(|name| directory.domain_named(&name));
        holder.is_some_and(|holder| directory.is_claim(holder))
    }

    /// The changes that undo the latest deletion of the subject, or those of a customer's domains. They
    /// include the domains above the subject, whether or not these are deleted.
    fn undo(self, directory: &Directory) -> Option<Undo> {
        let mut domains = Vec::from_iter(directory.deleted_domains());
        domains.sort_by_key(|deleted| Reverse(deleted.note.time_ms));
        match self {
            Subject::Account(name) => {
                let named =
                    directory.deleted_accounts().filter(|one| is_named(directory, &one.account, name));
                let deleted = named.max_by_key(|one| one.note.time_ms)?;
                let home = deleted.account.domain.and_then(|id| kept_domain(directory, id));
                let mut changes = home.map(undo_domain).unwrap_or_default();
                changes.push(HostingChange::RestoreAccount(deleted.account.id));
                Some(Undo { changes, deleted_ms: Some(deleted.note.time_ms) })
            }
            Subject::Domain(name) => {
                let name = Domain::parse(name).ok()?;
                let deleted = domains.into_iter().find(|one| one.domain.name == name)?;
                Some(Undo { changes: undo_domain(&deleted.domain), deleted_ms: Some(deleted.note.time_ms) })
            }
            Subject::Customer(name) => {
                let customer = directory.customer_named(name)?.id;
                let own = domains.into_iter().filter(|one| one.domain.customer == customer);
                let changes = own.flat_map(|one| undo_domain(&one.domain)).collect();
                Some(Undo { changes, deleted_ms: None })
            }
        }
    }
}

/// The changes that undo a deletion.
struct Undo {
    changes: Vec<HostingChange>,
    /// The time at which the subject gave up its name. A customer keeps its name until its purge.
    deleted_ms: Option<u64>,
}

/// The customer of an account that exists or is deleted.
pub(super) fn customer_of(directory: &Directory, id: AccountId) -> Option<CustomerId> {
    let deleted = || directory.deleted_account(id)?.account.domain;
    let home = directory.peek_account(id).map_or_else(deleted, |account| account.domain)?;
    Some(kept_domain(directory, home)?.customer)
}

/// Looks up a domain that exists or is deleted.
fn kept_domain(directory: &Directory, id: DomainId) -> Option<&HostedDomain> {
    let deleted = directory.deleted_domain(id).map(|deleted| &deleted.domain);
    directory.domain(id).map(AsRef::as_ref).or(deleted)
}

/// Whether `name` is the username or an address of a deleted account.
fn is_named(directory: &Directory, account: &Account, name: &str) -> bool {
    let Ok(address) = Address::parse(name) else {
        return account.username.as_str().eq_ignore_ascii_case(name);
    };
    let home = account.domain.and_then(|id| kept_domain(directory, id));
    home.is_some_and(|home| home.name == address.domain)
        && account.addresses.iter().any(|own| own.local.folded() == address.local.folded())
}

/// The changes that undo the deletion of a domain, after that of its parent.
fn undo_domain(domain: &HostedDomain) -> Vec<HostingChange> {
    let ids = domain.parent.into_iter().chain([domain.id]);
    ids.map(|domain| HostingChange::RestoreDomain { domain, plan: None }).collect()
}

impl fmt::Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Account(name) => write!(f, "account '{name}'"),
            Subject::Domain(name) => write!(f, "domain '{name}'"),
            Subject::Customer(name) => write!(f, "customer '{name}'"),
        }
    }
}

impl Restorer<'_> {
    fn unknown(&self, subject: Subject<'_>) -> Error {
        let id = &self.manifest.id;
        Error::NotFound(format!(
            "the backup {id} has no {subject}; choose another with --backup ID, or --backup latest"
        ))
    }

    /// Stages the directory of the backup. If `subject` is deleted but not purged there, the deletion is
    /// undone in this copy, because the backup has the subject's last state.
    pub(super) fn directory_with(&self, subject: Subject<'_>) -> Result<Directory, Error> {
        let mut old = self.stage_directory()?;
        self.undo_deletion(&mut old, subject)?;
        Ok(old)
    }

    /// Tries to undo the deletion of `subject` in a staged directory. Returns the time at which the subject
    /// gave up its name, if it has done so.
    pub(super) fn undo_deletion(
        &self,
        old: &mut Directory,
        subject: Subject<'_>,
    ) -> Result<Option<u64>, Error> {
        if self.contains(old, subject)? {
            return Ok(None);
        }
        let Some(undo) = subject.undo(old) else { return Ok(None) };
        let at = At { time_ms: self.manifest.time_ms, ..At::default() };
        let mut discarded = self.run.cache.store.transaction();
        for change in undo.changes {
            let command =
                Command { actor: Actor::System, origin: Origin::Internal, change: Change::Hosting(change) };
            // After a refusal, for example because an address was taken, the backup lacks the subject.
            let _ = old.apply(&at, &command, &mut TransactionRows(&mut discarded))?;
        }
        Ok(undo.deleted_ms)
    }

    /// Whether the directory of a backup has `subject`. A customer counts only with a domain, because its
    /// domains go first. If a claim holds the name now, only a proven domain that is gone counts.
    pub(super) fn contains(&self, old: &Directory, subject: Subject<'_>) -> Result<bool, Error> {
        let found = match subject {
            Subject::Account(name) => self.find_account(old, name).map(Owner::Account),
            Subject::Domain(name) => self.find_domain(old, name),
            Subject::Customer(name) => self.find_customer(old, name),
        };
        let now = self.live.mail.directory().read();
        match found {
            Ok(Owner::Customer(id)) => Ok(old.domains_of_customer(id).next().is_some()),
            Ok(Owner::Domain(id)) if subject.is_claim_in(&now) => {
                Ok(now.domain(id).is_none() && old.domain(id).is_some_and(|one| !old.is_unproven(one)))
            }
            Ok(_) => Ok(true),
            Err(Error::NotFound(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    pub(super) fn change(&self, change: HostingChange) -> Result<(), Error> {
        let peers = self.live.mail.peers();
        let change = Change::Hosting(change);
        self.live.wait(peers.change(self.by.actor, self.by.origin, change))??;
        Ok(())
    }

    /// Finds an account by its present name, or else by the one in the backup.
    pub(super) fn find_account(&self, old: &Directory, name: &str) -> Result<AccountId, Error> {
        let now = self.live.mail.directory().read();
        let present = now.login(name).and_then(|login| {
            old.account(login.account.id).filter(|account| account.created_ms == login.account.created_ms)
        });
        let in_renamed_domain = || {
            let Address { local, domain } = Address::parse(name).ok()?;
            let domain = old.domain(now.domain_in_backup(old, &domain)?)?.name.clone();
            old.account_at(&Address { local, domain })
        };
        let found = present.or_else(in_renamed_domain).map(|account| account.id);
        let id = found
            .or_else(|| Some(old.login(name)?.account.id))
            .ok_or_else(|| self.unknown(Subject::Account(name)))?;
        match old.was_erased_in(&now, Owner::Account(id)) {
            true => Err(Error::Invalid(format!("{name} was erased, and cannot be restored"))),
            false => Ok(id),
        }
    }

    pub(super) fn find_domain(&self, old: &Directory, name: &str) -> Result<Owner, Error> {
        let now = self.live.mail.directory().read();
        let found = Domain::parse(name).ok().and_then(|name| now.domain_in_backup(old, &name));
        found.map(Owner::Domain).ok_or_else(|| self.unknown(Subject::Domain(name)))
    }

    pub(super) fn find_customer(&self, old: &Directory, name: &str) -> Result<Owner, Error> {
        let now = self.live.mail.directory().read();
        let present = now.customer_named(name);
        let same =
            present.and_then(|live| old.customer(live.id).filter(|one| one.created_ms == live.created_ms));
        let found = same.or_else(|| old.customer_named(name));
        found
            .map(|customer| Owner::Customer(customer.id))
            .ok_or_else(|| self.unknown(Subject::Customer(name)))
    }

    /// Creates the missing objects, and pairs the accounts of the backup with the live ones.
    pub(super) fn install_directory(
        &self,
        old: &Directory,
        request: RestoreRequest,
    ) -> Result<Vec<(AccountId, AccountId)>, Error> {
        self.require_cluster_format()?;
        self.discard_staged()?;
        let plan = old.plan_restore(self.live.mail.directory(), request);
        let plan = plan.map_err(|error| Error::Invalid(error.to_string()))?;
        if !self.dry_run
            && let Err(error) = self.propose(plan.displaced, plan.steps)
        {
            // If this fails too, the next restore or the purge job removes the rest.
            let _ = self.discard_staged();
            return Err(error);
        }
        plan.created.into_iter().for_each(|name| self.run.created(name));
        plan.left_out.into_iter().for_each(|(object, reason)| self.run.left_out(object, reason));
        plan.problems.into_iter().for_each(|(object, reason)| self.run.problem(object, reason));
        Ok(plan.accounts)
    }

    /// Refuses to install rows that a node of an earlier version may be unable to read.
    pub(super) fn require_cluster_format(&self) -> Result<(), Error> {
        let active = self.live.mail.directory().read().format();
        match self.manifest.cluster_format {
            Some(format) if format > active => Err(Error::Invalid(format!(
                "the data needs cluster format {format}, but {active} is active; finish the upgrade first"
            ))),
            _ => Ok(()),
        }
    }

    fn propose(&self, mut displaced: Vec<Domain>, steps: Vec<InstallStep>) -> Result<(), Error> {
        let run = u64::from_be_bytes(crate::run::random()?);
        for step in steps {
            self.run.repository.tick()?;
            // A displacement is not undone if the restore fails, so it waits until a name is needed.
            if matches!(step, InstallStep::Domain { .. }) {
                for name in std::mem::take(&mut displaced) {
                    let change = Change::Claim(ClaimChange::Displace(name));
                    self.live.wait(self.live.mail.peers().system_change(change))??;
                }
            }
            self.change(HostingChange::Install { run, step })?;
        }
        Ok(())
    }

    /// Removes the objects that an interrupted restore has staged.
    fn discard_staged(&self) -> Result<(), Error> {
        let purges = self.live.mail.directory().read().purges_of_staged();
        purges.into_iter().filter(|_| !self.dry_run).try_for_each(|purge| self.change(purge))
    }
}
