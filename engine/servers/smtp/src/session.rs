//! Handles the commands of an SMTP, submission or LMTP session: AUTH, MAIL, RCPT and DATA.

use crate::large::Partial;
use crate::log::{NO_POSITION, Refused, new_queue_id};
use crate::pipeline::{Channel, Pipeline, Transaction};
use crate::traffic::{Traffic, result_label};
use crate::{Inbound, limits, replies};
use bytes::Bytes;
use estafette_auth::old_server::MailLogin;
use estafette_auth::{Credentials, Outcome as Login, Purpose, SaslOutcome, SessionLogin};
use estafette_delivery::Route;
use estafette_directory::{Poster, Targets};
use estafette_machine::SpoolHandle;
use estafette_message_log::QueueId;
use estafette_node::admission::{Claimant, metered};
use estafette_reactor::{
    ConnectionClass, Party, Peer, Protocol, ProxyTarget, Refusal, RevocationSignal, Service, SessionId,
    Standing,
};
use estafette_smtp::Reply;
use estafette_smtp::server::{
    Delivery, Identity, Kind, Part, Peer as Client, Rejected, Rejection, Request, Response, ServerConfig,
    Session,
};
use estafette_spam_filter::{Caller, Refusal as Reasons};
use estafette_types::{Envelope, ForwardPath, Recipient, ReversePath};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Instant;
use tracing::Instrument;

/// The sessions of one listener.
pub(crate) struct SmtpProtocol {
    pub(crate) name: &'static str,
    pub(crate) inbound: Arc<Inbound>,
    pub(crate) config: Arc<ServerConfig>,
    pub(crate) traffic: Arc<Traffic>,
}

impl Protocol for SmtpProtocol {
    type SessionMachine = Session;
    type Service = SmtpService;

    fn name(&self) -> &'static str {
        self.name
    }

    fn open(&self, peer: Peer) -> (Session, SmtpService) {
        let service = SmtpService {
            name: self.name,
            traffic: Arc::clone(&self.traffic),
            kind: self.config.kind,
            channel: Channel::Smtp,
            inbound: Arc::clone(&self.inbound),
            peer,
            login: self.inbound.auth.new_session(Purpose::Other),
            transaction: Transaction::default(),
            proxy_target: None,
        };
        let is_welcome = self.config.kind != Kind::Mx || service.is_welcome();
        let config = Arc::clone(&self.config);
        let mut session = if is_welcome { Session::new(config) } else { Session::rejected(config) };
        service.set_server_name(&mut session, None);
        (session, service)
    }

    fn class(&self) -> ConnectionClass {
        if self.config.kind == Kind::Submission {
            ConnectionClass::Client
        } else {
            ConnectionClass::IncomingMail
        }
    }

    fn refusal(&self, why: Refusal) -> Bytes {
        Bytes::from_static(match why {
            Refusal::Full => b"421 4.3.2 Error: too many connections, try again later\r\n",
            Refusal::Address => b"421 4.7.0 Error: too many connections from your IP address\r\n",
        })
    }
}

/// Handles the requests of one session.
pub(crate) struct SmtpService {
    name: &'static str,
    traffic: Arc<Traffic>,
    kind: Kind,
    pub(crate) channel: Channel,
    inbound: Arc<Inbound>,
    peer: Peer,
    login: SessionLogin,
    transaction: Transaction,
    /// The connection to the old server, if that has accepted the login.
    proxy_target: Option<Box<ProxyTarget>>,
}

