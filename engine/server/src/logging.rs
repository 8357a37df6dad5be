//! Sets up the log, which is written to standard error as text or as JSON.
//!
//! In both formats an event is exactly one line, whatever a client put into its fields. Tools such
//! as fail2ban rely on this, because they act on the beginning of a line.

use crate::config::Config;
use std::io::{self, IsTerminal, Write};
use tracing_subscriber::EnvFilter;

/// Suppresses the `info` messages of libraries, which are not meant for operators.
const QUIET: &str = "openraft=error,rustls=warn,hyper=warn";
/// Text lines are truncated to this length. Docker splits lines at 16 KiB and journald at 48 KiB,
/// and the remainder would look like an event of its own.
const LINE_MAX_BYTES: usize = 8 * 1024;

/// Installs the global subscriber.
pub(crate) fn start(config: &Config) {
    let filter = EnvFilter::try_new(format!("{QUIET},{}", config.log.filter))
        .unwrap_or_else(|_| EnvFilter::new(QUIET));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_ansi(io::stderr().is_terminal());
    if config.log.json {
        log.json().with_writer(io::stderr).init();
    } else {
        log.with_target(false).with_writer(|| SingleLine(io::stderr())).init();
    }
}

/// Writes each buffer as one line. The subscriber passes a whole event in one call.
struct SingleLine<W>(W);

impl<W: Write> Write for SingleLine<W> {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        // journald also ends a line at a NUL byte.
        let mut line = text.trim_end_matches('\n').replace(['\n', '\r', '\0'], " ");
        line.truncate(line.floor_char_boundary(LINE_MAX_BYTES));
        line.push('\n');
        self.0.write_all(line.as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[test]
fn an_event_is_one_line_of_bounded_length() {
    let mut log = SingleLine(Vec::new());
    log.write_all(b"one\r\ntwo\0three\n").unwrap();
    assert_eq!(std::mem::take(&mut log.0), b"one  two three\n");
    log.write_all("€".repeat(LINE_MAX_BYTES).as_bytes()).unwrap();
    assert_eq!(log.0, ("€".repeat(LINE_MAX_BYTES / 3) + "\n").as_bytes());
}
