//! The `[cold_tier]` section of the settings.

use estafette_types::{OutOfRange, Size, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The bucket for old mail, and the schedule of its passes. All nodes need the same values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// `s3://BUCKET/PREFIX`; empty for no cold tier.
    pub bucket: String,
    /// The age at which a message moves to the bucket, counted from its INTERNALDATE.
    pub move_after: TimeSpan,
    /// The interval between two passes over a shard.
    pub interval: TimeSpan,
    /// The interval at which each pack is downloaded and verified; 0 for never.
    pub scrub_interval: TimeSpan,
    /// The disk space for messages that were fetched from the bucket.
    pub cache_size: Size,
    /// The URL of the S3 service; empty for Amazon's.
    pub s3_endpoint: String,
    /// The region of the bucket.
    pub s3_region: String,
    /// The ID of the access key.
    pub s3_access_key_id: String,
    /// The file with the secret of the access key.
    pub s3_secret_key_file: PathBuf,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            bucket: String::new(),
            move_after: TimeSpan::days(90),
            interval: TimeSpan::days(1),
            scrub_interval: TimeSpan::days(30),
            cache_size: Size::gib(1),
            s3_endpoint: String::new(),
            s3_region: String::new(),
            s3_access_key_id: String::new(),
            s3_secret_key_file: PathBuf::new(),
        }
    }
}

impl Settings {
    /// Checks the values.
    ///
    /// # Errors
    /// [`OutOfRange`] names the invalid setting.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range(
            "cold_tier.bucket",
            self.bucket.is_empty() || self.place().is_some(),
            "s3://BUCKET/PREFIX, or empty",
        )?;
        check_range("cold_tier.interval", self.interval >= TimeSpan::seconds(1), "at least 1s")?;
        check_range("cold_tier.cache_size", self.cache_size >= Size::mib(256), "at least 256MiB")
    }

    /// `BUCKET/PREFIX`.
    pub(crate) fn place(&self) -> Option<&str> {
        let place = self.bucket.strip_prefix("s3://")?.trim_end_matches('/');
        (!place.is_empty() && !place.starts_with('/')).then_some(place)
    }
}
