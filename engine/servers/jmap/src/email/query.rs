//! `Email/query`, `Email/queryChanges` and `SearchSnippet/get` (RFC 8621 §4.4, §4.5 and §5).
//!
//! A query in the order of `receivedAt` walks the date index and stops when its page is full, so its
//! cost does not depend on the size of the mailbox. Any other order reads all matches.

use super::get::find;
use super::has_keyword;
use super::sort::{self, SORTED_MAX};
use crate::context::Context;
use crate::error::{OrFail, failure};
use crate::methods::{all_changes_since, touched};
use estafette_jmap::email::{Condition, SORT_PROPERTIES, TextField, has_attachment, shows_attachment};
use estafette_jmap::{Comparator, Error, Fields, Filter, Get, Id, Object, QueryChanges, Window, object};
use estafette_mailbox::{AccountView, DataType, Email, Received, Refusal, read};
use estafette_mailstore::{self as store, EmailFilter, EmailSearch};
use estafette_node::admission::yield_turn;
use estafette_storage::Direction;
use estafette_types::{EmailId, Keyword, MailboxId, ThreadId};
use serde_json::json;
use std::collections::{HashMap, HashSet};
use std::ops::Range;

/// The most candidates of the search index that are read in place of the date index.
const CANDIDATES_MAX: usize = 5000;
/// The most addresses of a condition that are looked up in the search index.
const INDEXED_ADDRESSES_MAX: usize = 16;
/// The most answers about the keywords of threads that a query remembers.
const THREAD_ANSWERS_MAX: usize = 100_000;
/// The most emails that `Email/queryChanges` reports.
const MOVED_MAX: usize = 50_000;

/// Tells which emails of a thread have a keyword.
pub(super) struct Threads<'a> {
    view: &'a AccountView,
    known: HashMap<(ThreadId, String), (bool, bool)>,
}

impl<'a> Threads<'a> {
    pub(super) fn new(view: &'a AccountView) -> Threads<'a> {
        Threads { view, known: HashMap::new() }
    }

    /// Whether some, and whether all, have it.
    pub(super) fn have(&mut self, thread: ThreadId, keyword: &Keyword) -> Result<(bool, bool), store::Error> {
        let key = (thread, keyword.as_str().to_owned());
        if let Some(answer) = self.known.get(&key) {
            return Ok(*answer);
        }
        let mut some = false;
        let mut all = true;
        for id in self.view.thread(thread)? {
            yield_turn();
            let has = self.view.email(id)?.is_some_and(|email| has_keyword(&email.flags, keyword));
            some = some || has;
            all = all && has;
        }
        if self.known.len() >= THREAD_ANSWERS_MAX {
            self.known.clear();
        }
        self.known.insert(key, (some, all));
        Ok((some, all))
    }
}

fn text_filter<C>(field: TextField, text: &str) -> EmailFilter<C> {
    let field = match field {
        TextField::Text => store::TextField::Text,
        TextField::From => store::TextField::From,
        TextField::To => store::TextField::To,
        TextField::Cc => store::TextField::Cc,
        TextField::Bcc => store::TextField::Bcc,
        TextField::Subject => store::TextField::Subject,
        TextField::Body => store::TextField::Body,
        TextField::FileName => store::TextField::FileName,
    };
    EmailFilter::Text(field, text.to_owned())
}

fn to_search(filter: &Filter<Condition>) -> EmailFilter<&Condition> {
    match filter {
        Filter::And(all) => EmailFilter::And(all.iter().map(to_search).collect()),
        Filter::Or(all) => EmailFilter::Or(all.iter().map(to_search).collect()),
        Filter::Not(all) => EmailFilter::Not(Box::new(EmailFilter::Or(all.iter().map(to_search).collect()))),
        Filter::Is(Condition::Header(name, text)) => EmailFilter::Header(name.clone(), text.clone()),
        Filter::Is(Condition::Text(field, text)) => text_filter(*field, text),
        Filter::Is(exact @ Condition::Addresses(field, all)) if all.len() <= INDEXED_ADDRESSES_MAX => {
            // The index rules out the emails that lack the local part or the domain.
            let texts = all.iter().map(|address| text_filter(*field, &address.replace('@', " ")));
            EmailFilter::And(vec![EmailFilter::Or(texts.collect()), EmailFilter::Other(exact)])
        }
        Filter::Is(other) => EmailFilter::Other(other),
    }
}

fn parse_filter(context: &Context, arguments: &mut Fields) -> Result<Filter<Condition>, Error> {
    Filter::parse(arguments, &|name, fields| Condition::parse(name, fields, &context.created))
}

/// Evaluates a filter on emails.
struct Matcher<'a> {
    context: &'a Context,
    search: EmailSearch<'a, &'a Condition>,
    threads: Threads<'a>,
}

