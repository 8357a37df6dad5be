//! The session proxy: a client logs in at any node, and a node with its shard serves the session.
//!
//! The first node relays bytes over a mesh stream ([`connect`]); `acceptor` is the backend's side.
//! The relay only tracks where responses end, so that it can send a last response when the backend
//! is lost or the login is revoked. The old server of a migrating domain is a backend too.
//!
//! Invariant: a proxied session is never proxied again (decision 017).

mod acceptor;
mod relay;

pub(crate) use acceptor::ProxyAcceptor;

use bytes::Bytes;
use estafette_imap::codec::boundary::Boundary;
use estafette_mailbox::AccountRef;
use estafette_mailstore::MailStore;
use estafette_node::PeerStream;
use estafette_reactor::{Duplex, Peer, ProxyEnd, ProxyObserver, ProxyTarget, Revocation};
use estafette_record::{Decode, Encode};
use std::net::SocketAddr;

/// A proxied IMAP or POP3 session.
pub(crate) const SESSION: PeerStream<Handshake, HandshakeReply> = PeerStream::new("mail-session");

/// Which protocol a session speaks.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Protocol {
    /// The proxy sends the login reply. `jmap_access` says whether it announces JMAPACCESS.
    #[n(0)] Imap { #[n(0)] jmap_access: bool },
    /// The backend sends the login reply, after opening the maildrop.
    #[n(1)] Pop3,
}

/// The handshake that the proxy sends to the backend.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Handshake {
    #[n(0)] protocol: Protocol,
    /// The name of the listener.
    #[n(1)] listener: String,
    /// The authenticated account.
    #[n(2)] account: u64,
    /// The client's address; `local` is the address that it connected to.
    #[n(3)] remote: SocketAddr,
    #[n(4)] local: SocketAddr,
    /// The generation of the account at the login. It is absent if it is 0, as with version 0.1.0.
    #[n(5)] generation: Option<u64>,
}

/// The backend's response to the handshake.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct HandshakeReply {
    #[n(0)] append_max_bytes: u64,
}

/// A node that has accepted a session.
pub(crate) struct Backend {
    /// The largest message that APPEND accepts there.
    pub(crate) append_max_bytes: u64,
    pub(crate) proxy_target: Box<ProxyTarget>,
}

/// Proxies a session to a node that holds the account's shard.
///
/// # Errors
/// If none accepts it in time: the share of sessions that one of them has named, if any.
pub(crate) async fn connect(
    mail: &MailStore,
    protocol: Protocol,
    listener: &'static str,
    peer: Peer,
    at: AccountRef,
    generation: u64,
) -> Result<Backend, Option<Revocation>> {
    let account = at.account.0;
    let remote = peer.remote;
    let local = peer.local;
    let generation = (generation != 0).then_some(generation);
    let head = Handshake { protocol, listener: listener.to_owned(), account, remote, local, generation };
    let opened = mail.open_proxy(SESSION.head(&head), listener, at).await;
    let (response, stream) = opened.map_err(|refusals| share_named(&refusals))?;
    let HandshakeReply { append_max_bytes } = SESSION.reply(&response).ok_or(None::<Revocation>)?;
    Ok(Backend { append_max_bytes, proxy_target: target(Box::new(stream), protocol, listener) })
}

/// The share that a backend has named. The mesh carries its refusal as text, behind a prefix.
fn share_named(refusals: &[String]) -> Option<Revocation> {
    let shares = [Revocation::AccountSessions, Revocation::CustomerSessions];
    shares.into_iter().find(|share| refusals.iter().any(|reason| reason.ends_with(share.text())))
}

/// Relays the rest of a session over `stream`.
pub(crate) fn target(
    stream: Box<dyn Duplex>,
    protocol: Protocol,
    listener: &'static str,
) -> Box<ProxyTarget> {
    Box::new(ProxyTarget { stream, observer: Box::new(ResponseTracker::new(protocol, listener)) })
}

/// Tracks the response boundaries in the bytes that are relayed to the client.
struct ResponseTracker {
    position: Position,
    relayed: metrics::Gauge,
}

enum Position {
    Imap(Boundary),
    Pop3(LastLine),
}

/// The last line of POP3 output. Without the commands, the end of a response cannot be told for
/// certain. A mistake is harmless, because a message without its final dot is incomplete anyway.
#[derive(Default)]
struct LastLine {
    /// Up to [`LastLine::HEAD_BYTES`] bytes from its start.
    head: Vec<u8>,
    is_unfinished: bool,
}

impl LastLine {
    const HEAD_BYTES: usize = 4;

