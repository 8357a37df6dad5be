//! Answers the questions of a Sieve script about its account and about the delivery.
//!
//! The interpreter cannot wait, and the account's shard may be on other nodes. A run therefore assumes
//! that an unanswered lookup finds nothing, and notes it. All notes are then answered by one query, and
//! the script runs again unless the assumptions were right. A script without lookups causes no query.
//!
//! A script first gets a trial with little work, which suffices for nearly all. If that runs out, the
//! script starts again on a worker, in the share of its account's customer.

use super::name_of;
use super::sieve::{self, Environment};
use crate::Acceptor;
use estafette_directory::SieveScripts;
use estafette_mailbox::{Lookup, MailboxName, SeenId, SpecialUse};
use estafette_node::admission::{Claimant, offload_for};
use estafette_sieve::{Context, Outcome, Problem, Script, TrackedId};
use estafette_types::{AccountId, Domain, FolderNaming, ShardId};
use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The maximum number of different lookups of one account's script for one message.
const LOOKUPS_MAX: usize = 100;
/// The maximum number of times that a script runs for one message.
const RUNS_MAX: usize = 8;
/// The most work that rules do in one piece on a shared thread, in steps. It takes about a millisecond.
pub(super) const BRIEF_WORK: usize = 500_000;
/// The timeout of one query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// The time after which the scripts of a message can make no further query.
const QUERIES_TIMEOUT: Duration = Duration::from_secs(15);

/// What Sieve scripts know about the reception of a message. The default suits a generated message.
#[derive(Clone, Copy, Debug, Default)]
pub struct SieveFacts {
    /// How `reject` can refuse the message in the protocol.
    pub refusing: Refusing,
    /// The likelihood of spam from 0 to 100, where 50 and more is spam. `None` if it was not filtered.
    pub spam_percent: Option<u8>,
    /// Whether the virus scanner has examined all of the message and found nothing.
    pub is_virus_free: bool,
    /// The address of the SMTP or LMTP client.
    pub client: Option<IpAddr>,
}

/// For which recipients the final reply can refuse a message (RFC 5429 §2.1.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Refusing {
    /// For none, because there is no reply or it also covers other recipients.
    #[default]
    Never,
    /// For all of them together, as in SMTP.
    All,
    /// For each of them, as in LMTP.
    Each,
}

/// What is known about an account. An error means that its shard did not respond.
type Answers = HashMap<Lookup, Result<Option<String>, Problem>>;

/// Runs the scripts of one message, and makes their queries.
pub(super) struct Runner<'a> {
    acceptor: &'a Acceptor,
    pub(super) facts: SieveFacts,
    deadline: Instant,
    /// The shards that have failed to respond, and are not asked again.
    unavailable: HashSet<ShardId>,
}

impl Runner<'_> {
    pub(super) fn new(acceptor: &Acceptor, facts: SieveFacts) -> Runner<'_> {
        Runner { acceptor, facts, deadline: Instant::now() + QUERIES_TIMEOUT, unavailable: HashSet::new() }
    }

    /// Runs `script`, which is one of the `scripts` of `account`, and subtracts its cost from `work`.
    /// Also returns the IDs to record if the delivery succeeds.
    pub(super) async fn run(
        &mut self,
        account: AccountId,
        (script, scripts): (&Script, &SieveScripts),
        environment: &Environment<'_>,
        work: &mut usize,
    ) -> (Outcome, Vec<SeenId>) {
        let mut answers = Answers::new();
        let naming = self.acceptor.directory().read().folder_naming(account).clone();
        let host = self.acceptor.hostname();
        // The runs share one allowance, so that repetitions do not spend that of other recipients.
        let mut allowance = estafette_sieve::WORK_MAX.min(*work);
        for _ in 0..RUNS_MAX {
            let attempt = |given: usize, may_parse: bool| {
                let context = Account {
                    scripts,
                    naming: &naming,
                    facts: self.facts,
                    host: host.as_ref(),
                    answers: &answers,
                    open: RefCell::default(),
                    may_parse,
                    needs_parsing: Cell::new(false),
                };
                let mut left = given;
                let outcome = sieve::run(script, environment, &context, &mut left);
                let ran_out = given < allowance && outcome.problem == Some(Problem::TooMuchWork);
                let is_cut_short = ran_out || context.needs_parsing.get();
                Attempt { outcome, open: context.open.into_inner(), spent: given - left, is_cut_short }
            };
            let mut result = attempt(allowance.min(BRIEF_WORK), false);
            if result.is_cut_short {
                self.offload(account).await;
                result = attempt(allowance, true);
            }
            let Attempt { outcome, open, spent, .. } = result;
            allowance -= spent;
            *work -= spent;
            let mut found = self.query(account, &open).await.map(Vec::into_iter);
            let mut was_right = true;
            for lookup in open {
                let answer = match found.as_mut().and_then(Iterator::next) {
                    Some(answer) => Ok(answer),
                    // Missing a duplicate is harmless (RFC 7352 §3), unlike missing a mailbox.
                    None if matches!(lookup, Lookup::Duplicate(_)) => Ok(None),
                    None => Err(Problem::Unavailable),
                };
                was_right &= answer == Ok(None);
                answers.insert(lookup, answer);
            }
            if was_right {
                let is_new = |id: &SeenId| answers.get(&Lookup::Duplicate(id.hash)) == Some(&Ok(None));
                let seen = outcome.tracked.iter().map(seen).filter(|id| id.renews || is_new(id)).collect();
                return (outcome, seen);
            }
        }
        (Outcome::failed(Problem::TooManyLookups), Vec::new())
    }

    /// Goes on with a turn of the account's customer on a worker.
    pub(super) async fn offload(&self, account: AccountId) {
        let claimant = Claimant::account(&self.acceptor.directory().read(), account);
        offload_for(claimant).await;
    }

    /// Returns the answers, or `None` if there is no question or the shard does not respond.
    async fn query(&mut self, account: AccountId, lookups: &[Lookup]) -> Option<Vec<Option<String>>> {
        if lookups.is_empty() {
            return None;
        }
        let at = self.acceptor.locator().of(account).filter(|at| !self.unavailable.contains(&at.shard))?;
        let query = Box::pin(self.acceptor.mail_store()?.look_up(at, lookups.to_vec()));
        let deadline = self.deadline.min(Instant::now() + QUERY_TIMEOUT);
        let answers = timeout_at(deadline, query).await.ok().and_then(Result::ok);
        if answers.is_none() {
            tracing::warn!(account = account.0, shard = %at.shard, "cannot answer the lookups of a Sieve script");
            self.unavailable.extend((!self.acceptor.locator().awaits_data(account)).then_some(at.shard));
        }
        answers
    }
}

