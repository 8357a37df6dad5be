//! FETCH (RFC 9051 §6.4.5) with CHANGEDSINCE and VANISHED (RFC 7162), BINARY (RFC 3516), OBJECTID
//! (RFC 8474), SAVEDATE (RFC 8514), PREVIEW (RFC 8970) and PARTIAL (RFC 9394).
//!
//! Messages are fetched in batches that are bounded by count and size. Only the requested byte
//! ranges are read, and a section larger than a batch is streamed with backpressure. `\Seen` is set
//! for each batch before that batch is sent. A FETCH of nothing but FLAGS, UID and MODSEQ asks the
//! backend only for these. A damaged message is skipped, and named in the tagged response.

mod estimate;
mod render;
pub(in crate::session) mod source;

pub(in crate::session) use self::estimate::field_names;

use self::estimate::Shape;
use self::render::{Items, Piece, Rest};
use super::super::core::{Core, Next, Outcome, damage_outcome, refused, uid_numbers};
use super::super::cost;
use super::super::flags::{Flags, SystemFlags};
use super::super::request::{BlobKey, Changed, Failure, FetchItems, Message, Request, Response};
use super::super::share::{Share, id_suffix};
use super::super::sync::Then;
use super::Pending;
use crate::codec::command::{Fetch, StoreAction, Tag};
use crate::codec::fetch::FetchAttribute;
use crate::codec::fetch_encode::{FetchWriter, Suspended, without_nul};
use crate::codec::response::Code;
use crate::codec::sequence::{SequenceNumber, SequenceRange, SequenceSet};
use bytes::Bytes;
use estafette_mime::Global;
use estafette_types::{EmailId, ModSeq, Rights, ThreadId, Uid, UidSet};
use std::collections::{HashMap, VecDeque};
use std::num::NonZeroU32;
use std::ops::Range;
use std::sync::Arc;

/// The cost of the messages that are printed together, unless one alone has more. It leaves room in
/// the step, so that ordinary messages need no worker.
const GROUP_COST: usize = cost::STEP / 2;

/// Formats an EMAILID (RFC 8474 §5.1).
fn email_id(id: EmailId, share: Option<Share>) -> String {
    format!("M{id}{}", id_suffix(share))
}

/// Reads what [`email_id`] writes.
pub(super) fn parse_email_id(text: &str, share: Option<Share>) -> Option<EmailId> {
    text.strip_prefix('M')?.strip_suffix(&id_suffix(share))?.parse().ok().map(EmailId)
}

/// Formats a THREADID (RFC 8474 §5.2).
fn thread_id(id: ThreadId, share: Option<Share>) -> String {
    format!("T{id}{}", id_suffix(share))
}

/// Reads what [`thread_id`] writes.
pub(super) fn parse_thread_id(text: &str, share: Option<Share>) -> Option<ThreadId> {
    text.strip_prefix('T')?.strip_suffix(&id_suffix(share))?.parse().ok().map(ThreadId)
}

/// The items and limits of one FETCH.
#[derive(Debug)]
struct Plan {
    by_uid: bool,
    attributes: Vec<FetchAttribute>,
    items: FetchItems,
    /// Whether [`Request::Flags`] supplies all items.
    is_flags_only: bool,
    marks_seen: bool,
    share: Option<Share>,
    /// Decides both BODYSTRUCTURE and the section numbers, which must agree.
    global: Global,
    budget_bytes: u64,
    decode_bytes_max: u64,
}

/// A message that is ready to be sent.
#[derive(Debug)]
struct Ready {
    message: Message,
    /// Whether this FETCH set `\Seen`, in which case FLAGS is included.
    newly_seen: bool,
    shape: Shape,
    /// The cost of its response.
    cost: usize,
}

impl Ready {
    fn new(plan: &Plan, message: Message, newly_seen: bool) -> Ready {
        let shape = Shape::of(&message);
        Ready { message, newly_seen, shape, cost: shape.cost_from(plan, 0) }
    }
}

/// A FETCH in progress.
#[derive(Debug)]
pub(crate) struct Fetching {
    purpose: Purpose,
    plan: Plan,
    /// The messages that have not been requested yet.
    rest: UidSet,
    /// The messages that were fetched but not sent yet.
    ready: VecDeque<Ready>,
    /// The response whose items are being printed in several steps.
    unfinished: Option<Box<(Suspended, Items)>>,
    /// The response that is being sent in pieces.
    stream: VecDeque<Piece>,
    outstanding: Outstanding,
    /// Whether some messages had been expunged.
    missing: bool,
    /// A part could not be decoded.
    undecodable: bool,
    /// The messages that could not be read.
    damaged: UidSet,
    /// Whether an unreachable node may have one of the damaged messages.
    is_damage_temporary: bool,
    /// Whether messages are requested one by one, to find the damaged one of a batch.
    is_isolating: bool,
    /// The result of the SELECT, if this is its resynchronization.
    selecting: Option<Outcome>,
}