impl<'a> Matcher<'a> {
    fn new(
        context: &'a Context,
        view: &'a AccountView,
        filter: &'a Filter<Condition>,
    ) -> Result<Matcher<'a>, Error> {
        let search = context.mail().search_emails(view, &to_search(filter)).map_err(|error| match error {
            store::Error::Refused(Refusal::TooMuch) => {
                Error::new("unsupportedFilter", "the filter has too many words")
            }
            error => failure(error),
        })?;
        Ok(Matcher { context, search, threads: Threads::new(view) })
    }

    fn matches(&mut self, email: &Email) -> Result<bool, Error> {
        let context = self.context;
        let result = context.unless_lost(email.blob, || self.evaluate(email).or_fail());
        context.check_time()?;
        Ok(result?.unwrap_or(false))
    }

    fn evaluate(&mut self, email: &Email) -> Result<bool, store::Error> {
        let mail = self.context.mail();
        let threads = &mut self.threads;
        // The caller reports the timeout in place of this error.
        let may_read = || self.context.check_time().map_err(|_| store::Error::Refused(Refusal::TooMuch));
        let mut test = |condition: &&Condition, email: &Email| -> Result<bool, store::Error> {
            let mut mailboxes = email.copies.iter().map(|(mailbox, _)| *mailbox);
            let summary = || estafette_mailbox::cold::summary(mail.store(), self.context.at, email.id);
            Ok(match condition {
                Condition::InMailbox(id) => mailboxes.any(|mailbox| Some(mailbox) == *id),
                Condition::InMailboxOtherThan(ids) => mailboxes.any(|mailbox| !ids.contains(&mailbox)),
                Condition::Before(time_ms) => email.received_ms < *time_ms,
                Condition::After(time_ms) => email.received_ms >= *time_ms,
                Condition::MinSize(size) => email.size >= *size,
                Condition::MaxSize(size) => email.size < *size,
                Condition::HasKeyword(keyword) => has_keyword(&email.flags, keyword),
                Condition::NotKeyword(keyword) => !has_keyword(&email.flags, keyword),
                Condition::AllInThread(keyword) => threads.have(email.thread, keyword)?.1,
                Condition::SomeInThread(keyword) => threads.have(email.thread, keyword)?.0,
                Condition::NoneInThread(keyword) => !threads.have(email.thread, keyword)?.0,
                Condition::HasAttachment(wanted) => {
                    may_read()?;
                    let read = || {
                        Ok::<_, store::Error>(mail.blob(&email.blob)?.read(0..email.size)?.concat().into())
                    };
                    match summary()? {
                        Some(summary) => shows_attachment(summary.listed()) == *wanted,
                        None => {
                            has_attachment(&*mail.email_structure(self.context.at, email)?, read)? == *wanted
                        }
                    }
                }
                Condition::Addresses(field, wanted) => {
                    may_read()?;
                    match summary()? {
                        Some(summary) => field.has_address(&summary.outline, wanted),
                        None => field.has_address(&*mail.email_structure(self.context.at, email)?, wanted),
                    }
                }
                // The search evaluates these itself.
                Condition::Text(..) | Condition::Header(..) => true,
            })
        };
        self.search.matches(email, &mut test, &may_read)
    }
}

/// The part of the date index that holds all matches of a filter.
struct Scope {
    mailboxes: Vec<MailboxId>,
    range_ms: Range<i64>,
    /// Whether everything in it matches.
    is_exact: bool,
}

impl Scope {
    fn of(view: &AccountView, filter: &Filter<Condition>) -> Result<Scope, Error> {
        let mut mailboxes = None;
        let mut range_ms = i64::MIN..i64::MAX;
        let mut is_exact = true;
        let all = || view.mailboxes().or_fail().map(|all| all.into_iter().map(|mailbox| mailbox.id));
        let mut conjuncts = filter.conjuncts();
        // One mailbox is the smallest scope.
        conjuncts.sort_by_key(|conjunct| !matches!(conjunct, Filter::Is(Condition::InMailbox(_))));
        for conjunct in conjuncts {
            match conjunct {
                Filter::Is(Condition::Before(time_ms)) => range_ms.end = range_ms.end.min(*time_ms),
                Filter::Is(Condition::After(time_ms)) => range_ms.start = range_ms.start.max(*time_ms),
                Filter::Is(Condition::InMailbox(id)) if mailboxes.is_none() => {
                    mailboxes = Some(Vec::from_iter(*id))
                }
                Filter::Is(Condition::InMailboxOtherThan(ids)) if mailboxes.is_none() => {
                    mailboxes = Some(all()?.filter(|id| !ids.contains(id)).collect());
                }
                _ => is_exact = false,
            }
        }
        let mailboxes = mailboxes.map_or_else(|| all().map(Iterator::collect), Ok)?;
        Ok(Scope { mailboxes, range_ms, is_exact })
    }
}

