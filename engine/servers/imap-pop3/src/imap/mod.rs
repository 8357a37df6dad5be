//! Connects IMAP sessions to the mail store.
//!
//! `login` authenticates and locates the account, `commands` executes requests, and `convert` translates
//! types. `shared` serves the mailboxes of other users. This module knows no IMAP grammar and
//! implements no mailbox logic.

mod append;
mod commands;
mod convert;
mod login;
mod notify;
mod order;
mod preview;
mod progress;
mod search;
mod shared;
#[cfg(test)]
mod tests;

pub(crate) use shared::GuestAcceptor;

use crate::ImapPop3;
use bytes::Bytes;
use estafette_auth::{Purpose, SaslOutcome, SessionLogin};
use estafette_directory::FORMAT_V0_2;
use estafette_imap::codec::order::Order;
use estafette_imap::session::request::Failure;
use estafette_imap::session::{Config, Request, Response, Session};
use estafette_mailbox::AccountRef;
use estafette_mailstore::{AccountSession, Error, MailStore};
use estafette_reactor::{Party, Peer, Protocol, ProxyTarget, Refusal, RevocationSignal, Service};
use estafette_types::{AccountId, ModSeq};
use std::net::IpAddr;
use std::sync::Arc;

/// The maximum number of retries of a read after a shard move or after fetching a missing blob.
const TRIES_MAX: usize = 8;

/// Creates the IMAP sessions of one listener.
pub(crate) struct ImapProtocol {
    pub(crate) name: &'static str,
    pub(crate) imap_pop3: Arc<ImapPop3>,
    pub(crate) config: Arc<Config>,
}

impl Protocol for ImapProtocol {
    type SessionMachine = Session;
    type Service = ImapService;

    fn name(&self) -> &'static str {
        self.name
    }

    fn open(&self, peer: Peer) -> (Session, ImapService) {
        let mut session = Session::new(Arc::clone(&self.config));
        session.hide_scram(self.imap_pop3.auth.hides_scram(None));
        session.offer_bearer(self.imap_pop3.auth.offers_bearer(None));
        (session, self.service(peer, None))
    }

    fn refusal(&self, why: Refusal) -> Bytes {
        Bytes::from_static(match why {
            Refusal::Full => b"* BYE [UNAVAILABLE] Too many connections, try again later\r\n",
            Refusal::Address => b"* BYE [LIMIT] Too many connections from your IP address\r\n",
        })
    }
}

impl ImapProtocol {
    /// Creates a proxied session, which was authenticated by another node.
    pub(crate) fn proxied(
        &self,
        peer: Peer,
        at: AccountRef,
        generation: u64,
        jmap_access: bool,
    ) -> (Session, ImapService) {
        let append_limit = self.imap_pop3.imap.max_append_size.bytes();
        let naming = self.imap_pop3.mail.peers().directory().read().folder_naming(at.account).clone();
        let session = Session::proxied(Arc::clone(&self.config), append_limit, jmap_access, naming);
        let mut service = self.service(peer, Some(AccountSession::new(Arc::clone(&self.imap_pop3.mail), at)));
        service.generation = generation;
        service.login.run_for(&self.imap_pop3.mail.directory().read(), at.account);
        (session, service)
    }

    fn service(&self, peer: Peer, session: Option<AccountSession>) -> ImapService {
        let imap_pop3 = Arc::clone(&self.imap_pop3);
        let login = imap_pop3.auth.new_session(Purpose::Mailbox);
        ImapService {
            name: self.name,
            imap_pop3,
            peer,
            login,
            account: session.as_ref().map(|session| session.account().account),
            generation: 0,
            session,
            shared: None,
            running: None,
            proxy_target: None,
        }
    }
}

/// The backend of one IMAP session.
pub(crate) struct ImapService {
    name: &'static str,
    imap_pop3: Arc<ImapPop3>,
    peer: Peer,
    login: SessionLogin,
    /// Present after the login, also while a long request has `session`.
    account: Option<AccountId>,
    /// The generation of the account at the login.
    generation: u64,
    /// Present after the login.
    session: Option<AccountSession>,
    /// The link to the owner's account, if the mailbox that was selected last is another user's.
    shared: Option<Box<shared::Link>>,
    /// A request that has outlasted `imap.progress_interval`. It holds `session` and `shared` meanwhile.
    running: Option<Box<progress::Running>>,
    /// The connection to the backend node, if the login decided to proxy the session.
    proxy_target: Option<Box<ProxyTarget>>,
}

