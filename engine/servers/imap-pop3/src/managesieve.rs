//! Connects ManageSieve sessions to the Sieve scripts in the directory.
//!
//! Every node has the directory, so a session is never proxied. Each command starts with a read
//! barrier, because clients read a script, edit it and write it back. Changes are made in the name
//! of the account, so they need the same permissions as in the API, and appear in the audit log.

use crate::ImapPop3;
use bytes::Bytes;
use estafette_auth::{Credentials, Outcome as Login, Purpose, SaslOutcome, SessionLogin};
use estafette_directory::{
    Actor, Change, Directory, Origin, OwnerChange, OwnerRefusal, Permission, Refusal, ScriptChange,
};
use estafette_managesieve::{Code, Config, Request, Response, Session};
use estafette_node::{Error, Peers};
use estafette_reactor::{Party, Peer, Protocol, Refusal as Full, RevocationSignal, Service};
use estafette_sieve::{EXTENSIONS, REDIRECTS_MAX, SCRIPT_MAX_BYTES, Script};
use estafette_types::AccountId;
use std::sync::Arc;

/// The name of the listener.
const NAME: &str = "managesieve";

/// Creates the ManageSieve sessions of one listener.
pub(crate) struct ManageSieveProtocol {
    imap_pop3: Arc<ImapPop3>,
    config: Arc<Config>,
}

impl ManageSieveProtocol {
    pub(crate) fn new(imap_pop3: &Arc<ImapPop3>) -> ManageSieveProtocol {
        let config = Config {
            greeting: format!("{} ManageSieve ready", imap_pop3.hostname),
            extensions: EXTENSIONS.join(" "),
            notify_methods: if EXTENSIONS.contains(&"enotify") { "mailto" } else { "" }.to_owned(),
            redirects_max: REDIRECTS_MAX,
            script_max_bytes: SCRIPT_MAX_BYTES,
            require_tls_for_auth: !imap_pop3.auth.allows_plaintext(),
            offer_scram: imap_pop3.auth.offers_scram(),
            login_timeout: imap_pop3.managesieve.login_timeout.get(),
            idle_timeout: imap_pop3.managesieve.idle_timeout.get(),
            ..Config::default()
        };
        ManageSieveProtocol { imap_pop3: Arc::clone(imap_pop3), config: Arc::new(config) }
    }
}

impl Protocol for ManageSieveProtocol {
    type SessionMachine = Session;
    type Service = ManageSieveService;

    fn name(&self) -> &'static str {
        NAME
    }

    fn open(&self, peer: Peer) -> (Session, ManageSieveService) {
        let imap_pop3 = Arc::clone(&self.imap_pop3);
        let login = self.imap_pop3.auth.new_session(Purpose::Mailbox);
        let mut session = Session::new(Arc::clone(&self.config));
        session.hide_scram(self.imap_pop3.auth.hides_scram(None));
        session.offer_bearer(self.imap_pop3.auth.offers_bearer(None));
        (session, ManageSieveService { imap_pop3, peer, login, account: None, generation: 0 })
    }

    fn refusal(&self, _: Full) -> Bytes {
        Bytes::from_static(b"BYE (TRYLATER) \"Too many connections\"\r\n")
    }
}

/// The backend of one ManageSieve session.
pub(crate) struct ManageSieveService {
    imap_pop3: Arc<ImapPop3>,
    peer: Peer,
    login: SessionLogin,
    account: Option<AccountId>,
    /// The generation of the account at the login.
    generation: u64,
}

