//! Measures outgoing mail: a message is accepted, queued durably and relayed to `smtp-sink`.
//!
//! The time runs until the sink has the last message. Estafette takes mail on its submission port
//! after one login per session. Postfix takes it from `mynetworks`.

mod backlog;
mod sink;

pub(crate) use backlog::Backlog;

use crate::error::BenchError;
use crate::load::{Ingest, Mail, Protocol, Span, Target};
use crate::process::Meter;
use crate::report::{self, Figure, Figures, Goal, Head, Measurement, Report, Wanted};
use crate::servers::{Estafette, Postfix, Server};
use clap::Args;
use sink::Sink;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The rate and the messages per CPU second, as a multiple of Postfix's.
const TIMES_POSTFIX: f64 = 5.0;
const MESSAGE_BYTES: usize = 4096;
const SESSIONS: usize = 20;
/// Messages before the measurement, which start processes, open connections and create keys.
const WARM_UP: usize = 200;
const LIVE_DOMAIN: &str = "live.example";
const UNSIGNED: &str = "relay 4 KiB in 20 sessions";
const SIGNED: &str = "relay 4 KiB in 20 sessions, DKIM";

/// Relay messages to `smtp-sink` through Estafette, with and without DKIM, and through Postfix.
#[derive(Args, Clone, Debug)]
pub(crate) struct Relay {
    /// Path of the `estafette` executable.
    #[arg(long)]
    program: PathBuf,
    /// Empty working directory on the disk under test.
    #[arg(long)]
    folder: PathBuf,
    /// Number of rounds; each starts every server anew.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Number of messages for each server in a round.
    #[arg(long, default_value_t = 10_000)]
    messages: usize,
    /// Write the results to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
}

/// The measured configurations.
#[derive(Clone, Copy)]
enum Subject {
    Estafette { dkim: bool },
    Postfix,
}

impl Relay {
    /// Runs it and prints the tables.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        let mut report = Report::new(Head::read(&self.program, None));
        let subjects =
            [Subject::Estafette { dkim: false }, Subject::Postfix, Subject::Estafette { dkim: true }];
        for round in 0..self.rounds {
            for subject in subjects.iter().cycle().skip(round).take(subjects.len()) {
                let folder = self.folder.join("relay");
                std::fs::create_dir_all(&folder)?;
                let figures = self.measure(*subject, &folder).await?;
                std::fs::remove_dir_all(&folder)?;
                let (server, load) = match subject {
                    Subject::Estafette { dkim } => ("estafette", if *dkim { SIGNED } else { UNSIGNED }),
                    Subject::Postfix => ("postfix", UNSIGNED),
                };
                report.measurements.push(Measurement {
                    round,
                    server: server.into(),
                    load: load.into(),
                    figures,
                });
            }
        }
        report.rows = report::rows(&goals(), &report.measurements);
        if let Some(path) = &self.json {
            std::fs::write(path, serde_json::to_vec_pretty(&report)?)?;
        }
        report::text::print(&report)
    }

    async fn measure(&self, subject: Subject, folder: &Path) -> Result<Figures, BenchError> {
        let sink = Sink::start(folder)?;
        let (server, client): (Box<dyn Server>, _) = match subject {
            Subject::Estafette { dkim } => {
                let server = start_estafette(&self.program, folder, &sink, dkim, "")?;
                let client = Client::of_estafette(&server);
                (Box::new(server), client)
            }
            Subject::Postfix => {
                let server = Postfix::start_relay(folder, sink.port)?;
                let address = server.services().smtp.clone().unwrap_or_default();
                (Box::new(server), Client { address, logins: Vec::new() })
            }
        };
        let meter = Meter { pids: server.pids(), disk: Some(folder.to_owned()) };
        client.relay(&sink, &Meter::default(), WARM_UP).await?;
        client.relay(&sink, &meter, self.messages).await
    }
}

fn goals() -> Vec<Goal> {
    let loads = [(UNSIGNED, Wanted::Times(TIMES_POSTFIX)), (SIGNED, Wanted::Told)];
    let goals = loads.into_iter().flat_map(|(load, wanted)| {
        [Figure::Rate, Figure::PerCpuSecond].map(|figure| Goal {
            measure: "outgoing mail",
            load: load.to_owned(),
            figure,
            peer: "postfix",
            peer_load: UNSIGNED.to_owned(),
            wanted,
        })
    });
    goals.collect()
}

/// Starts a node that relays to the sink. `more` holds further settings.
fn start_estafette(
    program: &Path,
    folder: &Path,
    sink: &Sink,
    dkim: bool,
    more: &str,
) -> Result<Estafette, BenchError> {
    let port = sink.port;
    let settings =
        format!("[dkim]\nsign = {dkim}\n[relay]\nhost = \"127.0.0.1:{port}\"\ntls = \"none\"\n{more}");
    Estafette::start(program, folder, SESSIONS, "auto", &settings)
}

/// The sending side of the load.
struct Client {
    address: String,
    /// `address:password` of the accounts. Without any, the sessions do not log in.
    logins: Vec<String>,
}

impl Client {
    fn of_estafette(server: &Estafette) -> Client {
        let login =
            |(address, login): (String, String)| Some(format!("{address}:{}", login.split_once(':')?.1));
        let logins = server.recipients().into_iter().zip(server.logins()).filter_map(login).collect();
        Client { address: server.listener("submission").unwrap_or_default(), logins }
    }

    /// Returns a load of `count` messages for recipients in `domain`.
    fn load(&self, domain: &str, count: usize, sessions: usize) -> Ingest {
        let mail = Mail {
            protocol: Protocol::Smtp,
            target: Target::plain(&self.address),
            recipients: (0..100).map(|number| format!("user{number}@{domain}")).collect(),
            size: MESSAGE_BYTES,
            span: Span::operations(count),
            meter: Meter::default(),
        };
        Ingest { logins: self.logins.clone(), ..Ingest::of(mail, sessions) }
    }

    /// Sends `count` messages, and waits until the sink has them.
    async fn relay(&self, sink: &Sink, meter: &Meter, count: usize) -> Result<Figures, BenchError> {
        let before = meter.read_at_rest().await?;
        let expected = sink.received()? + count;
        let began = Instant::now();
        let accepted = self.load(LIVE_DOMAIN, count, SESSIONS).run().await?;
        sink.wait_for(expected).await?;
        let seconds = began.elapsed().as_secs_f64();
        let used = meter.read_at_rest().await?.since(before);
        let per_second = count as f64 / seconds;
        Ok(Figures::of(&crate::load::LoadResult { seconds, per_second, used, ..accepted }))
    }
}
