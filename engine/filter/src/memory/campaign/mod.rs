//! F-2: mass mails, and who got them. Counted by different recipients within a moving window, over all nodes.
//!
//! Which campaign a message belongs to is found by the node that took it; here it is only counted. Two nodes that see the
//! first copies of one mail at the same time would begin two campaigns: one that is new is therefore held against those
//! that began a moment before it in the log, in a way that is the same on all nodes.

mod stored;

use super::Limits;
use super::rows::Rows;
use super::twins::Twins;
use crate::evidence::Bulk;
use crate::sketch::{Campaigns, Checksums, Found};
use foldhash::fast::RandomState;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use stored::Stored;

/// Campaigns that are removed for their age with one batch.
const SWEPT_MAX: usize = 2000;
/// Recipients of a campaign that are told apart; more are only known to be many.
const RECIPIENTS_MAX: usize = 1000;
/// Copies of a campaign that wait to be moved: many may come before all nodes know that it is mass mail.
const COPIES_MAX: usize = 10_000;
/// People who have to take a mail out of Junk for it to be wanted.
const WANTED_MIN: usize = 2;

/// Each person who marks a copy as spam counts for this part of the recipients that make it mass mail.
const MARKS_OF_BULK: u32 = 4;
/// People who marked a campaign, or took it out of Junk, that are told apart.
const MARKED_BY_MAX: usize = 5 * RECIPIENTS_MAX / RECIPIENTS_FOR_COMPLAINT;
/// People who have to mark a campaign for its sender's proof not to help it any more, and how many may have got it for each.
const COMPLAINTS_MIN: usize = 3;
const RECIPIENTS_FOR_COMPLAINT: usize = 50;

/// Copies of a message that were delivered.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Copy {
    /// What the message is a copy of.
    pub of: First,
    /// The accounts that got it.
    pub accounts: Vec<u64>,
    /// The name under which their mailboxes remember the delivery.
    pub message: [u8; 16],
    /// It would be spam if it was sent to many.
    pub is_suspect: bool,
    /// Accounts that have it too, although nobody wrote to them: they do not count, but their copies are moved.
    pub also: Vec<u64>,
    /// Accounts among all these that would take it even then, or got it as spam: their copies are not moved.
    pub stays_with: Vec<u64>,
}

/// What a copy belongs to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum First {
    /// A campaign that is known.
    Known(u64),
    /// It is the first of its kind that its node has seen.
    New(Box<Checksums>),
}

/// A campaign that turned out to be spam, and where its earlier copies are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condemned {
    /// Its number.
    pub campaign: u64,
    /// Accounts and the names of deliveries.
    pub copies: Vec<(u64, [u8; 16])>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Count {
    first_ms: u64,
    last_ms: u64,
    /// When each account got it last.
    recipients: BTreeMap<u64, u64>,
    /// Copies that may have to be moved.
    copies: Vec<(u64, [u8; 16])>,
    messages: u32,
    suspects: u32,
    /// Accounts that took a copy out of Junk.
    wanted_by: BTreeSet<u64>,
    is_condemned: bool,
    /// Accounts that marked a copy as spam.
    marked_by: BTreeSet<u64>,
    /// Copies that somebody answers for. Complaints alone have them moved: that others send the same text must not.
    #[serde(deserialize_with = "or_none")]
    answered: Vec<(u64, [u8; 16])>,
}

/// Older rows end before it.
fn or_none<'a, D: Deserializer<'a>, T: Deserialize<'a>>(deserializer: D) -> Result<Vec<T>, D::Error> {
    Ok(Vec::deserialize(deserializer).unwrap_or_default())
}

impl Count {
    fn recipients_since(&self, since_ms: u64) -> usize {
        if self.first_ms >= since_ms {
            return self.recipients.len();
        }
        self.recipients.values().filter(|last_ms| **last_ms >= since_ms).count()
    }

    /// Recipients from which on it is mass mail.
    fn threshold(&self, limits: &Limits) -> usize {
        let whole = usize::try_from(limits.bulk_recipients).unwrap_or(usize::MAX);
        let of_one = usize::try_from(limits.bulk_recipients / MARKS_OF_BULK).unwrap_or(0);
        whole.saturating_sub(of_one.saturating_mul(self.complaints())).max(2)
    }

    fn complaints(&self) -> usize {
        self.marked_by.len().saturating_sub(self.wanted_by.len())
    }

    fn is_wanted(&self) -> bool {
        self.wanted_by.len() >= WANTED_MIN && self.complaints() == 0
    }

    /// People complain of it more than they do of any mail.
    fn is_complained_of(&self) -> bool {
        self.complaints() >= COMPLAINTS_MIN
            && self.complaints() * RECIPIENTS_FOR_COMPLAINT >= self.recipients.len()
    }

    fn is_unsettled(&self) -> bool {
        self.is_condemned && !self.copies.is_empty()
    }
}

#[derive(Debug)]
struct Kept {
    /// Its number in the index.
    place: u32,
    count: Count,
    stored: Stored,
}

