//! Campaigns: sets of near-identical messages, with their distinct recipients in a sliding window.
//!
//! The receiving node assigns a message to a campaign, and this table counts it. Two nodes can see
//! the first copies at the same time. A new campaign is therefore compared with those created just
//! before it in the log, in a way that is deterministic on all nodes.

mod own;
mod senders;
mod signals;
mod stored;

pub use own::OwnClawback;
pub use senders::{CopySender, Stranger};
pub use signals::{DomainHash, Trigger};

use super::audience::Audience::{self, Everybody};
use super::audience::{Customers, Reporters, note_customer};
use super::duplicates::RecentCampaigns;
use super::rows::Rows;
use super::{Complaint, Limits, Scope};
use crate::attribution::Variant;
use crate::evidence::Bulk;
use crate::sketch::{Campaigns, Checksums, Found};
use estafette_record::{Decode, Encode, as_bytes};
use foldhash::fast::RandomState;
use senders::Senders;
use signals::Signals;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use stored::Stored;

/// The most campaigns that one batch expires.
const SWEPT_MAX: usize = 2000;
/// The most recipients that are tracked per campaign. The count saturates there.
const RECIPIENTS_MAX: usize = 1000;
/// The most copies that await clawback. Many can arrive before all nodes see the threshold reached.
const COPIES_MAX: usize = 10_000;
/// The number of ham reports that exempts a campaign.
const HAM_REPORTS_MIN: usize = 2;

/// Each spam report lowers the bulk threshold by the configured value divided by this number.
const MARKS_OF_BULK: u32 = 4;
/// The most reporters of each class that are tracked per campaign.
const REPORTERS_MAX: usize = 5 * RECIPIENTS_MAX / RECIPIENTS_FOR_COMPLAINT;
/// An abnormal complaint rate needs this many spam reports, and at least one per so many
/// recipients.
const COMPLAINTS_MIN: usize = 3;
const RECIPIENTS_FOR_COMPLAINT: usize = 50;

/// The number of a reporter's scope, and the customer to which the report is confined.
type Reporter = (u64, Option<u64>);

/// The delivery of a message that belongs to a campaign.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct CampaignCopy {
    /// The campaign.
    #[n(0)] pub of: CampaignRef,
    /// The accounts that count as recipients.
    #[n(1)] pub accounts: Vec<u64>,
    /// The delivery ID, by which mailboxes identify the copies.
    #[cbor(n(2), with = "as_bytes")] pub message: [u8; 16],
    /// Whether the default policy makes the message spam once the campaign is bulk mail.
    #[n(3)] pub is_suspect: bool,
    /// The client's IPv4 address or IPv6 /64, if the message is unauthenticated.
    #[n(4)] pub source: Option<IpAddr>,
    /// The accounts whose copies are subject to clawback, each with the trigger that moves it.
    #[n(5)] pub movable: Vec<(u64, Trigger)>,
    /// The sender, if the campaign is that of the text. It requires the cluster format of version 0.2.
    #[n(6)] pub sender: Option<CopySender>,
}

/// A reference to an existing or a new campaign.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
#[cbor(flat)]
pub enum CampaignRef {
    /// The ID of an existing campaign.
    #[n(0)] Known(#[n(0)] u64),
    /// The checksums of a message for which the receiving node found no campaign.
    #[n(1)] New(#[n(0)] Box<Checksums>),
}

/// The delivered copies of a spam campaign, which are to be moved.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Clawback {
    /// The campaign ID.
    #[n(0)] pub campaign: u64,
    /// The account ID and the delivery ID of each copy.
    #[cbor(n(1), with = "as_bytes")] pub copies: Vec<(u64, [u8; 16])>,
}

#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
struct Count {
    #[n(0)] first_ms: u64,
    #[n(1)] last_ms: u64,
    /// The time of each account's latest copy.
    #[n(2)] recipients: BTreeMap<u64, u64>,
    /// The copies that clawback moves once the campaign is bulk mail.
    #[cbor(n(3), with = "as_bytes")] copies: Vec<(u64, [u8; 16])>,
    #[n(4)] messages: u32,
    #[n(5)] suspects: u32,
    /// The accounts that reported a copy as ham.
    #[n(6)] ham_reporters: BTreeSet<u64>,
    #[n(7)] is_spam_campaign: bool,
    /// The accounts that reported a copy as spam.
    #[n(8)] spam_reporters: BTreeSet<u64>,
    /// The copies that wait for [`Trigger::Complaints`], usually authenticated ones.
    #[cbor(n(9), with = "as_bytes")] unsuspected: Vec<(u64, [u8; 16])>,
    #[n(10)] signals: Signals,
    #[n(11)] customers: Option<Box<Customers>>,
    #[n(12)] senders: Option<Box<Senders>>,
}

