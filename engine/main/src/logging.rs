//! Sets up the log, which is written to standard error as text or as JSON.
//!
//! In both formats an event is exactly one line, whatever a client put into its fields. Tools such
//! as fail2ban rely on this, because they act on the beginning of a line.

use crate::config::{Config, ConfigError};
use std::io::{self, IsTerminal, Write};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::prelude::*;
use tracing_subscriber::{EnvFilter, Registry, reload};

/// Suppresses the `info` messages of libraries, which are not meant for operators.
const QUIET: &str = "openraft=error,rustls=warn,hyper=warn";
/// Text lines are truncated to this length. Docker splits lines at 16 KiB and journald at 48 KiB,
/// and the remainder would look like an event of its own.
const LINE_MAX_BYTES: usize = 8 * 1024;

/// Replaces the filter of the installed subscriber.
pub(crate) type LogHandle = reload::Handle<EnvFilter, Registry>;

/// Parses `log.filter`. A bare word must be a level: the library would take any other word for the
/// name of a module, and log nothing else.
pub(crate) fn filter(text: &str) -> Result<EnvFilter, ConfigError> {
    let is_valid =
        |part: &str| part.contains('=') || (!part.is_empty() && part.parse::<LevelFilter>().is_ok());
    let filter = EnvFilter::try_new(format!("{QUIET},{text}")).ok();
    filter.filter(|_| text.split(',').all(is_valid)).ok_or_else(|| ConfigError::LogFilter(text.to_owned()))
}

/// Installs the global subscriber.
pub(crate) fn start(config: &Config) -> Result<LogHandle, ConfigError> {
    let (filter, handle) = reload::Layer::new(filter(&config.log.filter)?);
    let registry = tracing_subscriber::registry().with(filter);
    let log = tracing_subscriber::fmt::layer().with_ansi(io::stderr().is_terminal());
    if config.log.json {
        registry.with(log.json().with_writer(io::stderr)).init();
    } else {
        registry.with(log.with_target(false).with_writer(|| SingleLine(io::stderr()))).init();
    }
    Ok(handle)
}

/// Returns whether an event can be written as it is, which is true of nearly all.
fn is_clean_line(event: &[u8]) -> bool {
    let [text @ .., b'\n'] = event else { return false };
    text.len() <= LINE_MAX_BYTES && text.is_ascii() && !b"\n\r\0".iter().any(|end| text.contains(end))
}

/// Writes each buffer as one line. The subscriber passes a whole event in one call.
struct SingleLine<W>(W);

impl<W: Write> Write for SingleLine<W> {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        if is_clean_line(event) {
            return self.0.write_all(event).map(|()| event.len());
        }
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
    for event in ["a b\n", "a\nb\n", "a\rb\n", "a\0b\n", "a b"] {
        log.write_all(event.as_bytes()).unwrap();
        assert_eq!(std::mem::take(&mut log.0), b"a b\n");
    }
    log.write_all(("a".repeat(LINE_MAX_BYTES + 1) + "\n").as_bytes()).unwrap();
    assert_eq!(std::mem::take(&mut log.0).len(), LINE_MAX_BYTES + 1);
    log.write_all("€".repeat(LINE_MAX_BYTES).as_bytes()).unwrap();
    assert_eq!(log.0, ("€".repeat(LINE_MAX_BYTES / 3) + "\n").as_bytes());
}