/// What the FETCH responses belong to.
#[derive(Debug)]
enum Purpose {
    Command(Tag),
    /// A MessageNew event (RFC 5465 §5.2).
    Event(Then),
}

impl Purpose {
    fn end(self, core: &mut Core, outcome: Outcome, by_uid: bool) -> Next {
        match self {
            Purpose::Command(tag) => Next::Finish(outcome.finished(tag).deferring_expunges(!by_uid)),
            Purpose::Event(then) => then.next(core),
        }
    }
}

/// The outstanding backend request.
#[derive(Debug)]
enum Outstanding {
    Nothing,
    /// The changes among these UIDs, which need not exist.
    Resync(UidSet),
    /// A batch of messages.
    Messages(UidSet),
    /// The flags of this many messages.
    Flags(u32),
    /// Setting `\Seen` in this batch.
    Seen(Vec<Message>),
    /// The byte ranges of the messages to be sent next.
    Parts(Vec<(Ready, Vec<Range<u64>>)>),
    /// The next bytes of the stream, which may contain NUL only in a `literal8`.
    Stream {
        literal8: bool,
    },
}

pub(super) fn start(core: &mut Core, tag: Tag, what: Fetch) -> Next {
    begin(core, Purpose::Command(tag), what, None)
}

/// Sends the items of new messages, and continues with `then`.
pub(crate) fn start_unsolicited(
    core: &mut Core,
    uids: &UidSet,
    attributes: Vec<FetchAttribute>,
    then: Then,
) -> Next {
    let number = |uid: Uid| NonZeroU32::new(uid.value()).map(SequenceNumber::Value);
    let ranges =
        uids.runs().filter_map(|(from, to)| Some(SequenceRange { from: number(from)?, to: number(to)? }));
    let set = SequenceSet::Ranges(ranges.collect());
    let what = Fetch { uid: true, set, attributes, changed_since: None, vanished: false, partial: None };
    begin(core, Purpose::Event(then), what, None)
}

/// Sends the changes to `set` after `since`, and then completes a SELECT (RFC 7162 §3.2.5.1).
pub(super) fn start_resync(
    core: &mut Core,
    tag: Tag,
    set: SequenceSet,
    since: ModSeq,
    selecting: Outcome,
) -> Next {
    let attributes = vec![FetchAttribute::Flags];
    let what =
        Fetch { uid: true, set, attributes, changed_since: Some(since), vanished: true, partial: None };
    begin(core, Purpose::Command(tag), what, Some(selecting))
}

fn begin(core: &mut Core, purpose: Purpose, what: Fetch, selecting: Option<Outcome>) -> Next {
    let Some(view) = &core.view else { return purpose.end(core, Outcome::bad("No mailbox selected"), true) };
    if what.vanished && !core.enabled.qresync {
        return purpose.end(core, Outcome::bad("QRESYNC is not enabled"), true);
    }
    let Ok(rest) = view.resolve(&what.set, what.uid) else {
        return purpose.end(core, Outcome::bad("Invalid message sequence number"), true);
    };
    let rest = what.partial.map(|range| range.of(&rest)).unwrap_or(rest);
    let mailbox = view.id;
    let mut attributes = what.attributes;
    if what.changed_since.is_some() && !attributes.contains(&FetchAttribute::ModSeq) {
        attributes.push(FetchAttribute::ModSeq);
    }
    let plan = Plan {
        by_uid: what.uid,
        items: FetchItems {
            structure: attributes.iter().any(source::needs_structure),
            body: attributes.iter().any(source::needs_body),
            preview: attributes.iter().any(|one| matches!(one, FetchAttribute::Preview { .. })),
            changed_since: what.changed_since,
            outline: !attributes.iter().any(source::needs_header),
            readable: attributes.iter().any(FetchAttribute::marks_seen),
        },
        is_flags_only: attributes
            .iter()
            .all(|one| matches!(one, FetchAttribute::Flags | FetchAttribute::Uid | FetchAttribute::ModSeq)),
        marks_seen: view.rights().has(Rights::SEEN) && attributes.iter().any(FetchAttribute::marks_seen),
        share: view.share,
        global: if core.enabled.rev2 { Global::Message } else { Global::Opaque },
        budget_bytes: core.config.fetch_budget_bytes.max(1),
        decode_bytes_max: core.config.decode_bytes_max,
        attributes,
    };
    if plan.attributes.contains(&FetchAttribute::ModSeq) {
        core.enable_condstore();
    }
    let mut fetching = Box::new(Fetching {
        purpose,
        plan,
        rest,
        ready: VecDeque::new(),
        unfinished: None,
        stream: VecDeque::new(),
        outstanding: Outstanding::Nothing,
        missing: false,
        undecodable: false,
        damaged: UidSet::new(),
        is_damage_temporary: false,
        is_isolating: false,
        selecting,
    });
    let Some(since) = what.changed_since.filter(|_| what.vanished) else { return fetching.resume(core) };
    // Here `*` also covers the expunged UIDs above the last message (RFC 7162 §3.2.6).
    let named = what.set.resolve(u32::MAX).unwrap_or_default();
    let runs = named.ranges().iter().filter_map(|(from, to)| Some((Uid::new(*from)?, Uid::new(*to)?)));
    fetching.outstanding = Outstanding::Resync(UidSet::from_runs(runs));
    let among = Arc::new(std::mem::take(&mut fetching.rest));
    Next::Request(Request::Resync { mailbox, among, since }, Pending::Fetch(fetching))
}