fn seen(tracked: &TrackedId) -> SeenId {
    let hash = name_of(&["duplicate", &tracked.handle, &tracked.id]);
    SeenId { hash, lifetime_ms: tracked.lifetime_ms, renews: tracked.renews }
}

/// The result of one run.
struct Attempt {
    outcome: Outcome,
    /// The lookups for which the run has assumed that they find nothing.
    open: Vec<Lookup>,
    /// The work that it has done, in steps.
    spent: usize,
    /// Whether the run was a trial that did not suffice, so that its outcome means nothing.
    is_cut_short: bool,
}

/// The context of one run.
struct Account<'a> {
    scripts: &'a SieveScripts,
    naming: &'a FolderNaming,
    facts: SieveFacts,
    host: Option<&'a Domain>,
    answers: &'a Answers,
    /// The lookups for which this run has assumed that they find nothing.
    open: RefCell<Vec<Lookup>>,
    /// Whether the run may parse the scripts that it includes. A trial only notes the need.
    may_parse: bool,
    needs_parsing: Cell<bool>,
}

impl Account<'_> {
    /// `None` stands for a lookup of an invalid name, which finds nothing.
    fn look_up(&self, lookup: Option<Lookup>) -> Result<Option<String>, Problem> {
        let Some(lookup) = lookup else { return Ok(None) };
        if let Some(answer) = self.answers.get(&lookup) {
            return answer.clone();
        }
        let mut open = self.open.borrow_mut();
        if !open.contains(&lookup) {
            if self.answers.len() + open.len() >= LOOKUPS_MAX {
                return Err(Problem::TooManyLookups);
            }
            open.push(lookup);
        }
        Ok(None)
    }
}

impl Context for Account<'_> {
    fn script(&self, name: &str) -> Option<&Script> {
        let included = self.scripts.get(name)?;
        if !self.may_parse && !included.is_parsed() {
            self.needs_parsing.set(true);
            return None;
        }
        included.script()
    }

    fn environment(&self, item: &str) -> Option<String> {
        let host = self.host.map(Domain::as_str);
        let value = match item {
            "domain" => host?.split_once('.')?.1,
            "host" => host?,
            "location" => "MDA",
            "name" => "Estafette",
            "phase" => "during",
            "remote-ip" => return self.facts.client.map(|client| client.to_string()),
            "version" => env!("CARGO_PKG_VERSION"),
            _ => return None,
        };
        Some(value.to_owned())
    }

    fn spam_percent(&self) -> Option<u8> {
        self.facts.spam_percent
    }

    fn is_virus_free(&self) -> bool {
        self.facts.is_virus_free
    }

    fn stored_name(&self, mailbox: String) -> String {
        self.naming.resolve(&mailbox, |name| self.mailbox_exists(name) == Ok(true))
    }

    fn mailbox_exists(&self, mailbox: &str) -> Result<bool, Problem> {
        Ok(self.look_up(MailboxName::parse(mailbox).ok().map(Lookup::Mailbox))?.is_some())
    }

    fn mailbox_with_use(&self, attribute: &str) -> Result<Option<String>, Problem> {
        let known =
            SpecialUse::ALL.into_iter().find(|known| known.attribute().eq_ignore_ascii_case(attribute));
        self.look_up(known.map(Lookup::SpecialUse))
    }

    fn annotation(&self, mailbox: Option<&str>, name: &str) -> Result<Option<String>, Problem> {
        let mailbox = mailbox.map(MailboxName::parse).transpose().ok();
        self.look_up(mailbox.map(|mailbox| Lookup::Annotation(mailbox, name.to_ascii_lowercase())))
    }

    fn is_duplicate(&self, id: &TrackedId) -> Result<bool, Problem> {
        Ok(self.look_up(Some(Lookup::Duplicate(seen(id).hash)))?.is_some())
    }
}
