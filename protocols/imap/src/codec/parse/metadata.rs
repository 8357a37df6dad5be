//! GETMETADATA and SETMETADATA (RFC 5464 §5).

use super::cursor::{Cursor, Parsed};
use super::mailbox::{argument, mailbox};
use crate::codec::fault::Fault;
use crate::codec::metadata::{ENTRIES_MAX, ENTRY_MAX_BYTES, GetMetadata, SetMetadata};

/// How many options a GETMETADATA may have.
const OPTIONS_MAX: usize = 10;

/// The grammar puts the options before the mailbox, and the examples of the RFC after it. Clients
/// follow both.
pub(super) fn get(cursor: &mut Cursor<'_>) -> Parsed<GetMetadata> {
    let mut max_size = None;
    let mut depth = 0;
    cursor.space()?;
    if cursor.peek() == Some(b'(') {
        (max_size, depth) = options(cursor)?;
        cursor.space()?;
    }
    let mailbox = mailbox(cursor)?;
    cursor.space()?;
    if cursor.starts_with("(MAXSIZE ") || cursor.starts_with("(DEPTH ") {
        (max_size, depth) = options(cursor)?;
        cursor.space()?;
    }
    let entries = match cursor.peek() {
        Some(b'(') => cursor.list(ENTRIES_MAX, "entries", false, entry)?,
        _ => vec![entry(cursor)?],
    };
    Ok(GetMetadata { mailbox, entries, max_size, depth })
}

fn options(cursor: &mut Cursor<'_>) -> Parsed<(Option<u64>, usize)> {
    let mut max_size = None;
    let mut depth = 0;
    cursor.list(OPTIONS_MAX, "options", true, |cursor| {
        if cursor.eat_word("MAXSIZE") {
            max_size = Some(cursor.number64()?);
        } else if cursor.eat_word("DEPTH") {
            depth = match cursor.atom("a depth")?.to_ascii_lowercase().as_str() {
                "0" => 0,
                "1" => 1,
                "infinity" => usize::MAX,
                _ => return Err(Fault::Expected("0, 1 or infinity")),
            };
        } else {
            return Err(Fault::Expected("MAXSIZE or DEPTH"));
        }
        Ok(())
    })?;
    Ok((max_size, depth))
}

pub(super) fn set(cursor: &mut Cursor<'_>) -> Parsed<SetMetadata> {
    let mailbox = argument(cursor)?;
    cursor.space()?;
    let entries = cursor.list(ENTRIES_MAX, "entries", false, |cursor| {
        let name = entry(cursor)?;
        if name.matches('/').count() < 2 {
            return Err(Fault::Expected("an entry name below /private or /shared"));
        }
        cursor.space()?;
        Ok((name, value(cursor)?))
    })?;
    Ok(SetMetadata { mailbox, entries })
}

/// `value = nstring / literal8`
fn value(cursor: &mut Cursor<'_>) -> Parsed<Option<Vec<u8>>> {
    if cursor.eat_text("NIL") {
        return Ok(None);
    }
    Ok(Some(match cursor.literal() {
        Some(literal) => literal.body.to_bytes().to_vec(),
        None => cursor.string()?.into_owned(),
    }))
}

/// An entry name (RFC 5464 §3.2), in lower case.
fn entry(cursor: &mut Cursor<'_>) -> Parsed<String> {
    let name = cursor.text()?.to_ascii_lowercase();
    let mut levels = name.split('/');
    let valid = name.len() <= ENTRY_MAX_BYTES
        && name.bytes().all(|byte| matches!(byte, b' '..=b'~') && !matches!(byte, b'*' | b'%'))
        && matches!((levels.next(), levels.next()), (Some(""), Some("private" | "shared")))
        && levels.all(|level| !level.is_empty());
    if valid { Ok(name) } else { Err(Fault::Expected("an entry name below /private or /shared")) }
}
