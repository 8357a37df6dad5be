//! The `[backup]` section of the settings.

use estafette_types::{OutOfRange, Secret, TimeSpan, check_range, settings};
use std::path::PathBuf;

settings! {
    /// Backups; see the guide "Backup and disaster recovery".
    #[section("backup"), check(Settings::check_key_and_time)]
    pub struct Settings {
        /// The repository of the nightly backup, and the default of `estafette backup`:
        /// "s3://BUCKET/PREFIX", or the absolute path of a folder that all nodes share. If it is empty,
        /// no scheduled backup is taken. The reachable node with the lowest ID runs the schedule.
        #[scope(Cluster), must_be("an absolute path, an s3:// URL, or empty", |place| is_place(place))]
        pub repository: String = String::new(),
        /// The age key with which backups are encrypted. Keep a copy away from the server: nothing can be
        /// restored without it. While the key is changed, former keys follow it, separated by spaces.
        #[scope(Cluster), must_be("a post-quantum age key (AGE-SECRET-KEY-PQ-1…), or empty", is_key)]
        pub key: Secret = Secret::default(),
        /// A file that holds the age key. `estafette backup key FILE` makes one. It takes precedence over
        /// `key`. Further lines may hold former keys.
        #[scope(Node)]
        pub key_file: PathBuf = PathBuf::new(),
        /// Whether backups are encrypted. They hold all mail, the password hashes and the private keys.
        #[scope(Cluster)]
        pub encrypt: bool = true,
        /// The time of the nightly backup, in UTC. The backup is then verified, and old ones are deleted.
        /// A missed run is made up. If it is empty, there is no nightly backup, and nothing is pruned by
        /// itself.
        #[scope(Cluster)]
        pub time: String = "02:00".to_owned(),
        /// The pause between two passes of the continuous backup. A disaster loses the mail of at most
        /// this time and two passes. "0s" switches the continuous backup off.
        #[scope(Cluster)]
        pub interval: TimeSpan = TimeSpan::minutes(1),
        /// The number of days whose last backup is kept. Days without a backup do not count.
        #[scope(Cluster), at_least(1)]
        pub keep_daily: u32 = 7,
        /// The number of weeks whose last backup is kept.
        #[scope(Cluster)]
        pub keep_weekly: u32 = 4,
        /// The nightly verification reads all rows and all new mail, and reads older mail again after
        /// this time. `estafette backup verify` always reads everything.
        #[scope(Cluster)]
        pub reread_after: TimeSpan = TimeSpan::days(7),
        /// The interval at which the nightly job restores a sample of accounts, and compares them with the live
        /// ones. "0s" switches these drills off.
        #[scope(Cluster)]
        pub drill_interval: TimeSpan = TimeSpan::days(7),
        /// The number of accounts in a drill. Together they have at most 4 GiB.
        #[scope(Cluster), at_least(1)]
        pub drill_accounts: u32 = 10,
        /// The least time for which nobody can delete what a backup needs, by S3 object lock in compliance mode.
        /// Objects are locked for up to twice this time, and no lock can be shortened. The bucket must have
        /// object lock. "0s" locks nothing.
        #[scope(Cluster)]
        pub object_lock: TimeSpan = TimeSpan::days(0),
        /// The URL of an S3 service other than Amazon's. Where an S3 setting is empty, the environment
        /// variables AWS_ENDPOINT, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY apply.
        #[scope(Cluster)]
        pub s3_endpoint: String = String::new(),
        /// The region of the bucket. The default is "us-east-1".
        #[scope(Cluster)]
        pub s3_region: String = String::new(),
        /// The ID of the S3 access key.
        #[scope(Cluster)]
        pub s3_access_key_id: String = String::new(),
        /// The secret of the S3 access key.
        #[scope(Cluster)]
        pub s3_secret_key: Secret = Secret::default(),
        /// A file that holds that secret. It takes precedence over `s3_secret_key`.
        #[scope(Node)]
        pub s3_secret_key_file: PathBuf = PathBuf::new(),
    }
}

fn is_place(place: &str) -> bool {
    place.is_empty() || place.starts_with('/') || place.starts_with("s3://")
}

fn is_key(key: &Secret) -> bool {
    key.0.is_empty() || crate::key::Key::parse(&key.0).is_some()
}

impl Settings {
    fn check_key_and_time(&self) -> Result<(), OutOfRange> {
        let has_key = self.repository.is_empty() || !self.encrypt || self.key.is_given(&self.key_file);
        check_range("backup.key", has_key, "set, or else backup.key_file, unless backup.encrypt is false")?;
        let may_lock = self.object_lock.get().is_zero() || !self.repository.starts_with('/');
        check_range("backup.object_lock", may_lock, "\"0s\" for a repository in a folder")?;
        check_range(
            "backup.object_lock",
            self.object_lock.get() <= TimeSpan::days(366).get(),
            "at most 366 days",
        )?;
        let is_time = self.time.is_empty() || self.time_of_day_ms().is_some();
        check_range("backup.time", is_time, "a time such as \"02:00\", or empty")
    }

    /// Whether both name the same place, so that what is known of one holds for the other.
    pub(crate) fn has_same_repository(&self, other: &Settings) -> bool {
        self.repository == other.repository && self.s3_endpoint == other.s3_endpoint
    }

    /// The time of the nightly backup in ms after midnight UTC.
    pub(crate) fn time_of_day_ms(&self) -> Option<u64> {
        let (hours, minutes) = self.time.split_once(':')?;
        let hours: u64 = hours.parse().ok()?;
        let minutes: u64 = minutes.parse().ok()?;
        (hours < 24 && minutes < 60).then(|| (hours * 60 + minutes) * 60_000)
    }
}
