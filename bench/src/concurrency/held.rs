//! The abusive sessions of a worker process, which occupy a connection without making progress.

use super::node::Account;
use super::script::{Author, Script, Step};
use super::wire::{Tls, Unexpected, Wire};
use super::worker::Event;
use crate::error::BenchError;
use crate::load::Target;
use crate::message::{Dice, Messages};
use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::UnboundedSender;
use tokio::task::JoinSet;

/// Sessions that are opened at the same time.
const OPENED_AT_ONCE: usize = 16;
/// The delay before reconnecting after the server closes a session.
const RETURN: Duration = Duration::from_secs(1);
/// The interval between the bytes of a slow session.
const DRIBBLE: Duration = Duration::from_secs(5);
/// Timeout for a session to reach its state.
const OPEN_MAX: Duration = Duration::from_secs(30);

/// The state in which a session stalls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub(crate) enum Stage {
    /// Connect and send nothing.
    Silent,
    /// Send a command byte by byte.
    Command,
    /// Stall in the middle of the TLS ClientHello.
    Handshake,
    /// Stall after STARTTLS, before the ClientHello.
    Starttls,
    /// Send DATA byte by byte.
    Data,
    /// Log in, request much data, and never read it.
    NotReading,
}

impl Stage {
    /// Returns the services that have this state.
    pub(super) fn services(self) -> &'static [&'static str] {
        match self {
            Stage::Silent => &["smtp", "lmtp", "imap", "pop3", "submissions", "imaps", "pop3s"],
            Stage::Command => &["smtp", "lmtp", "imap", "pop3"],
            Stage::Handshake => &["submissions", "imaps", "pop3s"],
            Stage::Starttls => &["smtp", "imap", "pop3"],
            Stage::Data => &["smtp", "lmtp"],
            Stage::NotReading => &["imap", "pop3"],
        }
    }

    /// Returns the byte that a session sends repeatedly in this state, if any.
    fn dribble(self) -> Option<u8> {
        match self {
            Stage::Command | Stage::Data => Some(b'x'),
            _ => None,
        }
    }
}

/// Sessions that stay in one state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Held {
    /// The server.
    pub(super) address: SocketAddr,
    /// The service there.
    pub(super) service: String,
    /// The state.
    pub(super) stage: Stage,
    /// The number of the first session.
    pub(super) first: usize,
    /// The number of sessions.
    pub(super) count: usize,
    /// The account for states that need a login.
    pub(super) account: Account,
}

impl Held {
    /// Opens all sessions, and reopens those that the server closes.
    pub(super) async fn run(self, told: UnboundedSender<Event>) -> Result<(), BenchError> {
        let (connector, name) = Target::tls("127.0.0.1:0").connector(false)?;
        let job = Arc::new(self);
        let tls = Tls { connector, name };
        let mut opening = JoinSet::new();
        let mut holding = JoinSet::new();
        let mut numbers = job.first..job.first + job.count;
        loop {
            while opening.len() < OPENED_AT_ONCE
                && let Some(number) = numbers.next()
            {
                let job = Arc::clone(&job);
                let tls = tls.clone();
                opening.spawn(async move { (number, job.open(number, &tls).await) });
            }
            let Some(opened) = opening.join_next().await else { break };
            let (number, wire) = opened?;
            holding.spawn(Arc::clone(&job).hold(number, wire, tls.clone(), told.clone()));
        }
        let _ = told.send(Event::Ready);
        while holding.join_next().await.is_some() {}
        Ok(())
    }

    /// Holds one session, and reconnects whenever it ends.
    async fn hold(
        self: Arc<Held>,
        number: usize,
        mut opened: Result<Wire, Unexpected>,
        tls: Tls,
        told: UnboundedSender<Event>,
    ) {
        loop {
            let why = match opened {
                Ok(wire) => self.stay(wire).await,
                Err(heard) => heard,
            };
            let _ = told.send(Event::Lost { count: 1, why: format!("{why:?}") });
            tokio::time::sleep(RETURN).await;
            opened = self.open(number, &tls).await;
        }
    }

    async fn open(&self, number: usize, tls: &Tls) -> Result<Wire, Unexpected> {
        let opening = async {
            let mut wire = Box::new(Wire::open(self.address, number).await?);
            for (_, step) in self.script(tls)? {
                match step {
                    Step::Await(line) => wire.line(line).await?,
                    Step::Send(bytes) => wire.send(&bytes).await?,
                    Step::Tls => *wire = wire.handshake(tls).await?,
                    Step::NotReading | Step::Flood(_) => {}
                }
            }
            Result::<Wire, Unexpected>::Ok(*wire)
        };
        Box::pin(tokio::time::timeout(OPEN_MAX, opening)).await.unwrap_or(Err(Unexpected::Silence))
    }

    /// Builds the script that brings a session into its state.
    fn script(&self, tls: &Tls) -> Result<Script, Unexpected> {
        let mut dice = Dice::new(0);
        let mut messages = Messages::new(0);
        let mut author = Author { dice: &mut dice, messages: &mut messages, account: &self.account };
        Ok(match self.stage {
            Stage::Silent | Stage::Command => Script::new(),
            Stage::Handshake => {
                let hello = tls.hello()?;
                let half = hello.get(..hello.len() / 2).unwrap_or_default().to_vec();
                vec![("handshake", Step::Send(half))]
            }
            Stage::Starttls => author.up_to(&self.service, "STARTTLS"),
            Stage::Data => author.up_to(&self.service, "DATA"),
            Stage::NotReading => author.not_reading(&self.service),
        })
    }

    /// Holds a session until the server closes it.
    async fn stay(&self, mut wire: Wire) -> Unexpected {
        let Some(byte) = self.stage.dribble() else {
            if self.stage == Stage::NotReading {
                std::future::pending::<()>().await;
            }
            loop {
                if let Err(heard) = wire.chunk().await {
                    return heard;
                }
            }
        };
        loop {
            if let Err(error) = wire.send(&[byte]).await {
                return error.into();
            }
            tokio::time::sleep(DRIBBLE).await;
        }
    }
}
