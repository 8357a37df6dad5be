//! IMAP search criteria as a [`Query`] of the mail store (RFC 9051 §6.4.4).

mod sent;

use super::convert;
use estafette_imap::codec::date::DateTime;
use estafette_imap::session::{Criterion, Flags, SearchDepth, SearchSubject, SystemFlags};
use estafette_mailbox::MailboxRef;
use estafette_mailstore::{Candidate, Depth, Error, Filter, Query, Snapshot};
use estafette_mime::Envelope;
use estafette_types::{EmailId, ModSeq, ThreadId, Uid, UidSet};

/// Up to this many candidates, reading their rows is cheaper than reading a set of the whole mailbox.
const FEW_CANDIDATES: u32 = 512;
/// The number of criteria that are tried against UID sets. The rest are evaluated per message.
const CRITERIA_MAX: usize = 16;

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

    fn narrow(self, snapshot: &Snapshot<'_>, at: MailboxRef, among: UidSet) -> Result<(UidSet, Self), Error> {
        narrow(snapshot, at, among, self.0).map(|(candidates, rest)| (candidates, ImapQuery(rest)))
    }

    fn filter(&self) -> Filter {
        filter(&self.0)
    }

    fn matches(&mut self, candidate: &mut Candidate<'_>) -> Result<bool, Error> {
        let flags = convert::message_flags(candidate.keywords(), candidate.message());
        self.0.matches(&mut ImapCandidate { candidate, flags })
    }
}

/// The words that a message must have to match. The parser's nesting limit bounds the recursion.
fn filter(criterion: &Criterion) -> Filter {
    match criterion {
        Criterion::And(all) => Filter::all_of(all.iter().map(filter)),
        Criterion::Or(some) => Filter::any_of(some.iter().map(filter)),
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
    let criteria = match criterion {
        Criterion::And(all) => all,
        one => vec![one],
    };
    let (mut candidates, mut left) = (among, Vec::new());
    for (index, one) in criteria.into_iter().enumerate() {
        let narrowed = if index < CRITERIA_MAX { by_sets(snapshot, at, &candidates, &one)? } else { None };
        match narrowed {
            Some(narrowed) => candidates = narrowed,
            None => left.push(one),
        }
    }
    let criterion = match left.len() {
        0 => Criterion::Anything,
        1 => left.swap_remove(0),
        _ => Criterion::And(left),
    };
    Ok((candidates, criterion))
}

/// Filters the candidates using UID sets; `None` if the criterion must be evaluated per message.
/// Reading a set can cost as much as the mailbox is large, so a few candidates are evaluated on
/// their own rows instead.
fn by_sets(
    snapshot: &Snapshot<'_>,
    at: MailboxRef,
    candidates: &UidSet,
    criterion: &Criterion,
) -> Result<Option<UidSet>, Error> {
    let few = candidates.len() <= FEW_CANDIDATES;
    Ok(match criterion {
        Criterion::Anything => Some(candidates.clone()),
        Criterion::Never => Some(UidSet::new()),
        Criterion::Uids(uids) => Some(candidates.intersection(uids)),
        Criterion::Flags(SystemFlags::DELETED) if !few => {
            Some(candidates.intersection(&snapshot.deleted(at)?))
        }
        Criterion::ModSeqFrom(ModSeq(from)) => match from.checked_sub(1) {
            None => Some(candidates.clone()),
            Some(_) if few => None,
            Some(before) => Some(candidates.intersection(&snapshot.changed_since(at, ModSeq(before))?)),
        },
        Criterion::Not(one)
            if matches!(**one, Criterion::Uids(_) | Criterion::Flags(SystemFlags::DELETED)) =>
        {
            by_sets(snapshot, at, candidates, one)?.map(|holds| candidates.difference(&holds))
        }
        _ => None,
    })
}
