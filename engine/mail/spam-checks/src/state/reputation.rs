//! The site's history of senders, the hashes of the addresses to which accounts have written, and spamtrap
//! hits. A sender is an authenticated domain, or an address at a shared one (decision 162).

use super::audience::{Audience, Complainants};
use super::rows::{Kind, Rows, Scan, decode, encode, period, period_and_name};
use super::{DAY_MS, StateError};
use estafette_record::{Decode, Encode, as_bytes};
use std::collections::HashMap;
use std::net::IpAddr;

/// Contacts and domains expire twelve periods after their last use.
const PERIOD_MS: u64 = 30 * DAY_MS;
const PERIODS_KEPT: u32 = 12;
/// The retention of spamtrap hits, in days.
const SPAMTRAP_DAYS: u32 = 2;

/// The hash of a local account and either an address it wrote to or a domain it reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct ContactHash(#[cbor(n(0), with = "as_bytes")] pub [u8; 16]);

impl ContactHash {
    fn complaint(account: u64, domain: &str) -> ContactHash {
        ContactHash::new(account, &format!("complained of {domain}"))
    }

    /// Records the customer for which a complaint was counted, because a withdrawal does not name it.
    fn confined_complaint(account: u64, domain: &str, customer: u64) -> ContactHash {
        ContactHash::new(account, &format!("complained for {customer} of {domain}"))
    }

    /// Hashes an account ID and an address, ignoring case.
    pub fn new(account: u64, address: &str) -> ContactHash {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&account.to_le_bytes()).update(address.to_lowercase().as_bytes());
        ContactHash(hasher.finalize().as_bytes().first_chunk().copied().unwrap_or_default())
    }
}

/// A change to the reputation of an authenticated domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DomainUpdate {
    /// The [name of the sender](crate::identity::Identity::site_name).
    #[n(0)] pub domain: String,
    /// The number of messages that were delivered as ham, counted per recipient.
    #[n(1)] pub ham: u32,
    /// The account that reported a message as spam. A [`Complaint`] also names the campaigns.
    #[n(2)] pub complained: Option<u64>,
    /// What else the messages show. It requires the cluster format of version 0.2.
    #[n(3)] pub basis: Option<Basis>,
}

/// What the messages of a [`DomainUpdate`] show besides their number.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Basis {
    /// One message has authenticated its From address.
    #[n(0)] Author,
    /// One message with this From domain was ham, although nothing authenticated it.
    #[n(1)] Unauthenticated,
    /// The messages were imported, and the oldest has this date, in ms since 1970.
    #[n(2)] Imported(#[n(0)] u64),
}

/// A spam report on a message of an authenticated domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Complaint {
    /// The ID of the reporting account.
    #[n(0)] pub account: u64,
    /// The [name of the sender](crate::identity::Identity::site_name).
    #[n(1)] pub domain: String,
    /// The current campaigns of the message's attachments, and last that of its text.
    #[n(2)] pub campaigns: Vec<u64>,
    /// The customer for whose mail alone the complaint counts, until another customer agrees. It
    /// requires the cluster format of version 0.2.
    #[n(3)] pub confined_to: Option<u64>,
}

/// A domain is established this long after it delivered so many ham messages. Its recipients have
/// had the time to complain by then.
const PROBATION_MS: u64 = 3 * DAY_MS;
const HAM_MIN: u32 = 20;
/// A good reputation allows one complaint per so many ham messages.
const HAM_PER_COMPLAINT_GOOD: u32 = 50;
/// A bad reputation needs this many complaints, and more than one per so many ham messages.
const COMPLAINTS_MIN: u32 = 3;
const HAM_PER_COMPLAINT_BAD: u32 = 10;
/// The number of reported campaigns from which on a bad reputation counts against further ones.
const CAMPAIGNS_MIN: usize = 3;
/// A domain is known to authenticate after so many authenticated messages, and so many for each other one.
const AUTHENTICATED_MIN: u32 = 50;
/// The most reported campaigns that are tracked per domain.
const CAMPAIGNS_MAX: usize = 8;

