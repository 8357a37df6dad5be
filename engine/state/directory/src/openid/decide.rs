//! Authorizes and decides the changes of providers and bindings.

use super::{OpenIdBinding, OpenIdChange, OpenIdProvider, OpenIdRefusal, OpenIdSettings, SUBJECT_MAX_BYTES};
use crate::command::{Change, Reply};
use crate::decide::{Draft, check_text};
use crate::login::credentials::{CredentialChange, CredentialEdit};
use crate::model::{Account, Role};
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::seal::Sealed;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, CustomerId};

/// The longest issuer, client ID, audience, claim name or list of scopes.
const VALUE_MAX_BYTES: usize = 500;
/// The longest name on the sign-in page.
const NAME_MAX_CHARS: usize = 60;
/// The longest client secret.
const SECRET_MAX_BYTES: usize = 1_000;

impl From<OpenIdRefusal> for Refusal {
    fn from(refusal: OpenIdRefusal) -> Refusal {
        Refusal::OpenId(refusal)
    }
}

fn require_text(field: &str, is_valid: bool) -> Result<(), Refusal> {
    if is_valid { Ok(()) } else { Err(Refusal::InvalidText { field: field.to_owned() }) }
}

/// Whether a value has only the characters of a scope (RFC 6749 §3.3), which need no escapes in JSON.
fn is_word(text: &str) -> bool {
    text.len() <= VALUE_MAX_BYTES && text.bytes().all(|one| one.is_ascii_graphic() && !b"\"\\".contains(&one))
}

fn check_settings(settings: &OpenIdSettings) -> Result<(), Refusal> {
    let OpenIdSettings { issuer, name, client_id, scopes, trusted_claim, audience, token_scope, .. } =
        settings;
    let host = issuer.strip_prefix("https://").and_then(|rest| rest.split('/').next()).unwrap_or_default();
    if host.is_empty() || host.contains('@') || issuer.contains(['?', '#']) || !is_word(issuer) {
        return Err(OpenIdRefusal::InvalidIssuer.into());
    }
    check_text("name", name, true)?;
    require_text("name", name.chars().count() <= NAME_MAX_CHARS && !name.contains('\n'))?;
    require_text("client-id", !client_id.is_empty() && is_word(client_id))?;
    require_text("scopes", is_word(&scopes.replace(' ', "+")))?;
    require_text("trusted-claim", is_word(trusted_claim))?;
    require_text("audience", is_word(&audience.replace(' ', "+")))?;
    require_text("token-scope", is_word(token_scope))
}

impl Directory {
    /// [`Directory::allowed`] for an [`OpenIdChange`].
    pub(crate) fn allowed_openid(&self, actor: &Account, change: &OpenIdChange) -> Result<(), Refusal> {
        let administers =
            |customer: Option<CustomerId>| customer.is_some_and(|id| self.administers_customer(actor.id, id));
        let is_allowed = match change {
            OpenIdChange::Bind { by_address: true, .. } => false,
            _ if actor.role == Role::Operator => true,
            OpenIdChange::SetProvider { customer, .. } | OpenIdChange::RemoveProvider(customer) => {
                administers(*customer)
            }
            // All customers share the subjects of the server's provider, so only an operator assigns one.
            OpenIdChange::Bind { account, .. } => {
                let provider = self.account(*account).and_then(|one| self.openid_provider_of(one));
                administers(provider.and_then(|one| one.customer))
            }
            OpenIdChange::Unbind(account) => self.account(*account).is_some_and(|one| {
                !one.role.is_provider()
                    && one.domain.is_some_and(|home| self.administers(actor.id, home))
                    && self.opens(actor.id, one, Right::Accounts).is_ok()
            }),
        };
        if !is_allowed {
            return Err(Refusal::NotAllowed);
        }
        if let OpenIdChange::SetProvider { customer: Some(customer), settings, .. } = change
            && settings.required
            && self.is_confined_to(actor, *customer)
            && self.openid_binding(actor.id).is_none_or(|own| own.of_server || own.issuer != settings.issuer)
        {
            return Err(OpenIdRefusal::NotBound.into());
        }
        Ok(())
    }
}

