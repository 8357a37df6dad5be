//! Downloads the feeds of other sites, and keeps the last good file of each (decision 163).
//!
//! Invariants:
//! - A file takes effect only after it is on disk, so its time of issue never falls, even over a restart.
//! - A feed belongs to its URL and key. After a change of either, it starts empty.
//! - A feed that fails or stalls does not delay the others.

mod publish;

pub(crate) use publish::Published;

use crate::update::{Error, RETRY_INTERVAL, download, one_line};
use crate::{FeedSettings, SpamFilter};
use arc_swap::ArcSwap;
use estafette_egress::{Http, Net};
use estafette_model::FilterFeedStatus;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_spam_checks::feed::{FILE_MAX_BYTES, Feed};
use estafette_spam_checks::sketch::{Checksum, Sketch, TextHash};
use estafette_storage::now_ms;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::task::spawn_blocking;

/// The subscribed feeds on this node.
#[derive(Default)]
pub(crate) struct Feeds {
    in_use: ArcSwap<Vec<(FeedSettings, Arc<Feed>)>>,
    /// The time and the error of the last download of each feed, by [`name_of`].
    checked: Mutex<HashMap<String, (u64, Option<String>)>>,
    /// Held while the files and `in_use` change.
    installing: Mutex<()>,
    /// Restarts the downloads after a change of their settings.
    changed: Arc<tokio::sync::Notify>,
}

impl Feeds {
    pub(crate) fn follow(&self, old: &crate::Settings, new: &crate::Settings) {
        if old.feeds != new.feeds || old.update_interval != new.update_interval {
            self.changed.notify_one();
        }
    }

    fn get(&self, source: &FeedSettings) -> Option<Arc<Feed>> {
        let in_use = self.in_use.load();
        in_use.iter().find(|(known, _)| is_same(known, source)).map(|(_, feed)| Arc::clone(feed))
    }
}

fn is_same(one: &FeedSettings, other: &FeedSettings) -> bool {
    one.url == other.url && one.key == other.key
}

/// Returns the name of the file that holds a feed.
fn name_of(source: &FeedSettings) -> String {
    Checksum::of(format!("{} {}", source.url, source.key).as_bytes()).to_string()
}

/// Returns the host of a feed. Recipients see it, and the rest of the URL may be a secret.
fn host_of(source: &FeedSettings) -> String {
    let url = source.url.parse::<hyper::Uri>().ok();
    url.as_ref().and_then(hyper::Uri::host).unwrap_or_default().to_owned()
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, net: &Net, jobs: &mut Jobs) {
    let context = (Arc::clone(spam_filter), net.http().unguarded().with_plaintext());
    jobs.restart_on(&spam_filter.feeds.changed, &context, |context, jobs| {
        let (spam_filter, _) = context;
        let settings = spam_filter.settings();
        if !settings.feeds.is_empty() {
            let interval = settings.update_interval.get();
            let job = Job::every("filter-feeds", interval).at_once();
            jobs.add(job.backoff(RETRY_INTERVAL.min(interval), interval), context, run);
        } else if !spam_filter.feeds.in_use.load().is_empty() {
            jobs.add(Job::continuous("filter-feeds"), context, run);
        }
    });
}

async fn run((spam_filter, http): (Arc<SpamFilter>, Http)) -> JobResult {
    let this = Arc::clone(&spam_filter);
    spawn_blocking(move || this.drop_unsubscribed_feeds()).await?;
    let settings = spam_filter.settings();
    let fetches = settings.feeds.iter().map(|source| check(&spam_filter, &http, source));
    let errors = futures_util::future::join_all(fetches).await;
    errors.into_iter().flatten().next().map_or(Ok(Done), |error| Err(error.into()))
}

/// Downloads one feed, and returns the error.
async fn check(spam_filter: &Arc<SpamFilter>, http: &Http, source: &FeedSettings) -> Option<String> {
    let error =
        fetch(Arc::clone(spam_filter), http, source.clone()).await.err().map(|error| one_line(&error));
    spam_filter.feeds.checked.lock().insert(name_of(source), (now_ms(), error.clone()));
    error.map(|error| format!("cannot renew the feed of {}: {error}", host_of(source)))
}

