//! Identity providers, and the bindings of accounts to their subjects (decision 133).
//!
//! Invariants:
//! - At most one provider is responsible for an account. That of a customer is responsible only for
//!   the accounts that are [confined](Directory::is_confined_to) to the customer.
//! - A binding counts only under the kind of provider, and the issuer, for which it was made.
//! - No address claim binds an operator, a reseller or a support account.
//! - No setting takes an operator's password away.

mod decide;

use crate::command::Change;
use crate::model::{Account, Role};
use crate::seal::Sealed;
use crate::store::references::{IdMap, References};
use crate::store::table::Indexing;
use crate::store::tables::Directory;
pub use estafette_model::OpenIdSettings;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, Domain};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The longest subject identifier (OpenID Connect Core 1.0 §2).
pub const SUBJECT_MAX_BYTES: usize = 255;

/// The identity provider of the server or of a customer.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OpenIdProvider {
    /// The customer; `None` for the server's provider.
    #[n(0)] pub customer: Option<CustomerId>,
    /// The settings.
    #[n(1)] pub settings: OpenIdSettings,
    /// The client secret; `None` for a public client.
    #[n(2)] pub secret: Option<Sealed>,
    /// Changes with the issuer and the client, and thereby ends the provider's sessions.
    #[n(3)] pub epoch: u64,
}

/// The identity that may log in as an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OpenIdBinding {
    /// The issuer identifier.
    #[n(0)] pub issuer: String,
    /// The claim `sub`.
    #[n(1)] pub subject: String,
    /// Whether it was made for the server's provider, and not for a customer's.
    #[n(2)] pub of_server: bool,
    /// Whether an address claim has made it, and not an administrator.
    #[n(3)] pub by_address: bool,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    #[n(4)] pub created_ms: u64,
    /// Is greater in a later binding.
    #[n(5)] pub epoch: u64,
}

/// The argument of [`Change::OpenId`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum OpenIdChange {
    /// Creates or replaces a provider.
    #[n(0)] SetProvider {
        /// The customer; `None` for the server.
        #[n(0)] customer: Option<CustomerId>,
        /// The new settings.
        #[n(1)] settings: OpenIdSettings,
        /// The new client secret.
        #[n(2)] secret: Option<Sealed>,
        /// Whether the stored secret stays instead. It never passes to another issuer.
        #[n(3)] keeps_secret: bool,
    },
    /// Removes the provider of a customer or of the server. The bindings stay, without effect.
    #[n(1)] RemoveProvider(#[n(0)] Option<CustomerId>),
    /// Binds an account to a subject of the provider that is responsible for it.
    #[n(2)] Bind {
        /// The account.
        #[n(0)] account: AccountId,
        /// The [`OpenIdProvider::epoch`] of the provider that the proposer has seen.
        #[n(1)] epoch: u64,
        /// The claim `sub`.
        #[n(2)] subject: String,
        /// Whether the proposer has verified an address claim. Such a binding replaces none in effect.
        #[n(3)] by_address: bool,
    },
    /// Removes the binding of an account, and ends the sessions and the access tokens that rest on it.
    #[n(3)] Unbind(#[n(0)] AccountId),
}

impl OpenIdChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            OpenIdChange::SetProvider { customer: Some(_), .. } => "customer.oidc.set",
            OpenIdChange::SetProvider { customer: None, .. } => "cluster.oidc.set",
            OpenIdChange::RemoveProvider(Some(_)) => "customer.oidc.remove",
            OpenIdChange::RemoveProvider(None) => "cluster.oidc.remove",
            OpenIdChange::Bind { .. } => "account.oidc.bind",
            OpenIdChange::Unbind(_) => "account.oidc.unbind",
        }
    }

    /// The account whose binding changes; `None` if a provider changes.
    pub fn account(&self) -> Option<AccountId> {
        match self {
            OpenIdChange::Bind { account, .. } | OpenIdChange::Unbind(account) => Some(*account),
            OpenIdChange::SetProvider { .. } | OpenIdChange::RemoveProvider(_) => None,
        }
    }
}

impl From<OpenIdChange> for Change {
    fn from(change: OpenIdChange) -> Change {
        Change::OpenId(Box::new(change))
    }
}

