//! The IDs of objects and blobs (RFC 8620 §1.2). Each ID has exactly one spelling.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// The longest ID, in bytes (RFC 8620 §1.2).
pub(crate) const ID_MAX_BYTES: usize = 255;
/// The most levels of attached messages that a blob ID can descend.
const BLOB_DEPTH_MAX: usize = 16;

/// The type of an ID, which is written as a letter and a number. Mailboxes, emails and threads have
/// the same IDs as in IMAP (RFC 8474).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Id {
    /// An account.
    Account = b'A',
    /// A mailbox.
    Mailbox = b'F',
    /// An email.
    Email = b'M',
    /// A thread.
    Thread = b'T',
    /// An identity.
    Identity = b'I',
    /// An email submission.
    Submission = b'S',
    /// A quota.
    Quota = b'Q',
    /// A push subscription.
    PushSubscription = b'P',
}

fn number<T: std::str::FromStr + ToString>(text: &str) -> Option<T> {
    text.parse().ok().filter(|number: &T| number.to_string() == text)
}

impl Id {
    /// Formats an ID.
    pub fn of(self, number: impl Into<u64>) -> String {
        format!("{}{}", char::from(self as u8), number.into())
    }

    /// Formats a list of IDs.
    pub fn list(self, numbers: impl IntoIterator<Item = u64>) -> Vec<String> {
        numbers.into_iter().map(|number| self.of(number)).collect()
    }

    /// Returns the number of an ID of this type.
    pub fn parse(self, text: &str) -> Option<u64> {
        number(text.strip_prefix(char::from(self as u8))?)
    }
}

/// The IDs of the objects that a request has created, by their creation IDs (RFC 8620 §5.3).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatedIds(BTreeMap<String, String>);

impl CreatedIds {
    /// Records a new object.
    pub fn insert(&mut self, creation_id: &str, id: &str) {
        self.0.insert(creation_id.to_owned(), id.to_owned());
    }

    /// Whether any ID is too long. Each use of a creation ID copies its ID.
    pub(crate) fn has_long_id(&self) -> bool {
        self.0.values().any(|id| id.len() > ID_MAX_BYTES)
    }

    /// Replaces a known `#creationId` with its ID.
    pub fn resolve<'a>(&'a self, text: &'a str) -> &'a str {
        text.strip_prefix('#').and_then(|name| self.0.get(name)).map_or(text, String::as_str)
    }

    /// Returns the number of an ID or of a `#creationId`.
    pub fn number(&self, of: Id, text: &str) -> Option<u64> {
        of.parse(self.resolve(text))
    }
}

/// The object of an account that holds a blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlobRoot {
    /// The email with this number.
    Email(u64),
    /// The upload with this number.
    Upload(u64),
}

/// The ID of a blob, such as `B7`, `B7-2` or `U9`. It names an object of the account, never a hash,
/// so it cannot reach the data of another account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlobId {
    /// The holder of the outermost blob.
    pub root: BlobRoot,
    /// Each number reads the blob so far as a message, and selects the part with this index.
    /// With `true`, which is written `v2`, the index counts the parts of its unwrapped view.
    pub parts: Vec<(u32, bool)>,
}

impl BlobId {
    /// The ID of a whole email or upload.
    pub fn of(root: BlobRoot) -> BlobId {
        BlobId { root, parts: Vec::new() }
    }

    /// The ID of a part of this blob, or of its unwrapped view.
    #[must_use]
    pub fn part(&self, index: u32, is_of_view: bool) -> BlobId {
        BlobId { root: self.root, parts: self.parts.iter().copied().chain([(index, is_of_view)]).collect() }
    }

    /// Parses an ID.
    pub fn parse(text: &str) -> Option<BlobId> {
        let mut pieces = text.split('-');
        let root = match pieces.next()?.split_at_checked(1)? {
            ("B", rest) => BlobRoot::Email(number(rest)?),
            ("U", rest) => BlobRoot::Upload(number(rest)?),
            _ => return None,
        };
        let step =
            |text: &str| Some((number(text.strip_prefix('v').unwrap_or(text))?, text.starts_with('v')));
        let parts = pieces.by_ref().take(BLOB_DEPTH_MAX).map(step).collect::<Option<_>>()?;
        pieces.next().is_none().then_some(BlobId { root, parts })
    }
}

impl fmt::Display for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.root {
            BlobRoot::Email(number) => write!(f, "B{number}")?,
            BlobRoot::Upload(number) => write!(f, "U{number}")?,
        }
        self.parts
            .iter()
            .try_for_each(|(index, is_of_view)| write!(f, "-{}{index}", if *is_of_view { "v" } else { "" }))
    }
}
