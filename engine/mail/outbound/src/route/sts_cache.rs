//! Discovers, fetches and caches MTA-STS policies (RFC 8461 §3.3, §5.1).
//!
//! - A cached policy applies until it expires, whatever DNS and HTTPS say or fail to say. Only a
//!   newly fetched, valid policy replaces it.
//! - A policy is fetched again when its ID changes, and when mail needs it after half of its
//!   lifetime or after a day. One fetch per domain runs at a time.
//! - Each policy is also kept in a file that is named after its domain, so neither a restart nor
//!   eviction from memory forgets it. The file is a policy file with two more fields.

use crate::Transcript;
use crate::policy::sts::{self, Mode, POLICY_BYTES_MAX, Policy};
use crate::policy::{ResultType, TlsFailure};
use estafette_egress::{DnsError, HttpError, HttpLimits, Net};
use estafette_storage::now_ms;
use quick_cache::sync::Cache;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::Instant;

/// The maximum number of domains whose state is in memory.
const DOMAINS_MAX: usize = 4096;
/// The age at which a policy with a long lifetime is fetched again.
const REFRESH_AFTER: Duration = Duration::from_secs(24 * 3600);
/// The time after a failed fetch before the same policy ID is tried again (RFC 8461 §3.3).
const FETCH_BACKOFF: Duration = Duration::from_secs(5 * 60);
/// The minimum interval between removals of expired files, in milliseconds.
const PURGE_INTERVAL_MS: u64 = 24 * 3600 * 1000;

/// What is known about a domain's policy.
#[derive(Debug)]
pub(super) enum Sts {
    Absent,
    Found(Arc<Policy>),
    /// The domain announces a policy that cannot be fetched, so mail is sent without it.
    Unavailable(TlsFailure),
    /// The look-up of the TXT record failed with this error, and no policy is cached.
    Unknown(String),
}

impl Sts {
    pub(super) fn in_force(&self) -> Option<&Policy> {
        match self {
            Sts::Found(policy) if policy.mode != Mode::None => Some(policy),
            _ => None,
        }
    }
}

#[derive(Clone, Debug)]
struct Cached {
    id: String,
    fetched_ms: u64,
    policy: Arc<Policy>,
}

impl Cached {
    fn age(&self) -> Duration {
        Duration::from_millis(now_ms().saturating_sub(self.fetched_ms))
    }

    fn is_valid(&self) -> bool {
        self.age() <= self.policy.max_age
    }

    fn is_current(&self, id: &str) -> bool {
        self.id == id && self.age() < REFRESH_AFTER.min(self.policy.max_age / 2)
    }

    fn read(path: &Path) -> Option<Cached> {
        let text = std::fs::read_to_string(path).ok()?;
        let field = |name| text.lines().find_map(|line| line.strip_prefix(name));
        let id = field("id: ")?.to_owned();
        let fetched_ms = field("fetched_ms: ")?.parse().ok()?;
        Some(Cached { id, fetched_ms, policy: Arc::new(Policy::parse(&text).ok()?) })
    }

    fn write(&self, folder: &Path, domain: &str) -> io::Result<()> {
        std::fs::create_dir_all(folder)?;
        let temporary = folder.join(format!("{domain}~"));
        let mut file = std::fs::File::create(&temporary)?;
        let text =
            format!("id: {}\nfetched_ms: {}\n{}\n", self.id, self.fetched_ms, self.policy.lines().join("\n"));
        file.write_all(text.as_bytes())?;
        file.sync_data()?;
        std::fs::rename(temporary, folder.join(domain))
    }
}

#[derive(Debug, Default)]
struct State {
    /// Whether the domain's file was read.
    is_loaded: bool,
    cached: Option<Cached>,
    /// The last fetch, if it failed: the policy ID, the end of the backoff and the cause.
    failed: Option<(String, Instant, TlsFailure)>,
}

#[derive(Debug)]
pub(super) struct StsCache {
    folder: Option<PathBuf>,
    domains: Cache<String, Arc<Mutex<State>>>,
    purged_ms: AtomicU64,
}

impl StsCache {
    pub(super) fn new(folder: Option<PathBuf>) -> StsCache {
        StsCache { folder, domains: Cache::new(DOMAINS_MAX), purged_ms: AtomicU64::new(0) }
    }

    /// Returns the policy of `domain`, a valid name in A-labels. `timeout` limits a fetch.
    pub(super) async fn find(
        self: &Arc<Self>,
        net: &Net,
        domain: &str,
        timeout: Duration,
        transcript: &mut Transcript,
    ) -> Sts {
        let record = net.resolver().txt(&format!("_mta-sts.{domain}")).await;
        let id =
            record.as_ref().ok().and_then(|answer| sts::policy_id(answer.records.iter().map(String::as_str)));
        // The caller may have to wait for its customer's turn, so a task holds the domain's lock.
        let mut task = JoinSet::new();
        let cache = Arc::clone(self);
        let net = net.clone();
        let name = domain.to_owned();
        let id = id.map(str::to_owned);
        task.spawn(async move { cache.update(&net, &name, id.as_deref(), timeout).await });
        let Some(Ok((cached, failure))) = task.join_next().await else {
            return Sts::Unknown("the look-up was interrupted".to_owned());
        };
        if let Some(failure) = &failure {
            transcript.note(format_args!("MTA-STS of {domain}: {}", failure.reason));
        }
        match (&cached, failure, &record) {
            (Some(Cached { id, policy, .. }), ..) => {
                transcript.note(format_args!("MTA-STS of {domain}: id: {id}; {}", policy.lines().join("; ")));
                Sts::Found(Arc::clone(policy))
            }
            (None, Some(failure), _) => Sts::Unavailable(failure),
            (None, None, Ok(_) | Err(DnsError::InvalidName(_))) => Sts::Absent,
            (None, None, Err(error)) => Sts::Unknown(error.to_string()),
        }
    }

