//! Finds out whether the client of a long and silent command is still there.
//!
//! The end of the input does not tell: a client may close only its sending side, and still wait for
//! its responses. The driver therefore sends something to such a client at intervals. If the
//! connection is closed, a send fails, which ends the session and its work.

use crate::driver::{READ_COMMAND_BYTES, Traffic};
use crate::stream::Stream;
use crate::thread::poll_once;
use bytes::{Bytes, BytesMut};
use estafette_machine::SessionMachine;
use std::time::Duration;

/// How long a command is silent before each look at its client.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_millis(500);
/// Reading ahead stops at the session's input limit, divided by this.
const READ_AHEAD_DIVISOR: usize = 4;

/// Reads the input that has arrived, and returns the session's probe if the client may have left.
pub(crate) async fn probe_if_doubtful<M: SessionMachine>(
    machine: &mut M,
    stream: &mut Stream,
    input: &mut BytesMut,
    traffic: &mut Traffic,
) -> Vec<Bytes> {
    // With more input than this, its end cannot be seen.
    while input.len() < machine.input_limit() / READ_AHEAD_DIVISOR {
        match poll_once(stream.fill(input, READ_COMMAND_BYTES)).await {
            None => return Vec::new(),
            Some(Ok(count @ 1..)) => traffic.received_bytes += count as u64,
            // TLS reports a half-close without `close_notify` as an error.
            Some(Ok(0) | Err(_)) => break,
        }
    }
    machine.probe()
}
