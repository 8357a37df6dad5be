//! The states of shared accounts for the event source (RFC 8620 §7.3).
//!
//! A stream keeps one request open for each shared account. The account's node answers it when
//! something has changed that the user can see.
//!
//! Invariant: a change that is hidden from the user causes no event.

use super::forward::Agent;
use super::{may_send, state_suffix};
use crate::error::{OrFail, failure, problem};
use crate::{Jmap, User, identity, snooze, submission};
use axum::body::Body;
use estafette_jmap::{Error, Id, Object, Problem};
use estafette_mailbox::{AccountRef, ChangeSet, DataType};
use estafette_mailstore::MailStore;
use estafette_types::{AccountId, MailRights};
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

/// The most shared accounts that one stream reports.
const WATCHED_MAX: usize = 32;
/// The time after which a request is answered although nothing has changed.
const WATCH_TIMEOUT: Duration = Duration::from_secs(300);
/// The pause after a request has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// How long a new stream waits for the first states. Later ones are reported as changes.
const START_TIMEOUT: Duration = Duration::from_secs(3);
/// The state of every type in an account that is no longer shared.
const GONE: &str = "none";

/// States by the names of their types.
type States = BTreeMap<String, String>;

/// What a stream knows of one account. The default is nothing.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Position {
    /// The suffix of the states, which stands for the rights.
    suffix: String,
    /// The number of the latest change that was examined.
    examined: u64,
    states: States,
}

fn is_empty(set: &ChangeSet) -> bool {
    !set.more && set.created.is_empty() && set.updated.is_empty() && set.destroyed.is_empty()
}

impl Position {
    /// The present position. A type keeps its state if all its changes are hidden. This call blocks.
    fn advanced(self, mail: &MailStore, at: AccountRef, rights: &Arc<MailRights>) -> Result<Position, Error> {
        let view = mail.account_view(at).or_fail()?.restricted(rights);
        let suffix = state_suffix(rights);
        let mut types = vec![
            ("Mailbox", DataType::Mailbox),
            ("Thread", DataType::Thread),
            ("Email", DataType::Email),
            ("EmailDelivery", DataType::Delivery),
        ];
        if !view.is_partial() {
            types.push(("Snooze", snooze::SNOOZES));
            types.extend(may_send(rights).then_some(("EmailSubmission", submission::SUBMISSIONS)));
        }
        let mut states = States::new();
        let may_hide = view.is_partial() && suffix == self.suffix;
        for (name, of) in types {
            let is_hidden =
                may_hide && view.changes(of, self.examined, 1).or_fail()?.is_some_and(|set| is_empty(&set));
            let kept = self.states.get(name).filter(|_| is_hidden).cloned();
            states
                .insert(name.to_owned(), kept.unwrap_or_else(|| format!("{}{suffix}", view.states().of(of))));
        }
        if may_send(rights) {
            states.insert("Identity".to_owned(), identity::state(mail, &view) + &suffix);
        }
        Ok(Position { suffix, examined: view.states().last, states })
    }
}

impl Jmap {
    /// Waits until the states of a local account differ from the position in `body`, and returns the new
    /// position as JSON.
    pub(crate) async fn watch(&self, user: User, at: AccountRef, body: &[u8]) -> Result<String, Problem> {
        let mut position: Position =
            serde_json::from_slice(body).map_err(|error| Problem::http(400, error))?;
        let known = position.states.clone();
        let end = Instant::now() + WATCH_TIMEOUT;
        let account = self.mail.watch_account(at.account);
        let mut directory = self.mail.watch_directory();
        loop {
            let rights = Arc::new(self.rights(at.account, user.account));
            if rights.is_empty() {
                return Err(Problem::http(404, "the account is no longer shared"));
            }
            if self.mail.remote_location(at).is_some() || self.mail.peers().is_partitioned() {
                return Err(Problem::http(503, "the account has left this node"));
            }
            let mail = Arc::clone(&self.mail);
            let held = Arc::clone(&rights);
            let advance = move || position.advanced(&mail, at, &held);
            let advanced = self.workers.run(self.mail.peers().claimant(user.account), advance).await;
            position = advanced
                .unwrap_or_else(|_| Err(failure(estafette_mailstore::Error::Unexpected)))
                .map_err(problem)?;
            if position.states != known || Instant::now() >= end {
                return Ok(json!(position).to_string());
            }
            let regranted = async {
                while directory.changed().await.is_ok() && self.rights(at.account, user.account) == *rights {}
            };
            tokio::select! {
                _ = account.changed() => {}
                () = regranted => {}
                () = sleep_until(end) => {}
            }
        }
    }
}

