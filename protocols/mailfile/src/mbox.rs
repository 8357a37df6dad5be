//! A streaming reader for mbox files (RFC 4155) with `mboxrd` quoting.
//!
//! A message starts at a separator: a line that begins with `From `, is the first line or follows
//! an empty line, and contains either a date or nothing else. Any other `From ` line is message
//! text. One `>` is removed from lines that match `>+From `. The empty line before a separator is
//! not part of the message.
//!
//! Memory use is bounded by one message, up to the size limit, and one chunk of a line.

use estafette_types::Keyword;
use std::io::{self, BufRead, Read};
use time::macros::format_description;
use time::{PrimitiveDateTime, UtcOffset};

/// Lines are read in chunks of this size. A longer line is never a separator.
const CHUNK_MAX_BYTES: usize = 8 * 1024;
/// Only this much of a message is searched for headers with flags.
const HEADER_MAX_BYTES: usize = 256 * 1024;
/// The maximum number of keywords that are taken from one header.
const KEYWORDS_MAX: usize = 64;
/// Only this much of a separator is searched for a date.
const SEPARATOR_MAX_BYTES: usize = 1024;

/// A message of an mbox file.
#[derive(Debug, PartialEq, Eq)]
pub enum Entry {
    /// A complete message.
    Message {
        /// The byte offset of its separator.
        offset: u64,
        /// The message with CRLF line endings.
        body: Vec<u8>,
        /// The date of the separator in milliseconds since the Unix epoch. A date without a numeric
        /// zone is taken as UTC.
        date_ms: Option<i64>,
    },
    /// A message that was skipped because it exceeds the size limit.
    TooLarge {
        /// The byte offset of its separator.
        offset: u64,
    },
}

/// A message that is being read.
struct Partial {
    offset: u64,
    date_ms: Option<i64>,
    body: Vec<u8>,
    too_large: bool,
    /// An empty line was read. It belongs to the message only if more text follows.
    pending_blank: bool,
}

/// Reads the messages of an mbox file in order.
pub struct Mbox<R> {
    source: R,
    limit: usize,
    offset: u64,
    chunk: Vec<u8>,
    open: Option<Partial>,
}

impl Partial {
    fn new(offset: u64, line: &[u8]) -> Partial {
        Partial {
            offset,
            date_ms: separator_date(line),
            body: Vec::new(),
            too_large: false,
            pending_blank: false,
        }
    }

    fn push(&mut self, bytes: &[u8], limit: usize) {
        if self.too_large || self.body.len().saturating_add(bytes.len()) > limit {
            self.too_large = true;
            self.body = Vec::new();
        } else {
            self.body.extend_from_slice(bytes);
        }
    }

    fn push_line_end(&mut self, limit: usize) {
        let end: &[u8] = if self.body.last() == Some(&b'\r') { b"\n" } else { b"\r\n" };
        self.push(end, limit);
    }

    fn is_empty(&self) -> bool {
        self.body.is_empty() && !self.too_large && !self.pending_blank
    }

    fn finish(self) -> Option<Entry> {
        match self {
            Partial { too_large: true, offset, .. } => Some(Entry::TooLarge { offset }),
            Partial { body, .. } if body.is_empty() => None,
            Partial { offset, body, date_ms, .. } => Some(Entry::Message { offset, body, date_ms }),
        }
    }
}

impl<R: BufRead> Mbox<R> {
    /// Reads up to the first message. Returns `None` if the source is not an mbox file. Messages
    /// larger than `limit` bytes will be skipped.
    ///
    /// # Errors
    /// Fails if the source cannot be read.
    pub fn open(mut source: R, limit: usize) -> io::Result<Option<Mbox<R>>> {
        let mut chunk = Vec::with_capacity(CHUNK_MAX_BYTES);
        let mut offset = 0;
        loop {
            let length = read_chunk(&mut source, &mut chunk)?;
            let open = match chunk.as_slice() {
                [] => None,
                b"\n" | b"\r\n" => {
                    offset += length;
                    continue;
                }
                line if line.starts_with(b"From ") && line.ends_with(b"\n") => {
                    Some(Partial::new(offset, line))
                }
                _ => return Ok(None),
            };
            return Ok(Some(Mbox { source, limit, offset: offset + length, chunk, open }));
        }
    }

    /// The number of bytes that were consumed so far.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the next message, or `None` at the end of the file. Empty messages are skipped.
    ///
    /// # Errors
    /// Fails if the source cannot be read.
    pub fn next_entry(&mut self) -> io::Result<Option<Entry>> {
        let mut line_start = true;
        while let Some(mut open) = self.open.take() {
            let at = self.offset;
            self.offset += read_chunk(&mut self.source, &mut self.chunk)?;
            if self.chunk.is_empty() {
                return Ok(open.finish());
            }
            let between = open.pending_blank || open.is_empty();
            if line_start && between && is_separator(&self.chunk) {
                self.open = Some(Partial::new(at, &self.chunk));
                match open.finish() {
                    Some(entry) => return Ok(Some(entry)),
                    None => continue,
                }
            }
            line_start = append(&mut open, &self.chunk, line_start, self.limit);
            self.open = Some(open);
        }
        Ok(None)
    }
}