/// Why an [`OpenIdChange`] was refused.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(index_only)]
pub enum OpenIdRefusal {
    /// The issuer is no `https` URL.
    #[error("the issuer must be an https:// URL without a query, as the identity provider publishes it")]
    #[n(0)] InvalidIssuer,
    /// The stored secret would go to another issuer.
    #[error("the stored client secret is not sent to another issuer; give the secret again, or remove it")]
    #[n(1)] SecretNeeded,
    /// The actor would lose its password without having shown that the provider admits it.
    #[error("sign in once through this identity provider before you require it")]
    #[n(2)] NotBound,
    /// No provider is responsible for the account, or another one than the proposer has seen.
    #[error("no identity provider is responsible; set one up first")]
    #[n(3)] NoProvider,
    /// The subject or the account has another binding.
    #[error("the subject or the account is bound already; remove that binding first")]
    #[n(4)] Bound,
    /// A customer's provider was to cover other customers.
    #[error("only the server's identity provider can vouch for the customers without one")]
    #[n(5)] ServerOnly,
}

impl OpenIdRefusal {
    pub(crate) fn code(self) -> &'static str {
        match self {
            OpenIdRefusal::InvalidIssuer => "oidc-invalid-issuer",
            OpenIdRefusal::SecretNeeded => "oidc-secret-needed",
            OpenIdRefusal::NotBound => "oidc-not-bound",
            OpenIdRefusal::NoProvider => "oidc-no-provider",
            OpenIdRefusal::Bound => "oidc-bound",
            OpenIdRefusal::ServerOnly => "oidc-server-only",
        }
    }
}

impl References for OpenIdProvider {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.customer.as_mut().is_none_or(|customer| customer.translate(ids))
    }
}

pub(crate) fn index_provider(all: &mut Directory, &id: &CustomerId, one: &OpenIdProvider, step: Indexing) {
    let entry = one.settings.accepts_tokens().then(|| (one.settings.issuer.clone(), id));
    step.apply(&mut all.token_issuers, entry);
}

pub(crate) fn index_binding(all: &mut Directory, &id: &AccountId, one: &OpenIdBinding, step: Indexing) {
    step.apply(&mut all.openid_subjects, [(one.issuer.clone(), one.subject.clone(), id)]);
}

impl Directory {
    /// The own provider of a customer, or that of the server for `None`.
    pub fn openid_provider(&self, customer: Option<CustomerId>) -> Option<&Arc<OpenIdProvider>> {
        match customer {
            Some(id) => self.customer_openid.get(&id),
            None => self.server_openid.get(&()),
        }
    }

    /// The provider of a customer's ordinary accounts: its own, or else the server's if that covers it.
    pub fn openid_provider_in(&self, customer: CustomerId) -> Option<&Arc<OpenIdProvider>> {
        let of_server = || self.openid_provider(None).filter(|one| one.settings.covers_customers);
        self.openid_provider(Some(customer)).or_else(of_server)
    }

    /// The only provider that may vouch for an account.
    pub fn openid_provider_of(&self, account: &Account) -> Option<&Arc<OpenIdProvider>> {
        if !account.has_login() {
            return None;
        }
        if account.role.is_provider() {
            return self.openid_provider(None);
        }
        let customer = self.customer_of_domain(account.domain?)?;
        self.openid_provider_in(customer)
            .filter(|one| one.customer.is_none() || self.is_confined_to(account, customer))
    }

    /// The provider to which the domain of a login name leads, whether or not such an account exists.
    pub fn openid_provider_by_domain(&self, name: &str) -> Option<&Arc<OpenIdProvider>> {
        // The provider of a claim would otherwise get the tokens of the real domain's users.
        let domain = self.domain_of_login_name(name).filter(|id| !self.is_claim_id(*id))?;
        self.openid_provider_in(self.customer_of_domain(domain)?)
    }

    /// The provider for a client that names no account: that of the customer whose own host name it has
    /// asked for. Under any other name it is the server's, or else that of the only customer.
    pub fn openid_provider_at(&self, host: &str) -> Option<&Arc<OpenIdProvider>> {
        if let Some(customer) = self.openid_customer_at(host) {
            return self.openid_provider_in(customer);
        }
        let only = || self.customer_openid.values().next().filter(|_| self.has_one_customer());
        self.openid_provider(None).or_else(only)
    }

