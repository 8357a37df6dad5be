//! LOGIN and AUTHENTICATE: verifies the credentials, and then opens the account locally or proxies
//! the session.

use super::ImapService;
use crate::proxy;
use estafette_auth::old_server::MailLogin;
use estafette_auth::{Credentials, Outcome};
use estafette_directory::Account;
use estafette_imap::session::Response;
use estafette_imap::session::request::{Failure, Refusal};
use estafette_mailbox::AccountRef;
use estafette_mailstore::{AccountSession, Error, Location};
use std::sync::Arc;

impl ImapService {
    pub(super) async fn login(
        &mut self,
        authorization: &str,
        user: &str,
        password: &[u8],
    ) -> Result<Response, Error> {
        // Invalid UTF-8 is verified like any wrong password, so that it takes equally long.
        let password = String::from_utf8_lossy(password);
        let credentials = Credentials { authzid: authorization, authcid: user, password: &password };
        let login = self.imap_pop3.auth.login_mail(&mut self.login, self.name, &self.peer, credentials).await;
        match login {
            MailLogin::Local(outcome) => self.complete_login(outcome).await,
            MailLogin::Proxied(old) => {
                self.proxy_target =
                    Some(proxy::target(old.stream, proxy::Protocol::Imap { jmap_access: false }, self.name));
                Ok(Response::LoggedInElsewhere(old.capabilities))
            }
        }
    }

    pub(super) async fn complete_login(&mut self, outcome: Outcome) -> Result<Response, Error> {
        let refusal = match outcome {
            Outcome::Accepted(account) => {
                let opened = self.open_session(&account).await;
                if !matches!(opened, Ok(Response::LoggedIn { .. })) {
                    self.login.log_out();
                }
                return opened;
            }
            Outcome::NotAuthorized => Refusal::Authorization,
            Outcome::InvalidCredentials => Refusal::Credentials,
            Outcome::Disabled => Refusal::Disabled,
            Outcome::ServiceDisabled => Refusal::ServiceDisabled,
            Outcome::RateLimited => Refusal::TooMany,
            Outcome::TooManySessions(limit) => Refusal::TooManySessions(limit.text()),
            Outcome::Unavailable | Outcome::NotMoved => return Ok(Response::Failed(Failure::Unavailable)),
        };
        Ok(Response::Refused(refusal))
    }

    async fn open_session(&mut self, account: &Account) -> Result<Response, Error> {
        let Some(shard) = account.shard else { return Ok(Response::Refused(Refusal::Disabled)) };
        let at = AccountRef { shard, account: account.id };
        let mail = &self.imap_pop3.mail;
        let jmap_access = self.login.is_valid_for_jmap(&mail.peers().directory().read());
        let naming = mail.peers().directory().read().folder_naming(account.id).clone();
        let location = match mail.stale_location(at) {
            Some(at) => Location::Local(at),
            None => mail.open_account(at).await?,
        };
        Ok(match location {
            Location::Local(at) => {
                self.account = Some(at.account);
                self.generation = account.generation();
                self.session = Some(AccountSession::new(Arc::clone(mail), at));
                Response::LoggedIn {
                    append_limit: self.imap_pop3.imap.max_append_size.bytes(),
                    jmap_access,
                    naming,
                }
            }
            Location::Remote(at) => {
                let protocol = proxy::Protocol::Imap { jmap_access };
                match proxy::connect(mail, protocol, self.name, self.peer, at, account.generation()).await {
                    Ok(proxy::Backend { append_max_bytes, proxy_target }) => {
                        self.proxy_target = Some(proxy_target);
                        Response::LoggedIn { append_limit: append_max_bytes, jmap_access, naming }
                    }
                    Err(Some(limit)) => Response::Refused(Refusal::TooManySessions(limit.text())),
                    Err(None) => Response::Failed(Failure::Unavailable),
                }
            }
            Location::Deleted => Response::Refused(Refusal::Disabled),
        })
    }
}
