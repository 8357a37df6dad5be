//! SELECT and EXAMINE (RFC 9051 §6.3.2, §6.3.3; RFC 3501 §6.3.1; RFC 7162 §3.1.8, §3.2.5).

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Request, Response, Selected};
use super::super::view::View;
use super::{Pending, fetch, list};
use crate::codec::command::{Mailbox, QResync, Select, Tag};
use crate::codec::response::{Code, Condition, ListEntry};
use crate::codec::sequence::SequenceSet;
use estafette_types::ModSeq;

/// A pending SELECT or EXAMINE.
#[derive(Debug)]
pub(crate) struct Selecting {
    tag: Tag,
    given: Mailbox,
    read_only: bool,
    qresync: Option<Box<QResync>>,
}

pub(super) fn start(core: &mut Core, tag: Tag, what: Select, read_only: bool) -> Next {
    if what.qresync.is_some() && !core.enabled.qresync {
        return Outcome::bad("QRESYNC is not enabled").of(tag);
    }
    // The previous mailbox is closed even if the command fails.
    if core.view.take().is_some() {
        core.encoder.untagged(Condition::Ok, Some(&Code::Closed), "Previous mailbox closed");
    }
    if what.condstore {
        core.enable_condstore();
    }
    let given = what.mailbox;
    // IMAP4rev2 has no `\Recent`, so its sessions leave the flag to IMAP4rev1 clients.
    let claim_recent = !read_only && !core.enabled.rev2;
    let request = Request::Select { name: given.normalized(), read_only, claim_recent };
    Next::Request(
        request,
        Pending::Select(Selecting { tag, given, read_only, qresync: what.qresync.map(Box::new) }),
    )
}

impl Selecting {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let selected = match response {
            Response::Selected(selected) => selected,
            other => return refused(self.tag, &other),
        };
        let view = View::new(&selected, self.read_only);
        let code = if view.read_only { Code::ReadOnly } else { Code::ReadWrite };
        core.view = Some(view);
        core.send_flags();
        send(core, &selected, self.given);
        let text = if self.read_only { "EXAMINE completed" } else { "SELECT completed" };
        let outcome = Outcome::ok(text).with(code);
        // With another UIDVALIDITY, the client's cache is void. Its message sequence match data is
        // ignored, which can only make the VANISHED response longer (RFC 7162 §3.2.5.2).
        match self.qresync.filter(|known| known.uid_validity == selected.uid_validity) {
            Some(known) if known.mod_seq < selected.highest_modseq => {
                let set = known.known_uids.unwrap_or_else(SequenceSet::all);
                fetch::start_resync(core, self.tag, set, known.mod_seq, outcome)
            }
            _ => outcome.of(self.tag),
        }
    }
}

fn send(core: &mut Core, selected: &Selected, given: Mailbox) {
    let rev2 = core.enabled.rev2;
    // UNSEEN is a sequence number, which UIDONLY forbids (RFC 9586 §3).
    let first_unseen = selected.first_unseen.filter(|_| !core.enabled.uid_only);
    let encoder = &mut core.encoder;
    encoder.exists(selected.uids.len());
    if !rev2 {
        encoder.recent(selected.recent.len());
        if let Some(number) = first_unseen.and_then(|uid| selected.uids.sequence_of(uid)) {
            encoder.untagged(Condition::Ok, Some(&Code::Unseen(number)), "First unseen message");
        }
    }
    // A mailbox in which nothing has happened yet: the value must not be 0 (RFC 7162 §3.1.2.1).
    let modseq = selected.highest_modseq.max(ModSeq(1));
    let codes = [
        (Code::UidValidity(selected.uid_validity), "UIDs valid"),
        (Code::UidNext(selected.uid_next), "Predicted next UID"),
        (Code::HighestModSeq(modseq), "Highest modification sequence"),
        (Code::MailboxId(list::mailbox_id(selected.id, selected.share)), "Mailbox identifier"),
    ];
    let is_offered = |code: &Code| match code {
        Code::HighestModSeq(_) => !core.config.withdrawn.has("CONDSTORE"),
        Code::MailboxId(_) => !core.config.withdrawn.has("OBJECTID"),
        _ => true,
    };
    for (code, text) in codes.iter().filter(|(code, _)| is_offered(code)) {
        encoder.untagged(Condition::Ok, Some(code), text);
    }
    if rev2 {
        let attributes = Vec::new();
        let mailbox = selected.name.clone();
        let old_name = (given != selected.name).then_some(given);
        let child_info = false;
        encoder.list(&ListEntry { attributes, mailbox, child_info, old_name });
    }
}
