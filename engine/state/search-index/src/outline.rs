//! The outlines of emails: their MIME structures and envelopes, without the header block. A listing
//! of a mailbox reads them in place of the messages.
//!
//! A page holds the outlines of [`PAGE_EMAILS`] consecutive email IDs. Pages lie outside the segments,
//! so that a merge does not write them again.
//!
//! - key: shard (u32) ‖ account (u64) ‖ `u64::MAX` ‖ 0 (u8) ‖ page (u64), big-endian.
//! - payload: for each email its ID, the beginning of its blob's hash, and its outline with its length.
//!
//! Invariants:
//! - An outline is used only for the blob that it names, so a reader needs no manifest and no snapshot.
//! - An outline leaves the index together with the words of its email.
//! - Any outline may be absent. The reader then parses the message.

use crate::error::{Damaged, Error};
use crate::rows::{self, Cursor, put_bytes, put_number};
use bytes::Bytes;
use estafette_mailbox::{AccountRef, AccountView};
use estafette_mime::Structure;
use estafette_storage::{Batch, BlobHash, Direction, Family, Read, Store};
use estafette_types::EmailId;
use std::collections::BTreeMap;
use std::ops::Range;

/// The number of email IDs that a page covers.
const PAGE_EMAILS: u64 = 32;
/// Larger outlines are not kept, which bounds the size of a page.
const OUTLINE_MAX_BYTES: usize = 8 * 1024;
/// The number of bytes of a blob's hash that a record holds.
const HASH_BYTES: usize = 8;

fn key(at: AccountRef, page: u64) -> Vec<u8> {
    let shard = at.shard.0.to_be_bytes();
    let account = at.account.0.to_be_bytes();
    [&shard[..], &account, &u64::MAX.to_be_bytes(), &[0], &page.to_be_bytes()].concat()
}

struct Record<'a> {
    email: EmailId,
    hash: &'a [u8],
    outline: &'a [u8],
}

impl<'a> Record<'a> {
    fn read(rest: &mut Cursor<'a>) -> Result<Record<'a>, Damaged> {
        Ok(Record { email: EmailId(rest.number()?), hash: rest.take(HASH_BYTES)?, outline: rest.bytes()? })
    }

    fn write(&self, page: &mut Vec<u8>) {
        put_number(page, self.email.0);
        page.extend_from_slice(self.hash);
        put_bytes(page, self.outline);
    }
}

fn records(page: &[u8]) -> impl Iterator<Item = Record<'_>> {
    let mut rest = Cursor(page);
    std::iter::from_fn(move || Record::read(&mut rest).ok())
}

/// The payload of a page, which is empty if the page is absent or damaged.
fn read_page(rows: &impl Read, at: AccountRef, page: u64) -> Bytes {
    rows::read(rows, &key(at, page)).ok().flatten().unwrap_or_default()
}

/// Reads the outlines of an account. It keeps the latest page, so ascending IDs are cheapest.
pub struct Outlines<'a> {
    store: &'a Store,
    at: AccountRef,
    page: Option<(u64, Bytes)>,
}

