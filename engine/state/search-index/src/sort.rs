//! The keys by which SORT, THREAD (RFC 5256) and `Email/query` order messages.
//!
//! A segment stores them in columns, so that a sort reads only what it needs. A column holds one
//! record for each email, with its length. An empty record means that the email was unreadable.
//! Emails outside the index get the same records from their headers.

use crate::content::Content;
use crate::error::{Damaged, Error};
use crate::rows::{Cursor, put_bytes};
use estafette_mime::{Envelope, EnvelopeAddress, Field, date, decode_words, fields};
use smallvec::SmallVec;

/// The number of bytes of a subject that are kept.
const SUBJECT_MAX_BYTES: usize = 512;
/// The number of bytes that are kept of each part of an address.
const ADDRESS_MAX_BYTES: usize = 256;
/// The number of references that are kept: the first, and the last ones.
const REFERENCES_MAX: usize = 64;

/// The keys that a caller needs. The others are left empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SortFields {
    /// [`SortKeys::sent`].
    pub date: bool,
    /// [`SortKeys::subject`].
    pub subject: bool,
    /// [`SortKeys::from`], [`SortKeys::to`] and [`SortKeys::cc`].
    pub addresses: bool,
    /// [`SortKeys::message_id`] and [`SortKeys::references`].
    pub references: bool,
}

/// The sort keys of a message. Of a repeated header, the first one counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SortKeys<'a> {
    /// The Date header in seconds since 1970; `None` if it is missing or names no valid day.
    pub sent: Option<i64>,
    /// The decoded subject, of at most 512 bytes.
    pub subject: &'a str,
    /// The first address in From.
    pub from: SortAddress<'a>,
    /// The first address in To.
    pub to: SortAddress<'a>,
    /// The first address in Cc.
    pub cc: SortAddress<'a>,
    /// A hash of the normalized Message-ID; `None` if there is no valid one.
    pub message_id: Option<u64>,
    /// The hashes of the IDs in References, or else of the first in In-Reply-To (RFC 5256 §3). The
    /// oldest comes first. Of more than 64, those after the first are omitted.
    pub references: &'a [u64],
}

/// An address of an envelope. What is missing is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SortAddress<'a> {
    /// The decoded display name.
    pub name: &'a str,
    /// The local part, or the name of a group.
    pub local: &'a str,
    /// The domain.
    pub domain: &'a str,
}

/// A row of sort keys. The numbers are on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Column {
    /// 0, or 1 and the time (i64 BE).
    Date = 0,
    /// The subject, with its length.
    Subject = 1,
    /// Name, local part and domain of From, To and Cc, each with its length.
    Addresses = 2,
    /// 0, or 1 and the Message-ID; then the references (all u64 BE).
    References = 3,
}

impl Column {
    pub(crate) const ALL: [Column; 4] =
        [Column::Date, Column::Subject, Column::Addresses, Column::References];

    pub(crate) fn selected(wanted: SortFields) -> Vec<Column> {
        let flags = [wanted.date, wanted.subject, wanted.addresses, wanted.references];
        Column::ALL.into_iter().zip(flags).filter(|(_, is_wanted)| *is_wanted).map(|(one, _)| one).collect()
    }
}

/// The first value of each header that sort keys come from.
#[derive(Default)]
pub(crate) struct KeyHeaders<'a>([Option<&'a [u8]>; 5]);

