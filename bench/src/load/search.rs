//! Compares SEARCH, SORT and THREAD in one large mailbox, and measures what the search index costs.
//!
//! All servers hold the same messages, run at the same time and are asked in turn. The first run of
//! a command is not measured, because it fills Dovecot's caches and builds its full-text index.

use super::connection::Connection;
use super::curve::median;
use super::greeting::Login;
use super::ingest::{Ingest, Mail, Protocol};
use super::run::Span;
use super::search_mail::{self, AUTHOR, PHRASE, SUBJECT, WORD};
use super::target::Target;
use crate::corpus;
use crate::error::BenchError;
use crate::process::Meter;
use crate::report::text;
use crate::servers::{Kind, Server};
use clap::Args;
use indicatif::ProgressBar;
use serde_json::Value;
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The messages in one APPEND command (RFC 3502).
const APPEND_MESSAGES: usize = 200;
/// The accounts, sessions and rounds of the delivery load.
const DELIVERY_ACCOUNTS: usize = 20;
const DELIVERY_SESSIONS: usize = 20;
const DELIVERY_ROUNDS: usize = 3;
/// The longest wait for Estafette's indexer, in seconds.
const INDEXING_SECONDS_MAX: u64 = 3600;

/// Compare SEARCH, SORT and THREAD in one large mailbox with Dovecot.
#[derive(Args, Clone, Debug)]
pub(crate) struct Search {
    /// Path of the `estafette` executable.
    #[arg(long)]
    program: PathBuf,
    /// Empty working directory.
    #[arg(long)]
    folder: PathBuf,
    /// Use the messages of this corpus instead of generated ones. The layout is the same as for
    /// `filter`.
    #[arg(long)]
    corpus: Option<PathBuf>,
    /// Number of messages in the mailbox.
    #[arg(long, default_value_t = 24_000)]
    messages: usize,
    /// Servers to compare with Estafette.
    #[arg(long, value_enum, value_delimiter = ',', default_values = ["estafette-unindexed", "dovecot-mdbox"])]
    servers: Vec<Kind>,
    /// Number of measured runs of each command. The median is reported.
    #[arg(long, default_value_t = 7)]
    rounds: usize,
    /// The word to find in bodies.
    #[arg(long, default_value = WORD)]
    word: String,
    /// The phrase to find in bodies.
    #[arg(long, default_value = PHRASE)]
    phrase: String,
    /// The text to find in subjects.
    #[arg(long, default_value = SUBJECT)]
    subject: String,
    /// The text to find in From.
    #[arg(long, default_value = AUTHOR)]
    from: String,
    /// Duration of each round of deliveries with and without the index, in seconds. 0 omits them.
    #[arg(long, default_value_t = 10.0)]
    delivery_seconds: f64,
}

