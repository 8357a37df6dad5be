//! Matches complaints and late bounces to sent mail in the message log (decision 108).
//!
//! Every recipient knows the IDs of a message, so they prove a report only if there is one recipient.
//! Otherwise the report must come from the mail system of the recipient that it names.
//!
//! Invariants:
//! - A report changes only a recipient that the submitter named, and only from the status `sent`.
//! - An address counts against an account once a day, at the time when the message was sent.
//! - A reporter that the operator does not trust speaks only for its own recipients.
//! - A report leads to a hold only with the random queue ID, because a Message-ID may be predictable.

use crate::machine::Reported;
use crate::signals::blames_sender;
use crate::{Limiter, Report, SentCounts, Settings};
use estafette_directory::matches_entry;
use estafette_mailstore::Gathered;
use estafette_message::registrable_domain;
use estafette_message_log::{
    Body, DAY_MS, Delivery, Destination, Event, Filter, Origin, Position, QueueId, Record, Reply, Scope,
    Search, Status, Trace, Viewer,
};
use estafette_model::{SendingOutcomes, phrase};
use estafette_node::admission::Claimant;
use estafette_spam_checks::state::ContactHash;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// The longest time for which a session waits for the search.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// How often, and at which interval, a report looks for the result of an attempt that it has overtaken.
const POLLS: (u32, Duration) = (10, Duration::from_millis(200));
/// The most messages with one Message-ID that are compared with a report.
const CANDIDATES_MAX: usize = 16;
/// The most accepting hosts whose addresses are looked up for one report.
const HOSTS_MAX: usize = 4;
/// A Message-ID with a shorter left part may be a counter, which a stranger could guess.
const LONG_ID_BYTES: usize = 16;
/// The share of the recipients that must complain through a trusted feedback loop, in percent.
const TRUSTED_PERCENT: u64 = 1;
/// The share for other reporters, in percent. They may have invented their recipients.
const UNTRUSTED_PERCENT: u64 = 10;
/// The local parts that mail systems reserve for themselves, and at which they take complaints.
const ROLES: [&str; 7] =
    ["mailer-daemon", "postmaster", "abuse", "fbl", "feedback", "feedbackloop", "complaints"];
/// The number of [`ROLES`] that no provider gives to a user (RFC 2142). They speak for all its domains.
const RESERVED_ROLES: usize = 3;

/// How a report has arrived.
pub struct Reporter<'a> {
    /// The queue ID of the report.
    pub id: QueueId,
    /// The address of the SMTP client.
    pub client: IpAddr,
    /// The From address in lower case, if SPF or DKIM authenticates its domain.
    pub author: Option<&'a str>,
    /// The envelope recipients.
    pub to: &'a [String],
    /// The account behind the first of them.
    pub addressee: Option<AccountId>,
}

/// How a report is to be delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handling {
    /// The filter decides.
    Filter,
    /// The report is a complaint about the sent message with this ID, and no spam.
    Allow(QueueId),
    /// The report is a complaint, and a part of the message log is unavailable.
    Defer,
}

/// The message of a report.
struct Found {
    trace: Trace,
    /// Whether the report has an ID that probably only the recipients of this message know.
    has_secret: bool,
}

/// A recipient for which a report is credible.
struct Confirmed {
    address: String,
    /// The server that had accepted the message.
    host: String,
    sent_ms: u64,
    /// `None` for a complaint.
    cause: Option<Reply>,
    /// Whether neither a stranger nor another recipient can have caused the report.
    is_proven: bool,
}

/// Returns the reason for a hold, if enough recipients of the last 24 hours have complained.
pub(crate) fn complaints(day: &SentCounts, settings: &Settings) -> Option<String> {
    let complaints = day.complaints;
    let recipients = day.recipients.max(day.complaints);
    let reaches = |count: u32, least: u32, percent: u64| {
        count.min(day.new_recipients) >= least && u64::from(count) * 100 >= u64::from(recipients) * percent
    };
    let least = settings.hijack_complaints;
    let is_suspect = reaches(day.trusted_complaints, least, TRUSTED_PERCENT)
        || reaches(complaints, least.saturating_mul(2), UNTRUSTED_PERCENT);
    (least > 0 && is_suspect)
        .then(|| format!("{complaints} of {recipients} recipients complained in the last 24 hours"))
}

fn split(address: &str) -> (&str, &str) {
    address.rsplit_once('@').unwrap_or((address, ""))
}

