//! Multi-line responses with backpressure: each piece is produced only after the previous output
//! has drained.

use super::{Busy, Out, Pending, Session, State, code};
use crate::config::{OUTPUT_BATCH_BYTES, READ_RANGE_BYTES};
use crate::maildrop::{Maildrop, Message};
use crate::stuffing::{Pieces, Stuffing};
use crate::surrogate::Head;
use crate::{Request, Response};
use bytes::Bytes;

/// A listing that has skipped more messages than this is the last command of its step.
const SKIPPED_MAX: u32 = 4096;

/// The type of a listing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// LIST.
    Size,
    /// UIDL.
    UniqueId,
}

impl Kind {
    /// A scan listing or unique-id listing (RFC 1939 §5, §7), without CRLF. The unique ID consists
    /// of UIDVALIDITY and UID, so it is never reused, unless the message has brought one along.
    pub(super) fn line(self, message: &Message, maildrop: &Maildrop) -> String {
        match self {
            Kind::Size => format!("{} {}", message.number, message.octets),
            Kind::UniqueId => match maildrop.unique_ids.get(&message.uid) {
                Some(id) => format!("{} {id}", message.number),
                None => format!("{} {}-{}", message.number, maildrop.uid_validity, message.uid),
            },
        }
    }
}

/// A listing that is being sent.
#[derive(Debug)]
pub(super) struct Listing {
    kind: Kind,
    next: u32,
}

impl Listing {
    pub(super) fn new(kind: Kind) -> Listing {
        Listing { kind, next: 1 }
    }
}

/// A message that is being sent.
#[derive(Debug)]
pub(super) struct Reading {
    message: Message,
    /// Bytes of the message that are read.
    offset: u64,
    /// True for RETR, false for TOP.
    whole: bool,
    stuffing: Stuffing,
}

impl Reading {
    pub(super) fn new(message: Message, top: Option<u64>) -> Reading {
        Reading { message, offset: 0, whole: top.is_none(), stuffing: Stuffing::new(top) }
    }

    /// Whether the status line has been sent.
    pub(super) fn has_begun(&self) -> bool {
        self.offset > 0
    }
}

impl Session {
    pub(super) fn resume_listing(&mut self, mut listing: Listing, out: &mut Out) {
        let State::Transaction(maildrop) = &self.state else { return };
        let mut text = String::new();
        while listing.next <= maildrop.last() {
            if text.len() >= OUTPUT_BATCH_BYTES {
                self.busy = Busy::Listing(listing);
                return self.send(text, out);
            }
            if let Ok(message) = maildrop.message(listing.next) {
                text.push_str(&listing.kind.line(&message, maildrop));
                text.push_str("\r\n");
            }
            listing.next = maildrop.skip_marked(listing.next.saturating_add(1));
        }
        // Skipped messages take time but give no output, which would otherwise end the step.
        if maildrop.marked() > SKIPPED_MAX {
            self.busy = Busy::Draining;
        }
        text.push_str(".\r\n");
        self.send(text, out);
    }

    pub(super) fn read_next(&mut self, reading: Reading, out: &mut Out) {
        let range = reading.offset..reading.offset.saturating_add(READ_RANGE_BYTES);
        let request = Request::Read { uid: reading.message.uid, range };
        self.request(Pending::Read(reading), request, out);
    }

    pub(super) fn on_read_response(&mut self, response: Response, reading: Reading, out: &mut Out) {
        match response {
            Response::Data(pieces) => self.send_pieces(&pieces, reading, out),
            // `+OK` was already sent. Close, so that the client does not accept a truncated
            // message.
            _ if reading.offset > 0 => self.close(out),
            Response::Gone => self.reply("-ERR Message was expunged by another session", out),
            Response::Failed(failure) => {
                self.reply(&format!("-ERR {} Cannot read the message", code(failure)), out)
            }
            _ => self.reply("-ERR [SYS/TEMP] Cannot read the message", out),
        }
    }

    fn send_pieces(&mut self, pieces: &[Bytes], mut reading: Reading, out: &mut Out) {
        let read = pieces.iter().map(|piece| piece.len() as u64).sum::<u64>();
        let mut to_send = Pieces::default();
        // Bytes of the message that are not sent.
        let mut replaced = 0;
        if reading.offset == 0 {
            let head = if self.utf8 { Head::Stored } else { Head::of(pieces, read < READ_RANGE_BYTES) };
            let status = if reading.whole {
                format!("+OK {} octets\r\n", reading.message.octets)
            } else {
                "+OK\r\n".to_owned()
            };
            to_send.insert(status.as_bytes());
            match head {
                Head::Stored => {}
                Head::Surrogate { header, replaced: bytes } => {
                    reading.stuffing.push(&Bytes::from(header), &mut to_send);
                    replaced = bytes;
                }
                Head::TooLong => return self.reply("-ERR [UTF8] Message requires UTF8 mode", out),
            }
        }
        for piece in pieces {
            let skipped = replaced.min(piece.len());
            replaced = replaced.saturating_sub(skipped);
            reading.stuffing.push(&piece.slice(skipped..), &mut to_send);
        }
        reading.offset = reading.offset.saturating_add(read);
        // A short read marks the end. The known size avoids a final empty read.
        let size = u64::from(reading.message.octets);
        let ended = read < READ_RANGE_BYTES || (size < u64::from(u32::MAX) && reading.offset >= size);
        if ended || reading.stuffing.is_complete() {
            reading.stuffing.end(&mut to_send);
            if let State::Transaction(maildrop) = &mut self.state
                && reading.whole
                && self.config.mark_seen
            {
                maildrop.retrieved.insert(reading.message.uid);
            }
        } else {
            self.busy = Busy::Sending(reading);
        }
        for bytes in to_send.finish() {
            self.send(bytes, out);
        }
    }
}
