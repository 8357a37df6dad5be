//! Options common to the IMAP and POP3 workloads: accounts, concurrency and duration.

use super::connection::Connection;
use super::greeting::Login;
use super::run::{self, Span};
use super::target::{Dialer, Target};
use crate::error::BenchError;
use crate::process::Meter;
use clap::Args;
use std::future::Future;

/// The accounts to read and the clients that read them.
#[derive(Args, Clone, Debug)]
pub(crate) struct Readers {
    /// Accounts as `user:password`, used round-robin. If the server locks maildrops, give one
    /// account per POP3 session.
    #[arg(long, required = true, value_delimiter = ',')]
    pub(crate) logins: Vec<String>,
    #[command(flatten)]
    pub(crate) clients: Clients,
}

/// Client options that do not depend on the accounts.
#[derive(Args, Clone, Debug)]
pub(crate) struct Clients {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Number of concurrent sessions.
    #[arg(long, default_value_t = 10)]
    pub(crate) sessions: usize,
    #[command(flatten)]
    pub(crate) span: Span,
    #[command(flatten)]
    pub(crate) meter: Meter,
}

impl Readers {
    /// Opens the sessions by calling `open` with a dialer and a login.
    pub(super) async fn open<F>(
        &self,
        open: impl Fn(Dialer, Login) -> F,
    ) -> Result<Vec<(Connection, u64)>, BenchError>
    where
        F: Future<Output = Result<(Connection, u64), BenchError>> + Send + 'static,
    {
        let dialer = self.clients.target.dialer(false)?;
        run::open(self.clients.sessions.max(1), |worker| {
            open(dialer.clone(), Login::of(&self.logins, worker))
        })
        .await
    }
}
