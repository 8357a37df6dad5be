//! Maps each request of a logged-in IMAP session to the mail store, and its result to a response.

use super::convert::{self, existing_name, new_name};
use super::search::ImapQuery;
use estafette_imap::codec::command::StoreAction;
use estafette_imap::session::ask::{Changes, ModSeqOf, Quota};
use estafette_imap::session::{Answer, Ask};
use estafette_machine::Deposit;
use estafette_mailbox::Refusal;
use estafette_mailstore::{
    AccountSession, Copied, Detail, Error, FetchOptions, Fetched, Matches, Spool, Stored,
};
use estafette_storage::BodyHash;

/// Executes a request about mailboxes (RFC 9051 §6.3), or passes it on as one about messages.
pub(super) async fn execute(session: &mut AccountSession, ask: Ask) -> Result<Answer, Error> {
    session.follow().await?;
    Ok(match ask {
        Ask::Mailboxes { counts, deleted_bytes } => {
            let folders = session.list(if counts { detail(deleted_bytes) } else { Detail::Names }).await?;
            let mut list: Vec<_> = folders.into_iter().filter_map(convert::folder).collect();
            list.sort_by(|one, other| one.name.cmp(&other.name));
            Answer::Mailboxes(list)
        }
        Ask::Create { name, special_use } => {
            let special_use = convert::wanted_use(&special_use)?;
            Answer::Created(session.create(new_name(&name)?, special_use).await?)
        }
        Ask::Delete { name } => session.delete(existing_name(&name)?).await.map(|()| Answer::Done)?,
        Ask::Rename { from, to } => {
            session.rename(existing_name(&from)?, new_name(&to)?).await.map(|()| Answer::Done)?
        }
        Ask::Subscribe { name, subscribed } => {
            session.subscribe(new_name(&name)?, subscribed).await.map(|()| Answer::Done)?
        }
        Ask::Status { name, deleted_bytes } => {
            let (id, counts) = session.status(existing_name(&name)?, detail(deleted_bytes)).await?;
            Answer::Status(id, convert::counts(&counts))
        }
        Ask::Quota { of_mailbox } => {
            let name = of_mailbox.as_ref().map(existing_name).transpose()?;
            let estafette_mailstore::Quota { used_bytes, used_messages, limit_bytes } =
                session.quota(name.as_ref()).await?;
            Answer::Quota(Quota { used_bytes, limit_bytes, used_messages, limit_messages: None })
        }
        Ask::Select { name, .. } => {
            // A failed SELECT closes the previous mailbox too (RFC 9051 §6.3.2).
            session.unselect();
            let name = existing_name(&name)?;
            let shown = convert::name(&name).ok_or(Refusal::NoMailbox)?;
            Answer::Selected(Box::new(convert::selected(shown, session.select(&name).await?)))
        }
        Ask::Part { deposit, size, pieces } => {
            Answer::Kept(Deposit::new(session.spool(spool(deposit)?, size, pieces).await?))
        }
        Ask::Append { name, flags, date, deposit, body } => {
            // Keywords that are too long for the store are dropped.
            let ((flags, _), date_ms) = (convert::flags(&flags), date.map(convert::date_ms));
            let (uid_validity, uid) =
                session.append(&existing_name(&name)?, flags, date_ms, spool(deposit)?, body).await?;
            Answer::Appended { uid_validity, uid }
        }
        other => execute_selected(session, other).await?,
    })
}

/// Executes a request about messages of the selected mailbox (RFC 9051 §6.4).
async fn execute_selected(session: &mut AccountSession, ask: Ask) -> Result<Answer, Error> {
    Ok(match ask {
        Ask::Fetch { mailbox, uids, want, budget_bytes } => {
            let (structure, body, changed_since) = (want.structure, want.body, want.changed_since);
            let options = FetchOptions { structure, body, changed_since, budget_bytes };
            let Fetched { messages, keywords, through, modseq } =
                session.fetch(mailbox, uids, options).await?;
            let messages = messages.into_iter().map(|one| convert::message(&keywords, one)).collect();
            Answer::Fetched { messages, through, modseq }
        }
        Ask::Read { ranges } => {
            let ranges = ranges.into_iter().map(|(key, range)| (BodyHash(key.0), range)).collect();
            Answer::Read(session.read_ranges(ranges).await?)
        }
        Ask::Store { mailbox, uids, how, flags, unchanged_since } => {
            let (flags, is_complete) = convert::flags(&flags);
            if !is_complete && how != StoreAction::Remove {
                return Err(Refusal::TooManyKeywords.into());
            }
            let Stored { messages, keywords, modified, own_modseq, modseq } = session
                .store_flags(mailbox, &uids, convert::flag_change(how), &flags, unchanged_since)
                .await?;
            Answer::Stored { messages: convert::changed(&keywords, &messages), modified, own_modseq, modseq }
        }
        Ask::Copy { mailbox, uids, to, remove } => {
            let Copied { uid_validity, source, target, modseq } =
                session.copy(mailbox, &uids, &existing_name(&to)?, remove).await?;
            Answer::Copied { uid_validity, source, target, modseq }
        }
        Ask::Expunge { mailbox, uids } => {
            let expunged = session.expunge(mailbox, &uids).await?;
            Answer::Expunged { uids: expunged.uids, modseq: expunged.modseq }
        }
        Ask::Search { mailbox, among, criterion, modseq_of } => {
            let with_modseqs = modseq_of != ModSeqOf::Nobody;
            found(session.search(mailbox, among, ImapQuery(*criterion), with_modseqs).await?, modseq_of)
        }
        Ask::Changes { mailbox, since, known, limit, fresh } => {
            if fresh {
                session.read_barrier().await?;
            }
            let estafette_mailstore::Changes { changed, keywords, vanished, arrived, through, more } =
                session.changes(mailbox, since, known, limit).await?;
            let changed = convert::changed(&keywords, &changed);
            Answer::Changed(Changes { changed, vanished, arrived, through, more })
        }
        _ => return Err(Error::Unexpected),
    })
}

fn detail(deleted_bytes: bool) -> Detail {
    if deleted_bytes { Detail::DeletedBytes } else { Detail::Counts }
}

/// The spool that the session holds for a large APPEND.
fn spool(deposit: Option<Deposit>) -> Result<Option<Spool>, Error> {
    deposit.map(|deposit| deposit.open::<Spool>().map(|spool| *spool).ok_or(Error::Unexpected)).transpose()
}

/// The MODSEQ of a search result covers only the messages that are reported (RFC 7162 §3.1.5).
fn found(matches: Matches, modseq_of: ModSeqOf) -> Answer {
    let found_modseq = match modseq_of {
        ModSeqOf::Nobody => None,
        ModSeqOf::All => matches.highest_modseq,
        ModSeqOf::Ends { first, last } => {
            matches.first_modseq.filter(|_| first).max(matches.last_modseq.filter(|_| last))
        }
    };
    Answer::Found { uids: matches.uids, found_modseq, modseq: matches.mailbox_modseq }
}
