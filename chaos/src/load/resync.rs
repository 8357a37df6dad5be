//! A client that resynchronizes, with JMAP's `Email/changes` and with IMAP's QRESYNC.
//!
//! It lists a mailbox again and again, each time at a random node. Every difference between two
//! listings must be among the changes that the server reports since the first. A listing is kept while
//! requests fail, so a comparison spans a failover. The client changes nothing.

use super::{Shared, Target};
use crate::oracle::{Account, Flags, Violation};
use crate::random::Random;
use crate::reader::{Imap, Login, number_after};
use crate::wire::Connection;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// The delay after each round, whether or not it failed.
const PAUSE: Duration = Duration::from_millis(100);
/// The number of accounts that are followed. Each is then listed shortly before any fault.
const ACCOUNTS_MAX: usize = 3;
/// The most emails that are listed. A fuller account is not compared over JMAP.
const EMAILS_MAX: usize = 10_000;
/// The number of newest emails whose keywords are compared.
const KEYWORDS_MAX: usize = 500;
const VANISHED: &str = "* VANISHED ";
/// How a violation begins if the server cannot calculate the changes at all.
pub(super) const FORGOTTEN: &str = "everything after state";

/// The number of comparisons, and those that failed.
#[derive(Debug, Default)]
pub(super) struct Resynced {
    pub(super) count: u64,
    pub(super) unreported: Vec<Violation>,
}

/// An IMAP listing, which has all changes up to `modseq`.
struct Messages {
    modseq: u64,
    flags: BTreeMap<u32, Flags>,
}

impl Messages {
    /// The first UID that differs from `old`, and that QRESYNC has not reported.
    fn unreported(&self, old: &Messages, changed: &BTreeSet<u32>, vanished: &BTreeSet<u32>) -> Option<u32> {
        let is_unreported = |uid: &u32| match (old.flags.get(uid), self.flags.get(uid)) {
            (before, now) if before == now || vanished.contains(uid) => false,
            (_, now) => now.is_none() || !changed.contains(uid),
        };
        old.flags.keys().chain(self.flags.keys()).copied().find(is_unreported)
    }
}

/// A JMAP listing in exactly one state.
struct Emails {
    state: Value,
    ids: BTreeSet<String>,
    keywords: BTreeMap<String, Value>,
}

fn items(list: Option<&Value>) -> impl Iterator<Item = &Value> {
    list.and_then(Value::as_array).into_iter().flatten()
}

fn ids(list: Option<&Value>) -> BTreeSet<String> {
    items(list).map(Value::to_string).collect()
}

impl Emails {
    /// The first email for which the response of `Email/changes` does not lead here from `old`.
    fn unreported(&self, old: &Emails, changes: &Value) -> Option<String> {
        let [created, updated, destroyed] =
            ["created", "updated", "destroyed"].map(|name| ids(changes.get(name)));
        let expected = &(&old.ids | &created) - &destroyed;
        let differs =
            |id: &&String| old.keywords.get(*id).is_some_and(|old| self.keywords.get(*id) != Some(old));
        let changed = self.keywords.keys().filter(differs).filter(|id| !updated.contains(*id));
        expected.symmetric_difference(&self.ids).chain(changed).next().cloned()
    }
}

pub(super) struct Resyncer {
    target: Target,
    shared: Arc<Shared>,
    random: Random,
    messages: BTreeMap<Account, Messages>,
    emails: BTreeMap<Account, Emails>,
    history: Resynced,
}

impl Resyncer {
    pub(super) fn new(target: Target, shared: Arc<Shared>, random: Random) -> Resyncer {
        let messages = BTreeMap::new();
        let emails = BTreeMap::new();
        Resyncer { target, shared, random, messages, emails, history: Resynced::default() }
    }

