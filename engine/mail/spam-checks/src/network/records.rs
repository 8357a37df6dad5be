//! Selects and parses SPF and DMARC records (RFC 7208 §4.5; RFC 9989 §4.8, §4.10).
//!
//! mail-auth takes the first SPF record that it can parse, where the RFC selects by the version tag
//! alone and rejects several records at one name. In DMARC, it ignores `pct=0`, and discards a record
//! that repeats a tag. mail-auth reports each record that it has read to a cache, and consults that
//! cache first. An evaluation is therefore checked afterwards, and repeated with corrected records in
//! the rare case that one was misread.

use super::{LATE, Network};
use hickory_resolver::proto::rr::{Name, RData};
use mail_auth::dmarc::DmarcRecord;
use mail_auth::dns::TxtRecordParser;
use mail_auth::spf::SpfRecord;
use mail_auth::{DnsCache, DnsError, Error, NoCache, ResolverCache, TxtRecord, TxtRecordKind};
use std::borrow::Borrow;
use std::collections::{HashMap, HashSet};
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// The most times that one evaluation is repeated. Each repetition corrects at least one record.
const CORRECTIONS_MAX: usize = 8;

/// The TXT records of one SPF or DMARC evaluation.
#[derive(Default)]
pub(super) struct Records(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    /// The records as mail-auth has read them, by name.
    unchecked: Vec<(Box<str>, TxtRecord)>,
    /// The records as the RFC selects them.
    checked: HashMap<Box<str>, TxtRecord>,
    /// The DMARC records as mail-auth has read them, once they are checked.
    read: Vec<(Box<str>, Arc<DmarcRecord>)>,
}

impl Records {
    /// Returns the domain that published `applied`, which mail-auth's output does not name. A parent
    /// may publish the same text, so the record is found by its identity.
    pub(super) fn publisher_of(&self, applied: &DmarcRecord) -> Option<String> {
        let entries = self.entries();
        let unchecked = entries.unchecked.iter().map(|(name, record)| (name, record));
        let parsed = entries.checked.iter().chain(unchecked).filter_map(|(name, record)| match record {
            TxtRecord::Dmarc(record) => Some((name, record)),
            _ => None,
        });
        let mut all = entries.read.iter().map(|(name, record)| (name, record)).chain(parsed);
        let (name, _) = all.find(|(_, record)| std::ptr::eq(Arc::as_ptr(record), applied))?;
        Some(name.strip_prefix("_dmarc.")?.trim_end_matches('.').to_ascii_lowercase())
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ResolverCache<Box<str>, TxtRecord> for Records {
    fn get<Q: Hash + Eq + ?Sized>(&self, name: &Q) -> Option<TxtRecord>
    where
        Box<str>: Borrow<Q>,
    {
        self.entries().checked.get(name).cloned()
    }

    fn remove<Q: Hash + Eq + ?Sized>(&self, name: &Q) -> Option<TxtRecord>
    where
        Box<str>: Borrow<Q>,
    {
        self.entries().checked.remove(name)
    }

    fn insert(&self, name: Box<str>, record: TxtRecord, _: Instant) {
        self.entries().unchecked.push((name, record));
    }
}

/// Fails every TXT lookup at once, as if it had timed out.
pub(super) struct TimedOut;

/// Returns the error of a lookup that has timed out.
pub(super) fn late() -> Error {
    Error::Dns(DnsError::Resolver(LATE.to_owned()))
}

impl ResolverCache<Box<str>, TxtRecord> for TimedOut {
    fn get<Q: Hash + Eq + ?Sized>(&self, _: &Q) -> Option<TxtRecord>
    where
        Box<str>: Borrow<Q>,
    {
        Some(TxtRecord::Error(late()))
    }

    fn remove<Q: Hash + Eq + ?Sized>(&self, _: &Q) -> Option<TxtRecord>
    where
        Box<str>: Borrow<Q>,
    {
        None
    }

    fn insert(&self, _: Box<str>, _: TxtRecord, _: Instant) {}
}

/// Presents a cache of TXT records to mail-auth. Other types of records go to the resolver.
pub(super) struct TxtOnly<'a, C>(pub(super) &'a C);

impl<C: ResolverCache<Box<str>, TxtRecord>> DnsCache for TxtOnly<'_, C> {
    type Txt = C;
    type Mx = NoCache;
    type Ipv4 = NoCache;
    type Ipv6 = NoCache;
    type Ptr = NoCache;

    fn txt(&self) -> Option<&C> {
        Some(self.0)
    }

    fn mx(&self) -> Option<&NoCache> {
        None
    }

    fn ipv4(&self) -> Option<&NoCache> {
        None
    }

    fn ipv6(&self) -> Option<&NoCache> {
        None
    }

    fn ptr(&self) -> Option<&NoCache> {
        None
    }
}

impl Network {
    /// Runs `evaluate`, which must use `records` as its cache, until it has misread no record.
    pub(super) async fn with_corrections<F: Future>(
        &self,
        evaluate: impl Fn() -> F,
        records: &Records,
        select: fn(&[Vec<u8>]) -> TxtRecord,
    ) -> F::Output {
        for _ in 0..CORRECTIONS_MAX {
            let output = evaluate().await;
            if !self.correct(records, select).await {
                return output;
            }
        }
        evaluate().await
    }

