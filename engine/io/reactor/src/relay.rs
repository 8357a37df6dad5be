//! Relays the bytes of a proxied session between the client and the backend.
//!
//! - Neither direction waits for the other. Each buffers one chunk, and reads again only after that
//!   chunk has been sent.
//! - End of input from the client, or a shutdown, half-closes the backend connection. The backend's
//!   remaining output still reaches the client. A shutdown first waits for the backend to respond to the
//!   client's latest input, which may be a part of an upload.
//! - After a revocation, nothing more is passed to the backend or read from it.
//! - An idle relay holds no buffers.
//! - The relay never interprets the bytes.

use crate::driver::{READ_COMMAND_BYTES, Traffic};
use crate::protocol::{Duplex, ProxyEnd, ProxyObserver, ProxyTarget};
use crate::stream::Stream;
use crate::thread::{BULK_BYTES, Core, Timer};
use crate::{Error, Revocation, RevocationSignal};
use bytes::{Buf, Bytes, BytesMut};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWrite};

/// The size of a read from the backend, except during a bulk transfer.
const READ_BYTES: usize = 16 * 1024;

pub(crate) struct Relay<'a> {
    client: &'a mut Stream,
    backend: Box<dyn Duplex>,
    observer: Box<dyn ProxyObserver>,
    core: Rc<Core>,
    pub(crate) traffic: Traffic,
    /// Bytes from the client that the backend has not accepted yet.
    up: BytesMut,
    /// Bytes have been written to the backend, but not flushed.
    up_unflushed: bool,
    /// The client is sending bulk data, so reads are large.
    up_bulk: bool,
    upstream: Upstream,
    /// Bytes that await sending to the client.
    down: VecDeque<Bytes>,
    /// A send to the client is incomplete.
    down_unflushed: bool,
    down_bulk: bool,
    /// The client has sent bytes since the backend's last output.
    awaits_response: bool,
    ended: Option<Ended>,
    /// The server is shutting down.
    stopping: bool,
}

/// The state of the direction from the client to the backend.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Upstream {
    /// The client's input is being read.
    Open,
    /// Reading has stopped, and the backend connection has yet to be half-closed.
    Ending,
    /// The backend connection is half-closed.
    Ended,
    /// A write to the backend has failed.
    Lost,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ended {
    Normally,
    Lost,
    Revoked(Revocation),
}