impl Count {
    fn recipients_since(&self, since_ms: u64) -> usize {
        if self.first_ms >= since_ms {
            return self.recipients.len();
        }
        self.recipients.values().filter(|last_ms| **last_ms >= since_ms).count()
    }

    fn spam_reports(&self) -> Reporters<'_> {
        Reporters { users: &self.spam_reporters, customers: self.customers.as_deref() }
    }

    fn ham_reports(&self) -> Reporters<'_> {
        Reporters { users: &self.ham_reporters, customers: self.customers.as_deref() }
    }

    fn note_customer(&mut self, (by, customer): Reporter) {
        note_customer(&mut self.customers, by, customer, [&self.spam_reporters, &self.ham_reporters]);
    }

    /// Returns the bulk threshold, lowered by spam reports.
    fn threshold(&self, audience: Audience, limits: &Limits) -> usize {
        let whole = usize::try_from(limits.bulk_recipients).unwrap_or(usize::MAX);
        let of_one = usize::try_from(limits.bulk_recipients / MARKS_OF_BULK).unwrap_or(0);
        whole.saturating_sub(of_one.saturating_mul(self.complaints(audience))).max(2)
    }

    fn complaints(&self, audience: Audience) -> usize {
        self.spam_reports().count(audience).saturating_sub(self.ham_reports().count(audience))
    }

    fn is_reported_ham(&self, audience: Audience) -> bool {
        self.ham_reports().count(audience) >= HAM_REPORTS_MIN && self.complaints(audience) == 0
    }

    /// Returns whether the rate of spam reports is abnormal.
    fn is_complained_of(&self, audience: Audience) -> bool {
        let complaints = self.complaints(audience);
        complaints >= COMPLAINTS_MIN && complaints * RECIPIENTS_FOR_COMPLAINT >= self.recipients.len()
    }

    fn is_unsettled(&self) -> bool {
        (self.signals.is_bulk || self.is_spam_campaign) && !self.copies.is_empty()
    }

    /// Once this holds, it holds for good, so that a reloaded table has the same index.
    fn has_several_copies(&self) -> bool {
        self.messages > 1 || self.recipients.len() > 1
    }

    fn blamed(&self, audience: Audience) -> Option<DomainHash> {
        self.is_complained_of(audience).then(|| self.signals.blamed(&self.spam_reporters)).flatten()
    }

    /// Returns the variant of the text that is spam because several strangers have sent it.
    fn spam_variant(&self, audience: Audience) -> Option<Variant> {
        self.senders.as_ref()?.spam_variant(self.complaints(audience))
    }

    /// Returns a test of whether the trigger of a waiting copy has fired in the view of `audience`.
    fn has_fired(&self, audience: Audience) -> impl Fn(&Trigger) -> bool + use<> {
        let is_complained_of = self.is_complained_of(audience);
        let has_bad_origin = self.signals.has_bad_origin();
        let blamed = self.blamed(audience);
        let spam_variant = self.spam_variant(audience);
        move |trigger| match *trigger {
            Trigger::Count => true,
            Trigger::Origin => is_complained_of || has_bad_origin,
            Trigger::Complaints => is_complained_of,
            Trigger::ComplaintsAbout(domain) => blamed == Some(domain),
            Trigger::Strangers(variant) => is_complained_of || spam_variant == Some(variant),
            Trigger::OriginOrStrangers(variant) => {
                is_complained_of || has_bad_origin || spam_variant == Some(variant)
            }
        }
    }

    /// Keeps a delivered copy until its trigger fires, if there is room.
    fn keep(&mut self, account: u64, message: [u8; 16], trigger: Trigger) {
        let most = if self.signals.is_bulk { COPIES_MAX } else { RECIPIENTS_MAX };
        match trigger {
            Trigger::Count if self.copies.len() < most => self.copies.push((account, message)),
            Trigger::Complaints if self.unsuspected.len() < RECIPIENTS_MAX => {
                self.unsuspected.push((account, message));
            }
            Trigger::Count | Trigger::Complaints => {}
            _ if self.signals.waiting.len() < RECIPIENTS_MAX => {
                self.signals.waiting.push((account, message, trigger));
            }
            _ => {}
        }
    }

    /// Hands the copies whose trigger has fired to clawback.
    fn fire_triggers(&mut self) {
        if self.copies.len() >= COPIES_MAX {
            return;
        }
        let has_fired = self.has_fired(Everybody);
        if has_fired(&Trigger::Complaints) {
            self.copies.append(&mut self.unsuspected);
        }
        let fired = self.signals.waiting.extract_if(.., |(.., trigger)| has_fired(trigger));
        self.copies.extend(fired.map(|(account, message, _)| (account, message)));
    }
}

