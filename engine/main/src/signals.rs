//! Handles SIGTERM, SIGINT and SIGHUP. The handlers are installed before startup, so that an early
//! signal is not lost.

use tokio::signal::unix::{Signal, SignalKind, signal};

/// The signals that request a graceful shutdown or a reload.
pub(crate) struct Signals {
    terminate: Signal,
    interrupt: Signal,
    /// SIGHUP, until the task that reloads the settings takes it.
    pub(crate) hangup: Option<Signal>,
}

impl Signals {
    /// Installs the handlers, after which the signals no longer terminate the process.
    pub(crate) fn new() -> std::io::Result<Signals> {
        Ok(Signals {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hangup: Some(signal(SignalKind::hangup())?),
        })
    }

    /// Waits for SIGTERM or SIGINT, and returns which has arrived. This future is cancel-safe.
    pub(crate) async fn stop(&mut self) -> SignalKind {
        tokio::select! {
            _ = self.terminate.recv() => SignalKind::terminate(),
            _ = self.interrupt.recv() => SignalKind::interrupt(),
        }
    }
}
