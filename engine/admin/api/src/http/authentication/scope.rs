//! Decides what a restricted credential can reach: an API token, an app password, the session of a
//! sign-in link, or a session whose sign-in is incomplete or old.
//!
//! Invariants:
//! - These limits apply before, and in addition to, the rights of the account.
//! - They follow from the declaration of the operation and from its subject, never from its path.

use crate::ApiError;
use crate::http::error::Coded;
use axum::extract::{FromRequestParts, Path};
use axum::http::StatusCode;
use axum::http::request::Parts;
use estafette_api_types::SignInState;
use estafette_api_types::operations::{Declaration, RecentSignIn, Restricted, Subject, Token};
use estafette_directory::{Directory, HostedDomain, Owner, TokenArea, TokenScope};
use estafette_types::{AccountId, Address, Domain, DomainId};

/// What a request asks for.
#[derive(Clone, Copy)]
pub(crate) enum Target<'a> {
    Operation(&'a Call),
    /// Any path of JMAP. It sends reads by POST too, and so itself refuses the changes of a read-only
    /// token.
    Jmap,
    /// Any path of CardDAV and CalDAV, which do the same.
    Dav,
}

/// A request for an operation.
pub(crate) struct Call {
    pub(crate) declaration: &'static Declaration,
    /// The name that the path gives to the subject. It is empty if the operation has none.
    pub(crate) subject_name: String,
}

pub(crate) fn out_of_scope() -> ApiError {
    let message = "the token or app password does not allow this request";
    ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, "out-of-scope", message))
}

fn require(is_in_scope: bool) -> Result<(), ApiError> {
    if is_in_scope { Ok(()) } else { Err(out_of_scope()) }
}

impl Target<'_> {
    /// Whether an account can reach the target in this state of its sign-in.
    pub(super) fn is_open_in(self, directory: &Directory, state: SignInState, account: AccountId) -> bool {
        let duty = match state {
            SignInState::Active => return true,
            SignInState::SecondFactorDue | SignInState::AccountChoiceDue => return false,
            SignInState::MustChangePassword => Restricted::MustChangePassword,
            SignInState::MustSetUpSecondFactor => Restricted::MustSetUpSecondFactor,
        };
        matches!(self, Target::Operation(call) if call.is_open_to_own(directory, duty, account))
    }

    /// Whether a web session of `account` needs a recent sign-in.
    pub(super) fn needs_recent_sign_in(self, directory: &Directory, account: AccountId) -> bool {
        let Target::Operation(call) = self else { return false };
        let is_team = || {
            call.declaration.is_open_to(Restricted::TeamMember)
                && crate::http::caller::find_account(directory, &call.subject_name)
                    .is_some_and(|team| directory.acts_for(team.id, account))
        };
        let is_own = || call.subject(directory) == Some(Owner::Account(account)) || is_team();
        match call.declaration.recent_sign_in {
            RecentSignIn::Never => false,
            RecentSignIn::ForOthers => !is_own(),
            RecentSignIn::ForOthersAndStaff => !is_own() || directory.is_staff(account),
            RecentSignIn::Always => true,
        }
    }

    /// Checks a request with an app password of `account`, or with an access token for it.
    pub(super) fn allow_app_password(
        self,
        directory: &Directory,
        account: AccountId,
    ) -> Result<(), ApiError> {
        match self {
            Target::Operation(call) => {
                require(call.is_open_to_own(directory, Restricted::AppPassword, account))
            }
            Target::Jmap | Target::Dav => Ok(()),
        }
    }

    /// Checks a request with an API token of `holder`.
    pub(super) fn allow_token(
        self,
        directory: &Directory,
        holder: AccountId,
        scope: &TokenScope,
    ) -> Result<(), ApiError> {
        // A token for the management API must not send mail, even if it has all areas of that API.
        require(match self {
            Target::Jmap => lists(scope, TokenArea::Jmap) && scope.domain.is_none(),
            Target::Dav => lists(scope, TokenArea::Dav) && scope.domain.is_none(),
            Target::Operation(call) => call.allows_token(directory, holder, scope),
        })
    }

    /// Checks a request of a session that a sign-in link has opened.
    pub(super) fn allow_link(self) -> Result<(), ApiError> {
        match self {
            Target::Operation(call) if call.declaration.is_open_to(Restricted::SignInLink) => Ok(()),
            Target::Operation(call) if !call.declaration.is_read() => Err(super::not_recent()),
            _ => {
                let message = "a sign-in link opens no mail, and only some settings; give the password to POST /session/confirmation";
                Err(Coded::new(StatusCode::FORBIDDEN, "link-opens-no-mail", message).into())
            }
        }
    }
}

