//! Finds an owner in the directory of a backup, and installs the parts of its image that the live
//! directory lacks. The directory crate plans the commands (decision 096).

use super::Restorer;
use crate::Error;
use estafette_directory::{Change, Directory, HostingChange, InstallStep, Owner, RestoreRequest};
use estafette_types::{AccountId, Address, Domain};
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

    /// Whether the directory of the backup has `subject`.
    pub(super) fn contains(&self, subject: Subject<'_>) -> Result<bool, Error> {
        let old = self.stage_directory()?;
        let found = match subject {
            Subject::Account(name) => self.find_account(&old, name).map(Owner::Account),
            Subject::Domain(name) => self.find_domain(&old, name),
            Subject::Customer(name) => self.find_customer(&old, name),
        };
        match found {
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
            && let Err(error) = self.propose(plan.steps)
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

    fn propose(&self, steps: Vec<InstallStep>) -> Result<(), Error> {
        let run = u64::from_be_bytes(crate::run::random()?);
        for step in steps {
            self.run.repository.tick()?;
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