impl Fetching {
    pub(super) fn mid_response(&self) -> bool {
        self.unfinished.is_some() || !self.stream.is_empty()
    }

    /// The estimated cost of [`Fetching::resume`].
    pub(super) fn cost_of_resuming(&self) -> usize {
        if let Some((_, items)) = self.unfinished.as_deref() {
            return items.cost(&self.plan);
        }
        if !self.stream.is_empty() {
            return 0;
        }
        let mut total = 0;
        for ready in &self.ready {
            if total > 0 && total + ready.cost > GROUP_COST {
                break;
            }
            total += ready.cost;
        }
        total
    }

    /// The part of the cost of [`Fetching::on_response`] that depends on the items.
    pub(super) fn cost_of_response(&self, response: &Response) -> usize {
        // Estimating an item, or printing one of the few that flags supply, is cheaper than others.
        let items = self.plan.attributes.len() * estimate::ITEM / 4;
        match (&self.outstanding, response) {
            (Outstanding::Parts(group), _) => group.iter().map(|(ready, _)| ready.cost).sum(),
            (Outstanding::Seen(messages), _) => messages.len() * (cost::MESSAGE + items),
            (_, Response::Fetched { messages, .. }) => messages.len() * (cost::MESSAGE + items),
            (_, Response::Flags { messages, .. }) => messages.len() * items,
            _ => 0,
        }
    }

    /// Sends what is available, and then requests more or completes.
    pub(super) fn resume(mut self: Box<Self>, core: &mut Core) -> Next {
        if let Some(unfinished) = self.unfinished.take() {
            let (line, items) = *unfinished;
            let rest = render::print_items(FetchWriter::resume(&mut core.encoder, line), &self.plan, items);
            self.keep(rest);
            return Next::Drain(Pending::Fetch(self));
        }
        while let Some(piece) = self.stream.pop_front() {
            match piece {
                Piece::Ready(bytes) => core.send(bytes),
                Piece::Raw { blob, range, literal8 } => return self.request_stream(blob, range, literal8),
            }
            // The next messages are another piece of work.
            if self.stream.is_empty() {
                return Next::Drain(Pending::Fetch(self));
            }
        }
        if !self.ready.is_empty() {
            return self.request_parts(core);
        }
        let batch = if self.is_isolating {
            1
        } else if self.plan.is_flags_only {
            core.config.changes_batch
        } else {
            core.config.fetch_batch_messages
        };
        let requested = self.rest.split_off_first(batch.max(1));
        let Some(view) = core.view.as_ref().filter(|_| !requested.is_empty()) else {
            return self.complete(core);
        };
        if self.plan.is_flags_only {
            self.outstanding = Outstanding::Flags(requested.len());
            return Next::Request(Request::Flags { mailbox: view.id, uids: requested }, Pending::Fetch(self));
        }
        let request = Request::Fetch {
            mailbox: view.id,
            uids: requested.clone(),
            items: self.plan.items,
            budget_bytes: self.plan.budget_bytes,
        };
        self.outstanding = Outstanding::Messages(requested);
        Next::Request(request, Pending::Fetch(self))
    }