/// The history of an authenticated domain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reputation {
    /// The number of messages that were delivered as ham, counted per recipient.
    pub ham: u32,
    /// The number of distinct users who reported its mail as spam.
    pub complaints: u32,
    /// The number of distinct campaigns that they reported, up to 8.
    pub reported_campaigns: usize,
    /// Whether its first 20 ham messages are at least three days old.
    pub is_established: bool,
    /// Whether it is established, and 50 of its messages have authenticated for each one that has not.
    pub always_authenticates: bool,
}

impl Reputation {
    /// Returns whether the domain is established, with at most one complaint per 50 ham messages.
    pub fn is_good(self) -> bool {
        self.is_established && self.has_few_complaints()
    }

    /// Returns whether there is at most one complaint per 50 ham messages.
    pub fn has_few_complaints(self) -> bool {
        self.complaints.saturating_mul(HAM_PER_COMPLAINT_GOOD) <= self.ham
    }

    /// Returns whether there are at least three complaints, and more than one per 10 ham messages.
    pub fn is_bad(self) -> bool {
        self.complaints >= COMPLAINTS_MIN && self.complaints.saturating_mul(HAM_PER_COMPLAINT_BAD) > self.ham
    }

    /// Returns whether the reputation is bad, and the complaints concern at least three campaigns.
    pub fn is_bad_across_campaigns(self) -> bool {
        self.is_bad() && self.reported_campaigns >= CAMPAIGNS_MIN
    }
}

#[rustfmt::skip]
#[derive(Clone, Debug, Default, Encode, Decode)]
struct Tally {
    #[n(0)] ham: u32,
    #[n(1)] bad: u32,
    /// The time at which the ham count reached [`HAM_MIN`].
    #[n(2)] probation_from_ms: Option<u64>,
    /// The reported campaigns, each with its first reporter. `None` stands for all expired ones.
    #[n(3)] reported: Vec<(Option<u64>, u64)>,
    #[n(4)] complainants: Option<Box<Complainants>>,
    /// The numbers of messages with the bases [`Basis::Author`] and [`Basis::Unauthenticated`].
    #[n(5)] authenticated: Option<u32>,
    #[n(6)] unauthenticated: Option<u32>,
}

impl Tally {
    /// Counts the basis of an update at `time_ms`, and begins the probation when there is enough ham.
    fn count(&mut self, basis: Option<Basis>, time_ms: u64) {
        let increment = |count: &mut Option<u32>| *count = Some(count.unwrap_or(0).saturating_add(1));
        let mut from_ms = time_ms;
        match basis {
            Some(Basis::Author) => increment(&mut self.authenticated),
            Some(Basis::Unauthenticated) => increment(&mut self.unauthenticated),
            Some(Basis::Imported(first_ms)) => from_ms = first_ms.min(time_ms),
            None => {}
        }
        if self.ham >= HAM_MIN {
            self.probation_from_ms =
                Some(self.probation_from_ms.map_or(from_ms, |earlier| earlier.min(from_ms)));
        }
    }

    fn nearly_always_authenticates(&self) -> bool {
        let needed = self.unauthenticated.unwrap_or(0).max(1).saturating_mul(AUTHENTICATED_MIN);
        self.authenticated.unwrap_or(0) >= needed
    }
}

#[derive(Debug, Default)]
pub(super) struct ReputationTable {
    spamtrap_hits: HashMap<IpAddr, u64>,
    written: HashMap<ContactHash, u32>,
    domains: HashMap<String, (u32, Tally)>,
}

/// Removes a contact and its row, and returns whether it was known.
fn forget_contact(written: &mut HashMap<ContactHash, u32>, who: ContactHash, rows: &mut dyn Rows) -> bool {
    let Some(period) = written.remove(&who) else { return false };
    rows.delete(Kind::Written.key(&[&period.to_be_bytes(), &who.0]));
    true
}