impl Service<Session> for SmtpService {
    const REQUEST_KINDS: &'static [&'static str] =
        &["auth", "mail", "rcpt", "data", "part", "deliver", "record", "xclient"];

    fn request_kind(request: &Request) -> usize {
        match request {
            Request::Authenticate { .. } | Request::Sasl(_) => 0,
            Request::Mail { .. } => 1,
            Request::Rcpt { .. } => 2,
            Request::Data { .. } => 3,
            Request::Part(_) => 4,
            Request::Deliver(_) => 5,
            Request::Record(_) => 6,
            Request::Restart => 7,
        }
    }

    fn set_client(&mut self, client: SocketAddr) {
        self.peer.remote = client;
    }

    fn set_server_name(&self, session: &mut Session, name: Option<&str>) {
        session.hide_scram(self.kind == Kind::Submission && self.inbound.auth.hides_scram(name));
        session.offer_bearer(self.kind == Kind::Submission && self.inbound.auth.offers_bearer(name));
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

    async fn handle(&mut self, request: Request) -> Response {
        Self::describe(&request, self.login.account_id());
        let Some(claimant) = self.claimant(&request) else { return Box::pin(self.respond(request)).await };
        // The work may move to another thread, so it must own the service. A session that drops this
        // future ends, and so never uses the placeholder.
        let placeholder = self.placeholder();
        let mut service = std::mem::replace(self, placeholder);
        let work = async move { (service.respond(request).await, service) };
        let (response, service) = metered(claimant, Box::pin(work)).await;
        *self = service;
        response
    }
}

impl SmtpService {
    /// Returns in whose share a request is metered; `None` if its cost depends on nobody's data.
    fn claimant(&self, request: &Request) -> Option<Claimant> {
        let (client, first) = match request {
            Request::Mail { peer, .. } if peer.identity.is_some() => (peer, None),
            Request::Rcpt { recipient, peer, .. } => (peer, Some(recipient)),
            Request::Part(part) => (&part.peer, part.envelope.recipients.first()),
            Request::Deliver(delivery) => (&delivery.peer, delivery.envelope.recipients.first()),
            _ => return None,
        };
        let submitter = client.identity.as_ref().map(|identity| identity.account);
        Some(self.inbound.acceptor.claimant(submitter, first.map(|recipient| &recipient.path)))
    }

    /// Returns a service for the same connection, without a login or a transaction.
    fn placeholder(&self) -> SmtpService {
        SmtpService {
            name: self.name,
            traffic: Arc::clone(&self.traffic),
            kind: self.kind,
            channel: self.channel,
            inbound: Arc::clone(&self.inbound),
            peer: self.peer,
            login: self.inbound.auth.new_session(Purpose::Other),
            transaction: Transaction::default(),
            proxy_target: None,
        }
    }

    async fn respond(&mut self, request: Request) -> Response {
        match request {
            Request::Authenticate { authzid, authcid, password, .. } => {
                self.login(Credentials { authzid: &authzid, authcid: &authcid, password: &password.0 }).await
            }
            Request::Sasl(step) => {
                match self.inbound.auth.login_sasl(&mut self.login, self.name, &self.peer, step).await {
                    SaslOutcome::Challenge(challenge) => Response::Challenge(challenge),
                    SaslOutcome::Password(name, password) => {
                        self.login(Credentials { authzid: "", authcid: &name, password: &password.0 }).await
                    }
                    SaslOutcome::Done(outcome) => Self::login_response(outcome),
                }
            }
            Request::Mail { .. } | Request::Data { .. } if self.inbound.mail.peers().defers_mail() => {
                Response::Refused(replies::deferred(self.inbound.mail.peers().raft().health().obstacle))
            }
            Request::Mail { envelope, peer } => {
                let checked = self.mail(&envelope, peer.identity.as_ref()).await;
                if let Err(reply) = &checked {
                    self.log_refused(reply, (&envelope, &peer), vec![(NO_POSITION, None)], None);
                }
                accepted(checked)
            }
            Request::Rcpt { .. } if !self.inbound.mail.directory().read().has_domains() => {
                Response::Refused(replies::no_domains())
            }
            Request::Rcpt { recipient, envelope, peer } => {
                let refusal = OnceLock::new();
                let checked = self.rcpt(&recipient, &envelope, &peer, &refusal).await;
                if let Err(reply) = &checked {
                    let recipients = vec![(NO_POSITION, Some(&recipient.path))];
                    self.log_refused(reply, (&envelope, &peer), recipients, refusal.get());
                }
                self.report_recipient(&recipient, &envelope, checked.as_ref().err());
                if checked.is_ok() {
                    self.set_standing(Standing::Active);
                }
                accepted(checked)
            }
            Request::Data { .. } if !self.inbound.mail.accepts_mail() => {
                Response::Refused(replies::disk_full())
            }
            Request::Data { .. } => Response::Accepted,
            // These futures are boxed, so that they do not enlarge the future of every request.
            Request::Part(part) => {
                self.set_standing(Standing::Kept);
                let spooled = Box::pin(self.part(*part)).await;
                self.set_standing(Standing::Active);
                spooled.map_or_else(Response::Refused, Response::Spooled)
            }
            Request::Deliver(delivery) => {
                // A connection that gave way during the commit would make its client send a duplicate.
                if !self.set_standing(Standing::Kept) {
                    return Response::Refused(replies::temporary());
                }
                let delivered = Box::pin(self.deliver(*delivery)).await;
                self.set_standing(Standing::Active);
                delivered.map_or_else(Response::Refused, Response::Delivered)
            }
            Request::Restart => self.restart(),
            Request::Record(rejection) => {
                self.log_rejection(&rejection);
                Response::Accepted
            }
        }
    }

