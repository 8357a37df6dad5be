//! Dovecot's own files: the UIDs of a Maildir folder, the format of POP3 unique IDs, and passwd-file.
//!
//! A file that `dovecot-uidlist` does not name yet gets the UID that Dovecot would give it next, so
//! that a client which still syncs with Dovecot learns the same one.

use crate::courier;
use crate::maildir::{self, Keywords, attribute};
use estafette_types::{Size, Uid, UidValidity};
use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// The longest line of `dovecot-uidlist`.
const LINE_MAX_BYTES: u64 = 8 * 1024;
/// The greatest width of a variable in a UIDL format.
const WIDTH_MAX: usize = 32;
/// The beginnings of the extra fields of a passwd-file that permit a login only under a condition.
const LOGIN_CONDITIONS: [&str; 5] =
    ["allow_nets", "allow_real_nets", "check_client_", "delay_until", "noauthenticate"];

/// The files of a folder by their base names.
pub(crate) type Files = HashMap<Box<str>, ListedFile>;

/// Returns the directory with the UIDs and keywords of `folder`, in a Maildir at `root` whose control
/// files are below `control`. In a separate tree, INBOX has a directory like any other folder.
pub fn control_directory(root: &Path, control: &Path, folder: &Path) -> PathBuf {
    let inboxes = [".INBOX", "INBOX"].into_iter().filter(|_| folder == root && control != root);
    let inbox = inboxes.map(|name| control.join(name)).find(|path| path.join("dovecot-uidlist").exists());
    inbox.unwrap_or_else(|| control.join(folder.strip_prefix(root).unwrap_or(folder)))
}

/// The first line of `dovecot-uidlist`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UidlistHeader {
    /// UIDVALIDITY.
    pub uid_validity: UidValidity,
    /// A lower bound of UIDNEXT.
    pub uid_next: Uid,
    /// The folder's GUID; empty in version 1.
    pub guid: String,
    /// Whether the line is from Courier's list, which is read if Dovecot has none.
    pub is_courier: bool,
}

impl UidlistHeader {
    /// Parses `3 V<uidvalidity> N<next> G<guid>`, or `1 <uidvalidity> <next>`.
    pub fn parse(line: &str) -> Option<UidlistHeader> {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        let field = |letter: char| words.iter().find_map(|word| word.strip_prefix(letter));
        let (validity, next) = match *words.as_slice() {
            ["1", validity, next] => (validity, next),
            ["3", ..] => (field('V')?, field('N')?),
            _ => return None,
        };
        let uid_next = Uid::new(next.parse().ok()?).unwrap_or(Uid::MIN);
        let guid = field('G').unwrap_or_default().to_owned();
        Some(UidlistHeader {
            uid_validity: UidValidity(validity.parse().ok()?),
            uid_next,
            guid,
            is_courier: false,
        })
    }

    /// Reads the header in a [`control_directory`]; `None` if the folder has no list of UIDs.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is damaged.
    pub fn read(folder: &Path) -> io::Result<Option<UidlistHeader>> {
        Ok(open_uidlist(folder)?.map(|(header, _)| header))
    }
}

/// Parses a further line of `dovecot-uidlist` into the UID, the optional fields and the base name.
pub fn uidlist_line(line: &str) -> Option<(Uid, &str, &str)> {
    let (uid, rest) = line.trim_end_matches(['\r', '\n']).split_once(' ')?;
    let (fields, name) = match rest.strip_prefix(':') {
        Some(name) => ("", name),
        None => rest.split_once(" :").unwrap_or(("", rest)),
    };
    Some((Uid::new(uid.parse().ok()?)?, fields, base_name(name)))
}

pub(crate) fn base_name(name: &str) -> &str {
    name.split(':').next().unwrap_or(name)
}

fn damaged() -> io::Error {
    let advice = "dovecot-uidlist or another control file is damaged; repair it with `doveadm force-resync`";
    io::Error::new(io::ErrorKind::InvalidData, advice)
}

pub(crate) fn read_line(file: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    file.take(LINE_MAX_BYTES).read_until(b'\n', &mut line)?;
    if line.len() as u64 == LINE_MAX_BYTES {
        return Err(damaged());
    }
    // A line without its end is still being written.
    Ok(line.ends_with(b"\n").then(|| String::from_utf8_lossy(&line).into_owned()))
}

/// Opens a control file, unless it is absent. A link or a special file counts as damage.
pub(crate) fn open_regular(path: &Path) -> io::Result<Option<BufReader<File>>> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
        Ok(metadata) if !metadata.is_file() => Err(damaged()),
        Ok(_) => Ok(Some(BufReader::new(File::open(path)?))),
    }
}

