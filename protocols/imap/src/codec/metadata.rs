//! The arguments of GETMETADATA and SETMETADATA (RFC 5464).

use super::command::Mailbox;

/// How many entries one command may name.
pub const ENTRIES_MAX: usize = 200;
/// The longest entry name, in bytes.
pub const ENTRY_MAX_BYTES: usize = 1024;

/// `getmetadata = "GETMETADATA" [SP getmetadata-options] SP mailbox SP entries`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GetMetadata {
    /// The mailbox, or the empty name for the server.
    pub mailbox: Mailbox,
    /// The entry names, in lower case.
    pub entries: Vec<String>,
    /// `MAXSIZE`: longer values are omitted. The unit is bytes.
    pub max_size: Option<u64>,
    /// `DEPTH`: how many levels below each entry are included; [`usize::MAX`] for `infinity`.
    pub depth: usize,
}

/// `setmetadata = "SETMETADATA" SP mailbox SP entry-values`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetMetadata {
    /// The mailbox, or the empty name for the server.
    pub mailbox: Mailbox,
    /// The entry names in lower case, with their new values. `None` removes an entry.
    pub entries: Vec<(String, Option<Vec<u8>>)>,
}
