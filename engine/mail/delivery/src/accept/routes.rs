//! Resolves recipients, and verifies at the old server those that only it can know (decision 119).
//!
//! Invariant: a route that is resolved again starts from the same point as before.

use super::quota::is_postmaster;
use super::{Acceptor, Problem};
use estafette_directory::{Directory, Poster, Resolution, Targets};
use estafette_node::admission::{Claimant, offload, offload_for, pace};
use estafette_types::{AccountId, Address, Domain, ForwardPath, ReversePath};
use futures_util::future::BoxFuture;

/// Asks other servers about the addresses of hosted domains.
pub trait Verifier: Send + Sync {
    /// Returns whether the node's settings route the unknown recipients of `domain` to a relay host.
    fn has_route(&self, domain: &Domain) -> bool;

    /// Returns whether the other server accepts mail for `address`; `None` without a definite reply.
    fn exists<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, Option<bool>>;
}

/// The result of resolving a recipient. It can be reused until the directory changes.
#[derive(Clone, Debug)]
pub struct Route {
    /// The mailboxes and remote addresses that the recipient leads to, or why it is rejected. Empty for
    /// a recipient of another domain that may be relayed to, and for one of an old server.
    pub targets: Result<Targets, Problem>,
    start: Start,
    revision: u64,
    /// Whether the targets apply only if the old server lacks the address.
    yields: bool,
}

/// The point from which a recipient is resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Address,
    /// The address, which the old server has refused.
    Here,
    /// The address, which the old server has accepted.
    There,
    /// An account that the address has led to.
    Account(AccountId),
}

impl Route {
    /// Returns the number of mailboxes and remote addresses that the recipient leads to, and at least 1.
    pub fn width(&self) -> usize {
        let count = |to: &Targets| to.mailboxes.len() + to.outside.len() + to.repeated.len();
        self.targets.as_ref().map_or(0, count).max(1)
    }

    /// Returns whether the recipient is unknown here, and goes to the old server.
    pub fn is_relayed(&self) -> bool {
        self.targets.as_ref().is_ok_and(|targets| targets.is_relayed)
    }

    /// Returns whether the recipient leads through an alias or a group that limits its senders.
    pub fn is_restricted(&self) -> bool {
        self.targets.as_ref().is_ok_and(|targets| targets.restricted.is_some())
    }

    /// Returns whether the recipient goes to the old server, provided that it exists there.
    pub fn needs_verification(&self) -> bool {
        self.yields || self.is_relayed()
    }
}

impl Acceptor {
    /// Precedes any walk through the aliases, groups and forwards behind `address`. Within a
    /// [metered](estafette_node::admission::metered) future, a long walk then runs on a worker, in the
    /// share of the customer that has the address.
    #[crate::boxed]
    pub async fn meter_expansion(&self, address: &Address) {
        let claimant = {
            let directory = self.directory().read();
            directory.expands_widely(address).then(|| Claimant::domain_named(&directory, &address.domain))
        };
        match claimant {
            Some(claimant) => offload_for(claimant).await,
            None => pace().await,
        }
    }

    /// Like [`Acceptor::meter_expansion`], for a recipient of the envelope.
    #[crate::boxed]
    pub async fn meter_recipient(&self, path: &ForwardPath) {
        let address = self.unless_postmaster(path, &self.directory().read());
        match address {
            Some(address) => self.meter_expansion(address).await,
            None => offload().await,
        }
    }

    /// Returns in whose share a message is processed: that of its submitter, or else that of the customer
    /// to which its `first` recipient belongs.
    pub fn claimant(&self, submitter: Option<AccountId>, first: Option<&ForwardPath>) -> Claimant {
        let directory = self.directory().read();
        match (submitter, first) {
            (Some(account), _) => Claimant::account(&directory, account),
            (None, Some(ForwardPath::Address(to))) => Claimant::domain_named(&directory, &to.domain),
            (None, _) => Claimant::SERVER,
        }
    }

    /// Resolves a recipient through aliases, groups and forwards. `relay` permits other domains.
    pub fn resolve(&self, path: &ForwardPath, relay: bool) -> Route {
        self.resolve_from(Start::Address, path, relay)
    }

    pub(super) fn resolve_from(&self, start: Start, path: &ForwardPath, relay: bool) -> Route {
        let revision = self.directory().revision();
        let targets = self.targets(start, path, relay).and_then(|found| self.limit_forwards(found, None));
        let yields = start == Start::Address
            && matches!(path, ForwardPath::Address(to) if self.directory().read().yields_to_old_server(to));
        Route { targets, start, revision, yields }
    }