fn open_uidlist(control: &Path) -> io::Result<Option<(UidlistHeader, BufReader<File>)>> {
    for (name, is_courier) in [("dovecot-uidlist", false), (courier::UIDS, true)] {
        let Some(mut file) = open_regular(&control.join(name))? else { continue };
        let Some(line) = read_line(&mut file)? else { break };
        let header = UidlistHeader::parse(&line).ok_or_else(damaged)?;
        return Ok(Some((UidlistHeader { is_courier, ..header }, file)));
    }
    Ok(None)
}

/// A message file.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ListedFile {
    /// The path within the folder, such as `cur/NAME:2,S`.
    pub file: PathBuf,
    /// The UID; `None` in a folder that Dovecot has never opened.
    pub uid: Option<Uid>,
    /// The POP3 unique ID, if Dovecot has saved one.
    pub unique_id: Option<Box<str>>,
    /// The GUID, if it is not the base name.
    pub guid: Option<Box<str>>,
    /// Whether the UID is in the list, and not only predicted.
    pub is_listed: bool,
    /// Courier's keywords, which are not in the file name.
    pub keywords: Vec<String>,
}

impl ListedFile {
    /// The file name without its flags, which never changes.
    pub fn base_name(&self) -> String {
        base_name(&maildir::file_name(&self.file)).to_owned()
    }

    /// The IMAP flags and keywords.
    pub fn flags(&self, keywords: &Keywords) -> Vec<String> {
        let mut flags = maildir::flags(&maildir::file_name(&self.file), keywords);
        flags.extend_from_slice(&self.keywords);
        flags
    }
}

/// The messages of a Maildir folder, with their UIDs.
#[derive(Debug)]
pub struct Listing {
    /// The header of `dovecot-uidlist`, with the true UIDNEXT.
    pub header: Option<UidlistHeader>,
    /// The files in the order of their UIDs.
    pub files: Vec<ListedFile>,
    /// The folder's keywords.
    pub keywords: Keywords,
}

impl Listing {
    /// Lists a folder. With `thorough`, the directories are read twice, because one reading can miss a
    /// file that Dovecot renames meanwhile. `control` is its [`control_directory`].
    ///
    /// # Errors
    /// Fails if a directory or one of Dovecot's files cannot be read.
    pub fn read(folder: &Path, control: &Path, thorough: bool) -> io::Result<Listing> {
        let mut found = HashMap::new();
        (0..=usize::from(thorough)).try_for_each(|_| find_files(folder, &mut found))?;
        let mut header = None;
        if let Some((mut head, mut list)) = open_uidlist(control)? {
            let mut last = None;
            while let Some(line) = read_line(&mut list)? {
                let (uid, fields, name) = uidlist_line(&line).ok_or_else(damaged)?;
                if last.replace(uid) >= Some(uid) {
                    return Err(damaged());
                }
                head.uid_next = head.uid_next.max(Uid(uid.0.saturating_add(1)));
                if let Some(file) = found.get_mut(name) {
                    let field = |letter: char| fields.split(' ').find_map(|field| field.strip_prefix(letter));
                    file.uid = Some(uid);
                    file.is_listed = true;
                    file.unique_id = field('P').map(Box::from);
                    file.guid = field('G').map(Box::from);
                }
            }
            header = Some(head);
        }
        if header.as_ref().is_none_or(|header| header.is_courier) {
            courier::add_unique_ids(folder, &mut found)?;
            courier::add_keywords(folder, &mut found)?;
        }
        let mut files: Vec<ListedFile> = found.into_values().collect();
        files.sort_unstable_by_key(|file| (file.uid.is_none(), file.uid));
        let listed = files.partition_point(|file| file.uid.is_some());
        let unlisted = files.get_mut(listed..).unwrap_or_default();
        unlisted.sort_by_cached_key(|file| {
            let name = maildir::file_name(&file.file);
            (attribute(&name, ""), attribute(&name, ".M"), name)
        });
        if let Some(header) = &mut header {
            for file in unlisted {
                file.uid = Some(header.uid_next);
                header.uid_next = Uid(header.uid_next.0.checked_add(1).ok_or_else(damaged)?);
            }
        }
        Ok(Listing { header, files, keywords: maildir::keywords(control)? })
    }
}

