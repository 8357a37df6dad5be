//! The memory of reports at run time: remembers reports, and recalls them for a scan (decision 163).
//!
//! Invariants:
//! - Nothing is published until the cluster format of version 0.2 is active.
//! - Rows are read on scan threads and blocking threads only. An unreadable row counts as missing.

pub(crate) mod rows;

use crate::SpamFilter;
use crate::scan::{author_of, name_of};
use estafette_directory::FORMAT_V0_2;
use estafette_raft::MachineError;
use estafette_spam_checks::attribution::Attribution;
use estafette_spam_checks::evidence::{Bulk, History};
use estafette_spam_checks::identity::Identity;
use estafette_spam_checks::memory::{
    Change, Found, Key, LinkUse, Mark, Opinion, Recalled, Report, Subject, Wording,
};
use estafette_spam_checks::sketch::{Checksum, Checksums, Likeness, TextHash};
use estafette_spam_checks::stages::apply_own_reports;
use estafette_spam_checks::state::{Audience, Event, Reputation};
use estafette_spam_checks::verdict::StageResult;
use estafette_spam_checks::{Attachment, Link, Message, registrable_domain};
use estafette_storage::{BlobHash, Read, now_ms};
use estafette_types::AccountId;
use quick_cache::sync::Cache;
use std::collections::BTreeSet;

/// Smaller attachments (by encoded size) are too generic to be recorded as spam.
const SIGNIFICANT_FILE_MIN_BYTES: usize = 256;
/// The most attachments, and the most linked domains and pages, by which a message is recognized.
const FILES_MAX: usize = 4;
const LINKS_MAX: usize = 6;
/// The most links of a message that are examined to find those.
const EXAMINED_LINKS_MAX: usize = 200;
/// The most linked domains whose use a node caches, and for how long.
const CACHED_LINKS_MAX: usize = 16_384;
const LINK_CACHED_MS: u64 = 10 * 60 * 1000;

/// The use of recently linked domains, each with the time at which it was read.
pub(crate) struct LinkCache(Cache<Key, (LinkUse, u64)>);

impl Default for LinkCache {
    fn default() -> LinkCache {
        LinkCache(Cache::new(CACHED_LINKS_MAX))
    }
}

/// What the delivery of a scanned message adds to the memory.
#[derive(Default)]
pub(crate) struct Observed {
    /// The linked domains whose use is due to be recorded, each with whether it has spam reports.
    links: Vec<(Key, LinkUse, bool)>,
    /// A report on the same text, which is not known to be bulk mail yet.
    bulk_report: Option<u64>,
}

/// A reported message, as far as the memory is concerned.
#[derive(Clone, Copy)]
pub(crate) struct ReportedMessage<'a> {
    pub(crate) account: AccountId,
    pub(crate) blob: BlobHash,
    pub(crate) message: &'a Message<'a>,
    /// Whether the message was delivered to the account.
    pub(crate) has_receipt: bool,
}

/// Yields the attachments that reports count against. Images are often shared logos, and small files can
/// be identical by chance.
pub(crate) fn significant_files<'m, 'a>(
    message: &'m Message<'a>,
) -> impl Iterator<Item = &'m Attachment<'a>> {
    message
        .files()
        .iter()
        .filter(|file| !file.is_image() && file.encoded_bytes() >= SIGNIFICANT_FILE_MIN_BYTES)
}

/// Returns the current votes on a part of a message.
pub(crate) fn find(
    rows: &dyn Read,
    subject: Subject,
    mark: &Mark,
    now_ms: u64,
) -> Result<Found, MachineError> {
    let mut votes = Vec::new();
    for key in mark.keys() {
        let current = rows::votes(rows, key)?.into_iter().filter(|vote| vote.is_current(now_ms));
        let compared = current.map(|vote| (vote, mark.likeness(&vote)));
        votes.extend(compared.filter(|(_, likeness)| *likeness != Likeness::Unrelated));
    }
    votes.sort_unstable_by_key(|(vote, _)| vote.number);
    votes.dedup();
    Ok(Found { subject, votes })
}