pub(crate) fn is_role(address: &str) -> bool {
    ROLES.iter().any(|role| role.eq_ignore_ascii_case(split(address).0))
}

/// The recipients that the submitter named.
fn addressed(trace: &Trace) -> impl Iterator<Item = &Delivery> {
    trace.deliveries.iter().filter(|one| one.recipient.is_direct && one.recipient.is_accepted())
}

fn submitter(trace: &Trace) -> Option<AccountId> {
    trace.message.submitter.as_ref()?.party.account.filter(|_| trace.message.origin == Origin::Submission)
}

fn entry_of<'a>(report: &'a Report, delivery: &Delivery) -> Option<&'a (String, Option<Reply>)> {
    let address = delivery.recipient.address.to_lowercase();
    report.named.iter().find(|(named, _)| *named == address)
}

fn names_any(report: &Report, trace: &Trace) -> bool {
    addressed(trace).any(|one| entry_of(report, one).is_some())
}

/// The recipients that a report is about. A sole recipient may be redacted, or have another name.
fn concerned<'a>(report: &Report, trace: &'a Trace) -> Vec<&'a Delivery> {
    let is_sole = addressed(trace).count() == 1;
    addressed(trace).filter(|one| is_sole || entry_of(report, one).is_some()).collect()
}

/// Whether `author` is the recipient, or a role address of its domain or of its provider.
fn speaks_for(author: &str, address: &str, host: &str, trace: &Trace) -> bool {
    let is_own = |name: &str| registrable_domain(&name.to_lowercase()) == registrable_domain(split(author).1);
    let is_recipient = || addressed(trace).any(|one| one.recipient.address.eq_ignore_ascii_case(author));
    let is_provider = ROLES.iter().take(RESERVED_ROLES).any(|role| *role == split(author).0) && is_own(host);
    author.eq_ignore_ascii_case(address)
        || (is_role(author) && (is_own(split(address).1) || is_provider) && !is_recipient())
}