    /// Checks the records that the last evaluation has read against `select`. Returns whether one
    /// was misread, so that the evaluation must be repeated.
    async fn correct(&self, records: &Records, select: fn(&[Vec<u8>]) -> TxtRecord) -> bool {
        let unchecked = std::mem::take(&mut records.entries().unchecked);
        let mut is_corrected = false;
        for (name, read) in unchecked {
            // The text of an `exp=` modifier is not a policy.
            let is_explanation = matches!(
                read,
                TxtRecord::SpfExplanation(_) | TxtRecord::Invalid { kind: TxtRecordKind::SpfExplanation, .. }
            );
            // A name without TXT records cannot have been misread.
            if is_explanation || matches!(read, TxtRecord::Error(_)) {
                continue;
            }
            if let TxtRecord::Dmarc(record) = &read {
                records.entries().read.push((name.clone(), Arc::clone(record)));
            }
            let Some(texts) = self.texts(&name).await else { continue };
            let selected = select(&texts);
            is_corrected |= !have_same_effect(&read, &selected);
            records.entries().checked.insert(name, selected);
        }
        is_corrected
    }

    /// Returns the TXT records of a name, usually from the resolver's cache.
    async fn texts(&self, name: &str) -> Option<Vec<Vec<u8>>> {
        let lookup = self.resolver().txt_lookup(Name::from_str_relaxed(name).ok()?).await.ok()?;
        let texts = lookup.answers().iter().filter_map(|record| match &record.data {
            RData::TXT(text) => Some(text.txt_data.concat()),
            _ => None,
        });
        Some(texts.collect())
    }
}

fn have_same_effect(one: &TxtRecord, other: &TxtRecord) -> bool {
    match (one, other) {
        (TxtRecord::Spf(one), TxtRecord::Spf(other)) => one == other,
        (TxtRecord::Dmarc(one), TxtRecord::Dmarc(other)) => one == other,
        (TxtRecord::Invalid { error: one, .. }, TxtRecord::Invalid { error: other, .. }) => one == other,
        _ => false,
    }
}

/// Selects the SPF record among the TXT records of a name. Several SPF records, or one with a
/// syntax error, yield the error that makes the result `permerror` (RFC 7208 §4.5, §4.6).
pub fn select_spf(texts: &[Vec<u8>]) -> TxtRecord {
    let is_spf = |text: &&Vec<u8>| {
        text.split(|byte| *byte == b' ').next().is_some_and(|version| version.eq_ignore_ascii_case(b"v=spf1"))
    };
    let mut records = texts.iter().filter(is_spf);
    TxtRecord::from(match (records.next(), records.next()) {
        (None, _) => Err(Error::Dns(DnsError::InvalidRecordType)),
        (Some(only), None) => SpfRecord::parse(only).map_err(|_| Error::Parse),
        (Some(_), Some(_)) => Err(Error::Parse),
    })
}

/// Selects the DMARC record among the TXT records of a name. Several DMARC records count as none,
/// so that the tree walk continues at the parent domain (RFC 9989 §4.10).
pub fn select_dmarc(texts: &[Vec<u8>]) -> TxtRecord {
    let texts: Vec<Vec<u8>> =
        texts.iter().map(|text| normalized_dmarc(&String::from_utf8_lossy(text))).collect();
    DmarcRecord::parse_records(&texts).into()
}

/// Rewrites a record for mail-auth. `t=y` replaces `pct=0`, which many domains still publish
/// (RFC 9989 §A.6). Of a repeated tag the first counts, so that the policy is not lost (§4.8).
fn normalized_dmarc(text: &str) -> Vec<u8> {
    let mut tags: Vec<&str> = text.split(';').collect();
    let mut pairs = tags.iter().filter_map(|tag| tag.split_once('='));
    let percentage = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("pct"));
    if percentage.is_some_and(|(_, value)| value.trim().parse() == Ok(0_u8)) {
        // The version tag must stay the first.
        tags.insert(1, "t=y");
    }
    let mut names = HashSet::new();
    tags.retain(|tag| {
        tag.split_once('=').is_none_or(|(name, _)| names.insert(name.trim().to_ascii_lowercase()))
    });
    tags.join(";").into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use mail_auth::dmarc::Policy;

    #[test]
    fn pct_0_means_testing_and_a_repeated_tag_keeps_the_policy() {
        let read = |text: &str| match select_dmarc(&[text.into()]) {
            TxtRecord::Dmarc(record) => Some((record.p, record.t)),
            _ => None,
        };
        assert_eq!(read("v=DMARC1; p=reject; t=n; PCT = 0"), Some((Policy::Reject, true)));
        assert_eq!(read("v=DMARC1; p=reject; pct=50; P=none;"), Some((Policy::Reject, false)));
        assert_eq!(read("pct=0; v=DMARC1; p=reject"), None);
    }
}