    fn feed(&mut self, bytes: &[u8]) {
        let Some(line) = bytes.split_inclusive(|byte| *byte == b'\n').next_back() else { return };
        if !self.is_unfinished || line.len() < bytes.len() {
            self.head.clear();
        }
        self.head.extend(line.iter().take(LastLine::HEAD_BYTES.saturating_sub(self.head.len())));
        self.is_unfinished = !line.ends_with(b"\n");
    }

    fn ends_response(&self) -> bool {
        !self.is_unfinished
            && matches!(self.head.as_slice(), [] | [b'+', b'O', b'K', ..] | b"-ERR" | b".\r\n")
    }
}

impl ResponseTracker {
    fn new(protocol: Protocol, listener: &'static str) -> ResponseTracker {
        let relayed = metrics::gauge!("estafette_proxy_sessions_active", "listener" => listener);
        relayed.increment(1.0);
        let position = match protocol {
            Protocol::Imap { .. } => Position::Imap(Boundary::default()),
            Protocol::Pop3 => Position::Pop3(LastLine::default()),
        };
        ResponseTracker { position, relayed }
    }
}

impl ProxyObserver for ResponseTracker {
    fn observe(&mut self, bytes: &[u8]) {
        match &mut self.position {
            Position::Imap(boundary) => boundary.feed(bytes),
            Position::Pop3(line) => line.feed(bytes),
        }
    }

    fn final_response(&self, why: ProxyEnd) -> Option<Bytes> {
        match (&self.position, why) {
            (Position::Imap(boundary), _) if !boundary.at_boundary() => None,
            (Position::Imap(_), ProxyEnd::Lost) => Some(Bytes::from_static(
                b"* BYE [UNAVAILABLE] Connection to the backend server lost, please reconnect\r\n",
            )),
            (Position::Imap(_), ProxyEnd::Stopping) => {
                Some(Bytes::from_static(b"* BYE [UNAVAILABLE] Server shutting down\r\n"))
            }
            (Position::Imap(_), ProxyEnd::Revoked(why)) => Some(format!("* BYE {why}\r\n").into()),
            (Position::Pop3(line), ProxyEnd::Revoked(why)) if line.ends_response() => {
                Some(format!("-ERR {why}\r\n").into())
            }
            (Position::Pop3(_), _) => None,
        }
    }
}

impl Drop for ResponseTracker {
    fn drop(&mut self) {
        self.relayed.decrement(1.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_record::{decode, encode};

    #[test]
    fn handshakes_round_trip() {
        let head = Handshake {
            protocol: Protocol::Pop3,
            listener: "pop3s".to_owned(),
            account: u64::MAX,
            remote: "[2001:db8::1]:40000".parse().unwrap(),
            local: "192.0.2.1:995".parse().unwrap(),
            generation: Some(3),
        };
        let bytes = encode(&head);
        assert_eq!(decode(&bytes), Ok(head));
        (0..bytes.len()).for_each(|end| assert!(decode::<Handshake>(&bytes[..end]).is_err()));
        let reply = HandshakeReply { append_max_bytes: 7 };
        assert_eq!(SESSION.reply(&encode(&reply)), Some(reply));
        assert_eq!(SESSION.reply(&[9]), None);
    }

    #[test]
    fn bye_is_inserted_only_between_responses() {
        let mut imap = ResponseTracker::new(Protocol::Imap { jmap_access: true }, "imap");
        let bye = imap.final_response(ProxyEnd::Lost).unwrap();
        assert!(bye.starts_with(b"* BYE [UNAVAILABLE] ") && bye.ends_with(b"\r\n"));
        imap.observe(b"* 1 FETCH (BODY[] {10}\r\n12345\r\n");
        assert_eq!(imap.final_response(ProxyEnd::Lost), None);
        imap.observe(b"890)\r\n");
        assert!(imap.final_response(ProxyEnd::Stopping).is_some());
        let mut pop3 = ResponseTracker::new(Protocol::Pop3, "pop3");
        pop3.observe(b"+OK\r\n");
        assert_eq!(pop3.final_response(ProxyEnd::Lost), None);
    }

    #[test]
    fn a_revoked_pop3_session_is_told_only_between_responses() {
        let revoked = ProxyEnd::Revoked(estafette_reactor::Revocation::PasswordChanged);
        let mut pop3 = ResponseTracker::new(Protocol::Pop3, "pop3");
        for (output, is_told) in [
            ("+O", false),
            ("K 1 messages\r\n", true),
            ("+OK 9 octets\r\nSubject: a\r\n", false),
            ("\r\n..\r\n.", false),
            ("\r\n", true),
            ("-ERR No such message\r\n", true),
        ] {
            pop3.observe(output.as_bytes());
            let expected = is_told.then_some(Bytes::from_static(b"-ERR Password changed\r\n"));
            assert_eq!(pop3.final_response(revoked), expected, "{output:?}");
        }
    }
}
