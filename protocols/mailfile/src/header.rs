//! The state that mail programs keep in the header of a stored message: flags, labels and deletion.
//!
//! A message carries the state fields of every program that ever stored it, and those that its
//! sender made up. Only the fields of the program that wrote the file are believed. In particular,
//! no other field can cause a message to be left out or filed elsewhere.

use crate::gmail::Labels;
use estafette_mime::{Field, date, fields};
use estafette_types::Keyword;

/// Only this much of a message is searched for header fields.
const HEADER_MAX_BYTES: usize = 256 * 1024;
/// The number of lines among which a message must have its first header field.
const FIRST_FIELD_LINES_MAX: usize = 4;
/// The number of bytes that decide whether a file is a message.
const START_BYTES: usize = 4096;
/// The amount by which `Date` may lie after the time of delivery before it is taken as wrong.
const CLOCK_SKEW_MAX_MS: i64 = 24 * 3600 * 1000;

/// The fields that Thunderbird and Takeout put before the original header.
const PREPENDED: [&str; 7] = [
    "X-Account-Key",
    "X-UIDL",
    "X-Mozilla-Status",
    "X-Mozilla-Status2",
    "X-Mozilla-Keys",
    "X-GM-THRID",
    "X-Gmail-Labels",
];
/// The other fields that programs add or change when a stored message is read, flagged or copied.
const VOLATILE: [&str; 10] = [
    "Status",
    "X-Status",
    "X-Keywords",
    "X-Label",
    "X-UID",
    "X-IMAPbase",
    "Content-Length",
    "Lines",
    "X-TUID",
    "X-OfflineIMAP",
];

/// The bit of `X-Mozilla-Status` for a message that was deleted or moved, but not yet compacted away.
const MOZILLA_EXPUNGED: u32 = 0x8;
/// The flags of `X-Mozilla-Status` and, in the upper half, of `X-Mozilla-Status2`.
const MOZILLA_FLAGS: [(u32, &str); 6] = [
    (0x1, "\\Seen"),
    (0x2, "\\Answered"),
    (0x4, "\\Flagged"),
    (0x1000, "$Forwarded"),
    (0x0020_0000, "\\Deleted"),
    (0x0080_0000, "$MDNSent"),
];

/// The program that wrote a file, as far as its separators or its name show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writer {
    /// Thunderbird, whose separators are `From - DATE`.
    Thunderbird,
    /// Google Takeout, whose separators are `From ID@xxx DATE`.
    Takeout,
    /// Any other program.
    Other,
}

/// The state of a stored message.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct State {
    /// IMAP flags and keywords, which are valid and distinct.
    pub flags: Vec<String>,
    /// The message was deleted, and only waits for its file to be compacted.
    pub expunged: bool,
    /// The Gmail labels, if the message comes from Takeout.
    pub labels: Option<Labels>,
    /// The message's own date in milliseconds since the Unix epoch, if the date in its separator or
    /// of its file is only that of a copy.
    pub date_ms: Option<i64>,
}

impl State {
    /// Reads the state from the header of a message.
    pub fn of(message: &[u8], writer: Writer) -> State {
        let has = |name| first(message, name).is_some();
        // Dovecot numbers every message that it has seen, so its own fields are the newest.
        let is_prepended = |name| {
            let mut prepended = header(message).take_while(|field| is_any(field, &PREPENDED));
            !has("X-UID") && prepended.any(|field| field.is(name))
        };
        let mut state = State::default();
        if has("X-Mozilla-Status") && (writer == Writer::Thunderbird || is_prepended("X-Mozilla-Status")) {
            // A field below a trace field came with the message, so its sender may have written it.
            let mut above_trace =
                header(message).take_while(|field| !is_any(field, &["Received", "Return-Path"]));
            state.expunged = state.add_mozilla(message) & MOZILLA_EXPUNGED != 0
                && above_trace.any(|field| field.is("X-Mozilla-Status"));
            state.date_ms = date_ms(message);
            return state;
        }
        let is_takeout = (writer == Writer::Takeout || is_prepended("X-Gmail-Labels")) && !has("X-UID");
        if let Some(value) = first(message, "X-Gmail-Labels").filter(|_| is_takeout) {
            let labels = Labels::parse(value);
            labels.flags.iter().for_each(|flag| state.add(flag));
            state.labels = Some(labels);
            return state;
        }
        if ["Status", "X-Status", "X-Keywords", "X-UID"].into_iter().any(has) {
            state.add_unix(message);
        } else {
            state.add_mozilla(message);
        }
        state.date_ms = (writer == Writer::Thunderbird).then(|| date_ms(message)).flatten();
        state
    }

    /// Adds the flags of mutt, Dovecot and UW-IMAP.
    fn add_unix(&mut self, message: &[u8]) {
        const STATUS: &[(u8, &str)] = &[(b'R', "\\Seen"), (b'D', "\\Deleted")];
        const X_STATUS: &[(u8, &str)] =
            &[(b'A', "\\Answered"), (b'F', "\\Flagged"), (b'D', "\\Deleted"), (b'T', "\\Draft")];
        for field in header(message) {
            let value = field.value().trim_ascii();
            if field.is("X-Keywords") {
                self.add_keywords(value);
            }
            // Senders use the same names for words, as in `Status: Delivered`.
            if is_any(&field, &["Status", "X-Status"])
                && value.iter().all(|byte| b"ROUNDAFT$ ".contains(byte))
            {
                let known = if field.is("Status") { STATUS } else { X_STATUS };
                known
                    .iter()
                    .filter(|(letter, _)| value.contains(letter))
                    .for_each(|(_, flag)| self.add(flag));
            }
        }
    }

