//! The limits and timeouts of the mesh.

use crate::Channel;
use crate::hello::{Limits, VERSIONS, Versions};
use std::time::Duration;
use tokio::time::Instant;

/// The limits of one channel. A connection uses the lower of the two sides' size and concurrency
/// limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChannelSettings {
    /// The maximum size of one request or response.
    pub frame_max_bytes: u32,
    /// The maximum number of requests in flight on a connection. Further calls wait.
    pub requests_max: u32,
    /// The maximum total size of the requests in flight on a connection. Further calls wait. A
    /// single request may exceed this limit.
    pub in_flight_max_bytes: u32,
    /// The timeout of a call, including the time to connect and to queue. It starts again whenever
    /// the transfer of the request advances.
    pub call_timeout_ms: u64,
    /// The interval between keepalive pings.
    pub keepalive_ms: u64,
    /// A connection is closed after this long without activity from the peer.
    pub silent_max_ms: u64,
}

/// The limits and timeouts of a [`crate::Mesh`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The protocol versions that this node announces.
    pub versions: Versions,
    /// The limits of [`Channel::Urgent`].
    pub urgent: ChannelSettings,
    /// The limits of [`Channel::Entries`].
    pub entries: ChannelSettings,
    /// The limits of [`Channel::Bulk`].
    pub bulk: ChannelSettings,
    /// The instant from which all connections count their keepalive intervals, so that they share their
    /// wake-ups. With `None`, each counts from its own beginning.
    pub keepalive_origin: Option<Instant>,
    /// The longest call, however steadily its transfer advances.
    pub transfer_max_ms: u64,
    /// The timeout for establishing a connection on either side, covering DNS, TCP, TLS and the
    /// hello.
    pub connect_timeout_ms: u64,
    /// The initial reconnect backoff. It doubles after each failure.
    pub redial_min_ms: u64,
    /// The maximum reconnect backoff.
    pub redial_max_ms: u64,
    /// The maximum number of unauthenticated connections. Beyond it, the oldest is closed.
    pub handshakes_max: usize,
    /// The maximum number of concurrent join requests. Further ones are rejected.
    pub joins_max: usize,
    /// The maximum size of a join request or its response.
    pub join_max_bytes: u32,
    /// The timeout for handling a join request.
    pub join_timeout_ms: u64,
    /// The timeout for sending the reason when a connection closes.
    pub goodbye_ms: u64,
    /// The maximum number of outgoing streams and, separately, of incoming streams.
    pub streams_max: usize,
    /// The maximum number of concurrent stream handshakes with one peer. Further ones wait.
    pub stream_dials_max: usize,
    /// The maximum size of a stream's opening message or its response.
    pub stream_head_max_bytes: u32,
    /// The timeout for the response to a stream's opening message.
    pub stream_response_timeout_ms: u64,
    /// A peer's streams are aborted after it has been unreachable for this long.
    pub stream_silent_max_ms: u64,
}

impl Default for Settings {
    fn default() -> Settings {
        const MIB: u32 = 1024 * 1024;
        let channel = ChannelSettings {
            frame_max_bytes: 32 * MIB,
            requests_max: 1024,
            in_flight_max_bytes: 64 * MIB,
            call_timeout_ms: 10_000,
            keepalive_ms: 1000,
            silent_max_ms: 4000,
        };
        Settings {
            versions: VERSIONS,
            urgent: ChannelSettings {
                frame_max_bytes: MIB,
                requests_max: 4096,
                in_flight_max_bytes: 8 * MIB,
                call_timeout_ms: 2000,
                keepalive_ms: 500,
                silent_max_ms: 1800,
            },
            entries: channel,
            bulk: ChannelSettings { requests_max: 64, call_timeout_ms: 60_000, ..channel },
            keepalive_origin: None,
            transfer_max_ms: 600_000,
            connect_timeout_ms: 2000,
            redial_min_ms: 50,
            redial_max_ms: 2000,
            handshakes_max: 256,
            joins_max: 4,
            join_max_bytes: 64 * 1024,
            join_timeout_ms: 30_000,
            goodbye_ms: 250,
            streams_max: 50_000,
            stream_dials_max: 16,
            stream_head_max_bytes: 16 * 1024,
            stream_response_timeout_ms: 5000,
            stream_silent_max_ms: 10_000,
        }
    }
}

impl Settings {
    /// Returns the limits of `channel`.
    #[must_use]
    pub fn channel(&self, channel: Channel) -> &ChannelSettings {
        match channel {
            Channel::Urgent => &self.urgent,
            Channel::Entries => &self.entries,
            Channel::Bulk => &self.bulk,
        }
    }

    pub(crate) fn connect_timeout(&self) -> Duration {
        Duration::from_millis(self.connect_timeout_ms)
    }

    pub(crate) fn stream_response_timeout(&self) -> Duration {
        Duration::from_millis(self.stream_response_timeout_ms)
    }

    pub(crate) fn stream_head_max(&self) -> usize {
        usize::try_from(self.stream_head_max_bytes).unwrap_or(usize::MAX)
    }

    pub(crate) fn goodbye(&self) -> Duration {
        Duration::from_millis(self.goodbye_ms)
    }
}

impl ChannelSettings {
    pub(crate) fn limits(&self) -> Limits {
        Limits {
            frame_max_bytes: self.frame_max_bytes,
            requests_max: self.requests_max,
            in_flight_max_bytes: self.in_flight_max_bytes,
        }
    }

    pub(crate) fn call_timeout(&self) -> Duration {
        Duration::from_millis(self.call_timeout_ms)
    }
}
