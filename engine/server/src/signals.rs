//! Handles SIGTERM and SIGINT. The handlers are installed before startup, so that an early signal
//! is not lost.

use tokio::signal::unix::{Signal, SignalKind, signal};

/// The signals that request a graceful shutdown.
pub(crate) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Installs the handlers, after which the signals no longer terminate the process.
    pub(crate) fn new() -> std::io::Result<Signals> {
        Ok(Signals {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for either signal. This future is cancel-safe.
    pub(crate) async fn stop(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}