impl<'a> Outlines<'a> {
    /// Refers to an account without reading anything.
    pub fn new(store: &'a Store, at: AccountRef) -> Outlines<'a> {
        Outlines { store, at, page: None }
    }

    /// The outline of an email for [`Structure::decode`]; `None` if the index lacks it.
    pub fn get(&mut self, email: EmailId, blob: &BlobHash) -> Option<&[u8]> {
        let number = email.0 / PAGE_EMAILS;
        self.page.take_if(|(known, _)| *known != number);
        let (_, page) = self.page.get_or_insert_with(|| (number, read_page(self.store, self.at, number)));
        records(page).find(|one| one.email == email && blob.0.starts_with(one.hash)).map(|one| one.outline)
    }
}

/// Joins the records of ascending emails. It ends with the page that reaches `bytes_max`.
pub(crate) fn export(view: &AccountView, emails: &[(EmailId, BlobHash)], bytes_max: usize) -> Vec<u8> {
    let page_of = |(email, _): &(EmailId, BlobHash)| email.0 / PAGE_EMAILS;
    let mut joined = Vec::new();
    for neighbours in emails.chunk_by(|one, next| page_of(one) == page_of(next)) {
        let page = read_page(view.rows(), view.at(), neighbours.first().map_or(0, page_of));
        let is_wanted = |record: &Record<'_>| neighbours.iter().any(|(email, _)| *email == record.email);
        records(&page).filter(is_wanted).for_each(|record| record.write(&mut joined));
        if joined.len() >= bytes_max {
            break;
        }
    }
    joined
}

/// The records of the emails that one step indexes, by page.
#[derive(Default)]
pub(crate) struct NewOutlines(BTreeMap<u64, Vec<u8>>);

impl NewOutlines {
    pub(crate) fn add(&mut self, email: EmailId, blob: &BlobHash, structure: &Structure) {
        let outline = structure.encode_outline();
        if outline.len() <= OUTLINE_MAX_BYTES {
            let page = self.0.entry(email.0 / PAGE_EMAILS).or_default();
            Record { email, hash: &blob.0[..HASH_BYTES], outline: &outline }.write(page);
        }
    }

    /// Adds the outlines of other emails.
    pub(crate) fn append(&mut self, other: NewOutlines) {
        for (number, page) in other.0 {
            self.0.entry(number).or_default().extend(page);
        }
    }

    /// Takes the records of ascending `emails` from the result of [`export`]. It fails if one of them
    /// was made from another blob.
    pub(crate) fn import(joined: &[u8], emails: &[(EmailId, BlobHash)]) -> Result<NewOutlines, Damaged> {
        let mut new = NewOutlines::default();
        for record in records(joined) {
            let found = emails.binary_search_by_key(&record.email, |(email, _)| *email);
            let Some((_, blob)) = found.ok().and_then(|at| emails.get(at)) else { continue };
            if !blob.0.starts_with(record.hash) {
                return Err(Damaged);
            }
            record.write(new.0.entry(record.email.0 / PAGE_EMAILS).or_default());
        }
        Ok(new)
    }

    /// Replaces the outlines in a range of email IDs.
    pub(crate) fn replace(
        self,
        view: &AccountView,
        range: &Range<u64>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        self.write(view, range, |_| false, batch)
    }

    /// Adds these outlines, and removes the old ones in `range` unless `keeps` accepts them. The pages are
    /// read from `view`, so one batch must not change a page twice.
    pub(crate) fn write(
        mut self,
        view: &AccountView,
        range: &Range<u64>,
        keeps: impl Fn(EmailId) -> bool,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        let at = view.at();
        let keys = key(at, range.start / PAGE_EMAILS)..key(at, range.end.div_ceil(PAGE_EMAILS));
        let mut scan = view.rows().scan(Family::Search, keys, Direction::Forward)?;
        let number_of = |key: &[u8], _: &[u8]| key.last_chunk().copied().map_or(0, u64::from_be_bytes);
        let stays = |one: &Record<'_>| !range.contains(&one.email.0) || keeps(one.email);
        // An unreadable block ends the scan, because it must not stop the indexer.
        while let Some(Ok(number)) = scan.next_with(number_of) {
            let old = read_page(view.rows(), at, number);
            if old.is_empty() || self.0.contains_key(&number) || !records(&old).all(|one| stays(&one)) {
                let page = self.0.entry(number).or_default();
                records(&old).filter(stays).for_each(|one| one.write(page));
            }
        }
        for (number, page) in self.0 {
            let key = key(at, number);
            if page.is_empty() {
                batch.delete(Family::Search, key);
            } else {
                batch.put(Family::Search, &key, rows::seal(&key, &page));
            }
        }
        Ok(())
    }
}

/// Removes the outlines in a range of email IDs, except those that `keeps` accepts.
pub(crate) fn retain(
    view: &AccountView,
    range: &Range<u64>,
    keeps: impl Fn(EmailId) -> bool,
    batch: &mut Batch,
) -> Result<(), Error> {
    NewOutlines::default().write(view, range, keeps, batch)
}
