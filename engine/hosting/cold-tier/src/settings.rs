//! The `[cold_tier]` section of the settings.

use estafette_types::{OutOfRange, Secret, Size, TimeSpan, check_range, settings};
use std::path::PathBuf;

settings! {
    /// Old mail in object storage; see the guide to the cold tier.
    #[section("cold_tier"), check(Settings::check_bucket)]
    pub struct Settings {
        /// The place of old mail, as "s3://BUCKET/PREFIX". If it is empty, all mail stays on the nodes.
        /// Run `estafette cold-tier recall` before you change or remove it.
        #[scope(Cluster)]
        pub bucket: String = String::new(),
        /// The age at which a message moves to the bucket, counted from its INTERNALDATE.
        #[scope(Cluster)]
        pub move_after: TimeSpan = TimeSpan::days(90),
        /// The pause between two passes, which move old mail and collect sparse packs.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub interval: TimeSpan = TimeSpan::days(1),
        /// The time after which each pack is read and verified again. "0s" switches this off.
        #[scope(Cluster)]
        pub scrub_interval: TimeSpan = TimeSpan::days(30),
        /// The disk space for messages that were fetched from the bucket. They are kept for ten minutes,
        /// on the disk of the store.
        #[scope(NodeAtStart), at_least(Size::mib(256))]
        pub cache_size: Size = Size::gib(1),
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

impl Settings {
    fn check_bucket(&self) -> Result<(), OutOfRange> {
        let is_valid = self.bucket.is_empty() || self.place().is_some();
        check_range("cold_tier.bucket", is_valid, "s3://BUCKET/PREFIX, or empty")
    }

    /// Checks that a client of the bucket can be made, which reads the file of the secret. Nothing is sent.
    ///
    /// # Errors
    /// [`crate::Error::Bucket`] if the secret cannot be read, or a setting is invalid.
    pub fn check(&self, net: &estafette_egress::Net) -> Result<(), crate::Error> {
        crate::objects::Objects::new(self, net).map(drop)
    }

    /// `BUCKET/PREFIX`.
    pub(crate) fn place(&self) -> Option<&str> {
        let place = self.bucket.strip_prefix("s3://")?.trim_end_matches('/');
        (!place.is_empty() && !place.starts_with('/')).then_some(place)
    }
}
