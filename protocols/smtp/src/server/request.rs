//! The requests of an SMTP session to the engine, and the engine's responses.

use crate::{Reply, Secret};
use bytes::Bytes;
use estafette_machine::{SpoolHandle, Tls};
use estafette_types::{AccountId, Envelope, Recipient, Username};
use std::fmt;
use std::sync::Arc;

pub use estafette_sasl::Mechanism;

/// An authenticated user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The account.
    pub account: AccountId,
    /// Its login name.
    pub username: Username,
}

/// The session's knowledge of its client.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Peer {
    /// The argument of HELO, EHLO or LHLO, with `?` for unsafe characters; empty without one.
    pub hello: String,
    /// Whether the client greeted with EHLO or LHLO.
    pub extended: bool,
    /// Whether the client greeted with LHLO.
    pub lmtp: bool,
    /// The TLS parameters, if the connection is encrypted.
    pub tls: Option<Tls>,
    /// The authenticated user, if any.
    pub identity: Option<Identity>,
}

impl Peer {
    /// The protocol for the `with` of a Received field (RFC 3848, RFC 6531 §4.3).
    pub fn protocol(&self, smtputf8: bool) -> &'static str {
        let index = usize::from(self.tls.is_some()) + 2 * usize::from(self.identity.is_some());
        // AUTH is an extension, even if the client did not ask for the list of them.
        let names = match (self.extended || self.identity.is_some(), self.lmtp, smtputf8) {
            (false, ..) => return "SMTP",
            (_, false, false) => ["ESMTP", "ESMTPS", "ESMTPA", "ESMTPSA"],
            (_, false, true) => ["UTF8SMTP", "UTF8SMTPS", "UTF8SMTPA", "UTF8SMTPSA"],
            (_, true, false) => ["LMTP", "LMTPS", "LMTPA", "LMTPSA"],
            (_, true, true) => ["UTF8LMTP", "UTF8LMTPS", "UTF8LMTPA", "UTF8LMTPSA"],
        };
        names.get(index).copied().unwrap_or("ESMTP")
    }
}

/// A part of a large message that is still arriving, for the engine to spool.
#[derive(Debug)]
pub struct Part {
    /// MAIL and the recipients that were accepted, in order.
    pub envelope: Arc<Envelope>,
    /// The handle to the earlier parts. `None` for the first part.
    pub spool_handle: Option<SpoolHandle>,
    /// The next pieces of message data.
    pub pieces: Vec<Bytes>,
    /// The client.
    pub peer: Arc<Peer>,
}

/// A complete message with its envelope. It must be durable before the engine responds.
#[derive(Debug)]
pub struct Delivery {
    /// MAIL and the recipients that were accepted, in order.
    pub envelope: Envelope,
    /// The handle to the spooled beginning of a large message.
    pub spool_handle: Option<SpoolHandle>,
    /// The data after any spooled parts, without dot-stuffing.
    pub body: Vec<Bytes>,
    /// The size of the whole message in bytes.
    pub size: u64,
    /// The client.
    pub peer: Arc<Peer>,
    /// The protocol for the `with` of the Received field.
    pub protocol: &'static str,
}

/// A request from the session to the engine.
#[derive(Debug)]
pub enum Request {
    /// Verify credentials. Expects `LoggedIn` or `Refused`, usually with [`Reply::login_failed`].
    /// The engine implements failure delays by responding late.
    Authenticate {
        /// The SASL mechanism.
        mechanism: Mechanism,
        /// The authorization identity. Empty if it equals `authcid`.
        authzid: String,
        /// The authentication identity.
        authcid: String,
        /// The password.
        password: Secret,
        /// The client.
        peer: Arc<Peer>,
    },
    /// Take a step of SCRAM or OAuth. Expects `Challenge`, or the result of the login as for `Authenticate`.
    Sasl(estafette_sasl::Request),
    /// Check the sender and the free space. Expects `Accepted` or `Refused`.
    Mail {
        /// The arguments of MAIL, without recipients.
        envelope: Arc<Envelope>,
        /// The client.
        peer: Arc<Peer>,
    },
    /// Check a recipient. Expects `Accepted` or `Refused`.
    Rcpt {
        /// The arguments of RCPT.
        recipient: Recipient,
        /// MAIL and the recipients so far.
        envelope: Arc<Envelope>,
        /// The client.
        peer: Arc<Peer>,
    },
    /// Check that data may be sent, at DATA or the first BDAT. Expects `Accepted` or `Refused`.
    Data {
        /// MAIL and all recipients.
        envelope: Arc<Envelope>,
        /// The client.
        peer: Arc<Peer>,
    },
    /// Spool a part of a message. Expects `Spooled` or `Refused`. A refusal is sent to the client
    /// after the remaining data has been discarded.
    Part(Box<Part>),
    /// Deliver a message. Expects `Delivered`, or `Refused` for all recipients.
    Deliver(Box<Delivery>),
    /// Record a rejection that the session decided itself, such as a size limit or invalid syntax.
    /// The response is ignored, and the reply is sent after it.
    Record(Box<Rejection>),
    /// End any login and check the client as at connect, after XCLIENT. Expects `Accepted`. After any other
    /// response, the session greets with 554.
    Restart,
}

/// A command or a message that the session rejects without asking the engine.
#[derive(Debug)]
pub struct Rejection {
    /// What is rejected.
    pub of: Rejected,
    /// The reply that the client gets.
    pub reply: Reply,
    /// The client.
    pub peer: Arc<Peer>,
}

/// The object of a [`Rejection`].
#[derive(Debug)]
pub enum Rejected {
    /// A MAIL command, with its arguments unless they are invalid.
    Mail(Option<Envelope>),
    /// A RCPT command of this transaction, with its arguments unless they are invalid.
    Rcpt(Arc<Envelope>, Option<Recipient>),
    /// The message of this transaction.
    Message(Arc<Envelope>),
}

/// The engine's response. One that does not match the request results in a 451 reply.
#[derive(Debug)]
pub enum Response {
    /// The command is accepted, and the session replies 250 or 354.
    Accepted,
    /// The credentials are valid.
    LoggedIn(Identity),
    /// The SASL exchange continues with this challenge.
    Challenge(estafette_sasl::Challenge),
    /// The command is rejected with this reply. A 421 or 521 also ends the session.
    Refused(Reply),
    /// The part was spooled.
    Spooled(SpoolHandle),
    /// The final replies: one per accepted recipient in LMTP, and otherwise one.
    Delivered(Vec<Reply>),
}

impl Reply {
    /// The 535 5.7.8 reply to invalid credentials (RFC 4954 §6).
    pub fn login_failed() -> Reply {
        Reply::new(535, (5, 7, 8), "Authentication credentials invalid")
    }

    /// The 250 2.0.0 reply to an accepted message, with its queue ID.
    pub fn accepted(name: impl fmt::Display) -> Reply {
        Reply::new(250, (2, 0, 0), format!("Ok: queued as {name}"))
    }
}
