//! Handles the commands of an SMTP, submission or LMTP session: AUTH, MAIL, RCPT and DATA.

use crate::large::Partial;
use crate::pipeline::{Pipeline, Transaction};
use crate::{Inbound, replies};
use bytes::Bytes;
use estafette_antispam::Caller;
use estafette_auth::Outcome as Login;
use estafette_directory::Targets;
use estafette_machine::Deposit;
use estafette_mailbox::AccountRef;
use estafette_reactor::{Peer, Protocol, Refusal, Service};
use estafette_smtp::Reply;
use estafette_smtp::server::{
    Answer, Ask, Delivery, Identity, Kind, Part, Peer as Client, ServerConfig, Session,
};
use estafette_storage::now_ms;
use estafette_types::{Envelope, Recipient, ReversePath};
use std::sync::Arc;
use std::time::Instant;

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
            messages: 0,
            transaction: Transaction::default(),
        };
        let is_welcome = self.config.kind != Kind::Mx
            || self.inbound.antispam.check_client(peer.remote.ip(), || service.next_queue_id());
        let config = Arc::clone(&self.config);
        (if is_welcome { Session::new(config) } else { Session::unwelcome(config) }, service)
    }

    fn refusal(&self, why: Refusal) -> Bytes {
        Bytes::from_static(match why {
            Refusal::Full => b"421 4.3.2 too many connections, please try again later\r\n",
            Refusal::Address => b"421 4.7.0 too many connections from your address\r\n",
        })
    }
}

/// Answers one session.
pub(crate) struct SmtpService {
    name: &'static str,
    kind: Kind,
    inbound: Arc<Inbound>,
    peer: Peer,
    messages: u32,
    transaction: Transaction,
}

impl Service<Session> for SmtpService {
    const QUESTIONS: &'static [&'static str] = &["auth", "mail", "rcpt", "data", "part", "deliver"];

    fn question(ask: &Ask) -> usize {
        match ask {
            Ask::Authenticate { .. } => 0,
            Ask::Mail { .. } => 1,
            Ask::Rcpt { .. } => 2,
            Ask::Data { .. } => 3,
            Ask::Part(_) => 4,
            Ask::Deliver(_) => 5,
        }
    }

    async fn answer(&mut self, ask: Ask) -> Answer {
        match ask {
            Ask::Authenticate { authzid, authcid, password, .. } => {
                self.login(&authzid, &authcid, &password.0).await
            }
            Ask::Mail { .. } | Ask::Data { .. } if self.inbound.mail.peers().is_partitioned() => {
                Answer::Refused(replies::cut_off())
            }
            Ask::Mail { envelope, peer } => accepted(self.mail(&envelope, peer.identity.as_ref()).await),
            Ask::Rcpt { recipient, envelope, peer } => {
                accepted(self.rcpt(&recipient, &envelope, &peer).await)
            }
            Ask::Data { .. } if !self.inbound.mail.accepts_mail() => Answer::Refused(replies::disk_full()),
            Ask::Data { .. } => Answer::Accepted,
            // In boxes: each other question would have room for them too.
            Ask::Part(part) => Box::pin(self.part(*part)).await.map_or_else(Answer::Refused, Answer::Taken),
            Ask::Deliver(delivery) => {
                Box::pin(self.deliver(*delivery)).await.map_or_else(Answer::Refused, Answer::Delivered)
            }
        }
    }
}

impl SmtpService {
    async fn login(&self, authzid: &str, authcid: &str, password: &str) -> Answer {
        if !authzid.is_empty() && authzid != authcid {
            return Answer::Refused(Reply::new(535, (5, 7, 8), "acting as somebody else is not allowed"));
        }
        match self.inbound.auth.login(self.name, authcid, password, self.peer.remote.ip()).await {
            Login::Accepted(account) => {
                Answer::LoggedIn(Identity { account: account.id, username: account.username.clone() })
            }
            Login::Wrong => Answer::Refused(Reply::login_failed()),
            Login::Disabled => Answer::Refused(Reply::new(535, (5, 7, 8), "this account may not log in")),
            Login::Unavailable => Answer::Refused(replies::login_put_off()),
            Login::TooMany => {
                Answer::Refused(Reply::new(421, (4, 7, 0), "too many failed logins from your address"))
            }
        }
    }

