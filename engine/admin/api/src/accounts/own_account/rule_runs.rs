//! Runs one rule on stored messages: `…/rules/preview` and `…/rules/apply`.
//!
//! Invariants:
//! - A run never forwards, replies or expunges. `discard` moves a stored message to Trash.
//! - A run goes from the newest message to the oldest, so it ends even while mail arrives.
//! - Repeating a request does no harm: flags are only added, and a moved message is not found again.

use super::messages::{self, execute};
use super::rules::parse_rule;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::http::paging::{decode_cursor, encode_cursor};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::user_rules::stored::Matcher;
use estafette_mailbox::{
    AccountRef, Action, COMMAND_MESSAGES_MAX, FlagChange, Flags, MailboxName, MailboxRef, Refusal, Response,
    SpecialUse, read,
};
use estafette_mailstore::MailStore;
use estafette_node::admission::yield_turn;
use estafette_sieve::rules::{Actions, Rule};
use estafette_spam_checks::Message;
use estafette_storage::Store;
use estafette_types::{AccountId, MailboxId, Uid, UidSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The most messages that one request examines.
const MESSAGES_MAX: u32 = 1000;
const _: () = assert!(MESSAGES_MAX as usize <= COMMAND_MESSAGES_MAX);
/// A request examines no further message after this time.
const SCAN_TIME_MAX: Duration = Duration::from_secs(1);
/// The most messages that one preview lists.
const PREVIEW_MAX: usize = 50;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::PreviewRule => preview,
        op::ApplyRule => apply,
    ]
}

/// One request's part of a run.
struct Run {
    at: AccountRef,
    mailbox: MailboxName,
    matcher: Matcher,
    /// The UIDVALIDITY of the mailbox, and the lowest UID that was examined.
    cursor: Option<(u32, u32)>,
    is_preview: bool,
}

/// The matching messages of a [`Run`].
struct Found {
    mailbox: MailboxRef,
    uids: UidSet,
    result: wire::RuleRunResult,
}

impl Run {
    fn scan(self, mail: &Arc<MailStore>) -> Result<Found, ApiError> {
        let store = mail.store();
        let (mailbox, row) =
            read::mailbox_by_name(store, self.at, &self.mailbox)?.ok_or(Refusal::NoMailbox)?;
        let validity = row.uid_validity.0.get();
        if self.cursor.is_some_and(|(of, _)| of != validity) {
            return Err(Coded::invalid("after", "invalid-cursor", "after: the mailbox was replaced").into());
        }
        let all = read::uids(store, mailbox)?;
        let left = self.cursor.map_or(all.len(), |(_, lowest)| {
            Uid::new(lowest.saturating_sub(1)).map_or(0, |last| all.count_to(last))
        });
        let skip = left.saturating_sub(MESSAGES_MAX);
        let part: Vec<Uid> = (skip + 1..=left).filter_map(|sequence| all.uid_at(sequence)).collect();
        let mut found = Found { mailbox, uids: UidSet::new(), result: wire::RuleRunResult::default() };
        let started = Instant::now();
        let mut lowest = part.first().copied();
        for stored in read::messages_of(store, mailbox, &part)?.iter().rev() {
            yield_turn();
            match mail.prefetch(mailbox.owner(), [stored.row.blob]) {
                Err(estafette_mailstore::Error::Cold(estafette_mailstore::ColdError::Damaged)) => {}
                result => result?,
            }
            self.examine(store, stored, &mut found);
            if found.result.items.len() >= PREVIEW_MAX || started.elapsed() > SCAN_TIME_MAX {
                lowest = Some(stored.uid);
                break;
            }
        }
        found.result.remaining = lowest.map_or(0, |uid| all.count_to(uid).saturating_sub(1));
        let next = lowest.filter(|_| found.result.remaining > 0);
        found.result.next = next.map(|uid| encode_cursor(&(validity, uid.value())));
        Ok(found)
    }

