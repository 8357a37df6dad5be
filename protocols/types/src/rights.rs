//! The rights of a user on a mailbox (RFC 4314 §2.1).

use crate::MailboxId;
use estafette_record::{Decode, Encode};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::BitOr;

/// The letter of each right, by its bit. The bits are stored, so new rights go at the end.
const LETTERS: &str = "lrswipkxtea";

/// A set of rights. It is displayed as their letters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct Rights(u16);

/// A character that names no right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a right; use the letters {LETTERS}")]
pub struct UnknownRight(pub char);

impl Rights {
    /// The empty set.
    pub const NONE: Rights = Rights(0);
    /// `l`: the mailbox is listed.
    pub const LOOKUP: Rights = Rights(1);
    /// `r`: selecting the mailbox, and reading its messages and counters.
    pub const READ: Rights = Rights(1 << 1);
    /// `s`: changing `\Seen`.
    pub const SEEN: Rights = Rights(1 << 2);
    /// `w`: changing flags other than `\Seen` and `\Deleted`.
    pub const WRITE: Rights = Rights(1 << 3);
    /// `i`: adding messages.
    pub const INSERT: Rights = Rights(1 << 4);
    /// `p`: on the whole mailbox, sending as its account. On one folder it has no effect.
    pub const POST: Rights = Rights(1 << 5);
    /// `k`: creating children.
    pub const CREATE: Rights = Rights(1 << 6);
    /// `x`: deleting or renaming the mailbox.
    pub const DELETE_MAILBOX: Rights = Rights(1 << 7);
    /// `t`: changing `\Deleted`.
    pub const DELETE_MESSAGES: Rights = Rights(1 << 8);
    /// `e`: expunging.
    pub const EXPUNGE: Rights = Rights(1 << 9);
    /// `a`: reading and changing the access control list.
    pub const ADMINISTER: Rights = Rights(1 << 10);
    /// Every right, as the owner has them.
    pub const ALL: Rights = Rights((1 << 11) - 1);
    /// `swt`: changing any flag.
    pub const FLAGS: Rights = Rights(Rights::SEEN.0 | Rights::WRITE.0 | Rights::DELETE_MESSAGES.0);
    /// `kx`, for which RFC 2086 has the letter `c` (RFC 4314 §2.1.1).
    pub const MAILBOXES: Rights = Rights(Rights::CREATE.0 | Rights::DELETE_MAILBOX.0);
    /// `te`, for which RFC 2086 has the letter `d`. Moving a message away needs both.
    pub const REMOVE: Rights = Rights(Rights::DELETE_MESSAGES.0 | Rights::EXPUNGE.0);

    /// Parses letters in any order, including the obsolete `c` and `d`.
    ///
    /// # Errors
    /// The first character that names no right.
    pub fn parse(text: &str) -> Result<Rights, UnknownRight> {
        text.chars().try_fold(Rights::NONE, |all, letter| match letter {
            'c' => Ok(all | Rights::MAILBOXES),
            'd' => Ok(all | Rights::REMOVE),
            _ => LETTERS.find(letter).map(|bit| all | Rights(1 << bit)).ok_or(UnknownRight(letter)),
        })
    }

    /// Whether the set contains all of `other`.
    pub fn has(self, other: Rights) -> bool {
        self.0 & other.0 == other.0
    }

    /// Whether the set contains at least one of `other`.
    pub fn has_any(self, other: Rights) -> bool {
        self.0 & other.0 != 0
    }

    /// Returns the difference.
    #[must_use]
    pub fn without(self, other: Rights) -> Rights {
        Rights(self.0 & !other.0)
    }
}

impl BitOr for Rights {
    type Output = Rights;

    fn bitor(self, other: Rights) -> Rights {
        Rights(self.0 | other.0)
    }
}

impl fmt::Display for Rights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut held = LETTERS.char_indices().filter(|(bit, _)| self.has(Rights(1 << *bit)));
        held.try_for_each(|(_, letter)| write!(f, "{letter}"))
    }
}