impl Draft<'_> {
    pub(crate) fn change_openid(&mut self, change: &OpenIdChange) -> Result<Reply, Refusal> {
        match change {
            OpenIdChange::SetProvider { customer, settings, secret, keeps_secret } => {
                self.set_openid_provider(*customer, settings, (!keeps_secret).then_some(secret.as_ref()))?;
            }
            OpenIdChange::RemoveProvider(customer) => {
                customer.map(|id| self.edit_customer(id)).transpose()?;
                let old = self.directory.openid_provider(*customer).ok_or(OpenIdRefusal::NoProvider)?;
                self.audit.changed("issuer", Some(&old.settings.issuer), None);
                self.remove(customer.map_or(RecordName::ServerOpenId(()), RecordName::CustomerOpenId));
            }
            OpenIdChange::Bind { account, epoch, subject, by_address } => {
                self.bind_openid(*account, *epoch, subject, *by_address)?;
            }
            OpenIdChange::Unbind(account) => {
                self.directory.need_account(*account)?;
                self.unbind_openid(*account);
                // A token from before would otherwise bind the account again, by its address.
                let time_ms = self.time_ms;
                self.edit_cut_off(*account, |cut_off| cut_off.unbound_ms = time_ms);
            }
        }
        Ok(Reply::Done)
    }

    /// `secret` is `None` if the stored one stays.
    fn set_openid_provider(
        &mut self,
        customer: Option<CustomerId>,
        settings: &OpenIdSettings,
        secret: Option<Option<&Sealed>>,
    ) -> Result<(), Refusal> {
        customer.map(|id| self.edit_customer(id)).transpose()?;
        check_settings(settings)?;
        if customer.is_some() && settings.covers_customers {
            return Err(OpenIdRefusal::ServerOnly.into());
        }
        let old = self.directory.openid_provider(customer);
        let same_issuer = old.filter(|old| old.settings.issuer == settings.issuer);
        let stored = old.and_then(|old| old.secret.as_ref());
        if secret.is_none() && stored.is_some() && same_issuer.is_none() {
            return Err(OpenIdRefusal::SecretNeeded.into());
        }
        let secret = secret.unwrap_or(stored);
        let fits = |one: &Sealed| (1..=SECRET_MAX_BYTES).contains(&one.secret_len());
        require_text("client-secret", secret.is_none_or(fits))?;
        if secret != stored {
            self.audit.set("oidc-secret", if secret.is_some() { "set" } else { "removed" });
        }
        self.audit_openid(&old.map(|old| old.settings.clone()).unwrap_or_default(), settings);
        let same_client = same_issuer.filter(|old| old.settings.client_id == settings.client_id);
        let epoch = same_client.map_or(self.counters.audit, |old| old.epoch);
        let provider =
            OpenIdProvider { customer, settings: settings.clone(), secret: secret.cloned(), epoch };
        self.put(match customer {
            Some(id) => Record::CustomerOpenId(id, provider),
            None => Record::ServerOpenId((), provider),
        });
        Ok(())
    }

    fn audit_openid(&mut self, old: &OpenIdSettings, new: &OpenIdSettings) {
        for (field, before, after) in [
            ("issuer", &old.issuer, &new.issuer),
            ("name", &old.name, &new.name),
            ("oidc-client", &old.client_id, &new.client_id),
            ("oidc-scopes", &old.scopes, &new.scopes),
            ("oidc-trusted-claim", &old.trusted_claim, &new.trusted_claim),
            ("oidc-audience", &old.audience, &new.audience),
            ("oidc-token-scope", &old.token_scope, &new.token_scope),
        ] {
            let [before, after] = [before, after].map(|text| Some(text).filter(|text| !text.is_empty()));
            self.audit.changed(field, before, after);
        }
        self.audit.changed("oidc-required", Some(old.required), Some(new.required));
        self.audit.changed("oidc-covers-customers", Some(old.covers_customers), Some(new.covers_customers));
    }

    fn bind_openid(
        &mut self,
        id: AccountId,
        epoch: u64,
        subject: &str,
        by_address: bool,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let provider = directory.openid_provider_of(directory.need_account(id)?);
        let provider = provider.filter(|one| one.epoch == epoch).ok_or(OpenIdRefusal::NoProvider)?;
        let is_text = !subject.chars().any(char::is_control);
        require_text("subject", is_text && (1..=SUBJECT_MAX_BYTES).contains(&subject.len()))?;
        match directory.openid_account(provider, subject) {
            // Clients open several connections at once.
            Some(holder) if holder.id == id => return Ok(()),
            Some(_) => return Err(OpenIdRefusal::Bound.into()),
            None if by_address && directory.openid_stamp(id).is_some() => {
                return Err(OpenIdRefusal::Bound.into());
            }
            None => {}
        }
        // The subject stays out of the audit log, because an erasure could not find it there.
        self.audit.set("oidc-binding", &provider.settings.issuer);
        let binding = OpenIdBinding {
            issuer: provider.settings.issuer.clone(),
            subject: subject.to_owned(),
            of_server: provider.customer.is_none(),
            by_address,
            created_ms: self.time_ms,
            epoch: self.counters.audit,
        };
        self.put(Record::OpenIdBinding(id, binding));
        Ok(())
    }

    pub(crate) fn unbind_openid(&mut self, id: AccountId) {
        if let Some(binding) = self.directory.openid_binding(id) {
            self.audit.changed("oidc-binding", Some(&binding.issuer), None);
            self.remove(RecordName::OpenIdBinding(id));
        }
    }

    /// Removes the bindings that somebody may have chosen who is to lose the account: an intruder, the
    /// previous customer, or a delegate who could change the primary address.
    pub(crate) fn end_openid_bindings(&mut self, change: &Change) {
        let directory = self.directory;
        if directory.openid_bindings.is_empty() {
            return;
        }
        let mut ended = self.closing();
        ended.retain(|id| {
            directory.account(*id).is_some()
                && directory.openid_binding(*id).is_some_and(|one| one.by_address)
        });
        ended.extend(match change {
            Change::Credential(CredentialChange::Account(id, CredentialEdit::TakeBack(_))) => Some(*id),
            Change::MoveAccount { account, domain, .. } => {
                let leaves = directory.customer_of_account(*account) != directory.customer_of_domain(*domain);
                leaves.then_some(*account)
            }
            _ => None,
        });
        ended.into_iter().for_each(|id| self.unbind_openid(id));
    }
}
