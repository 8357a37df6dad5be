//! One client transaction: matches replies to commands, and decides what to send next.

use super::extensions::Extensions;
use super::outgoing::{Outcome, Outgoing, TransferMode};
use crate::codec::DotEncoder;
use crate::{Reply, ReplyClass};
use bytes::Bytes;
use std::collections::VecDeque;

/// The number of message bytes that are emitted before the client waits for them to drain.
const WINDOW: usize = 256 * 1024;

/// How far a transaction has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The client has sent no command for it.
    Unsent,
    /// The server has not accepted MAIL.
    Mail,
    /// The server has accepted MAIL, but has got no message.
    Recipients,
    /// The client has begun to send the message.
    Data,
}

/// A reply that is awaited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Awaited {
    Mail,
    /// The reply to RCPT for the recipient at this index.
    Rcpt(usize),
    Data,
    /// The reply to the end of the data. In LMTP, it is for the recipient at this index.
    Message(Option<usize>),
}

/// What the session has to do after a reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Await more replies.
    Await,
    /// Send this, then await.
    Send(String),
    /// Send the body: call `pump`.
    Body,
    /// The transaction is complete.
    Done,
    /// All outcomes are known, but the transaction must be reset.
    Abort,
    /// The reply violates the protocol.
    ProtocolError,
}

#[derive(Debug)]
enum Body {
    Dots(DotEncoder),
    Raw(VecDeque<Bytes>),
}

/// The state of a transaction.
#[derive(Debug)]
pub(super) struct Sending {
    message: Outgoing,
    mode: TransferMode,
    lmtp: bool,
    server: Extensions,
    awaited: VecDeque<Awaited>,
    outcomes: Vec<Option<Outcome>>,
    /// The indexes of the accepted recipients.
    accepted: Vec<usize>,
    mail_refusal: Option<Reply>,
    body: Option<Body>,
    /// Whether a read of message data is pending.
    reading: bool,
    /// Whether DATA or BDAT was sent.
    body_announced: bool,
    /// Whether the transaction only verifies its recipients.
    is_probe: bool,
    progress: Progress,
}

impl Sending {
    pub(super) fn new(message: Outgoing, mode: TransferMode, lmtp: bool, server: Extensions) -> Sending {
        let outcomes = vec![None; message.envelope.recipients.len()];
        Sending {
            message,
            mode,
            lmtp,
            server,
            awaited: VecDeque::new(),
            outcomes,
            accepted: Vec::new(),
            mail_refusal: None,
            body: None,
            reading: false,
            body_announced: false,
            is_probe: false,
            progress: Progress::Mail,
        }
    }

    /// The first commands; with PIPELINING all up to DATA (RFC 2920 §3.1).
    pub(super) fn start(&mut self, is_probe: bool) -> String {
        self.is_probe = is_probe;
        self.server.pipelining &= !is_probe;
        let mut text = self.message.mail_command(self.mode, &self.server);
        self.awaited.push_back(Awaited::Mail);
        let most = self.server.recipients_max.unwrap_or(usize::MAX);
        for outcome in self.outcomes.iter_mut().skip(most) {
            let reply = Reply::new(452, (4, 5, 3), "Too many recipients for the remote server");
            *outcome = Some(Outcome::Transient(reply));
        }
        if self.server.pipelining {
            for index in 0..self.outcomes.len().min(most) {
                text.push_str(&self.rcpt(index));
            }
            if !self.mode.chunked {
                text.push_str(&self.data());
            }
        }
        text
    }

    fn rcpt(&mut self, index: usize) -> String {
        self.awaited.push_back(Awaited::Rcpt(index));
        self.message.rcpt_command(index, self.mode, &self.server)
    }

    fn data(&mut self) -> String {
        self.awaited.push_back(Awaited::Data);
        self.body_announced = true;
        "DATA\r\n".to_owned()
    }

    /// Returns whether the next expected reply is that to DATA.
    pub(super) fn awaits_data(&self) -> bool {
        self.awaited.front() == Some(&Awaited::Data)
    }

    /// True once the whole message was sent.
    pub(super) fn awaits_message(&self) -> bool {
        self.body.is_none() && matches!(self.awaited.front(), Some(Awaited::Message(_)))
    }

    /// True while the body is being sent.
    pub(super) fn is_pumping(&self) -> bool {
        self.body.is_some()
    }

    pub(super) fn progress(&self) -> Progress {
        self.progress
    }

    /// Handles a reply.
    pub(super) fn replied(&mut self, reply: Reply) -> Next {
        match self.awaited.pop_front() {
            None => return Next::ProtocolError,
            Some(Awaited::Mail) => {
                if reply.is_positive() {
                    self.progress = Progress::Recipients;
                } else {
                    self.mail_refusal = Some(reply);
                }
            }
            Some(Awaited::Rcpt(index)) => self.recipient_replied(index, reply),
            Some(Awaited::Data) => return self.data_replied(reply),
            Some(Awaited::Message(at)) => return self.message_replied(at, reply),
        }
        self.next()
    }

    fn recipient_replied(&mut self, index: usize, reply: Reply) {
        let outcome = match &self.mail_refusal {
            Some(refusal) => Some(Outcome::of(refusal.clone())),
            None if reply.is_positive() && !self.is_probe => None,
            None if reply.is_recipient_limit() => Some(Outcome::Transient(reply)),
            None => Some(Outcome::of(reply)),
        };
        if outcome.is_none() {
            self.accepted.push(index);
        }
        if let Some(place) = self.outcomes.get_mut(index) {
            *place = outcome;
        }
    }