    /// Creates a submission session for a client that has authenticated elsewhere.
    pub(crate) fn without_connection(
        inbound: &Arc<Inbound>,
        name: &'static str,
        client: IpAddr,
    ) -> SmtpService {
        let address = SocketAddr::new(client, 0);
        SmtpService {
            name,
            traffic: Arc::new(Traffic::register(name)),
            kind: Kind::Submission,
            channel: Channel::Http,
            inbound: Arc::clone(inbound),
            peer: Peer { session: SessionId(0), remote: address, local: address, implicit_tls: false },
            login: inbound.auth.new_session(Purpose::Other),
            transaction: Transaction::default(),
            proxy_target: None,
        }
    }

    /// Tells a full node how far incoming mail has come. Returns false if the connection has already
    /// given way. A submission is kept because of its login.
    fn set_standing(&self, standing: Standing) -> bool {
        self.kind == Kind::Submission || self.login.signal().set_standing(standing)
    }

    /// Chooses the queue ID of the current transaction.
    pub(crate) fn set_queue_id(&mut self, id: QueueId) {
        self.transaction.id = Some(id);
    }

    async fn login(&mut self, credentials: Credentials<'_>) -> Response {
        let login = self.inbound.auth.login_mail(&mut self.login, self.name, &self.peer, credentials).await;
        match login {
            MailLogin::Local(outcome) => Self::login_response(outcome),
            MailLogin::Proxied(old) => {
                self.proxy_target = Some(crate::proxy::to_old_server(old));
                Response::Accepted
            }
        }
    }

    fn login_response(outcome: Login) -> Response {
        match outcome {
            Login::Accepted(account) => {
                Response::LoggedIn(Identity { account: account.id, username: account.username.clone() })
            }
            Login::InvalidCredentials => Response::Refused(Reply::login_failed()),
            Login::NotAuthorized => Response::Refused(Reply::new(
                535,
                (5, 7, 8),
                "Error: authentication failed: authorization identity not permitted",
            )),
            Login::ServiceDisabled => {
                Response::Refused(Reply::new(535, (5, 7, 1), "Error: sending is disabled for this account"))
            }
            Login::Disabled => Response::Refused(Reply::new(
                535,
                (5, 7, 8),
                "Error: authentication failed: account disabled",
            )),
            Login::Unavailable | Login::NotMoved => Response::Refused(replies::login_unavailable()),
            Login::TooManySessions(limit) => {
                Response::Refused(Reply::new(421, (4, 7, 0), format!("{limit}, try again later")))
            }
            Login::RateLimited => Response::Refused(Reply::new(
                421,
                (4, 7, 0),
                "Error: too many authentication failures, try again later",
            )),
        }
    }

    async fn mail(&mut self, envelope: &Envelope, identity: Option<&Identity>) -> Result<(), Reply> {
        self.transaction = Transaction::default();
        if !self.inbound.mail.accepts_mail() {
            return Err(replies::disk_full());
        }
        // JMAP, scheduled mail and invitations take this step too, without a login.
        let may_send =
            |one: &Identity| self.inbound.mail.directory().read().permissions(one.account).submission;
        if !identity.is_none_or(may_send) {
            return Err(Reply::new(550, (5, 7, 1), "Sending is disabled for this account"));
        }
        if let (Some(identity), Some(size)) = (identity, envelope.declared_size) {
            self.inbound.check_sender_size(identity.account, &envelope.reverse_path, size)?;
        }
        let (Some(identity), ReversePath::Address(address)) = (identity, &envelope.reverse_path) else {
            return Ok(());
        };
        match self.inbound.first_forbidden(identity.account, std::slice::from_ref(address)).await? {
            None => Ok(()),
            Some(_) => {
                tracing::info!(account = %identity.account, address = address.to_string(), "sender address not owned by user");
                Err(Reply::new(553, (5, 7, 1), "Sender address rejected: not owned by user"))
            }
        }
    }

