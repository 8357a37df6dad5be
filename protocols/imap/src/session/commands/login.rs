//! LOGIN (RFC 9051 §6.2.3), and the credential check that it shares with AUTHENTICATE.

use super::super::core::{Account, Core, Finished, Next, Outcome, refused};
use super::super::request::{Mechanism, Refusal, Request, Response};
use super::{Pending, capability};
use crate::codec::command::{Secret, Tag};
use crate::codec::response::{Code, Condition};

/// A pending credential check.
#[derive(Debug)]
pub(crate) struct LoggingIn {
    tag: Tag,
}

pub(super) fn start(core: &mut Core, tag: Tag, user: &[u8], password: Secret) -> Next {
    match std::str::from_utf8(user) {
        Ok(user) => verify(core, tag, Mechanism::Login, "", user, password),
        Err(_) => reject_login(core, tag, Refusal::Credentials),
    }
}

/// Sends the credentials to the backend, unless TLS is required first.
pub(super) fn verify(
    core: &mut Core,
    tag: Tag,
    mechanism: Mechanism,
    authorization: &str,
    user: &str,
    password: Secret,
) -> Next {
    if !core.may_log_in() {
        return Outcome::no(
            Some(Code::PrivacyRequired),
            "Plaintext authentication disallowed on non-secure connections, use STARTTLS",
        )
        .of(tag);
    }
    let authorization = authorization.to_owned();
    let user = user.to_owned();
    ask(tag, Request::Authenticate { mechanism, authorization, user, password })
}

/// Sends a request whose response completes or continues the login.
pub(super) fn ask(tag: Tag, request: Request) -> Next {
    Next::Request(request, Pending::Login(LoggingIn { tag }))
}

impl LoggingIn {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        match response {
            Response::LoggedIn { append_limit, jmap_access, naming } => {
                core.encoder.naming = naming;
                core.trusts_proxy = false;
                core.account = Some(Account { append_limit, jmap_access });
                let code = Code::Capability(capability::names(core));
                Outcome::ok("Logged in").with(code).of(self.tag)
            }
            Response::LoggedInElsewhere(names) => {
                // Some clients ignore the response code, and would keep the capabilities of this server.
                core.encoder.capability(&names);
                Outcome::ok("Logged in").with(Code::Capability(names)).of(self.tag)
            }
            Response::Challenge(challenge) => Next::Challenge(self.tag, challenge.into()),
            Response::Refused(why) => reject_login(core, self.tag, why),
            other => refused(self.tag, &other),
        }
    }
}

fn reject_login(core: &mut Core, tag: Tag, why: Refusal) -> Next {
    let (code, text) = match why {
        Refusal::Credentials => (Code::AuthenticationFailed, "Authentication failed"),
        Refusal::Authorization => (Code::AuthorizationFailed, "Authorization failed"),
        Refusal::Disabled => (Code::ContactAdmin, "Account disabled, contact the administrator"),
        Refusal::ServiceDisabled => (Code::ContactAdmin, "IMAP is disabled for this account"),
        Refusal::TooMany => (Code::Limit, "Too many failed login attempts, try again later"),
        // This is no failed login, so the client may try again on the same connection.
        Refusal::TooManySessions(text) => return Outcome::no(Some(Code::Unavailable), text).of(tag),
    };
    core.login_failures = core.login_failures.saturating_add(1);
    let outcome = Outcome::no(Some(code), text);
    if core.login_failures < core.config.login_failures_max {
        return outcome.of(tag);
    }
    let Finished { tag, outcome, .. } = outcome.finished(tag);
    core.encoder.tagged(&tag, Condition::No, outcome.code.as_ref(), &outcome.text);
    Next::Bye("Too many authentication failures")
}
