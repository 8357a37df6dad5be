//! Invitations, and the welcome mail with the settings for mail clients.
//!
//! A mail never contains a password, nor any text that the caller wrote. A link is either mailed or
//! returned, never both, so that using a mailed link proves control of the address.

use super::links::check_recipient;
use super::outcome::new_queue_id;
use super::{login_name, status};
use crate::domains::languages::check_choice;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::secrets;
use estafette_delivery::Author;
use estafette_delivery::generated::language;
use estafette_delivery::notices::Notice;
use estafette_directory::{
    Account, Change, CredentialEdit, Digest, Language, LinkPurpose, OwnerChange, Refusal, Role,
};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, DomainId};
use std::sync::Arc;

type Values = Vec<(&'static str, String)>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::CreateInvitation => invite,
        op::RevokeInvitation => revoke_invitation,
        op::SendWelcomeMail => send_settings,
    ]
}

fn recipient(field: &'static str, text: Option<&str>) -> Result<Option<Address>, ApiError> {
    text.map(|text| extract::address(field, text.trim())).transpose()
}

impl Api {
    /// The domain whose own host name may appear in links for `account`. A customer controls that
    /// name, so it must not receive the token of an account that has power elsewhere.
    fn link_domain(&self, account: &Account) -> Option<DomainId> {
        let directory = self.directory();
        let elsewhere =
            directory.domains_with(account.id, None).into_iter().any(|other| Some(other) != account.domain);
        account.domain.filter(|_| account.role != Role::Operator && !elsewhere)
    }

    pub(crate) fn link_url(&self, account: &Account, page: &str, token: &str) -> String {
        self.notifier.url(self.link_domain(account), &format!("{page}#{token}"))
    }

    /// The author of the mail that `caller` causes. An operator speaks for the server.
    pub(crate) fn author(&self, caller: Caller, kind: fn(AccountId) -> Author) -> Author {
        caller.own().filter(|_| !caller.is_operator(&self.directory())).map_or(Author::Nobody, kind)
    }

    /// Queues a mail about `account`. Its template also gets the value `login`. `link` is the digest of
    /// the single-use link in it.
    pub(super) async fn notify(
        &self,
        author: Author,
        account: &Account,
        to: Address,
        template: &'static str,
        mut values: Values,
        link: Option<Digest>,
    ) -> Result<(), ApiError> {
        // A quoted local part could carry a sentence or a link under the provider's address.
        let is_plain = |c: char| c.is_alphanumeric() || "@.-_+'&".contains(c);
        let login = Some(login_name(&self.directory(), account)).filter(|name| name.chars().all(is_plain));
        values.push(("login", login.unwrap_or_else(|| account.username.to_string())));
        let notice = Notice { to, about: Some(account.id), domain: account.domain, template, values };
        let id = link.and_then(|digest| new_queue_id(&self.directory(), account.id, &digest));
        let sent = match id {
            Some(id) => self.notifier.send_with_id(id, author, notice).await,
            None => self.notifier.send_for(author, notice).await,
        };
        Ok(sent.map_err(|error| match error {
            estafette_delivery::notices::Error::Deferred => {
                Coded::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", error)
            }
            estafette_delivery::notices::Error::Rejected(_) => {
                Coded::new(StatusCode::UNPROCESSABLE_ENTITY, "undeliverable-address", error)
            }
        })?)
    }

    /// Queues the welcome mail, which is an invitation if it has a link.
    async fn welcome(
        &self,
        caller: Caller,
        account: &Account,
        to: Address,
        link: Option<(String, Digest)>,
    ) -> Result<(), ApiError> {
        let (link, digest) = link.unzip();
        let domain = self.link_domain(account);
        let ports = self.public.ports();
        let hosts = self.public.client_hosts(&self.directory(), domain);
        let services = [
            ("IMAP", &hosts.imap, ports.imaps, "SSL/TLS"),
            ("POP3", &hosts.pop, ports.pop3s, "SSL/TLS"),
            ("SMTP", &hosts.smtp, ports.submissions, "SSL/TLS"),
            ("SMTP", &hosts.smtp, ports.submission, "STARTTLS"),
        ];
        let line = |(name, host, port, security): (&str, &String, Option<u16>, &str)| {
            Some(format!("{name}  {host}  port {}  {security}", port?))
        };
        let servers: Vec<String> = services.into_iter().filter_map(line).collect();
        let role = match account.domain {
            None => "operator",
            Some(_) if self.directory().is_administrator(account.id) => "administrator",
            Some(_) => "owner",
        };
        let template = if link.is_some() { "invitation" } else { "welcome" };
        let values = vec![
            ("username", account.username.to_string()),
            ("role", role.to_owned()),
            ("servers", servers.join("\n")),
            ("pages", self.notifier.url(domain, "/")),
            ("link", link.unwrap_or_default()),
        ];
        self.notify(self.author(caller, Author::Automatic), account, to, template, values, digest).await
    }

    /// Gives an account the language that was chosen for its welcome, unless it has one.
    async fn preset_language(
        &self,
        caller: Caller,
        account: AccountId,
        language: Option<Language>,
    ) -> Result<(), ApiError> {
        check_choice(self, language)?;
        let mut preferences = self.directory().preferences(account).clone();
        if preferences.language.is_none() && language.is_some() {
            preferences.language = language;
            let change = Change::Owner { account, change: OwnerChange::SetPreferences(preferences) };
            self.peers.change(caller.actor, caller.origin, change).await?;
        }
        Ok(())
    }

