//! The sessions of other nodes, whose mailboxes this node has.
//!
//! A session is made before its node is answered, so who hears that it is taken has it. Its client was let in there: what is
//! asked here is whether the account is, and whether there is a place.

use super::{Head, Protocol, VERSION, Welcome, encoded, relay};
use crate::Access;
use crate::imap::ImapProtocol;
use crate::pop3::Pop3Protocol;
use bytes::Bytes;
use estafette_mailbox::AccountRef;
use estafette_mesh::{BoxFuture, Stream, Taken};
use estafette_peers::StreamHandler;
use estafette_raft::NodeId;
use estafette_reactor::{Adopter, Error};
use estafette_types::AccountId;
use std::os::unix::net::UnixStream;
use std::sync::Arc;

/// Speaks to what was begun, to its end.
type Hold = Box<dyn FnOnce(Stream) -> BoxFuture<'static, ()> + Send>;

/// Takes sessions of other nodes.
pub(crate) struct ProxyAcceptor {
    pub(crate) access: Arc<Access>,
    /// One for each listener that such a session may have begun at.
    pub(crate) imap: Vec<Arc<Adopter<ImapProtocol>>>,
    /// Likewise.
    pub(crate) pop3: Vec<Arc<Adopter<Pop3Protocol>>>,
}

impl StreamHandler for ProxyAcceptor {
    fn accept(self: Arc<Self>, from: NodeId, head: Bytes) -> BoxFuture<'static, Result<Taken, String>> {
        Box::pin(async move {
            let head = Head::decode(&head).ok_or("the session is of another version of the program")?;
            let at = self.access.mail.accept_proxy(AccountId(head.account)).await?;
            let answer =
                encoded(&Welcome { version: VERSION, append_max_bytes: self.access.imap.append_max_bytes });
            let hold = self.admit(&head, at).await?;
            tracing::debug!(node = %from, peer = %head.remote, account = head.account, "a session comes from another node");
            Ok(Taken { answer, hold })
        })
    }
}

impl ProxyAcceptor {
    /// Begins a session, and gives what speaks to it; or says in words why not.
    async fn admit(&self, head: &Head, at: AccountRef) -> Result<Hold, String> {
        let (ours, theirs) = UnixStream::pair().map_err(|error| error.to_string())?;
        let ends = (head.remote, head.local);
        let begun = match head.protocol {
            Protocol::Imap => {
                let adopter = named(&self.imap, &head.listener, |adopter| adopter.name())?;
                let protocol = Arc::clone(&adopter);
                adopter.adopt(theirs, ends, move |peer| protocol.protocol().admitted(peer, at)).await
            }
            Protocol::Pop3 => {
                let adopter = named(&self.pop3, &head.listener, |adopter| adopter.name())?;
                let (protocol, account) = (Arc::clone(&adopter), at.account);
                adopter.adopt(theirs, ends, move |peer| protocol.protocol().admitted(peer, account)).await
            }
        };
        begun.map_err(|error| match error {
            Error::Full | Error::Stopping => error.to_string(),
            error => {
                tracing::warn!(%error, "a session of another node cannot be taken over");
                error.to_string()
            }
        })?;
        let session = ours.set_nonblocking(true).and_then(|()| tokio::net::UnixStream::from_std(ours));
        let session = session.map_err(|error| error.to_string())?;
        Ok(Box::new(move |stream| Box::pin(relay::carry(session, stream))))
    }
}

fn named<T>(all: &[Arc<T>], name: &str, of: impl Fn(&T) -> &'static str) -> Result<Arc<T>, String> {
    let found = all.iter().find(|one| of(one) == name);
    found.cloned().ok_or_else(|| format!("this node knows no listener '{name}'"))
}
