//! A link is the outgoing connection to one peer on one channel. It connects on first use and then
//! reconnects with exponential backoff.
//!
//! While a link is down, calls fail immediately with the last connection error. Calls wait only for
//! the first connection attempt.

use crate::calls::{Calls, Failure, ResponseHandler};
use crate::connection::{self, ConnectionParams, Stop, stopped};
use crate::handshake::{self, Established};
use crate::hello::{Hello, Purpose};
use crate::meters::{CallMeters, Traffic};
use crate::outgoing::queue;
use crate::progress::{CallTimer, Progress, WriteProgress};
use crate::streams::Streams;
use crate::tls::Tls;
use crate::{Channel, NodeName, Settings};
use arc_swap::ArcSwap;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_rustls::client::TlsStream;

/// The local node's settings, credentials and streams, shared by all connections.
pub(crate) struct LocalNode {
    pub(crate) settings: Settings,
    pub(crate) tls: ArcSwap<Tls>,
    pub(crate) streams: Arc<Streams>,
    /// The runtime on which the mesh was started, and on which all of its connections run.
    pub(crate) runtime: tokio::runtime::Handle,
}

impl LocalNode {
    /// Builds the hello that this node sends.
    pub(crate) fn hello(&self, purpose: Purpose) -> Hello {
        let tls = self.tls.load();
        let channel = match purpose {
            Purpose::Requests(channel) => channel,
            Purpose::Join | Purpose::Stream => Channel::Urgent,
        };
        Hello {
            versions: self.settings.versions,
            purpose,
            cluster: tls.identity.cluster(),
            node: tls.identity.node(),
            limits: self.settings.channel(channel).limits(),
        }
    }
}

/// An established connection.
#[derive(Clone)]
struct Up {
    calls: Arc<Calls>,
    since: Instant,
    version: u16,
}

#[derive(Clone)]
enum State {
    /// The link is unused, or its first connection attempt is in progress.
    New,
    Up(Up),
    Down(Arc<str>),
}

/// The state of the outgoing connection to one peer on one channel.
#[derive(Clone, Debug)]
pub struct LinkStatus {
    /// The channel that the link carries.
    pub channel: Channel,
    /// The age of the connection, or `None` if disconnected.
    pub connected_for: Option<Duration>,
    /// The negotiated protocol version, or `None` if disconnected.
    pub version: Option<u16>,
    /// The reason why the link is down. It is `None` while connected and before the first attempt.
    pub last_error: Option<Arc<str>>,
    /// The round-trip time of the last keepalive ping.
    pub round_trip: Option<Duration>,
    /// The number of requests that await a response.
    pub in_flight: usize,
}

/// The handle of a link. Dropping it closes the connection.
pub(crate) struct Link {
    to: NodeName,
    channel: Channel,
    call_timeout: Duration,
    transfer_max: Duration,
    state: watch::Receiver<State>,
    wanted: Arc<Notify>,
    stop: watch::Sender<Option<Arc<str>>>,
    meters: Arc<CallMeters>,
    round_trip_ns: Arc<AtomicU64>,
}

impl Link {
    /// Spawns the link's task, which holds `alive` until it ends.
    pub(crate) fn start(
        local: Arc<LocalNode>,
        to: NodeName,
        channel: Channel,
        address: String,
        alive: mpsc::Sender<()>,
    ) -> Arc<Link> {
        let (state, states) = watch::channel(State::New);
        let (stop, stops) = watch::channel(None);
        let wanted = Arc::new(Notify::new());
        let round_trip_ns = Arc::default();
        let meters = Arc::new(CallMeters::new(to, channel));
        let task = LinkTask {
            to,
            channel,
            address,
            state,
            wanted: Arc::clone(&wanted),
            meters: Arc::clone(&meters),
            round_trip_ns: Arc::clone(&round_trip_ns),
            local,
        };
        let call_timeout = task.local.settings.channel(channel).call_timeout();
        let transfer_max = Duration::from_millis(task.local.settings.transfer_max_ms);
        let runtime = task.local.runtime.clone();
        runtime.spawn(estafette_watchdog::watch("mesh", async move {
            task.run(stops).await;
            drop(alive);
        }));
        Arc::new(Link {
            to,
            channel,
            call_timeout,
            transfer_max,
            state: states,
            wanted,
            stop,
            meters,
            round_trip_ns,
        })
    }

