//! Builds and signs the feed of this site from the memory of reports.
//!
//! Invariants:
//! - A text is listed only if it was bulk mail and two customers have reported it. Its checksum holds only
//!   what their copies have in common.
//! - Anybody may ask for the feed, so a node spends at most a small share of its time on building it.

use crate::SpamFilter;
use crate::memory::{find, rows};
use crate::update::Error;
use bytes::Bytes;
use estafette_spam_checks::feed::{CHECKSUMS_MAX, FeedKey};
use estafette_spam_checks::memory::{Mark, Subject};
use estafette_spam_checks::sketch::Likeness;
use estafette_storage::now_ms;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;

/// A file is served for so many times the duration of its build, within these limits.
const SERVED_PER_BUILT: u32 = 100;
const SERVED_MIN: Duration = Duration::from_secs(1);
const SERVED_MAX: Duration = Duration::from_secs(600);

/// The last file that this node has built.
#[derive(Default)]
pub(crate) struct Published(Arc<tokio::sync::Mutex<Option<Built>>>);

struct Built {
    file: Bytes,
    public_key: String,
    until: Instant,
}

impl SpamFilter {
    /// Returns the private key, if the site publishes a feed.
    fn feed_key(&self) -> Option<FeedKey> {
        let settings = self.settings();
        match settings.feed_secret.0.as_str() {
            _ if !settings.publish_feed => None,
            "" => FeedKey::from_secret(&self.directory.data_key().derive_lasting("filter feed")),
            secret => FeedKey::from_secret(secret.as_bytes()),
        }
    }

    /// Returns the key for subscribers, if the site publishes a feed.
    pub(crate) fn feed_public_key(&self) -> Option<String> {
        self.feed_key().map(|key| key.public())
    }

    /// Returns the signed feed of this site, or `None` unless `filter.publish_feed` is set.
    ///
    /// # Errors
    /// If the memory of reports cannot be read.
    #[crate::boxed]
    pub async fn feed_file(self: Arc<Self>) -> Result<Option<Bytes>, Error> {
        let Some(key) = self.feed_key() else { return Ok(None) };
        let public_key = key.public();
        let mut last = Arc::clone(&self.published.0).lock_owned().await;
        let is_current = |built: &&Built| built.public_key == public_key && Instant::now() < built.until;
        if let Some(built) = last.as_ref().filter(is_current) {
            return Ok(Some(built.file.clone()));
        }
        // The thread holds the lock, so a client that hangs up cannot start a second build.
        let build = spawn_blocking(move || -> Result<Option<Bytes>, Error> {
            let began = Instant::now();
            let file = Bytes::from(self.build_feed(&key)?);
            let served = began.elapsed().saturating_mul(SERVED_PER_BUILT).clamp(SERVED_MIN, SERVED_MAX);
            *last = Some(Built { file: file.clone(), public_key, until: Instant::now() + served });
            Ok(Some(file))
        });
        build.await?
    }

    /// Blocks.
    fn build_feed(&self, key: &FeedKey) -> Result<String, Error> {
        let store = self.mail.store();
        let now_ms = now_ms();
        let mut checksums = Vec::new();
        // The reports for which a near-identical text has been examined.
        let mut examined = HashSet::new();
        for (number, text) in rows::bulk_texts(store, CHECKSUMS_MAX)? {
            if examined.contains(&number) {
                continue;
            }
            let mut found = find(store, Subject::Text, &Mark::Text(text), now_ms)?;
            found.votes.retain(|(_, likeness)| *likeness == Likeness::NearIdentical);
            examined.extend(found.votes.iter().map(|(vote, _)| vote.number));
            checksums.extend(found.agreed_by_customers(&text));
        }
        // The order of the reports is nobody else's business.
        checksums.sort_unstable_by_key(|checksum| checksum.0);
        checksums.dedup();
        Ok(key.sign(now_ms, &checksums))
    }
}