    /// The customer that has `host` as an own host name.
    pub fn openid_customer_at(&self, host: &str) -> Option<CustomerId> {
        let host = Domain::parse(host).ok()?;
        let domain = self.domain_named(&Domain::parse(host.as_str().split_once('.')?.1).ok()?)?;
        self.own_hosts(domain.id).contains(&host).then_some(domain.customer)
    }

    /// Whether any provider's access tokens are accepted.
    pub fn accepts_access_tokens(&self) -> bool {
        !self.token_issuers.is_empty()
            || self.openid_provider(None).is_some_and(|one| one.settings.accepts_tokens())
    }

    /// The providers with this issuer whose access tokens are accepted.
    pub fn token_providers(&self, issuer: &str) -> Vec<&Arc<OpenIdProvider>> {
        let range = (issuer.to_owned(), CustomerId(0))..=(issuer.to_owned(), CustomerId(u64::MAX));
        let owners = self.token_issuers.range(range).map(|(_, id)| Some(*id)).chain([None]);
        let found = owners.filter_map(|owner| self.openid_provider(owner));
        found.filter(|one| one.settings.issuer == issuer && one.settings.accepts_tokens()).collect()
    }

    /// The stored binding of an account. It is in effect if [`Directory::openid_stamp`] has a value.
    pub fn openid_binding(&self, account: AccountId) -> Option<&OpenIdBinding> {
        self.openid_bindings.get(&account)
    }

    /// The provider and the binding by which an account can log in now.
    fn openid_login(&self, id: AccountId) -> Option<(&Arc<OpenIdProvider>, &OpenIdBinding)> {
        let binding = self.openid_binding(id)?;
        let account = self.account(id)?;
        let provider = self.openid_provider_of(account)?;
        let is_valid = binding.issuer == provider.settings.issuer
            && binding.of_server == provider.customer.is_none()
            && !(binding.by_address && account.role.is_provider());
        is_valid.then_some((provider, binding))
    }

    /// A value that changes whenever the sessions that a provider has opened for an account must end.
    /// `None` if no provider may vouch for the account now.
    pub fn openid_stamp(&self, account: AccountId) -> Option<u64> {
        self.openid_login(account).map(|(provider, binding)| provider.epoch.rotate_left(32) ^ binding.epoch)
    }

    /// Whether the password of an account is refused, because it must use its provider. That never
    /// holds for an operator, and for the other staff only once it is bound.
    pub fn requires_openid(&self, account: &Account) -> bool {
        if self.customer_openid.is_empty() && self.server_openid.is_empty() {
            return false;
        }
        account.role != Role::Operator
            && self.openid_provider_of(account).is_some_and(|one| one.settings.required)
            && (!account.role.is_provider() || self.openid_login(account.id).is_some())
    }

    /// The account that is bound to a subject of `provider`. If a deleted account has returned with the
    /// same subject, the later binding counts.
    pub fn openid_account(&self, provider: &OpenIdProvider, subject: &str) -> Option<&Arc<Account>> {
        let key = |id| (provider.settings.issuer.clone(), subject.to_owned(), AccountId(id));
        let bound = self.openid_subjects.range(key(0)..=key(u64::MAX)).filter_map(|(_, _, id)| {
            let (own, binding) = self.openid_login(*id)?;
            (own.customer == provider.customer && own.epoch == provider.epoch).then_some((binding.epoch, *id))
        });
        self.account(bound.max()?.1)
    }

    /// The unbound account that a verified address claim of `provider` may bind. Only a primary address
    /// counts, because the address of somebody who has left often passes to a colleague.
    pub fn openid_candidate(&self, provider: &OpenIdProvider, address: &str) -> Option<&Arc<Account>> {
        let address = Address::parse(address).ok()?;
        let account = self.account_at(&address)?;
        let is_candidate = account.addresses.first()?.local.folded() == address.local.folded()
            && !account.role.is_provider()
            // The server's provider vouches for the real owner of the address, who may be a stranger to a claim.
            && (provider.customer.is_some() || self.proven_domain(&address.domain).is_some())
            && self.openid_provider_of(account)?.customer == provider.customer
            && self.openid_login(account.id).is_none();
        is_candidate.then_some(account)
    }
}