impl<'a> Relay<'a> {
    /// `input` holds bytes already read from the client, and `output` is sent to the client first.
    pub(crate) fn new(
        client: &'a mut Stream,
        proxy_target: ProxyTarget,
        input: BytesMut,
        output: VecDeque<Bytes>,
    ) -> Relay<'a> {
        let ProxyTarget { stream, observer } = proxy_target;
        let down_unflushed = !output.is_empty();
        let traffic = Traffic { sent_bytes: bytes_of(&output), ..Traffic::default() };
        Relay {
            client,
            backend: stream,
            observer,
            core: Core::current(),
            traffic,
            up: input,
            up_unflushed: false,
            up_bulk: false,
            upstream: Upstream::Open,
            down: output,
            down_unflushed,
            down_bulk: false,
            awaits_response: false,
            ended: None,
            stopping: false,
        }
    }

    /// Relays until the backend's output has ended and has been sent to the client.
    ///
    /// # Errors
    /// If a send to the client fails, or makes no progress within `write_timeout`.
    pub(crate) async fn run(
        &mut self,
        timer: &mut Timer,
        write_timeout: Duration,
        signal: Option<&RevocationSignal>,
    ) -> Result<(), Error> {
        if self.down_unflushed {
            timer.set(Some(write_timeout));
        }
        poll_fn(|context| {
            if !self.stopping && !self.awaits_response && self.core.is_stopping() {
                // No waker is needed, because shutdown polls every task of the thread.
                self.stopping = true;
                self.end_upstream();
            }
            let received = self.traffic.received_bytes;
            match signal.and_then(RevocationSignal::reason) {
                Some(why) => _ = self.ended.get_or_insert(Ended::Revoked(why)),
                None => self.poll_up(context)?,
            }
            if let Some(signal) = signal.filter(|_| self.traffic.received_bytes > received) {
                signal.note_input();
            }
            let before = self.traffic.sent_bytes;
            let polled = self.poll_down(context)?;
            if self.traffic.sent_bytes > before {
                timer.set(Some(write_timeout));
            }
            match polled {
                Poll::Pending if !self.down_unflushed => timer.set(None),
                Poll::Pending if pin!(timer.expired()).poll(context).is_ready() => {
                    return Poll::Ready(Err(Error::Timeout("sending")));
                }
                _ => {}
            }
            polled.map(Ok)
        })
        .await
    }

    /// Returns the response to append after the backend's output, if there is one.
    pub(crate) fn final_response(&self) -> Option<Bytes> {
        match self.ended? {
            Ended::Lost => self.observer.final_response(ProxyEnd::Lost),
            Ended::Revoked(why) => self.observer.final_response(ProxyEnd::Revoked(why)),
            Ended::Normally if self.stopping => self.observer.final_response(ProxyEnd::Stopping),
            Ended::Normally => None,
        }
    }

    /// Whether the client may still send input.
    pub(crate) fn client_may_send(&self) -> bool {
        !self.stopping && matches!(self.upstream, Upstream::Open | Upstream::Lost)
    }

    /// Returns whether the time slice is used up. The task is then polled again in the next round.
    fn must_yield(&self, context: &Context<'_>) -> bool {
        let is_due = self.core.is_slice_used();
        if is_due {
            context.waker().wake_by_ref();
        }
        is_due
    }

    fn end_upstream(&mut self) {
        if self.upstream == Upstream::Open {
            self.upstream = Upstream::Ending;
        }
    }

    /// Relays from the client to the backend until either would block.
    fn poll_up(&mut self, context: &mut Context<'_>) -> Result<(), Error> {
        loop {
            let backend = Pin::new(&mut self.backend);
            if !self.up.is_empty() {
                match backend.poll_write(context, &self.up) {
                    Poll::Ready(Ok(count @ 1..)) => {
                        self.up.advance(count);
                        self.up_unflushed = true;
                    }
                    Poll::Ready(_) => self.lose_upstream(),
                    Poll::Pending => return Ok(()),
                }
                if self.up.is_empty() {
                    self.up = BytesMut::new();
                }
                continue;
            }
            if self.up_unflushed {
                match backend.poll_flush(context) {
                    Poll::Ready(Ok(())) => self.up_unflushed = false,
                    Poll::Ready(Err(_)) => self.lose_upstream(),
                    Poll::Pending => return Ok(()),
                }
                continue;
            }
            match self.upstream {
                Upstream::Open => {
                    let want = if self.up_bulk { BULK_BYTES } else { READ_COMMAND_BYTES };
                    let filled = pin!(self.client.fill(&mut self.up, want)).poll(context);
                    match filled {
                        Poll::Ready(Ok(0)) => self.end_upstream(),
                        Poll::Ready(Ok(count)) => {
                            self.traffic.received_bytes += count as u64;
                            self.awaits_response = true;
                            self.up_bulk = count >= READ_COMMAND_BYTES;
                            if self.must_yield(context) {
                                return Ok(());
                            }
                        }
                        // The backend still executes the client's commands. The next send to the
                        // client reports the error.
                        Poll::Ready(Err(_)) => self.end_upstream(),
                        Poll::Pending => return Ok(()),
                    }
                }
                Upstream::Ending => match backend.poll_shutdown(context) {
                    Poll::Ready(Ok(())) => self.upstream = Upstream::Ended,
                    Poll::Ready(Err(_)) => self.lose_upstream(),
                    Poll::Pending => return Ok(()),
                },
                Upstream::Ended | Upstream::Lost => return Ok(()),
            }
        }
    }

    fn lose_upstream(&mut self) {
        self.up = BytesMut::new();
        self.up_unflushed = false;
        self.upstream = Upstream::Lost;
    }

    /// Relays from the backend to the client. Ready once the backend's output has ended and is
    /// sent.
    fn poll_down(&mut self, context: &mut Context<'_>) -> Result<Poll<()>, Error> {
        loop {
            if self.down_unflushed {
                match pin!(self.client.send(&mut self.down)).poll(context) {
                    Poll::Ready(sent) => sent?,
                    Poll::Pending => return Ok(Poll::Pending),
                }
                self.down_unflushed = false;
            }
            if self.ended.is_some() {
                // If the half-close cannot complete at once, dropping the connection has the same
                // effect.
                _ = Pin::new(&mut self.backend).poll_shutdown(context);
                return Ok(Poll::Ready(()));
            }
            let mut chunk = BytesMut::with_capacity(if self.down_bulk { BULK_BYTES } else { READ_BYTES });
            match pin!(self.backend.read_buf(&mut chunk)).poll(context) {
                Poll::Ready(Ok(0)) => self.ended = Some(Ended::Normally),
                Poll::Ready(Ok(count)) => {
                    self.down_bulk = count >= READ_BYTES;
                    self.observer.observe(&chunk);
                    if std::mem::take(&mut self.awaits_response) && self.core.is_stopping() {
                        // The next poll begins the shutdown that was waiting for this response.
                        context.waker().wake_by_ref();
                    }
                    self.traffic.sent_bytes += count as u64;
                    self.down.push_back(chunk.freeze());
                    self.down_unflushed = true;
                    if self.must_yield(context) {
                        return Ok(Poll::Pending);
                    }
                }
                Poll::Ready(Err(_)) => self.ended = Some(Ended::Lost),
                // A backend that accepts no input and has no output counts as lost.
                Poll::Pending if self.upstream == Upstream::Lost => self.ended = Some(Ended::Lost),
                Poll::Pending => return Ok(Poll::Pending),
            }
        }
    }
}

fn bytes_of(chunks: &VecDeque<Bytes>) -> u64 {
    chunks.iter().map(|chunk| chunk.len() as u64).sum()
}