#[derive(Debug)]
struct Kept {
    /// The campaign's key in the similarity index.
    place: u32,
    count: Count,
    stored: Stored,
}

/// The table of all current campaigns.
#[derive(Debug, Default)]
pub struct CampaignTable {
    /// The similarity index. `places` maps its keys to campaign IDs.
    index: Campaigns,
    places: HashMap<u32, u64, RandomState>,
    kept: HashMap<u64, Kept, RandomState>,
    next_place: u32,
    /// The time of the latest copy and the ID of each campaign.
    by_age: BTreeSet<(u64, u64)>,
    duplicates: RecentCampaigns,
    unsettled: BTreeSet<u64>,
    /// The campaigns that only one customer has reported as spam.
    reported_by_one: BTreeSet<u64>,
    /// The unauthenticated clients of the campaigns with several recipients, for spamtrap hits.
    by_source: BTreeSet<(IpAddr, u64)>,
    /// The campaigns to write at the end of the batch.
    changed: BTreeSet<u64>,
    /// The creation times of the cohorts to write at the end of the batch.
    changed_cohorts: BTreeSet<u64>,
}

/// Derives a campaign ID from the checksums of its first copy.
fn number(checksums: &Checksums) -> u64 {
    let checksum = checksums.content.unwrap_or(checksums.exact);
    checksum.0.first_chunk().copied().map_or(0, u64::from_le_bytes)
}

impl CampaignTable {
    /// Returns the ID and the statistics of a message's campaign, counting `accounts` as
    /// recipients, and the reports that count for `audience`.
    pub fn find(
        &self,
        checksums: &Checksums,
        accounts: &[u64],
        audience: Audience,
        now_ms: u64,
        limits: &Limits,
    ) -> Option<(u64, Bulk)> {
        let Found { campaign, .. } = self.index.find(checksums)?;
        let campaign = *self.places.get(&campaign)?;
        let Kept { count, .. } = self.kept.get(&campaign)?;
        let since_ms = now_ms.saturating_sub(limits.bulk_window_ms);
        let is_new = |account: &&u64| count.recipients.get(account).is_none_or(|last_ms| *last_ms < since_ms);
        let new = accounts.iter().filter(is_new).count();
        let bulk = Bulk {
            recipients: count.recipients_since(since_ms) + new,
            threshold: count.threshold(audience, limits),
            marks: count.spam_reports().count(audience),
            is_reported_ham: count.is_reported_ham(audience),
            is_spam_campaign: count.is_spam_campaign,
            is_complained_of: count.is_complained_of(audience),
            blamed: count.blamed(audience),
            is_distributed: count.signals.is_distributed(),
            has_spamtrap_hit: count.signals.has_spamtrap_hit,
            spam_variant: count.spam_variant(audience),
        };
        Some((campaign, bulk))
    }

    /// Returns the number of campaigns.
    pub fn len(&self) -> usize {
        self.kept.len()
    }

    /// Returns whether there are no campaigns.
    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// Returns the spam campaigns that have copies left to move.
    pub fn clawbacks(&self) -> Vec<Clawback> {
        let of = |campaign: &u64| {
            let Kept { count, .. } = self.kept.get(campaign)?;
            Some(Clawback { campaign: *campaign, copies: count.copies.clone() })
        };
        self.unsettled.iter().filter_map(of).collect()
    }