    pub(super) fn on_response(mut self: Box<Self>, core: &mut Core, response: Response) -> Next {
        let is_unavailable = matches!(response, Response::Failed(Failure::MessageUnavailable));
        let is_unreadable = is_unavailable || matches!(response, Response::Failed(Failure::Damaged));
        self.is_damage_temporary |= is_unavailable;
        match (std::mem::replace(&mut self.outstanding, Outstanding::Nothing), response) {
            (Outstanding::Resync(named), Response::Resynced { vanished, changed, modseq }) => {
                if let Some(view) = &mut core.view {
                    view.note(modseq);
                    // A message that still has a sequence number is reported without EARLIER.
                    let earlier = vanished.intersection(&named).difference(view.uids());
                    core.encoder.vanished(true, &uid_numbers(&earlier));
                }
                self.rest = changed;
                self.resume(core)
            }
            (Outstanding::Messages(requested), Response::Fetched { messages, through, modseq }) => {
                let unhandled = requested.after(through);
                if unhandled.len() == requested.len() {
                    return self.fail(core, &Response::Done);
                }
                if let Some(view) = &mut core.view {
                    view.note(modseq);
                }
                let found = u32::try_from(messages.len()).unwrap_or(u32::MAX);
                let handled = requested.len() - unhandled.len();
                self.missing |= self.plan.items.changed_since.is_none() && found < handled;
                self.rest = unhandled.union(&self.rest);
                self.mark_seen(core, messages)
            }
            (Outstanding::Flags(requested), Response::Flags { messages, modseq }) => {
                if let Some(view) = &mut core.view {
                    view.note(modseq);
                }
                self.missing |=
                    self.plan.items.changed_since.is_none() && messages.len() < requested as usize;
                render::flag_responses(core, &self.plan, &messages);
                Next::Drain(Pending::Fetch(self))
            }
            (Outstanding::Seen(messages), response) => self.marked(core, messages, response),
            (Outstanding::Parts(messages), Response::Read(parts)) => self.send_parts(core, messages, parts),
            (Outstanding::Stream { literal8 }, Response::Read(parts)) => {
                for bytes in parts.into_iter().flatten() {
                    core.send(if literal8 { bytes } else { without_nul(bytes) });
                }
                Next::Drain(Pending::Fetch(self))
            }
            (Outstanding::Messages(requested), _) if is_unreadable => {
                if self.must_isolate(&requested) {
                    self.rest = requested.union(&self.rest);
                }
                self.resume(core)
            }
            (Outstanding::Parts(group), _) if is_unreadable => {
                if self.must_isolate(&group.iter().map(|(ready, _)| ready.message.uid).collect()) {
                    group.into_iter().rev().for_each(|(ready, _)| self.ready.push_front(ready));
                }
                Next::Drain(Pending::Fetch(self))
            }
            // The length of the literal was already sent, so the response cannot be completed.
            (Outstanding::Stream { .. }, _) => Next::Abort,
            (_, other) => self.fail(core, &other),
        }
    }

    /// Notes that one of `uids` is damaged, and returns whether they must be requested again.
    fn must_isolate(&mut self, uids: &UidSet) -> bool {
        self.is_isolating = uids.len() > 1;
        if !self.is_isolating {
            self.damaged = self.damaged.union(uids);
        }
        self.is_isolating
    }

    fn fail(self, core: &mut Core, response: &Response) -> Next {
        // A failed SELECT leaves no mailbox selected.
        if self.selecting.is_some() {
            core.view = None;
        }
        match self.purpose {
            Purpose::Command(tag) => refused(tag, response),
            Purpose::Event(then) => then.failed(core, response),
        }
    }

    fn mark_seen(mut self: Box<Self>, core: &mut Core, messages: Vec<Message>) -> Next {
        let unseen: UidSet = messages
            .iter()
            .filter(|message| self.plan.marks_seen && !message.flags.system.has(SystemFlags::SEEN))
            .map(|message| message.uid)
            .collect();
        let Some(view) = core.view.as_ref().filter(|_| !unseen.is_empty()) else {
            self.ready = messages.into_iter().map(|message| Ready::new(&self.plan, message, false)).collect();
            return Next::Drain(Pending::Fetch(self));
        };
        let request = Request::Store {
            mailbox: view.id,
            uids: unseen,
            how: StoreAction::Add,
            flags: Flags::system(SystemFlags::SEEN),
            unchanged_since: None,
            silent: false,
        };
        self.outstanding = Outstanding::Seen(messages);
        Next::Request(request, Pending::Fetch(self))
    }

