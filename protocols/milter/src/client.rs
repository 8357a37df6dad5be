//! The dialogue about one message: negotiation, the events of the transaction, and the edits.

use crate::header::{self, FIELDS_MAX, Header};
use crate::packet::{self, BODY, BODYEOB, Command, DATA_MAX_BYTES, OPTNEG, strings};
use crate::{Error, Transaction, Verdict};
use bytes::{Buf, Bytes, BytesMut};
use estafette_smtp::Reply;
use std::collections::VecDeque;

const VERSION: u32 = 6;
/// All actions are offered, because libmilter hangs up if one is missing that a milter might use.
const ACTIONS: u32 = 0x1ff;
const OPTIONS: u32 = 0x1f_ffff;
/// `SMFIP_HDR_LEADSPC`: values include the white space after the colon.
const LEADING_SPACE: u32 = 0x10_0000;
/// The most header edits of one milter, which suffice to replace every field, and their total size.
const EDITS_MAX: usize = 3 * FIELDS_MAX;
const EDITS_MAX_BYTES: usize = 2 * 1024 * 1024;
/// The fields by which Rspamd and SpamAssassin mark spam.
const SPAM_FIELDS: [&[u8]; 2] = [b"X-Spam", b"X-Spam-Flag"];

/// The next task of the driver.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// Write these bytes to the milter.
    Send(Bytes),
    /// Read from the milter, and call [`Client::received`].
    Receive,
    /// Call [`Client::body`] with the next piece of the body.
    ReadBody,
    /// Keep the next piece of a body that replaces the old one. Its lines end with CRLF.
    NewBody(Bytes),
    /// Write [`Client::QUIT`], and close the connection.
    Done(Verdict),
}

/// A command that is still to be sent, with its macros and its data.
struct Event(Command, Vec<u8>, Bytes);

/// The state of one connection to a milter.
pub struct Client {
    events: VecDeque<Event>,
    awaited: Option<Command>,
    input: BytesMut,
    options: u32,
    header: Header,
    /// The verdict if the milter accepts the message.
    accepted: Verdict,
    edits: usize,
    edit_bytes: usize,
    /// The bytes that a new body may still have, and its last byte so far.
    body_room: usize,
    body_end: Option<u8>,
}

impl Client {
    /// The packet that ends a dialogue.
    pub const QUIT: &[u8] = b"\0\0\0\x01Q";

    /// Prepares the dialogue. `body_max_bytes` limits a body that the milter returns.
    pub fn new(transaction: &Transaction<'_>, header: Header, body_max_bytes: usize) -> Client {
        Client {
            events: envelope_events(transaction),
            awaited: None,
            input: BytesMut::new(),
            options: 0,
            header,
            accepted: Verdict::Accept,
            edits: 0,
            edit_bytes: 0,
            body_room: body_max_bytes,
            body_end: None,
        }
    }

    /// Takes bytes from the milter, after [`Step::Receive`].
    pub fn received(&mut self, bytes: &[u8]) {
        self.input.extend_from_slice(bytes);
    }

    /// Takes a piece of the body, after [`Step::ReadBody`]. An empty piece ends the body.
    pub fn body(&mut self, piece: &Bytes) {
        let chunks = piece.chunks(DATA_MAX_BYTES);
        self.events.extend(chunks.map(|chunk| Event(BODY, Vec::new(), piece.slice_ref(chunk))));
        if piece.is_empty() {
            self.events.push_back(Event(BODYEOB, Vec::new(), Bytes::new()));
        }
    }

    /// Returns the header with the milter's edits.
    pub fn into_header(self) -> Header {
        self.header
    }

