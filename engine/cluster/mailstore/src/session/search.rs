//! Searches a mailbox.
//!
//! UID sets, flags and the search index decide what they can, and the [`Query`] is then evaluated on
//! each remaining message. The scan runs in slices on a blocking thread, all on one snapshot. Between
//! slices other searches get their turn, and a search whose session has ended stops. A search of a
//! few rows or cached headers runs on the calling thread, without the index.

use super::{AccountSession, Candidate, Snapshot};
use crate::commands::checkpoint;
use crate::{Error, MailStore};
use estafette_mailbox::read::{self, Message, MessageFlags};
use estafette_mailbox::{AccountView, KeywordTable, MailboxRef, cold};
use estafette_node::admission::{Shares, Workers};
use estafette_search_index::{Filter, Verdict};
use estafette_storage::View;
use estafette_types::{MailboxId, ModSeq, Uid, UidSet};
use std::sync::{Arc, LazyLock};

/// Concurrent searches on blocking threads. Further ones wait.
const SEARCH_PLACES: Shares = Shares::new(16, 6).per_account(4);
/// The most messages in a slice.
const SLICE_MESSAGES: u32 = 4096;
/// A slice ends after reading this many bytes.
const SLICE_BYTES: u64 = 8 << 20;
/// A missing blob is fetched together with those of this many further messages, and ends the slice.
const FETCH_AHEAD_MESSAGES: u32 = 64;
/// The most messages that are searched on the calling thread.
const INLINE_MESSAGES_MAX: u32 = 512;
const _: () = assert!(INLINE_MESSAGES_MAX <= SLICE_MESSAGES);
/// A search on the calling thread gives up after this many bytes of cached headers.
const INLINE_BYTES_MAX: u64 = 512 << 10;
/// The most header lookups per message on the calling thread.
const INLINE_LOOKUPS_MAX: usize = 4;
/// The largest [`Query::size`] on the calling thread.
const INLINE_QUERY_MAX: usize = 64;
/// Converting a keyword of a message counts like reading this many bytes.
const KEYWORD_BYTES: u64 = 256;
/// Rows are scanned, not fetched one by one, if that skips at most this many others for each.
const SCAN_WASTE: u32 = 4;
/// The index is used unless the account has no cold mail, and more than this many messages for each one
/// searched.
const INDEX_WASTE: u64 = 128;
/// Reading the row of one email costs as much as scanning the flags of this many messages.
const EMAIL_LOOKUP_COST: u32 = 128;
/// Flags are scanned if that skips at most this many other messages for each.
const FLAGS_SCAN_WASTE: u32 = 64;

pub(super) static SEARCHES: LazyLock<Workers> = LazyLock::new(|| Workers::new("search", SEARCH_PLACES));

/// How much of each message a query reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// Nothing: every message matches.
    Nothing,
    /// The row: UID, flags, dates and size.
    Row,
    /// The header, so many times.
    Header(usize),
    /// The body.
    Body,
}

/// A search condition in the terms of some protocol.
pub trait Query: Clone + Send + 'static {
    /// How much of each message [`Query::matches`] reads.
    fn depth(&self) -> Depth;

    /// The work for one message, in simple conditions. A long text or a large set counts as several.
    fn size(&self) -> usize;

    /// Removes the candidates that UID sets and flags rule out, and returns the others with the rest
    /// of the query.
    ///
    /// # Errors
    /// Those of the snapshot.
    fn narrow(
        self,
        snapshot: &Snapshot<'_>,
        at: MailboxRef,
        candidates: UidSet,
    ) -> Result<(UidSet, Self), Error>;

    /// Splits the query into a filter for the search index and a query on rows. A message matches
    /// exactly if both hold.
    fn split(&self) -> (Filter, Self);

    /// Whether one message matches.
    ///
    /// # Errors
    /// Those of the candidate.
    fn matches(&mut self, candidate: &mut Candidate<'_>) -> Result<bool, Error>;
}