    /// Merges the new flags into the batch. If `\Seen` could not be set, the messages are still
    /// sent.
    fn marked(mut self: Box<Self>, core: &mut Core, messages: Vec<Message>, response: Response) -> Next {
        let mut marked: HashMap<Uid, Changed> = HashMap::new();
        if let Response::Stored { messages: changed, own_modseq, modseq, .. } = response {
            if let Some(view) = &mut core.view {
                view.note_own(own_modseq, modseq);
            }
            marked = changed.into_iter().map(|one| (one.uid, one)).collect();
        }
        let ready = messages.into_iter().map(|mut message| {
            let now = marked.remove(&message.uid);
            let newly_seen = now.is_some();
            if let Some(Changed { flags, modseq, .. }) = now {
                message.flags = Arc::unwrap_or_clone(flags);
                message.modseq = modseq;
            }
            Ready::new(&self.plan, message, newly_seen)
        });
        self.ready = ready.collect();
        Next::Drain(Pending::Fetch(self))
    }

    /// Takes as many messages as fit the budget, and requests the ranges that are not in memory.
    fn request_parts(mut self: Box<Self>, core: &mut Core) -> Next {
        let mut group = Vec::new();
        let mut ranges = Vec::new();
        let mut bytes = 0;
        let mut group_cost = 0;
        while let Some(Ready { message, cost, .. }) = self.ready.front() {
            group_cost += cost;
            if !group.is_empty() && group_cost > GROUP_COST {
                break;
            }
            let needed = source::ranges_to_read(&self.plan, message);
            let read: u64 = needed.iter().map(|range| range.end - range.start).sum();
            let size = read.saturating_add(source::bytes_in_memory(message));
            let first = group.is_empty();
            if !first && (self.is_isolating || size.saturating_add(bytes) > self.plan.budget_bytes) {
                break;
            }
            bytes = size.saturating_add(bytes);
            ranges.extend(needed.iter().map(|range| (message.blob_key, range.clone())));
            group.extend(self.ready.pop_front().map(|ready| (ready, needed)));
        }
        if ranges.is_empty() {
            return self.send_parts(core, group, Vec::new());
        }
        self.outstanding = Outstanding::Parts(group);
        Next::Request(Request::Read { ranges }, Pending::Fetch(self))
    }

    fn send_parts(
        mut self: Box<Self>,
        core: &mut Core,
        group: Vec<(Ready, Vec<Range<u64>>)>,
        parts: Vec<Vec<Bytes>>,
    ) -> Next {
        let mut parts = parts.into_iter();
        let mut group = group.into_iter();
        for (ready, ranges) in group.by_ref() {
            let read = ranges.into_iter().zip(parts.by_ref()).collect();
            core.learn_keywords(&ready.message.flags.keywords);
            let rest = render::response(core, &self.plan, ready, read);
            self.keep(rest);
            if self.mid_response() {
                break;
            }
        }
        // An unfinished response goes first. The later messages are queued and read again.
        let left: Vec<Ready> = group.map(|(ready, _)| ready).collect();
        left.into_iter().rev().for_each(|ready| self.ready.push_front(ready));
        Next::Drain(Pending::Fetch(self))
    }

    /// Keeps what is left of the response that was printed last.
    fn keep(&mut self, rest: Rest) {
        self.undecodable |= rest.undecodable;
        self.unfinished = rest.unfinished;
        self.stream = rest.streamed;
    }

    /// Asks for the next bytes of the stream, no more than the budget.
    fn request_stream(mut self: Box<Self>, blob: BlobKey, range: Range<u64>, literal8: bool) -> Next {
        // Align reads to multiples of the budget, so that no stored chunk is read twice.
        let budget = self.plan.budget_bytes;
        let end = range.end.min((range.start / budget).saturating_add(1).saturating_mul(budget));
        if end < range.end {
            self.stream.push_front(Piece::Raw { blob, range: end..range.end, literal8 });
        }
        self.outstanding = Outstanding::Stream { literal8 };
        Next::Request(Request::Read { ranges: vec![(blob, range.start..end)] }, Pending::Fetch(self))
    }

    fn complete(self, core: &mut Core) -> Next {
        let outcome = if let Some(outcome) = self.selecting {
            outcome
        } else if !self.damaged.is_empty() {
            damage_outcome(self.damaged, self.is_damage_temporary)
        } else if self.undecodable {
            Outcome::no(
                Some(Code::UnknownCte),
                "Cannot decode a part: unknown Content-Transfer-Encoding or part too large",
            )
        } else if self.missing && !self.plan.by_uid {
            Outcome::no(Some(Code::ExpungeIssued), "Some of the requested messages no longer exist")
        } else {
            Outcome::ok("FETCH completed")
        };
        self.purpose.end(core, outcome, self.plan.by_uid)
    }
}