fn or_default<T: Default>(read: Result<T, MachineError>) -> T {
    read.unwrap_or_else(|error| {
        tracing::debug!(%error, "cannot read the memory of reports");
        T::default()
    })
}

fn message_key(blob: BlobHash) -> Key {
    Key::of_content(&Checksum::of(&blob.0))
}

/// Returns the marks of the text and of the attachments. That of the text comes first.
fn content_marks(message: &Message<'_>, checksums: &Checksums) -> Vec<(Subject, Mark)> {
    let exact = |checksum: Checksum| Mark::Exact(Key::of_content(&checksum));
    let text = match (TextHash::of(&checksums.sketch), checksums.sketch.picture) {
        (Some(text), _) => Mark::Text(text),
        // The image may be a logo, so the few words beside it must be the same too.
        (None, Some(_)) => exact(checksums.content.unwrap_or(checksums.exact)),
        // Anybody may write the same few words.
        (None, None) => exact(checksums.of_author(&author_of(message))),
    };
    let files = significant_files(message).take(FILES_MAX).map(|file| {
        let page = file.page.as_ref().and_then(TextHash::of_page);
        let mark = page.map_or_else(|| exact(Checksum::of_attachment(file)), Mark::Text);
        (Subject::File(name_of(file)), mark)
    });
    [(Subject::Text, text)].into_iter().chain(files).collect()
}

/// Returns the kind of a message's text. `sender` is the envelope sender.
pub(crate) fn wording(message: &Message<'_>, sender: &str, text: Option<&Attribution>) -> Wording {
    let has = |name, mark| message.field(name).is_some_and(|value| value.to_ascii_lowercase().contains(mark));
    if sender.is_empty() && (has("content-type", "multipart/report") || has("from", "mailer-daemon")) {
        Wording::Bounce
    } else if text.is_some_and(|text| text.names_site || text.is_post_or_invitation) {
        Wording::Template
    } else {
        Wording::Own
    }
}

impl SpamFilter {
    /// Returns whether the cluster format allows the memory.
    pub(crate) fn has_memory(&self) -> bool {
        self.directory.read().format() >= FORMAT_V0_2
    }

    /// Returns whether a registrable domain is well known, or has long been linked in wanted mail. It may
    /// read one row.
    pub(crate) fn is_established_link(&self, domain: &str) -> bool {
        self.phishing.load().is_widely_linked(domain)
            || self.link_use(Key::of_link(domain), now_ms()).is_established()
    }

    fn link_use(&self, domain: Key, now_ms: u64) -> LinkUse {
        let cached =
            self.links.0.get(&domain).filter(|(_, read_ms)| now_ms.abs_diff(*read_ms) < LINK_CACHED_MS);
        if let Some((known, _)) = cached {
            return known;
        }
        let known = or_default(rows::link_page(self.mail.store(), domain)).get(domain, rows::day(now_ms));
        self.links.0.insert(domain, (known, now_ms));
        known
    }

    /// Returns the first linked domains that are not well known, and the first pages on shared hosts. Each
    /// comes with whether it is a domain.
    fn link_names(&self, message: &Message<'_>) -> Vec<(String, bool)> {
        let phishing = self.phishing.load();
        let links = message.links().iter().chain(message.pages().flat_map(|page| &page.links));
        let mut names: Vec<(String, bool)> = Vec::new();
        let mut previous: Option<&Link> = None;
        for link in links.take(EXAMINED_LINKS_MAX).filter(|link| link.site().contains('.')) {
            // Most links of a message have the host of the link before them.
            if previous.replace(link).is_some_and(|previous| previous.host() == link.host()) {
                continue;
            }
            let name = match phishing.is_widely_linked(link.site()) {
                true => phishing.hosted_page(link).map(|page| (page, false)),
                false => Some((link.site().to_owned(), true)),
            };
            names.extend(name.filter(|name| !names.contains(name)));
            if names.len() == LINKS_MAX {
                break;
            }
        }
        names
    }