/// The result of a search. The mod-sequences of matches are present only if they were requested.
#[derive(Clone, Debug)]
pub struct Matches {
    /// The messages that match.
    pub uids: UidSet,
    /// The candidates of which no node has an intact copy.
    pub damaged: UidSet,
    /// The mod-sequence of the first match.
    pub first_modseq: Option<ModSeq>,
    /// The mod-sequence of the last match.
    pub last_modseq: Option<ModSeq>,
    /// The highest mod-sequence of any match.
    pub highest_modseq: Option<ModSeq>,
    /// The highest mod-sequence of the mailbox in the snapshot.
    pub mailbox_modseq: ModSeq,
}

impl AccountSession {
    /// Searches the messages `among`. `with_modseqs` requests the mod-sequences of the matches.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`], [`Error::FetchFailed`]; [`Error::Storage`] if a
    /// message cannot be read.
    pub async fn search<Q: Query>(
        &self,
        mailbox: MailboxId,
        among: Arc<UidSet>,
        query: Q,
        with_modseqs: bool,
    ) -> Result<Matches, Error> {
        let mail = Arc::clone(&self.mail);
        let at = self.mailbox(mailbox);
        let is_light = among.len() <= INLINE_MESSAGES_MAX
            && matches!(query.depth(), Depth::Nothing | Depth::Row | Depth::Header(..=INLINE_LOOKUPS_MAX))
            && query.size() <= INLINE_QUERY_MAX
            && !mail.uid_maps.is_slow(at, &Snapshot::now(&mail).mailbox(at)?);
        let begin = move || Search::begin(mail, at, &among, query);
        if is_light {
            let search = begin.clone()()?.slice(Thread::Calling)?;
            if search.rest.is_empty() {
                return search.finish(with_modseqs);
            }
            // Start again, so that no snapshot is held while waiting for a worker.
        }
        let worker = SEARCHES.admit(self.mail.peers().claimant(at.account)).await;
        let mut search =
            worker.run(move || begin()?.consult_index()).await.map_err(|_| Error::Unexpected)??;
        while !search.rest.is_empty() {
            super::progress::report(search.rest.len());
            search =
                worker.run(move || search.slice(Thread::Blocking)).await.map_err(|_| Error::Unexpected)??;
        }
        if !with_modseqs {
            return search.finish(false);
        }
        worker.run(move || search.finish(true)).await.map_err(|_| Error::Unexpected)?
    }
}

/// Where a slice runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Thread {
    /// Only rows and cached headers may be read.
    Calling,
    Blocking,
}

/// A search in progress.
struct Search<Q> {
    mail: Arc<MailStore>,
    view: View,
    at: MailboxRef,
    keywords: KeywordTable,
    query: Q,
    /// The candidates that have not been evaluated.
    rest: UidSet,
    /// The candidates whose texts the index has proven, and the query that is left for them.
    proven: Option<(UidSet, Q)>,
    /// The matches that need no evaluation.
    decided: UidSet,
    /// The matches among the evaluated candidates.
    found: UidSet,
    damaged: UidSet,
    mailbox_modseq: ModSeq,
}

impl<Q: Query> Search<Q> {
    fn begin(mail: Arc<MailStore>, at: MailboxRef, among: &UidSet, query: Q) -> Result<Search<Q>, Error> {
        let snapshot = Snapshot::now(&mail);
        let row = snapshot.mailbox(at)?;
        let keywords = snapshot.keywords(at)?;
        let existing = among.intersection(&*snapshot.uids(at, &row)?);
        let (candidates, query) = query.narrow(&snapshot, at, existing)?;
        let is_decided = query.depth() == Depth::Nothing;
        let (decided, rest) =
            if is_decided { (candidates, UidSet::new()) } else { (UidSet::new(), candidates) };
        let view = snapshot.view;
        let found = UidSet::new();
        let mailbox_modseq = row.highest_modseq;
        let proven = None;
        let damaged = UidSet::new();
        Ok(Search { mail, view, at, keywords, query, rest, proven, decided, found, damaged, mailbox_modseq })
    }

