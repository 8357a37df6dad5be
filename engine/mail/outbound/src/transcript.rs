//! The transcript of a delivery attempt: look-ups, connections, TLS results, commands and replies.
//!
//! It never holds credentials or message data, and no control characters other than line feeds.
//! If it grows too long, its middle is left out, because the cause of a failure is at the end.

use estafette_smtp::client::Exchange;
use std::collections::VecDeque;
use std::fmt::{self, Display, Write};

/// The maximum size of a transcript in bytes.
pub const TRANSCRIPT_BYTES_MAX: usize = 8 * 1024;
/// The number of bytes that are kept from the start.
const HEAD_BYTES_MAX: usize = 3 * 1024;
/// The number of bytes that are kept from the end. The rest is room for the omission mark.
const TAIL_BYTES_MAX: usize = TRANSCRIPT_BYTES_MAX - HEAD_BYTES_MAX - 64;
/// Longer lines are truncated, in bytes.
const LINE_BYTES_MAX: usize = 600;

/// A log of one attempt, of at most [`TRANSCRIPT_BYTES_MAX`]. Commands start with `> `, and replies
/// with `< `.
#[derive(Clone, Debug, Default)]
pub struct Transcript {
    head: String,
    tail: VecDeque<String>,
    tail_bytes: usize,
    omitted: usize,
    /// The line that is being formatted, kept for its allocation.
    line: String,
}

impl Transcript {
    /// Appends one line.
    pub fn note(&mut self, text: impl Display) {
        let line = &mut self.line;
        line.clear();
        // Writing to a String cannot fail.
        let _ = write!(line, "{text}");
        line.truncate(line.floor_char_boundary(LINE_BYTES_MAX));
        if line.contains(char::is_control) {
            *line = line.replace(char::is_control, " ");
        }
        line.push('\n');
        if self.tail.is_empty() && self.head.len() + line.len() <= HEAD_BYTES_MAX {
            return self.head.push_str(line);
        }
        self.tail_bytes += line.len();
        self.tail.push_back(line.clone());
        while self.tail_bytes > TAIL_BYTES_MAX
            && let Some(oldest) = self.tail.pop_front()
        {
            self.tail_bytes -= oldest.len();
            self.omitted += 1;
        }
    }

    /// Appends a command or a reply.
    pub(crate) fn exchange(&mut self, exchange: &Exchange) {
        match exchange {
            Exchange::Command(commands) => {
                String::from_utf8_lossy(commands)
                    .lines()
                    .for_each(|line| self.note(format_args!("> {line}")));
            }
            Exchange::Reply(reply) => {
                let mut lines = reply.text.split('\n').peekable();
                while let Some(line) = lines.next() {
                    let code = reply.code;
                    let more = if lines.peek().is_some() { '-' } else { ' ' };
                    match reply.status {
                        Some(status) => self.note(format_args!("< {code}{more}{status} {line}")),
                        None => self.note(format_args!("< {code}{more}{line}")),
                    }
                }
            }
        }
    }

    /// Returns the lines, each ending in a line feed.
    pub fn into_string(self) -> String {
        if self.tail.is_empty() { self.head } else { self.to_string() }
    }
}

impl Display for Transcript {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.head)?;
        if self.omitted > 0 {
            writeln!(f, "[{} lines omitted]", self.omitted)?;
        }
        self.tail.iter().try_for_each(|line| f.write_str(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_smtp::Reply;

    #[test]
    fn commands_and_replies_are_shown_line_by_line() {
        let mut transcript = Transcript::default();
        transcript.exchange(&Exchange::Command("MAIL FROM:<>\r\nDATA\r\n".into()));
        transcript.exchange(&Exchange::Reply(Reply::new(550, (5, 1, 1), "no\nsuch user")));
        transcript.note("one\r\n\x1b[2Jline");
        let expected = "> MAIL FROM:<>\n> DATA\n< 550-5.1.1 no\n< 550 5.1.1 such user\none   [2Jline\n";
        assert_eq!(transcript.into_string(), expected);
    }

    #[test]
    fn a_long_transcript_keeps_its_start_and_its_end() {
        let mut transcript = Transcript::default();
        (0..1000).for_each(|number| transcript.note(format_args!("{number} {}", "é".repeat(number))));
        let text = transcript.into_string();
        assert!(text.len() <= TRANSCRIPT_BYTES_MAX, "{}", text.len());
        assert!(text.starts_with("0 \n1 é\n") && text.contains(" lines omitted]\n"));
        assert!(text.lines().last().unwrap().starts_with("999 "));
    }
}
