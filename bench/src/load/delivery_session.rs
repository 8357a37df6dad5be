//! An LMTP session that delivers on demand, for callers that time each message themselves.

use super::connection::Connection;
use super::ingest::{Protocol, Sender, transaction};
use super::target::Target;
use crate::error::BenchError;
use crate::message::Messages;
use std::time::{Duration, Instant};

/// An open session.
pub(crate) struct DeliverySession {
    connection: Connection,
    messages: Messages,
    message: Vec<u8>,
}

impl DeliverySession {
    /// Connects to host:port. Messages with the same `worker` differ only by the time of this call.
    pub(crate) async fn open(address: &str, worker: usize) -> Result<DeliverySession, BenchError> {
        let connection = Target::plain(address).dialer(false)?.mail(Protocol::Lmtp).await?;
        Ok(DeliverySession { connection, messages: Messages::new(worker), message: Vec::new() })
    }

    /// Delivers a message of `bytes` bytes and returns the latency. After an error, the session is
    /// unusable.
    pub(crate) async fn deliver(&mut self, recipient: &str, bytes: usize) -> Result<Duration, BenchError> {
        self.messages.write(bytes, &mut self.message);
        self.message.extend_from_slice(b".\r\n");
        let began = Instant::now();
        let recipients = std::iter::once(recipient);
        transaction(&mut self.connection, Protocol::Lmtp, Sender::Numbered(0), recipients, &self.message)
            .await?;
        Ok(began.elapsed())
    }
}