/// Adds the files of a folder under their base names.
fn find_files(folder: &Path, found: &mut Files) -> io::Result<()> {
    // A running server moves files from `new` to `cur`. In this order, no such file is missed.
    for part in ["new", "cur"].into_iter().filter(|part| maildir::is_part(&folder.join(part))) {
        for entry in fs::read_dir(folder.join(part))? {
            let file = Path::new(part).join(entry?.file_name());
            let name = maildir::file_name(&file);
            if name.starts_with('.') {
                continue;
            }
            // Two files with one base name are two messages, unless one is the other renamed.
            let is_other = |known: &ListedFile| known.file != file && folder.join(&known.file).exists();
            let key = match found.get(base_name(&name)).is_some_and(is_other) {
                true => format!("{part}/{name}").into(),
                false => base_name(&name).into(),
            };
            found.insert(key, ListedFile { file, ..ListedFile::default() });
        }
    }
    Ok(())
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece {
    Text(char),
    FileName,
    Guid,
    Number { is_uid: bool, is_hex: bool, zeros: usize },
}

/// Dovecot's setting `pop3_uidl_format`, with the variables `%u`, `%v`, `%f` and `%g`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UidlFormat(Vec<Piece>);

/// A UIDL format has a variable that is not supported, or does not tell messages apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the format needs %u, %f or %g, and may have only these and %v, with a width such as 08 and X")]
pub struct UidlFormatError;

impl FromStr for UidlFormat {
    type Err = UidlFormatError;

    fn from_str(text: &str) -> Result<UidlFormat, UidlFormatError> {
        let mut pieces = Vec::new();
        let mut characters = text.chars().peekable();
        while let Some(character) = characters.next() {
            if character != '%' {
                pieces.push(Piece::Text(character));
                continue;
            }
            let width: String = std::iter::from_fn(|| characters.next_if(char::is_ascii_digit)).collect();
            let zeros = width.parse().ok().filter(|zeros| width.starts_with('0') && *zeros <= WIDTH_MAX);
            let zeros = zeros.or(width.is_empty().then_some(0)).ok_or(UidlFormatError)?;
            let is_hex = characters.next_if_eq(&'X').is_some();
            pieces.push(match characters.next() {
                Some(letter @ ('u' | 'v')) => Piece::Number { is_uid: letter == 'u', is_hex, zeros },
                Some('f') if zeros == 0 && !is_hex => Piece::FileName,
                Some('g') if zeros == 0 && !is_hex => Piece::Guid,
                _ => return Err(UidlFormatError),
            });
        }
        let is_distinct = |piece: &Piece| {
            matches!(piece, Piece::FileName | Piece::Guid | Piece::Number { is_uid: true, .. })
        };
        if pieces.iter().any(is_distinct) { Ok(UidlFormat(pieces)) } else { Err(UidlFormatError) }
    }
}

impl UidlFormat {
    /// The unique ID of a message. Without a `guid`, the base name is its GUID.
    pub fn unique_id(
        &self,
        uid_validity: UidValidity,
        uid: Uid,
        base_name: &str,
        guid: Option<&str>,
    ) -> String {
        let text = |piece: &Piece| match *piece {
            Piece::Text(character) => character.to_string(),
            Piece::FileName => base_name.to_owned(),
            Piece::Guid => guid.unwrap_or(base_name).to_owned(),
            Piece::Number { is_uid, is_hex, zeros } => {
                let number = if is_uid { uid.0 } else { uid_validity.0 };
                if is_hex { format!("{number:0zeros$x}") } else { format!("{number:0zeros$}") }
            }
        };
        self.0.iter().map(text).collect()
    }
}

/// A line of a passwd-file: `user:password:uid:gid:gecos:home:shell:extra fields`.
#[derive(Clone, PartialEq, Eq)]
pub struct PasswdEntry<'a> {
    /// The login name, with or without a domain.
    pub user: &'a str,
    /// The hash, with or without `{SCHEME}`. It may be empty.
    pub password: &'a str,
    /// The first part of the GECOS field.
    pub real_name: &'a str,
    /// The home directory. It may be empty.
    pub home: &'a str,
    /// The storage limit in bytes, if the line has one. 0 is unlimited.
    pub quota_bytes: Option<u64>,
    /// Whether `nologin`, `deny` or `fail` is set.
    pub is_disabled: bool,
    /// The name of a field such as `allow_nets`, which permits a login only under a condition.
    pub login_condition: Option<&'a str>,
    /// Whether the quota limits the number of messages.
    pub limits_messages: bool,
}