impl Search {
    /// Runs it and prints the results.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        self.commands().await?;
        if self.delivery_seconds > 0.0 { self.deliveries().await } else { Ok(()) }
    }

    fn start(&self, kind: Kind, purpose: &str, accounts: usize) -> Result<Box<dyn Server>, BenchError> {
        let folder = self.folder.join(format!("{purpose}-{}", kind.name()));
        std::fs::create_dir_all(&folder)?;
        kind.start(&self.program, &folder, accounts)
    }

    async fn commands(&self) -> Result<(), BenchError> {
        let letters = self.corpus.as_deref().map(corpus::read).transpose()?.unwrap_or_default();
        let (mut subjects, mut mail_bytes) = (Vec::new(), 0);
        for kind in std::iter::once(Kind::Estafette).chain(self.servers.iter().copied()) {
            let server = self.start(kind, "search", 1)?;
            mail_bytes = fill(&mut login(&*server).await?, &letters, self.messages).await?;
            subjects.push((kind, server));
        }
        let index_bytes = self.wait_for_index("search").await?;
        let mut table = text::table(&["command", "server", "messages", "ms", "times Estafette's"], 2..5);
        for command in self.command_list() {
            let mut results = Vec::new();
            for (kind, server) in &subjects {
                // A new session, because one that waits for a slow server would time out.
                let mut imap = login(&**server).await?;
                imap.select().await?;
                let found = count_results(&mut imap, &command).await?;
                results.push((kind, imap, found, Vec::new()));
            }
            for _ in 0..self.rounds {
                for (_, imap, _, times) in &mut results {
                    let began = Instant::now();
                    imap.imap(&command).await?;
                    times.push(began.elapsed());
                }
            }
            let mut own = None;
            for (kind, _, found, times) in results {
                let ms = median(times);
                let [ms, ratio] = [ms, ms / *own.get_or_insert(ms)].map(|figure| format!("{figure:.2}"));
                table.add_row([command.clone(), kind.name().to_owned(), found.to_string(), ms, ratio]);
            }
        }
        let percent = 100.0 * index_bytes as f64 / mail_bytes as f64;
        let size = format!("index before compression: {index_bytes} bytes, {percent:.1} % of the mail");
        Ok(writeln!(std::io::stdout(), "{table}\n{size}")?)
    }

    fn command_list(&self) -> Vec<String> {
        let texts = [self.word.as_str(), self.phrase.as_str(), "qwzxjvk"];
        let keys = ["BODY", "TEXT"].into_iter().flat_map(|key| texts.map(|text| (key, text)));
        let keys = keys.chain([("SUBJECT", self.subject.as_str()), ("FROM", self.from.as_str())]);
        let orders = ["UID SORT (DATE) UTF-8 ALL", "UID THREAD REFERENCES UTF-8 ALL"];
        keys.map(|(key, text)| format!("UID SEARCH {key} \"{text}\""))
            .chain(orders.map(str::to_owned))
            .collect()
    }

    /// Waits until Estafette has nothing left to index, and returns the size of its index in bytes.
    async fn wait_for_index(&self, purpose: &str) -> Result<u64, BenchError> {
        let data = self.folder.join(format!("{purpose}-{}/data", Kind::Estafette.name()));
        for _ in 0..INDEXING_SECONDS_MAX {
            let mut command = tokio::process::Command::new(&self.program);
            let output =
                command.args(["search-index", "status", "--json", "--data"]).arg(&data).output().await?;
            let status: Value = serde_json::from_slice(&output.stdout)?;
            let number = |name: &str| status.get(name).and_then(Value::as_u64);
            if let (Some(0), Some(bytes)) = (number("pending_accounts"), number("bytes")) {
                return Ok(bytes);
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        Err(BenchError::Slow(INDEXING_SECONDS_MAX))
    }

    async fn deliveries(&self) -> Result<(), BenchError> {
        let start = |kind| self.start(kind, "delivery", DELIVERY_ACCOUNTS);
        let servers = [start(Kind::Estafette)?, start(Kind::EstafetteUnindexed)?];
        for _ in 0..DELIVERY_ROUNDS {
            let mut rates = [0.0; 2];
            for (server, rate) in servers.iter().zip(&mut rates) {
                let mail = Mail {
                    protocol: Protocol::Lmtp,
                    target: Target::plain(server.services().lmtp.as_deref().unwrap_or_default()),
                    recipients: server.recipients(),
                    size: 4096,
                    span: Span::seconds(self.delivery_seconds),
                    meter: Meter::default(),
                };
                let load = Ingest { corpus: self.corpus.clone(), ..Ingest::of(mail, DELIVERY_SESSIONS) };
                *rate = load.run().await?.per_second;
                // A backlog must not slow the other server down.
                self.wait_for_index("delivery").await?;
            }
            let [with, without] = rates;
            let cost = 100.0 * (1.0 - with / without);
            let line = format!("{with:.0} with the index, {without:.0} without; it costs {cost:.0} %");
            writeln!(std::io::stdout(), "deliveries per second: {line}")?;
        }
        Ok(())
    }
}

/// Appends so many messages to the inbox, and returns their size in bytes.
pub(super) async fn fill(
    imap: &mut Connection,
    letters: &[corpus::Letter],
    messages: usize,
) -> Result<usize, BenchError> {
    let (bar, mut bytes) = (ProgressBar::new(messages as u64), 0);
    for first in (0..messages).step_by(APPEND_MESSAGES) {
        let command = imap.command();
        command.extend_from_slice(b"a APPEND INBOX");
        for number in first..messages.min(first + APPEND_MESSAGES) {
            let message = search_mail::message(letters, number);
            write!(command, " {{{}+}}\r\n", message.len())?;
            command.extend_from_slice(&message);
            bytes += message.len();
        }
        command.extend_from_slice(b"\r\n");
        imap.flush().await?;
        imap.imap_done().await?;
        bar.set_position(first as u64);
    }
    bar.finish_and_clear();
    Ok(bytes)
}

pub(super) async fn login(server: &dyn Server) -> Result<Connection, BenchError> {
    let address = server.services().imap.as_deref().unwrap_or_default();
    let mut imap = Target::plain(address).dialer(false)?.imap().await?;
    imap.imap_login(&Login::of(&server.logins(), 0)).await?;
    Ok(imap)
}

/// Runs a command, and returns the number of UIDs in its response.
async fn count_results(imap: &mut Connection, command: &str) -> Result<usize, BenchError> {
    imap.send(format!("a {command}\r\n").as_bytes()).await?;
    loop {
        imap.read_line().await?;
        let line = imap.line();
        if line.starts_with(b"a ") {
            return Err(imap.unexpected());
        }
        if [&b"* SEARCH"[..], b"* SORT", b"* THREAD"].iter().any(|name| line.starts_with(name)) {
            let count = line.split(|byte| !byte.is_ascii_digit()).filter(|uid| !uid.is_empty()).count();
            return imap.imap_done().await.map(|()| count);
        }
    }
}
