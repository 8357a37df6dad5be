//! Carries calls to a [`Guest`], which runs on this node if that holds the owner's shard.
//!
//! A [`Link`] to another node is a mesh stream, and keeps the guest's selection and upload. Each frame
//! is a length of four bytes and a call or a reply. An empty frame says that the selected mailbox has
//! changed, and is sent at most once between two calls. A [`query`] is one read without state, which
//! needs no connection of its own.

use super::guest::Guest;
use super::wire::{Call, Forwarded, Head, Reply};
use bytes::{Buf, Bytes, BytesMut};
use estafette_imap::session::request::Failure;
use estafette_mailbox::AccountRef;
use estafette_mailstore::{AccountSession, MailStore};
use estafette_node::{PeerCall, PeerStream, StreamTask};
use estafette_raft::{Channel, NodeId};
use estafette_reactor::Duplex;
use estafette_record::{Record, decode, encode_after};
use estafette_types::{AccountId, Rights};
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::timeout;

const LENGTH_BYTES: usize = 4;
/// The largest frame. BINARY reads a part of up to 64 MiB at once.
const FRAME_MAX_BYTES: usize = 128 << 20;
/// The size of the input buffer while no frame is arriving.
const IDLE_BUFFER_BYTES: usize = 256;
/// The longest call, such as a search without an index. The mesh detects a lost node much sooner.
const CALL_TIMEOUT: Duration = Duration::from_secs(600);
/// The stream of a [`Link`].
const LINK: PeerStream<Head, ()> = PeerStream::new(LISTENER);
/// The call of a [`query`]. The response is `None` if another replica should be asked.
const QUERY: PeerCall<(Head, Call), Option<Result<Reply, Failure>>> =
    PeerCall::new("shared-mailbox", Channel::Entries, Duration::from_secs(5));
/// The label of these streams in the metrics of the session proxy.
const LISTENER: &str = "shared-mailbox";

/// A guest with its session in the owner's account.
struct Visit {
    guest: Guest,
    session: AccountSession,
    directory: watch::Receiver<()>,
}

impl Visit {
    fn new(mail: &Arc<MailStore>, at: AccountRef, user: AccountId) -> Visit {
        let session = AccountSession::guest(Arc::clone(mail), at, user);
        Visit { guest: Guest::new(Arc::clone(mail), user), session, directory: mail.watch_directory() }
    }

    async fn call(&mut self, call: Call) -> Result<Reply, Failure> {
        self.guest.call(&mut self.session, call).await
    }

    /// Resolves when the selected mailbox has changed, or may no longer be read. Cancellation is safe.
    async fn changed(&mut self) {
        loop {
            tokio::select! {
                () = self.session.changed() => return,
                Ok(()) = self.directory.changed() => {}
            }
            if self.session.selected().is_some() && self.guest.selected(&self.session, Rights::NONE).is_err()
            {
                return;
            }
        }
    }

    /// Serves the calls of another node until its stream ends.
    async fn serve(mut self, mut frames: Frames) -> io::Result<()> {
        let mut is_notified = false;
        loop {
            let frame = tokio::select! {
                frame = frames.read() => Some(frame?),
                () = self.changed(), if !is_notified => None,
            };
            is_notified = frame.is_none();
            let output = match frame {
                Some(frame) => {
                    let call: Call = decode(&frame).map_err(io::Error::other)?;
                    let is_search =
                        matches!(call, Call::Request(Forwarded::Search { .. } | Forwarded::Arrange { .. }));
                    // Nothing arrives during a call but the end of the stream, with which a search ends.
                    let reply = tokio::select! {
                        reply = self.call(call) => reply,
                        ended = frames.read(), if is_search => return ended.map(drop),
                    };
                    framed(&reply).or_else(|_| framed(&Err::<Reply, _>(Failure::Limit)))?
                }
                None => vec![0; LENGTH_BYTES],
            };
            timeout(CALL_TIMEOUT, frames.write(&output)).await??;
        }
    }
}

fn framed(value: &impl Record) -> io::Result<Vec<u8>> {
    let mut frame = encode_after(&[0; LENGTH_BYTES], value);
    let size = Some(frame.len() - LENGTH_BYTES).filter(|size| *size <= FRAME_MAX_BYTES);
    let size = size.and_then(|size| u32::try_from(size).ok()).ok_or(ErrorKind::InvalidInput)?;
    frame.iter_mut().zip(size.to_be_bytes()).for_each(|(place, byte)| *place = byte);
    Ok(frame)
}

/// One end of a stream.
struct Frames {
    stream: Box<dyn Duplex>,
    input: BytesMut,
}

impl Frames {
    fn new(stream: impl Duplex + 'static) -> Frames {
        Frames { stream: Box::new(stream), input: BytesMut::new() }
    }

