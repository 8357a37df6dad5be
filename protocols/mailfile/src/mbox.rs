//! A streaming reader for mbox files (RFC 4155) in the variants mboxrd, mboxo and mboxcl2.
//!
//! A message starts at a separator, which is a line that begins with `From `:
//!
//! - A line with a date, or `From -` alone, is a separator after an empty line or before a header
//!   field. `From ` alone is one after an empty line.
//! - Any other such line is a separator before a header field if two of these are true: it follows
//!   an empty line, it names a sender, and the file's first separator has no date either.
//!
//! The empty line before a separator is not part of the message. mutt and Dovecot do not quote
//! `From ` lines, and give the size of the body in `Content-Length`. That size is trusted only if a
//! separator or the end of the file follows it.
//!
//! Memory use is bounded by one message, up to the size limit, before and after the conversion of
//! line endings, and by twice the largest `Content-Length` that is checked.

use crate::header::{self, Writer};
use crate::lookahead::{CHUNK_MAX_BYTES, Lookahead};
use std::io::{self, BufRead};
use time::macros::format_description;
use time::{PrimitiveDateTime, UtcOffset};

/// The largest `Content-Length` that is checked, unless the size limit is higher. It is far above
/// the usual limit, so that an oversized message is skipped whole.
const LENGTH_MAX_BYTES: usize = 256 * 1024 * 1024;
/// Only this much of a separator is searched for a date.
const SEPARATOR_MAX_BYTES: usize = 1024;

/// How the writer of a file protected lines that begin with `From `.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quoting {
    /// [`Quoting::None`] for a message with a correct `Content-Length`, otherwise [`Quoting::Mboxrd`].
    Auto,
    /// One `>` is removed from lines that match `>+From `.
    Mboxrd,
    /// The `>` is removed from lines that begin with `>From `.
    Mboxo,
    /// No line is changed.
    None,
}

/// A message of an mbox file.
#[derive(Debug, PartialEq, Eq)]
pub struct Message {
    /// The byte offset of its separator.
    pub offset: u64,
    /// The message with CRLF line endings, except in binary MIME parts.
    pub body: Vec<u8>,
    /// The date of the separator in milliseconds since the Unix epoch. A date without a numeric zone
    /// is taken as UTC.
    pub date_ms: Option<i64>,
    /// The program that writes separators of this form.
    pub writer: Writer,
    /// The file ends before the `Content-Length` of this message, although that of the previous
    /// message was correct.
    pub truncated: bool,
}

/// The result of reading one message.
#[derive(Debug, PartialEq, Eq)]
pub enum Entry {
    /// A message within the size limit.
    Message(Message),
    /// A message that was skipped because it exceeds the size limit.
    TooLarge {
        /// The byte offset of its separator.
        offset: u64,
    },
}

/// The text of a message that is being read, with the line endings of the file.
struct Partial {
    body: Vec<u8>,
    limit: usize,
    too_large: bool,
    /// An empty line that was read. It belongs to the message only if more text follows.
    pending_blank: Option<&'static [u8]>,
    /// The next chunk starts a line.
    line_start: bool,
}

impl Partial {
    fn push(&mut self, bytes: &[u8]) {
        if self.too_large || self.body.len().saturating_add(bytes.len()) > self.limit {
            self.too_large = true;
            self.body = Vec::new();
        } else {
            self.body.extend_from_slice(bytes);
        }
    }

    fn keep_blank(&mut self) {
        if let Some(blank) = self.pending_blank.take() {
            self.push(blank);
        }
    }

    /// Appends a chunk of a line.
    fn append(&mut self, chunk: &[u8], quoting: Quoting) {
        self.keep_blank();
        if self.line_start && is_blank(chunk) {
            self.pending_blank = Some(if chunk == b"\n" { b"\n" } else { b"\r\n" });
            return;
        }
        let chunk = if self.line_start { unquoted(chunk, quoting) } else { chunk };
        self.line_start = chunk.ends_with(b"\n");
        self.push(chunk);
    }

    fn is_empty(&self) -> bool {
        self.body.is_empty() && !self.too_large
    }
}