/// The rights of one user on all mail of another account. The default is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MailRights {
    whole: Rights,
    folders: BTreeMap<MailboxId, Rights>,
}

impl MailRights {
    /// `lr`, without which the messages of a mailbox are not shown by ID.
    const SHOWN: Rights = Rights(Rights::LOOKUP.0 | Rights::READ.0);

    /// Adds rights on one mailbox, or with `None` on all present and future ones.
    pub fn add(&mut self, mailbox: Option<MailboxId>, rights: Rights) {
        let held = match mailbox {
            Some(id) => self.folders.entry(id).or_default(),
            None => &mut self.whole,
        };
        *held = *held | rights;
    }

    /// The rights that apply to every mailbox.
    pub fn whole(&self) -> Rights {
        self.whole
    }

    /// The rights on a mailbox.
    pub fn on(&self, mailbox: MailboxId) -> Rights {
        self.whole | self.folders.get(&mailbox).copied().unwrap_or_default()
    }

    /// The rights that the user has on at least one mailbox.
    pub fn anywhere(&self) -> Rights {
        self.folders.values().fold(self.whole, |all, rights| all | *rights)
    }

    /// Whether the user has no right at all.
    pub fn is_empty(&self) -> bool {
        self.anywhere() == Rights::NONE
    }

    /// Whether the user sees a mailbox and its messages.
    pub fn reads(&self, mailbox: MailboxId) -> bool {
        self.on(mailbox).has(MailRights::SHOWN)
    }

    /// Whether the user sees every mailbox and every message.
    pub fn reads_all(&self) -> bool {
        self.whole.has(MailRights::SHOWN)
    }

    /// Whether the user still reads everything that it read with the `earlier` rights.
    pub fn reads_as_much_as(&self, earlier: &MailRights) -> bool {
        let is_kept = |id: &MailboxId| self.reads(*id) || !earlier.reads(*id);
        self.reads_all() || (!earlier.reads_all() && earlier.folders.keys().all(is_kept))
    }
}

/// A change of the rights of one user (RFC 4314 §3.1).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum RightsEdit {
    /// Replaces the rights.
    #[n(0)] Replace(#[n(0)] Rights),
    /// Adds rights.
    #[n(1)] Add(#[n(0)] Rights),
    /// Removes rights.
    #[n(2)] Remove(#[n(0)] Rights),
}

impl RightsEdit {
    /// Parses letters, which may follow `+` or `-`.
    ///
    /// # Errors
    /// As [`Rights::parse`].
    pub fn parse(text: &str) -> Result<RightsEdit, UnknownRight> {
        match text.split_at_checked(1) {
            Some(("+", letters)) => Rights::parse(letters).map(RightsEdit::Add),
            Some(("-", letters)) => Rights::parse(letters).map(RightsEdit::Remove),
            _ => Rights::parse(text).map(RightsEdit::Replace),
        }
    }

    /// The rights after the change.
    pub fn apply(self, before: Rights) -> Rights {
        match self {
            RightsEdit::Replace(rights) => rights,
            RightsEdit::Add(rights) => before | rights,
            RightsEdit::Remove(rights) => before.without(rights),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rights_are_read_in_any_order_and_shown_in_one() {
        assert_eq!(Rights::parse("aetxkpiwsrl"), Ok(Rights::ALL));
        assert_eq!(Rights::ALL.to_string(), "lrswipkxtea");
        assert_eq!(Rights::parse("dclrr").unwrap().to_string(), "lrkxte");
        for (text, letter) in [("lR", 'R'), ("l r", ' '), ("0", '0'), ("é", 'é'), ("+-l", '-')] {
            assert_eq!(RightsEdit::parse(text), Err(UnknownRight(letter)));
        }
    }

    #[test]
    fn edits_replace_add_and_remove() {
        let before = Rights::parse("lrs").unwrap();
        for (edit, after) in [("i", "i"), ("+iw", "lrswi"), ("-sa", "lr"), ("", ""), ("+", "lrs")] {
            assert_eq!(RightsEdit::parse(edit).unwrap().apply(before).to_string(), after);
        }
    }
}