/// Appends a chunk of a line to a message. Returns whether the chunk ended the line.
fn append(open: &mut Partial, chunk: &[u8], line_start: bool, limit: usize) -> bool {
    let empty = line_start && matches!(chunk, b"\n" | b"\r\n");
    if open.pending_blank {
        open.pending_blank = false;
        open.push_line_end(limit);
    }
    if empty {
        open.pending_blank = true;
        return true;
    }
    let chunk = if line_start { unquoted(chunk) } else { chunk };
    match chunk.strip_suffix(b"\n") {
        Some(text) => {
            open.push(text, limit);
            open.push_line_end(limit);
            true
        }
        None => {
            open.push(chunk, limit);
            false
        }
    }
}

fn read_chunk(source: &mut impl BufRead, chunk: &mut Vec<u8>) -> io::Result<u64> {
    chunk.clear();
    let read = source.by_ref().take(CHUNK_MAX_BYTES as u64).read_until(b'\n', chunk)?;
    Ok(read as u64)
}

fn unquoted(line: &[u8]) -> &[u8] {
    let quotes = line.iter().take_while(|byte| **byte == b'>').count();
    match (quotes, line.get(quotes..)) {
        (1.., Some(rest)) if rest.starts_with(b"From ") => line.get(1..).unwrap_or(line),
        _ => line,
    }
}

/// Most writers put a date in the separator, but some write only `From `.
fn is_separator(line: &[u8]) -> bool {
    let Some(rest) = line.strip_prefix(b"From ") else { return false };
    line.len() < CHUNK_MAX_BYTES && (rest.trim_ascii().is_empty() || separator_date(line).is_some())
}

/// Parses the `asctime` date of a separator, such as `Sat Jan  3 01:05:34 1996`, into milliseconds
/// since the Unix epoch. Writers differ: some omit the seconds, and some put a zone before or after
/// the year.
fn separator_date(line: &[u8]) -> Option<i64> {
    const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    let text = std::str::from_utf8(line.get(..line.len().min(SEPARATOR_MAX_BYTES))?).ok()?;
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    // A quoted sender can contain a weekday too, so the last one counts.
    let start = words.iter().rposition(|word| WEEKDAYS.contains(&word.trim_end_matches(',')))?;
    let [_, month, day, clock, tail @ ..] = words.get(start..)? else { return None };
    let mut tail = tail.iter().take(3);
    let year = tail.clone().find(|word| word.len() == 4 && word.bytes().all(|b| b.is_ascii_digit()))?;
    let zone_format = format_description!("[offset_hour sign:mandatory][offset_minute]");
    let zone = tail.find_map(|word| UtcOffset::parse(word, zone_format).ok()).unwrap_or(UtcOffset::UTC);
    let clock = match clock.rsplit_once(':')? {
        (hour, _) if !hour.contains(':') => format!("{clock}:00"),
        // The `time` crate cannot represent a leap second.
        (hour_and_minute, "60") => format!("{hour_and_minute}:59"),
        _ => (*clock).to_owned(),
    };
    let format = format_description!(
        "[month repr:short] [day padding:none] [year] \
         [hour padding:none]:[minute padding:none]:[second padding:none]"
    );
    let time = PrimitiveDateTime::parse(&format!("{month} {day} {year} {clock}"), format).ok()?;
    Some(time.assume_offset(zone).unix_timestamp() * 1000)
}

/// Returns the IMAP flags and keywords that the `Status`, `X-Status`, `X-Keywords`,
/// `X-Mozilla-Status` and `X-Mozilla-Keys` headers of a message record.
pub fn flags(body: &[u8]) -> Vec<String> {
    let header = body.get(..body.len().min(HEADER_MAX_BYTES)).unwrap_or_default();
    let mut flags: Vec<String> = Vec::new();
    for line in
        header.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).take_while(|line| !line.is_empty())
    {
        let Some(colon) = line.iter().position(|byte| *byte == b':') else { continue };
        let (name, value) = line.split_at(colon);
        let Ok(value) = std::str::from_utf8(value.get(1..).unwrap_or_default()) else { continue };
        match name.to_ascii_lowercase().as_slice() {
            b"status" => letters(value, &[('R', "\\Seen"), ('D', "\\Deleted")], &mut flags),
            b"x-status" => letters(
                value,
                &[('A', "\\Answered"), ('F', "\\Flagged"), ('D', "\\Deleted"), ('T', "\\Draft")],
                &mut flags,
            ),
            b"x-mozilla-status" => mozilla(value.trim(), &mut flags),
            b"x-keywords" | b"x-mozilla-keys" => {
                let words = value.split([' ', ',', '\t']).filter(|word| !word.is_empty());
                for word in words.filter(|word| Keyword::parse(word).is_ok()).take(KEYWORDS_MAX) {
                    add(word, &mut flags);
                }
            }
            _ => {}
        }
    }
    flags
}

fn letters(value: &str, known: &[(char, &str)], flags: &mut Vec<String>) {
    for (_, flag) in known.iter().filter(|(letter, _)| value.contains(*letter)) {
        add(flag, flags);
    }
}

fn mozilla(value: &str, flags: &mut Vec<String>) {
    let bits = u32::from_str_radix(value, 16).unwrap_or(0);
    let known = [
        (0x1, "\\Seen"),
        (0x2, "\\Answered"),
        (0x4, "\\Flagged"),
        (0x8, "\\Deleted"),
        (0x1000, "$Forwarded"),
    ];
    for (_, flag) in known.into_iter().filter(|(bit, _)| bits & bit != 0) {
        add(flag, flags);
    }
}

fn add(flag: &str, flags: &mut Vec<String>) {
    if !flags.iter().any(|known| known.eq_ignore_ascii_case(flag)) {
        flags.push(flag.to_owned());
    }
}