    /// Adds Thunderbird's flags, and returns its status bits. Of repeated fields, it updates only the
    /// first.
    fn add_mozilla(&mut self, message: &[u8]) -> u32 {
        let number = |name| {
            let text = std::str::from_utf8(first(message, name)?).ok()?;
            u32::from_str_radix(text.trim(), 16).ok()
        };
        let bits = (number("X-Mozilla-Status").unwrap_or(0) & 0xffff)
            | (number("X-Mozilla-Status2").unwrap_or(0) & 0xffff_0000);
        MOZILLA_FLAGS.iter().filter(|(bit, _)| bits & bit != 0).for_each(|(_, flag)| self.add(flag));
        self.add_keywords(first(message, "X-Mozilla-Keys").unwrap_or_default());
        bits
    }

    fn add_keywords(&mut self, value: &[u8]) {
        let text = String::from_utf8_lossy(value);
        let words = text.split([' ', ',', '\t', '\r', '\n']);
        words.filter(|word| Keyword::parse(word).is_ok()).for_each(|word| self.add(word));
    }

    fn add(&mut self, flag: &str) {
        /// The most flags of one message, which is more than a mailbox can have.
        const FLAGS_MAX: usize = 200;
        if self.flags.len() < FLAGS_MAX && !self.flags.iter().any(|known| known.eq_ignore_ascii_case(flag)) {
            self.flags.push(flag.to_owned());
        }
    }
}

fn header(message: &[u8]) -> impl Iterator<Item = Field<'_>> {
    fields(message.get(..HEADER_MAX_BYTES).unwrap_or(message))
}

fn first<'a>(message: &'a [u8], name: &str) -> Option<&'a [u8]> {
    header(message).find(|field| field.is(name)).map(|field| field.value())
}

fn is_any(field: &Field<'_>, names: &[&str]) -> bool {
    names.iter().any(|name| field.is(name))
}

/// Returns the date of a message in milliseconds since the Unix epoch. This is its `Date`, or the
/// time of its last delivery if `Date` is missing, invalid or in the future.
pub fn date_ms(message: &[u8]) -> Option<i64> {
    let parse = |value: &[u8]| date::parse(value.trim_ascii()).map(|time| time.unix_timestamp() * 1000);
    let received =
        first(message, "Received").and_then(|value| parse(value.rsplit(|byte| *byte == b';').next()?));
    let sent = first(message, "Date").and_then(parse);
    sent.filter(|sent| received.is_none_or(|received| *sent <= received + CLOCK_SKEW_MAX_MS)).or(received)
}

/// Whether the first message of an mbox is the pseudo-message in which UW-IMAP and Dovecot keep the
/// folder's UIDVALIDITY. Unlike mail, it was never received.
pub fn is_folder_data(message: &[u8]) -> bool {
    let is_numbers = |value: &[u8]| value.trim_ascii().first().is_some_and(u8::is_ascii_digit);
    first(message, "X-IMAP").is_some_and(is_numbers) && first(message, "Received").is_none()
}

/// Passes to `sink`, in order, the parts of a message that stay the same however it is stored: all
/// but the state fields and the `>` before `From ` at the start of a line.
pub fn stable_parts(message: &[u8], mut sink: impl FnMut(&[u8])) {
    let mut start = 0;
    let mut omit = |from: usize, to: usize| {
        sink(message.get(start..from).unwrap_or_default());
        start = to;
    };
    let mut header_end = 0;
    for field in header(message) {
        header_end = field.raw.end;
        if is_any(&field, &PREPENDED) || is_any(&field, &VOLATILE) {
            omit(field.raw.start, field.raw.end);
        }
    }
    let body = message.get(header_end..).unwrap_or_default();
    for last in memchr::memmem::find_iter(body, b">From ") {
        let before = body.get(..last).unwrap_or_default();
        let line = before.iter().rposition(|byte| *byte != b'>').filter(|at| before.get(*at) == Some(&b'\n'));
        if let Some(line_feed) = line {
            omit(header_end + line_feed + 1, header_end + last + 1);
        }
    }
    omit(message.len(), message.len());
}

/// Whether a line begins like a header field. This is stricter than RFC 5322 §3.6.8, which would
/// admit much binary data.
pub(crate) fn is_field(line: &[u8]) -> bool {
    let name = line.iter().take_while(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(byte)).count();
    line.first().is_some_and(u8::is_ascii_alphabetic) && line.get(name) == Some(&b':')
}

/// Whether data begins like a message: with a header field, or with an empty header and text. A few
/// lines of text, such as an mbox separator, may precede the field.
pub(crate) fn is_message(data: &[u8]) -> bool {
    let is_text = |bytes: &[u8]| bytes.iter().all(|byte| *byte >= b' ' || b"\t\n\r\x0c\x1b".contains(byte));
    let start = data.get(..START_BYTES).unwrap_or(data);
    let start = start.strip_prefix("\u{feff}".as_bytes()).unwrap_or(start);
    if start.starts_with(b"\r\n") || start.starts_with(b"\n") {
        return is_text(start);
    }
    for line in start.split(|byte| *byte == b'\n').take(FIRST_FIELD_LINES_MAX) {
        // Random data often begins with a letter and a colon, but hardly with a longer name.
        if is_field(line) && (is_text(line) || !line.iter().take(4).any(|byte| *byte == b':')) {
            return true;
        }
        if !is_text(line) {
            return false;
        }
    }
    false
}

/// Whether data begins like an mbox or like a message with a sender, rather than like the index or
/// the settings of a mail program.
pub(crate) fn is_mail(data: &[u8]) -> bool {
    let is_trace =
        |field: Field<'_>| is_any(&field, &["From", "Received", "Return-Path", "Message-ID", "Subject"]);
    data.starts_with(b"From ") || is_field(data) && header(data).any(is_trace)
}