    /// Returns the next step. It must not be called after [`Step::Done`] or an error.
    ///
    /// # Errors
    /// [`Error`] if the milter breaks the protocol or a limit. Its edits must then be dropped.
    pub fn step(&mut self) -> Result<Step, Error> {
        while let Some(awaited) = self.awaited {
            // Rspamd returns a whole body in one packet.
            let max_bytes =
                if awaited == BODYEOB { self.body_room.max(EDITS_MAX_BYTES) } else { DATA_MAX_BYTES };
            let Some((code, data)) = packet::take(&mut self.input, max_bytes)? else {
                return Ok(Step::Receive);
            };
            if let Some(step) = self.response(awaited, code, data)? {
                return Ok(step);
            }
        }
        let mut output = BytesMut::new();
        while self.awaited.is_none() && output.len() < DATA_MAX_BYTES {
            if self.events.is_empty() && self.has(BODY.declined) {
                self.body(&Bytes::new());
            }
            let Some(Event(command, macros, data)) = self.events.pop_front() else { break };
            // A milter may read the macros of a command that it has declined.
            if !macros.is_empty() {
                packet::put(&mut output, packet::MACRO, &[&[command.code][..], &macros].concat());
            }
            if !self.has(command.declined) {
                packet::put(&mut output, command.code, &data);
                self.awaited = (!self.has(command.unanswered)).then_some(command);
            }
        }
        Ok(if output.is_empty() { Step::ReadBody } else { Step::Send(output.freeze()) })
    }

    fn has(&self, option: u32) -> bool {
        self.options & option != 0
    }

    fn response(&mut self, to: Command, code: u8, mut data: Bytes) -> Result<Option<Step>, Error> {
        let invalid = Error::Response(code);
        let done = |verdict| Ok(Some(Step::Done(verdict)));
        let refuse = |reply| done(Verdict::Refuse(reply));
        match (to, code) {
            (OPTNEG, _) if code == OPTNEG.code => self.negotiate(data)?,
            (OPTNEG, _) => return Err(invalid),
            (_, packet::PROGRESS) => {}
            (_, packet::ACCEPT) | (BODYEOB, packet::CONTINUE) => return done(self.accepted.clone()),
            (_, packet::DISCARD) => return done(Verdict::Discard),
            (_, packet::REJECT) => return refuse(Reply::new(550, (5, 7, 1), "Command rejected")),
            (_, packet::TEMPFAIL) => {
                return refuse(Reply::new(451, (4, 7, 1), "Service unavailable, try again later"));
            }
            (_, packet::REPLYCODE) => {
                return refuse(packet::text(&mut data).as_deref().and_then(packet::reply).ok_or(invalid)?);
            }
            (_, packet::CONTINUE) => self.awaited = None,
            (_, packet::SKIP) if to != BODYEOB => {
                self.options |= to.declined;
                self.awaited = None;
            }
            (_, packet::QUARANTINE) => {
                self.accepted =
                    Verdict::Quarantine(packet::text(&mut data).ok_or(invalid)?.replace('\n', " "));
            }
            (BODYEOB, packet::REPLBODY) => return Ok(Some(Step::NewBody(self.new_body(&data)?))),
            (BODYEOB, packet::ADDHEADER | packet::INSHEADER | packet::CHGHEADER) => {
                self.edits += 1;
                self.edit_bytes += data.len();
                if self.edits > EDITS_MAX || self.edit_bytes > EDITS_MAX_BYTES {
                    return Err(Error::TooLarge);
                }
                self.edit(code, data).ok_or(invalid)?;
            }
            _ if packet::ENVELOPE_EDITS.contains(&code) => return Err(Error::Envelope),
            _ => return Err(invalid),
        }
        Ok(None)
    }

    /// A list of wanted macros may follow the numbers. It is ignored, because all macros are sent.
    fn negotiate(&mut self, mut data: Bytes) -> Result<(), Error> {
        let mut number = || data.try_get_u32().map_err(|_| Error::Response(OPTNEG.code));
        let version = number()?;
        let _actions = number()?;
        let options = number()?;
        self.options = match version {
            2 | 3 => options | packet::DATA.declined,
            4..=VERSION => options,
            _ => return Err(Error::Version(version)),
        };
        let fields = self.header.packets(self.has(LEADING_SPACE));
        self.events.extend(fields.map(|field| Event(packet::HEADER, Vec::new(), field.into())));
        self.events.push_back(Event(packet::EOH, Vec::new(), Bytes::new()));
        self.awaited = None;
        Ok(())
    }