    /// Counts a copy. `has_spamtrap_hit` refers to its source.
    pub(super) fn record_copy(
        &mut self,
        time_ms: u64,
        copy: CampaignCopy,
        has_spamtrap_hit: bool,
        limits: &Limits,
    ) {
        let campaign = match copy.of {
            CampaignRef::Known(campaign) if self.kept.contains_key(&campaign) => campaign,
            CampaignRef::Known(_) => return,
            CampaignRef::New(checksums) => self.begin(time_ms, *checksums),
        };
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        self.by_age.remove(&(count.last_ms, campaign));
        count.last_ms = time_ms;
        self.by_age.insert((time_ms, campaign));
        count.messages = count.messages.saturating_add(1);
        count.suspects = count.suspects.saturating_add(u32::from(copy.is_suspect));
        // In a long-running campaign, drop the recipients that have left the window.
        let since_ms = time_ms.saturating_sub(limits.bulk_window_ms);
        if count.recipients.len() + copy.accounts.len() > RECIPIENTS_MAX && count.first_ms < since_ms {
            count.recipients.retain(|_, last_ms| *last_ms >= since_ms);
        }
        if let Some(sender) = copy.sender {
            let new = copy.accounts.iter().filter(|account| !count.recipients.contains_key(account)).count();
            count.senders.get_or_insert_default().add(sender, copy.accounts.len(), new);
        }
        for account in &copy.accounts {
            if count.recipients.len() < RECIPIENTS_MAX || count.recipients.contains_key(account) {
                count.recipients.insert(*account, time_ms);
            }
        }
        // Otherwise a campaign that never ends, such as sign-in codes, would accumulate complaints.
        count.signals.expire_reports(since_ms, &mut count.spam_reporters);
        count.signals.has_spamtrap_hit |= has_spamtrap_hit;
        if let Some(client) = copy.source {
            count.signals.add_source(client);
        }
        if count.has_several_copies() {
            self.by_source.extend(count.signals.sources().map(|client| (client, campaign)));
        }
        for (account, trigger) in copy.movable {
            count.keep(account, copy.message, trigger);
        }
        self.reclassify(time_ms, campaign, limits);
    }

    /// Records a spamtrap hit against the campaigns that the client sent without authentication.
    pub(super) fn record_spamtrap_hit(&mut self, time_ms: u64, client: IpAddr, limits: &Limits) {
        let sent = self.by_source.range((client, 0)..=(client, u64::MAX));
        let sent: Vec<u64> = sent.map(|(_, campaign)| *campaign).collect();
        for campaign in sent {
            if let Some(Kept { count, .. }) = self.kept.get_mut(&campaign)
                && !std::mem::replace(&mut count.signals.has_spamtrap_hit, true)
            {
                self.reclassify(time_ms, campaign, limits);
            }
        }
    }

    /// Records a spam report.
    pub(super) fn marked(&mut self, time_ms: u64, campaign: u64, reporter: Reporter, limits: &Limits) {
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        let (by, customer) = reporter;
        count.ham_reporters.remove(&by);
        count.signals.add_report(time_ms, by, None);
        self.changed.insert(campaign);
        if count.spam_reports().has_room(customer, REPORTERS_MAX) && count.spam_reporters.insert(by) {
            count.note_customer(reporter);
            self.reclassify(time_ms, campaign, limits);
        }
    }

    /// Records which domain sent a copy that a user reports. [`CampaignTable::marked`] counts it.
    pub(super) fn blame(&mut self, time_ms: u64, complaint: &Complaint, limits: &Limits) {
        let by = Scope::Account(complaint.account).number();
        let domain = DomainHash::of(&complaint.domain);
        for campaign in &complaint.campaigns {
            let Some(Kept { count, .. }) = self.kept.get_mut(campaign) else { continue };
            count.signals.add_report(time_ms, by, Some(domain));
            self.reclassify(time_ms, *campaign, limits);
        }
    }

    /// Decides anew whether a campaign is spam, and which of its copies are to be moved.
    fn reclassify(&mut self, time_ms: u64, campaign: u64, limits: &Limits) {
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        let since_ms = time_ms.saturating_sub(limits.bulk_window_ms);
        // A pending clawback continues even if the count has dropped below the threshold.
        let is_bulk = !count.is_reported_ham(Everybody)
            && (count.is_unsettled()
                || count.recipients_since(since_ms) >= count.threshold(Everybody, limits));
        let has_bad_origin = count.signals.has_bad_origin();
        let is_mostly_suspect = count.suspects.saturating_mul(2) >= count.messages;
        count.signals.is_bulk = is_bulk;
        count.is_spam_campaign = is_bulk && (count.is_spam_campaign || has_bad_origin || is_mostly_suspect);
        if is_bulk {
            count.fire_triggers();
        }
        self.mark_changed(campaign);
    }

    fn mark_changed(&mut self, campaign: u64) {
        if self.kept.get(&campaign).is_some_and(|Kept { count, .. }| count.is_unsettled()) {
            self.unsettled.insert(campaign);
        } else {
            self.unsettled.remove(&campaign);
        }
        if self.kept.get(&campaign).is_some_and(|kept| kept.count.spam_reports().only_customer().is_some()) {
            self.reported_by_one.insert(campaign);
        } else {
            self.reported_by_one.remove(&campaign);
        }
        self.changed.insert(campaign);
    }