    fn find_votes(&self, subject: Subject, mark: &Mark, now_ms: u64) -> Option<Found> {
        or_default(find(self.mail.store(), subject, mark, now_ms).map(Some))
            .filter(|found| !found.votes.is_empty())
    }

    /// Adds the votes on a message to `history`, which must hold its campaign and its sender.
    pub(crate) fn recall(
        &self,
        message: &Message<'_>,
        checksums: &Checksums,
        audience: Audience,
        history: &mut History,
    ) -> Observed {
        let mut observed = Observed::default();
        if !self.has_memory() {
            return observed;
        }
        let now_ms = now_ms();
        let recalled = &mut history.reports;
        recalled.audience = audience;
        let content = content_marks(message, checksums).into_iter();
        recalled.found.extend(content.filter_map(|(subject, mark)| self.find_votes(subject, &mark, now_ms)));
        if history.bulk.is_some_and(|bulk| self.is_bulk(bulk)) {
            let text = recalled.found.iter().find(|found| found.subject == Subject::Text);
            let mut votes = text.into_iter().flat_map(|found| &found.votes);
            let first = votes.find(|(vote, likeness)| {
                vote.opinion.is_spam && vote.text.is_some() && *likeness == Likeness::NearIdentical
            });
            let is_new = |number: &u64| !or_default(rows::is_bulk(self.mail.store(), *number));
            observed.bulk_report = first.map(|(vote, _)| vote.number).filter(is_new);
        }
        for (name, is_domain) in self.link_names(message) {
            let key = Key::of_link(&name);
            let known = is_domain.then(|| self.link_use(key, now_ms));
            let found = match known {
                Some(known) if known.is_established() => None,
                _ => self.find_votes(Subject::Link(name), &Mark::Exact(key), now_ms),
            };
            let is_reported =
                found.iter().flat_map(|found| &found.votes).any(|(vote, _)| vote.opinion.is_spam);
            let used = known.and_then(|known| known.after_use(rows::day(now_ms)));
            observed.links.extend(used.map(|used| (key, used, is_reported)));
            recalled.found.extend(found);
        }
        self.recall_sender(history);
        observed
    }

    /// Adds the votes on the sender, or replaces those on the one that a prefix scan has presumed.
    pub(crate) fn recall_sender(&self, history: &mut History) {
        let identity = history.identity.as_ref();
        let recalled = &mut history.reports;
        recalled.found.retain(|found| !matches!(found.subject, Subject::Sender(_)));
        recalled.reputation = history.reputation;
        recalled.sender = identity.map(|identity| Key::of_sender(&identity.site_name()));
        recalled.author = identity.map(|identity| Key::of_sender(&identity.user_name()));
        let Some((identity, key)) = identity.zip(recalled.sender) else { return };
        let Some(found) = self.find_votes(Subject::Sender(identity.site_name()), &Mark::Exact(key), now_ms())
        else {
            return;
        };
        // The same reports must not count against a domain as the sender and again as a link.
        let own_link = Subject::Link(registrable_domain(&identity.domain).to_owned());
        for link in recalled.found.iter_mut().filter(|link| link.subject == own_link) {
            link.votes.retain(|(vote, _)| vote.opinion.sender != Some(key));
        }
        recalled.found.push(found);
    }

    /// Replaces the result of `reported_hash` with one that includes the reports of the account itself, and
    /// those of its customer.
    pub(crate) fn apply_own_reports(
        &self,
        results: &mut Vec<StageResult>,
        reports: &Recalled,
        account: AccountId,
    ) {
        if !reports.found.is_empty() {
            apply_own_reports(
                results,
                reports,
                Audience::Customer(self.training_customer(account)),
                account.0,
            );
        }
    }

