//! The `[backup]` section of the settings.

use estafette_types::{OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The repository, the schedule and the retention of backups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// An absolute path or `s3://BUCKET/PREFIX`; empty for none.
    pub repository: String,
    /// The age identity file.
    pub key_file: PathBuf,
    /// Whether the repository is encrypted.
    pub encrypt: bool,
    /// The time of the nightly backup as `HH:MM` in UTC; empty for no schedule.
    pub time: String,
    /// The pause between two passes of the continuous backup; 0 for none.
    pub interval: TimeSpan,
    /// The number of days whose last backup is kept.
    pub keep_daily: u32,
    /// The number of weeks whose last backup is kept.
    pub keep_weekly: u32,
    /// How long the nightly verification trusts a pack of messages that this node has read.
    pub reread_after: TimeSpan,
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
            repository: String::new(),
            key_file: PathBuf::new(),
            encrypt: true,
            time: "02:00".to_owned(),
            interval: TimeSpan::minutes(1),
            keep_daily: 7,
            keep_weekly: 4,
            reread_after: TimeSpan::days(7),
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
        let is_unset = self.repository.is_empty();
        let is_place = is_unset || self.repository.starts_with('/') || self.repository.starts_with("s3://");
        check_range("backup.repository", is_place, "an absolute path, an s3:// URL, or empty")?;
        let has_key = is_unset || !self.encrypt || !self.key_file.as_os_str().is_empty();
        check_range("backup.key_file", has_key, "set, unless backup.encrypt is false")?;
        let is_time = self.time.is_empty() || self.time_of_day_ms().is_some();
        check_range("backup.time", is_time, "a time such as \"02:00\", or empty")?;
        check_range("backup.keep_daily", self.keep_daily > 0, "at least 1")
    }

    /// The time of the nightly backup in ms after midnight UTC.
    pub(crate) fn time_of_day_ms(&self) -> Option<u64> {
        let (hours, minutes) = self.time.split_once(':')?;
        let hours: u64 = hours.parse().ok()?;
        let minutes: u64 = minutes.parse().ok()?;
        (hours < 24 && minutes < 60).then(|| (hours * 60 + minutes) * 60_000)
    }
}