impl Service<Session> for ImapService {
    const REQUEST_KINDS: &'static [&'static str] = &[
        "authenticate",
        "list",
        "create",
        "delete",
        "rename",
        "subscribe",
        "status",
        "select",
        "append",
        "fetch",
        "read",
        "store",
        "copy",
        "expunge",
        "search",
        "changes",
        "quota",
        "part",
        "recent",
        "sort",
        "thread",
        "resync",
        "metadata",
        "unauthenticate",
        "acl",
        "notify",
        "continue",
    ];

    fn set_server_name(&self, session: &mut Session, name: Option<&str>) {
        session.hide_scram(self.imap_pop3.auth.hides_scram(name));
        session.offer_bearer(self.imap_pop3.auth.offers_bearer(name));
    }

    fn request_kind(request: &Request) -> usize {
        match request {
            Request::Authenticate { .. } | Request::Sasl(_) => 0,
            Request::Mailboxes { .. } => 1,
            Request::Create { .. } => 2,
            Request::Delete { .. } => 3,
            Request::Rename { .. } => 4,
            Request::Subscribe { .. } => 5,
            Request::Status { .. } => 6,
            Request::Select { .. } | Request::Peek { .. } => 7,
            Request::Append { .. } | Request::AppendAll { .. } => 8,
            Request::Fetch { .. } | Request::Flags { .. } => 9,
            Request::Read { .. } => 10,
            Request::Store { .. } => 11,
            Request::Copy { .. } => 12,
            Request::Expunge { .. } => 13,
            Request::Search { .. } => 14,
            Request::Changes { .. } => 15,
            Request::Quota { .. } => 16,
            Request::Spool { .. } => 17,
            Request::Recent { .. } => 18,
            Request::Arrange { order: Order::Sort(_), .. } => 19,
            Request::Arrange { .. } => 20,
            Request::Resync { .. } => 21,
            Request::Metadata { .. } | Request::SetMetadata { .. } => 22,
            Request::Unauthenticate => 23,
            Request::Acl { .. } => 24,
            Request::Watch | Request::Unwatch | Request::Events { .. } => 25,
            Request::Continue => 26,
        }
    }

    async fn handle(&mut self, request: Request) -> Response {
        Self::describe(&request, self.login.account_id());
        let outcome = match (request, &mut self.session) {
            (Request::Authenticate { authorization, user, password, .. }, _) => {
                Box::pin(self.login(&authorization, &user, &password.0)).await
            }
            (Request::Sasl(step), _) => {
                match self.imap_pop3.auth.login_sasl(&mut self.login, self.name, &self.peer, step).await {
                    SaslOutcome::Challenge(challenge) => Ok(Response::Challenge(challenge)),
                    SaslOutcome::Password(name, password) => {
                        Box::pin(self.login("", &name, password.0.as_bytes())).await
                    }
                    SaslOutcome::Done(outcome) => Box::pin(self.complete_login(outcome)).await,
                }
            }
            (Request::Unauthenticate, session) => {
                *session = None;
                self.account = None;
                self.shared = None;
                self.login.log_out();
                Ok(Response::Done)
            }
            (Request::Continue, _) => Box::pin(self.continue_long()).await,
            (request, _) if progress::may_be_long(&request) => Box::pin(self.start_long(request)).await,
            (request, Some(session)) => {
                let client = self.peer.remote.ip();
                dispatch(&self.imap_pop3.mail, client, self.generation, session, &mut self.shared, request)
                    .await
            }
            (_, None) => Err(Error::Unexpected),
        };
        let response = outcome.unwrap_or_else(|error| {
            Response::Failed(failure(&self.imap_pop3.mail, self.session.as_ref(), error))
        });
        // After NOTIFY, a response may belong to no command, so no check for changes follows it.
        if let (Some(session), Some(modseq)) = (&mut self.session, reported_modseq(&response))
            && (matches!(response, Response::Changed(_)) || !session.watches_account())
        {
            session.acknowledge(modseq);
        }
        response
    }

    async fn compute<T: Send + 'static>(&mut self, step: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let account = self.account;
        self.imap_pop3.mail.compute(account, move || Ok(step())).await.ok()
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

    async fn changed(&mut self) {
        match (&self.session, &mut self.shared) {
            (Some(session), Some(link)) => {
                // After NOTIFY, the own account is watched too.
                Box::pin(async {
                    tokio::select! {
                        () = link.changed() => {}
                        () = session.changed() => {}
                    }
                })
                .await;
            }
            (Some(session), None) => session.changed().await,
            (None, _) => std::future::pending().await,
        }
    }
}