    pub(crate) async fn call(
        &self,
        body: Vec<Bytes>,
        transfer: Option<Progress>,
    ) -> Result<Bytes, crate::Error> {
        self.meters.calls.increment(1);
        let timer = CallTimer::start(self.call_timeout, self.transfer_max, transfer);
        let response = match self.up(timer.first_deadline()).await {
            Ok(calls) => calls.call(body, &timer).await,
            Err(reason) => Err(Failure::NotSent(reason)),
        };
        response.map_err(|failure| match failure {
            Failure::NotSent(reason) => {
                self.meters.not_sent.increment(1);
                crate::Error::NotSent { to: self.to, reason }
            }
            Failure::NoResponse(reason) => {
                self.meters.no_answer.increment(1);
                crate::Error::NoResponse { to: self.to, reason }
            }
            Failure::TooLarge { bytes, limit } => crate::Error::TooLarge { bytes, limit },
        })
    }

    async fn up(&self, deadline: Instant) -> Result<Arc<Calls>, Arc<str>> {
        if let State::Up(up) = &*self.state.borrow() {
            return Ok(Arc::clone(&up.calls));
        }
        let mut state = self.state.clone();
        if matches!(*state.borrow(), State::New) {
            self.wanted.notify_one();
        }
        let settled = timeout_at(deadline, state.wait_for(|state| !matches!(state, State::New)));
        match settled.await {
            Ok(Ok(state)) => match &*state {
                State::Up(up) => Ok(Arc::clone(&up.calls)),
                State::Down(reason) => Err(Arc::clone(reason)),
                State::New => Err("not connected".into()),
            },
            Ok(Err(_)) => Err("the node is no longer a peer".into()),
            Err(_) => Err("connection timed out".into()),
        }
    }

    pub(crate) fn is_up(&self) -> bool {
        matches!(*self.state.borrow(), State::Up(..))
    }

    /// Skips the reconnect backoff, because the peer is known to be up.
    pub(crate) fn retry_now(&self) {
        if !self.is_up() {
            self.wanted.notify_one();
        }
    }

    /// Closes the link and sends `reason` to the peer.
    pub(crate) fn close(&self, reason: &Arc<str>) {
        self.stop.send_replace(Some(Arc::clone(reason)));
    }

    pub(crate) fn status(&self) -> LinkStatus {
        let round_trip_ns = self.round_trip_ns.load(Ordering::Relaxed);
        let mut status = LinkStatus {
            channel: self.channel,
            connected_for: None,
            version: None,
            last_error: None,
            round_trip: (round_trip_ns > 0).then(|| Duration::from_nanos(round_trip_ns)),
            in_flight: 0,
        };
        match &*self.state.borrow() {
            State::New => (),
            State::Down(reason) => status.last_error = Some(Arc::clone(reason)),
            State::Up(up) => {
                status.connected_for = Some(up.since.elapsed());
                status.version = Some(up.version);
                status.in_flight = up.calls.in_flight();
            }
        }
        status
    }
}

/// The task that connects and reconnects a link.
struct LinkTask {
    local: Arc<LocalNode>,
    to: NodeName,
    channel: Channel,
    address: String,
    state: watch::Sender<State>,
    wanted: Arc<Notify>,
    meters: Arc<CallMeters>,
    round_trip_ns: Arc<AtomicU64>,
}

