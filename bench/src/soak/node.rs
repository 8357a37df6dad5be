//! Runs the node of the soak test on free ports of loopback, and provides what its clients need.

use super::counts::SERVICES;
use crate::error::BenchError;
use clap::Args;
use serde::Deserialize;
use serde_json::Value;
use std::fmt::Write;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The longest that the node may take to start.
const START_MAX: Duration = Duration::from_secs(60);
/// The interval at which the ready file is looked for.
const LOOK_PAUSE: Duration = Duration::from_millis(20);
/// The filter and the sending limits would refuse the load before it reaches every state.
const SETTINGS: &str = "[filter]\nenabled = false\n[limits]\nenabled = false\n\
                        [login]\nallow_plaintext = true\n[log]\nfilter = \"warn\"\n";
/// The listeners besides [`SERVICES`].
const OTHER_LISTENERS: [&str; 3] = ["managesieve", "http", "https"];

/// Options for starting the server.
#[derive(Args, Clone, Debug)]
pub(crate) struct NodeOptions {
    /// Path of the `estafette` executable.
    #[arg(long, default_value = "estafette")]
    program: PathBuf,
    /// I/O backend of the server.
    #[arg(long, default_value = "auto")]
    io: String,
    /// Directory for the server's data; must not exist, and is removed afterwards.
    #[arg(long, default_value = "/tmp/estafette-soak")]
    folder: PathBuf,
}

/// An account as clients know it.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Account {
    pub(super) address: String,
    #[serde(rename = "username")]
    pub(super) user: String,
    pub(super) password: String,
}

/// A running node. Dropping it ends the process, and removes its directory.
pub(super) struct Node {
    child: Child,
    folder: PathBuf,
    /// The content of the ready file.
    ready: Value,
}

impl Node {
    /// Starts a node with `accounts` demo accounts and additional settings. Blocks until it serves.
    pub(super) fn start(options: &NodeOptions, accounts: usize, settings: &str) -> Result<Node, BenchError> {
        let folder = options.folder.clone();
        // Fail if the directory exists, so that only files of this run are removed.
        fs::create_dir(&folder)?;
        let config_file = folder.join("estafette.toml");
        let ready_file = folder.join("ready.json");
        let log_file = folder.join("log.txt");
        let mut config = format!("{settings}{SETTINGS}[listen]\n");
        for name in SERVICES.iter().chain(&OTHER_LISTENERS) {
            // Writing to a string cannot fail.
            let _ = writeln!(config, "{name} = [\"127.0.0.1:0\"]");
        }
        fs::write(&config_file, config)?;

        let mut command = Command::new(&options.program);
        command.args(["serve", "--io", &options.io, "--demo", "--demo-accounts", &accounts.to_string()]);
        command.arg("--data").arg(folder.join("data"));
        command.arg("--config").arg(&config_file);
        command.arg("--ready-file").arg(&ready_file);
        command.stdout(Stdio::null()).stderr(fs::File::create(&log_file)?);
        let mut node = Node { child: command.spawn()?, folder, ready: Value::Null };

        let began = Instant::now();
        while !ready_file.exists() {
            if node.child.try_wait()?.is_some() || began.elapsed() > START_MAX {
                return Err(BenchError::Start(fs::read_to_string(&log_file)?));
            }
            std::thread::sleep(LOOK_PAUSE);
        }
        node.ready = serde_json::from_slice(&fs::read(&ready_file)?)?;
        Ok(node)
    }

    /// Returns the ID of the process.
    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the I/O backend in use.
    pub(super) fn io(&self) -> String {
        self.ready.get("io").and_then(Value::as_str).unwrap_or("unknown").to_owned()
    }

    /// Returns the address on which a service listens.
    pub(super) fn address(&self, service: &'static str) -> Result<SocketAddr, BenchError> {
        let address = self.ready.pointer(&format!("/listeners/{service}")).and_then(Value::as_str);
        address.and_then(|address| address.parse().ok()).ok_or(BenchError::NoListener(service))
    }

    /// Returns the demo accounts.
    pub(super) fn accounts(&self) -> Result<Vec<Account>, BenchError> {
        let accounts = self.ready.pointer("/demo/accounts").cloned().unwrap_or_default();
        Ok(serde_json::from_value(accounts)?)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = fs::remove_dir_all(&self.folder);
    }
}
