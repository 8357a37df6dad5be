//! Measures what the newest 50 conversations cost over JMAP in a small and in a large mailbox.
//!
//! Both servers run at the same time and are asked in turn, so other load affects both alike. The
//! rows that a request reads do not depend on that load.

use super::curve::median;
use super::search::{fill, login};
use crate::error::BenchError;
use crate::lists::Client;
use crate::report::text;
use crate::servers::{Estafette, Server};
use clap::Args;
use serde_json::{Value, json};
use std::io::Write;
use std::path::PathBuf;
use std::time::Instant;

/// The conversations on a page.
const PAGE_THREADS: usize = 50;

/// Compare the JMAP listing of the newest conversations in a small and a large mailbox.
#[derive(Args, Clone, Debug)]
pub(crate) struct Jmap {
    /// Path of the `estafette` executable.
    #[arg(long)]
    program: PathBuf,
    /// Empty working directory.
    #[arg(long)]
    folder: PathBuf,
    /// Number of messages in the small mailbox, four in each conversation.
    #[arg(long, default_value_t = 1_000)]
    small: usize,
    /// Number of messages in the large mailbox.
    #[arg(long, default_value_t = 1_000_000)]
    large: usize,
    /// Number of measured requests of each kind. The median is reported.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    requests: u64,
}

impl Jmap {
    /// Runs it and prints a table of the median times and of the rows read.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        let small = self.start("small", self.small).await?;
        let large = self.start("large", self.large).await?;
        let mut subjects = [Subject::new(small)?, Subject::new(large)?];
        let mut table = text::table(&["request", "messages", "ms", "rows read"], 1..4);
        for (name, has_emails) in [("Email/query", false), ("with Email/get and Thread/get", true)] {
            let mut results = Vec::new();
            for subject in &mut subjects {
                // The first request fills the caches.
                subject.list(has_emails)?;
                results.push((subject.rows_read()?, Vec::new()));
            }
            for _ in 0..self.requests {
                for (subject, (_, times)) in subjects.iter_mut().zip(&mut results) {
                    let began = Instant::now();
                    subject.list(has_emails)?;
                    times.push(began.elapsed());
                }
            }
            for ((subject, messages), (before, times)) in
                subjects.iter().zip([self.small, self.large]).zip(results)
            {
                let rows = subject.rows_read()?.saturating_sub(before) / self.requests;
                table.add_row([
                    name.to_owned(),
                    messages.to_string(),
                    format!("{:.2}", median(times)),
                    rows.to_string(),
                ]);
            }
        }
        Ok(writeln!(std::io::stdout(), "{table}")?)
    }

    /// Starts a server and fills its inbox. Returns it with the path of its control socket.
    async fn start(&self, name: &str, messages: usize) -> Result<(Estafette, PathBuf), BenchError> {
        let folder = self.folder.join(name);
        std::fs::create_dir_all(&folder)?;
        let server = Estafette::start(&self.program, &folder, 1, "auto", "")?;
        fill(&mut login(&server).await?, &[], messages).await?;
        Ok((server, folder.join("data/control.sock")))
    }
}

struct Subject {
    _server: Estafette,
    socket: PathBuf,
    client: Client,
    account: Value,
    inbox: Value,
}

fn member(value: &Value, pointer: &str) -> Result<Value, BenchError> {
    let missing =
        || BenchError::Answer { sent: format!("a request for {pointer}"), answer: value.to_string() };
    value.pointer(pointer).cloned().ok_or_else(missing)
}

/// Makes method calls, and returns their responses.
fn call(client: &mut Client, calls: &[Value]) -> Result<Value, BenchError> {
    let using = ["urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"];
    let body =
        client.send("POST", "/jmap/api", &json!({"using": using, "methodCalls": calls}).to_string())?;
    Ok(serde_json::from_slice(&body)?)
}

impl Subject {
    fn new((server, socket): (Estafette, PathBuf)) -> Result<Subject, BenchError> {
        let mut client = Client::network(&server, &server.logins().into_iter().next().unwrap_or_default());
        let session = serde_json::from_slice(&client.send("GET", "/.well-known/jmap", "")?)?;
        let account = member(&session, "/primaryAccounts/urn:ietf:params:jmap:mail")?;
        let query = json!(["Mailbox/query", {"accountId": account, "filter": {"role": "inbox"}}, "0"]);
        let inbox = member(&call(&mut client, &[query])?, "/methodResponses/0/1/ids/0")?;
        Ok(Subject { _server: server, socket, client, account, inbox })
    }

    /// Requests the first page of the inbox, and requires that it is full.
    fn list(&mut self, has_emails: bool) -> Result<(), BenchError> {
        let account = &self.account;
        let mut calls = vec![json!(["Email/query", {
            "accountId": account, "filter": {"inMailbox": self.inbox}, "collapseThreads": true,
            "sort": [{"property": "receivedAt", "isAscending": false}],
            "limit": PAGE_THREADS, "calculateTotal": true,
        }, "0"])];
        let mut last = format!("/methodResponses/0/1/ids/{}", PAGE_THREADS - 1);
        if has_emails {
            let emails = json!({"resultOf": "0", "name": "Email/query", "path": "/ids"});
            let threads = json!({"resultOf": "1", "name": "Email/get", "path": "/list/*/threadId"});
            let properties =
                ["threadId", "keywords", "from", "subject", "receivedAt", "hasAttachment", "preview"];
            calls.push(
                json!(["Email/get", {"accountId": account, "#ids": emails, "properties": properties}, "1"]),
            );
            calls.push(json!(["Thread/get", {"accountId": account, "#ids": threads}, "2"]));
            last = format!("/methodResponses/2/1/list/{}", PAGE_THREADS - 1);
        }
        member(&call(&mut self.client, &calls)?, &last).map(drop)
    }

    /// The rows that all JMAP calls have read so far.
    fn rows_read(&self) -> Result<u64, BenchError> {
        let metrics = Client::local(&self.socket).send("GET", "/metrics", "")?;
        let rows = |line: &str| {
            line.strip_prefix("estafette_jmap_rows_read_total")?.rsplit_once(' ')?.1.parse::<u64>().ok()
        };
        Ok(String::from_utf8_lossy(&metrics).lines().filter_map(rows).sum())
    }
}
