//! Starts, signals and stops a real server as a child process.

use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::load::{MailEndpoints, Target};
use crate::reader::{Login, MailEndpoint};
use crate::wire::ANSWER_WAIT;
use rustix::process::{Pid, Signal, kill_process};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Write;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

/// Timeout for a node to become ready.
const START_WAIT: Duration = Duration::from_secs(90);
/// Timeout for a node to exit after SIGTERM.
const END_WAIT: Duration = Duration::from_secs(60);
/// The polling interval.
const LOOK_PAUSE: Duration = Duration::from_millis(5);
/// The length of the log excerpt in a finding.
const LOG_BYTES: usize = 3000;
/// The listeners, with the ports that they use in a network namespace.
const LISTENERS: [(&str, u16); 11] = [
    ("smtp", 25),
    ("submission", 587),
    ("submissions", 465),
    ("lmtp", 24),
    ("imap", 143),
    ("imaps", 993),
    ("pop3", 110),
    ("pop3s", 995),
    ("managesieve", 4190),
    ("http", 80),
    ("https", 443),
];

/// The network environment of a node.
#[derive(Clone, Debug)]
pub(crate) enum Home {
    /// On this machine, on free ports.
    Loopback,
    /// In a network namespace, with an address and the usual ports.
    Namespace { file: PathBuf, address: Ipv4Addr },
}

impl Home {
    fn listener(&self, port: u16) -> String {
        match self {
            Home::Loopback => "127.0.0.1:0".to_owned(),
            Home::Namespace { address, .. } => format!("{address}:{port}"),
        }
    }

    /// Builds a command that runs in this environment.
    pub(crate) fn command(&self, program: &Path) -> Command {
        match self {
            Home::Loopback => Command::new(program),
            Home::Namespace { file, .. } => {
                let mut within = OsString::from("--net=");
                within.push(file);
                let mut command = Command::new("nsenter");
                // `nsenter` execs the program, so signals reach the program directly.
                command.arg(within).arg("--").arg(program);
                command
            }
        }
    }
}

/// Returns the address and standard port of a cluster node's service.
pub(crate) fn endpoint(address: Ipv4Addr, service: &str) -> String {
    let port = LISTENERS.iter().find(|(name, _)| *name == service).map_or(0, |(_, port)| *port);
    format!("{address}:{port}")
}

/// Returns the addresses of a cluster node's mail services.
pub(crate) fn endpoints(address: Ipv4Addr) -> MailEndpoints {
    let at = |service| endpoint(address, service);
    MailEndpoints {
        smtp: at("smtp"),
        submission: at("submission"),
        lmtp: at("lmtp"),
        pop3: at("pop3"),
        imap: at("imap"),
        http: at("http"),
    }
}

/// How a node is to be started.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) program: PathBuf,
    pub(crate) data: PathBuf,
    /// The directory for the configuration, ready file and log, which are named after `name`.
    pub(crate) folder: PathBuf,
    pub(crate) name: String,
    pub(crate) home: Home,
    /// The number of demo accounts. 0 disables the demo domain.
    pub(crate) accounts: usize,
    /// Settings by section.
    pub(crate) settings: BTreeMap<&'static str, Vec<String>>,
    pub(crate) environment: Vec<(String, PathBuf)>,
}

/// The part of the ready file that is used.
#[derive(Debug, Deserialize)]
struct Ready {
    listeners: BTreeMap<String, String>,
    demo: Option<Demo>,
}

#[derive(Debug, Deserialize)]
struct Demo {
    accounts: Vec<Account>,
}

#[derive(Debug, Deserialize)]
struct Account {
    username: String,
    address: String,
    password: String,
}

/// A process that was started. It is killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Process {
    child: Child,
    log: PathBuf,
    begin: Instant,
}

/// A node that serves.
#[derive(Debug)]
pub(crate) struct Node {
    process: Process,
    ready: Ready,
    pub(crate) start_time: Duration,
}

/// The outcome of a start.
#[derive(Debug)]
pub(crate) enum Started {
    Serving(Node),
    /// The process exited before it was ready. Holds the end of its log.
    Ended(String),
    /// The process timed out before it was ready. Holds the end of its log.
    Neither(String),
}

impl Plan {
    pub(crate) fn file(&self, kind: &str) -> PathBuf {
        self.folder.join(format!("{}.{kind}", self.name))
    }

