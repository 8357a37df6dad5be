//! The commands of a migration, and the reasons for refusing them.

use super::{OldPassword, OldServer, ServerChange};
use crate::account::imap_import::ImapProgress;
use crate::command::Change;
use crate::refusal::Refusal;
use crate::seal::Sealed;
use estafette_model::Phrase;
use estafette_record::{Decode, Encode, cluster_formats};
use estafette_types::{AccountId, DomainId};
use serde::{Deserialize, Serialize};

/// A change to the migration of a domain. [`crate::DomainChange`] sets the domain's state.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum MigrationChange {
    /// Sets or replaces the own old server of a domain.
    #[n(0)] SetOldServer {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The server.
        #[n(1)] server: OldServer,
        /// Whether the stored master user takes the place of the one in `server`.
        #[n(2)] keeps_master: bool,
        /// Whether the passwords of the accounts are removed, which a new address requires.
        #[n(3)] forgets_passwords: bool,
    },
    /// Removes the old server of a domain that is not migrating. A shared one only loses the domain.
    #[n(1)] RemoveOldServer(#[n(0)] DomainId),
    /// Makes a domain live as soon as the late arrivals of all its accounts have been collected.
    #[n(2)] Finish(#[n(0)] DomainId),
    /// Changes the move of one account.
    #[n(3)] Account(#[n(0)] AccountId, #[n(1)] MoveChange),
    /// Changes a server that domains share.
    #[n(4)] Server(#[n(0)] ServerChange),
}

/// A change to the move of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum MoveChange {
    /// Begins the move. An account that is on its way, or was copied, only takes the password.
    #[n(0)] Queue {
        /// The login name, if it is not [`crate::Directory::old_login`].
        #[n(0)] login: Option<String>,
        /// The account's password on the old server.
        #[n(1)] password: Option<Sealed>,
        /// The number of the batch.
        #[n(2)] batch: u64,
    },
    /// Leaves the account on the old server. The mail that was copied stays.
    #[n(1)] Cancel,
    /// Switches the account without a copy or a comparison, or takes that back.
    #[n(2)] Mark {
        /// Whether the account belongs here.
        #[n(0)] moved: bool,
    },
    /// Stores a password for the copy, if one is needed. The server proposes this change.
    #[n(3)] Learn {
        /// The [`OldServer::host`] that has accepted the password.
        #[n(0)] host: String,
        /// The login.
        #[n(1)] password: OldPassword,
    },
    /// Records the work on a move. The server proposes this change.
    #[n(4)] Step {
        /// The worker's [`crate::AccountMigration::run`].
        #[n(0)] run: u64,
        /// The step.
        #[n(1)] step: MoveStep,
    },
    /// Sets [`crate::AccountMigration::confirmed`]. The server proposes this change.
    #[n(5)] Confirm {
        /// The [`OldServer::host`] that has accepted the password.
        #[n(0)] host: String,
        /// The login name.
        #[n(1)] login: String,
    },
}

/// A step of the worker that moves an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum MoveStep {
    /// Raises the run by one, which fences the previous worker. A queued account begins copying.
    #[n(0)] Claim,
    /// Returns from copying to the queue.
    #[n(1)] Wait,
    /// Stores the progress.
    #[n(2)] Report(#[n(0)] ImapProgress),
    /// Goes from copying to switching.
    #[n(3)] Switch,
    /// Returns from switching to copying.
    #[n(4)] Resume,
    /// Completes the switch.
    #[n(5)] Moved(#[n(0)] ImapProgress),
    /// Leaves the account on the old server.
    #[n(6)] Fail {
        /// The last progress, with its errors.
        #[n(0)] progress: ImapProgress,
        /// The findings of the comparison.
        #[n(1)] differences: Vec<Phrase>,
    },
    /// Records a collection of late arrivals.
    #[n(7)] Collected {
        /// The [`crate::Directory::finishing_ms`] from before the collection began.
        #[n(0)] finishing_ms: Option<u64>,
        /// The number of messages that it has added.
        #[n(1)] added: u64,
        /// The reason why it is incomplete.
        #[n(2)] error: Option<String>,
    },
}

