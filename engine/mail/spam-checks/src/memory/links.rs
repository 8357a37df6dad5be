//! Counts the days on which wanted mail has linked to a domain, to tell which domains are established.
//!
//! The domains are hashed into a fixed number of pages. A full page drops its least used domain, so the
//! table needs no expiry, and a flood of new domains displaces only other new ones.

use super::Key;
use estafette_record::{Decode, Encode};

/// The most domains in each of the 65,536 pages.
const PAGE_MAX: usize = 16;
/// A domain is established once it was linked on so many days.
const ESTABLISHED_DAYS: u8 = 7;
/// The use of an established domain is recorded once in so many days.
const RENEWED_DAYS: u32 = 14;
/// A domain that was not linked for so many days is new again. It may have another owner.
const KEPT_DAYS: u32 = 180;

/// The use of one domain. The default is that of an unknown one.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct LinkUse {
    #[n(0)] days: u8,
    /// Counted from 1970.
    #[n(1)] last_day: u32,
}

impl LinkUse {
    fn on(self, today: u32) -> LinkUse {
        if today.saturating_sub(self.last_day) > KEPT_DAYS { LinkUse::default() } else { self }
    }

    /// Returns whether reports no longer count against the domain.
    pub fn is_established(self) -> bool {
        self.days >= ESTABLISHED_DAYS
    }

    /// Returns the state after a use on the day `today`, or `None` if that use need not be recorded.
    pub fn after_use(self, today: u32) -> Option<LinkUse> {
        let interval = if self.is_established() { RENEWED_DAYS } else { 1 };
        let is_due = today.saturating_sub(self.last_day) >= interval;
        is_due.then(|| LinkUse { days: self.days.saturating_add(1), last_day: today })
    }
}

/// The domains whose keys belong to one page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct LinkPage(#[n(0)] Vec<(Key, LinkUse)>);

impl LinkPage {
    /// Returns the number of the page to which a domain belongs.
    pub fn number(domain: Key) -> u64 {
        domain.0 >> (u64::BITS - u16::BITS)
    }

    /// Returns the use of a domain as of the day `today`.
    pub fn get(&self, domain: Key, today: u32) -> LinkUse {
        let found = self.0.iter().find(|(key, _)| *key == domain);
        found.map(|(_, known)| known.on(today)).unwrap_or_default()
    }

    /// Records a use of a domain, and returns whether the page has changed.
    pub fn record(&mut self, domain: Key, today: u32) -> bool {
        let Some(used) = self.get(domain, today).after_use(today) else { return false };
        self.0.retain(|(key, _)| *key != domain);
        if self.0.len() >= PAGE_MAX {
            let weakest = self.0.iter().min_by_key(|(_, known)| (known.on(today).days, known.last_day));
            let weakest = weakest.map(|(key, _)| *key);
            self.0.retain(|(key, _)| Some(*key) != weakest);
        }
        self.0.push((domain, used));
        true
    }
}
