//! The section `[dav]` of the settings.

use estafette_mailbox::DOCUMENT_MAX_BYTES;
use estafette_types::{Size, settings};

const OBJECT_SIZE_MIN: Size = Size::kib(64);
/// The store takes a little more, which leaves room for the answers that the server adds to a meeting.
const OBJECT_SIZE_MAX: Size = Size::mib(20);
const _: () = assert!(OBJECT_SIZE_MAX.bytes() < DOCUMENT_MAX_BYTES as u64);

settings! {
    /// Limits of CardDAV and CalDAV.
    #[section("dav")]
    pub struct Settings {
        /// The maximum size of a contact or an event, with its photo or its attachments in base64.
        #[scope(Cluster), between(OBJECT_SIZE_MIN, OBJECT_SIZE_MAX)]
        pub max_object_size: Size = Size::mib(10),
    }
}