/// Takes the next match, and returns whether more are wanted.
type Visit<'a> = &'a mut dyn FnMut(Received) -> bool;

struct Query {
    filter: Filter<Condition>,
    sort: Vec<Comparator>,
    collapses: bool,
}

impl Query {
    fn parse(context: &Context, mut arguments: Fields) -> Result<Query, Error> {
        let query = Query {
            filter: parse_filter(context, &mut arguments)?,
            sort: Comparator::parse(&mut arguments, &SORT_PROPERTIES)?,
            collapses: arguments.or_default("collapseThreads")?,
        };
        arguments.finish().map(|()| query)
    }

    /// The direction in the date index, if that gives the order. The default is newest first.
    fn direction(&self) -> Option<Direction> {
        match self.sort.as_slice() {
            [only] if only.property == "receivedAt" && only.is_ascending() => Some(Direction::Forward),
            [only] if only.property == "receivedAt" => Some(Direction::Backward),
            [] => Some(Direction::Backward),
            _ => None,
        }
    }

    /// The number of results, if the counters of a mailbox have it.
    fn total(&self, view: &AccountView, scope: &Scope) -> Result<Option<usize>, Error> {
        let is_whole = scope.is_exact && scope.range_ms == (i64::MIN..i64::MAX);
        if !is_whole {
            return Ok(None);
        }
        let [id] = scope.mailboxes.as_slice() else { return Ok(None) };
        let row = read::mailbox(view.rows(), view.at().mailbox(*id))
            .or_fail()?
            .filter(|row| !row.hidden && view.reads(*id));
        let total = row.map(|row| if self.collapses { row.totals.threads } else { row.totals.emails });
        Ok(total.and_then(|total| usize::try_from(total).ok()))
    }

    /// Visits the matches by date. If `collapses`, it visits the first of each thread.
    fn scan(
        &self,
        (context, view): (&Context, &AccountView),
        (scope, direction, collapses): (&Scope, Direction, bool),
        visit: Visit<'_>,
    ) -> Result<(), Error> {
        let mut matcher = (!scope.is_exact).then(|| Matcher::new(context, view, &self.filter)).transpose()?;
        // Without a text, every email is a candidate, and the date index finds a page with fewer rows.
        let has_text = self.filter.mentions(&|one| {
            matches!(one, Condition::Text(..) | Condition::Addresses(..) | Condition::Header(..))
        });
        let candidates = matcher
            .as_ref()
            .filter(|_| has_text)
            .and_then(|matcher| matcher.search.candidates(CANDIDATES_MAX));
        let entries: Box<dyn Iterator<Item = Result<Received, estafette_mailbox::Error>> + '_> =
            match candidates {
                Some(ids) => Box::new(by_date(view, ids, &scope.range_ms, direction)?.into_iter().map(Ok)),
                None => {
                    Box::new(view.received(&scope.mailboxes, scope.range_ms.clone(), direction).or_fail()?)
                }
            };
        let mut seen: HashSet<ThreadId> = HashSet::new();
        for entry in entries {
            context.check_time()?;
            let entry = entry.or_fail()?;
            let is_match = match &mut matcher {
                _ if seen.contains(&entry.thread) => false,
                Some(matcher) if !matcher.search.may_match(entry.email) => false,
                Some(matcher) => {
                    view.email(entry.email).or_fail()?.map_or(Ok(false), |email| matcher.matches(&email))?
                }
                None => true,
            };
            seen.extend((is_match && collapses).then_some(entry.thread));
            if is_match && !visit(entry) {
                break;
            }
        }
        Ok(())
    }

    /// Visits the results in their order.
    fn run(
        &self,
        context: &Context,
        view: &AccountView,
        scope: &Scope,
        visit: Visit<'_>,
    ) -> Result<(), Error> {
        if let Some(direction) = self.direction() {
            return self.scan((context, view), (scope, direction, self.collapses), visit);
        }
        let mut matches = Vec::new();
        self.scan((context, view), (scope, Direction::Backward, false), &mut |entry| {
            matches.push(entry);
            matches.len() <= SORTED_MAX
        })?;
        let mut seen = HashSet::new();
        let sorted = sort::sorted(context, view, &matches, &self.sort)?.into_iter();
        let _ = sorted.filter(|entry| !self.collapses || seen.insert(entry.thread)).all(visit);
        Ok(())
    }
}