    fn is_bulk(&self, campaign: Bulk) -> bool {
        // Reports lower the threshold of the campaign itself, down to two recipients.
        campaign.recipients >= self.bulk_threshold()
    }

    /// Returns the events for a delivered message. `is_wanted` says that it was ham for all recipients.
    pub(crate) fn memory_events(
        &self,
        observed: Observed,
        recalled: &Recalled,
        is_wanted: bool,
    ) -> Vec<Event> {
        let mut changes = Vec::from_iter(observed.bulk_report.map(Change::Bulk));
        // Spam that passes must not establish a domain that users have reported.
        let is_good = recalled.reputation.is_some_and(Reputation::is_good);
        let mut linked = Vec::new();
        for (domain, used, is_reported) in observed.links {
            if is_wanted && recalled.sender.is_some() && (is_good || !is_reported) {
                self.links.0.insert(domain, (used, now_ms()));
                linked.push(domain);
            }
        }
        if !linked.is_empty() {
            changes.push(Change::Linked(linked));
        }
        changes.into_iter().map(Event::Memory).collect()
    }

    /// Remembers a report, or its withdrawal. Without a receipt, a report only withdraws the opposite one.
    /// Blocks.
    pub(crate) fn remember(&self, reported: ReportedMessage<'_>, marked: crate::Report) {
        if !self.has_memory() {
            return;
        }
        let withdrawal = |was_spam| Change::Withdrawn {
            account: reported.account.0,
            message: message_key(reported.blob),
            was_spam,
        };
        let is_spam = marked == crate::Report::Spam;
        let change = match marked {
            crate::Report::Withdrawn { was_spam } => withdrawal(was_spam),
            _ if reported.has_receipt => Change::Reported(Box::new(self.report_of(reported, is_spam))),
            _ => withdrawal(!is_spam),
        };
        self.publish(Event::Memory(change));
    }

    fn report_of(&self, reported: ReportedMessage<'_>, is_spam: bool) -> Report {
        let ReportedMessage { account, blob, message, .. } = reported;
        let checksums = Checksums::of(message);
        let identity = self.identity_of_stored(message);
        let sender = identity.as_ref().map(Identity::site_name);
        let reputation = sender.as_deref().and_then(|name| self.reputation(name, Audience::Everybody));
        let opinion = Opinion {
            account: account.0,
            customer: self.training_customer(account),
            is_confined: self.confinement(account).is_some(),
            is_spam,
            sender: sender.as_deref().map(Key::of_sender),
            author: identity.map(|identity| Key::of_sender(&identity.user_name())),
            is_sender_established: reputation.is_some_and(|known| known.is_established && !known.is_bad()),
        };
        let content = content_marks(message, &checksums);
        let mut marks: Vec<Mark> = content.into_iter().map(|(_, mark)| mark).collect();
        let links = self.link_names(message).into_iter().filter(|(name, _)| !self.is_established_link(name));
        marks.extend(links.map(|(name, _)| Mark::Exact(Key::of_link(&name))));
        marks.extend(opinion.sender.map(Mark::Exact));
        let limits = self.limits();
        let campaign = self.state.read().campaigns().find(&checksums, &[], Audience::Everybody, 0, &limits);
        let is_bulk = campaign.is_some_and(|(_, campaign)| self.is_bulk(campaign));
        Report { opinion, message: message_key(blob), marks, is_bulk }
    }

    /// Returns the IDs of those `accounts` that have a report in the memory, or may have one.
    pub(crate) async fn reporters_among(&self, accounts: &BTreeSet<AccountId>) -> BTreeSet<u64> {
        let all: BTreeSet<u64> = accounts.iter().map(|account| account.0).collect();
        let store = self.mail.store().clone();
        let mut reporters = all.clone();
        let read = tokio::task::spawn_blocking(move || {
            reporters.retain(|account| rows::has_reports(&store, *account).unwrap_or(true));
            reporters
        });
        read.await.unwrap_or(all)
    }
}
