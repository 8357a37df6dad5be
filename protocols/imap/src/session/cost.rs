//! Estimates the time of a piece of work before it is done, because a session has no clock.
//!
//! A cost is roughly a number of nanoseconds on a current processor. It need only have the right
//! order of magnitude, but it must grow with everything that a client can make large.

use super::core::Core;
use super::flags::Flags;
use super::order::Arranged;
use super::request::{Changed, MailboxInfo, Response};
use estafette_types::UidSet;

/// The most work of one step on the session's thread. A larger piece goes to a worker.
pub(crate) const STEP: usize = 250_000;
/// The work of one step on a worker, as far as it can be divided.
pub(crate) const LONG_STEP: usize = 4_000_000;

/// Any piece of work, such as a small command.
const PIECE: usize = 4_000;
/// Parsing a byte of a command, or working with what was made of it.
const COMMAND_BYTE: usize = 40;
/// Compressing a byte of output.
pub(crate) const DEFLATED_BYTE: usize = 10;
/// Inflating and framing a byte of input.
pub(crate) const INFLATED_BYTE: usize = 4;
/// Passing over a run of UIDs in an operation on sets.
const RUN: usize = 4;
/// Converting a run to sequence numbers, and printing it.
const PRINTED_RUN: usize = 100;
/// Printing a number of a search result.
const NUMBER: usize = 20;
/// Handling a message of a batch, without its keywords and content.
pub(crate) const MESSAGE: usize = 80;
/// Looking up and printing a keyword.
const KEYWORD: usize = 200;
/// Handling a name: of a mailbox, an annotation, a user or a header field.
pub(crate) const NAME: usize = 500;
/// Encoding a byte of a name or of an annotation.
pub(crate) const TEXT_BYTE: usize = 20;
/// This many bytes of content are passed on for one unit. They are only scanned for NUL.
pub(crate) const RAW_BYTES: usize = 16;

/// Converts a size to a factor of a cost. The limit keeps sums and products from overflowing.
pub(crate) fn factor(size: u64) -> usize {
    u32::try_from(size).unwrap_or(u32::MAX) as usize
}

pub(crate) fn of_command(bytes: u64) -> usize {
    factor(bytes) * COMMAND_BYTE
}

/// What every piece of work may cost in the session's present state.
pub(crate) fn of_state(core: &Core) -> usize {
    let runs = core.view.as_ref().map_or(0, |view| view.runs());
    let fields = core.notify.as_ref().map_or(0, |notify| notify.field_names());
    PIECE + runs * RUN + fields * COMMAND_BYTE
}

pub(crate) fn of_flags(flags: &Flags) -> usize {
    flags.keywords.len() * KEYWORD
}

/// The cost of taking a response in, and of printing it if that is done at once.
pub(crate) fn of_response(response: &Response) -> usize {
    match response {
        Response::Mailboxes(mailboxes) => of_mailboxes(mailboxes),
        Response::Events(changes) => {
            let names = changes.names.iter().map(|change| of_mailbox_name(change.name.as_str()));
            let entries = changes.metadata.values().flatten().map(|name| NAME + name.len() * TEXT_BYTE);
            of_mailboxes(&changes.mailboxes) + names.chain(entries).sum::<usize>()
        }
        Response::Selected(selected) => (selected.uids.runs().len() + selected.recent.runs().len()) * RUN,
        Response::Metadata(entries) => {
            entries.iter().map(|(name, value)| NAME + (name.len() + value.len()) * TEXT_BYTE).sum()
        }
        Response::Acl(entries) => entries.len() * NAME,
        Response::Found { uids, .. } => of_printed(uids) + uids.len() as usize * NUMBER,
        Response::Arranged { messages: Arranged::Sorted(uids), .. } => uids.len() * NUMBER,
        Response::Arranged { messages: Arranged::Threads(items), .. } => items.len() * NUMBER,
        Response::Resynced { vanished, changed, .. } => of_printed(vanished) + of_printed(changed),
        Response::Copied { source, target, .. } => of_printed(source) + of_printed(target),
        Response::Expunged { uids, .. } => of_printed(uids),
        Response::Flags { messages, .. } => of_changed(messages),
        Response::Stored { messages, modified, .. } => of_changed(messages) + of_printed(modified),
        Response::Changed(changes) => {
            of_changed(&changes.changed) + of_printed(&changes.vanished) + of_printed(&changes.arrived)
        }
        Response::Read(parts) => parts.iter().flatten().map(|piece| piece.len() / RAW_BYTES).sum(),
        _ => 0,
    }
}

fn of_printed(uids: &UidSet) -> usize {
    uids.runs().len() * PRINTED_RUN
}

fn of_changed(messages: &[Changed]) -> usize {
    messages.iter().map(|message| MESSAGE + of_flags(&message.flags)).sum()
}

fn of_mailboxes(mailboxes: &[MailboxInfo]) -> usize {
    mailboxes.iter().map(|info| of_mailbox_name(info.name.as_str())).sum()
}

/// The square stands for the ancestors of a deep name, each of which is looked up.
fn of_mailbox_name(name: &str) -> usize {
    NAME + name.len() * TEXT_BYTE + name.len() * name.len() / 8
}
