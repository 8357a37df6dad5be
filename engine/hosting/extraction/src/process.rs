//! Runs the [child process](crate::child) for one file.
//!
//! Invariant: once the process has its file, nothing that it writes is trusted. Its output is bounded, and
//! is only ever taken for the text of that file.

use crate::child::{CHILD_COMMAND, EXIT_UNREADABLE, READY};
use estafette_mailbox::extracted::TEXTS_MAX_BYTES;
use std::os::unix::process::ExitStatusExt;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// The running program, even if an upgrade has replaced its file.
const PROGRAM: &str = "/proc/self/exe";
/// The wait for the first line, and its length.
const START_TIMEOUT: Duration = Duration::from_secs(30);
const FIRST_LINE_MAX_BYTES: u64 = 1024;
/// The wait for the text. It ends a process that uses no processor time.
const TEXT_TIMEOUT: Duration = Duration::from_secs(120);
/// The output that is read. It allows for white space.
const OUTPUT_MAX_BYTES: usize = 2 * TEXTS_MAX_BYTES;

/// A failure that is not the fault of the file.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("cannot start a process: {0}")]
    Start(#[from] std::io::Error),
    #[error("cannot confine the process: {0}")]
    Unconfined(String),
    #[error("the process was ended by signal {0}")]
    Interrupted(i32),
}

/// How the parser has ended.
#[derive(Clone, Copy)]
pub(crate) enum Ending {
    Read,
    Unreadable,
    /// It has reached a limit, or has crashed.
    Stopped,
}

impl Ending {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Ending::Read => "read",
            Ending::Unreadable => "unreadable",
            Ending::Stopped => "stopped",
        }
    }
}

/// Returns as much text as the parser has written, with single spaces between its words. Dropping the future
/// kills the process.
pub(crate) async fn extract(file: &[u8]) -> Result<(String, Ending), Error> {
    let (mut child, input, mut output) = start().await?;
    let mut text = Vec::new();
    let exchange = async {
        send(input, file).await;
        // A failure leaves the text that has arrived.
        let _ = (&mut output).take(OUTPUT_MAX_BYTES as u64).read_to_end(&mut text).await;
        if text.len() < OUTPUT_MAX_BYTES { child.wait().await.map(Some) } else { Ok(None) }
    };
    let ending = match timeout(TEXT_TIMEOUT, exchange).await.ok().transpose()? {
        None => Ending::Stopped,
        Some(None) => Ending::Read,
        Some(Some(status)) => match (status.code(), status.signal()) {
            (Some(0), _) => Ending::Read,
            (Some(code), _) if code == i32::from(EXIT_UNREADABLE) => Ending::Unreadable,
            // systemd sends the signal that stops the server to all of its processes.
            (_, Some(signal @ (libc::SIGTERM | libc::SIGINT | libc::SIGHUP))) => {
                return Err(Error::Interrupted(signal));
            }
            _ => Ending::Stopped,
        },
    };
    // The place of the process must not be free before its memory is. This fails only if it has ended.
    let _ = child.kill().await;
    let text = spawn_blocking(move || cleaned(&text)).await.map_err(std::io::Error::from)?;
    Ok((text, ending))
}

/// Starts the process, and waits until it is confined.
async fn start() -> Result<(Child, ChildStdin, BufReader<ChildStdout>), Error> {
    let mut command = Command::new(PROGRAM);
    command.arg0("estafette").arg(CHILD_COMMAND).env_clear().kill_on_drop(true);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    // The call returns only when the program has been loaded.
    let mut child = estafette_watchdog::block_in_place(|| command.spawn())?;
    let (Some(input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
        return Err(Error::Start(std::io::ErrorKind::BrokenPipe.into()));
    };
    let mut output = BufReader::new(output);
    let mut line = String::new();
    let mut first = (&mut output).take(FIRST_LINE_MAX_BYTES);
    timeout(START_TIMEOUT, first.read_line(&mut line)).await.map_err(std::io::Error::from)??;
    match line.trim_end() {
        READY => Ok((child, input, output)),
        "" => Err(Error::Unconfined("it has ended at its start; allow the system call seccomp".to_owned())),
        reason => Err(Error::Unconfined(reason.to_owned())),
    }
}

/// Writes the file and closes the pipe. If the process has ended, its status says why.
async fn send(mut input: ChildStdin, file: &[u8]) {
    let _ = input.write_all(file).await;
}

/// Reduces the output to printable words, spelled as a keyboard would, of at most [`TEXTS_MAX_BYTES`].
fn cleaned(output: &[u8]) -> String {
    let mut text = String::new();
    for character in String::from_utf8_lossy(output).chars() {
        match character {
            // Soft hyphens, zero-width spaces and unknown characters.
            '\u{AD}' | '\u{200B}' | '\u{FEFF}' | char::REPLACEMENT_CHARACTER => {}
            '\u{2010}' | '\u{2011}' => text.push('-'),
            _ if !character.is_whitespace() && !character.is_control() => text.push(character),
            _ if text.is_empty() || text.ends_with(' ') => {}
            _ => text.push(' '),
        }
    }
    text.truncate(text.floor_char_boundary(TEXTS_MAX_BYTES));
    text.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_output_is_reduced_to_words() {
        let output = [" FA\u{2011}7\t\r\nré\u{AD}union\0\u{A0}x".as_bytes(), b"\xFF\n"].concat();
        assert_eq!(cleaned(&output), "FA-7 réunion x");
        assert_eq!(cleaned("é".repeat(TEXTS_MAX_BYTES).as_bytes()).len(), TEXTS_MAX_BYTES);
    }
}