    fn data_replied(&mut self, reply: Reply) -> Next {
        if reply.class() != ReplyClass::Intermediate {
            // DATA must be answered with 354, so a 2yz reply is a protocol error.
            let reply = if reply.is_positive() { unexpected_reply() } else { reply };
            self.settle(&reply);
            return Next::Abort;
        }
        if self.accepted.is_empty() {
            // No recipient was accepted, but the server expects data. Send a lone dot
            // (RFC 2920 §3.1).
            self.awaited.push_back(Awaited::Message(None));
            return Next::Send(".\r\n".to_owned());
        }
        let begun = DotEncoder::open(std::mem::take(&mut self.message.body));
        self.body = Some(Body::Dots(begun));
        self.end_of_text();
        self.await_message();
        Next::Body
    }

    fn await_message(&mut self) {
        self.progress = Progress::Data;
        if self.lmtp {
            self.awaited.extend(self.accepted.iter().map(|index| Awaited::Message(Some(*index))));
        } else {
            self.awaited.push_back(Awaited::Message(None));
        }
    }

    fn message_replied(&mut self, at: Option<usize>, reply: Reply) -> Next {
        let early = self.body.is_some();
        let reply = if early && reply.is_positive() { unexpected_reply() } else { reply };
        match at.and_then(|index| self.outcomes.get_mut(index)) {
            Some(place) if !early => *place = Some(Outcome::of(reply)),
            _ => self.settle(&reply),
        }
        if early {
            // The session cannot be resynchronized in the middle of the data.
            return Next::ProtocolError;
        }
        if self.awaited.is_empty() { Next::Done } else { Next::Await }
    }

    /// Chooses the next command after a reply to MAIL or RCPT.
    fn next(&mut self) -> Next {
        if !self.awaited.is_empty() {
            return Next::Await;
        }
        if let Some(refusal) = self.mail_refusal.take() {
            if self.is_probe {
                self.outcomes.fill(Some(Outcome::Transient(refusal.clone())));
            }
            self.settle(&refusal);
            return Next::Abort;
        }
        // Without PIPELINING the recipients go one by one, in order.
        let first = self.accepted.last().map_or(0, |index| index + 1);
        let unasked = |index: &usize| self.outcomes.get(*index).is_some_and(Option::is_none);
        if let Some(index) = (first..self.outcomes.len()).find(unasked) {
            return Next::Send(self.rcpt(index));
        }
        if self.accepted.is_empty() {
            return Next::Abort;
        }
        if !self.mode.chunked {
            return Next::Send(self.data());
        }
        self.body_announced = true;
        let command = format!("BDAT {} LAST\r\n", self.message.size());
        self.body = Some(Body::Raw(std::mem::take(&mut self.message.body).into()));
        self.await_message();
        Next::Send(command)
    }

    /// Returns about one window of message data, or nothing if none is available.
    pub(super) fn pump(&mut self) -> Vec<Bytes> {
        let mut pieces = Vec::new();
        let mut bytes = 0;
        while bytes < WINDOW {
            let piece = match &mut self.body {
                Some(Body::Dots(encoder)) => encoder.next(),
                Some(Body::Raw(rest)) => rest.pop_front(),
                None => None,
            };
            let Some(piece) = piece else { break };
            if piece.is_empty() {
                continue;
            }
            bytes += piece.len();
            pieces.push(piece);
        }
        // Detect the end now, so that the server's final reply is not mistaken for a premature one.
        let over = match &self.body {
            Some(Body::Dots(encoder)) => encoder.is_done(),
            Some(Body::Raw(rest)) => self.message.rest == 0 && rest.iter().all(Bytes::is_empty),
            None => true,
        };
        if over {
            self.body = None;
        }
        pieces
    }

    /// Returns true once each time the buffered data is exhausted and more must be read.
    pub(super) fn wants_text(&mut self) -> bool {
        let wants = self.body.is_some() && self.message.rest > 0;
        wants && !std::mem::replace(&mut self.reading, true)
    }

    /// Adds message data. Returns false if it is empty or exceeds the announced size.
    pub(super) fn text(&mut self, pieces: Vec<Bytes>) -> bool {
        let bytes: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
        if bytes == 0 || bytes > self.message.rest {
            return false;
        }
        self.message.rest -= bytes;
        self.reading = false;
        match &mut self.body {
            Some(Body::Dots(encoder)) => encoder.push(pieces),
            Some(Body::Raw(rest)) => rest.extend(pieces),
            None => {}
        }
        self.end_of_text();
        true
    }

    fn end_of_text(&mut self) {
        if let (0, Some(Body::Dots(encoder))) = (self.message.rest, &mut self.body) {
            encoder.end();
        }
    }

    /// Assigns `reply` to all recipients that have no outcome yet.
    pub(super) fn settle(&mut self, reply: &Reply) {
        for outcome in self.outcomes.iter_mut().filter(|outcome| outcome.is_none()) {
            *outcome = Some(Outcome::of(reply.clone()));
        }
    }

    /// One outcome for each recipient, in order.
    pub(super) fn outcomes(self) -> Vec<Outcome> {
        self.outcomes
            .into_iter()
            .map(|outcome| outcome.unwrap_or_else(|| Outcome::of(unexpected_reply())))
            .collect()
    }
}

/// The reply that stands for a protocol violation by the server.
pub(super) fn unexpected_reply() -> Reply {
    Reply::new(451, (4, 5, 0), "Protocol error: unexpected reply from remote server")
}
