//! The index that sorts, searches and pages the lists of domains, accounts and aliases.
//!
//! Each node derives its own [`Index`] from its directory, and keeps it in memory only. The index
//! also holds the [`Activity`] of each account, which its owner reads from the shards.
//!
//! Invariants:
//! - After [`Index::catch_up`], a query returns what a scan of the directory would return.
//! - A page is found without reading the entries that are not on it, except for a bounded number.
//!   What grows with the directory are operations on sets with one bit for each entry.
//! - A [`Cursor`] is a position in the order, so additions and removals shift no page boundary.
//!
//! ```
//! use estafette_directory::Directory;
//! use estafette_directory_index::{DomainSort, Index, Query};
//!
//! let directory = Directory::default();
//! let mut index = Index::default();
//! index.catch_up(|| &directory);
//! let query = Query { search: "example".into(), ..Query::first(DomainSort::Name, 50) };
//! assert_eq!(index.domains(&query, None, None).total, Some(0));
//! ```

#![forbid(unsafe_code)]

mod cursor;
mod entries;
mod index;
mod slots;
mod table;

#[cfg(test)]
mod tests;

pub use cursor::{encode_cursor, parse_cursor};
pub use entries::{
    AccountSort, AccountState, Activity, AliasSort, DomainSort, DomainUsage, NEARLY_FULL_PERCENT,
};
pub use index::{Domains, Index};
pub use table::{Cursor, Found, Query};

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// Prepares a text for searching and sorting: in lower case, without accents, and with a space for
/// each control character.
pub fn fold(text: &str) -> String {
    if text.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ') {
        return text.to_ascii_lowercase();
    }
    let plain = text.nfd().filter(|c| !is_combining_mark(*c));
    plain.flat_map(char::to_lowercase).map(|c| if c.is_control() { ' ' } else { c }).collect()
}
