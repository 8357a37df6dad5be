//! SEARCH (RFC 9051 §6.4.4) with ESEARCH (RFC 4731), SEARCHRES (RFC 5182), WITHIN (RFC 5032),
//! PARTIAL (RFC 9394) and MODSEQ (RFC 7162 §3.1.5). The backend evaluates the criteria; this module
//! converts between sequence numbers and UIDs.

use super::super::core::{Core, Next, Outcome, refused, sequence_numbers, uid_numbers};
use super::super::criteria::{AddressField, Criterion, Folded};
use super::super::flags::SystemFlags;
use super::super::request::{Failure, ModSeqScope, Request, Response};
use super::super::view::View;
use super::{Pending, fetch};
use crate::codec::command::Tag;
use crate::codec::response::{Code, ESearch};
use crate::codec::search::{EnvelopeField, Search, SearchFlag, SearchKey, SearchReturn};
use crate::codec::sequence::{NumberSet, SequenceSet};
use estafette_types::{ModSeq, UidSet};

/// This many keys may copy a set of the session, however large that is.
const COPIES_ALWAYS_ALLOWED: usize = 8;
/// The most runs that a greater number of such keys may copy together.
const COPIED_RUNS_MAX: usize = 256 * 1024;

/// A pending SEARCH.
#[derive(Debug)]
pub(crate) struct Searching {
    tag: Tag,
    by_uid: bool,
    returns: Option<SearchReturn>,
    modseq: bool,
}

pub(super) fn start(core: &mut Core, tag: Tag, by_uid: bool, search: Search) -> Next {
    if search.charset && core.enabled.utf8 {
        // Everything is UTF-8 already (RFC 6855 §3).
        return Outcome::bad("CHARSET is not allowed with UTF8=ACCEPT").of(tag);
    }
    let modseq = search.key.uses_mod_seq();
    if modseq {
        core.enable_condstore();
    }
    let now = core.unix_seconds();
    let Some(view) = &mut core.view else { return Outcome::bad("No mailbox selected").of(tag) };
    let criterion = criterion(view, now, search.key);
    if search.returns.is_some_and(|returns| returns.save) {
        // Should the search fail, nothing is saved (RFC 5182 §2.1).
        view.saved = UidSet::new();
    }
    let searching = Searching { tag, by_uid, returns: search.returns, modseq };
    let Some(criterion) = criterion else { return searching.failed(&Response::Failed(Failure::Limit)) };
    let modseq_scope = modseq_scope(search.returns, modseq);
    let mailbox = view.id;
    let among = view.uids().clone();
    Next::Request(Request::Search { mailbox, among, criterion, modseq_scope }, Pending::Search(searching))
}

/// The matches whose mod-sequence is reported. `modseq` says whether the key uses MODSEQ.
pub(super) fn modseq_scope(returns: Option<SearchReturn>, modseq: bool) -> ModSeqScope {
    match returns {
        _ if !modseq => ModSeqScope::None,
        Some(returns)
            if !returns.all
                && !returns.count
                && returns.partial.is_none()
                && (returns.min || returns.max) =>
        {
            ModSeqScope::Ends { first: returns.min, last: returns.max }
        }
        _ => ModSeqScope::All,
    }
}

impl Searching {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let Response::Found { uids, damaged, found_modseq, modseq } = response else {
            return self.failed(&response);
        };
        core.warn_of_damage(damaged);
        let Some(view) = &mut core.view else { return Outcome::bad("No mailbox selected").of(self.tag) };
        view.note(modseq);
        let uids = uids.intersection(view.uids());
        let numbered =
            |uids: &UidSet| if self.by_uid { uid_numbers(uids) } else { sequence_numbers(view, uids) };
        let numbers = numbered(&uids);
        let partial = self.returns.and_then(|returns| returns.partial);
        let partial = partial.map(|range| (range, numbered(&range.of(&uids))));
        let mod_seq = found_modseq.filter(|found| self.modseq && *found > ModSeq(0));
        if let Some(returns) = self.returns.filter(|returns| returns.save) {
            view.saved = saved(returns, uids);
        }
        match self.returns {
            None if !core.enabled.rev2 => core.encoder.search(numbers.iter(), mod_seq),
            returns => {
                let all = SearchReturn { all: true, ..SearchReturn::default() };
                let returns = returns.unwrap_or(all);
                // SAVE alone produces no ESEARCH response (RFC 5182 §2.1).
                if returns.min || returns.max || returns.all || returns.count || partial.is_some() {
                    let found = ESearch { partial, ..summary(returns, numbers, mod_seq) };
                    core.encoder.esearch(&self.tag, self.by_uid, &found);
                }
            }
        }
        let text = "SEARCH completed";
        Next::Finish(Outcome::ok(text).finished(self.tag).deferring_expunges(!self.by_uid))
    }

    fn failed(self, response: &Response) -> Next {
        match refused(self.tag, response) {
            Next::Finish(mut finished) if self.returns.is_some_and(|returns| returns.save) => {
                finished.outcome.code = Some(Code::NotSaved);
                Next::Finish(finished)
            }
            next => next,
        }
    }
}

/// The new value of `$` (RFC 5182 §2.4, RFC 9394 §3.2).
pub(super) fn saved(returns: SearchReturn, uids: UidSet) -> UidSet {
    if returns.all || returns.count || !(returns.min || returns.max || returns.partial.is_some()) {
        return uids;
    }
    let first = uids.first().filter(|_| returns.min);
    let last = uids.last().filter(|_| returns.max);
    let ends: UidSet = first.into_iter().chain(last).collect();
    returns.partial.map(|range| range.of(&uids)).unwrap_or_default().union(&ends)
}