/// Whether a token names an area. One that has all areas names none.
fn lists(scope: &TokenScope, area: TokenArea) -> bool {
    scope.areas.as_ref().is_some_and(|areas| areas.contains(&area))
}

impl Call {
    pub(crate) async fn of(declaration: &'static Declaration, parts: &mut Parts) -> Result<Call, ApiError> {
        let mut subject_name = String::new();
        if declaration.subject != Subject::None {
            let Path(parameters) = Path::<Vec<(String, String)>>::from_request_parts(parts, &()).await?;
            subject_name = parameters.into_iter().next().ok_or(ApiError::Unexpected)?.1;
        }
        Ok(Call { declaration, subject_name })
    }

    /// Looks up the subject, whatever the caller's rights are. An alias stands for its domain.
    pub(super) fn subject(&self, directory: &Directory) -> Option<Owner> {
        let name = self.subject_name.as_str();
        let domain = |name: Domain| Some(Owner::Domain(directory.domain_named(&name)?.id));
        match self.declaration.subject {
            Subject::None => None,
            Subject::Account => Some(Owner::Account(directory.login(name)?.account.id)),
            Subject::Alias => domain(Address::parse(name).ok()?.domain),
            Subject::Domain => domain(Domain::parse(name).ok()?),
            Subject::Customer => Some(Owner::Customer(directory.customer_named(name)?.id)),
        }
    }

    /// Whether the operation is open to `restricted`, and has no other subject than `account`.
    fn is_open_to_own(&self, directory: &Directory, restricted: Restricted, account: AccountId) -> bool {
        self.declaration.is_open_to(restricted)
            && (self.declaration.subject == Subject::None
                || self.subject(directory) == Some(Owner::Account(account)))
    }

    fn allows_token(&self, directory: &Directory, holder: AccountId, scope: &TokenScope) -> bool {
        let has_all_areas = scope.areas.is_none();
        let has_area = match self.declaration.token {
            Token::Any => return true,
            Token::Never => false,
            Token::Area(area) if area.must_be_listed() => lists(scope, area),
            Token::Area(area) | Token::AllAreasOr(area) => has_all_areas || lists(scope, area),
            Token::AllAreas => has_all_areas,
        };
        let bills = lists(scope, TokenArea::Billing) && self.is_for_billing(directory, holder);
        (has_area || bills)
            && (self.declaration.is_read() || !scope.read_only)
            && scope.domain.is_none_or(|domain| self.stays_in(directory, domain))
    }

    /// Whether the area `billing` covers the call, for a token of `holder`. Such a token never changes an
    /// account of the provider's staff, nor a customer or a domain with which it could suspend or delete
    /// an operator.
    fn is_for_billing(&self, directory: &Directory, holder: AccountId) -> bool {
        if !self.declaration.is_open_to(Restricted::BillingToken) {
            return false;
        }
        if self.declaration.is_read() {
            return true;
        }
        let is_protected = match self.subject(directory) {
            Some(Owner::Account(id)) => {
                id == holder || directory.account(id).is_some_and(|account| account.role.is_provider())
            }
            Some(Owner::Domain(id)) => {
                directory.domain(id).is_some_and(|domain| directory.hosts_operator(domain.customer))
            }
            Some(Owner::Customer(id)) => directory.hosts_operator(id),
            _ => false,
        };
        !is_protected
    }

    /// Whether a token for `domain` may make the call.
    fn stays_in(&self, directory: &Directory, domain: DomainId) -> bool {
        if !self.declaration.is_open_to(Restricted::DomainToken) {
            return false;
        }
        // The handler looks up what the query or the body names, with the rights that the token leaves.
        if self.declaration.subject == Subject::None {
            return true;
        }
        let home = match self.subject(directory) {
            Some(Owner::Account(id)) => directory.account(id).and_then(|account| account.domain),
            Some(Owner::Domain(id)) => Some(id),
            _ => None,
        };
        home.is_some_and(|home| covers(directory, domain, home))
    }
}

/// Whether a token for `scope` reaches `domain`.
pub(crate) fn covers(directory: &Directory, scope: DomainId, domain: DomainId) -> bool {
    let is_below = |domain: &HostedDomain| domain.parent == Some(scope);
    scope == domain || directory.domain(domain).is_some_and(|domain| is_below(domain))
}