impl LinkTask {
    async fn run(self, mut stop: Stop) {
        tokio::select! {
            () = self.wanted.notified() => (),
            _ = stopped(&mut stop) => return,
        }
        let settings = &self.local.settings;
        let shortest = settings.redial_min_ms;
        let longest = settings.redial_max_ms;
        let mut backoff_ms = shortest;
        let mut last_heard = Instant::now();
        loop {
            let began = Instant::now();
            let dialled = tokio::select! {
                dialled = self.dial() => dialled,
                _ = stopped(&mut stop) => return,
            };
            let reason = match dialled {
                Ok(established) => self.serve_calls(established, stop.clone()).await,
                Err(reason) => reason,
            };
            let lasted_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
            if matches!(*self.state.borrow(), State::Up(..)) {
                last_heard = Instant::now();
                if lasted_ms > longest {
                    backoff_ms = shortest;
                }
            }
            self.end_streams(last_heard);
            self.down(reason);
            tokio::select! {
                () = sleep(Duration::from_millis(backoff_ms)) => (),
                () = self.wanted.notified() => (),
                _ = stopped(&mut stop) => return,
            }
            backoff_ms = backoff_ms.saturating_mul(2).min(longest);
        }
    }

    async fn dial(&self) -> Result<Established<TlsStream<TcpStream>>, Arc<str>> {
        let tls = self.local.tls.load_full();
        let name = tls.server_name(self.to).map_err(|e| e.to_string())?;
        let ours = self.local.hello(Purpose::Requests(self.channel));
        let dialling = handshake::dial(&self.address, (tls.connector.clone(), name), &ours);
        match timeout(self.local.settings.connect_timeout(), dialling).await {
            Ok(established) => established.map_err(|error| error.into_reason().into()),
            Err(_) => Err("connection timed out".into()),
        }
    }

    /// Carries calls until the connection closes, and returns the reason.
    async fn serve_calls(&self, established: Established<TlsStream<TcpStream>>, stop: Stop) -> Arc<str> {
        let channel = *self.local.settings.channel(self.channel);
        let limits = channel.limits().both(established.theirs.limits);
        let (out, queue) = queue(limits.requests_max);
        let last_sent: Arc<AtomicU64> = Arc::default();
        let progress: Arc<WriteProgress> = Arc::default();
        let calls = Calls::new(limits, out.clone(), Arc::clone(&last_sent), Arc::clone(&progress));
        let params = ConnectionParams {
            channel,
            keepalive_origin: self.local.settings.keepalive_origin,
            goodbye: self.local.settings.goodbye(),
            is_client: true,
            traffic: Traffic::new(self.to, self.channel),
            last_sent,
            progress,
            round_trip_ns: Arc::clone(&self.round_trip_ns),
        };
        let channel = self.channel.label();
        let version = established.version;
        tracing::info!(peer = self.to.0, channel, address = self.address, version, "connected to peer");
        self.meters.connected.set(1.0);
        let up = Up { calls: Arc::clone(&calls), since: Instant::now(), version };
        self.state.send_replace(State::Up(up));
        let mut handler = ResponseHandler(Arc::clone(&calls));
        let running = connection::run(
            established.stream,
            established.buffer,
            &mut handler,
            (out, queue),
            &params,
            stop,
        );
        let reason = running.await;
        self.meters.connected.set(0.0);
        calls.end(&reason);
        reason
    }

    /// Aborts the streams of a peer that has long been unreachable. Streams send no pings and rely
    /// on the urgent channel for this.
    fn end_streams(&self, last_heard: Instant) {
        let silent_ms = u64::try_from(last_heard.elapsed().as_millis()).unwrap_or(u64::MAX);
        if self.channel == Channel::Urgent && silent_ms > self.local.settings.stream_silent_max_ms {
            let reason = format!("{} has been unreachable for {silent_ms} ms", self.to).into();
            self.local.streams.abort_peer(self.to, &reason);
        }
    }

    fn down(&self, reason: Arc<str>) {
        let known = matches!(&*self.state.borrow(), State::Down(before) if *before == reason);
        if !known {
            let peer = self.to.0;
            let channel = self.channel.label();
            tracing::warn!(peer, channel, address = self.address, %reason, "no connection to peer");
        }
        self.state.send_replace(State::Down(reason));
    }
}