    pub(super) async fn run(mut self) -> Resynced {
        while !self.shared.stopped() {
            let account = self.random.below(self.target.logins.len().min(ACCOUNTS_MAX));
            let Some(login) = self.target.logins.get(account).cloned() else { break };
            // A failed request proves nothing, and leaves the earlier listing in place.
            let _ = match self.random.one_in(2) {
                true => self.over_imap(account, &login).await,
                false => self.over_jmap(account, &login).await,
            };
            tokio::time::sleep(PAUSE).await;
        }
        self.history
    }

    fn record(&mut self, account: Account, asked: usize, unreported: Option<String>) {
        self.history.count += 1;
        self.history.unreported.extend(unreported.map(|what| Violation::Unreported { account, asked, what }));
    }

    async fn over_imap(&mut self, account: Account, login: &Login) -> io::Result<()> {
        let endpoint = self.target.endpoint(&mut self.random)?;
        let mut session = Imap::open(&endpoint.imap, login, self.target.patience).await?;
        let opened = session.select("EXAMINE").await?;
        let flags = session.list(opened.exists).await?.iter().map(|one| (one.uid, one.state.flags)).collect();
        let new = Messages { modseq: opened.highest_modseq, flags };
        if let Some(old) = self.messages.get(&account) {
            let (asked, endpoint) = self.target.numbered_door(&mut self.random)?;
            let mut session = Imap::open(&endpoint.imap, login, self.target.patience).await?;
            session.command("ENABLE QRESYNC", |_| ()).await?;
            let mut changed = BTreeSet::new();
            let mut vanished = BTreeSet::new();
            let mut lines = Vec::new();
            let command = format!("EXAMINE INBOX (QRESYNC ({} {}))", opened.uid_validity, old.modseq);
            session.command(&command, |answer| lines.push(answer.text)).await?;
            // A message that is expunged during the command gets no FETCH response. It vanishes
            // without EARLIER, at the latest in the next command (RFC 7162 §3.2.10).
            let expunge = |text: String| Some(text).filter(|text| text.starts_with(VANISHED));
            session.command("NOOP", |answer| lines.extend(expunge(answer.text))).await?;
            for line in lines {
                match line.strip_prefix(VANISHED) {
                    Some(set) => vanished.extend(uids(set.trim_start_matches("(EARLIER) "))),
                    None => changed.extend(number_after::<u32>(&line, "UID ")),
                }
            }
            let describe = |uid| format!("UID {uid} in QRESYNC since {}", old.modseq);
            let unreported = new.unreported(old, &changed, &vanished).map(describe);
            self.record(account, asked, unreported);
        }
        self.messages.insert(account, new);
        Ok(())
    }

    async fn over_jmap(&mut self, account: Account, login: &Login) -> io::Result<()> {
        let (asked, endpoint) = self.target.numbered_door(&mut self.random)?;
        let server = (endpoint.http.as_str(), login, self.target.patience);
        let session = request(server, "GET /.well-known/jmap", "").await?;
        let id = session
            .pointer("/primaryAccounts/urn:ietf:params:jmap:mail")
            .ok_or(io::ErrorKind::InvalidData)?;
        let old = self.emails.get(&account);
        let first = match old {
            Some(old) => json!(["Email/changes", {"accountId": id, "sinceState": old.state}, "0"]),
            // An empty `/set` returns the state under the same name.
            None => json!(["Email/set", {"accountId": id}, "0"]),
        };
        let newest = json!({"resultOf": "2", "name": "Email/query", "path": "/ids"});
        let body = json!({"using": ["urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"], "methodCalls": [
            first,
            ["Email/query", {"accountId": id, "limit": EMAILS_MAX}, "1"],
            ["Email/query", {"accountId": id, "limit": KEYWORDS_MAX}, "2"],
            ["Email/get", {"accountId": id, "#ids": newest, "properties": ["keywords"]}, "3"],
        ]});
        let response = request(server, "POST /jmap/api", &body.to_string()).await?;
        let at = |pointer: &str| response.pointer(&format!("/methodResponses/{pointer}"));
        if at("0/1/type").is_some_and(|kind| kind == "cannotCalculateChanges") {
            let what = self.emails.remove(&account).map(|old| format!("{FORGOTTEN} {}", old.state));
            self.record(account, asked, what);
            return Ok(());
        }
        let keywords = |email: &Value| Some((email.get("id")?.to_string(), email.get("keywords")?.clone()));
        let new = Emails {
            state: at("3/1/state").cloned().ok_or(io::ErrorKind::InvalidData)?,
            ids: ids(Some(at("1/1/ids").ok_or(io::ErrorKind::InvalidData)?)),
            keywords: items(at("3/1/list")).filter_map(keywords).collect(),
        };
        if at("0/1/hasMoreChanges").is_some_and(|more| more == true) || new.ids.len() >= EMAILS_MAX {
            self.emails.remove(&account);
        } else if at("0/1/newState") == Some(&new.state) {
            // No change has come between the first call and the last.
            if let Some((old, changes)) = old.zip(at("0/1")) {
                let describe = |id| format!("email {id} in the changes since state {}", old.state);
                let unreported = new.unreported(old, changes).map(describe);
                self.record(account, asked, unreported);
            }
            self.emails.insert(account, new);
        }
        Ok(())
    }
}

