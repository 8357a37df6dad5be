//! IMAP search criteria as a [`Query`] of the mail store (RFC 9051 §6.4.4).

mod sent;

use super::convert;
use estafette_imap::codec::date::DateTime;
use estafette_imap::session::{Criterion, Flags, SearchDepth, SearchSubject, SystemFlags};
use estafette_mailbox::{Keyword, KeywordSet, MailboxRef};
use estafette_mailstore::{Candidate, Depth, Error, Filter, Query, Snapshot};
use estafette_mime::Envelope;
use estafette_types::{EmailId, ModSeq, ThreadId, Uid, UidSet};

/// Up to this many candidates, reading their rows is cheaper than reading a set of the whole mailbox.
const FEW_CANDIDATES: u32 = 512;
/// The number of criteria that are tried against UID sets and flags. The rest are evaluated per message.
const CRITERIA_MAX: usize = 16;
/// That number for few candidates, which are searched on the session's thread.
const FEW_CRITERIA_MAX: usize = 4;
/// This many bytes of a text, or runs of a set, count as one more condition.
const CONDITION_ELEMENTS: usize = 64;

#[derive(Clone)]
pub(super) struct ImapQuery(pub(super) Criterion);

impl Query for ImapQuery {
    fn depth(&self) -> Depth {
        match self.0.depth() {
            _ if self.0 == Criterion::Anything => Depth::Nothing,
            SearchDepth::Row => Depth::Row,
            SearchDepth::Header => Depth::Header(self.0.content_lookups()),
            SearchDepth::Body => Depth::Body,
        }
    }

    fn size(&self) -> usize {
        size(&self.0)
    }

    fn narrow(self, snapshot: &Snapshot<'_>, at: MailboxRef, among: UidSet) -> Result<(UidSet, Self), Error> {
        narrow(snapshot, at, among, self.0).map(|(candidates, rest)| (candidates, ImapQuery(rest)))
    }

    fn split(&self) -> (Filter, Self) {
        let is_on_rows = |one: &Criterion| one.depth() == SearchDepth::Row;
        let (rows, texts): (Vec<_>, Vec<_>) = conjuncts(self.0.clone()).into_iter().partition(is_on_rows);
        (Filter::all_of(texts.iter().map(filter)), ImapQuery(conjunction(rows)))
    }

    fn matches(&mut self, candidate: &mut Candidate<'_>) -> Result<bool, Error> {
        let flags = convert::message_flags(candidate.keywords(), candidate.message());
        self.0.matches(&mut ImapCandidate { candidate, flags })
    }
}

fn size(criterion: &Criterion) -> usize {
    1 + match criterion {
        Criterion::And(all) | Criterion::Or(all) => all.iter().map(size).sum(),
        Criterion::Not(one) => size(one),
        Criterion::Uids(uids) => uids.runs().len() / CONDITION_ELEMENTS,
        Criterion::Header { name, text } => (name.len() + text.as_str().len()) / CONDITION_ELEMENTS,
        Criterion::Address(_, text) => text.as_str().len() / CONDITION_ELEMENTS,
        _ => 0,
    }
}

/// The criteria that must all hold.
fn conjuncts(criterion: Criterion) -> Vec<Criterion> {
    match criterion {
        Criterion::And(all) => all.into_iter().flat_map(conjuncts).collect(),
        one => vec![one],
    }
}

fn conjunction(criteria: Vec<Criterion>) -> Criterion {
    if criteria.is_empty() { Criterion::Anything } else { Criterion::all_of(criteria) }
}

/// The criterion for the search index. The parser's nesting limit bounds the recursion.
fn filter(criterion: &Criterion) -> Filter {
    match criterion {
        Criterion::And(all) => Filter::all_of(all.iter().map(filter)),
        Criterion::Or(some) => Filter::any_of(some.iter().map(filter)),
        Criterion::Not(one) => filter(one).negated(),
        Criterion::Header { name, text } => Filter::header(name, text),
        Criterion::Address(field, text) => Filter::header(field.name(), text),
        Criterion::Body(text) => Filter::body(text),
        Criterion::Text(text) => Filter::text(text),
        _ => Filter::default(),
    }
}

/// A candidate in the types of the IMAP session.
struct ImapCandidate<'a, 'b> {
    candidate: &'a mut Candidate<'b>,
    flags: Flags,
}

impl SearchSubject for ImapCandidate<'_, '_> {
    type Error = Error;

    fn uid(&self) -> Uid {
        self.candidate.message().uid
    }