    fn begin(&mut self, time_ms: u64, checksums: Checksums) -> u64 {
        let campaign = number(&checksums);
        if self.kept.contains_key(&campaign) {
            return campaign;
        }
        if let Some(duplicate) = self.duplicates.find(time_ms, &checksums.sketch) {
            return duplicate;
        }
        let count = Count { first_ms: time_ms, last_ms: time_ms, ..Count::default() };
        self.enter(campaign, checksums, count, Stored::NotYet);
        campaign
    }

    fn enter(&mut self, campaign: u64, checksums: Checksums, count: Count, stored: Stored) {
        self.next_place = self.next_place.wrapping_add(1).max(1);
        self.places.insert(self.next_place, campaign);
        self.duplicates.add((count.first_ms, campaign), &checksums.sketch);
        self.index.add(self.next_place, checksums);
        self.by_age.insert((count.last_ms, campaign));
        if count.is_unsettled() {
            self.unsettled.insert(campaign);
        }
        if count.spam_reports().only_customer().is_some() {
            self.reported_by_one.insert(campaign);
        }
        if count.has_several_copies() {
            self.by_source.extend(count.signals.sources().map(|client| (client, campaign)));
        }
        self.kept.insert(campaign, Kept { place: self.next_place, count, stored });
    }

    fn forget(&mut self, campaign: u64, rows: &mut dyn Rows) {
        let Some(kept) = self.kept.remove(&campaign) else { return };
        self.by_age.remove(&(kept.count.last_ms, campaign));
        self.unsettled.remove(&campaign);
        self.reported_by_one.remove(&campaign);
        for client in kept.count.signals.sources() {
            self.by_source.remove(&(client, campaign));
        }
        self.places.remove(&kept.place);
        self.index.remove(kept.place);
        self.duplicates.remove((kept.count.first_ms, campaign));
        self.erase(campaign, &kept, rows);
    }

    /// Removes the copies that clawback has processed.
    pub(super) fn settled(&mut self, campaign: u64, is_done: impl Fn(&(u64, [u8; 16])) -> bool) {
        if let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) {
            count.copies.retain(|copy| !is_done(copy));
            // The reports of one customer move its copies before their triggers have fired.
            if count.customers.is_some() {
                count.unsuspected.retain(|copy| !is_done(copy));
                count.signals.waiting.retain(|(account, message, _)| !is_done(&(*account, *message)));
            }
            self.mark_changed(campaign);
        }
    }

    /// Records a ham report.
    pub(super) fn report_ham(&mut self, campaign: u64, reporter: Reporter) {
        if let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) {
            let (by, customer) = reporter;
            count.spam_reporters.remove(&by);
            if count.ham_reports().has_room(customer, REPORTERS_MAX) {
                count.ham_reporters.insert(by);
                count.note_customer(reporter);
            }
            self.changed.insert(campaign);
        }
    }

    /// Withdraws a spam or ham report.
    pub(super) fn unmarked(&mut self, campaign: u64, by: u64, was_spam: bool) {
        let Some(Kept { count, .. }) = self.kept.get_mut(&campaign) else { return };
        let said = if was_spam { &mut count.spam_reporters } else { &mut count.ham_reporters };
        if said.remove(&by) {
            self.changed.insert(campaign);
        }
    }

    /// Withdraws all reports of one user.
    pub(super) fn reset(&mut self, by: u64) {
        for (campaign, Kept { count, .. }) in &mut self.kept {
            if count.spam_reporters.remove(&by) | count.ham_reporters.remove(&by) {
                self.changed.insert(*campaign);
            }
        }
    }

    /// Expires campaigns without a copy in the window, and the oldest ones beyond the table's
    /// limit.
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

    /// Returns whether a due campaign can be removed now. `staying_ms` is the time of the latest
    /// copy of the oldest campaign that is not due.
    fn may_go(&self, campaign: u64, time_ms: u64, staying_ms: Option<u64>) -> bool {
        let Some(Kept { count, stored, .. }) = self.kept.get(&campaign) else { return true };
        // Removing part of a cohort would rewrite its row for each member.
        let parts_cohort = *stored == Stored::InCohort && staying_ms == Some(count.last_ms);
        // Otherwise a restarted node would merge duplicates differently from the others.
        !parts_cohort && !self.duplicates.needs(time_ms, (count.first_ms, campaign))
    }
}
