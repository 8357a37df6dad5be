//! Decides what the subscriptions of an account are to be sent, and records the results.
//!
//! Invariant: nothing is sent or destroyed before this node has confirmed that it knows the present
//! credentials.

use super::post::Message;
use super::teams::{self, TeamChange};
use super::{KIND, Record, SUBSCRIPTIONS, Sent, Target, commit, stored};
use crate::context::Context;
use crate::error::OrFail;
use crate::states::{self, States};
use estafette_jmap::{Error, Fields, Id, object};
use estafette_mailbox::{AccountView, DataType, Edit, Email, SystemFlags};
use estafette_types::EmailId;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) const DELIVERY: &str = "EmailDelivery";
/// The most new emails that are examined for one push. The rest follows in the next.
const EXAMINED_MAX: usize = 1000;
/// The most emails in one push, and the longest sender and subject in bytes. Together they keep a
/// payload within the limit of push services.
const ANNOUNCED_MAX: usize = 5;
const TEXT_MAX_BYTES: usize = 160;
/// An email that was received longer ago, in ms, has been imported or restored, and is not announced.
pub(super) const NEW_MAX_MS: u64 = 24 * 3600 * 1000;

/// For each subscription, the states that it has reached, or `None` if it has ended.
pub(super) type Results = BTreeMap<u64, Option<Sent>>;

/// A message, and the states that its subscription reaches if the message is accepted.
pub(super) struct Push {
    pub(super) id: u64,
    pub(super) message: Message,
    pub(super) sent: Sent,
}

pub(super) struct Plan {
    /// The state of the subscriptions.
    pub(super) state: u64,
    /// All stored subscriptions.
    pub(super) ids: BTreeSet<u64>,
    pub(super) pushes: Vec<Push>,
    /// The results that need no message.
    pub(super) results: Results,
}

/// Compares the subscriptions with the account. Those in `paused` get no message.
pub(super) fn plan(context: &mut Context, paused: &BTreeSet<u64>) -> Result<Plan, Error> {
    let jmap = Arc::clone(&context.jmap);
    let view = context.view()?;
    let all = stored(&view)?;
    let states = states::of_account(&jmap.mail, &view);
    let state = view.states().of(SUBSCRIPTIONS);
    let ids = all.keys().copied().collect();
    let mut plan = Plan { state, ids, pushes: Vec::new(), results: Results::new() };
    let is_due = |id: u64, record: &Record| !paused.contains(&id) && !record.changed(&states).is_empty();
    let credentials = jmap.pusher.sign_ins.fingerprints(view.at().account);
    let now_ms = jmap.now_ms();
    let mut of_teams = BTreeMap::new();
    // The account's own mail comes first, because the shard of a team may be slow. Recording the results
    // leads to another round.
    if all.iter().all(|(id, record)| record.is_alive(&view, &credentials, now_ms) && !is_due(*id, record)) {
        for (id, record) in all.iter().filter(|(id, _)| !paused.contains(id)) {
            of_teams.extend(teams::next_change(context, record)?.map(|change| (*id, change)));
        }
        if of_teams.is_empty() {
            return Ok(plan);
        }
    }
    context.directory_barrier()?;
    let sign_ins = Arc::clone(&jmap.pusher.sign_ins);
    context.wait(move |_| async move { sign_ins.barrier().await })?.or_fail()?;
    let credentials = jmap.pusher.sign_ins.fingerprints(view.at().account);
    for (id, record) in all {
        match record.target(&jmap).filter(|_| record.is_alive(&view, &credentials, now_ms)) {
            None => drop(plan.results.insert(id, None)),
            Some(target) if !is_due(id, &record) => {
                if let Some(change) = of_teams.remove(&id) {
                    plan.add_of_team(context, id, change, target);
                }
            }
            Some(target) if record.announces_mail => plan.announce(context, &view, (id, &record), target)?,
            Some(target) => {
                let changed = record.changed(&states);
                let payload = state_change(&view, &changed);
                let is_urgent = changed.contains_key(DELIVERY);
                let message = Message { target, payload, is_urgent };
                plan.pushes.push(Push { id, message, sent: record.after(&states) });
            }
        }
    }
    Ok(plan)
}

fn state_change(view: &AccountView, changed: &States) -> Value {
    json!({"@type": "StateChange", "changed": {Id::Account.of(view.at().account.0): changed}})
}

impl Plan {
    /// This follows the barrier, so a member who has just been removed gets nothing.
    fn add_of_team(&mut self, context: &Context, id: u64, change: TeamChange, target: Target) {
        let TeamChange { team, payload, sent } = change;
        let is_member = context.mail().directory().read().acts_for(team, context.at.account);
        match payload {
            Some(payload) if is_member => {
                self.pushes.push(Push { id, message: Message { target, payload, is_urgent: true }, sent });
            }
            _ => drop(self.results.insert(id, Some(sent))),
        }
    }

