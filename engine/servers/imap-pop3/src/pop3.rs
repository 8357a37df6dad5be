//! Connects POP3 sessions to the INBOX of their account, or proxies them to a node with its shard.

use crate::{ImapPop3, proxy};
use bytes::Bytes;
use estafette_auth::old_server::MailLogin;
use estafette_auth::{Credentials, Outcome as Login, Purpose, SaslOutcome, SessionLogin};
use estafette_mailbox::Maildrop;
use estafette_mailstore::{Error, MaildropSession};
use estafette_pop3::{Config, Failure, Refusal, Request, Response, Session, Snapshot};
use estafette_reactor::{Party, Peer, Protocol, ProxyTarget, Refusal as Full, RevocationSignal, Service};
use estafette_types::AccountId;
use std::sync::Arc;

/// Creates the POP3 sessions of one listener.
pub(crate) struct Pop3Protocol {
    pub(crate) name: &'static str,
    pub(crate) imap_pop3: Arc<ImapPop3>,
    pub(crate) config: Arc<Config>,
}

impl Protocol for Pop3Protocol {
    type SessionMachine = Session;
    type Service = Pop3Service;

    fn name(&self) -> &'static str {
        self.name
    }

    fn open(&self, peer: Peer) -> (Session, Pop3Service) {
        let mut session = Session::new(Arc::clone(&self.config));
        session.hide_scram(self.imap_pop3.auth.hides_scram(None));
        session.offer_bearer(self.imap_pop3.auth.offers_bearer(None));
        (session, self.service(peer))
    }

    fn refusal(&self, _: Full) -> Bytes {
        Bytes::from_static(b"-ERR [SYS/TEMP] Too many connections\r\n")
    }
}

impl Pop3Protocol {
    /// Creates a proxied session, which was authenticated by another node and still owes the login
    /// reply.
    pub(crate) fn proxied(&self, peer: Peer, account: AccountId) -> (Session, Pop3Service) {
        let mut service = self.service(peer);
        service.login.run_for(&self.imap_pop3.mail.directory().read(), account);
        (Session::proxied(Arc::clone(&self.config), account), service)
    }

    fn service(&self, peer: Peer) -> Pop3Service {
        Pop3Service {
            name: self.name,
            imap_pop3: Arc::clone(&self.imap_pop3),
            peer,
            login: self.imap_pop3.auth.new_session(Purpose::Mailbox),
            maildrop: MaildropSession::new(Arc::clone(&self.imap_pop3.mail)),
            proxy_target: None,
        }
    }
}

/// The backend of one POP3 session.
pub(crate) struct Pop3Service {
    name: &'static str,
    imap_pop3: Arc<ImapPop3>,
    peer: Peer,
    login: SessionLogin,
    maildrop: MaildropSession,
    /// The connection to the backend node, if the login decided to proxy the session.
    proxy_target: Option<Box<ProxyTarget>>,
}