/// Reads the messages of an mbox file in order.
pub struct Mbox<R> {
    input: Lookahead<R>,
    limit: usize,
    /// The largest `Content-Length` that is checked.
    length_max: usize,
    quoting: Quoting,
    /// The first separator has no date.
    undated: bool,
    /// The previous message had a correct `Content-Length`.
    counted: bool,
}

impl<R: BufRead> Mbox<R> {
    /// Reads up to the first message. Returns `None` if the source is not an mbox file. Messages
    /// larger than `limit` bytes will be skipped.
    ///
    /// # Errors
    /// Fails if the source cannot be read.
    pub fn open(source: R, limit: usize, quoting: Quoting) -> io::Result<Option<Mbox<R>>> {
        let mut input = Lookahead::new(source);
        while is_blank(input.line(0)) {
            let length = input.line(0).len();
            input.consume(length);
        }
        let first = input.line(0);
        let undated = separator_date(first).is_none();
        let is_empty = first.is_empty();
        let is_whole = first.ends_with(b"\n");
        let length_max = LENGTH_MAX_BYTES.max(limit);
        let mut mbox = Mbox { input, limit, length_max, quoting, undated, counted: false };
        if is_whole && mbox.is_separator(0, true) {
            return Ok(Some(mbox));
        }
        mbox.input.end()?;
        Ok(is_empty.then_some(mbox))
    }

    /// Checks no `Content-Length` above the size limit.
    pub(crate) fn with_short_lookahead(self) -> Mbox<R> {
        Mbox { length_max: self.limit, ..self }
    }

    /// The number of bytes that were consumed so far.
    pub fn offset(&self) -> u64 {
        self.input.offset()
    }

    /// Returns the next message, or `None` at the end of the file. Empty messages are skipped.
    ///
    /// # Errors
    /// Fails if the source cannot be read. The message in which that happens is not returned.
    pub fn next_entry(&mut self) -> io::Result<Option<Entry>> {
        loop {
            let offset = self.input.offset();
            let separator = self.input.line(0);
            if separator.is_empty() {
                return self.input.end().map(|()| None);
            }
            let length = separator.len();
            let date_ms = separator_date(separator);
            let writer = writer(separator);
            self.input.consume(length);
            let (text, truncated) = self.read_text(writer)?;
            let body = estafette_mime::to_crlf(text.body);
            if text.too_large || body.len() > self.limit {
                return Ok(Some(Entry::TooLarge { offset }));
            }
            if !body.is_empty() {
                return Ok(Some(Entry::Message(Message { offset, body, date_ms, writer, truncated })));
            }
        }
    }

    /// Reads up to the next separator. Also returns whether the message is truncated.
    fn read_text(&mut self, writer: Writer) -> io::Result<(Partial, bool)> {
        let limit = self.limit;
        let mut text =
            Partial { body: Vec::new(), limit, too_large: false, pending_blank: None, line_start: true };
        let was_counted = std::mem::take(&mut self.counted);
        let mut in_header = true;
        let mut length = None;
        loop {
            if text.line_start && self.is_separator(0, text.pending_blank.is_some() || text.is_empty()) {
                return Ok((text, false));
            }
            let chunk = self.input.line(0);
            if chunk.is_empty() {
                self.input.end()?;
                return Ok((text, false));
            }
            // Thunderbird and Takeout quote. In their files, the field is the sender's own.
            if in_header && text.line_start && writer == Writer::Other {
                length = content_length(chunk).filter(|length| *length <= self.length_max).or(length);
            }
            text.append(chunk, self.quoting);
            let read = chunk.len();
            self.input.consume(read);
            in_header &= text.pending_blank.is_none();
            if let Some(length) = length.take_if(|_| !in_header) {
                if let Some(gap) = self.gap_after(length) {
                    self.read_counted(&mut text, length);
                    self.input.consume(gap);
                    self.counted = true;
                    return Ok((text, false));
                }
                // A complete file ends with an empty line.
                let rest = self.input.peek(length);
                if was_counted
                    && rest.len() < length
                    && !rest.ends_with(b"\n\n")
                    && !rest.ends_with(b"\n\r\n")
                {
                    self.read_counted(&mut text, length);
                    self.input.end()?;
                    return Ok((text, true));
                }
            }
        }
    }

