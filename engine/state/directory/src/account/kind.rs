//! Team mailboxes and rooms: accounts that have members instead of a login (decision 175).
//!
//! Invariants:
//! - Such an account holds no credential and no role. Every command is checked for this.
//! - A member is the holder of an ordinary grant, and there is no second list. Members therefore follow
//!   renames, deletions, moves and restores as all grants do.

use crate::account::acl::{Grantee, Shared};
use crate::command::{Change, NewAccount};
use crate::model::Account;
use crate::policy::features::Feature;
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::store::tables::Directory;
pub use estafette_model::AccountKind;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId, Rights};
use serde::{Deserialize, Serialize};

/// The most members of a team mailbox or a room.
pub const TEAM_MEMBERS_MAX: usize = 500;

/// The argument of [`Change::Team`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum TeamChange {
    /// Creates a team mailbox or a room with its members.
    #[n(0)] Create {
        /// The domain of the account.
        #[n(0)] domain: DomainId,
        /// The new account, which has no password and no role.
        #[n(1)] account: NewAccount,
        /// Its kind.
        #[n(2)] kind: AccountKind,
        /// Persons of the same customer.
        #[n(3)] members: Vec<AccountId>,
    },
    /// Changes the kind of an account, its members, or both. Idempotent.
    #[n(1)] Update {
        /// The account.
        #[n(0)] account: AccountId,
        /// The new kind; `None` keeps it.
        #[n(1)] kind: Option<AccountKind>,
        /// Persons of the same customer who become members.
        #[n(2)] add: Vec<AccountId>,
        /// The accounts that cease to be members.
        #[n(3)] remove: Vec<AccountId>,
    },
}

impl TeamChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            TeamChange::Create { .. } => "account.create",
            TeamChange::Update { kind: Some(_), .. } => "account.kind",
            TeamChange::Update { kind: None, .. } => "account.team",
        }
    }

    /// The members that the change adds.
    pub fn added(&self) -> &[AccountId] {
        match self {
            TeamChange::Create { members, .. } => members,
            TeamChange::Update { add, .. } => add,
        }
    }
}

/// Why a change that concerns a team mailbox or a room was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum TeamRefusal {
    /// The change would give the account a credential.
    #[error("a team mailbox or a room has no login; add members, or turn it into a personal account")]
    #[n(0)] NoLogin,
    /// The account would have a role, or administer a domain, without being able to log in.
    #[error("a team mailbox or a room cannot be an administrator or a delegate; give that role to a person")]
    #[n(1)] NoRole,
    /// The account of a person was to get members.
    #[error("only a team mailbox or a room has members; change the kind of the account, or share its mail")]
    #[n(2)] NoTeam,
    /// The name is unknown, belongs to another customer, or has no login.
    #[error("{name} cannot be a member, because it is no personal account of the same customer")]
    #[n(3)] InvalidMember {
        /// The name as it was given, or the ID.
        #[n(0)] name: String,
    },
}

impl TeamRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            TeamRefusal::NoLogin => "team-no-login",
            TeamRefusal::NoRole => "team-no-role",
            TeamRefusal::NoTeam => "not-a-team",
            TeamRefusal::InvalidMember { .. } => "invalid-member",
        }
    }
}

impl From<TeamRefusal> for Refusal {
    fn from(refusal: TeamRefusal) -> Refusal {
        Refusal::Team(refusal)
    }
}

/// What it means to be a member of an account of some kind.
pub(crate) struct Membership {
    /// The object of the grant.
    pub(crate) on: Shared,
    /// The rights of a member. They lack `a`, so that only administrators admit members.
    pub(crate) rights: Rights,
    /// The feature that the plan must include.
    pub(crate) feature: Feature,
}

impl Membership {
    /// `None` for a person.
    pub(crate) fn of(kind: AccountKind) -> Option<Membership> {
        let rights = Rights::ALL.without(Rights::ADMINISTER);
        match kind {
            AccountKind::Person => None,
            AccountKind::Team => {
                Some(Membership { on: Shared::Mail, rights, feature: Feature::TeamMailboxes })
            }
            AccountKind::Room => Some(Membership {
                on: Shared::calendar("default"),
                rights: rights.without(Rights::POST),
                feature: Feature::Rooms,
            }),
        }
    }
}

impl Account {
    /// Whether it is a person, a team mailbox or a room.
    pub fn kind(&self) -> AccountKind {
        self.shared_kind.unwrap_or_default()
    }

    /// Whether it can hold credentials, which only a person can.
    pub fn has_login(&self) -> bool {
        self.kind() == AccountKind::Person
    }

    /// Whether an alias for everyone in its domain reaches it. The members of a group or a team would
    /// get the message twice, and an invitation would book every room.
    pub(crate) fn counts_as_everyone(&self) -> bool {
        self.has_login() && !self.services.group
    }
}

impl Directory {
    /// The kind of an account. An unknown account counts as a person.
    pub fn kind_of(&self, id: AccountId) -> AccountKind {
        self.account(id).map(|account| account.kind()).unwrap_or_default()
    }

    /// The persons who are members of a team mailbox or a room, even if they are disabled, in the order of
    /// their IDs. Somebody with fewer rights is an ordinary grantee.
    pub fn members_of(&self, team: AccountId) -> Vec<AccountId> {
        self.account(team).map(|account| self.members_in(account)).unwrap_or_default()
    }

    fn members_in(&self, team: &Account) -> Vec<AccountId> {
        let Some(membership) = Membership::of(team.kind()) else { return Vec::new() };
        let members = self.grants_of(team.id).filter_map(|(on, grantee, rights)| {
            let Grantee::Account(id) = grantee else { return None };
            let has_grant = *on == membership.on && rights.has(membership.rights);
            (has_grant && self.account(id)?.has_login()).then_some(id)
        });
        members.collect()
    }

    /// The primary addresses of [`Directory::members_of`], sorted.
    pub fn member_addresses(&self, team: &Account) -> Vec<String> {
        let members = self.members_in(team).into_iter().map(Grantee::Account);
        let mut addresses: Vec<String> = members.filter_map(|member| self.grantee_name(member)).collect();
        addresses.sort();
        addresses
    }

    /// [`Directory::allowed`] for a [`TeamChange`]. A delegate admits no member, as it makes no grant. Nor
    /// does it change a kind, which would let it give a team a password, or detach a person from LDAP.
    pub(crate) fn allowed_team(&self, actor: AccountId, change: &TeamChange) -> Result<(), Refusal> {
        let domain = match change {
            TeamChange::Create { domain, account, .. } => {
                self.allowed(actor, &Change::CreateAccount { domain: *domain, account: account.clone() })?;
                *domain
            }
            TeamChange::Update { account, .. } if *account == actor => return Err(Refusal::NotAllowed),
            TeamChange::Update { account, .. } => {
                let target = self.account(*account).ok_or(Refusal::NotAllowed)?;
                self.opens(actor, target, Right::Accounts)?;
                target.domain.ok_or(Refusal::NoMailbox)?
            }
        };
        let converts = matches!(change, TeamChange::Update { account, kind: Some(kind), .. }
            if *kind != self.kind_of(*account));
        let grants = converts || !change.added().is_empty();
        if grants && !self.administers(actor, domain) { Err(Refusal::NotAllowed) } else { Ok(()) }
    }
}
