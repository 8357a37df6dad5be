//! The durable side of signing in: API tokens, linked accounts, the shared sign-in, and the epochs
//! that end web sessions. The sessions themselves are in the shared-state group.
//!
//! Invariants:
//! - Only hashes of tokens and passwords are stored.
//! - A link is directed: its holder has proved the other account's credentials, not the reverse.
//! - An epoch never takes a value twice, so a session that has ended is never valid again.

use crate::login::password::PasswordHash;
use crate::model::{Account, Role};
use crate::store::references::{IdMap, References, required};
use crate::store::tables::{Directory, RecordName};
pub use estafette_model::TokenArea;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most API tokens of one account.
pub const API_TOKENS_MAX: usize = 50;
/// The most accounts that one account links to.
pub const ACCOUNT_LINKS_MAX: usize = 20;

/// The restrictions of a token, which apply in addition to the present rights of its account.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct TokenScope {
    /// Whether only `GET` and `HEAD` are allowed.
    #[n(0)] pub read_only: bool,
    /// The allowed areas; `None` allows all but those that [must be listed](TokenArea::must_be_listed).
    #[n(1)] pub areas: Option<BTreeSet<TokenArea>>,
    /// The only domain, with its subdomains, that the token reaches.
    #[n(2)] pub domain: Option<DomainId>,
}

/// An API token.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ApiToken {
    /// A random number that names the token in public.
    #[n(0)] pub id: u32,
    /// The BLAKE3 hash of the token.
    #[cbor(n(1), with = "as_bytes")] pub hash: [u8; 32],
    /// What the token is used for.
    #[n(2)] pub name: String,
    /// The restrictions.
    #[n(3)] pub scope: TokenScope,
    /// The log time of creation, in milliseconds since the Unix epoch. Ignored in a change.
    #[n(4)] pub created_ms: u64,
    /// The end of validity, in milliseconds since the Unix epoch.
    #[n(5)] pub expires_ms: Option<u64>,
}

/// The permission to switch to another account.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AccountLink {
    /// The other account.
    #[n(0)] pub to: AccountId,
    /// The other account's standing when the link was made. The link does not reach a higher one.
    #[n(1)] pub standing: Standing,
    /// The log time of creation, in milliseconds since the Unix epoch.
    #[n(2)] pub created_ms: u64,
}

/// How much power an account has over others, in ascending order.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum Standing {
    /// None.
    #[n(0)] Owner,
    /// Some rights in a domain.
    #[n(1)] Delegate,
    /// All rights in at least one domain.
    #[n(2)] Administrator,
    /// All rights.
    #[n(3)] Operator,
}

/// The sign-in state of one account.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SignInRecord {
    /// Changes whenever all web sessions of the account must end.
    #[n(0)] pub epoch: u64,
    /// Whether a web sign-in ends the account's other web sessions.
    #[n(1)] pub single_session: bool,
    /// The API tokens, oldest first.
    #[n(2)] pub tokens: Vec<ApiToken>,
    /// The accounts to which this one can switch, oldest first.
    #[n(3)] pub links: Vec<AccountLink>,
    /// The password of the shared sign-in, which leads to a choice among this account and `links`.
    #[n(4)] pub shared_password: Option<PasswordHash>,
}

/// A change to a [`SignInRecord`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum SignInChange {
    /// Adds an API token. Idempotent.
    #[n(0)] CreateToken(#[n(0)] ApiToken),
    /// Removes an API token. Idempotent.
    #[n(1)] RevokeToken {
        /// The token's [`ApiToken::id`].
        #[n(0)] id: u32,
    },
    /// Adds or renews a link. The proposer has verified the other account's credentials.
    #[n(2)] Link {
        /// The other account.
        #[n(0)] to: AccountId,
        /// The hash against which the password was verified, which must still be current.
        #[n(1)] verified: PasswordHash,
    },
    /// Removes the links between two accounts, in both directions. Idempotent.
    #[n(3)] Unlink {
        /// The other account.
        #[n(0)] other: AccountId,
    },
    /// Sets or removes the password of the shared sign-in.
    #[n(4)] SetSharedPassword(#[n(0)] Option<PasswordHash>),
    /// Allows only one web session at a time, or any number.
    #[n(5)] SetSingleSession(#[n(0)] bool),
}

