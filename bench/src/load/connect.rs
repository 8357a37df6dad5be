//! Workloads of short connections: logins and TLS handshakes.

use super::LoadResult;
use super::greeting::Login;
use super::readers::Clients;
use super::run::{self, Latencies, Turns};
use super::target::Dialer;
use crate::error::BenchError;
use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The mailbox access protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mailbox {
    /// RFC 9051
    Imap,
    /// RFC 1939
    Pop3,
}

/// The operation that each connection performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ConnectKind {
    /// Greeting, login and logout. Each account logs in once beforehand as a warm-up.
    Login,
    /// A full TLS handshake, and the greeting.
    Handshake,
    /// A TLS handshake that resumes an earlier session, and the greeting.
    Resume,
}

/// Repeatedly connect, log in or complete a TLS handshake, and disconnect.
#[derive(Args, Clone, Debug)]
pub(crate) struct Connect {
    /// The protocol.
    #[arg(long, value_enum, default_value = "imap")]
    pub(crate) protocol: Mailbox,
    /// Operation that each connection performs.
    #[arg(long, value_enum, default_value = "login")]
    pub(crate) kind: ConnectKind,
    /// Accounts as `user:password`, used round-robin.
    #[arg(long, value_delimiter = ',', required_if_eq("kind", "login"))]
    pub(crate) logins: Vec<String>,
    #[command(flatten)]
    pub(crate) clients: Clients,
}

/// The results of the workload.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ConnectResult {
    /// The figures; an operation is a connection.
    #[serde(flatten)]
    pub(crate) load: LoadResult,
    /// Connections on which the server resumed an earlier TLS session.
    pub(crate) resumed: u64,
}

impl Connect {
    /// Runs it.
    pub(crate) async fn run(self) -> Result<ConnectResult, BenchError> {
        let Clients { target, sessions, span, meter } = self.clients.clone();
        if self.kind != ConnectKind::Login && !target.tls && !target.starttls {
            return Err(BenchError::NoTls);
        }
        let resume = self.kind == ConnectKind::Resume;
        let resumed = Arc::new(AtomicU64::new(0));
        // Each client has its own TLS session cache.
        let dialers = (0..sessions.max(1)).map(|_| target.dialer(resume));
        let dialers = dialers.collect::<Result<Vec<_>, _>>()?;
        if let (ConnectKind::Login, Some(dialer)) = (self.kind, dialers.first()) {
            run::open(self.logins.len(), |worker| {
                let dialer = dialer.clone();
                let login = Login::of(&self.logins, worker);
                let protocol = self.protocol;
                async move { log_in(&dialer, protocol, &login).await.map(|_| ()) }
            })
            .await?;
        }
        let load = run::run(&meter, span, dialers, |_, dialer, turns| {
            self.clone().session(dialer, turns, Arc::clone(&resumed))
        });
        Ok(ConnectResult { load: load.await?, resumed: resumed.load(Ordering::Relaxed) })
    }

    async fn session(
        self,
        dialer: Dialer,
        turns: Turns,
        resumed: Arc<AtomicU64>,
    ) -> Result<Latencies, BenchError> {
        let logins: Vec<Login> = (0..self.logins.len()).map(|at| Login::of(&self.logins, at)).collect();
        let mut latencies = Vec::new();
        while let Some((turn, began)) = turns.next() {
            let was_resumed = match self.kind {
                ConnectKind::Login => match logins.get(turn % logins.len().max(1)) {
                    Some(login) => log_in(&dialer, self.protocol, login).await?,
                    None => false,
                },
                // The session ticket arrives before the greeting.
                _ => match self.protocol {
                    Mailbox::Imap => dialer.imap().await?.is_resumed(),
                    Mailbox::Pop3 => dialer.pop3().await?.is_resumed(),
                },
            };
            resumed.fetch_add(u64::from(was_resumed), Ordering::Relaxed);
            latencies.push(began.elapsed());
        }
        Ok(latencies)
    }
}

/// A whole session that does nothing but log in; whether its TLS session was resumed.
async fn log_in(dialer: &Dialer, protocol: Mailbox, login: &Login) -> Result<bool, BenchError> {
    let connection = match protocol {
        Mailbox::Imap => {
            let mut connection = dialer.imap().await?;
            connection.imap_login(login).await?;
            connection.imap("LOGOUT").await?;
            connection
        }
        Mailbox::Pop3 => {
            let mut connection = dialer.pop3().await?;
            connection.pop3_login(login).await?;
            connection.send(b"QUIT\r\n").await?;
            connection.pop3_ok().await?;
            connection
        }
    };
    Ok(connection.is_resumed())
}