    /// Applies a header edit. Returns `None` if it is malformed.
    fn edit(&mut self, code: u8, mut data: Bytes) -> Option<()> {
        // A change counts from 1. An insertion counts this server's Received, which stays on top.
        let index = if code == packet::ADDHEADER { u32::MAX } else { data.try_get_u32().ok()? };
        let index = index.saturating_sub(1) as usize;
        let name = packet::string(&mut data)?;
        let value = packet::string(&mut data)?;
        let field = header::field(&name, &value, self.has(LEADING_SPACE))?;
        match code {
            packet::CHGHEADER => self.header.change(&name, index, (!value.is_empty()).then_some(field)),
            _ => self.header.insert(index, field),
        }
        if self.accepted == Verdict::Accept
            && SPAM_FIELDS.iter().any(|field| name.eq_ignore_ascii_case(field))
            && value.trim_ascii().eq_ignore_ascii_case(b"yes")
        {
            self.accepted = Verdict::Spam;
        }
        Some(())
    }

    fn new_body(&mut self, data: &[u8]) -> Result<Bytes, Error> {
        let mut piece = Vec::with_capacity(data.len());
        for &byte in data {
            if self.body_end.replace(byte) != Some(b'\r') && byte == b'\n' {
                piece.push(b'\r');
            }
            piece.push(byte);
        }
        self.body_room = self.body_room.checked_sub(piece.len()).ok_or(Error::TooLarge)?;
        Ok(piece.into())
    }
}

/// Returns the events up to DATA.
fn envelope_events(transaction: &Transaction<'_>) -> VecDeque<Event> {
    let Transaction { hostname, queue_id, address, name, peer, envelope } = *transaction;
    let mut events = VecDeque::new();
    let mut add = |command, macros: &[[&str; 2]], data: Vec<u8>| {
        events.push_back(Event(command, strings(macros.as_flattened()), data.into()));
    };
    add(OPTNEG, &[], [VERSION, ACTIONS, OPTIONS].map(u32::to_be_bytes).concat());

    let literal = format!("[{address}]");
    let known = name.unwrap_or("unknown");
    let family_and_port = vec![if address.is_ipv4() { b'4' } else { b'6' }, 0, 0];
    let client = format!("{known} {literal}");
    let address = address.to_string();
    let macros = [
        ["j", hostname],
        ["{daemon_name}", hostname],
        ["v", "Estafette"],
        ["_", &client],
        ["{client_addr}", &address],
        ["{client_name}", known],
    ];
    let data = [strings(&[name.unwrap_or(&literal)]), family_and_port, strings(&[&address])];
    add(packet::CONNECT, &macros, data.concat());

    let tls = peer.tls.iter().flat_map(|tls| [["{tls_version}", &*tls.version], ["{cipher}", &*tls.cipher]]);
    add(packet::HELO, &tls.collect::<Vec<_>>(), strings(&[&peer.hello]));

    let sender = envelope.reverse_path.to_string();
    let login = peer.identity.as_ref().map(|identity| identity.username.to_string());
    let mut macros = vec![["i", queue_id], ["{mail_addr}", &sender]];
    // OpenDKIM recognises a login only by the first macro, and Rspamd only by the second.
    macros
        .extend(login.iter().flat_map(|login| [["{auth_type}", "PLAIN"], ["{auth_authen}", login.as_str()]]));
    add(packet::MAIL, &macros, strings(&[format!("<{sender}>")]));

    for to in envelope.recipients.iter().map(|recipient| recipient.path.to_string()) {
        add(packet::RCPT, &[["{rcpt_addr}", &to]], strings(&[format!("<{to}>")]));
    }
    add(packet::DATA, &[], Vec::new());
    events
}
