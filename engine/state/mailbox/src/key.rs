//! The key layout: shard, account, mailbox, row kind, suffix.
//!
//! Numbers are big-endian, so each shard, account, mailbox and row kind is one contiguous key
//! range. Account-level rows use mailbox 0; mailbox IDs start at 1. The rows that span all mailboxes
//! and grow with the mail use [`INDEX`], and those of the history use [`HISTORY`].

use crate::error::HexKey;
pub(crate) use crate::tables::Kind;
use estafette_types::{AccountId, MailboxId, ModSeq, ShardId, Uid};
use std::ops::Range;

/// The place of emails, threads, links and the change log. No mailbox has this ID.
pub(crate) const INDEX: MailboxId = MailboxId(u32::MAX);
/// The place of deleted emails and of former flags and names. No mailbox has this ID.
pub(crate) const HISTORY: MailboxId = MailboxId(u32::MAX - 1);

/// An account and the shard that holds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AccountRef {
    /// The shard.
    pub shard: ShardId,
    /// The account.
    pub account: AccountId,
}

/// A mailbox, its account and shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MailboxRef {
    /// The shard.
    pub shard: ShardId,
    /// The account.
    pub account: AccountId,
    /// The mailbox within the account.
    pub mailbox: MailboxId,
}

/// The length of shard and account.
pub(crate) const ACCOUNT_HEAD: usize = 4 + 8;
/// The length of shard, account, mailbox and kind.
pub(crate) const HEAD: usize = 4 + 8 + 4 + 1;

impl AccountRef {
    /// A mailbox of the account.
    pub fn mailbox(self, mailbox: MailboxId) -> MailboxRef {
        MailboxRef { shard: self.shard, account: self.account, mailbox }
    }

    pub(crate) fn key(self, kind: Kind, tail: &[u8]) -> Vec<u8> {
        self.mailbox(MailboxId(0)).key(kind, tail)
    }

    pub(crate) fn kind_range(self, kind: Kind) -> Range<Vec<u8>> {
        self.mailbox(MailboxId(0)).kind_range(kind)
    }

    pub(crate) fn index(self) -> MailboxRef {
        self.mailbox(INDEX)
    }

    pub(crate) fn history(self) -> MailboxRef {
        self.mailbox(HISTORY)
    }

    /// The key of an email, a link or a row of the log.
    pub(crate) fn indexed(self, kind: Kind, number: u64) -> Vec<u8> {
        self.index().key(kind, &number.to_be_bytes())
    }

    pub(crate) fn annotation(self, mailbox: Option<MailboxId>, name: &str) -> Vec<u8> {
        let mailbox = mailbox.map_or(0, |id| id.0).to_be_bytes();
        self.key(Kind::Annotation, &[&mailbox[..], name.as_bytes()].concat())
    }

    fn prefix(self) -> Vec<u8> {
        let mut key = Vec::with_capacity(HEAD);
        key.extend_from_slice(&self.shard.0.to_be_bytes());
        key.extend_from_slice(&self.account.0.to_be_bytes());
        key
    }

    /// Prefixes a key suffix with the shard and account.
    pub(crate) fn full_key(self, tail: &[u8]) -> Vec<u8> {
        let mut key = self.prefix();
        key.extend_from_slice(tail);
        key
    }

    /// Every row of the account's mailboxes, of [`HISTORY`] and of [`INDEX`].
    pub(crate) fn mailboxes_range(self) -> Range<Vec<u8>> {
        let prefix = self.prefix();
        let mut start = prefix.clone();
        start.extend_from_slice(&1u32.to_be_bytes());
        start..after(prefix)
    }
}

impl MailboxRef {
    /// The account it belongs to.
    pub fn owner(self) -> AccountRef {
        AccountRef { shard: self.shard, account: self.account }
    }

    pub(crate) fn key(self, kind: Kind, tail: &[u8]) -> Vec<u8> {
        let mut key = Vec::with_capacity(HEAD + tail.len());
        key.extend_from_slice(&self.shard.0.to_be_bytes());
        key.extend_from_slice(&self.account.0.to_be_bytes());
        key.extend_from_slice(&self.mailbox.0.to_be_bytes());
        key.push(kind as u8);
        key.extend_from_slice(tail);
        key
    }

    pub(crate) fn block(self, block: u32) -> Vec<u8> {
        self.key(Kind::Block, &block.to_be_bytes())
    }

    pub(crate) fn expunged(self, modseq: ModSeq) -> Vec<u8> {
        self.key(Kind::Expunged, &modseq.0.to_be_bytes())
    }