async fn fetch(spam_filter: Arc<SpamFilter>, http: &Http, source: FeedSettings) -> Result<(), Error> {
    let file = download(http, &source.url, FILE_MAX_BYTES).await?;
    spawn_blocking(move || spam_filter.install_feed(source, &file)).await?
}

impl SpamFilter {
    fn feeds_folder(&self) -> PathBuf {
        self.mail.store().dir().join("filter-feeds")
    }

    /// Puts the stored feeds into use, before the node accepts mail. Blocks.
    pub(crate) fn load_stored_feeds(&self) {
        let mut feeds = Vec::new();
        for source in &self.settings().feeds {
            let Ok(file) = std::fs::read_to_string(self.feeds_folder().join(name_of(source))) else {
                continue;
            };
            match Feed::verify(&file, &source.key) {
                Ok(feed) => feeds.push((source.clone(), Arc::new(feed))),
                Err(error) => tracing::error!(%error, feed = host_of(source), "cannot use the stored feed"),
            }
        }
        self.feeds.in_use.store(Arc::new(feeds));
    }

    /// Verifies and stores a file, and puts it into use. Blocks.
    fn install_feed(&self, source: FeedSettings, file: &str) -> Result<(), Error> {
        let feed = Feed::verify(file, &source.key)?;
        let _installing = self.feeds.installing.lock();
        feed.check_time(self.feeds.get(&source).as_deref(), now_ms())?;
        estafette_node::write_private(&self.feeds_folder().join(name_of(&source)), file.as_bytes())?;
        let mut feeds = Vec::clone(&self.feeds.in_use.load());
        feeds.retain(|(known, _)| !is_same(known, &source));
        feeds.push((source, Arc::new(feed)));
        self.feeds.in_use.store(Arc::new(feeds));
        Ok(())
    }

    /// Removes the feeds that are no longer in the settings, with their files. Blocks.
    fn drop_unsubscribed_feeds(&self) {
        let _installing = self.feeds.installing.lock();
        let names: Vec<String> = self.settings().feeds.iter().map(name_of).collect();
        let mut feeds = Vec::clone(&self.feeds.in_use.load());
        feeds.retain(|(source, _)| names.contains(&name_of(source)));
        self.feeds.in_use.store(Arc::new(feeds));
        self.feeds.checked.lock().retain(|name, _| names.contains(name));
        for file in std::fs::read_dir(self.feeds_folder()).into_iter().flatten().flatten() {
            if !names.iter().any(|name| file.file_name() == name.as_str())
                && let Err(error) = std::fs::remove_file(file.path())
            {
                tracing::warn!(%error, file = %file.path().display(), "cannot delete the file of a former feed");
            }
        }
    }

    /// Returns the host and the weight of each feed that lists a text.
    pub(crate) fn listing_feeds(&self, sketch: &Sketch) -> Vec<(String, u16)> {
        let settings = self.settings();
        if settings.feeds.is_empty() {
            return Vec::new();
        }
        let Some(text) = TextHash::of(sketch) else { return Vec::new() };
        let lists = |source: &&FeedSettings| {
            self.feeds.get(source).is_some_and(|feed| !feed.is_expired(now_ms()) && feed.lists(&text))
        };
        settings.feeds.iter().filter(lists).map(|source| (host_of(source), source.weight)).collect()
    }

    /// Returns the state of each subscribed feed on this node.
    pub(crate) fn feed_statuses(&self) -> Vec<FilterFeedStatus> {
        let status = |source: &FeedSettings| {
            let feed = self.feeds.get(source);
            let current = feed.as_ref().filter(|feed| !feed.is_expired(now_ms()));
            let checked = self.feeds.checked.lock().get(&name_of(source)).cloned();
            FilterFeedStatus {
                url: source.url.clone(),
                checksums: current.map_or(0, |feed| feed.checksums().len() as u64),
                issued_ms: feed.as_ref().map(|feed| feed.issued_ms),
                checked_ms: checked.as_ref().map(|(time_ms, _)| *time_ms),
                error: checked.and_then(|(_, error)| error),
            }
        };
        self.settings().feeds.iter().map(status).collect()
    }
}