/// Puts the candidates of the search index in the order of the date index.
fn by_date(
    view: &AccountView,
    ids: Vec<EmailId>,
    range_ms: &Range<i64>,
    direction: Direction,
) -> Result<Vec<Received>, Error> {
    let mut entries = Vec::new();
    for email in ids {
        let row = read::email(view.rows(), view.at(), email)
            .or_fail()?
            .filter(|row| range_ms.contains(&row.received_ms));
        entries.extend(row.map(|row| Received { received_ms: row.received_ms, email, thread: row.thread }));
    }
    entries.sort_unstable();
    if direction == Direction::Backward {
        entries.reverse();
    }
    Ok(entries)
}

/// A query depends on emails and threads, so its state is the end of the whole change log.
fn query_state(view: &AccountView) -> String {
    view.states().last.to_string()
}

pub(crate) fn query(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let window = Window::parse(&mut arguments, Id::Email)?;
    let query = Query::parse(context, arguments)?;
    let view = context.view()?;
    let scope = Scope::of(&view, &query.filter)?;
    let mut page = window.page(query.total(&view, &scope)?);
    query.run(context, &view, &scope, &mut |entry| page.push(entry.email.0))?;
    Ok(object(context.budget.charge(page.finish(&query_state(&view))?.into())?))
}

pub(crate) fn query_changes(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = QueryChanges::parse(&mut arguments, Id::Email)?;
    let query = Query::parse(context, arguments)?;
    let view = context.view()?;
    let set = all_changes_since(&view, DataType::Email, &call.since)?;
    let mut moved = touched(&set);
    let row = |id: &u64| read::email(view.rows(), view.at(), EmailId(*id)).or_fail();
    let by_thread = query.sort.iter().any(|one| one.property.contains("InThread"));
    if query.collapses || by_thread || query.filter.mentions(&Condition::reads_thread) {
        let mut threads = touched(&all_changes_since(&view, DataType::Thread, &call.since)?);
        for id in &set.updated {
            threads.extend(row(id)?.map(|row| row.thread.0));
        }
        for thread in threads {
            context.check_time()?;
            moved.extend(view.thread(ThreadId(thread)).or_fail()?.into_iter().map(|id| id.0));
            if moved.len() > MOVED_MAX {
                return Err(Error::unknown_state());
            }
        }
    }
    let mut scope = Scope::of(&view, &query.filter)?;
    let total = query.total(&view, &scope)?;
    if let Some(direction) = query.direction().filter(|_| total.is_some() || !call.calculate_total) {
        // The results beyond the last moved email do not matter.
        let mut oldest = i64::MAX;
        let mut newest = i64::MIN;
        for id in &moved {
            let Some(row) = row(id)? else { continue };
            oldest = oldest.min(row.received_ms);
            newest = newest.max(row.received_ms);
        }
        match direction {
            Direction::Backward => scope.range_ms.start = scope.range_ms.start.max(oldest),
            Direction::Forward => scope.range_ms.end = scope.range_ms.end.min(newest.saturating_add(1)),
        }
    }
    let mut results = Vec::new();
    query.run(context, &view, &scope, &mut |entry| {
        results.push(entry.email.0);
        true
    })?;
    let response = call.response(
        &query_state(&view),
        (&moved, &set.created),
        (&results, total.unwrap_or(results.len())),
    )?;
    Ok(object(context.budget.charge(response.into())?))
}

pub(crate) fn get_snippets(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let filter = parse_filter(context, &mut arguments)?;
    let ids: Vec<String> = arguments.require("emailIds")?;
    Get::check_count(ids.len())?;
    arguments.finish()?;
    let view = context.view()?;
    let matcher = Matcher::new(context, &view, &filter)?;
    let mut list = Vec::new();
    let mut not_found = Vec::new();
    for id in ids {
        context.check_time()?;
        let Some(email) = find(&view, context.created.resolve(&id))? else {
            not_found.push(id);
            continue;
        };
        let read = || matcher.search.snippet(&email).or_fail();
        let found = match context.unless_lost(email.blob, read) {
            Ok(Some(found)) => found,
            Ok(None) => {
                not_found.push(id);
                continue;
            }
            // A snippet that cannot be determined is null (RFC 8621 §5).
            Err(error) if error == crate::error::message_unavailable() => Default::default(),
            Err(error) => return Err(error),
        };
        let id = Id::Email.of(email.id.0);
        let mut snippet = object(json!({"emailId": id, "subject": found.subject, "preview": found.preview}));
        if context.using.contains(&estafette_jmap::Capability::Webmail) {
            let file = found.file.map(|file| json!({"name": file.name, "preview": file.preview}));
            snippet.insert("attachment".to_owned(), file.into());
        }
        list.push(context.budget.charge(snippet.into())?);
    }
    Ok(object(json!({"list": list, "notFound": Some(not_found).filter(|ids| !ids.is_empty())})))
}
