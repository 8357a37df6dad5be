//! Downloads signed updates of the rules and lists, and keeps the last good one (decision 106).
//!
//! Invariants:
//! - An update takes effect only after all its parts have compiled and it is on disk.
//! - The serial number never falls while the key that signed the stored update is trusted.
//! - The operator's own files and settings take precedence over an update.

use crate::{RulesError, SpamFilter, read_phishing};
use arc_swap::ArcSwapOption;
use bytes::Bytes;
use estafette_egress::{Http, HttpLimits, Net};
use estafette_model::FilterUpdateStatus;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_spam_checks::network::Weight;
use estafette_spam_checks::phishing::Phishing;
use estafette_spam_checks::rules::{self, Rules};
use estafette_spam_checks::update::Update;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const FILE_MAX_BYTES: usize = 4 * 1024 * 1024;
const SIGNATURE_MAX_BYTES: usize = 16 * 1024;
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);
/// The first pause after a failure, which may be a download between the uploads of file and signature.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The most characters of an error that are kept. A parser's error quotes a line of the file.
const ERROR_MAX_CHARS: usize = 1000;

pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;

/// The state of signed updates on this node.
#[derive(Default)]
pub(crate) struct Updates {
    /// The serial number of the stored update. It is locked while rules are compiled and replaced.
    stored_serial: Mutex<u64>,
    in_use: ArcSwapOption<Update>,
    pub(crate) status: Mutex<FilterUpdateStatus>,
    /// Restarts the downloads after a change of their settings.
    changed: Arc<tokio::sync::Notify>,
}

impl Updates {
    pub(crate) fn follow(&self, old: &crate::Settings, new: &crate::Settings) {
        let is_same_source = old.update_url == new.update_url && old.update_keys == new.update_keys;
        if !is_same_source || old.update_interval != new.update_interval {
            self.changed.notify_one();
        }
    }
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, net: &Net, jobs: &mut Jobs) {
    let context = (Arc::clone(spam_filter), net.http().unguarded().with_plaintext());
    jobs.restart_on(&spam_filter.updates.changed, &context, |context, jobs| {
        let (spam_filter, _) = context;
        let settings = spam_filter.settings();
        if !settings.update_url.is_empty() {
            let interval = settings.update_interval.get();
            let job = Job::every("filter-update", interval).at_once();
            jobs.add(job.backoff(RETRY_INTERVAL.min(interval), interval), context, run);
        } else if spam_filter.updates.in_use.load().is_some() {
            jobs.add(Job::continuous("filter-update"), spam_filter, |spam_filter| async move {
                tokio::task::spawn_blocking(move || spam_filter.withdraw_update()).await??;
                Ok(Done)
            });
        }
    });
}

async fn run((spam_filter, http): (Arc<SpamFilter>, Http)) -> JobResult {
    let error = fetch(Arc::clone(&spam_filter), &http).await.err().map(|error| one_line(&error));
    let mut status = spam_filter.updates.status.lock();
    status.checked_ms = Some(estafette_storage::now_ms());
    status.error = error.clone();
    error.map_or(Ok(Done), |error| Err(format!("keeping the previous filter rules: {error}").into()))
}

/// Returns an error as one line of bounded length.
pub(crate) fn one_line(error: &Error) -> String {
    let line = error.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
    line.chars().take(ERROR_MAX_CHARS).collect()
}

async fn fetch(spam_filter: Arc<SpamFilter>, http: &Http) -> Result<(), Error> {
    let url = spam_filter.settings().update_url.clone();
    let file = download(http, &url, FILE_MAX_BYTES).await?;
    let signature = download(http, &format!("{url}.minisig"), SIGNATURE_MAX_BYTES).await?;
    tokio::task::spawn_blocking(move || spam_filter.install(&file, &signature)).await?
}