impl Service<Session> for Pop3Service {
    const REQUEST_KINDS: &'static [&'static str] = &["auth", "open", "read", "delete", "seen"];

    fn set_server_name(&self, session: &mut Session, name: Option<&str>) {
        session.hide_scram(self.imap_pop3.auth.hides_scram(name));
        session.offer_bearer(self.imap_pop3.auth.offers_bearer(name));
    }

    fn request_kind(request: &Request) -> usize {
        match request {
            Request::Authenticate { .. } | Request::Sasl(_) => 0,
            Request::Open { .. } => 1,
            Request::Read { .. } => 2,
            Request::Delete { .. } => 3,
            Request::MarkSeen { .. } => 4,
        }
    }

    async fn handle(&mut self, request: Request) -> Response {
        Self::describe(&request, self.login.account_id());
        match request {
            Request::Authenticate { authzid, authcid, password, .. } => {
                self.login(Credentials { authzid: &authzid, authcid: &authcid, password: &password.0 }).await
            }
            Request::Sasl(step) => {
                match self.imap_pop3.auth.login_sasl(&mut self.login, self.name, &self.peer, step).await {
                    SaslOutcome::Challenge(challenge) => Response::Challenge(challenge),
                    SaslOutcome::Password(name, password) => {
                        self.login(Credentials { authzid: "", authcid: &name, password: &password.0 }).await
                    }
                    SaslOutcome::Done(outcome) => self.complete_login(outcome).await,
                }
            }
            Request::Open { account } => match self.maildrop.open(account).await {
                Ok(Some((uid_validity, maildrop))) => {
                    let Maildrop { uids, sizes, unique_ids } = Maildrop::clone(&maildrop);
                    Response::Opened(Snapshot { uid_validity, uids, sizes, unique_ids })
                }
                Ok(None) => self.abandon_login(Failure::Permanent),
                Err(error) => self.abandon_login(failure(&error)),
            },
            Request::Read { .. } | Request::Delete { .. } | Request::MarkSeen { .. }
                if self.maildrop.is_remote() =>
            {
                Response::Failed(Failure::Temporary)
            }
            Request::Read { uid, range } => match self.maildrop.read(uid, range).await {
                Ok(Some(pieces)) => Response::Data(pieces),
                Ok(None) => Response::Gone,
                Err(error) => Response::Failed(failure(&error)),
            },
            Request::Delete { uids } => match self.maildrop.delete(uids).await {
                Ok(()) => Response::Deleted,
                Err(error) => Response::Failed(failure(&error)),
            },
            Request::MarkSeen { uids } => match self.maildrop.mark_seen(uids).await {
                Ok(()) => Response::Marked,
                Err(error) => Response::Failed(failure(&error)),
            },
        }
    }

    fn set_client(&mut self, client: std::net::SocketAddr) {
        self.peer.remote = client;
    }

    fn party(&self) -> Option<Party> {
        Some(self.login.party(&self.peer))
    }

    fn revocation_signal(&self) -> Option<Arc<RevocationSignal>> {
        Some(self.login.signal())
    }

    fn take_proxy_target(&mut self) -> Option<Box<ProxyTarget>> {
        self.proxy_target.take()
    }
}

impl Pop3Service {
    async fn login(&mut self, credentials: Credentials<'_>) -> Response {
        let login = self.imap_pop3.auth.login_mail(&mut self.login, self.name, &self.peer, credentials).await;
        match login {
            MailLogin::Local(outcome) => self.complete_login(outcome).await,
            MailLogin::Proxied(old) => {
                self.proxy_target = Some(proxy::target(old.stream, proxy::Protocol::Pop3, self.name));
                Response::LoggedInElsewhere
            }
        }
    }

    async fn complete_login(&mut self, outcome: Login) -> Response {
        match outcome {
            Login::Accepted(account) => self.open_session(account.id, account.generation()).await,
            Login::InvalidCredentials | Login::NotAuthorized | Login::Disabled => {
                Response::Refused(Refusal::Credentials)
            }
            Login::ServiceDisabled => Response::Refused(Refusal::ServiceDisabled),
            Login::RateLimited => Response::Refused(Refusal::TooManyAttempts),
            Login::TooManySessions(limit) => Response::Refused(Refusal::TooManySessions(limit.text())),
            Login::Unavailable | Login::NotMoved => Response::Refused(Refusal::Failed(Failure::Temporary)),
        }
    }

    /// Proxies the session if the account's shard is remote. The maildrop is opened by the next
    /// request.
    async fn open_session(&mut self, account: AccountId, generation: u64) -> Response {
        let mail = &self.imap_pop3.mail;
        let Some(remote) = mail.account_ref(account).and_then(|at| mail.remote_location(at)) else {
            return Response::LoggedIn(account);
        };
        let taken =
            Box::pin(proxy::connect(mail, proxy::Protocol::Pop3, self.name, self.peer, remote, generation))
                .await;
        match taken {
            Ok(proxy::Backend { proxy_target, .. }) => {
                self.proxy_target = Some(proxy_target);
                Response::LoggedIn(account)
            }
            Err(Some(limit)) => {
                self.login.log_out();
                Response::Refused(Refusal::TooManySessions(limit.text()))
            }
            Err(None) => self.abandon_login(Failure::Temporary),
        }
    }

    /// Rejects a login whose password was correct.
    fn abandon_login(&mut self, failure: Failure) -> Response {
        self.login.log_out();
        Response::Refused(Refusal::Failed(failure))
    }
}

/// Logs an error of the mail store, and returns what the client is told.
fn failure(error: &Error) -> Failure {
    if let Error::Refused(refusal) = error {
        tracing::info!(%refusal, "POP3 command rejected");
        return Failure::Permanent;
    }
    match error.is_transient() {
        true => tracing::warn!(%error, "POP3 command failed temporarily"),
        false => tracing::error!(%error, "POP3 command failed"),
    }
    Failure::Temporary
}
