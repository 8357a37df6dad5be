//! Maps each request of a logged-in IMAP session to the mail store, and its result to a response.

use super::convert::{self, existing_name, new_name};
use super::search::ImapQuery;
use super::{append, notify, order, preview};
use estafette_imap::codec::command::StoreAction;
use estafette_imap::session::request::{Changed, Changes, FetchItems, ModSeqScope, Quota};
use estafette_imap::session::{Criterion, Request, Response};
use estafette_mailbox::{KeywordSet, Refusal};
use estafette_mailstore::{
    AccountSession, Copied, CopyOptions, Detail, Error, FetchOptions, Fetched, FlagList, Matches, Stored,
};
use estafette_storage::BlobHash;
use estafette_types::{MailboxId, ModSeq, UidSet};
use std::sync::Arc;

/// The most mailbox names that are converted and sorted on the session's thread.
pub(super) const INLINE_NAMES_MAX: usize = 256;
/// The most keywords of messages that are converted there.
const INLINE_KEYWORDS_MAX: usize = 4096;

/// Executes a request about mailboxes (RFC 9051 §6.3), or passes it on as one about messages.
pub(super) async fn execute(session: &mut AccountSession, request: Request) -> Result<Response, Error> {
    session.follow().await?;
    Ok(match request {
        Request::Mailboxes { counts, deleted_bytes } => {
            let folders = session.list(if counts { detail(deleted_bytes) } else { Detail::Names }).await?;
            let heavy = folders.len() > INLINE_NAMES_MAX;
            let convert = move || {
                let mut list: Vec<_> = folders.into_iter().filter_map(convert::folder).collect();
                list.sort_by(|one, other| one.name.cmp(&other.name));
                Ok(Response::Mailboxes(list))
            };
            session.compute(heavy, convert).await?
        }
        Request::Create { name, special_use } => {
            let special_use = convert::requested_use(&special_use)?;
            Response::Created(session.create(new_name(&name)?, special_use).await?)
        }
        Request::Delete { name } => session.delete(existing_name(&name)?).await.map(|()| Response::Done)?,
        Request::Rename { from, to } => {
            session.rename(existing_name(&from)?, new_name(&to)?).await.map(|()| Response::Done)?
        }
        Request::Subscribe { name, subscribed } => {
            session.subscribe(new_name(&name)?, subscribed).await.map(|()| Response::Done)?
        }
        Request::Status { name, deleted_bytes } => {
            let (id, counts) = session.status(existing_name(&name)?, detail(deleted_bytes)).await?;
            Response::Status(id, convert::counts(&counts))
        }
        Request::Quota { of_mailbox } => {
            let name = of_mailbox.as_ref().map(existing_name).transpose()?;
            let estafette_mailstore::Quota { used_bytes, used_messages, limit_bytes, limit_messages } =
                session.quota(name.as_ref()).await?;
            // Clients show a gauge for any quota root, so an unlimited account has none while it is far
            // from its limit on messages.
            let limit_messages =
                limit_messages.filter(|limit| limit_bytes.is_some() || used_messages >= limit / 2);
            Response::Quota(Quota { used_bytes, limit_bytes, used_messages, limit_messages })
        }
        Request::Select { name, claim_recent, .. } => {
            // A failed SELECT closes the previous mailbox too (RFC 9051 §6.3.2).
            session.unselect();
            let name = existing_name(&name)?;
            let shown = convert::name(&name).ok_or(Refusal::NoMailbox)?;
            let selection = session.select(&name).await?;
            let recent = session.recent(selection.id, &selection.uids, claim_recent).await?;
            let mut selected = Box::new(convert::selected(shown, selection, recent));
            selected.read_only = session.is_read_only();
            Response::Selected(selected)
        }
        Request::Metadata { name } => {
            let name = name.as_ref().map(existing_name).transpose()?;
            Response::Metadata(session.annotations(name.as_ref()).await?)
        }
        Request::SetMetadata { name, entries } => {
            let name = name.as_ref().map(existing_name).transpose()?;
            session.set_annotations(name.as_ref(), entries).await.map(|()| Response::Done)?
        }
        Request::Spool { spool_handle, size, pieces, binary } => {
            append::spool(session, spool_handle, size, pieces, binary).await?
        }
        Request::Append { name, flags, date, spool_handle, body, binary } => {
            // Keywords that are too long for the store are dropped.
            let (flags, _) = convert::flags(&flags);
            let date_ms = date.map(convert::date_ms);
            let name = existing_name(&name)?;
            let spool = append::open_spool(spool_handle)?;
            let (uid_validity, uid) =
                session.append(&name, flags, date_ms, spool, body, append::line_endings(binary)).await?;
            Response::Appended { uid_validity, uid }
        }
        Request::AppendAll { name, messages, replaces, limit_bytes } => {
            Box::pin(append::append_all(session, &name, messages, replaces, limit_bytes)).await?
        }
        other => execute_unselected(session, other).await?,
    })
}

