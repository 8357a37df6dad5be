//! The names of the objects in the bucket, and the requests for them.
//!
//! | name | content |
//! | --- | --- |
//! | `CLUSTER/owner/TIME` | the marker of the cluster that has used the packs since that time |
//! | `CLUSTER/owner/node-ID` | the time of the last heartbeat of a data directory |
//! | `CLUSTER/ACCOUNT/TIME-RANDOM` | a pack |
//!
//! Invariants:
//! - Every request has a timeout. After a failed probe, all others fail at once until a probe succeeds.
//! - An object with any other name is never touched.

use crate::pack::OBJECT_MAX_BYTES;
use crate::{Error, Settings};
use bytes::Bytes;
use estafette_egress::{HttpLimits, Net};
use estafette_mailbox::cold::PackId;
use estafette_s3::{Bucket, Listed, Options};
use estafette_types::AccountId;
use futures_util::TryStreamExt;
use futures_util::stream::BoxStream;
use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The time for a request with its retries, to which a transfer adds its time at the lowest rate.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BYTES_PER_SECOND_MIN: u64 = 512 * 1024;
pub(crate) const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// A probe also reads a heartbeat, and must end before the peer that asks for it gives up.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(4);
const RETRIES_MAX: usize = 2;

/// The name of a pack under the prefix of the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PackName {
    pub(crate) cluster: u64,
    pub(crate) account: AccountId,
    pub(crate) pack: PackId,
}

impl fmt::Display for PackName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}/{}/{}-{:016x}", self.cluster, self.account.0, self.pack.time_ms, self.pack.random)
    }
}

impl PackName {
    pub(crate) fn parse(text: &str) -> Option<PackName> {
        let mut parts = text.split(['/', '-']);
        let hex = |digits| u64::from_str_radix(digits, 16).ok();
        let cluster = hex(parts.next()?)?;
        let account = AccountId(parts.next()?.parse().ok()?);
        let pack = PackId { time_ms: parts.next()?.parse().ok()?, random: hex(parts.next()?)? };
        Some(PackName { cluster, account, pack }).filter(|name| name.to_string() == text)
    }
}

/// The name of a node's heartbeat.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Heartbeat {
    pub(crate) cluster: u64,
    /// The random ID of a data directory. A node ID would not do, because a recovery changes it.
    pub(crate) id: u64,
}

impl fmt::Display for Heartbeat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}/owner/node-{}", self.cluster, self.id)
    }
}

pub(crate) struct Objects {
    bucket: Bucket,
    is_down: AtomicBool,
    /// Whether a request has failed since the last probe.
    has_failed: AtomicBool,
}

/// A listing of packs.
pub(crate) struct Packs<'a> {
    objects: &'a Objects,
    folder: String,
    listed: BoxStream<'static, io::Result<Listed>>,
}

impl Packs<'_> {
    /// Returns the next pack, and its size in bytes.
    pub(crate) async fn next(&mut self) -> Result<Option<(PackName, u64)>, Error> {
        self.objects.require_up()?;
        loop {
            match within(REQUEST_TIMEOUT, self.listed.try_next()).await {
                Ok(Some(one)) => {
                    if let Some(name) = PackName::parse(&format!("{}/{}", self.folder, one.name)) {
                        return Ok(Some((name, one.bytes)));
                    }
                }
                end => return self.objects.count("list", end.map(|_| None)),
            }
        }
    }
}

async fn within<T>(timeout: Duration, request: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let late = |_| io::Error::new(ErrorKind::TimedOut, format!("no response within {} s", timeout.as_secs()));
    tokio::time::timeout(timeout, request).await.map_err(late)?
}

fn marker_name(cluster: u64, owner_ms: u64) -> String {
    format!("{cluster:016x}/owner/{owner_ms}")
}

fn timeout_for(bytes: u64) -> Duration {
    REQUEST_TIMEOUT + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN)
}

fn count_bytes(direction: &'static str, bytes: usize) {
    metrics::counter!("estafette_cold_transferred_bytes_total", "direction" => direction)
        .increment(bytes as u64);
}

impl Objects {
    /// Returns `None` if the settings name no bucket.
    pub(crate) fn new(settings: &Settings, net: &Net) -> Result<Option<Objects>, Error> {
        let options = Options {
            endpoint: &settings.s3_endpoint,
            region: &settings.s3_region,
            access_key_id: &settings.s3_access_key_id,
            secret_key: &settings.s3_secret_key,
            secret_key_file: &settings.s3_secret_key_file,
            limits: HttpLimits { max_bytes: OBJECT_MAX_BYTES, timeout: timeout_for(OBJECT_MAX_BYTES as u64) },
            retries_max: RETRIES_MAX,
        };
        let bucket = settings.place().map(|place| Bucket::new(place, options, net)).transpose()?;
        Ok(bucket.map(|bucket| Objects { bucket, is_down: false.into(), has_failed: false.into() }))
    }

