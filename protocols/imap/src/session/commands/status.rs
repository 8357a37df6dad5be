//! STATUS (RFC 9051 §6.3.11) with SIZE (RFC 8438), HIGHESTMODSEQ, APPENDLIMIT, MAILBOXID.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Counts, Request, Response};
use super::super::share::{SHARED_MAILBOX, Share};
use super::{Pending, list};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::mailbox::StatusItem;
use crate::codec::response::StatusValue;
use estafette_types::MailboxId;

/// A pending STATUS.
#[derive(Debug)]
pub(crate) struct Reading {
    tag: Tag,
    mailbox: Mailbox,
    items: Vec<StatusItem>,
}

pub(super) fn start(core: &mut Core, tag: Tag, mailbox: Mailbox, items: Vec<StatusItem>) -> Next {
    // Requesting HIGHESTMODSEQ enables CONDSTORE (RFC 7162 §3.1.2).
    if items.contains(&StatusItem::HighestModSeq) {
        core.enable_condstore();
    }
    let deleted_bytes = items.contains(&StatusItem::DeletedStorage);
    Next::Request(
        Request::Status { name: mailbox.clone(), deleted_bytes },
        Pending::Status(Reading { tag, mailbox, items }),
    )
}

impl Reading {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let (id, share, counts) = match response {
            Response::Status(id, counts) => (id, None, counts),
            Response::SharedStatus(share, counts) => (SHARED_MAILBOX, Some(share), counts),
            other => return refused(self.tag, &other),
        };
        send(core, &self.mailbox, &self.items, id, share, &counts);
        Outcome::ok("STATUS completed").of(self.tag)
    }
}

/// `* STATUS mailbox (…)`
pub(super) fn send(
    core: &mut Core,
    mailbox: &Mailbox,
    items: &[StatusItem],
    id: MailboxId,
    share: Option<Share>,
    counts: &Counts,
) {
    let object_id = list::mailbox_id(id, share);
    // The messages that this session has claimed are still recent for it.
    let claiming = core.view.as_ref().filter(|view| !view.read_only && !core.enabled.rev2);
    let claimed = claiming.filter(|view| list::mailbox_id(view.id, view.share) == object_id);
    let recent = counts.recent.saturating_add(claimed.map_or(0, |view| view.recent().len()));
    let value = |item: StatusItem| match item {
        StatusItem::Messages => StatusValue::Number(counts.messages.into()),
        StatusItem::Recent => StatusValue::Number(recent.min(counts.messages).into()),
        StatusItem::UidNext => StatusValue::Number(counts.uid_next.value().into()),
        StatusItem::UidValidity => StatusValue::Number(counts.uid_validity.0.get().into()),
        StatusItem::Unseen => StatusValue::Number(counts.unseen.into()),
        StatusItem::Deleted => StatusValue::Number(counts.deleted.into()),
        StatusItem::DeletedStorage => StatusValue::Number(counts.deleted_bytes),
        StatusItem::Size => StatusValue::Number(counts.size_bytes),
        StatusItem::HighestModSeq => StatusValue::Number(counts.highest_modseq.0.max(1)),
        StatusItem::AppendLimit => StatusValue::Number(core.append_limit()),
        StatusItem::MailboxId => StatusValue::Id(object_id.clone()),
    };
    let values: Vec<(StatusItem, StatusValue)> = items.iter().map(|item| (*item, value(*item))).collect();
    core.encoder.status(mailbox, &values);
}