impl SignInChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            SignInChange::CreateToken(_) => "account.token.create",
            SignInChange::RevokeToken { .. } => "account.token.revoke",
            SignInChange::Link { .. } => "account.link",
            SignInChange::Unlink { .. } => "account.unlink",
            SignInChange::SetSharedPassword(_) => "account.shared-sign-in",
            SignInChange::SetSingleSession(_) => "account.single-session",
        }
    }

    /// Whether the change adds a way to sign in, which an administrator may not do for others.
    pub(crate) fn adds_credential(&self) -> bool {
        matches!(
            self,
            SignInChange::CreateToken(_)
                | SignInChange::Link { .. }
                | SignInChange::SetSharedPassword(Some(_))
        )
    }
}

impl References for SignInRecord {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.tokens.retain_mut(|token| required(&mut token.scope.domain, ids));
        self.links.retain_mut(|link| link.to.translate(ids));
        true
    }
}

impl Directory {
    /// The sign-in state of an account; `None` stands for the default.
    pub fn sign_in(&self, account: AccountId) -> Option<&Arc<SignInRecord>> {
        self.sign_ins.get(&account)
    }

    /// The accounts that hold a link to this one, with that link, by ID.
    pub fn links_to(&self, to: AccountId) -> impl Iterator<Item = (AccountId, &AccountLink)> {
        let [first, last] = [0, u64::MAX].map(|id| (to, RecordName::SignIn(AccountId(id))));
        self.references.range(first..=last).filter_map(move |(_, name)| {
            let RecordName::SignIn(holder) = name else { return None };
            Some((*holder, self.sign_in(*holder)?.links.iter().find(|link| link.to == to)?))
        })
    }

    /// The accounts that have API tokens, with their sign-in state, by ID.
    pub fn token_holders(&self) -> impl Iterator<Item = (AccountId, &SignInRecord)> {
        self.token_holders.iter().filter_map(|id| Some((*id, &**self.sign_in(*id)?)))
    }

    /// The epochs of an account and of its domain. A web session ends when either changes.
    pub fn session_epochs(&self, account: &Account) -> [u64; 2] {
        let domain = account.domain.and_then(|domain| self.domain(domain));
        [
            self.sign_in(account.id).map_or(0, |record| record.epoch),
            domain.map_or(0, |domain| domain.session_epoch),
        ]
    }

    /// The power of an account over others.
    pub fn standing(&self, account: &Account) -> Standing {
        match account.role {
            Role::Operator => Standing::Operator,
            Role::Support => Standing::Delegate,
            _ if self.is_administrator(account.id) => Standing::Administrator,
            _ if self.is_delegate(account.id) => Standing::Delegate,
            _ => Standing::Owner,
        }
    }

    /// Whether a customer's identity provider or LDAP server can admit anybody to an account, and so to
    /// all that it links to. A binding without effect counts, because the customer can revive it.
    pub(crate) fn is_vouched_for_by_customer(&self, id: AccountId) -> bool {
        self.is_ldap_account(id) || self.openid_binding(id).is_some_and(|binding| !binding.of_server)
    }

    /// Whether a link can be used: the other account has not risen since, and may log in.
    pub fn is_usable(&self, link: &AccountLink) -> bool {
        self.account(link.to).is_some_and(|to| self.standing(to) <= link.standing && self.block(to).is_none())
    }

    /// The usable link from `holder` to `to`.
    pub fn link(&self, holder: AccountId, to: AccountId) -> Option<&AccountLink> {
        self.sign_in(holder)?.links.iter().find(|link| link.to == to && self.is_usable(link))
    }
}
