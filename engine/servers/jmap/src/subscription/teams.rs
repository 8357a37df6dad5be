//! Pushes the new mail of a team mailbox to the subscriptions of its members.
//!
//! A subscription stays in the member's own account, and records a position for each team. The leader of
//! the team's shard wakes the members' tasks on all nodes, and each task then asks what is new.
//!
//! Invariants:
//! - Nothing is stored in the team's account, so a member who is removed leaves nothing behind.
//! - A call that is lost only delays a push until the task's next poll.

use super::plan::{self, DELIVERY};
use super::{Record, Sent};
use crate::account_call::{answer, ask_with};
use crate::context::Context;
use crate::{Jmap, shared};
use estafette_directory::AccountKind;
use estafette_jmap::{Error, Id, Object, object};
use estafette_mailbox::{AccountView, DataType};
use estafette_node::{Channel, PeerCall};
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The most teams of one member whose mail is pushed.
const TEAMS_MAX: usize = 32;
/// The most teams in one call. The rest follows at the next tick.
const WOKEN_MAX: usize = 1024;
/// A subscription without a position in a team is told of the last email, if that is younger than this
/// many ms. It is the one that has woken the task of a new member.
const FIRST_MAX_MS: u64 = 60 * 1000;

const WAKE: PeerCall<Vec<AccountId>, ()> = PeerCall::new("team-push-wake", Channel::Entries, TIMEOUT);
const NEWS: PeerCall<Question, Option<News>> = PeerCall::new("team-push-news", Channel::Entries, TIMEOUT);
const TIMEOUT: Duration = Duration::from_secs(3);

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Question {
    #[n(0)] team: AccountId,
    /// The state of the deliveries that the subscription has reached.
    #[n(1)] since: Option<u64>,
    /// No email is announced that was received before this time, in ms since 1970.
    #[n(2)] oldest_ms: u64,
}

#[rustfmt::skip]
#[derive(Default, Encode, Decode)]
struct News {
    /// The state of the deliveries up to which the team's node has looked.
    #[n(0)] state: u64,
    /// The entries of `newMail`, as JSON.
    #[n(1)] emails: Vec<String>,
}

/// What a node knows of the teams that it leads, and of the tasks that it runs.
#[derive(Default)]
pub(super) struct Teams {
    /// The state of the deliveries of each team when it was last seen.
    states: Mutex<BTreeMap<AccountId, u64>>,
    /// The teams whose members have yet to be woken.
    due: Mutex<BTreeSet<AccountId>>,
    /// The signals of the tasks, by their accounts.
    signals: Mutex<BTreeMap<AccountId, Weak<Notify>>>,
}

impl Teams {
    /// Takes note of an account that has changed. It reads no row.
    pub(super) fn notice(&self, jmap: &Jmap, view: &AccountView) {
        let account = view.at().account;
        if jmap.mail.directory().read().kind_of(account) != AccountKind::Team {
            return;
        }
        let state = view.states().of(DataType::Delivery);
        if self.states.lock().insert(account, state) != Some(state) {
            self.due.lock().insert(account);
        }
    }

    /// Returns the signal that tells the task of an account of new mail in one of its teams.
    pub(super) fn listen(&self, account: AccountId) -> Arc<Notify> {
        let signal = Arc::new(Notify::new());
        self.signals.lock().insert(account, Arc::downgrade(&signal));
        signal
    }

    /// Removes the signal of a task that has ended.
    pub(super) fn forget(&self, account: AccountId) {
        let mut signals = self.signals.lock();
        // After a shard move, the account may have a new task already.
        if signals.get(&account).is_some_and(|signal| signal.strong_count() == 0) {
            signals.remove(&account);
        }
    }
}

/// Tells all nodes of the teams that have new mail. It does not wait for them.
pub(super) fn wake_members(jmap: &Arc<Jmap>) {
    let teams: Vec<AccountId> = {
        let mut due = jmap.pusher.teams.due.lock();
        std::iter::from_fn(|| due.pop_first()).take(WOKEN_MAX).collect()
    };
    if teams.is_empty() {
        return;
    }
    let mail = Arc::clone(&jmap.mail);
    tokio::spawn(async move {
        mail.peers().call_all(WAKE, mail.peers().members(), &teams).await;
    });
}