/// Executes a request in the account that it concerns.
async fn dispatch(
    mail: &Arc<MailStore>,
    client: IpAddr,
    generation: u64,
    session: &mut AccountSession,
    link: &mut Option<Box<shared::Link>>,
    mut request: Request,
) -> Result<Response, Error> {
    if shared::is_routed(mail, session.account().account, link.is_some(), &mut request) {
        let routed = shared::Router::new(mail, client, generation, session, link).execute(request);
        return Ok(routed.await);
    }
    Box::pin(execute_with_retries(session, request)).await
}

/// Copies a read request that is cheap to keep, so that it can be retried after a shard move or a
/// blob fetch. Retries are rare, because the directory is checked first and a moved account's
/// rows remain for a while.
fn repeatable(request: &Request) -> Option<Request> {
    match request {
        Request::Fetch { mailbox, uids, items, budget_bytes } => Some(Request::Fetch {
            mailbox: *mailbox,
            uids: uids.clone(),
            items: *items,
            budget_bytes: *budget_bytes,
        }),
        Request::Flags { mailbox, uids } => Some(Request::Flags { mailbox: *mailbox, uids: uids.clone() }),
        Request::Recent { mailbox, uids, claim } => {
            Some(Request::Recent { mailbox: *mailbox, uids: uids.clone(), claim: *claim })
        }
        Request::Resync { mailbox, among, since } => {
            Some(Request::Resync { mailbox: *mailbox, among: Arc::clone(among), since: *since })
        }
        Request::Watch => Some(Request::Watch),
        &Request::Events { since, also, budget_bytes, linearizable } => {
            Some(Request::Events { since, also, budget_bytes, linearizable })
        }
        Request::Peek { name } => Some(Request::Peek { name: name.clone() }),
        Request::Read { ranges } => Some(Request::Read { ranges: ranges.clone() }),
        Request::Changes { mailbox, since, known, limit, linearizable } => Some(Request::Changes {
            mailbox: *mailbox,
            since: *since,
            known: Arc::clone(known),
            limit: *limit,
            linearizable: *linearizable,
        }),
        _ => None,
    }
}

async fn execute_with_retries(session: &mut AccountSession, mut request: Request) -> Result<Response, Error> {
    let mut retries = 0;
    loop {
        let retry = repeatable(&request).filter(|_| retries < TRIES_MAX);
        match (commands::execute(session, request).await, retry) {
            (Err(error), Some(retry)) => {
                Box::pin(session.recover(error)).await?;
                request = retry;
                retries += 1;
            }
            (outcome, _) => return outcome,
        }
    }
}

/// The mod-sequence up to which a response tells the client about the selected mailbox.
fn reported_modseq(response: &Response) -> Option<ModSeq> {
    match response {
        Response::Changed(changes) => Some(changes.through),
        Response::Fetched { modseq, .. }
        | Response::Flags { modseq, .. }
        | Response::Stored { modseq, .. }
        | Response::Copied { modseq, .. }
        | Response::Expunged { modseq, .. }
        | Response::Arranged { modseq, .. }
        | Response::Resynced { modseq, .. }
        | Response::Found { modseq, .. } => Some(*modseq),
        _ => None,
    }
}

/// Logs an error where the operator needs to know, and returns what the client is told.
fn failure(mail: &MailStore, session: Option<&AccountSession>, error: Error) -> Failure {
    match error {
        _ if session.is_some_and(AccountSession::is_remote) => Failure::Remote,
        Error::Remote => Failure::Remote,
        Error::Refused(refusal) => convert::refusal(refusal),
        Error::MailboxGone => Failure::MailboxGone,
        Error::Relocated | Error::DiskFull => Failure::Unavailable,
        // A failure may go to another node, and version 0.1.0 knows neither of these.
        Error::Busy(_) if mail.directory().read().format() >= FORMAT_V0_2 => Failure::SortMemoryInUse,
        Error::SortTooLarge if mail.directory().read().format() >= FORMAT_V0_2 => Failure::SortTooLarge,
        Error::SortTooLarge => Failure::Limit,
        Error::Cold(_) => Failure::MessageUnavailable,
        error
            if error
                .unreadable_blob()
                .zip(session)
                .is_some_and(|(hash, of)| mail.is_lost(of.account(), &hash)) =>
        {
            tracing::error!(%error, "IMAP command cannot read a message");
            Failure::Damaged
        }
        error if error.unreadable_blob().is_some() => {
            tracing::warn!(%error, "blob not yet fetched from another node");
            Failure::MessageUnavailable
        }
        error if error.is_transient() => {
            tracing::warn!(%error, "IMAP command failed temporarily");
            Failure::Unavailable
        }
        error => {
            tracing::error!(%error, "IMAP command failed");
            Failure::Internal
        }
    }
}