/// The members of an IMAP sequence set.
fn uids(set: &str) -> impl Iterator<Item = u32> {
    let range = |text: &str| {
        let (first, last) = text.split_once(':').unwrap_or((text, text));
        Some(first.parse::<u32>().ok()?..=last.parse().ok()?)
    };
    set.split(',').filter_map(range).flatten()
}

/// Makes an HTTP request, and returns the JSON of its response.
async fn request(
    (address, login, patience): (&str, &Login, Duration),
    line: &str,
    body: &str,
) -> io::Result<Value> {
    let credentials = BASE64_STANDARD.encode(format!("{}:{}", login.username, login.password));
    let text = format!(
        "{line} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: Basic {credentials}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut connection = Connection::open_with(address, patience).await?;
    connection.send(text.as_bytes()).await?;
    let response = String::from_utf8_lossy(&connection.rest().await?).into_owned();
    Ok(serde_json::from_str(response.split_once("\r\n\r\n").unwrap_or_default().1)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_that_qresync_omits_is_found() {
        let listing = |flags: [(u32, u64); 3]| Messages {
            modseq: 1,
            flags: flags.map(|(uid, bits)| (uid, Flags::from_bits(bits))).into(),
        };
        let old = listing([(1, 0), (2, 0), (3, 0)]);
        let new = listing([(1, 0), (2, 1), (4, 0)]);
        let find =
            |changed, vanished| new.unreported(&old, &uids(changed).collect(), &uids(vanished).collect());
        assert_eq!([find("2,4", "3"), find("2", "3:4")], [None, None]);
        assert_eq!([find("4", "3"), find("2:4", ""), find("2", "3")], [Some(2), Some(3), Some(4)]);
    }

    #[test]
    fn a_difference_that_the_changes_omit_is_found() {
        let listing = |emails: [(u32, bool); 2]| {
            let keywords: BTreeMap<_, _> = emails.map(|(id, seen)| (id.to_string(), json!(seen))).into();
            Emails { state: Value::Null, ids: keywords.keys().cloned().collect(), keywords }
        };
        let old = listing([(1, false), (2, false)]);
        let new = listing([(2, true), (3, false)]);
        let all = json!({"destroyed": [1], "updated": [2], "created": [3]});
        assert_eq!(new.unreported(&old, &all), None);
        for (name, id) in [("destroyed", "1"), ("updated", "2"), ("created", "3")] {
            let mut changes = all.clone();
            changes.as_object_mut().unwrap().remove(name);
            assert_eq!(new.unreported(&old, &changes).as_deref(), Some(id));
        }
    }
}
