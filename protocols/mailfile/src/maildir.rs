//! A reader for the messages of one Maildir folder.
//!
//! Only regular files in `cur` and `new` are read; symbolic links are not followed. The letters
//! after `:2,` in a file name are its flags. Lowercase letters refer to the keywords in the folder's
//! `dovecot-keywords` file. A file is unpacked if it is compressed, and is returned only if it then
//! looks like a message.

use crate::compression;
use crate::header::{self, State, Writer};
use estafette_types::Keyword;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Only this much of a `dovecot-keywords` file is read.
const KEYWORDS_MAX_BYTES: u64 = 64 * 1024;
/// A file up to this size is read with one system call.
const FIRST_READ_MAX_BYTES: usize = 1024 * 1024;

/// The keywords of a folder, by the lowercase letter that stands for each in file names.
#[derive(Debug, Default)]
pub struct Keywords(Vec<(char, Keyword)>);

impl Keywords {
    /// Parses a `dovecot-keywords` file. In a line such as `0 $Label1`, the number is the position
    /// of the letter in the alphabet. Invalid lines are ignored.
    pub fn parse(bytes: &[u8]) -> Keywords {
        let parse = |line: &str| {
            let (number, name) = line.split_once(' ')?;
            let number: u8 = number.parse().ok().filter(|number| *number < 26)?;
            Some((char::from(b'a' + number), Keyword::parse(name.trim()).ok()?))
        };
        Keywords(String::from_utf8_lossy(bytes).lines().filter_map(parse).collect())
    }

    /// Whether all 26 letters are in use. Dovecot keeps further keywords only in its index.
    pub fn is_full(&self) -> bool {
        self.0.iter().any(|(letter, _)| *letter == 'z')
    }

    /// Whether the name of a message file has a keyword letter that stands for no valid keyword.
    pub fn lacks_letter_of(&self, file: &Path) -> bool {
        let is_unknown = |letter: char| self.0.iter().all(|(known, _)| *known != letter);
        letters(&file_name(file)).chars().filter(char::is_ascii_lowercase).any(is_unknown)
    }
}

/// A file in `cur` or `new`.
#[derive(Debug, PartialEq, Eq)]
pub struct Entry {
    /// The path of the file.
    pub path: PathBuf,
    /// The IMAP flags and keywords that its name encodes.
    pub flags: Vec<String>,
}

impl Entry {
    /// Returns the state of the message `body` in this file. Its date is set only if the file's
    /// modification time is that of a download: mbsync and OfflineIMAP put `,U=` into their file
    /// names. Thunderbird's names end with `.eml`, and its flags are in the header.
    pub fn state(self, body: &[u8]) -> State {
        let name = file_name(&self.path);
        if name.ends_with(".eml") && self.flags.is_empty() {
            return State::of(body, Writer::Thunderbird);
        }
        let date_ms = attribute(&name, ",U=").and_then(|_| header::date_ms(body));
        State { flags: self.flags, date_ms, ..State::default() }
    }
}

/// The result of reading a message file.
#[derive(Debug, PartialEq, Eq)]
pub enum Content {
    /// A message.
    Body {
        /// The message with CRLF line endings.
        body: Vec<u8>,
        /// The modification time in milliseconds since the Unix epoch.
        date_ms: Option<i64>,
        /// The message is shorter than the `S=` of its file name.
        truncated: bool,
    },
    /// The message exceeds the size limit.
    TooLarge,
    /// The path is a symbolic link, a directory or a special file.
    NotRegularFile,
    /// The file has no content.
    Empty,
    /// The file is encrypted.
    Encrypted,
    /// The file holds neither a message nor a known form of compression.
    Unknown,
}

/// Whether `path` has a `cur` or `new` directory for messages.
pub fn is_maildir(path: &Path) -> bool {
    ["cur", "new"].iter().any(|part| is_part(&path.join(part)))
}

/// Whether `path` is a directory, and not a nested folder that happens to be called `cur`, `new` or
/// `tmp`.
pub(crate) fn is_part(path: &Path) -> bool {
    is_directory(path) && !is_directory(&path.join("cur"))
}

fn is_directory(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_dir())
}

/// Lists the messages of a folder in the order of their arrival, as far as their names show it.
///
/// # Errors
/// Fails if a directory or the `dovecot-keywords` file exists but cannot be read.
pub fn entries(folder: &Path) -> io::Result<Vec<Entry>> {
    let keywords = keywords(folder)?;
    let mut entries = Vec::new();
    // A running server moves files from `new` to `cur`. In this order, no such file is missed.
    for part in ["new", "cur"].map(|part| folder.join(part)).iter().filter(|part| is_part(part)) {
        for entry in fs::read_dir(part)? {
            let path = entry?.path();
            let name = file_name(&path);
            if !name.starts_with('.') {
                entries.push(Entry { flags: flags(&name, &keywords), path });
            }
        }
    }
    entries.sort_by_cached_key(|entry| {
        let name = file_name(&entry.path);
        (attribute(&name, ",U="), attribute(&name, ""), name)
    });
    Ok(entries)
}