impl ReputationTable {
    pub(super) fn record_spamtrap_hit(&mut self, time_ms: u64, client: IpAddr, rows: &mut dyn Rows) {
        self.spamtrap_hits.insert(client, time_ms);
        rows.put(Kind::SpamtrapHit.key(&[client.to_string().as_bytes()]), encode(&time_ms));
    }

    pub(super) fn has_spamtrap_hit(&self, client: IpAddr, now_ms: u64, within_ms: u64) -> bool {
        self.spamtrap_hits.get(&client).is_some_and(|time_ms| now_ms.saturating_sub(*time_ms) < within_ms)
    }

    pub(super) fn wrote(&mut self, time_ms: u64, who: ContactHash, rows: &mut dyn Rows) {
        let now = period(time_ms, PERIOD_MS);
        let before = self.written.insert(who, now);
        if before == Some(now) {
            return;
        }
        if let Some(before) = before {
            rows.delete(Kind::Written.key(&[&before.to_be_bytes(), &who.0]));
        }
        rows.put(Kind::Written.key(&[&now.to_be_bytes(), &who.0]), encode(&()));
    }

    pub(super) fn has_written(&self, who: &ContactHash) -> bool {
        self.written.contains_key(who)
    }

    /// `customer` is the one to which a complaint in the event is confined.
    pub(super) fn domain(
        &mut self,
        time_ms: u64,
        event: DomainUpdate,
        customer: Option<u64>,
        rows: &mut dyn Rows,
    ) {
        // Each user counts once per domain, however many messages they report.
        let complaint = event.complained.map(|by| ContactHash::complaint(by, &event.domain));
        let is_new = complaint.is_some_and(|complaint| !self.has_written(&complaint));
        if let Some(complaint) = complaint {
            self.wrote(time_ms, complaint, rows);
        }
        let entry = self.domains.entry(event.domain.clone()).or_default();
        entry.0 = period(time_ms, PERIOD_MS);
        entry.1.ham = entry.1.ham.saturating_add(event.ham);
        entry.1.bad = entry.1.bad.saturating_add(u32::from(is_new));
        let is_counted_apart = is_new
            && customer.is_some_and(|customer| entry.1.complainants.get_or_insert_default().add(customer));
        entry.1.count(event.basis, time_ms);
        rows.put(Kind::Domain.key(&[event.domain.as_bytes()]), encode(&*entry));
        if let Some((by, customer)) = event.complained.zip(customer) {
            let confined = ContactHash::confined_complaint(by, &event.domain, customer);
            // A repeated complaint renews both of its rows.
            if is_counted_apart || self.has_written(&confined) {
                self.wrote(time_ms, confined, rows);
            }
        }
    }

    pub(super) fn complain(&mut self, time_ms: u64, complaint: Complaint, rows: &mut dyn Rows) {
        let Complaint { account, domain, campaigns, confined_to } = complaint;
        let campaign = campaigns.last().copied();
        let reported = &mut self.domains.entry(domain.clone()).or_default().1.reported;
        if reported.len() < CAMPAIGNS_MAX && reported.iter().all(|(known, _)| *known != campaign) {
            reported.push((campaign, account));
        }
        let update = DomainUpdate { domain, ham: 0, complained: Some(account), basis: None };
        self.domain(time_ms, update, confined_to, rows);
    }

    pub(super) fn reputation(&self, domain: &str, audience: Audience, now_ms: u64) -> Option<Reputation> {
        let (_, tally) = self.domains.get(domain)?;
        let Tally { ham, bad, probation_from_ms, reported, complainants, .. } = tally;
        let hidden = complainants.as_ref().map_or(0, |complainants| complainants.hidden_from(audience));
        let is_over = |from_ms: u64| now_ms.saturating_sub(from_ms) >= PROBATION_MS;
        let is_established = probation_from_ms.is_some_and(is_over);
        Some(Reputation {
            ham: *ham,
            complaints: bad.saturating_sub(hidden),
            reported_campaigns: reported.len(),
            is_established,
            always_authenticates: is_established && tally.nearly_always_authenticates(),
        })
    }

