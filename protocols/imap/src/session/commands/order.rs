//! SORT and THREAD (RFC 5256). The backend finds and orders the messages; this module converts
//! their UIDs to sequence numbers.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::order::Arranged;
use super::super::request::{Failure, Request, Response};
use super::{Pending, search};
use crate::codec::command::Tag;
use crate::codec::order::{Order, ThreadItem};
use crate::codec::search::SearchKey;
use estafette_types::Uid;

/// A pending SORT or THREAD.
#[derive(Debug)]
pub(crate) struct Arranging {
    tag: Tag,
    by_uid: bool,
}

pub(super) fn start(core: &mut Core, tag: Tag, by_uid: bool, order: Order, key: SearchKey) -> Next {
    let with_modseq = key.uses_mod_seq();
    if with_modseq {
        core.enable_condstore();
    }
    let Some(view) = &core.view else { return Outcome::bad("No mailbox selected").of(tag) };
    let Some(criterion) = search::criterion(view, core.unix_seconds(), key) else {
        return refused(tag, &Response::Failed(Failure::Limit));
    };
    let request =
        Request::Arrange { mailbox: view.id, among: view.uids().clone(), criterion, order, with_modseq };
    Next::Request(request, Pending::Order(Arranging { tag, by_uid }))
}

impl Arranging {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let Response::Arranged { messages, found_modseq, modseq } = response else {
            return refused(self.tag, &response);
        };
        let Some(view) = &mut core.view else { return Outcome::bad("No mailbox selected").of(self.tag) };
        view.note(modseq);
        let number = |uid: Uid| if self.by_uid { Some(uid.value()) } else { view.uids().sequence_of(uid) };
        let text = match messages {
            Arranged::Sorted(uids) => {
                core.encoder.sort(uids.into_iter().filter_map(number), found_modseq);
                "SORT completed"
            }
            Arranged::Threads(items) => {
                core.encoder.thread(items.into_iter().filter_map(|item| match item {
                    ThreadItem::Open => Some(ThreadItem::Open),
                    ThreadItem::Message(uid) => number(uid).map(ThreadItem::Message),
                    ThreadItem::Close => Some(ThreadItem::Close),
                }));
                "THREAD completed"
            }
        };
        Next::Finish(Outcome::ok(text).finished(self.tag).deferring_expunges(!self.by_uid))
    }
}