pub(crate) fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns the number that follows `key` in a file name, as in `1700000000.M1P2.host,S=1234:2,S`.
pub(crate) fn attribute(name: &str, key: &str) -> Option<u64> {
    name.split_once(key)?.1.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// Returns the letters after `:2,`. On file systems that forbid the colon, `;` or `!` takes its place.
fn letters(name: &str) -> &str {
    let start = [":2,", ";2,", "!2,"].iter().find_map(|mark| name.rfind(mark).map(|at| at + mark.len()));
    let rest = start.and_then(|start| name.get(start..)).unwrap_or_default();
    rest.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default()
}

/// Returns the IMAP flags and keywords that a file name encodes after `:2,`, `;2,` or `!2,`.
pub fn flags(name: &str, keywords: &Keywords) -> Vec<String> {
    let mut flags: Vec<String> = Vec::new();
    for letter in letters(name).chars() {
        let flag = match letter {
            'S' => "\\Seen",
            'R' => "\\Answered",
            'F' => "\\Flagged",
            'T' => "\\Deleted",
            'D' => "\\Draft",
            'P' => "$Forwarded",
            letter => match keywords.0.iter().find(|(known, _)| *known == letter) {
                Some((_, keyword)) => keyword.as_str(),
                None => continue,
            },
        };
        if !flags.iter().any(|known| known == flag) {
            flags.push(flag.to_owned());
        }
    }
    flags
}

/// Reads the `dovecot-keywords` file of a folder, if it has one.
///
/// # Errors
/// Fails if the file exists but cannot be read.
pub fn keywords(folder: &Path) -> io::Result<Keywords> {
    let path = folder.join("dovecot-keywords");
    match fs::symlink_metadata(&path) {
        Ok(metadata) if metadata.is_file() => {}
        _ => return Ok(Keywords::default()),
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(KEYWORDS_MAX_BYTES).read_to_end(&mut bytes)?;
    Ok(Keywords::parse(&bytes))
}

/// Reads a message of at most `limit` bytes, counted after unpacking and the conversion of line
/// endings.
///
/// # Errors
/// Fails if the file cannot be read or unpacked.
pub fn content(path: &Path, limit: usize) -> io::Result<Content> {
    read(path, limit, estafette_mime::to_crlf, header::is_message)
}

/// Reads a message as Dovecot serves it, with CRLF even in binary MIME parts. A file that `is_listed`
/// with a UID is a message, whatever it holds.
///
/// # Errors
/// As [`content`].
pub fn served_content(path: &Path, limit: usize, is_listed: bool) -> io::Result<Content> {
    read(path, limit, estafette_mime::all_to_crlf, if is_listed { |_| true } else { header::is_message })
}

/// Reads and unpacks a file of `size` bytes, until it exceeds `limit`; `None` if it is encrypted.
fn unpacked(path: &Path, size: u64, limit: usize) -> io::Result<Option<Vec<u8>>> {
    let mut file = File::open(path)?;
    let mut start = vec![0; usize::try_from(size).unwrap_or(usize::MAX).min(FIRST_READ_MAX_BYTES) + 1];
    let read = file.read(&mut start)?;
    start.truncate(read);
    if read as u64 == size && !compression::may_be_packed(&start) {
        return Ok(Some(start));
    }
    let Some(content) = compression::unpack(start.as_slice().chain(file), u64::MAX)? else { return Ok(None) };
    let mut body = Vec::new();
    content.take((limit as u64).saturating_add(1)).read_to_end(&mut body)?;
    Ok(Some(body))
}

fn read(
    path: &Path,
    limit: usize,
    to_crlf: fn(Vec<u8>) -> Vec<u8>,
    is_message: fn(&[u8]) -> bool,
) -> io::Result<Content> {
    let metadata = fs::symlink_metadata(path)?;
    if !metadata.is_file() {
        return Ok(Content::NotRegularFile);
    }
    let date_ms = metadata.modified().ok().and_then(|modified| match modified.duration_since(UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_millis()).ok(),
        Err(before) => i64::try_from(before.duration().as_millis()).ok().map(|ms| -ms),
    });
    let Some(body) = unpacked(path, metadata.len(), limit)? else { return Ok(Content::Encrypted) };
    let size = body.len() as u64;
    let body = to_crlf(body);
    if body.len() > limit {
        return Ok(Content::TooLarge);
    }
    if !is_message(&body) {
        return Ok(if body.is_empty() { Content::Empty } else { Content::Unknown });
    }
    // Some writers count CRLF line endings in `S=`.
    let announced = attribute(&file_name(path), ",S=");
    let truncated = announced.is_some_and(|announced| size < announced && body.len() as u64 != announced);
    Ok(Content::Body { body, date_ms, truncated })
}