    fn config(&self) -> String {
        // The fault `cold-crash` follows the steps of a move in the log.
        let mut text = String::from("[log]\nfilter = \"info,estafette_cold_tier=debug\"\n[listen]\n");
        for (name, port) in LISTENERS {
            let _ = writeln!(text, "{name} = [\"{}\"]", self.home.listener(port));
        }
        // Use several shards regardless of the number of CPUs.
        text.push_str("[node]\nshards = 4\n");
        // No mail may leave for the internet.
        text.push_str("[delivery]\ndirect = false\n");
        // Use cheap password hashes, because logins are frequent and not under test.
        text.push_str("[login]\nallow_plaintext = true\nargon2_memory = \"64KiB\"\nargon2_passes = 1\n");
        text.push_str("failures_per_address = 1000000\nfailure_delay = \"10ms\"\n");
        // A few accounts send all the mail.
        text.push_str("[limits]\nenabled = false\n");
        for (section, lines) in &self.settings {
            let _ = writeln!(text, "[{section}]\n{}", lines.join("\n"));
        }
        text
    }

    /// Writes the configuration.
    pub(crate) fn configure(&self) -> Result<PathBuf, ChaosError> {
        let config = self.file("toml");
        std::fs::write(&config, self.config()).map_err(ChaosError::file(&config))?;
        Ok(config)
    }

    /// Starts the process without waiting for it to serve.
    pub(crate) fn spawn(&self) -> Result<Process, ChaosError> {
        let config = self.configure()?;
        let log = self.file("log");
        let output = std::fs::File::create(&log).map_err(ChaosError::file(&log))?;
        let also = output.try_clone().map_err(ChaosError::file(&log))?;
        let _ = std::fs::remove_file(self.file("ready"));
        let mut command = self.home.command(&self.program);
        command.arg("serve").arg("--data").arg(&self.data).arg("--config").arg(&config);
        if self.accounts > 0 {
            command.args(["--demo", "--demo-accounts", &self.accounts.to_string()]);
        }
        let child = command
            .arg("--ready-file")
            .arg(self.file("ready"))
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(also)
            .spawn();
        let program = || self.program.display().to_string();
        let child = child.map_err(|source| ChaosError::Program { program: program(), source })?;
        Ok(Process { child, log, begin: Instant::now() })
    }

    /// Starts a node and waits until it serves.
    pub(crate) async fn start(&self) -> Result<Started, ChaosError> {
        self.serving(self.spawn()?).await
    }

    /// Waits until a process that was just started by this plan serves.
    pub(crate) async fn serving(&self, mut process: Process) -> Result<Started, ChaosError> {
        let file = self.file("ready");
        while !file.exists() {
            if process.ended().is_some() {
                return Ok(Started::Ended(process.log()));
            }
            if process.begin.elapsed() > START_WAIT {
                return Ok(Started::Neither(process.log()));
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
        let text = std::fs::read(&file).map_err(ChaosError::file(&file))?;
        let ready = serde_json::from_slice(&text).map_err(ChaosError::Ready)?;
        let start_time = process.begin.elapsed();
        Ok(Started::Serving(Node { process, ready, start_time }))
    }
}

impl Started {
    /// Returns the node, or a finding if it did not start.
    pub(crate) fn serving(self, after: &'static str) -> Result<Node, Stop> {
        match self {
            Started::Serving(node) => Ok(node),
            Started::Ended(log) => Err(Finding::NoStart { after, log }.into()),
            Started::Neither(log) => {
                Err(Finding::SlowStart { after, seconds: START_WAIT.as_secs(), log }.into())
            }
        }
    }
}

impl Process {
    /// Returns the exit status if the process has exited.
    pub(crate) fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        // Ignore errors, because the process may have exited.
        if let Some(pid) = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw) {
            let _ = kill_process(pid, signal);
        }
    }

    /// Sends SIGKILL and waits for the exit.
    pub(crate) fn kill(&mut self) {
        if self.ended().is_none() {
            self.signal(Signal::KILL);
            let _ = self.child.wait();
        }
    }

