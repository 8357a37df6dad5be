//! An unreliable relay host. It defers, rejects, stalls and disconnects at random, and records what
//! it has accepted before it replies.

use super::ledger::{Ledger, REJECTED};
use crate::message;
use crate::random::Random;
use crate::wire::Connection;
use parking_lot::Mutex;
use std::io::{ErrorKind, Result};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Inverse probabilities of the faults.
const BUSY_ONE_IN: u64 = 30;
const DEFER_ONE_IN: u64 = 20;
const CUT_ONE_IN: u64 = 40;
const STALL_ONE_IN: u64 = 10;
/// The time between the final dot and the reply in a stall. A node that dies then has a delivery
/// whose result it does not know.
const STALL_MS: std::ops::Range<u64> = 10..300;
const MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Serves connections until the task is aborted.
pub(super) async fn serve(listener: TcpListener, ledger: Arc<Mutex<Ledger>>, mut random: Random) {
    let mut sessions = JoinSet::new();
    loop {
        while sessions.try_join_next().is_some() {}
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        sessions.spawn(session(Connection::accepted(stream), Arc::clone(&ledger), random.fork()));
    }
}

async fn session(mut connection: Connection, ledger: Arc<Mutex<Ledger>>, mut random: Random) -> Result<()> {
    if random.one_in(BUSY_ONE_IN) {
        return connection.send(b"421 4.3.2 Service not available\r\n").await;
    }
    connection.send(b"220 relay.example ESMTP\r\n").await?;
    let mut recipients: Vec<String> = Vec::new();
    loop {
        let line = connection.line().await?;
        let reply = match line.get(..4).unwrap_or_default() {
            "EHLO" => "250-relay.example\r\n250-PIPELINING\r\n250 8BITMIME\r\n",
            "MAIL" | "RSET" => {
                recipients.clear();
                "250 2.1.0 Ok\r\n"
            }
            "RCPT" if line.contains(REJECTED) => "550 5.1.1 User unknown\r\n",
            "RCPT" if random.one_in(DEFER_ONE_IN) => "450 4.2.0 Try again later\r\n",
            "RCPT" => {
                recipients.extend(line.split(['<', '>']).nth(1).map(str::to_owned));
                "250 2.1.5 Ok\r\n"
            }
            "DATA" if recipients.is_empty() => "554 5.5.1 No valid recipients\r\n",
            "DATA" => data(&mut connection, &std::mem::take(&mut recipients), &ledger, &mut random).await?,
            "QUIT" => return connection.send(b"221 2.0.0 Bye\r\n").await,
            _ => "250 2.0.0 Ok\r\n",
        };
        connection.send(reply.as_bytes()).await?;
    }
}

/// Receives a message and returns the reply. An error closes the connection without one.
async fn data(
    connection: &mut Connection,
    recipients: &[String],
    ledger: &Mutex<Ledger>,
    random: &mut Random,
) -> Result<&'static str> {
    connection.send(b"354 Go ahead\r\n").await?;
    let mut text = Vec::new();
    loop {
        let line = connection.line().await?;
        if line == "." {
            break;
        }
        if text.len() > MESSAGE_BYTES_MAX {
            return Err(ErrorKind::InvalidData.into());
        }
        text.extend_from_slice(line.strip_prefix('.').unwrap_or(&line).as_bytes());
        text.extend_from_slice(b"\r\n");
    }
    // After a cut the message counts as lost in transit, so the node must send it again.
    if random.one_in(CUT_ONE_IN) {
        return Err(ErrorKind::ConnectionAborted.into());
    }
    if random.one_in(DEFER_ONE_IN) {
        return Ok("451 4.3.0 Try again later\r\n");
    }
    let digest = message::recognise(&text).map(|(_, digest)| digest);
    ledger.lock().relayed(recipients, digest);
    if random.one_in(STALL_ONE_IN) {
        tokio::time::sleep(Duration::from_millis(random.within(STALL_MS))).await;
    }
    Ok("250 2.0.0 Queued\r\n")
}