pub(super) fn summary(returns: SearchReturn, numbers: NumberSet, mod_seq: Option<ModSeq>) -> ESearch {
    ESearch {
        min: numbers.first().filter(|_| returns.min),
        max: numbers.last().filter(|_| returns.max),
        count: returns.count.then(|| numbers.len()),
        mod_seq,
        partial: None,
        all: returns.all.then_some(numbers),
    }
}

/// The key with its sets resolved, for a search among the messages of `view`. Returns `None` if it
/// repeats large sets so often that their copies would take too much memory.
pub(super) fn criterion(view: &View, now: i64, key: SearchKey) -> Option<Box<Criterion>> {
    let copies = set_copies(&key);
    let runs = view.saved.runs().len().max(view.recent().runs().len());
    let fits = copies <= COPIES_ALWAYS_ALLOWED || copies.saturating_mul(runs) <= COPIED_RUNS_MAX;
    fits.then(|| Box::new(resolve(view, now, key)))
}

/// The number of keys that stand for `$` or for the recent messages.
fn set_copies(key: &SearchKey) -> usize {
    match key {
        SearchKey::And(keys) | SearchKey::Or(keys) => keys.iter().map(set_copies).sum(),
        SearchKey::Not(key) => set_copies(key),
        SearchKey::Recent | SearchKey::Old | SearchKey::New => 1,
        SearchKey::Sequence(set) | SearchKey::Uid(set) => usize::from(*set == SequenceSet::Saved),
        _ => 0,
    }
}

/// Whether the folding leaves nothing of a search string. It must not match every message like the empty one,
/// because a script may delete what it finds.
fn is_invisible(text: &str) -> bool {
    !text.is_empty() && Folded::new(text).as_str().is_empty()
}

/// Recursion is as deep as the parser lets keys nest.
fn resolve(view: &View, now: i64, key: SearchKey) -> Criterion {
    let each = |keys: Vec<SearchKey>| keys.into_iter().map(|key| resolve(view, now, key)).collect::<Vec<_>>();
    let header =
        |name: &str, text: &str| Criterion::Header { name: name.to_owned(), text: Folded::new(text) };
    match key {
        SearchKey::All | SearchKey::SaveDateSupported => Criterion::Anything,
        SearchKey::Recent => Criterion::Uids(view.recent().clone()),
        SearchKey::Old => Criterion::Uids(view.recent().clone()).negated(),
        SearchKey::New => Criterion::all_of(vec![
            Criterion::Uids(view.recent().clone()),
            Criterion::Flags(SystemFlags::SEEN).negated(),
        ]),
        SearchKey::ThreadId(id) => {
            fetch::parse_thread_id(&id, view.share).map_or(Criterion::Never, Criterion::ThreadId)
        }
        SearchKey::And(keys) => Criterion::all_of(each(keys)),
        SearchKey::Or(keys) => Criterion::any_of(each(keys)),
        SearchKey::Not(key) => resolve(view, now, *key).negated(),
        SearchKey::Sequence(set) => Criterion::Uids(view.span(&set, false)),
        SearchKey::Uid(set) => Criterion::Uids(view.span(&set, true)),
        SearchKey::Flag(flag) => Criterion::Flags(match flag {
            SearchFlag::Answered => SystemFlags::ANSWERED,
            SearchFlag::Deleted => SystemFlags::DELETED,
            SearchFlag::Draft => SystemFlags::DRAFT,
            SearchFlag::Flagged => SystemFlags::FLAGGED,
            SearchFlag::Seen => SystemFlags::SEEN,
        }),
        SearchKey::Keyword(keyword) => Criterion::Keyword(keyword),
        SearchKey::Envelope(_, text)
        | SearchKey::Header(_, text)
        | SearchKey::Body(text)
        | SearchKey::Text(text)
            if is_invisible(&text) =>
        {
            Criterion::Never
        }
        SearchKey::Envelope(field, text) => match field {
            EnvelopeField::Bcc => Criterion::Address(AddressField::Bcc, Folded::new(&text)),
            EnvelopeField::Cc => Criterion::Address(AddressField::Cc, Folded::new(&text)),
            EnvelopeField::From => Criterion::Address(AddressField::From, Folded::new(&text)),
            EnvelopeField::To => Criterion::Address(AddressField::To, Folded::new(&text)),
            EnvelopeField::Subject => header("Subject", &text),
        },
        SearchKey::Header(name, text) => header(&name, &text),
        SearchKey::Body(text) | SearchKey::Text(text) if text.is_empty() => Criterion::Anything,
        SearchKey::Body(text) => Criterion::Body(Folded::new(&text)),
        SearchKey::Text(text) => Criterion::Text(Folded::new(&text)),
        SearchKey::Internal(when, date) => Criterion::Internal(when, date),
        SearchKey::Sent(when, date) => Criterion::Sent(when, date),
        SearchKey::Saved(when, date) => Criterion::Saved(when, date),
        SearchKey::Larger(bytes) => Criterion::LargerThan(bytes),
        SearchKey::Smaller(bytes) => Criterion::SmallerThan(bytes),
        SearchKey::Older(seconds) => {
            Criterion::At { unix_seconds: now.saturating_sub(seconds.into()), or_later: false }
        }
        SearchKey::Younger(seconds) => {
            Criterion::At { unix_seconds: now.saturating_sub(seconds.into()), or_later: true }
        }
        SearchKey::ModSeq(modseq) => Criterion::ModSeqFrom(modseq),
        SearchKey::EmailId(id) => {
            fetch::parse_email_id(&id, view.share).map_or(Criterion::Never, Criterion::EmailId)
        }
    }
}