    /// Removes the candidates that the search index rules out, and notes those that it proves.
    fn consult_index(mut self) -> Result<Search<Q>, Error> {
        let (filter, on_rows) = self.query.split();
        let owner = self.at.owner();
        let account = if filter.is_selective() { AccountView::new(self.view.clone(), owner)? } else { None };
        let has_cold = account.is_some() && cold::last_email(&self.view, owner)?.is_some();
        let messages_max = if has_cold { u64::MAX } else { u64::from(self.rest.len()) * INDEX_WASTE };
        let Some(account) = account.filter(|account| account.row().messages <= messages_max) else {
            return Ok(self);
        };
        let proposed = self.mail.read_index(&account, |index| index.candidates(&filter));
        if let Some(emails) = proposed.list((self.rest.len() / EMAIL_LOOKUP_COST) as usize) {
            let mut uids = Vec::new();
            for email in emails {
                let copies = read::email(&self.view, owner, email)?.into_iter().flat_map(|row| row.copies);
                uids.extend(copies.filter(|copy| copy.mailbox == self.at.mailbox).map(|copy| copy.uid));
            }
            self.rest = self.rest.intersection(&uids.into_iter().collect());
        }
        let mut possible = UidSet::new();
        let mut proven = UidSet::new();
        let mut verdict = proposed.verdicts();
        visit_flags(&self.view, self.at, &self.rest, |message| match verdict(message.email) {
            Verdict::Excluded => {}
            Verdict::Possible => possible.insert(message.uid),
            Verdict::Proven => proven.insert(message.uid),
        })?;
        Ok(if on_rows.depth() == Depth::Nothing {
            Search { rest: possible, decided: proven, ..self }
        } else {
            Search { rest: possible.union(&proven), proven: Some((proven, on_rows)), ..self }
        })
    }

    /// Fetches the missing blob of a message. Those of the `next` ones are probably missing too.
    fn fetch_ahead(&self, message: Message, mut next: UidSet) -> Result<(), Error> {
        let uids: Vec<Uid> = next.split_off_first(FETCH_AHEAD_MESSAGES).iter().collect();
        let all = std::iter::once(message).chain(read::messages_of(&self.view, self.at, &uids)?);
        self.mail.prefetch(self.at.owner(), all.map(|one| one.row.blob))
    }

    /// Evaluates the next candidates.
    fn slice(mut self, thread: Thread) -> Result<Search<Q>, Error> {
        let slice = self.rest.split_off_first(SLICE_MESSAGES);
        let mail = Arc::clone(&self.mail);
        let snapshot = Snapshot { view: self.view.clone(), mail: &mail };
        let bytes_max = if thread == Thread::Calling { INLINE_BYTES_MAX } else { SLICE_BYTES };
        let needs_cache = thread == Thread::Calling && matches!(self.query.depth(), Depth::Header(_));
        let mut bytes = 0;
        let mut read = 0;
        for message in rows(&snapshot, self.at, &slice)? {
            let message = message?;
            checkpoint()?;
            let mut candidate = Candidate::new(mail.source(self.at.owner()), &self.keywords, message);
            if needs_cache && !candidate.content.is_header_cached() {
                // The caller starts again on a blocking thread.
                self.rest = slice.clone();
                break;
            }
            let mut result = match &mut self.proven {
                Some((proven, on_rows)) if proven.contains(message.uid) => on_rows.matches(&mut candidate),
                _ => self.query.matches(&mut candidate),
            };
            let must_fetch = thread == Thread::Blocking
                && result.as_ref().is_err_and(|error| error.unreadable_blob().is_some());
            if must_fetch {
                // A failed fetch matters only if this message is still missing.
                let fetched = self.fetch_ahead(message, slice.after(message.uid));
                result = self.query.matches(&mut candidate).or_else(|error| fetched.and(Err(error)));
            }
            match result {
                Ok(true) => self.found.insert(message.uid),
                Ok(false) => {}
                Err(error)
                    if error.unreadable_blob().is_some_and(|hash| mail.is_lost(self.at.owner(), &hash)) =>
                {
                    self.damaged.insert(message.uid);
                }
                Err(error) => return Err(error),
            }
            bytes +=
                candidate.content.bytes_read() + message.row.keywords.ids().count() as u64 * KEYWORD_BYTES;
            read += u64::from(candidate.content.bytes_read() > 0);
            if bytes > bytes_max || must_fetch {
                self.rest = slice.after(message.uid).union(&self.rest);
                break;
            }
        }
        metrics::counter!("estafette_search_scanned_messages_total").increment(read);
        Ok(self)
    }