/// Executes a request of NOTIFY or ESEARCH, or passes it on as one about messages.
async fn execute_unselected(session: &mut AccountSession, request: Request) -> Result<Response, Error> {
    Ok(match request {
        Request::Watch => Response::Watching { position: session.watch_account().await? },
        Request::Unwatch => {
            session.unwatch_account();
            Response::Done
        }
        Request::Events { since, also, budget_bytes, linearizable } => {
            Box::pin(notify::events(session, since, also, budget_bytes, linearizable)).await?
        }
        Request::Peek { name } => {
            let selection = session.peek(existing_name(&name)?).await?;
            let recent = session.recent(selection.id, &selection.uids, false).await?;
            Response::Selected(Box::new(convert::selected(name, selection, recent)))
        }
        other => execute_selected(session, other).await?,
    })
}

/// Executes a request about messages of the selected mailbox (RFC 9051 §6.4).
async fn execute_selected(session: &mut AccountSession, request: Request) -> Result<Response, Error> {
    Ok(match request {
        Request::Fetch { mailbox, uids, items, budget_bytes } => {
            fetch(session, mailbox, uids, items, budget_bytes).await?
        }
        Request::Read { ranges } => {
            let ranges = ranges.into_iter().map(|(key, range)| (BlobHash(key.0), range)).collect();
            Response::Read(session.read_ranges(ranges).await?)
        }
        Request::Flags { mailbox, uids } => {
            let (messages, modseq) = read_flags(session, mailbox, uids).await?;
            Response::Flags { messages, modseq }
        }
        Request::Store { mailbox, uids, how, flags, unchanged_since, silent } => {
            let (flags, is_complete) = convert::flags(&flags);
            if !is_complete && how != StoreAction::Remove {
                return Err(Refusal::TooManyKeywords.into());
            }
            let Stored { modified, own_modseq, modseq } = session
                .store_flags(mailbox, &uids, convert::flag_change(how), &flags, unchanged_since)
                .await?;
            let (messages, modseq) = match silent {
                true => (Vec::new(), modseq),
                false => read_flags(session, mailbox, uids.difference(&modified)).await?,
            };
            Response::Stored { messages, modified, own_modseq, modseq }
        }
        Request::Copy { mailbox, uids, to, remove, require_all } => {
            let Copied { uid_validity, source, target, modseq, interrupted } = session
                .copy(mailbox, &uids, &existing_name(&to)?, CopyOptions { remove, require_all })
                .await?;
            Response::Copied { uid_validity, source, target, modseq, interrupted }
        }
        Request::Recent { mailbox, uids, claim } => {
            Response::Recent(session.recent(mailbox, &uids, claim).await?)
        }
        Request::Expunge { mailbox, uids } => {
            let expunged = session.expunge(mailbox, &uids).await?;
            Response::Expunged { uids: expunged.uids, modseq: expunged.modseq }
        }
        Request::Search { mailbox, among, criterion, modseq_scope } => {
            let with_modseqs = modseq_scope != ModSeqScope::None;
            found(session.search(mailbox, among, ImapQuery(*criterion), with_modseqs).await?, modseq_scope)
        }
        Request::Arrange { mailbox, among, criterion, order, with_modseq } => {
            Box::pin(order::arrange(session, mailbox, among, *criterion, order, with_modseq)).await?
        }
        Request::Resync { mailbox, among, since } => Box::pin(resync(session, mailbox, among, since)).await?,
        Request::Changes { mailbox, since, known, limit, linearizable } => {
            if linearizable {
                session.catch_up().await?;
            }
            let estafette_mailstore::Changes { changed, keywords, vanished, arrived, through, more } =
                session.changes(mailbox, since, known, limit).await?;
            let heavy = has_many_keywords(changed.iter().map(|message| message.keywords));
            let changed = session.compute(heavy, move || Ok(convert::changed(&keywords, &changed))).await?;
            Response::Changed(Changes { changed, vanished, arrived, through, more })
        }
        _ => return Err(Error::Unexpected),
    })
}

