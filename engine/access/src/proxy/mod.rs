//! The session proxy: a client logs in at any node, and a node with its shard serves the session.
//!
//! The first node relays bytes over a mesh stream ([`connect`]); `acceptor` is the backend's side. The
//! relay only tracks where IMAP responses end, so that it can send BYE when the backend is lost.
//!
//! Invariant: a proxied session is never proxied again (`docs/decisions/017-sessions-handed-over.md`).

mod acceptor;
mod relay;

pub(crate) use acceptor::ProxyAcceptor;

use bytes::Bytes;
use estafette_imap::codec::boundary::Boundary;
use estafette_mailbox::AccountRef;
use estafette_mailstore::MailStore;
use estafette_peers::StreamService;
use estafette_reactor::{Elsewhere, Parted, Parting, Peer};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// The form of head and answer.
const VERSION: u8 = 1;

/// Which protocol a session speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Protocol {
    /// Its login is answered where the client is connected.
    Imap,
    /// Its login is answered where the maildrop is.
    Pop3,
}

/// What a node is told of a session that it is to take over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Head {
    version: u8,
    protocol: Protocol,
    /// The name of the listener.
    listener: String,
    /// Who has logged in.
    account: u64,
    /// The ends of the client's connection.
    remote: SocketAddr,
    local: SocketAddr,
}

/// What the node says that takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Welcome {
    version: u8,
    append_max_bytes: u64,
}

fn encoded(value: &impl Serialize) -> Bytes {
    postcard::to_allocvec(value).map(Bytes::from).unwrap_or_default()
}

impl Head {
    fn decode(bytes: &[u8]) -> Option<Head> {
        // What is of another version may be of another form behind its first byte.
        let version = bytes.first().filter(|version| **version == VERSION)?;
        postcard::from_bytes(bytes).ok().filter(|head: &Head| head.version == *version)
    }
}

impl Welcome {
    fn decode(bytes: &[u8]) -> Option<Welcome> {
        bytes.first().filter(|version| **version == VERSION)?;
        postcard::from_bytes(bytes).ok()
    }
}

/// A node that has accepted a session.
pub(crate) struct Backend {
    /// The largest message that APPEND accepts there.
    pub(crate) append_max_bytes: u64,
    pub(crate) elsewhere: Box<Elsewhere>,
}

/// Proxies a session to a node that holds the account's shard; `None` if none accepts it in time.
pub(crate) async fn connect(
    mail: &MailStore,
    protocol: Protocol,
    listener: &'static str,
    peer: Peer,
    at: AccountRef,
) -> Option<Backend> {
    let (account, remote, local) = (at.account.0, peer.remote, peer.local);
    let head = Head { version: VERSION, protocol, listener: listener.to_owned(), account, remote, local };
    let (response, stream) =
        mail.open_proxy(StreamService::MailSession, listener, at, &encoded(&head)).await?;
    let Welcome { append_max_bytes, .. } = Welcome::decode(&response)?;
    let parting = Box::new(ResponseTracker::new(protocol, listener));
    Some(Backend { append_max_bytes, elsewhere: Box::new(Elsewhere { stream: Box::new(stream), parting }) })
}

/// Looks on at what a client is told by another node.
struct ResponseTracker {
    /// None where a client expects nothing that it has not asked for.
    boundary: Option<Boundary>,
    relayed: metrics::Gauge,
}

impl ResponseTracker {
    fn new(protocol: Protocol, listener: &'static str) -> ResponseTracker {
        let relayed = metrics::gauge!("estafette_sessions_relayed", "listener" => listener);
        relayed.increment(1.0);
        let boundary = match protocol {
            Protocol::Imap => Some(Boundary::default()),
            Protocol::Pop3 => None,
        };
        ResponseTracker { boundary, relayed }
    }
}

impl Parting for ResponseTracker {
    fn told(&mut self, bytes: &[u8]) {
        if let Some(boundary) = &mut self.boundary {
            boundary.told(bytes);
        }
    }

    fn words(&self, why: Parted) -> Option<Bytes> {
        if !self.boundary.as_ref()?.is_here() {
            return None;
        }
        Some(Bytes::from_static(match why {
            Parted::Lost => {
                b"* BYE [UNAVAILABLE] The server of your mailboxes was lost, please connect again\r\n"
            }
            Parted::Stopping => b"* BYE [UNAVAILABLE] The server is stopping\r\n",
        }))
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

    #[test]
    fn heads_come_back_and_those_of_other_versions_are_none() {
        let head = Head {
            version: VERSION,
            protocol: Protocol::Pop3,
            listener: "pop3s".to_owned(),
            account: u64::MAX,
            remote: "[2001:db8::1]:40000".parse().unwrap(),
            local: "192.0.2.1:995".parse().unwrap(),
        };
        let bytes = encoded(&head);
        assert_eq!(Head::decode(&bytes), Some(head.clone()));
        assert_eq!(Head::decode(&encoded(&Head { version: 2, ..head })), None);
        (0..bytes.len()).for_each(|end| assert_eq!(Head::decode(&bytes[..end]), None));
        let welcome = Welcome { version: VERSION, append_max_bytes: 7 };
        assert_eq!(Welcome::decode(&encoded(&welcome)), Some(welcome));
        assert_eq!(Welcome::decode(&[9]), None);
    }

    #[test]
    fn words_are_added_between_responses_alone() {
        let mut imap = ResponseTracker::new(Protocol::Imap, "imap");
        let bye = imap.words(Parted::Lost).unwrap();
        assert!(bye.starts_with(b"* BYE [UNAVAILABLE] ") && bye.ends_with(b"\r\n"));
        imap.told(b"* 1 FETCH (BODY[] {10}\r\n12345\r\n");
        assert_eq!(imap.words(Parted::Lost), None);
        imap.told(b"890)\r\n");
        assert!(imap.words(Parted::Stopping).is_some());
        let mut pop3 = ResponseTracker::new(Protocol::Pop3, "pop3");
        pop3.told(b"+OK\r\n");
        assert_eq!(pop3.words(Parted::Lost), None);
    }
}
