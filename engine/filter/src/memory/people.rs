//! Who wrote to whom (F-24), who fell for a hidden address (F-18), and how domains and attachments were received.

use super::rows::{Kind, Rows, Scan, decode, encode, period, period_and_name};
use super::{DAY_MS, MemoryError};
use crate::sketch::Checksum;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;

/// How long correspondents, domains and attachments are remembered after the last time, in periods of this length.
const PERIOD_MS: u64 = 30 * DAY_MS;
const PERIODS_KEPT: u32 = 12;
/// Days for which a client is remembered that fell for a hidden address.
const FALLEN_DAYS: u32 = 2;
/// People who have to mark an attachment as spam, for each who marked it as good.
const MARKS_MIN: usize = 3;
/// Of each kind, those that are told apart.
const MARKED_BY_MAX: usize = 16;

/// A user of ours and somebody elsewhere, as one hash: whom they wrote to, or which domain they complained of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Correspondence(pub [u8; 16]);

impl Correspondence {
    fn complaint(account: u64, domain: &str) -> Correspondence {
        Correspondence::new(account, &format!("complained of {domain}"))
    }

    /// Of an account and an address.
    pub fn new(account: u64, address: &str) -> Correspondence {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&account.to_le_bytes()).update(address.to_lowercase().as_bytes());
        Correspondence(hasher.finalize().as_bytes().first_chunk().copied().unwrap_or_default())
    }
}

/// What became of mail of a domain that is proved to have sent it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainNote {
    /// The domain.
    pub domain: String,
    /// Messages that were delivered and not marked.
    pub good: u32,
    /// The account of somebody who marked one as spam.
    pub complained: Option<u64>,
}

/// Good messages from which on a domain has a past.
const GOOD_MIN: u32 = 20;
/// Good messages for each complaint, from which on people are content with a domain.
const GOOD_FOR_COMPLAINT: u32 = 50;

/// How people received mail of a domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// Messages that were delivered and not marked.
    pub good: u32,
    /// People who marked some as spam.
    pub complaints: u32,
}

impl Standing {
    /// People complained more than they do about any sender.
    pub fn is_doubtful(self) -> bool {
        self.complaints.saturating_mul(GOOD_FOR_COMPLAINT) > self.good.max(GOOD_FOR_COMPLAINT)
    }

    /// People have been content with it for long.
    pub fn is_good(self) -> bool {
        self.good >= GOOD_MIN && self.complaints.saturating_mul(GOOD_FOR_COMPLAINT) <= self.good
    }
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Tally {
    good: u32,
    bad: u32,
}

/// Who marked messages with an attachment.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Marks {
    as_spam: BTreeSet<u64>,
    as_good: BTreeSet<u64>,
}

#[derive(Debug, Default)]
pub(super) struct PeopleTable {
    fallen: HashMap<IpAddr, u64>,
    written: HashMap<Correspondence, u32>,
    domains: HashMap<String, (u32, Tally)>,
    files: HashMap<Checksum, (u32, Marks)>,
}

impl PeopleTable {
    pub(super) fn fell(&mut self, time_ms: u64, client: IpAddr, rows: &mut dyn Rows) {
        self.fallen.insert(client, time_ms);
        rows.put(Kind::Fallen.key(&[client.to_string().as_bytes()]), encode(&time_ms));
    }

    pub(super) fn has_fallen(&self, client: IpAddr, now_ms: u64, within_ms: u64) -> bool {
        self.fallen.get(&client).is_some_and(|time_ms| now_ms.saturating_sub(*time_ms) < within_ms)
    }