    async fn mail(&mut self, envelope: &Envelope, identity: Option<&Identity>) -> Result<(), Reply> {
        self.transaction = Transaction::default();
        if !self.inbound.mail.accepts_mail() {
            return Err(replies::disk_full());
        }
        let (Some(identity), ReversePath::Address(address)) = (identity, &envelope.reverse_path) else {
            return Ok(());
        };
        let owns = || self.inbound.mail.directory().read().owns(identity.account, address);
        if !owns() {
            self.directory_barrier().await?;
        }
        if owns() {
            Ok(())
        } else {
            Err(Reply::new(553, (5, 7, 1), "the sender is not an address of this account"))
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
        self.may_write(recipient, envelope, client, targets).await?;
        if let Some(at) = targets.sole().and_then(|sole| self.inbound.mail.account_ref(sole)) {
            self.check_quota(at, envelope.declared_size.unwrap_or(0)).await?;
        }
        self.transaction.accept(&recipient.path, route);
        Ok(())
    }

    /// What is known now of the client and the sender decides whether they may write to a recipient.
    async fn may_write(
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
        let (used, _) = match mail.shards().is_here(at.shard) {
            true => estafette_mailbox::read::usage(mail.store(), at)
                .map_err(|error| replies::of_error(error.into()))?,
            false => mail.usage(&[at]).await.into_iter().flatten().next().unwrap_or_default(),
        };
        if used.saturating_add(size) > quota || used >= quota { Err(replies::over_quota()) } else { Ok(()) }
    }

    /// Spools the next part of a large message.
    async fn part(&mut self, part: Part) -> Result<Deposit, Reply> {
        if !self.inbound.mail.accepts_mail() {
            return Err(replies::disk_full());
        }
        let (queue_id, partial) = self.resume(part.deposit)?;
        let pipeline = self.pipeline(&part.peer, &part.envelope, &queue_id);
        let partial = partial.unwrap_or(Partial::Header(Vec::new()));
        let partial = pipeline.spool(partial, part.pieces, &self.transaction).await?;
        Ok(Deposit::new((queue_id, partial)))
    }

    async fn deliver(&mut self, delivery: Delivery) -> Result<Vec<Reply>, Reply> {
        let began = Instant::now();
        let Delivery { envelope, deposit, body, size, peer: client, .. } = delivery;
        let transaction = std::mem::take(&mut self.transaction);
        let (queue_id, partial) = self.resume(deposit)?;
        let replies =
            self.pipeline(&client, &envelope, &queue_id).run(transaction, partial, body, size).await?;
        metrics::histogram!("estafette_accept_seconds", "listener" => self.name).record(began.elapsed());
        metrics::counter!("estafette_accepted_bytes_total", "listener" => self.name).increment(size);
        Ok(replies)
    }

    /// The queue ID and the spooled beginning of a message; a new ID if it has no beginning yet.
    fn resume(&mut self, deposit: Option<Deposit>) -> Result<(String, Option<Partial>), Reply> {
        let Some(deposit) = deposit else { return Ok((self.next_queue_id(), None)) };
        let (queue_id, partial) = *deposit.open::<(String, Partial)>().ok_or_else(replies::temporary)?;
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

    /// Unique in the cluster: the second tells runs of the program apart, and each node counts its sessions.
    fn next_queue_id(&mut self) -> String {
        self.messages += 1;
        let node = self.inbound.mail.peers().id().0;
        format!("{:x}.{node}.{}.{}", now_ms() / 1000, self.peer.session, self.messages)
    }
}

fn accepted(checked: Result<(), Reply>) -> Answer {
    checked.map_or_else(Answer::Refused, |()| Answer::Accepted)
}