    /// Called before a rejection becomes final, because the local directory may lag.
    async fn directory_barrier(&self) -> Result<(), Reply> {
        self.inbound
            .mail
            .peers()
            .directory_barrier()
            .await
            .map_err(|error| replies::directory_unavailable(&error))
    }

    /// Counts the outcome of a RCPT command, and logs it if `refusal` is present.
    fn report_recipient(&self, recipient: &Recipient, envelope: &Envelope, refusal: Option<&Reply>) {
        let result = result_label(refusal.map(|reply| reply.code));
        self.traffic.count_recipient(result);
        let Some(reply) = refusal else { return };
        // The filter in `deploy/fail2ban` matches this text and the first three fields, in this
        // order. Values that the client chose must come last, and be logged as quoted strings.
        tracing::info!(
            client = %self.peer.remote.ip().to_canonical(),
            listener = self.name,
            reply = reply.to_string(),
            queue_id = self.transaction.id.map(tracing::field::display),
            sender = envelope.reverse_path.to_string(),
            recipient = recipient.path.to_string(),
            "recipient {result}"
        );
    }

    async fn rcpt(
        &mut self,
        recipient: &Recipient,
        envelope: &Envelope,
        client: &Client,
        refusal: &OnceLock<Reasons>,
    ) -> Result<(), Reply> {
        let relay = client.identity.is_some();
        if self.kind == Kind::Mx
            && !relay
            && self.inbound.spam_filter.is_spamtrap(&recipient.path.to_string())
        {
            self.transaction.names_spamtrap = true;
            self.inbound.spam_filter.record_spamtrap_hit(self.peer.remote.ip());
        }
        self.inbound.acceptor.meter_recipient(&recipient.path).await;
        let mut route = self.inbound.acceptor.resolve(&recipient.path, relay);
        if route.targets.is_err() || route.needs_verification() {
            self.directory_barrier().await?;
            route = self.inbound.acceptor.refresh(Some(route), &recipient.path, relay);
        }
        if route.needs_verification() {
            route = self.inbound.acceptor.verify(route, &recipient.path).await;
        }
        let (route, needs_proof) = self.check_writers(route, recipient, envelope, client).await?;
        let route = self.inbound.acceptor.limit_relaying(route, &recipient.path);
        let route = route.map_err(|problem| replies::of_problem(&problem))?;
        let targets = route.targets.as_ref().map_err(replies::of_problem);
        let targets =
            targets.inspect_err(|reply| self.inbound.count_refusal(&recipient.path, client, reply))?;
        if self.inbound.acceptor.is_misused_srs(&envelope.reverse_path, &recipient.path) {
            return Err(replies::not_a_bounce());
        }
        if !self.transaction.has_room_for(&route) {
            return Err(replies::separate_transaction());
        }
        self.inbound.check_declared_size(&recipient.path, envelope, (self.kind, client))?;
        self.check_restrictions(recipient, envelope, client, targets, refusal).await?;
        let room =
            self.inbound.acceptor.check_room(&recipient.path, targets, envelope.declared_size.unwrap_or(0));
        if let Err(problem) = room.await {
            self.inbound.quota_checks.check_levels(targets.accounts());
            return Err(replies::of_problem(&problem));
        }
        self.inbound.check_rate((&recipient.path, &route), client, &mut self.transaction.sending)?;
        self.transaction.accept(&recipient.path, route);
        self.transaction.needs_proof = Some(needs_proof);
        Ok(())
    }

