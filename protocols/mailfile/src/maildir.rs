//! A reader for Maildir directories and their Maildir++ subfolders, where `.A.B` is the mailbox
//! `A/B`.
//!
//! Only regular files in `cur` and `new` are read; symbolic links to files are not followed. The
//! letters after `:2,` in a file name are its flags. Lowercase letters refer to the keywords in the
//! folder's `dovecot-keywords` file. The date of a message is the modification time of its file.

use estafette_imap::codec::utf7;
use estafette_types::{Keyword, MailboxName, NameError};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Only this much of a `dovecot-keywords` file is read.
const KEYWORDS_MAX_BYTES: u64 = 64 * 1024;
/// The size of the read buffer.
const CHUNK_BYTES: usize = 64 * 1024;

/// The reason why a subfolder has no mailbox name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FolderNameError {
    /// The directory name is not UTF-8.
    #[error("its name is not UTF-8")]
    NotUtf8,
    /// The decoded name is not a valid mailbox name.
    #[error(transparent)]
    Invalid(#[from] NameError),
}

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
}

/// The top-level Maildir or one of its subfolders.
#[derive(Debug)]
pub struct Folder {
    /// The directory that contains `cur` and `new`.
    pub path: PathBuf,
    /// The name of the corresponding mailbox.
    pub mailbox: Result<MailboxName, FolderNameError>,
}

/// A file in `cur` or `new`.
#[derive(Debug, PartialEq, Eq)]
pub struct Entry {
    /// The path of the file.
    pub path: PathBuf,
    /// The IMAP flags and keywords that its name encodes.
    pub flags: Vec<String>,
}

/// The result of reading a message file.
#[derive(Debug, PartialEq, Eq)]
pub enum Content {
    /// A complete message.
    Body {
        /// The message with CRLF line endings.
        body: Vec<u8>,
        /// The modification time in milliseconds since the Unix epoch.
        date_ms: Option<i64>,
    },
    /// The message exceeds the size limit.
    TooLarge,
    /// The path is a symbolic link, a directory or a special file.
    NotRegularFile,
}

/// Whether `path` contains a `cur` or `new` directory.
pub fn is_maildir(path: &Path) -> bool {
    ["cur", "new"].iter().any(|part| path.join(part).is_dir())
}

/// Lists `root` and then its subfolders, sorted by directory name. With a `base`, the root maps to
/// that mailbox and the subfolders to its children. Otherwise the root maps to `INBOX` and the
/// subfolders to top-level mailboxes.
///
/// # Errors
/// Fails if `root` cannot be listed.
pub fn folders(root: &Path, base: Option<&MailboxName>) -> io::Result<Vec<Folder>> {
    let top = base.cloned().unwrap_or_else(MailboxName::inbox);
    let mut names: Vec<OsString> = Vec::new();
    for entry in fs::read_dir(root)? {
        let entry = entry?;
        let name = entry.file_name();
        let dotted = name.as_encoded_bytes().starts_with(b".");
        if dotted && entry.file_type()?.is_dir() && is_maildir(&entry.path()) {
            names.push(name);
        }
    }
    names.sort();
    let mut folders = vec![Folder { path: root.to_owned(), mailbox: Ok(top) }];
    for name in names {
        let mailbox = mailbox_name(&name, base);
        folders.push(Folder { path: root.join(&name), mailbox });
    }
    Ok(folders)
}

/// Converts the directory name of a subfolder to a mailbox name below `base`. Each level is decoded
/// from modified UTF-7 (RFC 3501 §5.1.3), or taken literally if it is not valid in that encoding.
///
/// # Errors
/// Fails if the result is not a valid mailbox name.
pub fn mailbox_name(name: &OsStr, base: Option<&MailboxName>) -> Result<MailboxName, FolderNameError> {
    let text = name.to_str().ok_or(FolderNameError::NotUtf8)?;
    let text = text.strip_prefix('.').unwrap_or(text);
    // A slash within a level would otherwise start a new level.
    let level =
        |level: &str| utf7::decode(level.as_bytes()).unwrap_or_else(|| level.to_owned()).replace('/', "_");
    let levels: Vec<String> = text.split('.').map(level).collect();
    let name = levels.join("/");
    let whole = base.map_or_else(|| name.clone(), |base| format!("{base}/{name}"));
    Ok(MailboxName::parse(&whole)?)
}

/// Lists the messages in `cur` and then those in `new`, each sorted by file name.
///
/// # Errors
/// Fails if a directory or the `dovecot-keywords` file exists but cannot be read.
pub fn entries(folder: &Path) -> io::Result<Vec<Entry>> {
    let keywords = keywords(folder)?;
    let mut entries = Vec::new();
    for part in ["cur", "new"] {
        let listed = match fs::read_dir(folder.join(part)) {
            Ok(listed) => listed,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(error),
        };
        let mut names: Vec<OsString> = Vec::new();
        for entry in listed {
            let name = entry?.file_name();
            if !name.as_encoded_bytes().starts_with(b".") {
                names.push(name);
            }
        }
        names.sort();
        for name in names {
            let flags = flags(&name.to_string_lossy(), &keywords);
            entries.push(Entry { path: folder.join(part).join(name), flags });
        }
    }
    Ok(entries)
}

/// Returns the IMAP flags and keywords that a file name encodes after `:2,`. On file systems that
/// forbid the colon, `;` or `!` takes its place.
pub fn flags(name: &str, keywords: &Keywords) -> Vec<String> {
    let start = [":2,", ";2,", "!2,"].iter().find_map(|mark| name.rfind(mark).map(|at| at + mark.len()));
    let letters = start.and_then(|start| name.get(start..)).unwrap_or_default();
    let mut flags: Vec<String> = Vec::new();
    for letter in letters.chars().take_while(char::is_ascii_alphabetic) {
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
fn keywords(folder: &Path) -> io::Result<Keywords> {
    let path = folder.join("dovecot-keywords");
    match fs::symlink_metadata(&path) {
        Ok(metadata) if metadata.is_file() => {}
        _ => return Ok(Keywords::default()),
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(KEYWORDS_MAX_BYTES).read_to_end(&mut bytes)?;
    Ok(Keywords::parse(&bytes))
}

/// Reads a message of at most `limit` bytes, counted after the conversion of line endings.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn content(path: &Path, limit: usize) -> io::Result<Content> {
    let metadata = fs::symlink_metadata(path)?;
    if !metadata.is_file() {
        return Ok(Content::NotRegularFile);
    }
    let date_ms = metadata.modified().ok().and_then(|modified| match modified.duration_since(UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_millis()).ok(),
        Err(before) => i64::try_from(before.duration().as_millis()).ok().map(|ms| -ms),
    });
    let mut file = File::open(path)?;
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut body = Vec::new();
    loop {
        let read = match file.read(&mut chunk) {
            Ok(0) => return Ok(Content::Body { body, date_ms }),
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        push(&mut body, chunk.get(..read).unwrap_or_default());
        if body.len() > limit {
            return Ok(Content::TooLarge);
        }
    }
}

/// Appends bytes and converts each bare LF to CRLF.
fn push(body: &mut Vec<u8>, bytes: &[u8]) {
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        match line.strip_suffix(b"\n") {
            Some(text) => {
                body.extend_from_slice(text);
                let end: &[u8] = if body.last() == Some(&b'\r') { b"\n" } else { b"\r\n" };
                body.extend_from_slice(end);
            }
            None => body.extend_from_slice(line),
        }
    }
}
