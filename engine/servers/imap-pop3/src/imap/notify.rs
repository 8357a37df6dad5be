//! NOTIFY (RFC 5465): reads the account's changes in the types of the IMAP session.

use super::commands::INLINE_NAMES_MAX;
use super::convert;
use estafette_imap::session::Response;
use estafette_imap::session::request::{AccountChanges, NameChange};
use estafette_mailstore::{AccountSession, Error, LogSummary};
use estafette_types::MailboxId;

pub(super) async fn events(
    session: &mut AccountSession,
    since: u64,
    also: Option<MailboxId>,
    budget_bytes: usize,
    linearizable: bool,
) -> Result<Response, Error> {
    if linearizable {
        session.read_barrier().await?;
    }
    let summary = session.summarize_log(since, also, budget_bytes).await?;
    let heavy = summary.folders.len() + summary.names.len() > INLINE_NAMES_MAX;
    session.compute(heavy, move || Ok(response(summary))).await
}

fn response(summary: LogSummary) -> Response {
    let LogSummary { through, folders, same_messages, names, annotations } = summary;
    let names = names.into_iter().filter_map(|(name, history)| {
        Some(NameChange {
            name: convert::name(&name)?,
            before: history.before.map(|row| row.mailbox.unwrap_or(convert::PLACEHOLDER)),
            mailbox_changed: history.row_changed,
            subscription_changed: history.subscription_changed,
        })
    });
    Response::Events(Box::new(AccountChanges {
        through,
        mailboxes: folders.into_iter().filter_map(convert::folder).collect(),
        same_messages,
        names: names.collect(),
        metadata: annotations,
    }))
}