impl<'a> PasswdEntry<'a> {
    /// Parses a line; `None` for an empty line or a comment.
    pub fn parse(line: &'a str) -> Option<PasswdEntry<'a>> {
        let fields: Vec<&str> = line.trim_end_matches('\r').splitn(8, ':').collect();
        let field = |index: usize| fields.get(index).copied().unwrap_or_default();
        let user = Some(field(0).trim()).filter(|user| !user.is_empty() && !user.starts_with('#'))?;
        let extra = || field(7).split(' ').map(|word| word.split_once('=').unwrap_or((word, "")));
        let quota_bytes = extra().find_map(|(name, value)| match name.trim_start_matches("userdb_") {
            "quota_rule" => value.strip_prefix("*:")?.split(':').find_map(|limit| {
                let storage = limit.strip_prefix("storage=").and_then(|size| size_bytes(size, "K"));
                storage.or_else(|| size_bytes(limit.strip_prefix("bytes=")?, ""))
            }),
            "quota_storage_size" => size_bytes(value, ""),
            _ => None,
        });
        let is_disabled = extra().any(|(name, _)| matches!(name, "nologin" | "deny" | "fail"));
        let is_condition = |name: &&str| LOGIN_CONDITIONS.iter().any(|start| name.starts_with(start));
        let login_condition = extra().map(|(name, _)| name).find(is_condition);
        let limits_messages = extra().any(|(name, value)| match name.trim_start_matches("userdb_") {
            "quota_rule" => {
                value.split(':').any(|limit| limit.starts_with("messages=") && limit != "messages=0")
            }
            "quota_message_count" => value != "0",
            _ => false,
        });
        let real_name = field(4).split(',').next().unwrap_or_default();
        Some(PasswdEntry {
            user,
            password: field(1),
            real_name,
            home: field(5),
            quota_bytes,
            is_disabled,
            login_condition,
            limits_messages,
        })
    }
}

/// Parses a size whose units are powers of 1024. A bare number has the unit `default`. No limit is 0.
fn size_bytes(text: &str, default: &str) -> Option<u64> {
    if text.eq_ignore_ascii_case("unlimited") {
        return Some(0);
    }
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let unit = if unit.is_empty() { default } else { unit.trim_end_matches(['B', 'b', 'i']) };
    let size = if unit.is_empty() { format!("{number}B") } else { format!("{number}{unit}iB") };
    size.parse::<Size>().ok().map(Size::bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unlisted_files_follow_the_highest_uid_that_was_ever_listed() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
        ["cur", "new"].iter().for_each(|part| fs::create_dir(folder.path().join(part)).unwrap());
        for name in ["cur/5.a:2,S", "cur/4.b:2,", "new/9.M20P1.h", "new/9.M3P1.h", "new/4.b"] {
            write(name, "x");
        }
        write("dovecot-uidlist", "3 V77 N2 Gab\n3 W9 Pold :5.a\n6 :4.b\n8 :expunged\n9 :half");
        let listing = Listing::read(folder.path(), folder.path(), true).unwrap();
        let found: Vec<_> = listing.files.iter().map(|f| (f.base_name(), f.uid.unwrap().value())).collect();
        let expected = [("5.a", 3), ("4.b", 6), ("4.b", 9), ("9.M3P1.h", 10), ("9.M20P1.h", 11)];
        assert_eq!(found, expected.map(|(name, uid)| (name.to_owned(), uid)));
        assert_eq!(listing.files[0].unique_id.as_deref(), Some("old"));
        assert_eq!(listing.header.unwrap().uid_next.value(), 12);
        write("dovecot-uidlist", "3 V77 N2\n6 :4.b\n3 :5.a\n");
        assert!(Listing::read(folder.path(), folder.path(), false).is_err());
    }

    #[test]
    fn unique_ids_follow_their_format() {
        let validity = UidValidity(255.try_into().unwrap());
        let uid = Uid::new(26).unwrap();
        let id = |text: &str| {
            text.parse::<UidlFormat>().map(|format| format.unique_id(validity, uid, "1.h", None))
        };
        assert_eq!(id("%08Xu%08Xv").unwrap(), "0000001a000000ff");
        assert_eq!((id("UID%u-%v").unwrap(), id("%f").unwrap()), ("UID26-255".into(), "1.h".into()));
        assert!(["%v", "%m", "%Mf", "%8u", "%u%", ""].iter().all(|text| id(text).is_err()));
    }

    #[test]
    fn a_passwd_line_has_a_name_a_quota_and_a_state() {
        let entry =
            PasswdEntry::parse("a@b:{X}y:1:1:Ann,,:/h::userdb_quota_rule=*:storage=2G nologin").unwrap();
        assert_eq!((entry.user, entry.password, entry.real_name), ("a@b", "{X}y", "Ann"));
        assert_eq!((entry.quota_bytes, entry.is_disabled), (Some(2 << 30), true));
        let quota =
            |rule: &str| PasswdEntry::parse(&format!("a:::::::quota_rule=*:{rule}")).unwrap().quota_bytes;
        assert_eq!([quota("storage=3"), quota("bytes=3"), quota("messages=3")], [Some(3072), Some(3), None]);
        assert!(PasswdEntry::parse("# a:b").is_none() && PasswdEntry::parse("").is_none());
    }
}