async fn read_flags(
    session: &mut AccountSession,
    mailbox: MailboxId,
    uids: UidSet,
) -> Result<(Vec<Changed>, ModSeq), Error> {
    let FlagList { messages, keywords, modseq } = session.flags(mailbox, uids).await?;
    let heavy = has_many_keywords(messages.iter().map(|message| message.keywords));
    session.compute(heavy, move || Ok((convert::changed(&keywords, &messages), modseq))).await
}

/// Whether converting the keywords of some messages takes too long for the session's thread.
fn has_many_keywords(sets: impl Iterator<Item = KeywordSet>) -> bool {
    sets.filter(|set| !set.is_empty()).flat_map(KeywordSet::ids).nth(INLINE_KEYWORDS_MAX).is_some()
}

async fn fetch(
    session: &mut AccountSession,
    mailbox: MailboxId,
    uids: UidSet,
    FetchItems { structure, body, preview, changed_since, outline, readable }: FetchItems,
    budget_bytes: u64,
) -> Result<Response, Error> {
    let options = FetchOptions {
        structure: structure || preview,
        outline,
        body,
        preview,
        readable,
        changed_since,
        budget_bytes,
    };
    let Fetched { messages, keywords, through, modseq } = session.fetch(mailbox, uids, options).await?;
    let heavy = has_many_keywords(messages.iter().map(|one| one.message.row.keywords));
    let convert = move || Ok(messages.into_iter().map(|one| convert::message(&keywords, one)).collect());
    let mut messages: Vec<_> = session.compute(heavy, convert).await?;
    if preview {
        Box::pin(preview::fill(session, &mut messages)).await?;
    }
    Ok(Response::Fetched { messages, through, modseq })
}

async fn resync(
    session: &AccountSession,
    mailbox: MailboxId,
    among: Arc<UidSet>,
    since: ModSeq,
) -> Result<Response, Error> {
    let vanished = session.vanished(mailbox, since).await?;
    let query = ImapQuery(Criterion::ModSeqFrom(ModSeq(since.0.saturating_add(1))));
    let matches = session.search(mailbox, among, query, false).await?;
    Ok(Response::Resynced { vanished, changed: matches.uids, modseq: matches.mailbox_modseq })
}

fn detail(deleted_bytes: bool) -> Detail {
    if deleted_bytes { Detail::DeletedBytes } else { Detail::Counts }
}

/// The MODSEQ of a search result covers only the messages that are reported (RFC 7162 §3.1.5).
fn found(matches: Matches, modseq_scope: ModSeqScope) -> Response {
    let found_modseq = match modseq_scope {
        ModSeqScope::None => None,
        ModSeqScope::All => matches.highest_modseq,
        ModSeqScope::Ends { first, last } => {
            matches.first_modseq.filter(|_| first).max(matches.last_modseq.filter(|_| last))
        }
    };
    Response::Found {
        uids: matches.uids,
        damaged: matches.damaged,
        found_modseq,
        modseq: matches.mailbox_modseq,
    }
}
