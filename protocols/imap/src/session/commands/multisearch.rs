//! ESEARCH (RFC 7377): searches several mailboxes, one after the other and with backpressure.
//!
//! The selected mailbox is searched as the client sees it. In any other, a sequence number is a
//! position among the present messages, and `$` is empty. A mailbox that disappears is skipped.

use super::super::core::{Core, Next, Outcome, refused, uid_numbers};
use super::super::request::{Failure, MailboxInfo, Request, Response};
use super::super::scope::Scope;
use super::super::view::View;
use super::{Pending, search};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::notify::{Events, MultiSearch};
use crate::codec::response::{Code, Condition, ESearch, Progress};
use crate::codec::search::{SearchKey, SearchReturn};
use estafette_types::{ModSeq, UidSet, UidValidity};
use std::collections::VecDeque;

/// An ESEARCH in progress.
#[derive(Debug)]
pub(crate) struct Searching {
    tag: Tag,
    returns: SearchReturn,
    key: SearchKey,
    /// The time of the command in seconds since 1970, for OLDER and YOUNGER.
    now: i64,
    /// Whether the filter `selected` was given.
    selected: bool,
    scope: Scope,
    /// The mailboxes that are not finished. The first one is being searched.
    rest: VecDeque<Target>,
    finished: u32,
}

#[derive(Debug)]
struct Target {
    name: Mailbox,
    is_selected: bool,
    /// Known once the mailbox has been opened.
    uid_validity: Option<UidValidity>,
}

pub(super) fn start(core: &mut Core, tag: Tag, what: MultiSearch) -> Next {
    let MultiSearch { selected, filters, search } = what;
    let returns = search.returns.unwrap_or(SearchReturn { all: true, ..SearchReturn::default() });
    if search.charset && core.enabled.utf8 {
        return Outcome::bad("CHARSET is not allowed with UTF8=ACCEPT").of(tag);
    }
    // RFC 7377 §2.2
    if selected && core.view.is_none() {
        return Outcome::bad("No mailbox selected").of(tag);
    }
    if returns.save && !filters.is_empty() {
        return Outcome::bad("SAVE is allowed only for the selected mailbox").of(tag);
    }
    if search.key.uses_mod_seq() {
        core.enable_condstore();
    }
    let is_alone = filters.is_empty();
    let mut searching = Box::new(Searching {
        tag,
        returns,
        key: search.key,
        now: core.unix_seconds(),
        selected,
        scope: Scope::new(filters.into_iter().map(|filter| (filter, Events::MESSAGES)), core.naming()),
        rest: VecDeque::new(),
        finished: 0,
    });
    if is_alone {
        searching.add_targets(core, Vec::new());
        return searching.resume(core);
    }
    Next::Request(Request::Mailboxes { counts: false, deleted_bytes: false }, Pending::MultiSearch(searching))
}

impl Searching {
    /// The number of finished mailboxes, and of all.
    pub(super) fn progress(&self) -> Progress {
        let rest = u32::try_from(self.rest.len()).unwrap_or(u32::MAX);
        Progress { done: self.finished, goal: self.finished.saturating_add(rest) }
    }

    fn add_targets(&mut self, core: &mut Core, mailboxes: Vec<MailboxInfo>) {
        let mut is_listed = false;
        let mut omits_shared = false;
        for info in mailboxes.into_iter().filter(|info| info.id.is_some() && !info.no_select) {
            let is_selected = core.view.as_ref().is_some_and(|view| view.is(&info));
            let is_covered = self.scope.events(info.name.as_str(), info.subscribed) != Events::NONE;
            is_listed |= is_selected;
            if info.share.is_some() && !is_selected {
                omits_shared |= is_covered;
            } else if is_covered || (is_selected && self.selected) {
                self.rest.push_back(Target { name: info.name, is_selected, uid_validity: None });
            }
        }
        if omits_shared {
            let text = "A mailbox of another user is searched only while it is selected";
            core.encoder.untagged(Condition::No, Some(&Code::Cannot), text);
        }
        if let Some(view) = core.view.as_ref().filter(|_| self.selected && !is_listed) {
            self.rest.push_back(Target { name: view.name.clone(), is_selected: true, uid_validity: None });
        }
    }

    /// Starts on the next mailbox, or completes.
    pub(super) fn resume(self: Box<Self>, core: &mut Core) -> Next {
        match (self.rest.front(), &core.view) {
            (None, _) => Outcome::ok("ESEARCH completed").of(self.tag),
            (Some(target), Some(view)) if target.is_selected => self.search(view),
            (Some(target), _) => {
                Next::Request(Request::Peek { name: target.name.clone() }, Pending::MultiSearch(self))
            }
        }
    }

    fn search(mut self: Box<Self>, view: &View) -> Next {
        if let Some(target) = self.rest.front_mut() {
            target.uid_validity = Some(view.uid_validity);
        }
        let Some(criterion) = search::criterion(view, self.now, self.key.clone()) else {
            return refused(self.tag, &Response::Failed(Failure::Limit));
        };
        let request = Request::Search {
            mailbox: view.id,
            among: view.uids().clone(),
            criterion,
            modseq_scope: search::modseq_scope(Some(self.returns), self.key.uses_mod_seq()),
        };
        Next::Request(request, Pending::MultiSearch(self))
    }

    pub(super) fn on_response(mut self: Box<Self>, core: &mut Core, response: Response) -> Next {
        let is_other = self.rest.front().is_some_and(|target| !target.is_selected);
        match response {
            Response::Mailboxes(mailboxes) => {
                self.add_targets(core, mailboxes);
                return self.resume(core);
            }
            Response::Selected(selected) if selected.uids.is_empty() => {}
            Response::Selected(selected) => return self.search(&View::new(&selected, true)),
            Response::Found { uids, damaged, found_modseq, modseq } => {
                core.warn_of_damage(damaged);
                self.send(core, &uids, found_modseq);
                if let Some(view) = core.view.as_mut().filter(|_| !is_other) {
                    view.note(modseq);
                    if self.returns.save {
                        view.saved = search::saved(self.returns, uids);
                    }
                }
            }
            Response::Failed(Failure::NonExistent | Failure::MailboxGone) if is_other => {}
            other => return self.fail(core, &other),
        }
        self.rest.pop_front();
        self.finished += 1;
        if self.rest.is_empty() { self.resume(core) } else { Next::Drain(Pending::MultiSearch(self)) }
    }

    /// A mailbox without matches gets no response (RFC 7377 §2.1), and neither does SAVE alone.
    fn send(&self, core: &mut Core, uids: &UidSet, found_modseq: Option<ModSeq>) {
        let SearchReturn { min, max, all, count, partial, .. } = self.returns;
        if let Some(Target { name, uid_validity: Some(uid_validity), .. }) = self.rest.front()
            && !uids.is_empty()
            && (min || max || all || count || partial.is_some())
        {
            let partial = partial.map(|range| (range, uid_numbers(&range.of(uids))));
            let mod_seq = found_modseq.filter(|found| *found > ModSeq(0));
            let found = ESearch { partial, ..search::summary(self.returns, uid_numbers(uids), mod_seq) };
            core.encoder.esearch_in(&self.tag, name, *uid_validity, &found);
        }
    }

    fn fail(self, core: &mut Core, response: &Response) -> Next {
        let mut next = refused(self.tag, response);
        // A failed search saves nothing (RFC 5182 §2.1).
        if let (true, Next::Finish(finished), Some(view)) = (self.returns.save, &mut next, &mut core.view) {
            view.saved = UidSet::new();
            finished.outcome.code = Some(Code::NotSaved);
        }
        next
    }
}