cluster_formats!(MigrationChange {
    FORMAT_FIRST: [SetOldServer, RemoveOldServer, Finish],
} nested {
    Account: 1, Server: 0,
});

cluster_formats!(MoveChange { FORMAT_FIRST: [Queue, Cancel, Mark, Learn, Confirm] } nested { Step: step });

cluster_formats!(MoveStep { FORMAT_FIRST: [Claim, Wait, Report, Switch, Resume, Moved, Fail, Collected] });

impl From<MigrationChange> for Change {
    fn from(change: MigrationChange) -> Change {
        Change::Migration(Box::new(change))
    }
}

impl MigrationChange {
    pub(crate) fn account(&self) -> Option<AccountId> {
        if let MigrationChange::Account(id, _) = self { Some(*id) } else { None }
    }

    /// The domain of a change that concerns no single account.
    pub(crate) fn domain(&self) -> Option<DomainId> {
        match self {
            MigrationChange::SetOldServer { domain, .. }
            | MigrationChange::RemoveOldServer(domain)
            | MigrationChange::Finish(domain)
            | MigrationChange::Server(ServerChange::AddDomain { domain, .. }) => Some(*domain),
            MigrationChange::Account(..) | MigrationChange::Server(_) => None,
        }
    }

    /// Whether only the server proposes the change.
    pub(crate) fn is_internal(&self) -> bool {
        match self {
            MigrationChange::Account(_, change) => {
                matches!(
                    change,
                    MoveChange::Learn { .. } | MoveChange::Confirm { .. } | MoveChange::Step { .. }
                )
            }
            MigrationChange::Server(ServerChange::Waves(_, change)) => change.is_internal(),
            _ => false,
        }
    }

    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        match self {
            MigrationChange::Account(_, MoveChange::Step { step, .. }) => {
                !matches!(step, MoveStep::Moved(_) | MoveStep::Fail { .. })
            }
            _ => self.is_internal(),
        }
    }

    pub(crate) fn code(&self) -> &'static str {
        match self {
            MigrationChange::SetOldServer { .. } | MigrationChange::RemoveOldServer(_) => "migration.server",
            MigrationChange::Finish(_) => "migration.finish",
            MigrationChange::Account(_, MoveChange::Queue { .. }) => "migration.start",
            MigrationChange::Account(_, MoveChange::Cancel) => "migration.cancel",
            MigrationChange::Account(_, MoveChange::Mark { .. }) => "migration.mark",
            MigrationChange::Account(..) => "migration.report",
            MigrationChange::Server(change) => change.code(),
        }
    }
}