/// Identifies a mailbox, whatever detail and dots its owner adds to the address.
fn mailbox(account: AccountId, address: &str) -> u64 {
    let (local, domain) = split(address);
    let user = local.split('+').next().unwrap_or(local).replace('.', "");
    let ContactHash(hash) = ContactHash::new(account.0, &format!("{user}@{domain}"));
    hash.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

impl Limiter {
    /// Records a report in the log entry of its message, and counts it. A repetition changes nothing.
    #[crate::boxed]
    pub async fn take_report(&self, report: &Report, reporter: &Reporter<'_>) -> Handling {
        let is_complaint = report.cause.is_none();
        let done = |result: &'static str, handling: Handling| {
            let kind = if is_complaint { "complaint" } else { "bounce" };
            metrics::counter!("estafette_feedback_reports_total", "kind" => kind, "result" => result)
                .increment(1);
            if is_complaint { handling } else { Handling::Filter }
        };
        if is_complaint && reporter.author.is_none() {
            return done("ignored", Handling::Filter);
        }
        let (trace, confirmed) =
            match tokio::time::timeout(SEARCH_TIMEOUT, self.examine(report, reporter)).await {
                Ok(Gathered { value: Some(matched), .. }) => matched,
                Ok(Gathered { unreachable, .. }) if unreachable.is_empty() => {
                    return done("unmatched", Handling::Filter);
                }
                _ => return done("unavailable", Handling::Defer),
            };
        let is_trusted = self.is_trusted(report, reporter);
        // Otherwise one received message would let a spammer pass the filter of every mailbox.
        let is_expected = is_trusted
            || reporter.to.iter().all(|to| is_role(to) || to.eq_ignore_ascii_case(&trace.message.sender))
            || (reporter.to.len() == 1 && !confirmed.is_empty());
        let handling = if is_expected { Handling::Allow(trace.id) } else { Handling::Filter };
        let Some(account) = submitter(&trace).filter(|_| !confirmed.is_empty()) else {
            return done("ignored", handling);
        };
        if !self.mail.amend_log(confirmed.iter().map(|one| one.record(&trace, reporter)).collect()).await {
            return done("unavailable", Handling::Defer);
        }
        if self.settings.load().enabled {
            confirmed.iter().for_each(|one| self.count_report(account, one, is_trusted));
        }
        done("recorded", handling)
    }

    fn is_trusted(&self, report: &Report, reporter: &Reporter<'_>) -> bool {
        let settings = self.settings.load();
        let is_listed =
            |author| settings.feedback_loops.iter().any(|entry| matches_entry(&entry.to_lowercase(), author));
        report.cause.is_none() && reporter.author.is_some_and(is_listed)
    }

    async fn examine(
        &self,
        report: &Report,
        reporter: &Reporter<'_>,
    ) -> Gathered<Option<(Trace, Vec<Confirmed>)>> {
        let to = reporter.to.first().and_then(|to| Address::parse(to).ok());
        let claimant =
            to.map_or(Claimant::SERVER, |to| Claimant::domain_named(&self.directory().read(), &to.domain));
        let permit = self.searches.acquire(claimant).await;
        let Gathered { value, unreachable } = self.find(report, reporter).await;
        drop(permit);
        let is_sent = |Found { trace, .. }: &Found| {
            let is_returned = reporter.to.iter().all(|to| to.eq_ignore_ascii_case(&trace.message.sender));
            submitter(trace).is_some() && (report.cause.is_none() || is_returned)
        };
        let Some(Found { mut trace, has_secret }) = value.filter(is_sent) else {
            return Gathered { value: None, unreachable };
        };
        for _ in 0..POLLS.0 {
            if !concerned(report, &trace)
                .iter()
                .any(|one| matches!(one.latest().status, Status::Queued | Status::Deferred))
            {
                break;
            }
            tokio::time::sleep(POLLS.1).await;
            let again = self.mail.trace(trace.id, &Viewer::Operator).await;
            trace = again.value.filter(|_| again.unreachable.is_empty()).unwrap_or(trace);
        }
        // An unreachable shard may know of further recipients.
        let is_sole = has_secret && unreachable.is_empty() && addressed(&trace).count() == 1;
        // Anybody can put a Message-ID into mail to a mailbox of their own, and complain about that.
        let confirmed = match has_secret || report.cause.is_some() || names_any(report, &trace) {
            true => self.confirm(report, reporter, &trace, is_sole).await,
            false => Vec::new(),
        };
        let is_settled = unreachable.is_empty() || !confirmed.is_empty();
        Gathered { value: is_settled.then_some((trace, confirmed)), unreachable }
    }

    /// The newest known queue ID decides, because a submitter can write the older ones and the Message-ID.
    async fn find(&self, report: &Report, reporter: &Reporter<'_>) -> Gathered<Option<Found>> {
        for id in &report.queue_ids {
            let Gathered { value, unreachable } = self.mail.trace(*id, &Viewer::Operator).await;
            if value.is_some() || !unreachable.is_empty() {
                return Gathered { value: value.map(|trace| Found { trace, has_secret: true }), unreachable };
            }
        }
        let Some(search) = search(report, reporter) else {
            return Gathered { value: None, unreachable: std::collections::BTreeSet::new() };
        };
        let Gathered { value: page, unreachable } = self.mail.search_log(search).await;
        let mut traces = page.traces;
        let is_only = traces.len() == 1 && page.next.is_none();
        let is_secret =
            is_only && report.message_id.as_ref().is_some_and(|id| split(id).0.len() >= LONG_ID_BYTES);
        traces.retain(|trace| is_secret || names_any(report, trace));
        // Several accounts have sent this Message-ID to the address, so one may be imitating the other.
        let is_clear = traces.iter().all(|trace| submitter(trace) == traces.first().and_then(submitter));
        let newest = traces.into_iter().next().filter(|_| is_clear);
        let value = newest.map(|trace| Found { has_secret: is_secret && names_any(report, &trace), trace });
        Gathered { value, unreachable }
    }

    /// Selects the recipients whose entries the reporter may change.
    async fn confirm(
        &self,
        report: &Report,
        reporter: &Reporter<'_>,
        trace: &Trace,
        is_sole: bool,
    ) -> Vec<Confirmed> {
        let mut confirmed = Vec::new();
        let mut hosts = BTreeMap::<String, bool>::new();
        let concerned = concerned(report, trace);
        let is_certain = is_sole || self.is_trusted(report, reporter);
        for delivery in &concerned {
            let (
                Destination::Remote(address),
                Event { status: Status::Sent, reply: Some(reply), time_ms, .. },
            ) = (&delivery.recipient.destination, delivery.latest())
            else {
                continue;
            };
            let has_author =
                reporter.author.is_some_and(|author| speaks_for(author, address, &reply.host, trace));
            if !(is_certain || has_author || report.is_relayed || report.cause.is_none())
                && hosts.len() < HOSTS_MAX
                && !hosts.contains_key(&reply.host)
            {
                hosts.insert(reply.host.clone(), self.is_address_of(&reply.host, reporter.client).await);
            }
            // A recipient can send the message again in the submitter's name, and have that copy bounce.
            let queued_as = reply.text.split_once("queued as").map(|(_, id)| id);
            let ids = queued_as.zip(report.remote_id.as_ref());
            let is_same_copy = ids.is_some_and(|(words, id)| words.split_whitespace().any(|word| word == id));
            let is_other_copy = ids.is_some() && !is_same_copy;
            if is_certain || (!is_other_copy && (has_author || hosts.get(&reply.host) == Some(&true))) {
                let own = entry_of(report, delivery).filter(|_| concerned.len() > 1);
                let cause = own.map_or(&report.cause, |(_, cause)| cause).clone();
                confirmed.push(Confirmed {
                    address: address.clone(),
                    host: reply.host.clone(),
                    sent_ms: *time_ms,
                    cause,
                    is_proven: report.queue_ids.contains(&trace.id)
                        && (is_sole || is_same_copy || report.cause.is_none()),
                });
            }
        }
        confirmed
    }

    async fn is_address_of(&self, host: &str, client: IpAddr) -> bool {
        match host.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(address) => address == client,
            Err(_) => self.resolver.ips(host).await.is_ok_and(|answer| answer.records.contains(&client)),
        }
    }

    fn count_report(&self, account: AccountId, to: &Confirmed, is_trusted: bool) {
        let is_blamed =
            to.cause.as_ref().is_some_and(|cause| blames_sender(cause.code, cause.status, &cause.text));
        let bounces = u32::from(to.cause.is_some());
        let complaints = u32::from(to.cause.is_none());
        let reported = Reported {
            account,
            mailbox: mailbox(account, &to.address),
            sent_ms: to.sent_ms,
            counts: SentCounts {
                bounces: is_blamed.into(),
                complaints,
                trusted_complaints: is_trusted.into(),
                ..SentCounts::default()
            },
            rated: self.rated(account, &to.host),
            outcomes: SendingOutcomes { recipients: 0, bounces, complaints },
            is_proven: to.is_proven,
        };
        self.unreplicated.lock().add_report(reported);
    }
}

