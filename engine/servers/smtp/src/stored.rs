//! Submits a stored message for a user, as JMAP does.
//!
//! The message takes the steps of an SMTP submission, with MAIL, RCPT and BDAT, so the same checks,
//! limits and records apply. Unlike there, one rejected recipient stops it for all.

use crate::pipeline::Channel;
use crate::session::SmtpService;
use crate::{Inbound, Kind, replies};
use bytes::BytesMut;
use estafette_message_log::QueueId;
use estafette_reactor::Service;
use estafette_smtp::Reply;
use estafette_smtp::codec::{Framing, Receiver};
use estafette_smtp::server::{Delivery, Identity, Part, Peer as Client, Request, Response};
use estafette_storage::{CHUNK_BYTES, NewBlob};
use estafette_types::{AccountId, Envelope, ForwardPath};
use std::net::IpAddr;
use std::sync::Arc;

/// The name in metrics, in the log, and in place of the client's greeting.
const NAME: &str = "jmap";

/// A message that a user submits from the store.
#[derive(Clone)]
pub struct StoredMessage {
    /// The authenticated account.
    pub account: AccountId,
    /// The address of the user's client.
    pub client: IpAddr,
    /// The sender and the recipients.
    pub envelope: Envelope,
    /// The message.
    pub blob: NewBlob,
    /// Whether the message is redirected, and the caller has proof that the filter authenticated its
    /// author. The originator fields then need not be the account's own.
    pub is_author_verified: bool,
}

/// Who sends a message, and to whom.
#[derive(Clone, Copy)]
pub struct Submitter<'a> {
    /// The authenticated account.
    pub account: AccountId,
    /// The address of the user's client.
    pub client: IpAddr,
    /// The sender and the recipients.
    pub envelope: &'a Envelope,
}

impl StoredMessage {
    fn submitter(&self) -> Submitter<'_> {
        Submitter { account: self.account, client: self.client, envelope: &self.envelope }
    }

    /// Makes a queue ID for [`Inbound::submit`] from the time in ms since 1970, and random bytes.
    pub fn queue_id(time_ms: u64, random: [u8; 10]) -> [u8; 16] {
        QueueId::new(time_ms, random).0
    }
}

/// The step at which a stored message was rejected or deferred, with the SMTP reply.
#[derive(Clone, Debug)]
pub enum Rejected {
    /// MAIL.
    Sender(Reply),
    /// RCPT, for these addresses. The reply is the most severe one.
    Recipients(Reply, Vec<String>),
    /// The content.
    Message(Reply),
}

impl Rejected {
    /// The SMTP reply.
    pub fn reply(&self) -> &Reply {
        let (Rejected::Sender(reply) | Rejected::Recipients(reply, _) | Rejected::Message(reply)) = self;
        reply
    }

    /// Whether the account has reached a sending limit, or is held.
    pub fn is_rate_limit(&self) -> bool {
        self.reply().code < 500
            && self.reply().status.is_some_and(|status| (status.subject, status.detail) == (7, 1))
    }

    /// Whether some recipients may have the message, so that only a retry under the same queue ID is safe.
    pub fn may_be_delivered(&self) -> bool {
        matches!(self, Rejected::Message(reply) if reply.code < 500) && !self.is_rate_limit()
    }
}

fn refusal(response: Response) -> Reply {
    if let Response::Refused(reply) = response { reply } else { replies::temporary() }
}

impl Inbound {
    /// Runs MAIL and RCPT, and returns the session with its client and its envelope.
    async fn open_transaction(
        self: &Arc<Self>,
        name: &'static str,
        message: Submitter<'_>,
    ) -> Result<(SmtpService, Arc<Client>, Envelope), Rejected> {
        let username = {
            let directory = self.mail.directory().read();
            let account =
                directory.account(message.account).filter(|account| directory.block(account).is_none());
            account.map(|account| account.username.clone())
        };
        let disabled =
            || Rejected::Sender(Reply::new(550, (5, 7, 1), "Sender address rejected: account disabled"));
        let identity = Some(Identity { account: message.account, username: username.ok_or_else(disabled)? });
        let peer = Arc::new(Client { hello: name.to_owned(), extended: true, identity, ..Client::default() });
        let mut service = SmtpService::without_connection(self, name, message.client);
        let mut envelope = Arc::new(Envelope { recipients: Vec::new(), ..message.envelope.clone() });
        match service.handle(Request::Mail { envelope: Arc::clone(&envelope), peer: Arc::clone(&peer) }).await
        {
            Response::Accepted => {}
            other => return Err(Rejected::Sender(refusal(other))),
        }
        let mut refused: Vec<(Reply, String)> = Vec::new();
        for recipient in &message.envelope.recipients {
            let request = Request::Rcpt {
                recipient: recipient.clone(),
                envelope: Arc::clone(&envelope),
                peer: Arc::clone(&peer),
            };
            match service.handle(request).await {
                Response::Accepted => Arc::make_mut(&mut envelope).recipients.push(recipient.clone()),
                other => refused.push((refusal(other), recipient.path.to_string())),
            }
        }
        if let Some((reply, _)) = refused.iter().max_by_key(|(reply, _)| reply.code).cloned() {
            return Err(Rejected::Recipients(
                reply,
                refused.into_iter().map(|(_, address)| address).collect(),
            ));
        }
        let mut envelope = Arc::unwrap_or_clone(envelope);
        let needs_utf8 = |path: &ForwardPath| matches!(path, ForwardPath::Address(to) if to.needs_smtputf8());
        envelope.smtputf8 |= envelope.recipients.iter().any(|recipient| needs_utf8(&recipient.path));
        Ok((service, peer, envelope))
    }