impl Service<Session> for ManageSieveService {
    const REQUEST_KINDS: &'static [&'static str] =
        &["auth", "havespace", "put", "list", "activate", "get", "delete", "rename", "check"];

    fn set_server_name(&self, session: &mut Session, name: Option<&str>) {
        session.hide_scram(self.imap_pop3.auth.hides_scram(name));
        session.offer_bearer(self.imap_pop3.auth.offers_bearer(name));
    }

    fn request_kind(request: &Request) -> usize {
        match request {
            Request::Authenticate(_) | Request::Sasl(_) => 0,
            Request::HaveSpace { .. } => 1,
            Request::Put { .. } => 2,
            Request::List => 3,
            Request::SetActive(_) => 4,
            Request::Get(_) => 5,
            Request::Delete(_) => 6,
            Request::Rename { .. } => 7,
            Request::Check(_) => 8,
        }
    }

    async fn handle(&mut self, request: Request) -> Response {
        Self::describe(&request, self.login.account_id());
        match request {
            Request::Authenticate(given) => {
                let authzid = &given.authzid;
                let authcid = &given.authcid;
                let password = &given.password.0;
                self.login(Credentials { authzid, authcid, password }).await
            }
            Request::Sasl(step) => {
                match self.imap_pop3.auth.login_sasl(&mut self.login, NAME, &self.peer, step).await {
                    SaslOutcome::Challenge(challenge) => Response::Challenge(challenge),
                    SaslOutcome::Password(name, password) => {
                        self.login(Credentials { authzid: "", authcid: &name, password: &password.0 }).await
                    }
                    SaslOutcome::Done(outcome) => self.complete_login(outcome),
                }
            }
            request => Box::pin(self.execute(request)).await.unwrap_or_else(failure),
        }
    }

    fn party(&self) -> Option<Party> {
        Some(self.login.party(&self.peer))
    }

    fn revocation_signal(&self) -> Option<Arc<RevocationSignal>> {
        Some(self.login.signal())
    }
}

impl ManageSieveService {
    fn peers(&self) -> &Peers {
        self.imap_pop3.mail.peers()
    }

    async fn login(&mut self, credentials: Credentials<'_>) -> Response {
        let outcome = self.imap_pop3.auth.login_session(&mut self.login, NAME, &self.peer, credentials).await;
        self.complete_login(outcome)
    }

    fn complete_login(&mut self, outcome: Login) -> Response {
        let account = match outcome {
            Login::Accepted(account) => account,
            Login::InvalidCredentials | Login::NotAuthorized | Login::Disabled => {
                return Response::LoginFailed;
            }
            Login::ServiceDisabled => {
                return Response::Refused(None, "ManageSieve is disabled for this account".to_owned());
            }
            Login::RateLimited => return try_later("Too many login attempts, try again later"),
            Login::TooManySessions(limit) => return try_later(limit.text()),
            Login::NotMoved => return try_later("The account is still on its previous server"),
            Login::Unavailable => return try_later("Login failed due to a server error"),
        };
        let permitted = self.peers().directory().read().permit(account.id, Permission::Manager);
        if let Err(refusal) = permitted {
            self.login.log_out();
            return failure(refusal.into());
        }
        self.account = Some(account.id);
        self.generation = account.generation();
        Response::LoggedIn(account.username.to_string())
    }

    async fn execute(&self, request: Request) -> Result<Response, Error> {
        let account = self.account.ok_or(Refusal::NotAllowed)?;
        self.peers().directory_barrier().await?;
        let scripts = {
            let directory = self.peers().directory().read();
            // The permission may have been withdrawn since the login.
            directory.permit(account, Permission::Manager)?;
            directory.sieve_scripts(account)
        };
        let (change, response) = match request {
            Request::Authenticate(_) | Request::Sasl(_) => return Err(Refusal::NotAllowed.into()),
            Request::HaveSpace { name, size } => {
                scripts.check_room(&name, size).map_err(Refusal::from)?;
                return Ok(Response::Done);
            }
            Request::List => {
                let names = scripts.all().into_keys().map(str::to_owned).collect();
                return Ok(Response::Scripts { names, active: scripts.active_name().map(str::to_owned) });
            }
            Request::Get(name) => {
                let script =
                    scripts.get(&name).ok_or(Refusal::Owner(OwnerRefusal::UnknownScript { name }))?;
                return Ok(Response::Script(script.text().to_owned()));
            }
            Request::Check(script) => return self.check(account, script).await,
            Request::Put { name, script } => match self.check(account, script.clone()).await? {
                refused @ Response::Refused(..) => return Ok(refused),
                accepted => (ScriptChange::Put { name, script }, accepted),
            },
            Request::SetActive(name) => (ScriptChange::Activate(name), Response::Done),
            Request::Delete(name) => (ScriptChange::Delete(name), Response::Done),
            Request::Rename { from, to } => (ScriptChange::Rename { from, to }, Response::Done),
        };
        let change = Change::Owner { account, change: OwnerChange::Script(change) };
        self.peers().change(Actor::Account(account), self.origin(), change).await?;
        Ok(response)
    }

