//! An unreliable S3 service for the cold tier. It keeps one bucket in memory and checks no signature.
//!
//! The service can hold a request at a step of a move, so that its sender is killed exactly there.
//! The program therefore needs no failpoints.

use super::net::{self, Number};
use crate::error::ChaosError;
use crate::random::Random;
use crate::world::until;
use axum::Router;
use axum::extract::{ConnectInfo, DefaultBodyLimit, Path, Query, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::net::TcpListener;

/// The port, which is free because the harness has its own network namespace.
const PORT: u16 = 9000;
const OBJECT_BYTES_MAX: usize = 256 * 1024 * 1024;
/// The longest time for which a request is held.
const HOLD_MAX: Duration = Duration::from_secs(600);
const SECRET_FILE: &str = "s3.secret";

/// A fault of the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// Requests get status 503. Half of them take effect nevertheless.
    Errors,
    /// Requests wait until the fault ends.
    Stalls,
    /// Uploads of packs are acknowledged and discarded.
    Missing,
    /// Uploads of packs are acknowledged and stored with damage.
    Damaged,
}

/// A step of a move at which the node waits for the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// A pack has arrived, and is not stored.
    Upload,
    /// A pack is stored.
    Stored,
    /// A pack is requested for the first time.
    ReadBack,
    /// A pack is deleted.
    Deleted,
}

/// The state of the service, shared by its requests and the faults.
pub(crate) type SharedBucket = Arc<Mutex<Bucket>>;

/// The objects, and the faults in effect.
#[derive(Debug)]
pub(crate) struct Bucket {
    pub(crate) failure: Option<Failure>,
    /// A failure that begins with the next upload. At any other time, it would only keep moves from
    /// starting.
    pub(crate) armed: Option<Failure>,
    /// The number of requests that a failure has affected.
    pub(crate) failed: u64,
    /// The number of successful reads of packs, apart from the first of each.
    pub(crate) reads: u64,
    /// The step at which requests are held, and the nodes whose requests are held there.
    pub(crate) trap: Option<Step>,
    pub(crate) trapped: BTreeSet<Number>,
    objects: BTreeMap<String, (Bytes, SystemTime)>,
    unread: BTreeSet<String>,
    random: Random,
}

/// Starts the service, which runs until the harness exits.
pub(super) async fn start(folder: &std::path::Path, random: Random) -> Result<SharedBucket, ChaosError> {
    let secret = folder.join(SECRET_FILE);
    std::fs::write(&secret, "chaos").map_err(ChaosError::file(&secret))?;
    let bucket = Arc::new(Mutex::new(Bucket {
        failure: None,
        armed: None,
        failed: 0,
        reads: 0,
        trap: None,
        trapped: BTreeSet::new(),
        objects: BTreeMap::new(),
        unread: BTreeSet::new(),
        random,
    }));
    let service = Router::new()
        .route("/mail", get(list))
        .route("/mail/{*key}", any(object))
        .layer(DefaultBodyLimit::max(OBJECT_BYTES_MAX))
        .with_state(Arc::clone(&bucket))
        .into_make_service_with_connect_info::<SocketAddr>();
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT)).await;
    tokio::spawn(axum::serve(listener.map_err(ChaosError::system("bind"))?, service).into_future());
    Ok(bucket)
}