/// Why a change that concerns a migration was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum MigrationRefusal {
    /// The step belongs to another run or phase.
    #[error("the move was cancelled, or another node has taken it over")]
    #[n(0)] Superseded,
    /// The change needs a migrating domain.
    #[error("the domain is not migrating; set its state to migrating first")]
    #[n(1)] NotMigrating,
    /// The change would cut accounts off from their old mailboxes.
    #[error("the domain is migrating; finish the migration first")]
    #[n(2)] Migrating,
    /// The domain has no old server.
    #[error("the domain has no old server; name it with `estafette migration server`")]
    #[n(3)] NoOldServer,
    /// Nothing opens the account on the old server.
    #[error("the account's old password is not known; give it, name a master user, or wait for a login")]
    #[n(4)] NoPassword,
    /// The domain cannot go live yet.
    #[error("accounts that have not moved: {count}; move them, mark them as moved, or use --force")]
    #[n(5)] Unmoved {
        /// The number of accounts that are on the old server.
        #[n(0)] count: u64,
    },
    /// Going live needs a last collection.
    #[error("mail may have arrived in the old mailboxes; use `estafette migration finish`, or --force")]
    #[n(6)] NotCollected,
    /// The state `preparing` would take the mail of working accounts away.
    #[error("the domain has accounts in service here, whose mail would follow the MX records; use --force")]
    #[n(7)] InService,
    /// A move is under way.
    #[error("an account is being moved; wait for that, or cancel its move")]
    #[n(8)] Moving,
    /// The account was copied and switched.
    #[error("the account has moved already, and its new mail is here")]
    #[n(9)] Moved,
    /// The account is here without a copy.
    #[error("the account counts as moved; if it is on the old server, use `estafette migration mark --unmoved`")]
    #[n(10)] Marked,
    /// The address of the old server changes, but the master user's password was not given again.
    #[error("a stored password is never sent to another host or port; give the master user's password again")]
    #[n(11)] MasterPassword,
    /// The address of the old server changes, and passwords of accounts are stored.
    #[error("stored passwords are never sent to another host or port; use --forget-passwords")]
    #[n(12)] StoredPasswords,
    /// An IMAP import of the account has not ended.
    #[error("the account has an unfinished IMAP import; wait for it, or cancel it")]
    #[n(13)] Importing,
    /// An operator's master user would open a mailbox whose name a customer may have chosen.
    #[error("a customer may have named this account; wait for its login, or confirm its old name with --login")]
    #[n(14)] UnconfirmedLogin,
    /// A customer would make this server speak SMTP to a port of another service.
    #[error("only an operator can choose other ports than 25 for incoming mail, and 465 or 587 for submission")]
    #[n(15)] UnusualPort,
    /// An API token would choose which password of the old server an account gets.
    #[error("an API token cannot change an account's name or password on the old server; sign in with a password")]
    #[n(16)] ByToken,
    /// No old server has the name or the ID.
    #[error("there is no such old server; see `estafette old-server list`")]
    #[n(17)] UnknownServer,
    /// The change would set the server of one domain, which has it in common with others.
    #[error("the domain belongs to the old server {name}; use `estafette old-server change {name}`")]
    #[n(18)] Shared {
        /// The name of the server.
        #[n(0)] name: String,
    },
    /// The change needs a shared server.
    #[error("this old server is a domain's own; add the domain to one from `estafette old-server create`")]
    #[n(19)] NotShared,
    /// The deletion of a server would cut accounts off from their old mailboxes.
    #[error("domains are migrating from this old server; finish their migration first")]
    #[n(20)] ServerInUse,
    /// A master user would open a name that the addresses of other domains lead to as well.
    #[error("the derived old login name may be a stranger's; wait for a login, or give it with --login")]
    #[n(21)] DerivedLogin,
}

impl From<MigrationRefusal> for Refusal {
    fn from(refusal: MigrationRefusal) -> Refusal {
        Refusal::Migration(refusal)
    }
}

impl MigrationRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            MigrationRefusal::Superseded => "move-superseded",
            MigrationRefusal::NotMigrating => "domain-not-migrating",
            MigrationRefusal::Migrating => "domain-migrating",
            MigrationRefusal::NoOldServer => "no-old-server",
            MigrationRefusal::NoPassword => "no-old-password",
            MigrationRefusal::Unmoved { .. } => "unmoved-accounts",
            MigrationRefusal::NotCollected => "last-collection-needed",
            MigrationRefusal::InService => "domain-in-service",
            MigrationRefusal::Moving => "move-in-progress",
            MigrationRefusal::Moved => "account-moved",
            MigrationRefusal::Marked => "account-marked-moved",
            MigrationRefusal::MasterPassword => "master-password-needed",
            MigrationRefusal::StoredPasswords => "old-passwords-stored",
            MigrationRefusal::Importing => "import-in-progress",
            MigrationRefusal::UnconfirmedLogin => "old-login-unconfirmed",
            MigrationRefusal::UnusualPort => "old-server-port",
            MigrationRefusal::ByToken => "old-login-by-token",
            MigrationRefusal::UnknownServer => "unknown-old-server",
            MigrationRefusal::Shared { .. } => "old-server-shared",
            MigrationRefusal::NotShared => "old-server-not-shared",
            MigrationRefusal::ServerInUse => "old-server-in-use",
            MigrationRefusal::DerivedLogin => "old-login-derived",
        }
    }
}
