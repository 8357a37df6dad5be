//! The audit log: who changed what, when, and from where.
//!
//! Entries are rows ordered by log time, written in the same transaction as the change. They hold
//! names as they were at that time, and never a password or hash.
//!
//! An index lists the entries of each domain and account, so that reading them does not depend on
//! the activity of others. Its keys are the period, the scope, the time and the sequence number. The
//! period comes first, so that expiry deletes one range.

use crate::command::Origin;
use crate::error::Error;
use crate::store::encoding::decode;
use crate::store::rows::{RowSource, audit_index_key, audit_key, audit_range};
use crate::store::table::{Key, Owner};
pub use estafette_model::AuditField;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};
use std::ops::Range;

/// The most entries that one query returns.
pub const AUDIT_PAGE_MAX: usize = 1_000;
/// The most entries that one query examines. A selective query continues at [`AuditPage::next`].
const AUDIT_SCAN_MAX: usize = 20_000;
/// The length of a period of the index: 32 days.
const PERIOD_MS: u64 = 32 * 24 * 3600 * 1000;
/// The byte after the period in the key of a [`crate::Identity`]. The scopes have 1 and 2.
const IDENTITY: u8 = 3;
/// The longest field value, in bytes. Longer values are truncated.
const FIELD_MAX: usize = 1_000;
/// The most fields in one entry.
const FIELDS_MAX: usize = 100;

/// The record of one applied change.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AuditEntry {
    /// Log time, in milliseconds since the Unix epoch.
    #[n(0)] pub time_ms: u64,
    /// Increases by one with each change.
    #[n(1)] pub sequence: u64,
    /// The username of the actor, or `system` or `console`.
    #[n(2)] pub actor: String,
    /// The actor's account, if the actor was logged in.
    #[n(3)] pub actor_account: Option<AccountId>,
    /// Where the request came from.
    #[n(4)] pub origin: Origin,
    /// The [`crate::Change::code`] of the change.
    #[n(5)] pub action: String,
    /// The name of the changed object.
    #[n(6)] pub object: String,
    /// The domain that the object belongs to.
    #[n(7)] pub domain: Option<DomainId>,
    /// The changed fields.
    #[n(8)] pub fields: Vec<AuditField>,
    /// The events of the change to which some webhook subscribed.
    #[cbor(n(9), default)] pub events: Vec<crate::Event>,
}

/// The entries that an index lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditScope {
    /// The changes in a domain and its subdomains.
    Domain(DomainId),
    /// The changes to an account, and its openings by administrators.
    Account(AccountId),
}

/// The time and the sequence number of an entry.
type Position = (u64, u64);

/// Selects a page of audit entries. An empty text is no condition.
#[derive(Clone, Debug, Default)]
pub struct AuditQuery {
    /// The earliest log time to return, in milliseconds since the Unix epoch.
    pub from_ms: u64,
    /// The time and sequence number before which the page begins.
    pub before: Option<(u64, u64)>,
    /// Restricts the result to one domain or account.
    pub scope: Option<AuditScope>,
    /// The actor's name.
    pub actor: String,
    /// Omits the entries of this actor.
    pub not_by: Option<AccountId>,
    /// Omits the entries about the legal hold of the account with this username.
    pub reader: String,
    /// An action, or its first components such as `account`.
    pub action: String,
    /// Part of the object's name, in lower case.
    pub object: String,
    /// Part of the actor, the object, the client's address or a value, in lower case.
    pub search: String,
    /// The page size, capped at [`AUDIT_PAGE_MAX`].
    pub limit: usize,
}

impl AuditQuery {
    fn matches(&self, entry: &AuditEntry) -> bool {
        let has = |text: &String| estafette_fold::contains(text, &self.search);
        let values = entry.fields.iter().flat_map(|field| field.before.iter().chain(&field.after));
        let action = entry.action.strip_prefix(&self.action);
        let is_secret =
            entry.object == self.reader && entry.action.starts_with(crate::LegalHoldChange::CODE_PREFIX);
        !is_secret
            && (self.actor.is_empty() || self.actor == entry.actor)
            && (self.not_by.is_none() || self.not_by != entry.actor_account)
            && (self.action.is_empty() || action.is_some_and(|rest| rest.is_empty() || rest.starts_with('.')))
            && estafette_fold::contains(&entry.object, &self.object)
            && ([&entry.actor, &entry.object].into_iter().chain(values).any(has)
                || entry.origin.client().is_some_and(|address| has(&address.to_string())))
    }
}