    /// Checks the sender and the recipients of a message, without sending it.
    ///
    /// # Errors
    /// [`Rejected::Sender`] or [`Rejected::Recipients`].
    pub async fn check(self: &Arc<Self>, message: &StoredMessage) -> Result<(), Rejected> {
        Box::pin(self.open_transaction(NAME, message.submitter())).await.map(drop)
    }

    /// Submits a message, and returns the SMTP reply once it is durable. A retry under the same queue ID
    /// adds nothing to a mailbox, nor to a queue that still has the message.
    ///
    /// # Errors
    /// [`Rejected`].
    pub async fn submit(
        self: &Arc<Self>,
        message: StoredMessage,
        queue_id: [u8; 16],
    ) -> Result<String, Rejected> {
        let (mut service, peer, envelope) =
            Box::pin(self.open_transaction(NAME, message.submitter())).await?;
        service.set_queue_id(QueueId(queue_id));
        if message.is_author_verified {
            service.channel = Channel::VerifiedRedirect;
        }
        let reply = Box::pin(self.transfer(service, peer, envelope, message.blob))
            .await
            .map_err(Rejected::Message)?;
        if reply.is_positive() { Ok(reply.to_string()) } else { Err(Rejected::Message(reply)) }
    }

    /// Checks the envelope of a message for [`Inbound::submit_composed`], without sending anything.
    ///
    /// # Errors
    /// [`Rejected::Sender`] or [`Rejected::Recipients`].
    pub async fn check_composed(
        self: &Arc<Self>,
        name: &'static str,
        submitter: Submitter<'_>,
    ) -> Result<(), Rejected> {
        Box::pin(self.open_transaction(name, submitter)).await.map(drop)
    }

    /// Submits a message that the server has written for a user. `name` is the protocol in the log. With a
    /// `queue_id`, a retry is as safe as that of [`Inbound::submit`].
    ///
    /// # Errors
    /// [`Rejected`].
    pub async fn submit_composed(
        self: &Arc<Self>,
        name: &'static str,
        submitter: Submitter<'_>,
        content: NewBlob,
        queue_id: Option<[u8; 16]>,
    ) -> Result<(), Rejected> {
        let (mut service, peer, envelope) = Box::pin(self.open_transaction(name, submitter)).await?;
        if let Some(queue_id) = queue_id {
            service.set_queue_id(QueueId(queue_id));
        }
        let reply =
            Box::pin(self.transfer(service, peer, envelope, content)).await.map_err(Rejected::Message)?;
        if reply.is_positive() { Ok(()) } else { Err(Rejected::Message(reply)) }
    }

    /// Passes the content through the checks of BDAT, and a large message through the spool.
    async fn transfer(
        self: &Arc<Self>,
        mut service: SmtpService,
        peer: Arc<Client>,
        envelope: Envelope,
        blob: NewBlob,
    ) -> Result<Reply, Reply> {
        let mut limits = self.protocol(Kind::Submission, true).config.limits.body;
        limits.normalize_newlines = true;
        let mut receiver = Receiver::new(Framing::Text, limits);
        let envelope = Arc::new(envelope);
        let mut remaining = blob.len();
        let mut spool_handle = None;
        for start in (0..blob.len()).step_by(CHUNK_BYTES) {
            let blob = blob.clone();
            let read =
                tokio::task::spawn_blocking(move || blob.read(start..start + CHUNK_BYTES as u64)).await;
            for piece in
                read.map_err(|_| replies::temporary())?.map_err(|error| replies::of_error(error.into()))?
            {
                receiver.chunk(&mut BytesMut::from(&piece[..]), &mut remaining);
            }
            if let Some(fault) = receiver.fault() {
                return Err(fault.reply());
            }
            if receiver.held() >= self.spool_threshold && remaining > 0 {
                let envelope = Arc::clone(&envelope);
                let peer = Arc::clone(&peer);
                let part =
                    Part { envelope, spool_handle: spool_handle.take(), pieces: receiver.part(), peer };
                match service.handle(Request::Part(Box::new(part))).await {
                    Response::Spooled(handle) => spool_handle = Some(handle),
                    other => return Err(refusal(other)),
                }
            }
        }
        let message = receiver.finish().map_err(|fault| fault.reply())?;
        let protocol = peer.protocol(envelope.smtputf8);
        let envelope = Arc::unwrap_or_clone(envelope);
        let delivery =
            Delivery { envelope, spool_handle, body: message.pieces, size: message.size, peer, protocol };
        match service.handle(Request::Deliver(Box::new(delivery))).await {
            Response::Delivered(replies) => replies.into_iter().next().ok_or_else(replies::temporary),
            other => Err(refusal(other)),
        }
    }
}