    /// If a message can end `length` bytes ahead, returns the size of the empty line after it.
    fn gap_after(&mut self, length: usize) -> Option<usize> {
        let body = Some(self.input.peek(length)).filter(|body| body.len() == length)?;
        let ends_line = body.last().is_none_or(|byte| *byte == b'\n');
        let next = self.input.line(length);
        let gap = if is_blank(next) { next.len() } else { 0 };
        let at_end = self.input.line(length + gap).is_empty();
        (at_end || (gap > 0 || ends_line) && self.is_separator(length + gap, gap > 0)).then_some(gap)
    }

    /// Appends a body of `left` bytes, or the rest of the file if that is less.
    fn read_counted(&mut self, text: &mut Partial, mut left: usize) {
        let quoting = if self.quoting == Quoting::Auto { Quoting::None } else { self.quoting };
        while let Some(chunk) = Some(self.input.line(0)).filter(|chunk| left > 0 && !chunk.is_empty()) {
            let chunk = chunk.get(..left).unwrap_or(chunk);
            text.append(chunk, quoting);
            let read = chunk.len();
            self.input.consume(read);
            left -= read;
        }
        text.keep_blank();
    }

    /// Whether the line that starts `at` bytes ahead is a separator.
    fn is_separator(&mut self, at: usize, after_blank: bool) -> bool {
        if self.input.peek(at + 5).get(at..) != Some(b"From ".as_slice()) {
            return false;
        }
        let line = self.input.line(at);
        if line.len() >= CHUNK_MAX_BYTES {
            return false;
        }
        let rest = line.get(5..).unwrap_or_default().trim_ascii();
        if rest.is_empty() {
            return after_blank;
        }
        let is_plain = rest == b"-" || separator_date(line).is_some();
        let sender = sender(line);
        let has_sender = sender == b"-" || sender.contains(&b'@') || sender.starts_with(b"MAILER");
        let next = at + line.len();
        let before_field = header::is_field(self.input.line(next));
        if is_plain {
            after_blank || before_field
        } else {
            before_field && if after_blank { has_sender || self.undated } else { has_sender && self.undated }
        }
    }
}

fn is_blank(line: &[u8]) -> bool {
    matches!(line, b"\n" | b"\r\n")
}

fn unquoted(line: &[u8], quoting: Quoting) -> &[u8] {
    let quotes = line.iter().take_while(|byte| **byte == b'>').count();
    let is_quoted = match quoting {
        Quoting::Auto | Quoting::Mboxrd => quotes >= 1,
        Quoting::Mboxo => quotes == 1,
        Quoting::None => false,
    };
    match line.get(quotes..) {
        Some(rest) if is_quoted && rest.starts_with(b"From ") => line.get(1..).unwrap_or(line),
        _ => line,
    }
}

fn content_length(line: &[u8]) -> Option<usize> {
    const NAME: &[u8] = b"Content-Length:";
    let (_, value) = line.split_at_checked(NAME.len()).filter(|(name, _)| name.eq_ignore_ascii_case(NAME))?;
    std::str::from_utf8(value).ok()?.trim().parse().ok()
}

/// The word after `From `, which is empty if there is none.
fn sender(separator: &[u8]) -> &[u8] {
    separator.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).nth(1).unwrap_or_default()
}

fn writer(separator: &[u8]) -> Writer {
    match sender(separator) {
        b"" | b"-" => Writer::Thunderbird,
        id if id.ends_with(b"@xxx") => Writer::Takeout,
        _ => Writer::Other,
    }
}

/// Parses the `asctime` date of a separator, such as `Sat Jan  3 01:05:34 1996`, into milliseconds
/// since the Unix epoch. Writers differ: some omit the seconds, and some put a zone before or after
/// the year.
fn separator_date(line: &[u8]) -> Option<i64> {
    const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    let text = String::from_utf8_lossy(line.get(..line.len().min(SEPARATOR_MAX_BYTES))?);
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