    /// Returns the valid policy of `domain`, and the failure of a fetch. `id` is the announced policy ID.
    async fn update(
        &self,
        net: &Net,
        domain: &str,
        id: Option<&str>,
        timeout: Duration,
    ) -> (Option<Cached>, Option<TlsFailure>) {
        let Ok(state) = self.domains.get_or_insert_with(domain, || Ok::<_, !>(Arc::default()));
        let mut state = state.lock().await;
        if let Some(folder) = self.folder.as_ref().filter(|_| !state.is_loaded) {
            let path = folder.join(domain);
            state.cached = spawn_blocking(move || Cached::read(&path)).await.unwrap_or_default();
            state.is_loaded = true;
        }
        state.cached.take_if(|cached| !cached.is_valid());
        let mut failure = None;
        if let Some(id) = id.filter(|id| !state.cached.as_ref().is_some_and(|cached| cached.is_current(id))) {
            failure = self.refresh(&mut state, net, (domain, id), timeout).await.err();
        }
        (state.cached.clone(), failure)
    }

    async fn refresh(
        &self,
        state: &mut State,
        net: &Net,
        (domain, id): (&str, &str),
        timeout: Duration,
    ) -> Result<(), TlsFailure> {
        if let Some((failed_id, until, failure)) = &state.failed
            && failed_id == id
            && *until > Instant::now()
        {
            return Err(failure.clone());
        }
        match fetch(net, domain, timeout).await {
            Ok(policy) => {
                let cached = Cached { id: id.to_owned(), fetched_ms: now_ms(), policy: Arc::new(policy) };
                state.cached = Some(cached.clone());
                state.failed = None;
                self.save(domain, cached).await;
                Ok(())
            }
            Err(failure) => {
                if state.cached.as_ref().is_some_and(|cached| cached.policy.mode != Mode::None) {
                    tracing::warn!(
                        domain,
                        error = failure.reason,
                        "cannot refresh an MTA-STS policy; using the cached one"
                    );
                }
                state.failed = Some((id.to_owned(), Instant::now() + FETCH_BACKOFF, failure.clone()));
                Err(failure)
            }
        }
    }

    async fn save(&self, domain: &str, cached: Cached) {
        let Some(folder) = self.folder.clone() else { return };
        let name = domain.to_owned();
        let into = folder.clone();
        if let Ok(Err(error)) = spawn_blocking(move || cached.write(&into, &name)).await {
            tracing::warn!(domain, %error, "cannot save an MTA-STS policy; a restart will forget it");
        }
        let now_ms = now_ms();
        let is_due = |last: u64| (now_ms.abs_diff(last) >= PURGE_INTERVAL_MS).then_some(now_ms);
        if self.purged_ms.try_update(Ordering::Relaxed, Ordering::Relaxed, is_due).is_ok() {
            drop(spawn_blocking(move || purge(&folder)));
        }
    }
}

/// Removes the files of expired policies. What cannot be removed is tried again the next time.
fn purge(folder: &Path) {
    for file in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        if Cached::read(&file.path()).is_some_and(|cached| !cached.is_valid()) {
            let _ = std::fs::remove_file(file.path());
        }
    }
}

async fn fetch(net: &Net, domain: &str, timeout: Duration) -> Result<Policy, TlsFailure> {
    let url = format!("https://mta-sts.{domain}/.well-known/mta-sts.txt");
    let failure = |result, reason: &dyn std::fmt::Display| {
        TlsFailure::new(result, format!("cannot use {url}: {reason}"))
    };
    let response = match net.http().get(&url, HttpLimits { max_bytes: POLICY_BYTES_MAX, timeout }).await {
        Ok(response) => response,
        Err(error @ HttpError::Certificate(_)) => return Err(failure(ResultType::StsWebpkiInvalid, &error)),
        Err(error) => return Err(failure(ResultType::StsPolicyFetchError, &error)),
    };
    if response.status() != 200 {
        return Err(failure(
            ResultType::StsPolicyFetchError,
            &format_args!("HTTP status {}", response.status()),
        ));
    }
    // A web server may let its users publish other types of content (RFC 8461 §3.2).
    let media_type = response
        .headers()
        .get("content-type")
        .and_then(|value| value.as_bytes().split(|b| *b == b';').next());
    if media_type.is_some_and(|found| !found.trim_ascii().eq_ignore_ascii_case(b"text/plain")) {
        return Err(failure(ResultType::StsPolicyInvalid, &"the media type is not text/plain"));
    }
    Policy::parse(&String::from_utf8_lossy(response.body()))
        .map_err(|error| failure(ResultType::StsPolicyInvalid, &error))
}