    async fn create_invitation(
        &self,
        caller: Caller,
        account: &Account,
        field: &str,
        to: Option<Address>,
    ) -> Result<wire::CreatedSingleUseLink, ApiError> {
        let token = secrets::token(Some(account.id))?;
        let edit = CredentialEdit::Invite(token.digest, to.clone());
        caller.require_permission(&self.directory(), &edit.clone().of(account.id))?;
        if let Some(to) = &to {
            check_recipient(&self.directory(), account, field, to)?;
            self.throttles.mail(&self.directory(), caller)?;
        }
        let expires_ms = now_ms().saturating_add(LinkPurpose::Invitation.lifetime_ms());
        self.edit_credentials(caller, account.id, edit).await?;
        let url = self.link_url(account, "/reset", &token.text);
        let Some(to) = to else { return Ok(wire::CreatedSingleUseLink { url: Some(url), expires_ms }) };
        self.welcome(caller, account, to, Some((url, token.digest))).await?;
        Ok(wire::CreatedSingleUseLink { url: None, expires_ms })
    }

    async fn send_settings(
        &self,
        caller: Caller,
        account: &Account,
        to: Option<Address>,
    ) -> Result<Address, ApiError> {
        let own = self.directory().primary_address(account).ok_or(Refusal::NoMailbox)?;
        let to = to.unwrap_or(own);
        self.throttles.mail(&self.directory(), caller)?;
        self.welcome(caller, account, to.clone(), None).await?;
        Ok(to)
    }
}

/// Handles [`op::CreateInvitation`].
async fn invite(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NoticeRecipient>,
) -> Result<Json<wire::CreatedSingleUseLink>, ApiError> {
    let to = recipient("to", input.to.as_deref())?;
    api.preset_language(caller, account.id, input.language).await?;
    let link = api.create_invitation(caller, &account, "to", to).await?;
    Ok(Json(link))
}

/// Handles [`op::RevokeInvitation`].
async fn revoke_invitation(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::CredentialStatus>, ApiError> {
    api.edit_credentials(caller, account, CredentialEdit::RevokeInvitation).await?;
    status(&api, account).await
}

/// Handles [`op::SendWelcomeMail`].
async fn send_settings(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NoticeRecipient>,
) -> Result<Json<wire::NoticeRecipient>, ApiError> {
    let to = recipient("to", input.to.as_deref())?;
    api.preset_language(caller, account.id, input.language).await?;
    let to = api.send_settings(caller, &account, to).await?;
    let language = Some(language(&api.directory(), Some(account.id), account.domain).tag());
    Ok(Json(wire::NoticeRecipient { to: Some(to.to_string()), language }))
}

/// The validated invitation and welcome options of an account that is about to be created.
pub(crate) struct Onboarding {
    wanted: Option<wire::Onboarding>,
    send_to: Option<Address>,
}

impl Onboarding {
    /// Checks the member `onboarding` of a request, before anything is created.
    pub(crate) fn parse(api: &Api, wanted: Option<wire::Onboarding>) -> Result<Onboarding, ApiError> {
        check_choice(api, wanted.as_ref().and_then(|wanted| wanted.language))?;
        let send_to =
            recipient("onboarding.send_to", wanted.as_ref().and_then(|wanted| wanted.send_to.as_deref()))?;
        Ok(Onboarding { wanted, send_to })
    }

    /// Adjusts the member `password`: an invitation takes the place of a generated password.
    pub(crate) fn password(&self, input: Option<Option<String>>) -> Option<Option<String>> {
        let invites = self.wanted.as_ref().is_some_and(|wanted| wanted.invite);
        input.or(invites.then_some(None))
    }

    /// Applies the options to the new account. A failure is part of the result, because the
    /// response must still name the account and its password.
    pub(crate) async fn finish(
        self,
        api: &Api,
        caller: Caller,
        id: AccountId,
    ) -> Option<wire::OnboardingResult> {
        let wanted = self.wanted?;
        let account = api.directory().account(id).cloned()?;
        let mut result = wire::OnboardingResult::default();
        let mut errors = Vec::new();
        errors.extend(api.preset_language(caller, id, wanted.language).await.err());
        if wanted.must_change_password {
            errors.extend(
                api.edit_credentials(caller, id, CredentialEdit::RequirePasswordChange(true)).await.err(),
            );
        }
        let mut settings_to = self.send_to;
        if wanted.invite {
            let to = settings_to.take();
            let mut link = api.create_invitation(caller, &account, "onboarding.send_to", to.clone()).await;
            match link {
                Ok(_) => result.sent_to.extend(to.map(|to| to.to_string())),
                // The administrator can still hand the link over.
                Err(error) => {
                    errors.push(error);
                    link = api.create_invitation(caller, &account, "", None).await;
                }
            }
            (result.invitation_url, result.expires_ms) =
                link.map(|link| (link.url, Some(link.expires_ms))).unwrap_or_default();
        }
        for to in settings_to.map(Some).into_iter().chain(wanted.welcome.then_some(None)) {
            match api.send_settings(caller, &account, to).await {
                Ok(to) => result.sent_to.push(to.to_string()),
                Err(error) => errors.push(error),
            }
        }
        if let Some(error) = errors.first() {
            tracing::warn!(account = id.0, %error, "cannot invite or welcome a new account");
            result.error = Some(error.code().to_owned());
        }
        Some(result)
    }
}
