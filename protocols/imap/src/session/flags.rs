//! The flags of a message (RFC 9051 §2.3.2).

use crate::codec::flag::{Flag, Keyword};
use estafette_record::{Decode, Encode};

/// A set of system flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, Encode, Decode)]
#[cbor(transparent)]
pub struct SystemFlags(u8);

impl SystemFlags {
    /// The empty set.
    pub const NONE: SystemFlags = SystemFlags(0);
    /// `\Answered`
    pub const ANSWERED: SystemFlags = SystemFlags(1);
    /// `\Flagged`
    pub const FLAGGED: SystemFlags = SystemFlags(2);
    /// `\Deleted`
    pub const DELETED: SystemFlags = SystemFlags(4);
    /// `\Seen`
    pub const SEEN: SystemFlags = SystemFlags(8);
    /// `\Draft`
    pub const DRAFT: SystemFlags = SystemFlags(16);
    /// All system flags.
    pub const ALL: SystemFlags = SystemFlags(31);
    /// Each with its name, in the order in which RFC 9051 lists them.
    const NAMED: [(SystemFlags, Flag); 5] = [
        (SystemFlags::ANSWERED, Flag::Answered),
        (SystemFlags::FLAGGED, Flag::Flagged),
        (SystemFlags::DELETED, Flag::Deleted),
        (SystemFlags::SEEN, Flag::Seen),
        (SystemFlags::DRAFT, Flag::Draft),
    ];

    /// Whether the set contains all of `other`.
    pub fn has(self, other: SystemFlags) -> bool {
        self.0 & other.0 == other.0
    }

    /// Returns the union.
    pub fn with(self, other: SystemFlags) -> SystemFlags {
        SystemFlags(self.0 | other.0)
    }

    /// Returns the difference.
    pub fn without(self, other: SystemFlags) -> SystemFlags {
        SystemFlags(self.0 & !other.0)
    }

    /// From bits: 1 answered, 2 flagged, 4 deleted, 8 seen, 16 draft. Other bits are dropped.
    pub fn from_bits(bits: u8) -> SystemFlags {
        SystemFlags(bits & SystemFlags::ALL.0)
    }
}

/// The flags of a message: system flags and keywords.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Default, Encode, Decode)]
pub struct Flags {
    /// The system flags.
    #[n(0)] pub system: SystemFlags,
    /// The keywords, without duplicates, in the case first used in this mailbox.
    #[n(1)] pub keywords: Vec<Keyword>,
}

impl Flags {
    /// System flags only.
    pub fn system(system: SystemFlags) -> Flags {
        Flags { system, keywords: Vec::new() }
    }

    /// Collects the flags of a parsed list.
    pub fn from_list(list: impl IntoIterator<Item = Flag>) -> Flags {
        let mut flags = Flags::default();
        for flag in list {
            match flag {
                Flag::Keyword(keyword) => flags.add_keyword(keyword),
                system => {
                    let named = SystemFlags::NAMED.iter().find(|(_, flag)| *flag == system);
                    flags.system = flags.system.with(named.map_or(SystemFlags::NONE, |(bit, _)| *bit));
                }
            }
        }
        flags
    }

    /// Returns the flags as a list, system flags first.
    pub fn to_list(&self) -> Vec<Flag> {
        let system = SystemFlags::NAMED.iter().filter(|(bit, _)| self.system.has(*bit));
        let system = system.map(|(_, flag)| flag.clone());
        system.chain(self.keywords.iter().cloned().map(Flag::Keyword)).collect()
    }

    /// The wire names, system flags first.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        let system = SystemFlags::NAMED.iter().filter(|(bit, _)| self.system.has(*bit));
        system.map(|(_, flag)| flag.as_str()).chain(self.keywords.iter().map(Keyword::as_str))
    }

    /// Adds a keyword unless it is there.
    pub fn add_keyword(&mut self, keyword: Keyword) {
        if !self.keywords.contains(&keyword) {
            self.keywords.push(keyword);
        }
    }
}