    pub(crate) fn require_up(&self) -> Result<(), Error> {
        if self.is_down.load(Ordering::Relaxed) { Err(Error::Down) } else { Ok(()) }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    fn count<T>(&self, operation: &'static str, result: io::Result<T>) -> Result<T, Error> {
        let word = if result.is_ok() { "ok" } else { "error" };
        metrics::counter!("estafette_cold_requests_total", "operation" => operation, "result" => word)
            .increment(1);
        self.has_failed.fetch_or(result.is_err(), Ordering::Relaxed);
        Ok(result?)
    }

    /// Reads a range of a pack. The result is short if the pack is, and empty if the pack is missing.
    pub(crate) async fn get(&self, name: PackName, range: Range<u64>) -> Result<Bytes, Error> {
        self.require_up()?;
        let timeout = timeout_for(range.end.saturating_sub(range.start));
        match self.count("get", within(timeout, self.bucket.get_range(&name.to_string(), range)).await) {
            Err(Error::Bucket(error)) if error.kind() == ErrorKind::NotFound => Ok(Bytes::new()),
            result => result.inspect(|bytes| count_bytes("down", bytes.len())),
        }
    }

    pub(crate) async fn put(&self, name: PackName, bytes: Bytes) -> Result<(), Error> {
        self.require_up()?;
        let len = bytes.len();
        self.count("put", within(timeout_for(len as u64), self.bucket.put(&name.to_string(), bytes)).await)?;
        count_bytes("up", len);
        Ok(())
    }

    pub(crate) async fn delete(&self, name: PackName) -> Result<(), Error> {
        self.require_up()?;
        self.count("delete", within(REQUEST_TIMEOUT, self.bucket.delete(&name.to_string())).await)
    }

    fn packs_in(&self, folder: String) -> Packs<'_> {
        Packs { objects: self, listed: self.bucket.list(&folder), folder }
    }

    pub(crate) fn all_packs(&self, cluster: u64) -> Packs<'_> {
        self.packs_in(format!("{cluster:016x}"))
    }

    /// Lists the packs of an account with their sizes in bytes.
    pub(crate) async fn packs_of(
        &self,
        cluster: u64,
        account: AccountId,
    ) -> Result<BTreeMap<PackId, u64>, Error> {
        let mut listing = self.packs_in(format!("{cluster:016x}/{}", account.0));
        let mut packs = BTreeMap::new();
        while let Some((name, bytes)) = listing.next().await? {
            packs.insert(name.pack, bytes);
        }
        Ok(packs)
    }

    /// Finds out whether the bucket responds, and returns the time of its newest marker.
    pub(crate) async fn probe(&self, cluster: u64) -> Result<Option<u64>, Error> {
        self.has_failed.store(false, Ordering::Relaxed);
        let later =
            |newest: Option<u64>, one: Listed| std::future::ready(Ok(newest.max(one.name.parse().ok())));
        let newest =
            within(PROBE_TIMEOUT, self.bucket.list(&format!("{cluster:016x}/owner")).try_fold(None, later))
                .await;
        self.is_down.store(newest.is_err(), Ordering::Relaxed);
        self.count("probe", newest)
    }

    pub(crate) async fn put_marker(&self, cluster: u64, owner_ms: u64) -> Result<(), Error> {
        let text =
            Bytes::from_static(b"Estafette keeps mail under this prefix. Do not delete its objects.\n");
        let name = marker_name(cluster, owner_ms);
        self.count("put", within(PROBE_TIMEOUT, self.bucket.put(&name, text)).await)
    }

    /// Lists the numbers that follow `start` in the names of the markers and heartbeats.
    async fn owners(&self, cluster: u64, start: &str) -> Result<Vec<u64>, Error> {
        let listing = self.bucket.list(&format!("{cluster:016x}/owner")).try_collect();
        let listed: Vec<Listed> = within(PROBE_TIMEOUT, listing).await?;
        Ok(listed.iter().filter_map(|one| one.name.strip_prefix(start)?.parse().ok()).collect())
    }

    pub(crate) async fn delete_markers_after(&self, cluster: u64, owner_ms: u64) -> Result<(), Error> {
        for later_ms in self.owners(cluster, "").await?.into_iter().filter(|time_ms| *time_ms > owner_ms) {
            let name = marker_name(cluster, later_ms);
            self.count("delete", within(PROBE_TIMEOUT, self.bucket.delete(&name)).await)?;
        }
        Ok(())
    }

    /// Returns the time of the last heartbeat of each node that has ever written one, in ms.
    pub(crate) async fn all_heartbeats(&self, cluster: u64) -> Result<Vec<u64>, Error> {
        let mut times = Vec::new();
        for id in self.owners(cluster, "node-").await? {
            times.extend(self.get_heartbeat(Heartbeat { cluster, id }).await?);
        }
        Ok(times)
    }

    /// Overwrites the heartbeats of all nodes.
    pub(crate) async fn put_all_heartbeats(&self, cluster: u64, time_ms: u64) -> Result<(), Error> {
        for id in self.owners(cluster, "node-").await? {
            self.put_heartbeat(Heartbeat { cluster, id }, time_ms).await?;
        }
        Ok(())
    }

    /// Returns the time of a node's last heartbeat, in ms.
    pub(crate) async fn get_heartbeat(&self, name: Heartbeat) -> Result<Option<u64>, Error> {
        match within(HEARTBEAT_TIMEOUT, self.bucket.get(&name.to_string())).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            result => Ok(String::from_utf8_lossy(&result?).parse().ok()),
        }
    }

    pub(crate) async fn put_heartbeat(&self, name: Heartbeat, time_ms: u64) -> Result<(), Error> {
        Ok(within(HEARTBEAT_TIMEOUT, self.bucket.put(&name.to_string(), time_ms.to_string().into())).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The key of a pack is derived from this text.
    #[test]
    fn names_keep_their_format_and_have_one_spelling() {
        let name =
            PackName { cluster: 10, account: AccountId(20), pack: PackId { time_ms: 30, random: 255 } };
        let text = "000000000000000a/20/30-00000000000000ff";
        assert_eq!(PackName::parse(text), Some(name));
        for other in [text.replace("/20", "/020"), format!("{text}-copy"), "000000000000000a/owner/30".into()]
        {
            assert_eq!(PackName::parse(&other), None);
        }
    }
}
