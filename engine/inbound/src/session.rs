//! Handles the commands of an SMTP, submission or LMTP session: AUTH, MAIL, RCPT and DATA.

use crate::large::Partial;
use crate::pipeline::{Pipeline, Transaction};
use crate::{Inbound, limits, replies};
use bytes::Bytes;
use estafette_antispam::Caller;
use estafette_auth::{Credentials, Outcome as Login, Purpose, SessionLogin};
use estafette_delivery::ReportAddress;
use estafette_directory::Targets;
use estafette_machine::SpoolHandle;
use estafette_mailbox::AccountRef;
use estafette_reactor::{Peer, Protocol, Refusal, RevocationSignal, Service};
use estafette_smtp::Reply;
use estafette_smtp::server::{
    Delivery, Identity, Kind, Part, Peer as Client, Request, Response, ServerConfig, Session,
};
use estafette_storage::now_ms;
use estafette_types::{Envelope, Recipient, ReversePath};
use std::sync::Arc;
use std::time::Instant;
use tracing::Instrument;

/// The sessions of one listener.
pub(crate) struct SmtpProtocol {
    pub(crate) name: &'static str,
    pub(crate) inbound: Arc<Inbound>,
    pub(crate) config: Arc<ServerConfig>,
}

impl Protocol for SmtpProtocol {
    type Machine = Session;
    type Service = SmtpService;

    fn name(&self) -> &'static str {
        self.name
    }

    fn open(&self, peer: Peer) -> (Session, SmtpService) {
        let mut service = SmtpService {
            name: self.name,
            kind: self.config.kind,
            inbound: Arc::clone(&self.inbound),
            peer,
            login: self.inbound.auth.new_session(Purpose::Other),
            messages: 0,
            transaction: Transaction::default(),
        };
        let is_welcome = self.config.kind != Kind::Mx
            || self.inbound.antispam.check_client(peer.remote.ip(), || service.next_queue_id());
        let config = Arc::clone(&self.config);
        (if is_welcome { Session::new(config) } else { Session::rejected(config) }, service)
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
    kind: Kind,
    inbound: Arc<Inbound>,
    peer: Peer,
    login: SessionLogin,
    messages: u32,
    transaction: Transaction,
}

impl Service<Session> for SmtpService {
    const REQUEST_KINDS: &'static [&'static str] = &["auth", "mail", "rcpt", "data", "part", "deliver"];

    fn request_kind(request: &Request) -> usize {
        match request {
            Request::Authenticate { .. } => 0,
            Request::Mail { .. } => 1,
            Request::Rcpt { .. } => 2,
            Request::Data { .. } => 3,
            Request::Part(_) => 4,
            Request::Deliver(_) => 5,
        }
    }

    fn revocation_signal(&self) -> Option<Arc<RevocationSignal>> {
        Some(self.login.signal())
    }

    async fn handle(&mut self, request: Request) -> Response {
        match request {
            Request::Authenticate { authzid, authcid, password, .. } => {
                self.login(Credentials { authzid: &authzid, authcid: &authcid, password: &password.0 }).await
            }
            Request::Mail { .. } | Request::Data { .. } if self.inbound.mail.peers().is_partitioned() => {
                Response::Refused(replies::no_quorum())
            }
            Request::Mail { envelope, peer } => accepted(self.mail(&envelope, peer.identity.as_ref()).await),
            Request::Rcpt { recipient, envelope, peer } => {
                let checked = self.rcpt(&recipient, &envelope, &peer).await;
                self.report_recipient(&recipient, &envelope, checked.as_ref().err());
                accepted(checked)
            }
            Request::Data { .. } if !self.inbound.mail.accepts_mail() => {
                Response::Refused(replies::disk_full())
            }
            Request::Data { .. } => Response::Accepted,
            // These futures are boxed, so that they do not enlarge the future of every request.
            Request::Part(part) => {
                Box::pin(self.part(*part)).await.map_or_else(Response::Refused, Response::Spooled)
            }
            Request::Deliver(delivery) => {
                Box::pin(self.deliver(*delivery)).await.map_or_else(Response::Refused, Response::Delivered)
            }
        }
    }
}

