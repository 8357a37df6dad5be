//! Spools large literals, and appends several or composed messages (RFC 3502, RFC 4469, RFC 8508).

use super::convert::{self, existing_name};
use bytes::Bytes;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::codec::url::MessageUrl;
use estafette_imap::session::request::{Failure, NewMessage, NewPart};
use estafette_imap::session::{Excerpt, Response};
use estafette_machine::SpoolHandle;
use estafette_mailstore::{
    AccountSession, AppendBatch, Detail, Error, Fragment, LineEndings, MailStore, Spool,
};
use estafette_raft::NewBlob;
use estafette_types::{MailboxId, Uid, UidSet};

/// The largest header from which a URL can select fields.
pub(super) const HEADER_MAX_BYTES: u64 = 256 * 1024;

/// The content of a [`SpoolHandle`].
enum Spooled {
    /// The beginning of a literal, and the number of bytes that are still to come.
    Open(Box<Spool>, u64),
    /// A whole literal, which needs no buffer any more.
    Complete(NewBlob),
}

fn opened(spool_handle: Option<SpoolHandle>) -> Result<Option<Spooled>, Error> {
    spool_handle
        .map(|handle| handle.open::<Spooled>().map(|spooled| *spooled).ok_or(Error::Unexpected))
        .transpose()
}

pub(super) fn line_endings(binary: bool) -> LineEndings {
    if binary { LineEndings::Keep } else { LineEndings::Crlf }
}

/// Spools the next pieces of a literal of `size` bytes.
pub(super) async fn spool(
    session: &AccountSession,
    spool_handle: Option<SpoolHandle>,
    size: u64,
    pieces: Vec<Bytes>,
    binary: bool,
) -> Result<Response, Error> {
    let (spool, left) = match opened(spool_handle)? {
        None => (None, size),
        Some(Spooled::Open(spool, left)) => (Some(*spool), left),
        Some(Spooled::Complete(_)) => return Err(Error::Unexpected),
    };
    let left = left.saturating_sub(pieces.iter().map(|piece| piece.len() as u64).sum());
    let spool = session.spool(spool, size, pieces, line_endings(binary)).await?;
    Ok(Response::Spooled(SpoolHandle::new(match left {
        0 => Spooled::Complete(session.finish_spool(spool, Vec::new()).await?),
        _ => Spooled::Open(Box::new(spool), left),
    })))
}

/// The spool of a command's first literal, whose end is never spooled.
pub(super) fn open_spool(spool_handle: Option<SpoolHandle>) -> Result<Option<Spool>, Error> {
    match opened(spool_handle)? {
        None => Ok(None),
        Some(Spooled::Open(spool, _)) => Ok(Some(*spool)),
        Some(Spooled::Complete(_)) => Err(Error::Unexpected),
    }
}

/// An empty spool for a literal of `size` bytes, which is not checked against the account's quota.
pub(super) fn unmetered_spool(mail: &MailStore, size: u64, binary: bool) -> Result<SpoolHandle, Error> {
    let spool = Spool::new(mail.store())?.with_line_endings(line_endings(binary));
    Ok(SpoolHandle::new(Spooled::Open(Box::new(spool), size)))
}

/// The content of a literal, which is `body` after its spooled beginning.
pub(super) async fn text(
    session: &AccountSession,
    spool_handle: Option<SpoolHandle>,
    body: Vec<Bytes>,
) -> Result<Fragment, Error> {
    Ok(match opened(spool_handle)? {
        None => Fragment::Pieces(body),
        Some(Spooled::Open(spool, _)) => Fragment::Spooled(session.finish_spool(*spool, body).await?),
        Some(Spooled::Complete(blob)) => Fragment::Spooled(blob),
    })
}

/// Appends all messages or none.
pub(super) async fn append_all(
    session: &mut AccountSession,
    name: &Mailbox,
    messages: Vec<NewMessage>,
    replaces: Option<(MailboxId, Uid)>,
    limit_bytes: u64,
) -> Result<Response, Error> {
    let name = existing_name(name)?;
    // A missing target is reported before a bad URL. This is also the read barrier for the URLs.
    session.status(name.clone(), Detail::Counts).await?;
    let mut batch = AppendBatch::default();
    let mut total_bytes = 0_u64;
    for NewMessage { flags, date, parts, binary } in messages {
        let mut fragments = Vec::new();
        let before = total_bytes;
        for part in parts {
            let fragment = match part {
                NewPart::Text { spool_handle, body, .. } => text(session, spool_handle, body).await?,
                NewPart::Url { text, url } => match resolve(session, &url).await? {
                    Some(fragment) => fragment,
                    None => return Ok(Response::BadUrl(text)),
                },
            };
            total_bytes = total_bytes.saturating_add(fragment.bytes());
            if total_bytes > limit_bytes {
                return Ok(Response::Failed(Failure::TooBig));
            }
            fragments.push(fragment);
        }
        if total_bytes == before {
            return Ok(Response::Failed(Failure::EmptyMessage));
        }
        let (flags, _) = convert::flags(&flags);
        let date_ms = date.map(convert::date_ms);
        session.stage_fragments(&mut batch, flags, date_ms, fragments, line_endings(binary)).await?;
    }
    let (uid_validity, uids) = match replaces {
        None => session.append_all(&name, batch).await?,
        Some((mailbox, uid)) => {
            let replaced = session.replace(mailbox, uid, &name, batch).await?;
            (replaced.uid_validity, UidSet::one(replaced.uid))
        }
    };
    Ok(Response::AppendedAll { uid_validity, uids })
}

/// The content that a URL names; `None` if there is none.
async fn resolve(session: &mut AccountSession, url: &MessageUrl) -> Result<Option<Fragment>, Error> {
    let Ok(name) = existing_name(&url.mailbox) else { return Ok(None) };
    let found = match session.find_message(name.clone(), url.uid_validity, url.uid).await {
        Ok(found) => found,
        Err(error) => {
            session.recover(error).await?;
            session.find_message(name, url.uid_validity, url.uid).await?
        }
    };
    let Some((hash, structure)) = found else { return Ok(None) };
    Ok(match Excerpt::of(url, &structure) {
        Some(Excerpt::Range(range)) => Some(Fragment::Stored(hash, range)),
        Some(Excerpt::Fields(range, filter)) if range.end - range.start <= HEADER_MAX_BYTES => {
            let header = session.read_stored(hash, range).await?.concat();
            // One command can name thousands of such sections.
            let fields = session.compute(true, move || Ok(filter.apply(&header))).await?;
            Some(Fragment::Pieces(vec![fields]))
        }
        _ => None,
    })
}