    /// Waits for the exit after SIGTERM.
    pub(crate) async fn wait(&mut self) -> Result<ExitStatus, Stop> {
        let begin = Instant::now();
        loop {
            if let Some(status) = self.ended() {
                return Ok(status);
            }
            if begin.elapsed() > END_WAIT {
                return Err(Finding::SlowEnd { seconds: END_WAIT.as_secs() }.into());
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }

    /// Sends SIGTERM and requires a clean exit.
    pub(crate) async fn stop(&mut self) -> Result<(), Stop> {
        self.signal(Signal::TERM);
        let status = self.wait().await?;
        if status.success() {
            return Ok(());
        }
        Err(Finding::BadEnd { status: status.to_string(), log: self.log() }.into())
    }

    /// Returns a finding if the process has exited unexpectedly.
    pub(crate) fn alive(&mut self) -> Result<(), Stop> {
        match self.ended() {
            None => Ok(()),
            Some(status) => Err(Finding::Ended { status: status.to_string(), log: self.log() }.into()),
        }
    }

    /// Returns the end of the log.
    pub(crate) fn log(&self) -> String {
        tail(&self.log)
    }

    /// Whether the lowercased log contains any of these strings.
    pub(crate) fn log_says(&self, words: &[&str]) -> bool {
        let text = std::fs::read(&self.log).unwrap_or_default();
        let text = String::from_utf8_lossy(&text).to_lowercase();
        words.iter().any(|word| text.contains(word))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Node {
    pub(crate) fn kill(mut self) {
        self.process.kill();
    }

    pub(crate) fn pause(&self) {
        self.process.signal(Signal::STOP);
    }

    pub(crate) fn go_on(&self) {
        self.process.signal(Signal::CONT);
    }

    pub(crate) fn terminate(&self) {
        self.process.signal(Signal::TERM);
    }

    /// Waits for the exit after [`Node::terminate`].
    pub(crate) async fn wait(mut self) -> Result<ExitStatus, Stop> {
        self.process.wait().await
    }

    /// Sends SIGTERM and requires a clean exit.
    pub(crate) async fn stop(mut self) -> Result<(), Stop> {
        self.process.stop().await
    }

    /// Returns a finding if the process has exited unexpectedly.
    pub(crate) fn alive(&mut self) -> Result<(), Stop> {
        self.process.alive()
    }

    /// Returns the process and discards the data of the ready file.
    pub(crate) fn into_process(self) -> Process {
        self.process
    }

    pub(crate) fn log(&self) -> String {
        self.process.log()
    }

    pub(crate) fn log_says(&self, words: &[&str]) -> bool {
        self.process.log_says(words)
    }

    pub(crate) fn listener(&self, name: &'static str) -> Result<String, ChaosError> {
        self.ready.listeners.get(name).cloned().ok_or(ChaosError::NoListener(name))
    }

    /// Returns the address for reading mail: IMAP if available, otherwise POP3.
    pub(crate) fn endpoint(&self) -> Result<MailEndpoint, ChaosError> {
        match self.listener("imap") {
            Ok(address) => Ok(MailEndpoint::Imap(address)),
            Err(_) => self.listener("pop3").map(MailEndpoint::Pop3),
        }
    }

    pub(crate) fn logins(&self) -> Vec<Login> {
        let accounts = self.ready.demo.iter().flat_map(|demo| &demo.accounts);
        let login = |account: &Account| Login {
            username: account.username.clone(),
            password: account.password.clone(),
        };
        accounts.map(login).collect()
    }

    /// Returns the addresses and accounts for the load.
    pub(crate) fn target(&self, next_id: &Arc<AtomicU64>) -> Result<Target, ChaosError> {
        let recipients: Arc<[String]> = self.addresses().into();
        if recipients.is_empty() {
            return Err(ChaosError::NoAccounts);
        }
        Ok(Target {
            endpoints: Arc::new([MailEndpoints {
                smtp: self.listener("smtp")?,
                submission: self.listener("submission")?,
                lmtp: self.listener("lmtp")?,
                pop3: self.listener("pop3")?,
                // The IMAP listener is optional.
                imap: self.listener("imap").unwrap_or_default(),
                http: self.listener("http").unwrap_or_default(),
            }]),
            patience: ANSWER_WAIT,
            logins: self.logins().into(),
            recipients,
            next_id: Arc::clone(next_id),
            outbound: None,
        })
    }

    /// Returns the addresses of the demo accounts.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let accounts = self.ready.demo.iter().flat_map(|demo| &demo.accounts);
        accounts.map(|account| account.address.clone()).collect()
    }
}

/// The end of a log.
fn tail(log: &Path) -> String {
    let text = std::fs::read(log).unwrap_or_default();
    let from = text.len().saturating_sub(LOG_BYTES);
    String::from_utf8_lossy(text.get(from..).unwrap_or_default()).into_owned()
}
