//! The `[extraction]` section of the settings.

use estafette_types::{Size, settings};

settings! {
    /// The extraction of text from attached PDF and office files, for searches.
    #[section("extraction")]
    pub struct Settings {
        /// Whether the text of attachments is extracted. While this is off, new mail waits for it, and
        /// searches still find the text that has been extracted.
        #[scope(Cluster)]
        pub enabled: bool = true,
        /// Whether the text is also extracted from the mail that arrived before the upgrade to version 0.2.
        /// Messages with such files are fetched from the cold tier for it.
        #[scope(Cluster)]
        pub old_mail: bool = false,
        /// The amount of old mail per second that each node examines.
        #[scope(Cluster), at_least(Size::kib(1))]
        pub old_mail_rate: Size = Size::mib(1),
    }
}
