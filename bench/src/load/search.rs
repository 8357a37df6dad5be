//! Compares SEARCH, SORT and THREAD in one large mailbox, and measures what the search index costs.
//!
//! All servers hold the same messages, run at the same time and are asked in turn. The first run of
//! a command is reported apart, because it fills the caches and builds Dovecot's full-text index.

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
use estafette_storage::{Family, Settings, Store};
use indicatif::ProgressBar;
use serde_json::Value;
use std::collections::HashSet;
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The messages in one APPEND command (RFC 3502). Estafette accepts no more.
const APPEND_MESSAGES: usize = 100;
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
    /// The words to find in bodies, one at a time.
    #[arg(long, value_delimiter = ',', default_value = WORD)]
    words: Vec<String>,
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

    /// The data directory of the server that has an index.
    fn data(&self, purpose: &str) -> PathBuf {
        self.folder.join(format!("{purpose}-{}/data", Kind::Estafette.name()))
    }

    async fn commands(&self) -> Result<(), BenchError> {
        let letters = self.corpus.as_deref().map(corpus::read).transpose()?.unwrap_or_default();
        let mut subjects = Vec::new();
        let mut mail_bytes = 0;
        for kind in std::iter::once(Kind::Estafette).chain(self.servers.iter().copied()) {
            let server = self.start(kind, "search", 1)?;
            mail_bytes = fill(&mut login(&*server).await?, &letters, self.messages).await?;
            subjects.push((kind, server));
        }
        let index_bytes = self.wait_for_index("search").await?;
        let header = ["command", "server", "messages", "first ms", "ms", "times Estafette's", "result"];
        let mut table = text::table(&header, 2..6);
        for command in self.command_list() {
            for row in self.measure(&command, &subjects).await? {
                table.add_row(row);
            }
        }
        writeln!(std::io::stdout(), "{table}\nmail: {} messages, {mail_bytes} bytes", self.messages)?;
        drop(subjects);
        let store = Store::open(&self.data("search").join("store"), Settings::default());
        let compacted =
            store.and_then(|store| store.compact(Family::Search)).map_err(std::io::Error::other)?;
        for (state, bytes) in [("before compression", index_bytes), ("on disk, compacted", compacted)] {
            let percent = 100.0 * bytes as f64 / mail_bytes as f64;
            writeln!(std::io::stdout(), "index {state}: {bytes} bytes, {percent:.1} % of the mail")?;
        }
        Ok(())
    }

    /// Runs a command on all servers, and returns their rows of the table. Estafette comes first.
    async fn measure(
        &self,
        command: &str,
        subjects: &[(Kind, Box<dyn Server>)],
    ) -> Result<Vec<[String; 7]>, BenchError> {
        let mut results = Vec::new();
        for (kind, server) in subjects {
            let mut imap = select(&**server).await?;
            let began = Instant::now();
            let response = response_to(&mut imap, command).await?;
            results.push((kind, response, began.elapsed(), Vec::new()));
        }
        // New sessions, because one that has waited for a slow first run may have timed out.
        let mut sessions = Vec::new();
        for (_, server) in subjects {
            let mut imap = select(&**server).await?;
            imap.imap(command).await?;
            sessions.push(imap);
        }
        for _ in 0..self.rounds {
            for (imap, (_, _, _, times)) in sessions.iter_mut().zip(&mut results) {
                let began = Instant::now();
                imap.imap(command).await?;
                times.push(began.elapsed());
            }
        }
        let mut own = None;
        let mut rows = Vec::new();
        for (kind, response, first, times) in results {
            let ms = median(times);
            let (own_ms, own_response) = own.get_or_insert_with(|| (ms, response.clone()));
            let [first, ms, ratio] =
                [first.as_secs_f64() * 1000.0, ms, ms / *own_ms].map(|figure| format!("{figure:.2}"));
            let found = uids(&response).len().to_string();
            let result = difference(own_response, &response);
            rows.push([command.to_owned(), kind.name().to_owned(), found, first, ms, ratio, result]);
        }
        Ok(rows)
    }

    fn command_list(&self) -> Vec<String> {
        let texts = || self.words.iter().map(String::as_str).chain([self.phrase.as_str(), "qwzxjvk"]);
        let keys = ["BODY", "TEXT"].into_iter().flat_map(|key| texts().map(move |text| (key, text)));
        let keys = keys.chain([("SUBJECT", self.subject.as_str()), ("FROM", self.from.as_str())]);
        let orders = ["UID SORT (DATE) UTF-8 ALL", "UID THREAD REFERENCES UTF-8 ALL"];
        keys.map(|(key, text)| format!("UID SEARCH {key} \"{text}\""))
            .chain(orders.map(str::to_owned))
            .collect()
    }

    /// Waits until Estafette has nothing left to index, and returns the size of its index in bytes.
    async fn wait_for_index(&self, purpose: &str) -> Result<u64, BenchError> {
        let data = self.data(purpose);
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
            let mut backlog = Duration::ZERO;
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
                let began = Instant::now();
                self.wait_for_index("delivery").await?;
                backlog = backlog.max(began.elapsed());
            }
            let [with, without] = rates;
            let cost = 100.0 * (1.0 - with / without);
            let line = format!("{with:.0} with the index, {without:.0} without; it costs {cost:.0} %");
            let backlog = format!("the indexer needed {:.0} s more", backlog.as_secs_f64());
            writeln!(std::io::stdout(), "deliveries per second: {line}; {backlog}")?;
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
    let bar = ProgressBar::new(messages as u64);
    let mut bytes = 0;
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

async fn select(server: &dyn Server) -> Result<Connection, BenchError> {
    let mut imap = login(server).await?;
    imap.select().await?;
    Ok(imap)
}

/// Runs a command, and returns the line with its result.
async fn response_to(imap: &mut Connection, command: &str) -> Result<String, BenchError> {
    imap.send(format!("a {command}\r\n").as_bytes()).await?;
    loop {
        imap.read_line().await?;
        let line = imap.line();
        if line.starts_with(b"a ") {
            return Err(imap.unexpected());
        }
        if [&b"* SEARCH"[..], b"* SORT", b"* THREAD"].iter().any(|name| line.starts_with(name)) {
            let response = String::from_utf8_lossy(line.trim_ascii_end()).into_owned();
            return imap.imap_done().await.map(|()| response);
        }
    }
}

fn uids(response: &str) -> HashSet<&str> {
    response.split(|c: char| !c.is_ascii_digit()).filter(|uid| !uid.is_empty()).collect()
}

/// Says how the response of another server differs from Estafette's.
fn difference(own: &str, other: &str) -> String {
    let own_uids = uids(own);
    let other_uids = uids(other);
    match (own_uids.difference(&other_uids).count(), other_uids.difference(&own_uids).count()) {
        _ if own == other => "same".to_owned(),
        (0, 0) => "other order".to_owned(),
        (lacking, further) => format!("lacks {lacking}, adds {further}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_are_compared_by_their_messages_and_their_order() {
        assert_eq!(difference("* SORT 1 2", "* SORT 1 2"), "same");
        assert_eq!(difference("* THREAD (1 2)", "* THREAD (1)(2)"), "other order");
        assert_eq!(difference("* SEARCH 1 2 3", "* SEARCH 3 12"), "lacks 2, adds 1");
    }
}
