//! Makes the summary that stays on the nodes when a message moves to the bucket.

use estafette_mailbox::cold::Summary;
use estafette_message::preview::{Preview, listed_view};
use estafette_mime::{HeaderExcerpt, Structure};
use std::ops::Range;

/// The header fields that mail clients ask for when they list, sort or thread a mailbox. Trace fields
/// and signatures are most of a header, and are left out. The list can change without a new format.
const LISTED_FIELDS: &[&str] = &[
    "Auto-Submitted",
    "Bcc",
    "Cc",
    "Chat-Version",
    "Content-Class",
    "Content-Description",
    "Content-Disposition",
    "Content-Transfer-Encoding",
    "Content-Type",
    "Date",
    "Disposition-Notification-To",
    "Followup-To",
    "From",
    "Importance",
    "In-Reply-To",
    "Lines",
    "List-Id",
    "List-Post",
    "List-Subscribe",
    "List-Unsubscribe",
    "Mail-Followup-To",
    "Mail-Reply-To",
    "Message-ID",
    "Newsgroups",
    "Precedence",
    "Priority",
    "References",
    "Reply-To",
    "Return-Path",
    "Sender",
    "Subject",
    "To",
    "X-Draft-Info",
    "X-K9mail-Identity",
    "X-Label",
    "X-MSMail-Priority",
    "X-Original-To",
    "X-Priority",
    "X-TUID",
    "X-Uniform-Type-Identifier",
    "X-Universally-Unique-Identifier",
];

pub(crate) fn of(message: &[u8]) -> Summary {
    let part = |range: Range<u64>| {
        let [start, end] = [range.start, range.end].map(|at| usize::try_from(at).unwrap_or(usize::MAX));
        message.get(start..end).unwrap_or_default()
    };
    let outline = Structure::of([message]);
    let header =
        HeaderExcerpt::of(part(outline.root().map_or(0..0, |root| root.header_range())), LISTED_FIELDS);
    let Ok(preview) = Preview::of(&outline, |range| Ok::<_, !>(part(range)));
    let Ok(view) = listed_view(&outline, || Ok::<_, !>(message));
    Summary { outline, unwrapped: view.map(|view| view.structure), header, preview: preview.text }
}