/// All campaigns that are kept.
#[derive(Debug, Default)]
pub struct CampaignTable {
    /// Finds the campaign of a message. Its numbers are those of `places`.
    index: Campaigns,
    places: HashMap<u32, u64, RandomState>,
    kept: HashMap<u64, Kept, RandomState>,
    next_place: u32,
    /// In the order in which they were last seen.
    by_age: BTreeSet<(u64, u64)>,
    twins: Twins,
    unsettled: BTreeSet<u64>,
    /// Their counts are still to be written: once for all notes that are applied together.
    changed: BTreeSet<u64>,
    /// The same for cohorts, by their times.
    changed_cohorts: BTreeSet<u64>,
}

/// The number of a campaign: of its first copy.
fn number(checksums: &Checksums) -> u64 {
    let checksum = checksums.content.unwrap_or(checksums.exact);
    checksum.0.first_chunk().copied().map_or(0, u64::from_le_bytes)
}

impl CampaignTable {
    /// The campaign that a message belongs to, and how many people got it, with `accounts` who are about to.
    pub fn find(
        &self,
        checksums: &Checksums,
        accounts: &[u64],
        now_ms: u64,
        limits: &Limits,
    ) -> Option<(u64, Bulk)> {
        let Found { campaign, how } = self.index.find(checksums)?;
        let campaign = *self.places.get(&campaign)?;
        let Kept { count, .. } = self.kept.get(&campaign)?;
        let since_ms = now_ms.saturating_sub(limits.bulk_window_ms);
        let is_new = |account: &&u64| count.recipients.get(account).is_none_or(|last_ms| *last_ms < since_ms);
        let new = accounts.iter().filter(is_new).count();
        let bulk = Bulk {
            recipients: count.recipients_since(since_ms) + new,
            threshold: count.threshold(limits),
            marks: count.marked_by.len(),
            likeness: how.likeness(),
            is_wanted: count.is_wanted(),
            is_condemned: count.is_condemned,
            is_complained_of: count.is_complained_of(),
        };
        Some((campaign, bulk))
    }

    /// How many are kept.
    pub fn len(&self) -> usize {
        self.kept.len()
    }

    /// None is kept.
    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// Campaigns whose earlier copies are still to be moved.
    pub fn condemned(&self) -> Vec<Condemned> {
        let of = |campaign: &u64| {
            let Kept { count, .. } = self.kept.get(campaign)?;
            Some(Condemned { campaign: *campaign, copies: count.copies.clone() })
        };
        self.unsettled.iter().filter_map(of).collect()
    }

    pub(super) fn came(&mut self, time_ms: u64, copy: Copy, limits: &Limits) {
        let campaign = match copy.of {
            First::Known(campaign) if self.kept.contains_key(&campaign) => campaign,
            First::Known(_) => return,
            First::New(checksums) => self.begin(time_ms, *checksums),
        };
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        self.by_age.remove(&(count.last_ms, campaign));
        count.last_ms = time_ms;
        self.by_age.insert((time_ms, campaign));
        count.messages = count.messages.saturating_add(1);
        count.suspects = count.suspects.saturating_add(u32::from(copy.is_suspect));
        // Of a campaign that goes on for days, those of yesterday make room.
        let since_ms = time_ms.saturating_sub(limits.bulk_window_ms);
        if count.recipients.len() + copy.accounts.len() > RECIPIENTS_MAX && count.first_ms < since_ms {
            count.recipients.retain(|_, last_ms| *last_ms >= since_ms);
        }
        for account in &copy.accounts {
            if count.recipients.len() < RECIPIENTS_MAX || count.recipients.contains_key(account) {
                count.recipients.insert(*account, time_ms);
            }
        }
        let most = if count.is_condemned && copy.is_suspect { COPIES_MAX } else { RECIPIENTS_MAX };
        let kept = if copy.is_suspect { &mut count.copies } else { &mut count.answered };
        let movable =
            copy.accounts.into_iter().chain(copy.also).filter(|account| !copy.stays_with.contains(account));
        kept.extend(movable.take(most.saturating_sub(kept.len())).map(|account| (account, copy.message)));
        self.condemn_if_spam(time_ms, campaign, copy.is_suspect, limits);
    }

    /// Somebody marked a copy as spam.
    pub(super) fn marked(&mut self, time_ms: u64, campaign: u64, by: u64, limits: &Limits) {
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        count.wanted_by.remove(&by);
        self.changed.insert(campaign);
        if count.marked_by.len() < MARKED_BY_MAX && count.marked_by.insert(by) {
            self.condemn_if_spam(time_ms, campaign, false, limits);
        }
    }

    /// `is_suspect`: so is the copy that has just come.
    fn condemn_if_spam(&mut self, time_ms: u64, campaign: u64, is_suspect: bool, limits: &Limits) {
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        let since_ms = time_ms.saturating_sub(limits.bulk_window_ms);
        let is_bulk = count.recipients_since(since_ms) >= count.threshold(limits);
        let has_lost_credit = is_suspect && count.is_complained_of();
        let is_unanswered = has_lost_credit || count.suspects.saturating_mul(2) >= count.messages;
        let is_spam = is_bulk && (is_unanswered || count.is_condemned);
        // Copies that wait for their shard are still moved when the window has gone on.
        count.is_condemned = !count.is_wanted() && (is_spam || count.is_unsettled());
        if count.is_condemned && has_lost_credit && count.copies.len() < COPIES_MAX {
            count.copies.splice(..0, count.answered.drain(..));
        }
        self.note_change(campaign);
    }