    /// A damaged message is skipped, so that it cannot block the run for good.
    fn examine(&self, store: &Store, stored: &read::Message, found: &mut Found) {
        found.result.examined += 1;
        let Ok(bytes) = messages::prefix(store, &stored.row, self.matcher.reads_body()) else {
            found.result.skipped += 1;
            return;
        };
        let message = Message::read(&bytes, bytes.len() as u64 == stored.row.size);
        match self.matcher.matches(&message, stored.row.size) {
            None => found.result.skipped += 1,
            Some(false) => {}
            Some(true) => {
                found.result.matched += 1;
                found.uids.insert(stored.uid);
                let summary = self.is_preview.then(|| messages::summary(&self.mailbox, stored, &message));
                found.result.items.extend(summary);
            }
        }
    }
}

async fn find(
    api: &Api,
    at: AccountRef,
    input: wire::RuleRun,
    is_preview: bool,
) -> Result<(Rule, Found), ApiError> {
    let rule = parse_rule(input.rule)?;
    let run = Run {
        at,
        mailbox: MailboxName::parse(&input.mailbox)?,
        matcher: Matcher::new(&rule).ok_or(ApiError::Unexpected)?,
        cursor: input.after.as_deref().map(decode_cursor).transpose()?,
        is_preview,
    };
    // The first command of an account creates its default mailboxes.
    if read::account(api.mail.store(), at)?.is_none() {
        execute(api, at, Action::Ensure).await?;
    }
    Ok((rule, messages::scan(api, at, move |mail| run.scan(mail)).await?))
}

/// Returns the mailbox of this name, which is created and subscribed to if necessary.
async fn target(api: &Api, at: AccountRef, name: MailboxName) -> Result<MailboxId, ApiError> {
    if let Some((found, _)) = read::mailbox_by_name(api.mail.store(), at, &name)? {
        return Ok(found.mailbox);
    }
    let create = Action::Create { name: name.clone(), special_use: None };
    let Response::Created { mailbox, .. } = execute(api, at, create).await? else {
        return Err(ApiError::Unexpected);
    };
    execute(api, at, Action::Subscribe { name, subscribed: true }).await?;
    Ok(mailbox)
}

async fn carry_out(api: &Api, actions: &Actions, from: MailboxRef, uids: UidSet) -> Result<(), ApiError> {
    let at = from.owner();
    let mut flags = Flags::default();
    let system = [actions.flag.then_some("\\Flagged"), actions.mark_read.then_some("\\Seen")];
    for name in system.into_iter().flatten().chain(actions.labels.iter().map(String::as_str)) {
        flags.add(name).map_err(|_| ApiError::Unexpected)?;
    }
    if flags != Flags::default() {
        let mailbox = from.mailbox;
        let change = FlagChange::Add;
        execute(api, at, Action::Store { mailbox, uids: uids.clone(), change, flags, unchanged_since: None })
            .await?;
    }
    let name = match &actions.move_to {
        Some(name) => MailboxName::parse(name)?,
        None if actions.discard => messages::special_name(api, at, SpecialUse::Trash)?,
        None => return Ok(()),
    };
    let to = target(api, at, name).await?;
    if to != from.mailbox {
        execute(api, at, Action::Move { from: from.mailbox, to, uids, require_all: false }).await?;
    }
    Ok(())
}

/// Handles [`op::PreviewRule`].
async fn preview(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::RuleRun>,
) -> Result<Json<wire::RuleRunResult>, ApiError> {
    let at = messages::locate(&api, account).await?;
    Ok(Json(find(&api, at, input, true).await?.1.result))
}

/// Handles [`op::ApplyRule`].
async fn apply(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::RuleRun>,
) -> Result<Json<wire::RuleRunResult>, ApiError> {
    let at = messages::locate(&api, account).await?;
    let (rule, Found { mailbox, uids, result }) = find(&api, at, input, false).await?;
    if !uids.is_empty() {
        carry_out(&api, &rule.actions, mailbox, uids).await?;
    }
    Ok(Json(result))
}
