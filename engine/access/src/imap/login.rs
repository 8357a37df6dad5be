//! LOGIN and AUTHENTICATE.

use super::ImapService;
use crate::proxy;
use estafette_auth::Outcome;
use estafette_directory::Account;
use estafette_imap::session::Answer;
use estafette_imap::session::ask::{Failure, Refusal};
use estafette_mailbox::AccountRef;
use estafette_mailstore::{AccountSession, Error, Location};
use std::sync::Arc;

impl ImapService {
    pub(super) async fn login(
        &mut self,
        authorization: &str,
        user: &str,
        password: &[u8],
    ) -> Result<Answer, Error> {
        if !authorization.is_empty() && authorization != user {
            return Ok(Answer::Refused(Refusal::Authorization));
        }
        // What is no text is no password, and takes as long to find wrong.
        let password = String::from_utf8_lossy(password);
        let refusal = match self.access.auth.login(self.name, user, &password, self.peer.remote.ip()).await {
            Outcome::Accepted(account) => return self.welcome(&account).await,
            Outcome::Wrong => Refusal::Credentials,
            Outcome::Disabled => Refusal::Disabled,
            Outcome::TooMany => Refusal::TooMany,
            Outcome::Unavailable => return Ok(Answer::Failed(Failure::Unavailable)),
        };
        Ok(Answer::Refused(refusal))
    }

    async fn welcome(&mut self, account: &Account) -> Result<Answer, Error> {
        let Some(shard) = account.shard else { return Ok(Answer::Refused(Refusal::Disabled)) };
        let at = AccountRef { shard, account: account.id };
        let mail = &self.access.mail;
        Ok(match mail.open_account(at).await? {
            Location::Local(at) => {
                self.session = Some(AccountSession::new(Arc::clone(mail), at));
                Answer::LoggedIn { append_limit: self.access.imap.append_max_bytes }
            }
            Location::Remote(at) => {
                match proxy::connect(mail, proxy::Protocol::Imap, self.name, self.peer, at).await {
                    Some(proxy::Backend { append_max_bytes, elsewhere }) => {
                        self.elsewhere = Some(elsewhere);
                        Answer::LoggedIn { append_limit: append_max_bytes }
                    }
                    None => Answer::Failed(Failure::Unavailable),
                }
            }
            Location::Deleted => Answer::Refused(Refusal::Disabled),
        })
    }
}