    /// Returns the next frame without its length. Cancellation is safe.
    async fn read(&mut self) -> io::Result<Bytes> {
        loop {
            let size = self.input.first_chunk().map(|length| u32::from_be_bytes(*length) as usize);
            let missing = match size {
                None => IDLE_BUFFER_BYTES,
                Some(size) if size > FRAME_MAX_BYTES => return Err(ErrorKind::InvalidData.into()),
                Some(size) => (LENGTH_BYTES + size).saturating_sub(self.input.len()),
            };
            if let (Some(size), 0) = (size, missing) {
                self.input.advance(LENGTH_BYTES);
                let frame = self.input.split_to(size).freeze();
                // The rest must not keep the memory of a large frame.
                self.input = BytesMut::from(&*self.input);
                return Ok(frame);
            }
            self.input.reserve(missing);
            if self.stream.read_buf(&mut self.input).await? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
    }

    async fn write(&mut self, frame: &[u8]) -> io::Result<()> {
        self.stream.write_all(frame).await?;
        self.stream.flush().await
    }

    /// Sends a call and reads its reply. Sets `is_notified` if a notification comes first.
    async fn exchange(&mut self, call: &[u8], is_notified: &mut bool) -> io::Result<Result<Reply, Failure>> {
        self.write(call).await?;
        let mut frame = self.read().await?;
        if frame.is_empty() {
            *is_notified = true;
            frame = self.read().await?;
        }
        decode(&frame).map_err(io::Error::other)
    }
}

/// A session's connection to its guest in another account.
pub(in crate::imap) struct Link {
    pub(super) owner: AccountId,
    end: End,
}

enum End {
    Local(Visit),
    Remote { frames: Frames, is_notified: bool },
    Lost,
}

impl Link {
    pub(super) async fn open(mail: &Arc<MailStore>, head: Head) -> Result<Link, Failure> {
        let at = mail.account_ref(head.owner).ok_or(Failure::NonExistent)?;
        let end = match mail.remote_location(at) {
            None => End::Local(Visit::new(mail, at, head.user)),
            Some(at) => {
                let opened = mail.open_proxy(LINK.head(&head), LISTENER, at).await;
                End::Remote {
                    frames: Frames::new(opened.map_err(|_| Failure::Unavailable)?.1),
                    is_notified: false,
                }
            }
        };
        Ok(Link { owner: head.owner, end })
    }

    /// After [`Failure::Remote`], the link is useless and the outcome of the call is unknown.
    pub(super) async fn call(&mut self, call: Call) -> Result<Reply, Failure> {
        let outcome = match &mut self.end {
            End::Local(visit) => return visit.call(call).await,
            End::Lost => return Err(Failure::Remote),
            End::Remote { frames, is_notified } => {
                let call = framed(&call).map_err(|_| Failure::Limit)?;
                timeout(CALL_TIMEOUT, frames.exchange(&call, is_notified)).await
            }
        };
        outcome.unwrap_or_else(|elapsed| Err(elapsed.into())).unwrap_or_else(|error| {
            tracing::info!(owner = self.owner.0, %error, "lost the node that serves a shared mailbox");
            self.end = End::Lost;
            Err(Failure::Remote)
        })
    }

    /// Resolves when the selected mailbox has changed, and once when the link is lost. Cancellation
    /// is safe.
    pub(in crate::imap) async fn changed(&mut self) {
        match &mut self.end {
            End::Local(visit) => visit.changed().await,
            End::Lost => std::future::pending().await,
            End::Remote { frames, is_notified } => {
                if !std::mem::take(is_notified) && !frames.read().await.is_ok_and(|frame| frame.is_empty()) {
                    self.end = End::Lost;
                }
            }
        }
    }
}

/// Executes a call that changes nothing, here or on the first replica that can.
pub(super) async fn query(mail: Arc<MailStore>, head: Head, call: Call) -> Result<Reply, Failure> {
    let at = mail.account_ref(head.owner).ok_or(Failure::NonExistent)?;
    let Some(at) = mail.remote_location(at) else {
        let reply = Visit::new(&mail, at, head.user).call(call).await;
        return reply
            .map_err(|failure| if failure == Failure::Remote { Failure::Unavailable } else { failure });
    };
    let replicas = mail.peers().replicas_of(at.shard);
    mail.peers().call_any(QUERY, replicas, &(head, call)).await.unwrap_or(Err(Failure::Unavailable))
}

/// Runs guests for the sessions of other nodes, which have authenticated their users.
pub(crate) struct GuestAcceptor(Arc<MailStore>);

impl GuestAcceptor {
    /// Serves other nodes until the result is dropped.
    pub(crate) fn register(mail: &Arc<MailStore>) -> Arc<GuestAcceptor> {
        let acceptor = Arc::new(GuestAcceptor(Arc::clone(mail)));
        mail.peers().serve(QUERY, &acceptor, GuestAcceptor::answer);
        mail.peers().serve_stream(LINK, &acceptor, GuestAcceptor::accept);
        acceptor
    }

    async fn visit(&self, head: Head) -> Result<Visit, String> {
        Ok(Visit::new(&self.0, self.0.accept_proxy(head.owner).await?, head.user))
    }

    async fn answer(
        self: Arc<Self>,
        _: NodeId,
        (head, call): (Head, Call),
    ) -> Option<Result<Reply, Failure>> {
        match self.visit(head).await.ok()?.call(call).await {
            Err(Failure::Remote | Failure::Unavailable) => None,
            reply => Some(reply),
        }
    }

    async fn accept(self: Arc<Self>, _: NodeId, head: Head) -> Result<((), StreamTask), String> {
        let visit = self.visit(head).await?;
        let task: StreamTask = Box::new(move |stream| {
            Box::pin(async move {
                let ended = visit.serve(Frames::new(stream)).await;
                tracing::debug!(?ended, "link to a shared mailbox closed");
            })
        });
        Ok(((), task))
    }
}

#[cfg(test)]
impl Link {
    /// A link whose calls are encoded as if the guest ran on another node, and the guest's task.
    pub(in crate::imap) fn through_pipe(self) -> (Link, tokio::task::JoinHandle<io::Result<()>>) {
        let End::Local(visit) = self.end else { panic!("the link is remote already") };
        let (near, far) = tokio::io::duplex(1000);
        let end = End::Remote { frames: Frames::new(near), is_notified: false };
        (Link { owner: self.owner, end }, tokio::spawn(visit.serve(Frames::new(far))))
    }
}
