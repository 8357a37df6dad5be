//! Measures how a large backlog for a dead destination affects other mail and the server's memory.

use super::sink::Sink;
use super::{Client, LIVE_DOMAIN, SESSIONS, WARM_UP, start_estafette};
use crate::error::BenchError;
use crate::process::{Meter, number_after};
use crate::report::{Spread, text};
use crate::servers::{Server, free_port};
use clap::Args;
use std::io::Write;
use std::path::PathBuf;
use std::time::Instant;

const DEAD_DOMAIN: &str = "dead.example";
/// The number of equal parts in which the backlog is queued, with a measurement after each.
const STEPS: usize = 4;
/// The messages after which the sessions reconnect, because the server limits those of a session.
const LOAD_MESSAGES_MAX: usize = 50_000;
/// The number of single messages whose time to the sink is measured.
const PROBES: usize = 50;
/// The number of messages for measuring the rate.
const RATE_MESSAGES: usize = 5_000;
/// The size of a message in the backlog. Larger ones would only fill the disk.
const BACKLOG_BYTES: usize = 1024;

/// Queue messages for a dead destination, and measure the delivery to a working one meanwhile.
#[derive(Args, Clone, Debug)]
pub(crate) struct Backlog {
    /// Path of the `estafette` executable.
    #[arg(long)]
    program: PathBuf,
    /// Empty working directory on the disk under test.
    #[arg(long)]
    folder: PathBuf,
    /// Number of messages for the dead destination.
    #[arg(long, default_value_t = 1_000_000)]
    messages: usize,
}

impl Backlog {
    /// Runs it and prints a table.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        std::fs::create_dir_all(&self.folder)?;
        let sink = Sink::start(&self.folder)?;
        let route = format!(
            "[[relay.routes]]\nrecipient_domains = [\"{DEAD_DOMAIN}\"]\nhost = \"127.0.0.1:{}\"\ntls = \"none\"\n",
            free_port()?
        );
        let server = start_estafette(&self.program, &self.folder, &sink, false, &route)?;
        let client = Client::of_estafette(&server);
        let meter = Meter { pids: server.pids(), disk: None };
        client.relay(&sink, &Meter::default(), WARM_UP).await?;
        let header =
            ["backlog", "median delay (ms)", "longest delay (ms)", "relayed a second", "memory (MiB)"];
        let mut table = text::table(&header, 0..header.len());
        let part = self.messages / STEPS;
        for step in 0..=STEPS {
            for queued in (0..if step > 0 { part } else { 0 }).step_by(LOAD_MESSAGES_MAX) {
                let mut load = client.load(DEAD_DOMAIN, LOAD_MESSAGES_MAX.min(part - queued), SESSIONS);
                load.mail.size = BACKLOG_BYTES;
                load.run().await?;
            }
            let delay = delays(&client, &sink).await?;
            let rate = client.relay(&sink, &meter, RATE_MESSAGES).await?.per_second;
            let figures = [delay.map(|ms| ms.median), delay.map(|ms| ms.high), rate, memory_mib(&meter)];
            let cells = figures.map(|figure| figure.map(|figure| format!("{figure:.1}")).unwrap_or_default());
            table.add_row([(step * part).to_string()].into_iter().chain(cells));
        }
        Ok(writeln!(std::io::stdout(), "{table}")?)
    }
}

/// Measures the time from connecting to the arrival at the sink for single messages, in ms.
async fn delays(client: &Client, sink: &Sink) -> Result<Option<Spread>, BenchError> {
    let mut delays = Vec::with_capacity(PROBES);
    for _ in 0..PROBES {
        let expected = sink.received()? + 1;
        let began = Instant::now();
        client.load(LIVE_DOMAIN, 1, 1).run().await?;
        sink.wait_for(expected).await?;
        delays.push(began.elapsed().as_secs_f64() * 1000.0);
    }
    Ok(Spread::of(delays))
}

/// Returns the server's resident memory without mapped files.
fn memory_mib(meter: &Meter) -> Option<f64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", meter.pids.first()?)).ok()?;
    Some(number_after(&status, "RssAnon:")? as f64 / 1024.0)
}