    fn finish(self, with_modseqs: bool) -> Result<Matches, Error> {
        let uids = self.decided.union(&self.found);
        let mailbox_modseq = self.mailbox_modseq;
        let mut first_modseq = None;
        let mut last_modseq = None;
        let mut highest_modseq = None;
        if with_modseqs {
            visit_flags(&self.view, self.at, &uids, |message| {
                last_modseq = Some(message.modseq);
                first_modseq = first_modseq.or(last_modseq);
                highest_modseq = highest_modseq.max(last_modseq);
            })?;
        }
        Ok(Matches { uids, damaged: self.damaged, first_modseq, last_modseq, highest_modseq, mailbox_modseq })
    }
}

impl Snapshot<'_> {
    /// The messages `among` whose flags pass a test. Nothing else is read.
    ///
    /// # Errors
    /// [`Error::Mailbox`].
    pub fn select_by_flags(
        &self,
        at: MailboxRef,
        among: &UidSet,
        passes: &dyn Fn(&MessageFlags) -> bool,
    ) -> Result<UidSet, Error> {
        let mut found = UidSet::new();
        visit_flags(&self.view, at, among, |message| {
            if passes(message) {
                found.insert(message.uid);
            }
        })?;
        Ok(found)
    }
}

/// Visits the flags of a set of messages, in the order of their UIDs.
fn visit_flags(
    view: &View,
    at: MailboxRef,
    uids: &UidSet,
    mut visit: impl FnMut(&MessageFlags),
) -> Result<(), Error> {
    let (Some(first), Some(last)) = (uids.first(), uids.last()) else { return Ok(()) };
    if uids.len() <= SLICE_MESSAGES && (last.value() - first.value()) / FLAGS_SCAN_WASTE > uids.len() {
        read::flags_of(view, at, &uids.iter().collect::<Vec<Uid>>())?.iter().for_each(visit);
        return Ok(());
    }
    let mut runs = uids.runs().peekable();
    for message in read::flags(view, at, first..=last)? {
        let message = message?;
        while runs.next_if(|(_, end)| *end < message.uid).is_some() {}
        if runs.peek().is_some_and(|(start, _)| *start <= message.uid) {
            visit(&message);
        }
    }
    Ok(())
}

/// The rows of a set of messages: scanned if they are dense, otherwise fetched one by one.
pub(super) fn rows<'a>(
    snapshot: &'a Snapshot<'_>,
    at: MailboxRef,
    uids: &'a UidSet,
) -> Result<Box<dyn Iterator<Item = Result<Message, Error>> + 'a>, Error> {
    let (Some(first), Some(last)) = (uids.first(), uids.last()) else {
        return Ok(Box::new(std::iter::empty()));
    };
    let span = last.value() - first.value();
    if span / SCAN_WASTE <= uids.len() {
        let all = read::messages(&snapshot.view, at, first..=last)?;
        let wanted = move |message: &Result<Message, _>| match message {
            Ok(message) => uids.contains(message.uid),
            Err(_) => true,
        };
        return Ok(Box::new(all.filter(wanted).map(|message| Ok(message?))));
    }
    let wanted: Vec<Uid> = uids.iter().collect();
    Ok(Box::new(read::messages_of(&snapshot.view, at, &wanted)?.into_iter().map(Ok)))
}