    /// Names the generation, so that a script in progress cannot bring a new redirect after a take-back
    /// has paused the earlier ones.
    fn origin(&self) -> Origin {
        crate::login_origin(&self.peers().directory().read(), self.peer.remote.ip(), self.generation)
    }

    /// Compiles a script on a worker, and returns the response to CHECKSCRIPT.
    async fn check(&self, account: AccountId, source: String) -> Result<Response, Error> {
        let compile = move || Ok(source.parse::<Script>());
        let script = match self.imap_pop3.mail.compute(Some(account), compile).await {
            Ok(Ok(script)) => script,
            // Clients find the place of an error by its prefix `line N:`.
            Ok(Err(error)) => return Ok(Response::Refused(None, error.to_string())),
            Err(_) => return Ok(try_later("The script could not be checked, try again later")),
        };
        let directory = self.peers().directory().read();
        directory.check_redirects(account, &script)?;
        let warnings = warnings(&directory, account, &script);
        Ok(if warnings.is_empty() { Response::Done } else { Response::Warning(warnings.join("; ")) })
    }
}

/// Describes how the account's other settings affect a valid script.
fn warnings(directory: &Directory, account: AccountId, script: &Script) -> Vec<&'static str> {
    let services = directory.account(account).map(|account| account.services).unwrap_or_default();
    let mut responders =
        directory.user_rules(account).into_iter().flat_map(|rules| rules.responders.values());
    let mut warnings = Vec::new();
    if !services.forward && !script.redirects().is_empty() {
        warnings.push("redirect and notify have no effect while forwarding is switched off");
    }
    if script.has_vacation() {
        if !services.auto_reply {
            warnings.push("vacation has no effect while auto-replies are switched off for the account");
        } else if responders.any(|responder| responder.is_due(estafette_storage::now_ms())) {
            warnings.push("the account also has an auto-reply, so a sender may get two replies");
        }
    }
    warnings
}

fn try_later(text: &str) -> Response {
    Response::Refused(Some(Code::TryLater), text.to_owned())
}

/// Returns what the client is told about an error.
fn failure(error: Error) -> Response {
    if matches!(error, Error::TooManyChanges) {
        return try_later("Too many changes; try again in a minute");
    }
    let Error::Refused(refusal) = error else {
        tracing::warn!(%error, "ManageSieve command failed");
        return try_later("Temporary server error; a change may or may not have been saved");
    };
    let code = match &refusal {
        Refusal::Owner(OwnerRefusal::UnknownScript { .. }) => Some(Code::Nonexistent),
        Refusal::Owner(OwnerRefusal::ScriptExists { .. }) => Some(Code::AlreadyExists),
        Refusal::Owner(OwnerRefusal::ScriptActive { .. }) => Some(Code::Active),
        Refusal::Owner(OwnerRefusal::ScriptLimit { .. }) => Some(Code::MaxScripts),
        Refusal::Owner(OwnerRefusal::ScriptQuota { .. }) | Refusal::TooMany { .. } | Refusal::Budget(_) => {
            Some(Code::Quota)
        }
        _ => None,
    };
    Response::Refused(code, refusal.to_string())
}
