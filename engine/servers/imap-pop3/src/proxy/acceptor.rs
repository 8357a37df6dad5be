//! The backend side of the session proxy: accepts sessions that other nodes have authenticated.
//!
//! The session is created before the other node gets its response, so an accepted stream always has
//! a session. This node checks only that it serves the account, and that its limits and shares allow
//! another session.

use super::{Handshake, HandshakeReply, Protocol, relay};
use crate::ImapPop3;
use crate::imap::ImapProtocol;
use crate::pop3::Pop3Protocol;
use estafette_mailbox::AccountRef;
use estafette_node::StreamTask;
use estafette_node::admission::Permit;
use estafette_raft::NodeId;
use estafette_reactor::{Error, Injector, Reloading};
use estafette_types::AccountId;
use estafette_types::Current;
use std::os::unix::net::UnixStream;
use std::sync::Arc;

/// Handles the mesh streams of proxied sessions.
pub(crate) struct ProxyAcceptor {
    pub(crate) imap_pop3: Current<ImapPop3>,
    /// One per IMAP listener on which a session may have started.
    pub(crate) imap: Vec<Arc<Injector<Reloading<ImapPop3, ImapProtocol>>>>,
    /// One per POP3 listener on which a session may have started.
    pub(crate) pop3: Vec<Arc<Injector<Reloading<ImapPop3, Pop3Protocol>>>>,
}

impl ProxyAcceptor {
    pub(crate) async fn accept(
        self: Arc<Self>,
        from: NodeId,
        head: Handshake,
    ) -> Result<(HandshakeReply, StreamTask), String> {
        let imap_pop3 = self.imap_pop3.get();
        let at = imap_pop3.mail.accept_proxy(AccountId(head.account)).await?;
        let claimant = imap_pop3.mail.peers().claimant(at.account);
        let share = imap_pop3.auth.sessions().take_share(claimant).map_err(|limit| limit.to_string())?;
        let relay = self.start_session(&head, at, share).await?;
        tracing::debug!(node = %from, client = %head.remote, account = head.account, "proxied session accepted");
        Ok((HandshakeReply { append_max_bytes: imap_pop3.imap.max_append_size.bytes() }, relay))
    }

    /// Starts the session and returns its relay, or the reason for rejecting it.
    async fn start_session(
        &self,
        head: &Handshake,
        at: AccountRef,
        share: Permit,
    ) -> Result<StreamTask, String> {
        let (ours, theirs) = UnixStream::pair().map_err(|error| error.to_string())?;
        let ends = (head.remote, head.local);
        let begun = match head.protocol {
            Protocol::Imap { jmap_access } => {
                let generation = head.generation.unwrap_or(0);
                let injector = named(&self.imap, &head.listener, |injector| injector.name())?;
                let protocol = Arc::clone(&injector);
                injector
                    .inject(theirs, ends, move |peer| {
                        protocol.protocol().current().proxied(peer, at, generation, jmap_access)
                    })
                    .await
            }
            Protocol::Pop3 => {
                let injector = named(&self.pop3, &head.listener, |injector| injector.name())?;
                let protocol = Arc::clone(&injector);
                let account = at.account;
                injector
                    .inject(theirs, ends, move |peer| protocol.protocol().current().proxied(peer, account))
                    .await
            }
        };
        begun.map_err(|error| match error {
            Error::Full | Error::Stopping => error.to_string(),
            error => {
                tracing::warn!(%error, "cannot accept proxied session");
                error.to_string()
            }
        })?;
        let session = ours.set_nonblocking(true).and_then(|()| tokio::net::UnixStream::from_std(ours));
        let session = session.map_err(|error| error.to_string())?;
        Ok(Box::new(move |stream| {
            Box::pin(async move {
                let _share = share;
                relay::run(session, stream).await
            })
        }))
    }
}

fn named<T>(all: &[Arc<T>], name: &str, of: impl Fn(&T) -> &'static str) -> Result<Arc<T>, String> {
    let found = all.iter().find(|one| of(one) == name);
    found.cloned().ok_or_else(|| format!("unknown listener '{name}'"))
}