    /// A browser must show a notification for each push, so other emails than new ones cause none.
    fn announce(
        &mut self,
        context: &mut Context,
        view: &AccountView,
        (id, record): (u64, &Record),
        target: Target,
    ) -> Result<(), Error> {
        let since = record.sent.as_ref().and_then(|sent| sent.get(DELIVERY)?.parse::<u64>().ok());
        let is_wanted = crate::settings::wants_notifications(context.mail(), view.at().account);
        let oldest_ms = context.jmap.now_ms().saturating_sub(NEW_MAX_MS);
        let (state, emails) = new_mail(view, since.filter(|_| is_wanted), oldest_ms)?;
        let changed = States::from([(DELIVERY, state.to_string())]);
        if emails.is_empty() {
            self.results.insert(id, Some(record.after(&changed)));
            return Ok(());
        }
        let mut payload = object(state_change(view, &changed));
        payload.insert("newMail".to_owned(), emails.into_iter().map(|one| summary(context, one)).collect());
        let message = Message { target, payload: payload.into(), is_urgent: true };
        self.pushes.push(Push { id, message, sent: record.after(&changed) });
        Ok(())
    }
}

/// Finds the latest unread emails that have reached the inbox since a state, oldest first. Returns them
/// with the state up to which it has looked.
pub(super) fn new_mail(
    view: &AccountView,
    since: Option<u64>,
    oldest_ms: u64,
) -> Result<(u64, Vec<u64>), Error> {
    let changes = since.map_or(Ok(None), |since| view.changes(DataType::Delivery, since, EXAMINED_MAX));
    let Some(changes) = changes.or_fail()? else {
        return Ok((view.states().of(DataType::Delivery), Vec::new()));
    };
    let inbox = view.mailboxes().or_fail()?.into_iter().find(|one| one.path.is_inbox()).map(|one| one.id);
    let is_new = |email: Email| {
        email.copies.iter().any(|(mailbox, _)| Some(*mailbox) == inbox)
            && !email.flags.system.has(SystemFlags::SEEN)
            && !email.flags.system.has(SystemFlags::DRAFT)
            && u64::try_from(email.received_ms).is_ok_and(|time_ms| time_ms > oldest_ms)
    };
    let mut found = Vec::new();
    for id in changes.created.into_iter().rev() {
        if found.len() < ANNOUNCED_MAX && view.email(EmailId(id)).or_fail()?.is_some_and(is_new) {
            found.push(id);
        }
    }
    found.reverse();
    Ok((changes.state, found))
}

fn shortened(text: &str) -> String {
    text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or_default().replace(char::is_control, " ")
}

/// The sender and subject of an email. They are empty if the message cannot be read.
pub(super) fn summary(context: &mut Context, id: u64) -> Value {
    let id = Id::Email.of(id);
    let arguments = Fields::arguments(object(json!({"ids": [id], "properties": ["from", "subject"]})));
    let response = Value::from(crate::email::get(context, arguments).unwrap_or_default());
    let text = |path: &str| response.pointer(path)?.as_str().filter(|text| !text.is_empty()).map(shortened);
    let sender = text("/list/0/from/0/name").or_else(|| text("/list/0/from/0/email")).unwrap_or_default();
    json!({"id": id, "sender": sender, "subject": text("/list/0/subject").unwrap_or_default()})
}

/// Stores results. A subscription that has been destroyed meanwhile stays destroyed.
pub(super) fn record(context: &mut Context, results: &Results) -> Result<(), Error> {
    commit(context, |_, view| {
        let mut edits = Vec::new();
        let mut removals = Vec::new();
        for (id, record) in stored(view)? {
            match results.get(&id) {
                Some(Some(sent)) => edits.push(Record { sent: Some(sent.clone()), ..record }.put(id)),
                Some(None) => removals.push(Edit::DestroyObject { kind: KIND, id }),
                None => {}
            }
        }
        // Removals need no guard, so they may go into later log entries.
        edits.append(&mut removals);
        Ok((edits, ()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_jmap::push::PAYLOAD_MAX_BYTES;

    #[test]
    fn the_longest_announcement_fits_into_a_push() {
        for filler in ["\"", "\u{1}", "é"] {
            let text = shortened(&filler.repeat(5000));
            let email = json!({"id": Id::Email.of(u64::MAX), "sender": text, "subject": text});
            let changed = json!({Id::Account.of(u64::MAX): {DELIVERY: u64::MAX.to_string()}});
            let team = json!({"accountId": Id::Account.of(u64::MAX), "name": "x".repeat(64)});
            let emails = vec![email; ANNOUNCED_MAX];
            let all = json!({"@type": "StateChange", "changed": changed, "newMail": emails, "team": team});
            assert!(all.to_string().len() <= PAYLOAD_MAX_BYTES, "{filler:?}");
        }
    }
}