impl<'a> KeyHeaders<'a> {
    const NAMES: [&'static str; 5] = ["Date", "Subject", "Message-ID", "References", "In-Reply-To"];

    /// Takes the next field of the header.
    pub(crate) fn note(&mut self, field: &Field<'a>) {
        if let Some((_, value)) = Self::NAMES.into_iter().zip(&mut self.0).find(|(name, _)| field.is(name)) {
            value.get_or_insert(field.value());
        }
    }

    /// Appends the message's record in a column. It is never empty.
    pub(crate) fn write(&self, column: Column, envelope: Option<&Envelope>, record: &mut Vec<u8>) {
        let [date, subject, message_id, references, in_reply_to] = self.0.map(Option::unwrap_or_default);
        match column {
            Column::Date => put_optional(record, sent(date).map(i64::to_be_bytes)),
            Column::Subject => {
                put_bytes(record, decode_words(subject, SUBJECT_MAX_BYTES).as_bytes());
            }
            Column::Addresses => {
                let none = EnvelopeAddress::default();
                let lists = envelope.map(|envelope| [&envelope.from, &envelope.to, &envelope.cc]);
                for address in lists.map_or([None; 3], |lists| lists.map(|list| list.first())) {
                    let EnvelopeAddress { name, mailbox, host, .. } = address.unwrap_or(&none);
                    for part in [name, mailbox, host] {
                        let text = decode_words(part.as_deref().unwrap_or_default(), ADDRESS_MAX_BYTES);
                        put_bytes(record, text.as_bytes());
                    }
                }
            }
            Column::References => {
                put_optional(record, message_ids(message_id).next().map(hash));
                let mut ids: Vec<&[u8]> = message_ids(references).collect();
                if ids.is_empty() {
                    ids.extend(message_ids(in_reply_to).next());
                }
                if ids.len() > REFERENCES_MAX {
                    ids.drain(1..=ids.len() - REFERENCES_MAX);
                }
                record.extend(ids.into_iter().flat_map(hash));
            }
        }
    }
}

/// Computes the records of a message that is not indexed. Without columns, it reads nothing.
pub(crate) fn compute(columns: &[Column], content: &mut Content<'_>) -> Result<Vec<Vec<u8>>, Error> {
    let mut records = vec![Vec::new(); columns.len()];
    if !columns.is_empty() {
        let structure = content.outline()?;
        let header = content.fields_named(&KeyHeaders::NAMES)?;
        let mut keys = KeyHeaders::default();
        fields(&header).for_each(|field| keys.note(&field));
        for (column, record) in columns.iter().zip(&mut records) {
            keys.write(*column, structure.envelope(), record);
        }
    }
    Ok(records)
}

/// Splits a column into the records of its emails.
pub(crate) fn records(row: &[u8], emails: usize) -> Result<Vec<&[u8]>, Damaged> {
    let mut rest = Cursor(row);
    (0..emails).map(|_| rest.bytes()).collect()
}

/// Decodes one record of each of some columns. `references` is a buffer.
pub(crate) fn decode<'a, 'r: 'a>(
    records: impl Iterator<Item = (Column, &'r [u8])>,
    references: &'a mut Vec<u64>,
) -> Result<SortKeys<'a>, Damaged> {
    let text = |rest: &mut Cursor<'r>| std::str::from_utf8(rest.bytes()?).map_err(|_| Damaged);
    let mut keys = SortKeys::default();
    references.clear();
    for (column, record) in records {
        let rest = &mut Cursor(record);
        match column {
            Column::Date => keys.sent = optional(rest)?.map(i64::from_be_bytes),
            Column::Subject => keys.subject = text(rest)?,
            Column::Addresses => {
                for address in [&mut keys.from, &mut keys.to, &mut keys.cc] {
                    *address = SortAddress { name: text(rest)?, local: text(rest)?, domain: text(rest)? };
                }
            }
            Column::References => {
                keys.message_id = optional(rest)?.map(u64::from_be_bytes);
                references.extend(rest.0.as_chunks().0.iter().copied().map(u64::from_be_bytes));
            }
        }
    }
    Ok(SortKeys { references, ..keys })
}

fn put_optional(record: &mut Vec<u8>, value: Option<[u8; 8]>) {
    record.push(value.is_some().into());
    record.extend(value.into_iter().flatten());
}

fn optional(rest: &mut Cursor<'_>) -> Result<Option<[u8; 8]>, Damaged> {
    if rest.number()? == 0 { Ok(None) } else { Ok(rest.take(8)?.try_into().ok()) }
}

/// A Date header in seconds since 1970. An invalid zone counts as UTC, and an invalid time as midnight
/// (RFC 5256 §2.2).
fn sent(value: &[u8]) -> Option<i64> {
    if let Some(time) = date::parse(value) {
        return Some(time.unix_timestamp());
    }
    // RFC 5322 §3.3 knows no earlier year. Faulty programs wrote 2002 as `0102`.
    let day = date::parse_day(value).filter(|day| day.year() >= 1900)?;
    let midnight = day.midnight().assume_utc().unix_timestamp();
    let clock = value.split(u8::is_ascii_whitespace).find(|word| word.contains(&b':'));
    Some(midnight + clock.and_then(seconds_of_day).unwrap_or(0))
}

/// Reads `hh:mm` or `hh:mm:ss`.
fn seconds_of_day(clock: &[u8]) -> Option<i64> {
    let mut parts = std::str::from_utf8(clock).ok()?.split(':').map(|part| part.parse::<u8>().ok());
    let numbers = [parts.next()??, parts.next()??, parts.next().unwrap_or(Some(0))?];
    let [hour, minute, second] = numbers.map(i64::from);
    (hour < 24 && minute < 60 && second <= 60).then_some((hour * 60 + minute) * 60 + second)
}

/// The texts between angle brackets that have an `@` (RFC 5322 §3.6.4).
fn message_ids(value: &[u8]) -> impl Iterator<Item = &[u8]> {
    value.split_inclusive(|byte| *byte == b'>').filter_map(|part| {
        let part = part.strip_suffix(b">")?;
        part.get(memchr::memrchr(b'<', part)? + 1..).filter(|id| id.contains(&b'@'))
    })
}

/// IDs that differ only in quoting or folding are equal (RFC 5256 §3).
fn hash(id: &[u8]) -> [u8; 8] {
    let is_kept = |byte: &u8| !byte.is_ascii_whitespace() && !matches!(byte, b'"' | b'\\');
    let id: SmallVec<u8, 128> = id.iter().copied().filter(is_kept).collect();
    blake3::hash(&id).as_bytes().first_chunk().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_zone_is_utc_and_an_invalid_time_is_midnight() {
        for (value, expected) in [
            ("Thu, 1 Jan 1970 02:00:05 +0100", Some(3605)),
            ("Thu, 1 Jan 1970 02:00:05", Some(7205)),
            ("1 Jan 70 2:00 Eastern Daylight Time", Some(7200)),
            ("2 Jan 1970 25:00:00 +0000", Some(86_400)),
            ("2 Jan 1970", Some(86_400)),
            ("2 Feb 0102 11:39:51 +0200", None),
            ("yesterday 02:00", None),
        ] {
            assert_eq!(sent(value.as_bytes()), expected, "{value}");
        }
    }
}