/// Searches by Message-ID. A bounce that returns nothing is about the day's last message to its address.
fn search(report: &Report, reporter: &Reporter<'_>) -> Option<Search> {
    let mut filter = Filter { is_outgoing: Some(true), ..Filter::default() };
    let (scope, since_ms, limit) = match &report.message_id {
        Some(id) => {
            filter.message_id.clone_from(id);
            (Scope::of_message_id(id), 0, CANDIDATES_MAX)
        }
        None if report.cause.is_some() && !report.returns_header => {
            filter.sender = reporter.to.first()?.to_lowercase();
            let mut named = report.named.iter().map(|(address, _)| address);
            let failed = named.find(|address| **address != filter.sender && !is_role(address))?;
            filter.recipient.clone_from(failed);
            (Scope::Account(reporter.addressee?), now_ms().saturating_sub(DAY_MS), 1)
        }
        None => return None,
    };
    let before = Position::at(now_ms().saturating_add(DAY_MS));
    Some(Search {
        scopes: vec![scope],
        viewer: Viewer::Operator,
        filter,
        before,
        after: None,
        since_ms,
        limit,
    })
}

impl Confirmed {
    fn record(&self, trace: &Trace, reporter: &Reporter<'_>) -> Record {
        let (status, description) = match self.cause {
            Some(_) => (Status::Bounced, phrase!("bounced-late")),
            None => (Status::Complained, phrase!("complained", name = reporter.author.unwrap_or_default())),
        };
        let event = Event {
            reply: self.cause.clone().map(|cause| Reply { host: self.host.clone(), ..cause }),
            dsn: Some(reporter.id),
            // The clock of the node that sent the message may be ahead.
            ..Event::new(now_ms().max(self.sent_ms.saturating_add(1)), status, description)
        };
        let body = Body::Updates(vec![(Destination::Remote(self.address.clone()), event)]);
        Record { id: trace.id, arrival_ms: trace.arrival_ms, body }
    }
}