/// Matching audit entries, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditPage {
    /// The entries. With a selective query there may be few or none, although more follow.
    pub entries: Vec<AuditEntry>,
    /// The [`AuditQuery::before`] of the next page; `None` at the end.
    pub next: Option<(u64, u64)>,
}

/// Returns a page of the audit log.
///
/// # Errors
/// If the store fails or an entry cannot be decoded.
pub fn audit(rows: &dyn RowSource, query: &AuditQuery) -> Result<AuditPage, Error> {
    let limit = query.limit.min(AUDIT_PAGE_MAX);
    let mut page = AuditPage::default();
    let range = audit_range(query.from_ms, query.before);
    if limit == 0 || range.is_empty() {
        return Ok(page);
    }
    let mut seen = 0;
    let mut last = None;
    let mut take = |value: &[u8]| {
        let entry = read_audit(value)?;
        let is_wanted = query.matches(&entry);
        if seen == AUDIT_SCAN_MAX || (is_wanted && page.entries.len() == limit) {
            page.next = last;
            return Ok(false);
        }
        seen += 1;
        last = Some((entry.time_ms, entry.sequence));
        page.entries.extend(is_wanted.then_some(entry));
        Ok(true)
    };
    match query.scope {
        None => rows.scan(range, true, &mut |_, value| take(value))?,
        Some(scope) => scan_index(rows, scope, range, &mut take)?,
    }
    Ok(page)
}

/// Visits the entries of a scope within a key range of the log, newest first.
fn scan_index(
    rows: &dyn RowSource,
    scope: AuditScope,
    range: Range<Vec<u8>>,
    take: &mut dyn FnMut(&[u8]) -> Result<bool, Error>,
) -> Result<(), Error> {
    let end = |backwards| {
        let mut found = None;
        rows.scan(range.clone(), backwards, &mut |key, _| {
            found = position(key);
            Ok(false)
        })?;
        Ok::<_, Error>(found)
    };
    let (Some(first), Some(last)) = (end(false)?, end(true)?) else { return Ok(()) };
    let next = |(time_ms, sequence): Position| (time_ms, sequence.saturating_add(1));
    let mut goes_on = true;
    for period in (first.0 / PERIOD_MS..=last.0 / PERIOD_MS).rev() {
        let keys = period_key(period, scope, first)..period_key(period, scope, next(last));
        rows.scan(keys, true, &mut |key, _| {
            let Some(at) = position(key) else { return Ok(true) };
            rows.scan(
                audit_range(0, Some(at)).end..audit_range(0, Some(next(at))).end,
                false,
                &mut |_, value| {
                    goes_on = take(value)?;
                    Ok(false)
                },
            )?;
            Ok(goes_on)
        })?;
        if !goes_on {
            break;
        }
    }
    Ok(())
}

/// The position at the end of the key of an entry or an index row.
fn position(key: &[u8]) -> Option<Position> {
    let (rest, sequence) = key.split_last_chunk()?;
    Some((u64::from_be_bytes(*rest.last_chunk()?), u64::from_be_bytes(*sequence)))
}

fn period_key(period: u64, scope: AuditScope, (time_ms, sequence): Position) -> Vec<u8> {
    let (kind, id) = match scope {
        AuditScope::Domain(domain) => (1, domain.0),
        AuditScope::Account(account) => (2, account.0),
    };
    let rest = [id, time_ms, sequence].map(u64::to_be_bytes);
    audit_index_key(&[&period.to_be_bytes()[..], &[kind], rest.as_flattened()].concat())
}

/// The key under which a scope lists an entry. The row's value is empty.
pub(crate) fn index_key(scope: AuditScope, at: Position) -> Vec<u8> {
    period_key(at.0 / PERIOD_MS, scope, at)
}

/// The scope and the position that the key of an index row names. `None` for an identity.
pub(crate) fn listing(key: &[u8]) -> Option<(AuditScope, Position)> {
    let (_period, rest) = key.strip_prefix(audit_index_key(&[]).as_slice())?.split_first_chunk::<8>()?;
    let (kind, rest) = rest.split_first()?;
    let id = u64::from_be_bytes(*rest.first_chunk()?);
    let scope = match kind {
        1 => AuditScope::Domain(DomainId(id)),
        2 => AuditScope::Account(AccountId(id)),
        _ => return None,
    };
    Some((scope, position(key)?))
}