impl SmtpService {
    async fn login(&mut self, credentials: Credentials<'_>) -> Response {
        match self.inbound.auth.login_session(&mut self.login, self.name, &self.peer, credentials).await {
            Login::Accepted(account) => {
                Response::LoggedIn(Identity { account: account.id, username: account.username.clone() })
            }
            Login::InvalidCredentials => Response::Refused(Reply::login_failed()),
            Login::NotAuthorized => Response::Refused(Reply::new(
                535,
                (5, 7, 8),
                "Error: authentication failed: authorization identity not permitted",
            )),
            Login::Disabled => Response::Refused(Reply::new(
                535,
                (5, 7, 8),
                "Error: authentication failed: account disabled",
            )),
            Login::Unavailable => Response::Refused(replies::login_unavailable()),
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
        let labels = [("listener", self.name), ("result", result)];
        metrics::counter!("estafette_smtp_recipients_total", &labels).increment(1);
        let Some(reply) = refusal else { return };
        // The filter in `deploy/fail2ban` matches this text and the first three fields, in this
        // order. Values that the client chose must come last, and be logged as quoted strings.
        tracing::info!(
            client = %self.peer.remote.ip().to_canonical(),
            listener = self.name,
            reply = reply.to_string(),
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
    ) -> Result<(), Reply> {
        let relay = client.identity.is_some();
        if self.kind == Kind::Mx && !relay {
            self.inbound.antispam.check_spamtrap(self.peer.remote.ip(), &recipient.path.to_string());
        }
        let mut route = self.inbound.acceptor.resolve(&recipient.path, relay);
        if route.targets.is_err() {
            self.directory_barrier().await?;
            route = self.inbound.acceptor.refresh(Some(route), &recipient.path, relay);
        }
        let targets = route.targets.as_ref().map_err(replies::of_problem)?;
        if !relay && self.inbound.acceptor.is_misused_srs(&envelope.reverse_path, &recipient.path) {
            return Err(replies::not_a_bounce());
        }
        self.inbound.check_declared_size(&recipient.path, envelope, (self.kind, client))?;
        self.check_restrictions(recipient, envelope, client, targets).await?;
        // A report needs no room in the postmaster's mailbox.
        let sole = targets
            .sole()
            .filter(|_| self.inbound.report_address(recipient) != Some(ReportAddress::Implicit));
        if let Some(at) = sole.and_then(|sole| self.inbound.mail.account_ref(sole)) {
            self.check_quota(at, envelope.declared_size.unwrap_or(0)).await?;
        }
        self.inbound.check_rate((&recipient.path, &route), client, &mut self.transaction.sending)?;
        self.transaction.accept(&recipient.path, route);
        Ok(())
    }

    /// Applies the filter's checks of client and sender to an unauthenticated RCPT.
    async fn check_restrictions(
        &mut self,
        recipient: &Recipient,
        envelope: &Envelope,
        client: &Client,
        targets: &Targets,
    ) -> Result<(), Reply> {
        if self.kind != Kind::Mx || client.identity.is_some() {
            return Ok(());
        }
        let sender = &envelope.reverse_path;
        let trace = self.next_queue_id();
        let caller = Caller { client: self.peer.remote.ip(), hello: &client.hello, sender, trace: &trace };
        let leads = self.inbound.antispam.resolved_recipient(&recipient.path, targets);
        self.inbound
            .antispam
            .check_recipient(&caller, &mut self.transaction.greylist, &recipient.path.to_string(), &leads)
            .await
    }

    /// Rejects a recipient whose account has no room for the declared size. Delivery makes the binding check.
    async fn check_quota(&self, at: AccountRef, size: u64) -> Result<(), Reply> {
        let mail = &self.inbound.mail;
        let Some(quota) = mail.quota(at.account) else { return Ok(()) };
        let (used, _) = match mail.shards().is_local(at.shard) {
            true => estafette_mailbox::read::usage(mail.store(), at)
                .map_err(|error| replies::of_error(error.into()))?,
            false => mail.usage(&[at]).await.into_iter().flatten().next().unwrap_or_default(),
        };
        if used.saturating_add(size) > quota || used >= quota { Err(replies::over_quota()) } else { Ok(()) }
    }

    /// Spools the next part of a large message.
    async fn part(&mut self, part: Part) -> Result<SpoolHandle, Reply> {
        if !self.inbound.mail.accepts_mail() {
            return Err(replies::disk_full());
        }
        let (queue_id, partial) = self.resume(part.spool_handle)?;
        let pipeline = self.pipeline(&part.peer, &part.envelope, &queue_id);
        let partial = partial.unwrap_or(Partial::Header(Vec::new()));
        let partial = pipeline.spool(partial, part.pieces, &self.transaction).await?;
        Ok(SpoolHandle::new((queue_id, partial)))
    }

    async fn deliver(&mut self, delivery: Delivery) -> Result<Vec<Reply>, Reply> {
        let began = Instant::now();
        let Delivery { mut envelope, spool_handle, body, size, peer: client, .. } = delivery;
        let oversized = match self.kind {
            Kind::Lmtp => self.inbound.remove_oversized(&mut envelope, size),
            Kind::Mx | Kind::Submission => Vec::new(),
        };
        let transaction = std::mem::take(&mut self.transaction);
        let (queue_id, partial) = self.resume(spool_handle)?;
        let pipeline = self.pipeline(&client, &envelope, &queue_id);
        let span = tracing::info_span!("message", %queue_id);
        let replies = pipeline.run(transaction, partial, body, size).instrument(span).await;
        let code = match &replies {
            Ok(replies) => replies.iter().map(|reply| reply.code).min(),
            Err(reply) => Some(reply.code),
        };
        let labels = [("listener", self.name), ("result", result_label(code))];
        metrics::counter!("estafette_smtp_messages_total", &labels).increment(1);
        let replies = replies?;
        metrics::histogram!("estafette_smtp_message_duration_seconds", "listener" => self.name)
            .record(began.elapsed());
        metrics::counter!("estafette_smtp_message_bytes_total", "listener" => self.name).increment(size);
        Ok(limits::merge_replies(oversized, replies))
    }

    /// The queue ID and the spooled beginning of a message; a new ID if it has no beginning yet.
    fn resume(&mut self, spool_handle: Option<SpoolHandle>) -> Result<(String, Option<Partial>), Reply> {
        let Some(spool_handle) = spool_handle else { return Ok((self.next_queue_id(), None)) };
        let (queue_id, partial) = *spool_handle.open::<(String, Partial)>().ok_or_else(replies::temporary)?;
        Ok((queue_id, Some(partial)))
    }

    fn pipeline<'a>(&'a self, client: &'a Client, envelope: &'a Envelope, queue_id: &'a str) -> Pipeline<'a> {
        Pipeline {
            inbound: &self.inbound,
            kind: self.kind,
            remote: self.peer.remote.ip(),
            client,
            envelope,
            queue_id,
        }
    }

    /// Returns an ID that is unique in the cluster: Unix time, node, session and message number.
    /// The time distinguishes restarts.
    fn next_queue_id(&mut self) -> String {
        self.messages += 1;
        let node = self.inbound.mail.peers().id().0;
        format!("{:x}.{node}.{}.{}", now_ms() / 1000, self.peer.session, self.messages)
    }
}

/// Returns the `result` label for an SMTP reply code. An absent code means success.
fn result_label(code: Option<u16>) -> &'static str {
    match code {
        Some(500..) => "rejected",
        Some(400..) => "deferred",
        _ => "accepted",
    }
}

fn accepted(checked: Result<(), Reply>) -> Response {
    checked.map_or_else(Response::Refused, |()| Response::Accepted)
}