    pub(super) fn senders(&self) -> impl Iterator<Item = &str> {
        self.domains.keys().map(String::as_str)
    }

    pub(super) fn forget(&mut self, name: &str, rows: &mut dyn Rows) {
        if self.domains.remove(name).is_some() {
            rows.delete(Kind::Domain.key(&[name.as_bytes()]));
        }
    }

    /// Withdraws an account's complaint against a domain, if there is one.
    pub(super) fn withdraw_complaint(&mut self, account: u64, domain: &str, rows: &mut dyn Rows) {
        if !forget_contact(&mut self.written, ContactHash::complaint(account, domain), rows) {
            return;
        }
        if let Some(entry) = self.domains.get_mut(domain) {
            entry.1.bad = entry.1.bad.saturating_sub(1);
            if let Some(complainants) = &mut entry.1.complainants {
                let confined = |customer: u64| ContactHash::confined_complaint(account, domain, customer);
                let customer = complainants
                    .customers()
                    .find(|customer| forget_contact(&mut self.written, confined(*customer), rows));
                complainants.withdraw(customer, entry.1.bad);
            }
            entry.1.reported.retain(|(_, by)| *by != account);
            rows.put(Kind::Domain.key(&[domain.as_bytes()]), encode(&*entry));
        }
    }

    /// Withdraws all complaints of an account.
    pub(super) fn reset(&mut self, account: u64, rows: &mut dyn Rows) {
        let blamed = self.domains.iter().filter(|(_, (_, tally))| tally.bad > 0);
        let blamed: Vec<String> = blamed.map(|(domain, _)| domain.clone()).collect();
        blamed.iter().for_each(|domain| self.withdraw_complaint(account, domain, rows));
    }

    pub(super) fn sweep(&mut self, time_ms: u64, rows: &mut dyn Rows) {
        let oldest = period(time_ms, PERIOD_MS).saturating_sub(PERIODS_KEPT);
        rows.delete_range(Kind::Written.before(oldest));
        self.written.retain(|_, last| *last >= oldest);
        self.spamtrap_hits.retain(|client, hit_ms| {
            // Compare whole days, so that the result does not depend on the time of the sweep.
            let stays = period(*hit_ms, DAY_MS).saturating_add(SPAMTRAP_DAYS) >= period(time_ms, DAY_MS);
            if !stays {
                rows.delete(Kind::SpamtrapHit.key(&[client.to_string().as_bytes()]));
            }
            stays
        });
        self.domains.retain(|domain, (last, _)| {
            if *last < oldest {
                rows.delete(Kind::Domain.key(&[domain.as_bytes()]));
            }
            *last >= oldest
        });
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<ReputationTable, StateError> {
        let mut table = ReputationTable::default();
        let text = |key: &[u8]| String::from_utf8(key.get(1..).unwrap_or_default().to_vec());
        let bad = |key: &[u8]| StateError::Row(key.to_vec());
        scan(Kind::SpamtrapHit.range(), &mut |key, value| {
            let client = text(key).ok().and_then(|text| text.parse().ok()).ok_or_else(|| bad(key))?;
            table.spamtrap_hits.insert(client, decode(key, value)?);
            Ok(())
        })?;
        scan(Kind::Written.range(), &mut |key, _| {
            let (last, who) = period_and_name(key)?;
            table.written.insert(ContactHash(who), last);
            Ok(())
        })?;
        scan(Kind::Domain.range(), &mut |key, value| {
            table.domains.insert(text(key).map_err(|_| bad(key))?, decode(key, value)?);
            Ok(())
        })?;
        Ok(table)
    }
}
