//! Applies the replies to invitations that arrive by mail.
//!
//! A reply counts only if its From address is authenticated and is that of the attendee, and if the
//! filter has found nothing against it. It is applied after the delivery and is not retried; the message
//! itself stays in the mailbox in any case.

use crate::context::{Context, OrFail};
use crate::http::Answer;
use crate::proxy::Job;
use crate::target::Home;
use crate::{Dav, User, digest, objects};
use estafette_dav::Error;
use estafette_dav::itip::{Actor, Reply};
use estafette_mailbox::DOCUMENT_MAX_BYTES;
use estafette_mime::{Structure, decode_text, field_values};
use estafette_smtp_server::DeliveryObserver;
use estafette_storage::NewBlob;
use estafette_types::AccountId;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;

/// The usual spellings of the media type, by which nearly all mail is passed over without parsing.
const MARKS: [&[u8]; 3] = [b"ext/calendar", b"EXT/CALENDAR", b"ext/Calendar"];
const MARK_BYTES: usize = 12;
/// The most accounts in which one message is applied.
const ACCOUNTS_MAX: usize = 100;

fn may_have_calendar(pieces: &[bytes::Bytes]) -> bool {
    let has_mark = |text: &[u8]| MARKS.iter().any(|mark| memchr::memmem::find(text, mark).is_some());
    let mut seam = Vec::new();
    pieces.iter().any(|piece| {
        seam.extend(piece.iter().take(MARK_BYTES));
        let is_found = has_mark(&seam) || has_mark(piece);
        if let Some(tail) = piece.last_chunk::<MARK_BYTES>() {
            seam = tail.to_vec();
        }
        is_found
    })
}

/// The only From address of a message, and its reply. Attached messages are not searched.
fn find_reply(message: &[u8]) -> Option<(String, String)> {
    let structure = Structure::of([message]);
    let slice = |range: std::ops::Range<u64>| {
        message.get(usize::try_from(range.start).ok()?..usize::try_from(range.end).ok()?)
    };
    let mut authors = BTreeSet::new();
    for value in field_values(slice(structure.root()?.part().header_range())?, "From") {
        authors.extend(estafette_message::originators(value)?.iter().map(|address| address.to_lowercase()));
    }
    let author = authors.pop_first().filter(|_| authors.is_empty())?;
    let mut open = vec![structure.root()?];
    while let Some(next) = open.pop() {
        let part = next.part();
        if part.media_type.eq_ignore_ascii_case(b"multipart") {
            open.extend(next.children());
        } else if part.media_type.eq_ignore_ascii_case(b"text")
            && part.subtype.eq_ignore_ascii_case(b"calendar")
        {
            let text = decode_text(part, [slice(part.body_range())?], DOCUMENT_MAX_BYTES).text;
            if Reply::parse(&text).is_some() {
                return Some((author, text));
            }
        }
    }
    None
}

impl DeliveryObserver for Dav {
    fn delivered(self: Arc<Self>, message: &NewBlob, author: Option<&str>, accounts: &[AccountId]) {
        if accounts.is_empty() || message.len() > DOCUMENT_MAX_BYTES as u64 {
            return;
        }
        let Some(pieces) = message.read(0..message.len()).ok().filter(|pieces| may_have_calendar(pieces))
        else {
            return;
        };
        let claimant = accounts.first().map(|first| self.mail.peers().claimant(*first));
        let Some(Ok(permit)) = claimant.map(|claimant| self.replies.try_acquire(claimant, 1)) else {
            return tracing::warn!("too many calendar messages at once; one is not searched for a reply");
        };
        let accounts: BTreeSet<_> = accounts.iter().copied().take(ACCOUNTS_MAX).collect();
        let authenticated = author.map(str::to_owned);
        self.runtime.clone().spawn(async move {
            let found = permit.run(move || find_reply(&pieces.concat())).await.ok().flatten();
            let is_authentic =
                |(author, _): &(String, String)| authenticated.as_ref().is_none_or(|known| known == author);
            let Some((author, text)) = found.filter(is_authentic) else { return };
            for account in accounts {
                let user = User { account, client: Ipv4Addr::UNSPECIFIED.into(), is_read_only: false };
                let job = Job::Reply { author: author.clone(), text: text.clone() };
                let status = Box::pin(self.run(user, job, None)).await.status;
                if status >= 400 {
                    tracing::warn!(%account, status, "cannot apply the reply to an invitation");
                }
            }
        });
    }
}

/// Records a reply in every calendar of the account that has its event.
pub(crate) fn apply(context: &mut Context, author: &str, text: &str) -> Result<Answer, Error> {
    let reply = Reply::parse(text).ok_or_else(|| Error::http(400, "the reply is invalid"))?;
    let key = digest(reply.uid().as_bytes());
    for collection in context.collections(Home::Calendars)? {
        if let Some(name) = context.view.document_with_key(&collection.key, &key).or_fail()? {
            objects::rewrite(context, &collection.name, &name, |context, stored| {
                reply.apply(
                    author,
                    stored,
                    Actor { is_own: &|address| context.is_own(address), now: crate::now() },
                )
            })?;
        }
    }
    Ok(Answer::empty(204))
}
