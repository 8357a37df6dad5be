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

/// Prepares a text for searching and sorting: folded, and with a space for each control character.
pub fn fold(text: &str) -> String {
    let folded = estafette_fold::fold(text);
    if folded.contains(char::is_control) {
        folded.replace(char::is_control, " ")
    } else {
        folded.into_owned()
    }
}
