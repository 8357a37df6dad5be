//! Answers POP3 sessions from the INBOX of the account.

use crate::{Access, proxy};
use bytes::Bytes;
use estafette_auth::Outcome as Login;
use estafette_mailbox::Maildrop;
use estafette_mailstore::{Error, MaildropSession};
use estafette_pop3::{Answer, Ask, Config, Failure, Refusal, Session, Snapshot};
use estafette_reactor::{Elsewhere, Peer, Protocol, Refusal as Full, Service};
use estafette_types::AccountId;
use std::sync::Arc;

/// The sessions of one listener.
pub(crate) struct Pop3Protocol {
    pub(crate) name: &'static str,
    pub(crate) access: Arc<Access>,
    pub(crate) config: Arc<Config>,
}

impl Protocol for Pop3Protocol {
    type Machine = Session;
    type Service = Pop3Service;

    fn name(&self) -> &'static str {
        self.name
    }

    fn open(&self, peer: Peer) -> (Session, Pop3Service) {
        (Session::new(Arc::clone(&self.config)), self.service(peer))
    }

    fn refusal(&self, _: Full) -> Bytes {
        Bytes::from_static(b"-ERR [SYS/TEMP] too many connections\r\n")
    }
}

impl Pop3Protocol {
    /// A session whose login at another node is still to be answered.
    pub(crate) fn admitted(&self, peer: Peer, account: AccountId) -> (Session, Pop3Service) {
        (Session::admitted(Arc::clone(&self.config), account), self.service(peer))
    }

    fn service(&self, peer: Peer) -> Pop3Service {
        Pop3Service {
            name: self.name,
            access: Arc::clone(&self.access),
            peer,
            maildrop: MaildropSession::new(Arc::clone(&self.access.mail)),
            elsewhere: None,
        }
    }
}

/// Answers one session.
pub(crate) struct Pop3Service {
    name: &'static str,
    access: Arc<Access>,
    peer: Peer,
    maildrop: MaildropSession,
    /// Where the session goes on, if its login has found that.
    elsewhere: Option<Box<Elsewhere>>,
}

impl Service<Session> for Pop3Service {
    const QUESTIONS: &'static [&'static str] = &["auth", "open", "read", "delete"];

    fn question(ask: &Ask) -> usize {
        match ask {
            Ask::Authenticate { .. } => 0,
            Ask::Open { .. } => 1,
            Ask::Read { .. } => 2,
            Ask::Delete { .. } => 3,
        }
    }

    async fn answer(&mut self, ask: Ask) -> Answer {
        match ask {
            Ask::Authenticate { authzid, authcid, password, .. } => {
                self.login(&authzid, &authcid, &password.0).await
            }
            Ask::Open { account } => match self.maildrop.open(account).await {
                Ok(Some((uid_validity, maildrop))) => {
                    let Maildrop { uids, sizes } = Maildrop::clone(&maildrop);
                    Answer::Opened(Snapshot { uid_validity, uids, sizes })
                }
                Ok(None) => Answer::Refused(Refusal::Failed(Failure::Permanent)),
                Err(error) => Answer::Refused(Refusal::Failed(failure(&error))),
            },
            Ask::Read { .. } | Ask::Delete { .. } if self.maildrop.is_remote() => {
                Answer::Failed(Failure::Temporary)
            }
            Ask::Read { uid, range } => match self.maildrop.read(uid, range).await {
                Ok(Some(pieces)) => Answer::Data(pieces),
                Ok(None) => Answer::Gone,
                Err(error) => Answer::Failed(failure(&error)),
            },
            Ask::Delete { uids } => match self.maildrop.delete(&uids).await {
                Ok(()) => Answer::Deleted,
                Err(error) => Answer::Failed(failure(&error)),
            },
        }
    }

    fn handed_over(&mut self) -> Option<Box<Elsewhere>> {
        self.elsewhere.take()
    }
}

impl Pop3Service {
    async fn login(&mut self, authzid: &str, authcid: &str, password: &str) -> Answer {
        if !authzid.is_empty() && authzid != authcid {
            return Answer::Refused(Refusal::Credentials);
        }
        match self.access.auth.login(self.name, authcid, password, self.peer.remote.ip()).await {
            Login::Accepted(account) => self.welcome(account.id).await,
            Login::Wrong | Login::Disabled => Answer::Refused(Refusal::Credentials),
            Login::TooMany => Answer::Refused(Refusal::LoginDelay),
            Login::Unavailable => Answer::Refused(Refusal::Failed(Failure::Temporary)),
        }
    }

    /// The maildrop is opened next, where it is.
    async fn welcome(&mut self, account: AccountId) -> Answer {
        let mail = &self.access.mail;
        let Some(remote) = mail.account_ref(account).and_then(|at| mail.remote_location(at)) else {
            return Answer::LoggedIn(account);
        };
        let taken = Box::pin(proxy::connect(mail, proxy::Protocol::Pop3, self.name, self.peer, remote)).await;
        match taken {
            Some(proxy::Backend { elsewhere, .. }) => {
                self.elsewhere = Some(elsewhere);
                Answer::LoggedIn(account)
            }
            None => Answer::Refused(Refusal::Failed(Failure::Temporary)),
        }
    }
}

/// Logs an error of the mail store. POP3 has only one way to report it.
fn failure(error: &Error) -> Failure {
    match error.is_transient() {
        true => tracing::warn!(%error, "a POP3 command could not be carried out now"),
        false => tracing::error!(%error, "a POP3 command could not be carried out"),
    }
    Failure::Temporary
}
