//! Courier's own files in a Maildir folder: the keywords and the POP3 unique IDs.
//!
//! Its list of UIDs has the first format of Dovecot's, so [`crate::dovecot`] reads that one. Memory is
//! proportional to the number of messages.

use crate::dovecot::{Files, ListedFile, base_name, open_regular, read_line};
use crate::maildir::{Entry, file_name};
use estafette_types::Keyword;
use std::path::Path;
use std::{fs, io};

/// The file with the UIDs of a folder.
pub(crate) const UIDS: &str = "courierimapuiddb";
/// The directory with the keywords of a folder.
pub(crate) const KEYWORDS: &str = "courierimapkeywords";
/// The most keywords that a file may list, and that are read for one message.
const KEYWORDS_MAX: usize = 1024;

/// Parses a line `NAME SIZE UID:VALIDITY` of `courierpop3dsizelist` into the base name and the unique
/// ID. A message from before Courier had such numbers is known by its base name.
pub fn pop3_line(line: &str) -> Option<(&str, String)> {
    let mut words = line.split_ascii_whitespace();
    let name = base_name(words.next().filter(|name| !name.starts_with('/'))?);
    let mut numbers = words.nth(1).unwrap_or("0").split(':');
    Some(match numbers.next()? {
        "0" => (name, name.to_owned()),
        uid => (name, format!("UID{uid}-{}", numbers.next()?)),
    })
}

/// Parses a line `NAME:0 2` of the file `:list` into the base name and its share of the `known` keywords.
pub fn keywords_line<'a>(line: &'a str, known: &[String]) -> Option<(&'a str, Vec<String>)> {
    let (name, numbers) = line.split_once(':')?;
    let keyword = |number: &str| known.get(number.parse::<usize>().ok()?).cloned();
    Some((name, numbers.split_ascii_whitespace().take(known.len()).filter_map(keyword).collect()))
}

/// Gives the files of a folder their unique IDs.
pub(crate) fn add_unique_ids(folder: &Path, files: &mut Files) -> io::Result<()> {
    let Some(mut list) = open_regular(&folder.join("courierpop3dsizelist"))? else { return Ok(()) };
    while let Some(line) = read_line(&mut list)? {
        if let Some((name, id)) = pop3_line(&line)
            && let Some(file) = files.get_mut(name)
        {
            file.unique_id = Some(id.into());
        }
    }
    Ok(())
}

/// Reads one keyword from each line, up to an empty line or the end.
fn read_keywords(file: &mut impl io::BufRead) -> io::Result<Vec<String>> {
    let mut keywords = Vec::new();
    while let Some(line) = read_line(file)?.filter(|line| !line.trim().is_empty()) {
        if keywords.len() == KEYWORDS_MAX || Keyword::parse(line.trim()).is_err() {
            let reason = format!("{KEYWORDS} has an invalid keyword, or too many; use `import imap`");
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        keywords.push(line.trim().to_owned());
    }
    Ok(keywords)
}

/// Whether Courier may have keywords for one of these messages. Its files are stale in a folder that
/// Dovecot has taken over.
pub(crate) fn has_keywords(folder: &Path, entries: &[Entry]) -> bool {
    if !folder.join(KEYWORDS).exists() || folder.join("dovecot-uidlist").exists() {
        return false;
    }
    let mut files = Files::new();
    for entry in entries {
        files.insert(base_name(&file_name(&entry.path)).into(), ListedFile::default());
    }
    add_keywords(folder, &mut files).is_err() || files.values().any(|file| !file.keywords.is_empty())
}

/// Gives the files of a folder their keywords. The updates `.N.NAME` override `:list` in the order of
/// their numbers, and the update `NAME` overrides those.
pub(crate) fn add_keywords(folder: &Path, files: &mut Files) -> io::Result<()> {
    let directory = folder.join(KEYWORDS);
    if !fs::symlink_metadata(&directory).is_ok_and(|metadata| metadata.is_dir()) {
        return Ok(());
    }
    if let Some(mut list) = open_regular(&directory.join(":list"))? {
        let known = read_keywords(&mut list)?;
        while let Some(line) = read_line(&mut list)? {
            if let Some((name, keywords)) = keywords_line(&line, &known)
                && let Some(file) = files.get_mut(name)
            {
                file.keywords = keywords;
            }
        }
    }
    let mut updates = Vec::new();
    for entry in fs::read_dir(&directory)? {
        let update = entry?.file_name().to_string_lossy().into_owned();
        let numbered = update.strip_prefix('.').and_then(|rest| rest.split_once('.'));
        let (number, name) = numbered.unwrap_or(("", &update));
        updates.push((number.parse().unwrap_or(u64::MAX), name.to_owned(), directory.join(&update)));
    }
    updates.sort();
    for (_, name, path) in updates {
        if let Some(file) = files.get_mut(name.as_str())
            && let Some(mut update) = open_regular(&path)?
        {
            file.keywords = read_keywords(&mut update)?;
        }
    }
    Ok(())
}