    fn flags(&self) -> &Flags {
        &self.flags
    }

    fn modseq(&self) -> ModSeq {
        self.candidate.message().row.modseq
    }

    fn internal_date(&self) -> DateTime {
        convert::date(self.candidate.message().row.internal_date_ms)
    }

    fn save_date(&self) -> Option<i64> {
        i64::try_from(self.candidate.message().row.save_date_ms / 1000).ok()
    }

    fn size_bytes(&self) -> u64 {
        self.candidate.message().row.size
    }

    fn email_id(&self) -> EmailId {
        self.candidate.message().row.email
    }

    fn thread_id(&self) -> ThreadId {
        self.candidate.message().row.thread
    }

    fn sent_day(&mut self) -> Result<Option<i64>, Error> {
        let structure = self.candidate.structure()?;
        Ok(structure.envelope().and_then(|envelope| envelope.date.as_deref()).and_then(sent::day))
    }

    fn header(&mut self, name: &str, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        self.candidate.header(name, found)
    }

    fn envelope(&mut self, found: &mut dyn FnMut(&Envelope) -> bool) -> Result<bool, Error> {
        Ok(self.candidate.structure()?.envelope().is_some_and(found))
    }

    fn headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        self.candidate.headers(found)
    }

    fn body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        self.candidate.body(found)
    }
}

/// Returns the messages of `among` that can still match, and the criteria left to evaluate on each.
fn narrow(
    snapshot: &Snapshot<'_>,
    at: MailboxRef,
    among: UidSet,
    criterion: Criterion,
) -> Result<(UidSet, Criterion), Error> {
    let budget = if among.len() <= FEW_CANDIDATES { FEW_CRITERIA_MAX } else { CRITERIA_MAX };
    let mut sets = Sets { snapshot, at, budget };
    let mut candidates = among;
    let mut left = Vec::new();
    for one in conjuncts(criterion) {
        let narrowed = if one.depth() == SearchDepth::Row { sets.select(&candidates, &one)? } else { None };
        match narrowed {
            Some(narrowed) => candidates = narrowed,
            None => left.push(one),
        }
    }
    Ok((candidates, conjunction(left)))
}

/// Evaluates criteria on whole sets of UIDs.
struct Sets<'a> {
    snapshot: &'a Snapshot<'a>,
    at: MailboxRef,
    /// The number of criteria that it may still try.
    budget: usize,
}

impl Sets<'_> {
    /// The matches `among` some messages; `None` if the criterion must be evaluated per message.
    fn select(&mut self, among: &UidSet, criterion: &Criterion) -> Result<Option<UidSet>, Error> {
        let Some(budget) = self.budget.checked_sub(1) else { return Ok(None) };
        self.budget = budget;
        let snapshot = self.snapshot;
        let at = self.at;
        let is_many = among.len() > FEW_CANDIDATES;
        Ok(Some(match criterion {
            Criterion::Anything | Criterion::ModSeqFrom(ModSeq(0)) => among.clone(),
            Criterion::Never => UidSet::new(),
            Criterion::Uids(uids) => among.intersection(uids),
            Criterion::Flags(SystemFlags::DELETED) if is_many => among.intersection(&snapshot.deleted(at)?),
            Criterion::ModSeqFrom(ModSeq(from)) if is_many => {
                among.intersection(&snapshot.changed_since(at, ModSeq(from - 1))?)
            }
            Criterion::Flags(flags) => {
                let wanted = convert::flags(&Flags::system(*flags)).0.system;
                snapshot.select_by_flags(at, among, &|message| message.flags.has(wanted))?
            }
            Criterion::Keyword(keyword) => {
                let table = snapshot.keywords(at)?;
                let name = Keyword::parse(keyword.as_str()).ok();
                match name.and_then(|name| table.id(&name)).map(KeywordSet::one) {
                    Some(wanted) => {
                        snapshot.select_by_flags(at, among, &|message| message.keywords.has(wanted))?
                    }
                    None => UidSet::new(),
                }
            }
            Criterion::Not(one) => return Ok(self.select(among, one)?.map(|holds| among.difference(&holds))),
            Criterion::And(all) | Criterion::Or(all) => {
                let mut open = among.clone();
                let is_and = matches!(criterion, Criterion::And(_));
                for one in all {
                    let Some(holds) = self.select(&open, one)? else { return Ok(None) };
                    open = if is_and { holds } else { open.difference(&holds) };
                }
                if is_and { open } else { among.difference(&open) }
            }
            _ => return Ok(None),
        }))
    }
}
