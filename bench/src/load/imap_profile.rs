//! The sequence of IMAP commands for each workload profile.

use super::connection::Connection;
use crate::error::BenchError;
use crate::message::Messages;
use clap::ValueEnum;
use std::io::Write;

/// An IMAP workload profile.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ImapProfile {
    /// Fetch one whole message per command.
    Fetch,
    /// Fetch the envelopes, flags and sizes of 50 messages per command.
    Headers,
    /// Search by flags, dates, sizes and headers in turn.
    Search,
    /// Search for words in the message text.
    SearchText,
    /// Set and clear a flag.
    Store,
    /// Select and leave the mailbox.
    Select,
    /// Append messages.
    Append,
    /// Count unseen messages with STATUS.
    Status,
    /// A mix of commands typical of a mail client: see [`MIXED`].
    Mixed,
}

/// The number of messages per header FETCH.
const LISTED: u64 = 50;

/// A round of the mixed profile: more reading than writing, as clients do.
const MIXED: [ImapProfile; 16] = [
    ImapProfile::Select,
    ImapProfile::Headers,
    ImapProfile::Fetch,
    ImapProfile::Store,
    ImapProfile::Fetch,
    ImapProfile::Status,
    ImapProfile::Fetch,
    ImapProfile::Store,
    ImapProfile::Search,
    ImapProfile::Status,
    ImapProfile::Headers,
    ImapProfile::Fetch,
    ImapProfile::Store,
    ImapProfile::Append,
    ImapProfile::Status,
    ImapProfile::Fetch,
];

/// The search criteria and words, chosen to fit the generated messages.
const SEARCHES: [&str; 6] = [
    "UNSEEN",
    "SINCE 1-Nov-2026 UNDELETED",
    "FROM \"sender\"",
    "SUBJECT \"Message 11\"",
    "LARGER 1000 UNFLAGGED",
    "HEADER Message-ID \"load.test\"",
];
const WORDS: [&str; 4] = ["horse", "station", "letterbox", "rider"];

/// One session: it goes through its mailbox message by message.
pub(super) struct Reader {
    exists: u64,
    /// Commands of each profile so far: `Mixed` itself, and each that it is made of.
    turns: [u64; 9],
    messages: Messages,
    size: usize,
}

impl Reader {
    /// Starts in a mailbox of `exists` messages. Appended messages have `size` bytes.
    pub(super) fn new(worker: usize, exists: u64, size: usize) -> Reader {
        Reader { exists: exists.max(1), turns: [0; 9], messages: Messages::new(worker), size }
    }

    fn turn(&mut self, profile: ImapProfile) -> u64 {
        self.turns.get_mut(profile as usize).map_or(0, |turn| {
            *turn += 1;
            *turn - 1
        })
    }

    /// One command of the profile, up to its OK.
    pub(super) async fn command(
        &mut self,
        profile: ImapProfile,
        connection: &mut Connection,
    ) -> Result<(), BenchError> {
        let profile = match profile {
            ImapProfile::Mixed => pick(&MIXED, self.turn(ImapProfile::Mixed)).unwrap_or(ImapProfile::Fetch),
            one => one,
        };
        let turn = self.turn(profile);
        let number = turn % self.exists + 1;
        let out = connection.command();
        match profile {
            ImapProfile::Fetch | ImapProfile::Mixed => write!(out, "a FETCH {number} BODY.PEEK[]\r\n")?,
            ImapProfile::Headers => {
                let last = (number + LISTED - 1).min(self.exists);
                let first = last.saturating_sub(LISTED - 1).max(1);
                write!(out, "a FETCH {first}:{last} (FLAGS RFC822.SIZE ENVELOPE)\r\n")?;
            }
            ImapProfile::Search => {
                write!(out, "a UID SEARCH {}\r\n", pick(&SEARCHES, turn).unwrap_or("ALL"))?;
            }
            ImapProfile::SearchText => {
                write!(out, "a UID SEARCH BODY \"{}\"\r\n", pick(&WORDS, turn).unwrap_or("mail"))?;
            }
            ImapProfile::Store => {
                let sign = if (turn / self.exists).is_multiple_of(2) { '+' } else { '-' };
                write!(out, "a STORE {number} {sign}FLAGS (\\Flagged)\r\n")?;
            }
            ImapProfile::Select => out.extend_from_slice(b"a SELECT INBOX\r\n"),
            ImapProfile::Status => out.extend_from_slice(b"a STATUS Sent (MESSAGES UNSEEN UIDNEXT)\r\n"),
            ImapProfile::Append => return self.append(connection).await,
        }
        connection.flush().await?;
        connection.imap_done().await
    }

    async fn append(&mut self, connection: &mut Connection) -> Result<(), BenchError> {
        let mut message = Vec::with_capacity(self.size + 2);
        self.messages.write(self.size, &mut message);
        write!(connection.command(), "a APPEND Sent (\\Seen) {{{}}}\r\n", message.len())?;
        connection.flush().await?;
        connection.imap_go_on().await?;
        message.extend_from_slice(b"\r\n");
        connection.send(&message).await?;
        connection.imap_done().await
    }
}

fn pick<T: Copy>(of: &[T], turn: u64) -> Option<T> {
    let at = usize::try_from(turn % of.len().max(1) as u64).ok()?;
    of.get(at).copied()
}