/// Returns the settings that make a node move all mail at once, and repair packs from a backup.
pub(super) fn settings(folder: &std::path::Path) -> [(&'static str, Vec<String>); 2] {
    let cold_tier = vec![
        "bucket = 's3://mail/cold'\nmove_after = '0s'\ninterval = '3s'".to_owned(),
        format!("s3_endpoint = 'http://{}:{PORT}'\ns3_access_key_id = 'chaos'", net::own(0)),
        format!("s3_secret_key_file = '{}'", folder.join(SECRET_FILE).display()),
    ];
    let backup = vec![
        format!("repository = '{}'", folder.join("backup").display()),
        "encrypt = false\ntime = ''\ninterval = '0s'".to_owned(),
    ];
    [("cold_tier", cold_tier), ("backup", backup)]
}

fn is_pack(key: &str) -> bool {
    !key.contains("/owner/")
}

impl Bucket {
    /// Returns the keys of all packs.
    pub(crate) fn packs(&self) -> Vec<String> {
        self.objects.keys().filter(|key| is_pack(key)).cloned().collect()
    }

    /// Removes or damages an object for good, if the failure in effect is of that kind. The damage is a
    /// flipped bit, a truncation, or the content of another pack.
    pub(crate) fn spoil(&mut self, key: &str) {
        let Some(failure @ (Failure::Missing | Failure::Damaged)) = self.failure else { return };
        let Some((bytes, modified)) = self.objects.remove(key) else { return };
        self.failed += 1;
        if failure == Failure::Missing {
            return;
        }
        let mut bytes = bytes.to_vec();
        let at = self.random.below(bytes.len());
        match (self.random.below(4), self.objects.range(key.to_owned()..).next()) {
            (0, Some((_, (other, _)))) => bytes = other.to_vec(),
            (1, _) => bytes.truncate(at),
            _ => bytes.iter_mut().skip(at).take(1).for_each(|byte| *byte ^= 1),
        }
        self.objects.insert(key.to_owned(), (bytes.into(), modified));
    }

    /// Executes a request for an object. Returns the response, and the step that a move has reached.
    fn execute(
        &mut self,
        method: &Method,
        key: &str,
        range: Option<&str>,
        body: Bytes,
    ) -> (Response, Option<Step>) {
        match *method {
            Method::PUT if self.trap == Some(Step::Upload) && is_pack(key) => (unavailable(), self.trap),
            Method::PUT => {
                self.objects.insert(key.to_owned(), (body, SystemTime::now()));
                if is_pack(key) {
                    self.unread.insert(key.to_owned());
                    self.spoil(key);
                }
                ([(header::ETAG, "\"0\"")].into_response(), Some(Step::Stored))
            }
            Method::DELETE => {
                let step = self.objects.remove(key).map(|_| Step::Deleted);
                (StatusCode::NO_CONTENT.into_response(), step)
            }
            _ => {
                let is_first = self.unread.remove(key);
                let response = match self.objects.get(key) {
                    Some((bytes, _)) => content(bytes, range),
                    None => error(StatusCode::NOT_FOUND, "NoSuchKey"),
                };
                self.reads += u64::from(is_pack(key) && !is_first && response.status().is_success());
                (response, is_first.then_some(Step::ReadBack))
            }
        }
    }
}

fn error(status: StatusCode, code: &str) -> Response {
    (status, format!("<Error><Code>{code}</Code></Error>")).into_response()
}

fn unavailable() -> Response {
    error(StatusCode::SERVICE_UNAVAILABLE, "ServiceUnavailable")
}

/// Returns an object, or the range `bytes=FIRST-LAST` of it (RFC 9110 §14.1.2).
fn content(bytes: &Bytes, range: Option<&str>) -> Response {
    let Some((first, last)) = range.and_then(|range| range.strip_prefix("bytes=")?.split_once('-')) else {
        return bytes.clone().into_response();
    };
    let Some(first) = first.parse::<usize>().ok().filter(|first| *first < bytes.len()) else {
        return error(StatusCode::RANGE_NOT_SATISFIABLE, "InvalidRange");
    };
    let last = last.parse().unwrap_or(usize::MAX).clamp(first, bytes.len() - 1);
    let range = [(header::CONTENT_RANGE, format!("bytes {first}-{last}/{}", bytes.len()))];
    (StatusCode::PARTIAL_CONTENT, range, bytes.slice(first..=last)).into_response()
}

/// Waits for the end of a stall. Returns whether the request is to fail.
async fn fails(bucket: &SharedBucket) -> bool {
    let failure = bucket.lock().failure;
    bucket.lock().failed += u64::from(matches!(failure, Some(Failure::Errors | Failure::Stalls)));
    until(HOLD_MAX, || bucket.lock().failure != Some(Failure::Stalls)).await;
    failure == Some(Failure::Errors)
}

async fn object(
    State(bucket): State<SharedBucket>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Path(key): Path<String>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    if method == Method::PUT && is_pack(&key) {
        let mut bucket = bucket.lock();
        bucket.failure = bucket.armed.take().or(bucket.failure);
    }
    let is_failed = fails(&bucket).await;
    if is_failed && bucket.lock().random.one_in(2) {
        return unavailable();
    }
    let range = headers.get(header::RANGE).and_then(|range| range.to_str().ok());
    let (response, step) = bucket.lock().execute(&method, &key, range, body);
    if let IpAddr::V4(address) = peer.ip() {
        let is_released = || {
            let mut bucket = bucket.lock();
            let is_held = step.is_some() && step == bucket.trap && is_pack(&key);
            bucket.trapped.extend(is_held.then(|| net::number_of(address)));
            !is_held
        };
        until(HOLD_MAX, is_released).await;
    }
    if is_failed { unavailable() } else { response }
}

/// Answers ListObjectsV2 with a single page.
async fn list(State(bucket): State<SharedBucket>, Query(query): Query<BTreeMap<String, String>>) -> Response {
    if fails(&bucket).await {
        return unavailable();
    }
    let prefix = query.get("prefix").map_or("", String::as_str);
    let entry = |(key, (bytes, modified)): (&String, &(Bytes, SystemTime))| {
        Some(match key.strip_prefix(prefix)?.split_once('/').filter(|_| query.contains_key("delimiter")) {
            Some((name, _)) => format!("<CommonPrefixes><Prefix>{prefix}{name}/</Prefix></CommonPrefixes>"),
            None => format!(
                "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>{}</LastModified></Contents>",
                bytes.len(),
                humantime::format_rfc3339_millis(*modified)
            ),
        })
    };
    let entries: BTreeSet<String> = bucket.lock().objects.iter().filter_map(entry).collect();
    format!("<ListBucketResult>{}</ListBucketResult>", String::from_iter(entries)).into_response()
}