    /// Asks the old server about a recipient that [needs it](Route::needs_verification). If it refuses the
    /// recipient, the local address or the catch-all applies. Without its reply, the result is
    /// [`Problem::Unverified`], except for `postmaster` (RFC 5321 §4.5.1).
    #[crate::boxed]
    pub async fn verify(&self, route: Route, path: &ForwardPath) -> Route {
        let exists = match path {
            ForwardPath::Address(address) => self.verifier.exists(address).await,
            ForwardPath::Postmaster => None,
        };
        match exists {
            Some(true) if route.yields => self.resolve_from(Start::There, path, false),
            Some(true) => route,
            Some(false) => self.resolve_from(Start::Here, path, false),
            None if is_postmaster(path) => self.resolve_from(Start::Here, path, false),
            None => Route { targets: Err(Problem::Unverified), ..route },
        }
    }

    /// Reduces a route to the targets that `poster` may reach, or to [`Problem::Restricted`]. The result
    /// can be reduced again for another view of the sender.
    pub fn for_poster(&self, route: Route, poster: Poster<'_>) -> Route {
        if !route.is_restricted() {
            return route;
        }
        let targets = route.targets.and_then(|targets| {
            let resolution = self.directory().read().for_poster(Resolution::Deliver(targets), poster);
            match resolution {
                Resolution::Deliver(targets) => self.limit_forwards(targets, Some(poster)),
                Resolution::Suspended => Err(Problem::Suspended),
                _ => Err(Problem::Restricted),
            }
        });
        Route { targets, ..route }
    }

    /// Returns whether `path` is an SRS address and `sender` cannot be that of a bounce.
    pub fn is_misused_srs(&self, sender: &ReversePath, path: &ForwardPath) -> bool {
        let ForwardPath::Address(address) = path else { return false };
        crate::srs::is_srs(&self.directory().read(), address) && !crate::srs::is_bounce_sender(sender)
    }

    /// Returns `known` if the directory has not changed since it was resolved, and resolves otherwise.
    pub fn refresh(&self, known: Option<Route>, path: &ForwardPath, relay: bool) -> Route {
        let start = known.as_ref().map_or(Start::Address, |route| route.start);
        let current = known.filter(|route| route.revision == self.directory().revision());
        current.unwrap_or_else(|| self.resolve_from(start, path, relay))
    }

    fn targets(&self, start: Start, path: &ForwardPath, relay: bool) -> Result<Targets, Problem> {
        let directory = self.directory().read();
        let resolution = match self.unless_postmaster(path, &directory) {
            None => directory.resolve_postmaster(),
            Some(address) => self.resolution(&directory, start, address)?,
        };
        match resolution {
            Resolution::Deliver(targets) => Ok(targets),
            Resolution::OldServer => Ok(Targets { is_relayed: true, ..Targets::default() }),
            Resolution::NotLocal if relay => Ok(Targets::default()),
            Resolution::NotLocal => Err(Problem::NotLocal),
            Resolution::Unknown => Err(Problem::Unknown),
            Resolution::Disabled => Err(Problem::Disabled),
            Resolution::Suspended => Err(Problem::Suspended),
            Resolution::Bounce => Err(Problem::Bounce),
            Resolution::Loop => Err(Problem::Loop),
            Resolution::TooMany => Err(Problem::TooMany),
        }
    }

    fn resolution(&self, directory: &Directory, start: Start, to: &Address) -> Result<Resolution, Problem> {
        let start = match start {
            Start::Account(account) => return Ok(directory.resolve_account(account, to)),
            Start::There if directory.yields_to_old_server(to) => return Ok(Resolution::OldServer),
            Start::There | Start::Address => Start::Address,
            Start::Here => Start::Here,
        };
        if let Some(resolution) = crate::report_address::resolve(directory, to) {
            return Ok(resolution);
        }
        let has_route = || self.verifier.has_route(&to.domain);
        let is_time_in_doubt =
            || self.mail.as_ref().is_some_and(|mail| mail.peers().confirmed_time_ms().is_none());
        match (crate::srs::resolve(directory, self.directory().data_key(), to), start) {
            (Ok(Resolution::OldServer), Start::Here) => Ok(directory.resolve_here(to)),
            (Ok(Resolution::Unknown), Start::Address)
                if has_route() && !Directory::is_source_routed(&to.local) =>
            {
                Ok(Resolution::OldServer)
            }
            // The old server forwards mail too, under SRS addresses of its own.
            (Err(_), Start::Address) if directory.resolve(to) == Resolution::OldServer => {
                Ok(Resolution::OldServer)
            }
            // The refusal would be permanent, and would rest on this node's clock alone.
            (Err(Problem::Srs(estafette_srs::Error::Expired)), _) if is_time_in_doubt() => {
                Err(Problem::Unverified)
            }
            (resolved, _) => resolved,
        }
    }
}
