//! Packets: a length of 32 bits, a code of one byte, and data. The names are those of `mfdef.h`.

use crate::Error;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use estafette_smtp::Reply;
use estafette_types::EnhancedStatus;

/// The most data in a packet that is sent (`MILTER_CHUNK_SIZE`).
pub(crate) const DATA_MAX_BYTES: usize = 65_535;

/// A command, and the `SMFIP_` options by which a milter declines it, or will not respond to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Command {
    pub(crate) code: u8,
    pub(crate) declined: u32,
    pub(crate) unanswered: u32,
}

pub(crate) const OPTNEG: Command = Command { code: b'O', declined: 0, unanswered: 0 };
pub(crate) const CONNECT: Command = Command { code: b'C', declined: 0x1, unanswered: 0x1000 };
pub(crate) const HELO: Command = Command { code: b'H', declined: 0x2, unanswered: 0x2000 };
pub(crate) const MAIL: Command = Command { code: b'M', declined: 0x4, unanswered: 0x4000 };
pub(crate) const RCPT: Command = Command { code: b'R', declined: 0x8, unanswered: 0x8000 };
pub(crate) const DATA: Command = Command { code: b'T', declined: 0x200, unanswered: 0x1_0000 };
pub(crate) const HEADER: Command = Command { code: b'L', declined: 0x20, unanswered: 0x80 };
pub(crate) const EOH: Command = Command { code: b'N', declined: 0x40, unanswered: 0x4_0000 };
pub(crate) const BODY: Command = Command { code: b'B', declined: 0x10, unanswered: 0x8_0000 };
pub(crate) const BODYEOB: Command = Command { code: b'E', declined: 0, unanswered: 0 };
pub(crate) const MACRO: u8 = b'D';

pub(crate) const ACCEPT: u8 = b'a';
pub(crate) const CONTINUE: u8 = b'c';
pub(crate) const DISCARD: u8 = b'd';
pub(crate) const PROGRESS: u8 = b'p';
pub(crate) const QUARANTINE: u8 = b'q';
pub(crate) const REJECT: u8 = b'r';
pub(crate) const SKIP: u8 = b's';
pub(crate) const TEMPFAIL: u8 = b't';
pub(crate) const REPLYCODE: u8 = b'y';
pub(crate) const REPLBODY: u8 = b'b';
pub(crate) const ADDHEADER: u8 = b'h';
pub(crate) const INSHEADER: u8 = b'i';
pub(crate) const CHGHEADER: u8 = b'm';
/// `ADDRCPT`, `ADDRCPT_PAR`, `DELRCPT` and `CHGFROM`.
pub(crate) const ENVELOPE_EDITS: &[u8] = b"+2-e";

pub(crate) fn put(output: &mut BytesMut, code: u8, data: &[u8]) {
    output.put_u32(u32::try_from(data.len() + 1).unwrap_or(u32::MAX));
    output.put_u8(code);
    output.put_slice(data);
}

/// Takes the code and the data of the first packet, once it is complete.
pub(crate) fn take(input: &mut BytesMut, max_bytes: usize) -> Result<Option<(u8, Bytes)>, Error> {
    let Some((length, rest)) = input.split_first_chunk::<4>() else { return Ok(None) };
    let length = u32::from_be_bytes(*length) as usize;
    if length == 0 || length - 1 > max_bytes {
        return Err(Error::Length(length));
    }
    if rest.len() < length {
        return Ok(None);
    }
    input.advance(4);
    Ok(Some((input.get_u8(), input.split_to(length - 1).freeze())))
}

/// Ends each text with NUL. A NUL inside a text becomes a space.
pub(crate) fn strings<T: AsRef<[u8]>>(texts: &[T]) -> Vec<u8> {
    let mut data = Vec::new();
    for text in texts {
        data.extend(text.as_ref().iter().map(|byte| if *byte == 0 { b' ' } else { *byte }));
        data.push(0);
    }
    data
}

/// Takes a text that ends with NUL.
pub(crate) fn string(data: &mut Bytes) -> Option<Bytes> {
    let text = data.split_to(data.iter().position(|byte| *byte == 0)?);
    data.advance(1);
    Some(text)
}

/// Takes a text for people, and returns its beginning in printable ASCII and line feeds.
pub(crate) fn text(data: &mut Bytes) -> Option<String> {
    const TEXT_MAX_BYTES: usize = 1000;
    let printable = |byte: &u8| if matches!(byte, b'\n' | b' '..=b'~') { char::from(*byte) } else { '?' };
    Some(string(data)?.iter().filter(|byte| **byte != b'\r').take(TEXT_MAX_BYTES).map(printable).collect())
}

/// Parses a negative SMTP reply of one or more lines, in which `%` is doubled.
pub(crate) fn reply(text: &str) -> Option<Reply> {
    let (code, class) = match text.get(..3)?.parse().ok()? {
        // The session stays open, so the reply must not announce its end.
        421 => (451, 4),
        521 => (554, 5),
        code @ 400..=499 => (code, 4),
        code @ 500..=599 => (code, 5),
        _ => return None,
    };
    let mut status = None;
    let mut lines = Vec::new();
    for line in text.lines().filter_map(|line| line.get(4..)) {
        let (first, rest) = line.split_once(' ').unwrap_or((line, ""));
        let own = EnhancedStatus::parse(first);
        status = status.or(own);
        lines.push(if own.is_some() { rest } else { line });
    }
    let (subject, detail) = status.map_or((7, 1), |status| (status.subject, status.detail));
    Some(Reply::new(code, (class, subject, detail), lines.join("\n").replace("%%", "%")))
}