/// The index rows of the period of `time_ms`, and of all later ones.
pub(crate) fn index_since(time_ms: u64) -> Range<Vec<u8>> {
    let all = estafette_storage::prefix_range(&audit_index_key(&[]));
    audit_index_key(&period_of(time_ms).to_be_bytes())..all.end
}

pub(crate) fn period_of(time_ms: u64) -> u64 {
    time_ms / PERIOD_MS
}

fn identity_prefix(period: u64) -> Vec<u8> {
    audit_index_key(&[&period.to_be_bytes()[..], &[IDENTITY]].concat())
}

/// The key of the [`crate::Identity`] of an object that was deleted in a period.
pub(crate) fn identity_key(period: u64, owner: Owner) -> Vec<u8> {
    let mut key = identity_prefix(period);
    owner.append(&mut key);
    key
}

/// Visits the period and the value of each [`crate::Identity`], oldest first.
pub(crate) fn scan_identities(
    rows: &dyn RowSource,
    visit: &mut impl FnMut(u64, &[u8]) -> Result<(), Error>,
) -> Result<(), Error> {
    let index = audit_index_key(&[]);
    let mut rest = estafette_storage::prefix_range(&index);
    loop {
        let mut next = None;
        rows.scan(rest.clone(), false, &mut |key, _| {
            next = key.get(index.len()..).and_then(<[u8]>::first_chunk).copied().map(u64::from_be_bytes);
            Ok(false)
        })?;
        let Some(period) = next else { return Ok(()) };
        let range = estafette_storage::prefix_range(&identity_prefix(period));
        rows.scan(range, false, &mut |_, value| visit(period, value).map(|()| true))?;
        rest.start = estafette_storage::successor(&audit_index_key(&period.to_be_bytes()));
    }
}

/// The index rows of the periods that ended before `from_ms`.
pub(crate) fn expired_index(from_ms: u64) -> Range<Vec<u8>> {
    audit_index_key(&[])..audit_index_key(&(from_ms / PERIOD_MS).to_be_bytes())
}

/// Collects the fields of an audit entry while a command is decided.
#[derive(Debug, Default)]
pub(crate) struct AuditDraft {
    pub(crate) object: String,
    pub(crate) domain: Option<DomainId>,
    /// The parent of `domain`, which lists the entry too.
    pub(crate) parent: Option<DomainId>,
    /// The account in whose history the entry appears.
    pub(crate) account: Option<AccountId>,
    /// The accounts that are set aside or restored, alone or with their domain. Their histories list
    /// the entry too.
    pub(crate) deleted_or_restored: Vec<AccountId>,
    /// Other rows of the log or its index to write, or to delete if they have no value.
    pub(crate) rows: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    pub(crate) fields: Vec<AuditField>,
    pub(crate) events: Vec<crate::Event>,
}

impl AuditDraft {
    /// Records a field if its value changed.
    pub(crate) fn changed<T: ToString + PartialEq>(
        &mut self,
        name: &str,
        before: Option<T>,
        after: Option<T>,
    ) {
        if before != after && self.fields.len() < FIELDS_MAX {
            let text = |value: Option<T>| value.map(|v| cut(v.to_string()));
            self.fields.push(AuditField { name: name.to_owned(), before: text(before), after: text(after) });
        }
    }

    /// Records a field that had no value before.
    pub(crate) fn set<T: ToString + PartialEq>(&mut self, name: &str, value: T) {
        self.changed(name, None, Some(value));
    }
}

fn cut(mut text: String) -> String {
    if text.len() > FIELD_MAX {
        let end = text.floor_char_boundary(FIELD_MAX);
        text.truncate(end);
        text.push('…');
    }
    text
}

pub(crate) fn audit_row(entry: &AuditEntry) -> (Vec<u8>, Vec<u8>) {
    (audit_key(entry.time_ms, entry.sequence), estafette_record::encode(entry))
}

pub(crate) fn read_audit(value: &[u8]) -> Result<AuditEntry, Error> {
    decode("an audit entry", value)
}