    /// Reduces a route to the targets that the sender may reach, and returns whether all of them depend on
    /// a proof of its address. That comes only with the content, for which SMTP has one reply. Such
    /// recipients therefore share a transaction with no others.
    async fn check_writers(
        &self,
        mut route: Route,
        recipient: &Recipient,
        envelope: &Envelope,
        client: &Client,
    ) -> Result<(Route, bool), Reply> {
        let acceptor = &self.inbound.acceptor;
        let mut needs_proof = false;
        if route.is_restricted() {
            let submitter = client.identity.as_ref().map(|identity| identity.account);
            let claimed = Poster::new(submitter, &envelope.reverse_path, true);
            let is_refused =
                |route: &Route, poster| acceptor.for_poster(route.clone(), poster).targets.is_err();
            if is_refused(&route, claimed) {
                self.directory_barrier().await?;
                route = acceptor.refresh(Some(route), &recipient.path, submitter.is_some());
            }
            needs_proof =
                submitter.is_none() && self.kind != Kind::Lmtp && is_refused(&route, Poster::default());
            route = acceptor.for_poster(route, claimed);
        }
        if route.targets.is_ok() && self.transaction.needs_proof == Some(!needs_proof) {
            return Err(replies::separate_transaction());
        }
        Ok((route, needs_proof))
    }

    /// Applies the filter's checks of client and sender to an unauthenticated RCPT.
    async fn check_restrictions(
        &mut self,
        recipient: &Recipient,
        envelope: &Envelope,
        client: &Client,
        targets: &Targets,
        refusal: &OnceLock<Reasons>,
    ) -> Result<(), Reply> {
        if self.kind != Kind::Mx || client.identity.is_some() {
            return Ok(());
        }
        let sender = &envelope.reverse_path;
        let caller = Caller { client: self.peer.remote.ip(), hello: &client.hello, sender, refusal };
        let leads = self.inbound.spam_filter.resolved_recipient(&recipient.path, targets);
        self.inbound
            .spam_filter
            .check_recipient(&caller, &mut self.transaction.greylist, &recipient.path.to_string(), &leads)
            .await
    }

    /// Spools the next part of a large message.
    async fn part(&mut self, part: Part) -> Result<SpoolHandle, Reply> {
        if !self.inbound.mail.accepts_mail() {
            return Err(replies::disk_full());
        }
        let id = self.queue_id()?;
        let partial = resume(part.spool_handle)?;
        let queue_id = id.to_string();
        let pipeline = self.pipeline(&part.peer, &part.envelope, id, &queue_id);
        let partial = partial.unwrap_or(Partial::Header(Vec::new()));
        let spooled = pipeline.spool(partial, part.pieces, &self.transaction).await;
        spooled
            .map(SpoolHandle::new)
            .inspect_err(|reply| pipeline.log_refused(reply, 0..part.envelope.recipients.len()))
    }

    async fn deliver(&mut self, delivery: Delivery) -> Result<Vec<Reply>, Reply> {
        let began = Instant::now();
        let Delivery { mut envelope, spool_handle, body, size, peer: client, .. } = delivery;
        let id = self.queue_id()?;
        let partial = resume(spool_handle)?;
        let oversized = match self.kind {
            Kind::Lmtp => self.remove_oversized(&mut envelope, &client, size),
            Kind::Mx | Kind::Submission => Vec::new(),
        };
        let queue_id = id.to_string();
        let transaction = std::mem::take(&mut self.transaction);
        let pipeline = self.pipeline(&client, &envelope, id, &queue_id);
        let span = tracing::info_span!("message", %queue_id);
        let replies = pipeline.run(transaction, partial, body, size).instrument(span).await;
        let code = match &replies {
            Ok(replies) => replies.iter().map(|reply| reply.code).min(),
            Err(reply) => Some(reply.code),
        };
        self.traffic.count_message(result_label(code));
        let replies =
            replies.inspect_err(|reply| pipeline.log_refused(reply, 0..envelope.recipients.len()))?;
        self.traffic.record_processed(size, began.elapsed());
        Ok(limits::merge_replies(oversized, replies))
    }

    /// The queue ID of the current transaction.
    fn queue_id(&mut self) -> Result<QueueId, Reply> {
        let id = self.transaction.id.map_or_else(new_queue_id, Ok)?;
        Ok(*self.transaction.id.insert(id))
    }