    pub(super) fn wrote(&mut self, time_ms: u64, who: Correspondence, rows: &mut dyn Rows) {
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

    pub(super) fn has_written(&self, who: &Correspondence) -> bool {
        self.written.contains_key(who)
    }

    pub(super) fn domain(&mut self, time_ms: u64, note: DomainNote, rows: &mut dyn Rows) {
        // Each person counts once for a domain, however many messages there were.
        let complaint = note.complained.map(|by| Correspondence::complaint(by, &note.domain));
        let is_new = complaint.is_some_and(|complaint| !self.has_written(&complaint));
        if let Some(complaint) = complaint {
            self.wrote(time_ms, complaint, rows);
        }
        let entry = self.domains.entry(note.domain.clone()).or_default();
        entry.0 = period(time_ms, PERIOD_MS);
        entry.1.good = entry.1.good.saturating_add(note.good);
        entry.1.bad = entry.1.bad.saturating_add(u32::from(is_new));
        rows.put(Kind::Domain.key(&[note.domain.as_bytes()]), encode(&*entry));
    }

    pub(super) fn standing(&self, domain: &str) -> Option<Standing> {
        self.domains.get(domain).map(|(_, tally)| Standing { good: tally.good, complaints: tally.bad })
    }

    /// `by`: who marked a message with these attachments; each person counts once, as it said last.
    pub(super) fn files(
        &mut self,
        time_ms: u64,
        by: u64,
        files: &[Checksum],
        is_spam: bool,
        rows: &mut dyn Rows,
    ) {
        for file in files {
            let entry = self.files.entry(*file).or_default();
            entry.0 = period(time_ms, PERIOD_MS);
            let Marks { as_spam, as_good } = &mut entry.1;
            let (said, unsaid) = if is_spam { (as_spam, as_good) } else { (as_good, as_spam) };
            unsaid.remove(&by);
            if said.len() < MARKED_BY_MAX {
                said.insert(by);
            }
            rows.put(Kind::File.key(&[&file.0]), encode(&*entry));
        }
    }

    /// Somebody does not say any more that these are spam, or that they are not.
    pub(super) fn unmarked(&mut self, by: u64, files: &[Checksum], was_spam: bool, rows: &mut dyn Rows) {
        for file in files {
            let Some(entry) = self.files.get_mut(file) else { continue };
            let said = if was_spam { &mut entry.1.as_spam } else { &mut entry.1.as_good };
            if said.remove(&by) {
                rows.put(Kind::File.key(&[&file.0]), encode(&*entry));
            }
        }
    }

    /// Takes back the complaint of an account, if there is one.
    pub(super) fn pardoned(&mut self, account: u64, domain: &str, rows: &mut dyn Rows) {
        let complaint = Correspondence::complaint(account, domain);
        let Some(period) = self.written.remove(&complaint) else { return };
        rows.delete(Kind::Written.key(&[&period.to_be_bytes(), &complaint.0]));
        if let Some(entry) = self.domains.get_mut(domain) {
            entry.1.bad = entry.1.bad.saturating_sub(1);
            rows.put(Kind::Domain.key(&[domain.as_bytes()]), encode(&*entry));
        }
    }

    /// Takes back all marks and complaints of an account.
    pub(super) fn reset(&mut self, account: u64, rows: &mut dyn Rows) {
        let by = super::Scope::Account(account).number();
        for (file, entry) in &mut self.files {
            if entry.1.as_spam.remove(&by) | entry.1.as_good.remove(&by) {
                rows.put(Kind::File.key(&[&file.0]), encode(&*entry));
            }
        }
        let blamed = self.domains.iter().filter(|(_, (_, tally))| tally.bad > 0);
        let blamed: Vec<String> = blamed.map(|(domain, _)| domain.clone()).collect();
        blamed.iter().for_each(|domain| self.pardoned(account, domain, rows));
    }

    pub(super) fn is_bad_file(&self, file: &Checksum) -> bool {
        self.files
            .get(file)
            .is_some_and(|(_, marks)| marks.as_spam.len() >= MARKS_MIN * marks.as_good.len().max(1))
    }

    pub(super) fn sweep(&mut self, time_ms: u64, rows: &mut dyn Rows) {
        let oldest = period(time_ms, PERIOD_MS).saturating_sub(PERIODS_KEPT);
        rows.delete_range(Kind::Written.before(oldest));
        self.written.retain(|_, last| *last >= oldest);
        self.fallen.retain(|client, fell_ms| {
            // By days, so that nodes that sweep at another time of the day keep the same.
            let stays = period(*fell_ms, DAY_MS) + FALLEN_DAYS >= period(time_ms, DAY_MS);
            if !stays {
                rows.delete(Kind::Fallen.key(&[client.to_string().as_bytes()]));
            }
            stays
        });
        self.domains.retain(|domain, (last, _)| {
            if *last < oldest {
                rows.delete(Kind::Domain.key(&[domain.as_bytes()]));
            }
            *last >= oldest
        });
        self.files.retain(|file, (last, _)| {
            if *last < oldest {
                rows.delete(Kind::File.key(&[&file.0]));
            }
            *last >= oldest
        });
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<PeopleTable, MemoryError> {
        let mut table = PeopleTable::default();
        let text = |key: &[u8]| String::from_utf8(key.get(1..).unwrap_or_default().to_vec());
        let bad = |key: &[u8]| MemoryError::Row(key.to_vec());
        scan(Kind::Fallen.range(), &mut |key, value| {
            let client = text(key).ok().and_then(|text| text.parse().ok()).ok_or_else(|| bad(key))?;
            table.fallen.insert(client, decode(key, value)?);
            Ok(())
        })?;
        scan(Kind::Written.range(), &mut |key, _| {
            let (last, who) = period_and_name(key)?;
            table.written.insert(Correspondence(who), last);
            Ok(())
        })?;
        scan(Kind::Domain.range(), &mut |key, value| {
            table.domains.insert(text(key).map_err(|_| bad(key))?, decode(key, value)?);
            Ok(())
        })?;
        scan(Kind::File.range(), &mut |key, value| {
            let file = key.get(1..).and_then(|file| file.try_into().ok()).ok_or_else(|| bad(key))?;
            table.files.insert(Checksum(file), decode(key, value)?);
            Ok(())
        })?;
        Ok(table)
    }
}