pub(crate) async fn download(http: &Http, url: &str, max_bytes: usize) -> Result<String, Error> {
    let request = hyper::Request::get(url).body(Bytes::new())?;
    let text = match http.send(request, HttpLimits { max_bytes, timeout: DOWNLOAD_TIMEOUT }).await {
        Ok(response) if response.status() != 200 => Err(format!("HTTP status {}", response.status())),
        Ok(response) => String::from_utf8(response.into_body().into()).map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    Ok(text.map_err(|error| format!("cannot download {url}: {error}"))?)
}

/// Compiles the built-in phishing data, then those of an update, then the operator's file at `path`.
fn phishing_with(update: &Update, path: &Path) -> Result<Phishing, RulesError> {
    let own = if path.as_os_str().is_empty() { String::new() } else { std::fs::read_to_string(path)? };
    Ok(Phishing::layered(&[&update.phishing, &own])?)
}

impl SpamFilter {
    /// The file that holds the last good update together with its signature.
    fn update_path(&self) -> PathBuf {
        self.mail.store().dir().join("filter-update")
    }

    /// Puts the stored update into use, before the node accepts mail. Blocks.
    pub(crate) fn load_stored_update(&self) {
        let settings = self.settings();
        let path = self.update_path();
        let load = || -> Result<(), Error> {
            let (file, signature): (String, String) = estafette_record::decode(&std::fs::read(&path)?)?;
            // The number stands even if this version of the program cannot compile the update.
            *self.updates.stored_serial.lock() =
                Update::verify(&file, &signature, &settings.update_keys)?.serial;
            self.install(&file, &signature)
        };
        if !settings.update_url.is_empty()
            && path.exists()
            && let Err(error) = load()
        {
            tracing::error!(error = error.to_string(), "cannot use the stored filter update");
        }
    }

    /// Verifies, compiles and stores an update, and puts it into use. Blocks.
    fn install(&self, file: &str, signature: &str) -> Result<(), Error> {
        let settings = self.settings();
        let update = Update::verify(file, signature, &settings.update_keys)?;
        let store = || {
            estafette_node::write_private(&self.update_path(), &estafette_record::encode(&(file, signature)))
        };
        let mut stored = self.updates.stored_serial.lock();
        let in_use = self.updates.in_use.load_full();
        let serial = update.serial;
        if in_use.as_deref() == Some(&update) {
            // The signature is new after a change of keys.
            return Ok(store()?);
        }
        if serial < *stored || (serial == *stored && in_use.is_some()) {
            return Err(format!(
                "the serial {serial} is not higher than {}; raise it and sign again",
                *stored
            )
            .into());
        }
        let rules = Rules::parse(update.rules.as_deref().unwrap_or(rules::SHIPPED))?;
        let phishing = phishing_with(&update, &settings.phishing)?;
        store()?;
        *stored = serial;
        let has_own_rules = !settings.rules.as_os_str().is_empty();
        let is_overridden = has_own_rules && update.rules.is_some();
        if !has_own_rules {
            self.rules.store(Arc::new(rules));
        }
        self.phishing.store(Arc::new(phishing));
        self.updates.in_use.store(Some(Arc::new(update)));
        self.network.store(Arc::default());
        let mut status = self.updates.status.lock();
        status.serial = Some(serial);
        status.rules_overridden = is_overridden;
        tracing::info!(serial, "filter update installed");
        Ok(())
    }

    /// Returns to the built-in rules and phishing data. Blocks.
    fn withdraw_update(&self) -> Result<(), Error> {
        let settings = self.settings();
        let _compiling = self.updates.stored_serial.lock();
        if settings.rules.as_os_str().is_empty() {
            self.rules.store(Arc::new(Rules::parse(rules::SHIPPED)?));
        }
        self.phishing.store(Arc::new(read_phishing(&settings.phishing)?));
        self.updates.in_use.store(None);
        self.network.store(Arc::default());
        *self.updates.status.lock() = FilterUpdateStatus::default();
        Ok(())
    }

    /// Reads the operator's phishing file again. Blocks.
    pub(crate) fn reload_phishing(&self, path: &Path) -> Result<(), RulesError> {
        let _compiling = self.updates.stored_serial.lock();
        // The next start checks the file without the update.
        let alone = read_phishing(path)?;
        let new = self.updates.in_use.load_full().map_or(Ok(alone), |update| phishing_with(&update, path))?;
        self.phishing.store(Arc::new(new));
        Ok(())
    }

    /// Returns the weights of the settings, followed by those of the update.
    pub(crate) fn blocklist_weights(&self) -> Vec<Weight> {
        let settings = self.settings();
        let update = self.updates.in_use.load_full();
        settings
            .blocklist_weights
            .iter()
            .chain(update.iter().flat_map(|update| &update.weights))
            .cloned()
            .collect()
    }
}
