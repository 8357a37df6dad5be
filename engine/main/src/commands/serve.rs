//! `estafette serve`: runs a node until it receives a signal to stop.

use super::CommandError;
use crate::config::{Config, IoConfig, Overrides};
use crate::node::{Node, StartError, StartOptions};
use crate::reload::{Source, read_file};
use crate::signals::Signals;
use clap::Args;
use estafette_cli::CliError;
use estafette_watchdog::{self as watchdog, ThreadKind};
use std::path::{Path, PathBuf};
use tokio::runtime::Runtime;

/// Runs a node. An empty data directory is initialized, and a link that creates the first
/// operator is printed. With --demo or --ready-file, the operator `admin` is created instead, and its
/// password is printed. SIGHUP reloads the settings and the certificates.
#[derive(Args, Clone, Debug)]
pub(super) struct ServeArguments {
    /// The settings file; without it, all settings have their defaults
    #[arg(long)]
    config: Option<PathBuf>,
    /// Create a demo domain; by default, listen on loopback only and deliver no mail to MX hosts
    #[arg(long)]
    demo: bool,
    /// The number of accounts in the demo domain
    #[arg(long, default_value_t = 3, requires = "demo")]
    demo_accounts: usize,
    /// Add this number to every port that has its default value
    #[arg(long, default_value_t = 0)]
    port_offset: u16,
    /// The I/O driver for sessions; overrides the setting `node.io`
    #[arg(long, value_enum)]
    io: Option<IoConfig>,
    /// Write a JSON object to this file once all listeners accept connections
    #[arg(long)]
    ready_file: Option<PathBuf>,
}

impl ServeArguments {
    pub(super) fn run(self, data: &Path) -> Result<(), CommandError> {
        let overrides = Overrides { io: self.io, port_offset: self.port_offset, is_demo: self.demo };
        let file = read_file(self.config.as_deref())?;
        let config = overrides.config(&file)?;
        let log = crate::logging::start(&config)?;
        if let Some(path) = &self.ready_file {
            // A file from an earlier run must not signal readiness.
            let _ = std::fs::remove_file(path);
        }
        let source = Source { path: self.config, file, overrides };
        let options = StartOptions {
            source,
            log,
            data: data.to_owned(),
            demo_accounts: self.demo.then_some(self.demo_accounts),
            ready_file: self.ready_file.clone(),
        };
        let runtimes = Runtimes::start(config.node.threads())
            .map_err(|source| CliError::File { path: data.to_owned(), source })?;
        Ok(runtimes.services.block_on(serve(config, options))?)
    }
}

/// The runtimes of a node, under the watchdog. Sessions have threads of their own.
struct Runtimes {
    /// Is dropped first, because its blocking threads may wait for Raft.
    services: Runtime,
    _raft: Runtime,
}

impl Runtimes {
    fn start(session_threads: usize) -> std::io::Result<Runtimes> {
        // The tasks of a runtime wake each other constantly, which costs less on few threads.
        let workers = session_threads.div_ceil(2);
        let services = watchdog::runtime(ThreadKind::Runtime, workers)?;
        let raft = watchdog::runtime(ThreadKind::Raft, workers)?;
        let threads = estafette_raft::Threads {
            runtime: raft.handle().clone(),
            on_poll: || watchdog::begin_run("raft"),
            on_step_aside: watchdog::step_aside,
        };
        threads.dedicate();
        watchdog::start(vec![services.handle().clone(), raft.handle().clone()])?;
        Ok(Runtimes { services, _raft: raft })
    }
}

async fn serve(config: Config, options: StartOptions) -> Result<(), StartError> {
    let mut signals = Signals::new().map_err(StartError::Signals)?;
    let (node, ready) = tokio::select! {
        started = Node::start(config, &options) => started?,
        _ = signals.stop() => {
            tracing::info!("shutdown requested during startup");
            return Ok(());
        }
    };
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| StartError::File { path, source }
    };
    ready.print(&options.data).map_err(failed(&options.data))?;
    if let Some(path) = &options.ready_file {
        ready.write(path).map_err(failed(path))?;
    }
    if let Some(awaited) = node.awaited_cluster() {
        tracing::warn!("this node serves no mail, and waits for {awaited}");
    }
    tracing::info!("server ready");
    crate::systemd::notify("READY=1\nSTATUS=Serving");
    node.run(signals).await
}