    /// Records the failure reply to a command before the message's content.
    fn log_refused(
        &mut self,
        reply: &Reply,
        (envelope, client): (&Envelope, &Client),
        recipients: Vec<(u32, Option<&ForwardPath>)>,
        refusal: Option<&Reasons>,
    ) {
        let Ok(id) = self.queue_id() else { return };
        let remote = self.peer.remote.ip();
        let message = || self.inbound.describe(self.kind, remote, Some(client), &envelope.reverse_path);
        self.inbound.log_refused(Refused { id, remote, reply, refusal, recipients }, message);
    }

    /// Records a rejection that the protocol machine decided.
    fn log_rejection(&mut self, Rejection { of, reply, peer }: &Rejection) {
        match of {
            Rejected::Mail(envelope) => {
                self.transaction = Transaction::default();
                let unknown = Envelope::new(ReversePath::Null, Vec::new());
                let envelope = envelope.as_ref().unwrap_or(&unknown);
                self.log_refused(reply, (envelope, peer), vec![(NO_POSITION, None)], None);
            }
            Rejected::Rcpt(envelope, recipient) => {
                let path = recipient.as_ref().map(|recipient| &recipient.path);
                self.log_refused(reply, (envelope, peer), vec![(NO_POSITION, path)], None);
            }
            Rejected::Message(envelope) => {
                let mut recipients: Vec<_> =
                    (0..).zip(envelope.recipients.iter().map(|recipient| Some(&recipient.path))).collect();
                if recipients.is_empty() {
                    recipients.push((NO_POSITION, None));
                }
                self.log_refused(reply, (envelope, peer), recipients, None);
            }
        }
    }

    /// Removes and records the recipients of an LMTP message for whom it is too large. Returns the
    /// reply, if any, for each original recipient.
    fn remove_oversized(
        &mut self,
        envelope: &mut Envelope,
        client: &Client,
        size: u64,
    ) -> Vec<Option<Reply>> {
        let all = envelope.recipients.clone();
        let rejections = self.inbound.remove_oversized(envelope, size);
        for (recipient, reply) in
            all.iter().zip(&rejections).filter_map(|(to, reply)| Some((to, reply.as_ref()?)))
        {
            self.log_refused(reply, (envelope, client), vec![(NO_POSITION, Some(&recipient.path))], None);
        }
        rejections
    }

    /// Treats the session as a new connection, after XCLIENT.
    fn restart(&mut self) -> Response {
        self.login.log_out();
        if self.kind != Kind::Mx || self.is_welcome() {
            return Response::Accepted;
        }
        Response::Refused(Reply::bare(554, "Client host rejected: Access denied"))
    }

    /// Asks the filter whether the client may connect, and records a rejection.
    fn is_welcome(&self) -> bool {
        let remote = self.peer.remote.ip();
        let Err(refusal) = self.inbound.spam_filter.check_client(remote) else { return true };
        if let Ok(id) = new_queue_id() {
            let reply = &Reply::bare(554, "Client host rejected: Access denied");
            let recipients = vec![(NO_POSITION, None)];
            let message = || self.inbound.describe(self.kind, remote, None, &ReversePath::Null);
            self.inbound
                .log_refused(Refused { id, remote, reply, refusal: Some(&refusal), recipients }, message);
        }
        false
    }

    fn pipeline<'a>(
        &'a self,
        client: &'a Client,
        envelope: &'a Envelope,
        id: QueueId,
        queue_id: &'a str,
    ) -> Pipeline<'a> {
        Pipeline {
            inbound: &self.inbound,
            kind: self.kind,
            channel: self.channel,
            remote: self.peer.remote.ip(),
            client,
            envelope,
            id,
            queue_id,
            message: OnceLock::new(),
            unscanned: OnceLock::new(),
            milter_results: OnceLock::new(),
            refusal: OnceLock::new(),
        }
    }
}

/// The spooled beginning of a message, if it has one.
fn resume(spool_handle: Option<SpoolHandle>) -> Result<Option<Partial>, Reply> {
    spool_handle
        .map(|handle| handle.open::<Partial>().map(|partial| *partial).ok_or_else(replies::temporary))
        .transpose()
}

fn accepted(checked: Result<(), Reply>) -> Response {
    checked.map_or_else(Response::Refused, |()| Response::Accepted)
}
