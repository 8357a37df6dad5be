//! `estafette-bench` generates load for mail servers, compares Estafette with Dovecot and Postfix,
//! compares a cluster with a single node, and counts the instructions of the codecs.
//!
//! A workload needs only a server's address, so it can run against any server. `compare` starts the
//! servers itself, runs the same workloads against each, and measures the resource usage of their
//! processes.
#![forbid(unsafe_code)]

mod cluster;
mod compare;
mod concurrency;
mod corpus;
mod directory;
mod disk;
mod error;
mod filter;
mod lists;
mod load;
mod message;
mod micro;
mod process;
mod relay;
mod report;
mod servers;

use clap::{Parser, Subcommand};
use error::BenchError;
use std::io::Write;

/// The server's allocator, because some benchmarks run the server's code.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Load generator and benchmarks for mail servers.
#[derive(Parser)]
#[command(name = "estafette-bench", version)]
struct Arguments {
    #[command(subcommand)]
    what: What,
}

#[derive(Subcommand)]
enum What {
    /// Deliver messages over SMTP or LMTP.
    Ingest(load::Ingest),
    /// Deliver from many senders to few recipients, or from one sender to many.
    Storm(load::Storm),
    /// Run IMAP commands.
    Imap(load::Imap),
    /// Retrieve messages over POP3.
    Pop3(load::Pop3),
    /// Repeat logins or TLS handshakes.
    Connect(load::Connect),
    /// Measure the server's memory usage per idle IMAP session.
    Idle(load::Idle),
    /// Measure commands on one mailbox as it grows to a million messages.
    Curve(load::Curve),
    /// Measure the notification latency with many sessions in IDLE.
    Watch(concurrency::Watch),
    /// Measure the service to normal clients during a flood of half-open and slow sessions.
    Flood(concurrency::Flood),
    /// Hold connections on behalf of a parent process.
    #[command(hide = true)]
    Worker(concurrency::Work),
    /// End sessions in every state and check the server for resource leaks.
    Soak(concurrency::Soak),
    /// Compare Estafette, Dovecot, and Postfix with Dovecot under the same workloads.
    Compare(compare::Compare),
    /// Compare the relaying of outgoing mail with Postfix.
    Relay(relay::Relay),
    /// Measure outgoing mail beside a large backlog for a dead destination.
    Backlog(relay::Backlog),
    /// Compare the time for lists and searches in a small and a large directory.
    Lists(lists::Lists),
    /// Write a large directory into a new data directory, for `bench/run directory`.
    Directory(directory::Fill),
    /// Compare SEARCH, SORT and THREAD in one large mailbox with Dovecot.
    Search(load::Search),
    /// Compare the JMAP listing of the newest conversations in a small and a large mailbox.
    Jmap(load::Jmap),
    /// Compare a three-node cluster with a single node.
    Cluster(cluster::Cluster),
    /// Measure the accuracy and speed of the spam filter on a corpus of real mail.
    Filter(filter::Filter),
    /// Count the instructions of the codecs with callgrind.
    Micro(micro::Micro),
}

// Use one thread, because the load generator competes with the server for CPU.
#[tokio::main(flavor = "current_thread")]
async fn main() -> std::process::ExitCode {
    process::raise_open_files();
    // A signal drops the running benchmark, which stops the servers that it started.
    let result = tokio::select! {
        result = run(Arguments::parse().what) => result,
        signal = stopped() => Err(signal),
    };
    match result {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "estafette-bench: {error}");
            std::process::ExitCode::FAILURE
        }
    }
}

async fn run(what: What) -> Result<(), BenchError> {
    match what {
        What::Ingest(load) => print(&load.run().await?),
        What::Storm(load) => print(&load.run().await?),
        What::Imap(load) => print(&load.run().await?),
        What::Pop3(load) => print(&load.run().await?),
        What::Connect(load) => print(&load.run().await?),
        What::Idle(load) => print(&load.run().await?),
        What::Curve(load) => print(&load.run().await?),
        What::Watch(watch) => watch.run().await,
        What::Flood(flood) => flood.run().await,
        What::Worker(worker) => worker.run().await,
        What::Soak(soak) => soak.run().await,
        What::Compare(compare) => compare.run().await,
        What::Relay(relay) => relay.run().await,
        What::Backlog(backlog) => backlog.run().await,
        What::Lists(lists) => lists.run(),
        What::Directory(fill) => fill.run(),
        What::Search(search) => search.run().await,
        What::Jmap(jmap) => jmap.run().await,
        What::Cluster(cluster) => cluster.run().await,
        What::Filter(filter) => filter.run(),
        What::Micro(micro) => micro.run(),
    }
}

/// Resolves on SIGINT or SIGTERM.
async fn stopped() -> BenchError {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut interrupt), Ok(mut terminate)) =
        (signal(SignalKind::interrupt()), signal(SignalKind::terminate()))
    else {
        return std::future::pending().await;
    };
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    BenchError::Stopped
}

fn print<T: serde::Serialize>(result: &T) -> Result<(), BenchError> {
    let text = serde_json::to_string(result).map_err(BenchError::Json)?;
    writeln!(std::io::stdout(), "{text}").map_err(BenchError::Io)
}
