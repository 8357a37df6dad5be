//! A plaintext or TLS connection that holds no buffer of its own while it is idle.

use crate::thread::{Core, Socket};
use bytes::{Buf, Bytes, BytesMut};
use estafette_machine::Tls;
use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::pin;
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// The size of a read whose data is discarded.
const DISCARD_BYTES: usize = 16 * 1024;

pub(crate) enum Stream {
    Plain(Socket),
    Tls(Box<TlsStream<Socket>>),
}

impl Stream {
    /// Waits for data and appends up to about `want` bytes. Returns 0 at end of file. The future is
    /// cancellation safe. An empty `input` holds no allocation during the wait.
    pub(crate) async fn fill(&mut self, input: &mut BytesMut, want: usize) -> io::Result<usize> {
        poll_fn(|context| {
            let polled = match self {
                Stream::Plain(socket) => pin!(socket.recv(input, want)).poll(context),
                Stream::Tls(tls) => {
                    input.reserve(want);
                    pin!(tls.read_buf(input)).poll(context)
                }
            };
            if polled.is_pending() && input.is_empty() {
                *input = BytesMut::new();
            }
            polled
        })
        .await
    }

    /// Sends all of `output`.
    pub(crate) async fn send(&mut self, output: &mut VecDeque<Bytes>) -> io::Result<()> {
        match self {
            Stream::Plain(socket) => socket.send(output).await,
            Stream::Tls(tls) => {
                send_all(tls.as_mut(), output).await?;
                tls.flush().await
            }
        }
    }

    /// Waits until all output is sent, and closes the sending side. TLS sends `close_notify`. A
    /// plaintext connection is half-closed only if `linger` is set, because otherwise it is about
    /// to be closed anyway.
    pub(crate) async fn shutdown(&mut self, linger: bool) -> io::Result<()> {
        match self {
            Stream::Plain(socket) if linger => socket.end().await,
            Stream::Plain(socket) => socket.flushed().await,
            Stream::Tls(tls) => tls.shutdown().await,
        }
    }

    /// Discards input until end of file.
    pub(crate) async fn discard(&mut self) -> io::Result<()> {
        let socket = match self {
            Stream::Plain(socket) => socket,
            Stream::Tls(tls) => tls.get_mut().0,
        };
        // Each read has its own buffer, so no memory is held during the wait.
        while socket.recv(&mut BytesMut::new(), DISCARD_BYTES).await? > 0 {
            Core::current().yield_if_due().await;
        }
        Ok(())
    }

    /// Performs the server side of a TLS handshake on a plaintext connection.
    pub(crate) async fn secure(self, acceptor: &TlsAcceptor) -> io::Result<(Stream, Tls)> {
        let Stream::Plain(socket) = self else {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "TLS within TLS"));
        };
        let stream = acceptor.accept(socket).await?;
        let connection = stream.get_ref().1;
        let tls = Tls {
            version: connection.protocol_version().and_then(|v| v.as_str()).unwrap_or("").replace('_', "."),
            cipher: connection
                .negotiated_cipher_suite()
                .and_then(|suite| suite.suite().as_str())
                .unwrap_or("")
                .to_owned(),
            server_name: connection.server_name().map(str::to_owned),
        };
        Ok((Stream::Tls(Box::new(stream)), tls))
    }
}

/// Writes the chunks one by one. TLS copies them into records, so a vectored write gains nothing.
async fn send_all<W: AsyncWrite + Unpin>(writer: &mut W, output: &mut VecDeque<Bytes>) -> io::Result<()> {
    while let Some(front) = output.front_mut() {
        let sent = writer.write(front).await?;
        if sent == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        front.advance(sent);
        if front.is_empty() {
            output.pop_front();
        }
        // A client that reads fast enough never makes the encryption wait.
        if !output.is_empty() {
            Core::current().yield_if_due().await;
        }
    }
    Ok(())
}