    /// Every row of one kind.
    pub(crate) fn kind_range(self, kind: Kind) -> Range<Vec<u8>> {
        let start = self.key(kind, &[]);
        start.clone()..after(start)
    }

    /// Rows of one kind from a key on.
    pub(crate) fn kind_from(self, kind: Kind, tail: &[u8]) -> Range<Vec<u8>> {
        self.key(kind, tail)..after(self.key(kind, &[]))
    }

    /// Every row of the mailbox.
    pub(crate) fn range(self) -> Range<Vec<u8>> {
        let mut start = self.owner().prefix();
        start.extend_from_slice(&self.mailbox.0.to_be_bytes());
        start.clone()..after(start)
    }
}

/// The keys of all rows of a shard in [`estafette_storage::Family::Row`].
pub fn shard_range(shard: ShardId) -> Range<Vec<u8>> {
    let start = shard.0.to_be_bytes().to_vec();
    start.clone()..after(start)
}

/// Returns the first key after all keys with this prefix. The prefix is never all 0xFF, because no
/// shard has the number 2³²−1.
pub(crate) fn after(mut prefix: Vec<u8>) -> Vec<u8> {
    while let Some(last) = prefix.pop() {
        if let Some(next) = last.checked_add(1) {
            prefix.push(next);
            break;
        }
    }
    prefix
}

/// The fields of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Parsed<'a> {
    pub(crate) at: MailboxRef,
    pub(crate) kind: Kind,
    pub(crate) tail: &'a [u8],
}

impl<'a> Parsed<'a> {
    pub(crate) fn of(key: &'a [u8]) -> Option<Parsed<'a>> {
        let (shard, rest) = key.split_first_chunk::<4>()?;
        let (account, rest) = rest.split_first_chunk::<8>()?;
        let (mailbox, rest) = rest.split_first_chunk::<4>()?;
        let (kind, tail) = rest.split_first()?;
        let at = MailboxRef {
            shard: ShardId(u32::from_be_bytes(*shard)),
            account: AccountId(u64::from_be_bytes(*account)),
            mailbox: MailboxId(u32::from_be_bytes(*mailbox)),
        };
        Some(Parsed { at, kind: Kind::of(*kind)?, tail })
    }

    /// The tail as a UID.
    pub(crate) fn uid(&self) -> Option<Uid> {
        Uid::new(u32::from_be_bytes(self.tail.try_into().ok()?))
    }

    /// The tail as a number of four bytes.
    pub(crate) fn number(&self) -> Option<u32> {
        Some(u32::from_be_bytes(self.tail.try_into().ok()?))
    }

    /// The tail as a number of eight bytes.
    pub(crate) fn long(&self) -> Option<u64> {
        Some(u64::from_be_bytes(self.tail.try_into().ok()?))
    }

    /// The tail as a ModSeq.
    pub(crate) fn modseq(&self) -> Option<ModSeq> {
        Some(ModSeq(u64::from_be_bytes(self.tail.try_into().ok()?)))
    }
}

/// Parses a key; an invalid one is reported as a corrupt row.
pub(crate) fn parse(key: &[u8]) -> Result<Parsed<'_>, crate::Error> {
    Parsed::of(key).ok_or_else(|| crate::Error::Damaged { what: "unknown", key: HexKey(key.to_vec()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at() -> MailboxRef {
        MailboxRef { shard: ShardId(2), account: AccountId(0x0102), mailbox: MailboxId(3) }
    }

    #[test]
    fn keys_have_the_layout_of_version_one() {
        let key = at().key(Kind::UniqueId, &0x0A0B_u32.to_be_bytes());
        assert_eq!(key, [0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 1, 2, 0, 0, 0, 3, 24, 0, 0, 0x0A, 0x0B]);
        let parsed = Parsed::of(&key).unwrap();
        assert_eq!((parsed.at, parsed.kind, parsed.uid()), (at(), Kind::UniqueId, Uid::new(0x0A0B)));
    }

    #[test]
    fn ranges_hold_their_rows_and_no_others() {
        let key = at().key(Kind::Change, &[9]);
        assert!(at().kind_range(Kind::Change).contains(&key));
        assert!(at().range().contains(&key));
        assert!(at().owner().mailboxes_range().contains(&key));
        assert!(shard_range(ShardId(2)).contains(&key));
        assert!(!at().kind_range(Kind::Message).contains(&key));
        assert!(!shard_range(ShardId(1)).contains(&key));
        assert!(!at().owner().mailboxes_range().contains(&at().owner().key(Kind::Account, &[])));
        assert_eq!(after(vec![1, 0xFF, 0xFF]), vec![2]);
    }
}