    fn note_change(&mut self, campaign: u64) {
        if self.kept.get(&campaign).is_some_and(|Kept { count, .. }| count.is_unsettled()) {
            self.unsettled.insert(campaign);
        } else {
            self.unsettled.remove(&campaign);
        }
        self.changed.insert(campaign);
    }

    fn begin(&mut self, time_ms: u64, checksums: Checksums) -> u64 {
        let campaign = number(&checksums);
        if self.kept.contains_key(&campaign) {
            return campaign;
        }
        if let Some(twin) = self.twins.find(time_ms, &checksums.sketch) {
            return twin;
        }
        let count = Count { first_ms: time_ms, last_ms: time_ms, ..Count::default() };
        self.enter(campaign, checksums, count, Stored::NotYet);
        campaign
    }

    fn enter(&mut self, campaign: u64, checksums: Checksums, count: Count, stored: Stored) {
        self.next_place = self.next_place.wrapping_add(1).max(1);
        self.places.insert(self.next_place, campaign);
        self.twins.add((count.first_ms, campaign), &checksums.sketch);
        self.index.add(self.next_place, checksums);
        self.by_age.insert((count.last_ms, campaign));
        if count.is_unsettled() {
            self.unsettled.insert(campaign);
        }
        self.kept.insert(campaign, Kept { place: self.next_place, count, stored });
    }

    fn forget(&mut self, campaign: u64, rows: &mut dyn Rows) {
        let Some(kept) = self.kept.remove(&campaign) else { return };
        self.by_age.remove(&(kept.count.last_ms, campaign));
        self.unsettled.remove(&campaign);
        self.places.remove(&kept.place);
        self.index.remove(kept.place);
        self.twins.remove((kept.count.first_ms, campaign));
        self.erase(campaign, &kept, rows);
    }

    /// Forgets the copies that were looked at.
    pub(super) fn settled(&mut self, campaign: u64, is_done: impl Fn(&(u64, [u8; 16])) -> bool) {
        if let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) {
            count.copies.retain(|copy| !is_done(copy));
            self.note_change(campaign);
        }
    }

    /// Somebody took a copy out of Junk.
    pub(super) fn wanted(&mut self, campaign: u64, by: u64) {
        if let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) {
            count.marked_by.remove(&by);
            if count.wanted_by.len() < MARKED_BY_MAX {
                count.wanted_by.insert(by);
            }
            self.changed.insert(campaign);
        }
    }

    /// Somebody does not say any more that it is spam, or that it is not.
    pub(super) fn unmarked(&mut self, campaign: u64, by: u64, was_spam: bool) {
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        let said = if was_spam { &mut count.marked_by } else { &mut count.wanted_by };
        if said.remove(&by) {
            self.changed.insert(campaign);
        }
    }

    /// Nor anything else of any campaign.
    pub(super) fn reset(&mut self, by: u64) {
        for (campaign, Kept { count, .. }) in &mut self.kept {
            if count.marked_by.remove(&by) | count.wanted_by.remove(&by) {
                self.changed.insert(*campaign);
            }
        }
    }

    /// Forgets campaigns that have not come for a window, and the oldest when there are too many.
    pub(super) fn sweep(&mut self, time_ms: u64, limits: &Limits, rows: &mut dyn Rows) {
        let since_ms = time_ms.saturating_sub(limits.bulk_window_ms);
        let too_many =
            self.kept.len().saturating_sub(usize::try_from(limits.campaigns_max).unwrap_or(usize::MAX));
        let oldest = || self.by_age.iter().copied().take(SWEPT_MAX);
        let due = oldest().take_while(|(last_ms, _)| *last_ms < since_ms).count().max(too_many);
        let staying_ms = oldest().nth(too_many).map(|(last_ms, _)| last_ms).filter(|ms| *ms >= since_ms);
        let mut gone: Vec<u64> = oldest().take(due).map(|(_, campaign)| campaign).collect();
        gone.retain(|campaign| self.may_go(*campaign, time_ms, staying_ms));
        gone.into_iter().for_each(|campaign| self.forget(campaign, rows));
    }

    /// Of one that is due. `staying_ms`: when the oldest that is not was last seen.
    fn may_go(&self, campaign: u64, time_ms: u64, staying_ms: Option<u64>) -> bool {
        let Some(Kept { count, stored, .. }) = self.kept.get(&campaign) else { return true };
        // Its row would be written again for each that goes.
        let parts_cohort = *stored == Stored::InCohort && staying_ms == Some(count.last_ms);
        // Else a node that reads the rows again would find other twins than one that has run on.
        !parts_cohort && !self.twins.needs(time_ms, (count.first_ms, campaign))
    }
}
