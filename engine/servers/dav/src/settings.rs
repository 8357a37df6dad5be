//! The section `[dav]` of the settings.

use estafette_mailbox::DOCUMENT_MAX_BYTES;
use estafette_types::{OutOfRange, Size, check_range};
use serde::{Deserialize, Serialize};

const OBJECT_SIZE_MIN: Size = Size::kib(64);
/// The store takes a little more, which leaves room for the answers that the server adds to a meeting.
const OBJECT_SIZE_MAX: Size = Size::mib(20);
const _: () = assert!(OBJECT_SIZE_MAX.bytes() < DOCUMENT_MAX_BYTES as u64);

/// Limits of CardDAV and CalDAV.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The maximum size of a contact or an event, with its photo or its attachments in base64.
    /// Range: 64KiB to 20MiB.
    pub max_object_size: Size,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings { max_object_size: Size::mib(10) }
    }
}

impl Settings {
    /// Checks the ranges of the values.
    ///
    /// # Errors
    /// The setting that is out of its range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        let is_valid = (OBJECT_SIZE_MIN..=OBJECT_SIZE_MAX).contains(&self.max_object_size);
        check_range("dav.max_object_size", is_valid, "between 64KiB and 20MiB")
    }
}