/// Waits for the next position of an account; `None` if the account is no longer shared.
async fn next_position(agent: Agent, account: AccountId, known: Position) -> (AccountId, Option<Position>) {
    let body = Body::from(json!(known).to_string());
    if let Ok(position) = agent.post::<Position>("watch", account, body).await {
        return (account, Some(position));
    }
    // The other node may have learnt of a revocation first.
    let _ = agent.jmap.mail.peers().directory_barrier().await;
    if agent.jmap.rights(account, agent.user.account).is_empty() {
        return (account, None);
    }
    sleep(RETRY_INTERVAL).await;
    (account, Some(known))
}

/// The shared accounts of one event stream.
pub(crate) struct SharedStates {
    agent: Agent,
    /// The value of the stream's parameter `types`.
    types: String,
    /// The revision of the directory from which the accounts were listed.
    revision: Option<u64>,
    /// One request for each account in `latest`.
    requests: FuturesUnordered<BoxFuture<'static, (AccountId, Option<Position>)>>,
    /// The present states of the wanted types. They are empty until the first answer.
    latest: BTreeMap<AccountId, States>,
    /// The states that the client is known to have.
    sent: BTreeMap<AccountId, States>,
}

impl SharedStates {
    /// Begins to watch, and waits briefly for the first states.
    pub(crate) async fn start(jmap: &Arc<Jmap>, user: User, types: String) -> SharedStates {
        let mut all = SharedStates {
            agent: Agent { jmap: Arc::clone(jmap), user },
            types,
            revision: None,
            requests: FuturesUnordered::new(),
            latest: BTreeMap::new(),
            sent: BTreeMap::new(),
        };
        all.add_accounts();
        let end = Instant::now() + START_TIMEOUT;
        let mut waiting = Vec::from_iter(all.latest.keys().copied());
        while !waiting.is_empty() {
            let Ok(answered) = timeout_at(end, all.changed()).await else { break };
            waiting.retain(|account| *account != answered);
        }
        all
    }

    fn request(&mut self, account: AccountId, known: Position) {
        self.requests.push(Box::pin(next_position(self.agent.clone(), account, known)));
    }

    /// Watches the accounts that have been shared since the last call.
    fn add_accounts(&mut self) {
        let revision = Some(self.agent.jmap.mail.directory().revision());
        if std::mem::replace(&mut self.revision, revision) == revision {
            return;
        }
        let user = self.agent.user.account;
        let shared = self.agent.jmap.sharing_mail_with(user).map(|(owner, _)| owner);
        let added = shared.filter(|owner| !self.latest.contains_key(owner));
        let added: Vec<AccountId> = added.take(WATCHED_MAX.saturating_sub(self.latest.len())).collect();
        for account in added {
            self.latest.insert(account, States::new());
            self.request(account, Position::default());
        }
    }

    /// Waits until the node of some account has answered, and returns that account. Cancelling the call
    /// loses nothing.
    pub(crate) async fn changed(&mut self) -> AccountId {
        let Some((account, position)) = self.requests.next().await else {
            return std::future::pending().await;
        };
        match position {
            Some(position) => {
                let mut states = position.states.clone();
                states.retain(|name, _| self.types.split(',').any(|wanted| wanted == "*" || wanted == name));
                self.latest.insert(account, states);
                self.request(account, position);
            }
            None => {
                self.latest.remove(&account);
                // The account may be shared again already.
                self.revision = None;
            }
        }
        account
    }

    /// A text that changes with any state, for the ID of an event.
    pub(crate) fn summary(&self) -> String {
        format!("{:?}", self.latest)
    }

    /// Returns the states that the client lacks, by the IDs of their accounts, and counts them as sent.
    /// An account that is no longer shared is reported once more, so that the client asks for it and
    /// finds the new session.
    pub(crate) fn take_changes(&mut self) -> Object {
        let before = std::mem::replace(&mut self.sent, self.latest.clone());
        let mut changes = BTreeMap::new();
        for (account, states) in &self.latest {
            let mut changed = states.clone();
            changed.retain(|name, state| before.get(account).and_then(|old| old.get(name)) != Some(&*state));
            changes.insert(*account, changed);
        }
        for (account, old) in before {
            changes
                .entry(account)
                .or_insert_with(|| old.into_keys().map(|name| (name, GONE.to_owned())).collect());
        }
        self.add_accounts();
        let changes = changes.into_iter().filter(|(_, changed)| !changed.is_empty());
        changes.map(|(account, changed)| (Id::Account.of(account.0), json!(changed))).collect()
    }
}