pub(super) fn serve(jmap: &Arc<Jmap>) {
    jmap.mail.peers().serve(WAKE, jmap, |jmap, _, teams: Vec<AccountId>| async move {
        for team in teams {
            let members = jmap.mail.directory().read().members_of(team);
            let signals: Vec<Arc<Notify>> = {
                let all = jmap.pusher.teams.signals.lock();
                members.iter().filter_map(|member| all.get(member)?.upgrade()).collect()
            };
            signals.iter().for_each(|signal| signal.notify_one());
            tokio::task::yield_now().await;
        }
    });
    jmap.mail.peers().serve(NEWS, jmap, |jmap, _, question: Question| {
        let claimant = jmap.mail.peers().claimant(question.team);
        answer(jmap, claimant, question.team, move |context| read_news(context, &question))
    });
}

fn read_news(context: &mut Context, question: &Question) -> Result<News, Error> {
    let view = context.view()?;
    let since = question.since.or_else(|| view.states().of(DataType::Delivery).checked_sub(1));
    let (state, emails) = plan::new_mail(&view, since, question.oldest_ms)?;
    Ok(News { state, emails: emails.into_iter().map(|id| plan::summary(context, id).to_string()).collect() })
}

/// The name under which a subscription records its position in a team.
fn position_name(team: AccountId) -> String {
    format!("{}/{DELIVERY}", Id::Account.of(team.0))
}

/// What has changed for a subscription in one team.
pub(super) struct TeamChange {
    pub(super) team: AccountId,
    /// The payload; `None` if the subscription only moves on.
    pub(super) payload: Option<Value>,
    /// The states that the subscription then has reached.
    pub(super) sent: Sent,
}

/// Finds the first team in which a subscription is behind. A team whose shard does not respond is left for
/// the next time.
pub(super) fn next_change(context: &Context, record: &Record) -> Result<Option<TeamChange>, Error> {
    let Some(sent) = record.sent.as_ref().filter(|_| record.wants(DELIVERY)) else { return Ok(None) };
    let mut teams = context.mail().directory().read().teams_acted_for(context.at.account);
    teams.truncate(TEAMS_MAX);
    let names: BTreeSet<String> = teams.iter().copied().map(position_name).collect();
    for team in teams {
        let name = position_name(team);
        let since = sent.get(&name).and_then(|state| state.parse::<u64>().ok());
        let age_ms = if since.is_some() { plan::NEW_MAX_MS } else { FIRST_MAX_MS };
        let oldest_ms = context.jmap.now_ms().saturating_sub(age_ms).max(record.created_ms);
        let question = Question { team, since, oldest_ms };
        let news = context.wait(|mail| async move { ask_with(&mail, NEWS, team, question).await })?;
        let Some(news) = news.ok().filter(|news| since != Some(news.state)) else { continue };
        let mut sent = sent.clone();
        sent.retain(|other, _| !other.contains('/') || names.contains(other));
        sent.insert(name, news.state.to_string());
        let is_told = if record.announces_mail {
            !news.emails.is_empty()
                && crate::settings::wants_notifications(context.mail(), context.at.account)
        } else {
            since.is_some() || !news.emails.is_empty()
        };
        let payload = is_told.then(|| payload(context, team, &news, record.announces_mail).into());
        return Ok(Some(TeamChange { team, payload, sent }));
    }
    Ok(None)
}

fn payload(context: &Context, team: AccountId, news: &News, announces_mail: bool) -> Object {
    let id = Id::Account.of(team.0);
    let suffix = shared::state_suffix(&context.jmap.rights(team, context.at.account));
    let changed = json!({id.as_str(): {DELIVERY: format!("{}{suffix}", news.state)}});
    let mut payload = object(json!({"@type": "StateChange", "changed": changed}));
    if announces_mail {
        let emails = news.emails.iter().filter_map(|text| serde_json::from_str::<Value>(text).ok());
        let address = context.mail().person(team).map(|person| person.address).unwrap_or_default();
        let name = address.rsplit_once('@').map_or("", |(local, _)| local);
        payload.insert("newMail".to_owned(), emails.collect());
        payload.insert("team".to_owned(), json!({"accountId": id, "name": name}));
    }
    payload
}
