//! Decides whose share a piece of work uses.

use estafette_directory::Directory;
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::net::IpAddr;

/// The holder of a share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Party {
    /// All work without a customer, which together has one share.
    Server,
    Customer(CustomerId),
    /// Work that may fill the pool.
    Sole,
}

/// One of those who take turns within a share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Member {
    Anyone,
    Account(AccountId),
    Network(IpAddr),
}

/// The customer, and the account or client, for which work is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Claimant {
    pub(super) party: Party,
    pub(super) member: Member,
}

impl Claimant {
    /// Work that belongs to no customer. It has the share of one.
    pub const SERVER: Claimant = Claimant { party: Party::Server, member: Member::Anyone };
    /// Work that may fill a pool: an operator's, or that of a pool which customers do not share.
    pub const UNRESTRICTED: Claimant = Claimant { party: Party::Sole, member: Member::Anyone };

    fn new(directory: &Directory, customer: Option<CustomerId>, member: Member) -> Claimant {
        let party = match customer {
            None => Party::Server,
            Some(_) if directory.has_one_customer() => Party::Sole,
            Some(customer) => Party::Customer(customer),
        };
        Claimant { party, member }
    }

    /// Work in an account, whoever has asked for it.
    pub fn account(directory: &Directory, account: AccountId) -> Claimant {
        Claimant::new(directory, directory.customer_of_account(account), Member::Account(account))
    }

    /// Work for a customer as a whole.
    pub fn of_customer(directory: &Directory, customer: CustomerId) -> Claimant {
        Claimant::new(directory, Some(customer), Member::Anyone)
    }

    /// Work for a domain, or for the server if there is none.
    pub fn domain(directory: &Directory, domain: Option<DomainId>) -> Claimant {
        Claimant::new(directory, domain.and_then(|id| directory.customer_of_domain(id)), Member::Anyone)
    }

    /// Work for the domain or domain alias `name`, or for the server if it is not hosted.
    pub fn domain_named(directory: &Directory, name: &Domain) -> Claimant {
        Claimant::domain(directory, directory.domain_named(name).map(|domain| domain.id))
    }

    /// Work on a password of the login `name`, for a client in `network`. No account is looked up, so
    /// the time spent waiting does not tell whether the login exists.
    pub fn login(directory: &Directory, name: &str, network: Option<IpAddr>) -> Claimant {
        let member = network.map_or(Member::Anyone, Member::Network);
        Claimant { member, ..Claimant::domain(directory, directory.domain_of_login_name(name)) }
    }

    /// The customer of this claimant as a whole.
    pub fn customer(self) -> Claimant {
        Claimant { member: Member::Anyone, ..self }
    }

    /// Whether no customer's share limits this claimant.
    pub fn is_sole(self) -> bool {
        self.party == Party::Sole
    }

    /// Whether both use the share of the same customer.
    pub fn shares_with(self, other: Claimant) -> bool {
        self.party == other.party
    }
}
