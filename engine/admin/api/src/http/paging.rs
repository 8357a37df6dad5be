//! Searches, sorts and pages lists that are short enough to be read whole for each request.
//!
//! A cursor holds the sort key and the ID of the last entry of a page. Entries that are added or
//! removed between two requests therefore shift no others across the page boundary.

use super::error::Coded;
use super::extract::page_limit;
use crate::ApiError;
use estafette_api_types as wire;
pub(crate) use estafette_directory_index::encode_cursor;
use estafette_directory_index::{fold, parse_cursor};
use estafette_record::{Decode, Encode};
use serde::{Deserialize, Serialize};

/// A value to sort by.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Key {
    #[n(0)] Number(#[n(0)] u64),
    /// A text in lower case and without accents.
    #[n(1)] Text(#[n(0)] String),
}

impl From<u64> for Key {
    fn from(number: u64) -> Key {
        Key::Number(number)
    }
}

impl From<&str> for Key {
    fn from(text: &str) -> Key {
        Key::Text(fold(text))
    }
}

/// Computes a key of an entry.
pub(crate) type KeyOf<T> = fn(&T) -> Key;

/// Describes how a short list is searched and sorted.
pub(crate) struct ShortList<T: 'static> {
    /// A key that no two entries share, which orders entries with equal sort keys.
    pub(crate) id: KeyOf<T>,
    /// The text that a search examines.
    pub(crate) text: fn(&T) -> String,
    /// The sort keys by name. The first is the default.
    pub(crate) sorts: &'static [(&'static str, KeyOf<T>)],
    /// The direction if the request names neither a sort key nor a direction.
    pub(crate) order: wire::Order,
}

impl<T> ShortList<T> {
    /// Selects the requested page from all entries.
    ///
    /// # Errors
    /// If the sort key is unknown or the cursor is malformed.
    pub(crate) fn page(
        &self,
        items: impl IntoIterator<Item = T>,
        query: &wire::ListQuery,
    ) -> Result<wire::Page<T>, ApiError> {
        let key_of = sort_key(self.sorts, query)?;
        let search = fold(query.search.trim());
        let mut found = Vec::new();
        let mut positions = Vec::new();
        for item in items {
            if search.is_empty() || fold(&(self.text)(&item)).contains(&search) {
                positions.push(((key_of(&item), (self.id)(&item)), found.len()));
                found.push(Some(item));
            }
        }
        let wire::Page { items, more, next, total } = select(positions, self.order, query)?;
        let items = items.iter().filter_map(|index| found.get_mut(*index)?.take()).collect();
        Ok(wire::Page { items, more, next, total })
    }
}

/// Sorts the indexes of entries by their sort keys and IDs, and cuts out the requested page.
fn select(
    mut found: Vec<((Key, Key), usize)>,
    order: wire::Order,
    query: &wire::ListQuery,
) -> Result<wire::Page<usize>, ApiError> {
    let default = if query.sort.is_some() { wire::Order::Asc } else { order };
    let descending = query.order.unwrap_or(default) == wire::Order::Desc;
    let compare = |a: &(Key, Key), b: &(Key, Key)| if descending { b.cmp(a) } else { a.cmp(b) };
    let total = Some(found.len() as u64);
    if let Some(after) = &query.after {
        let after = decode_cursor(after)?;
        found.retain(|(position, _)| compare(position, &after).is_gt());
    }
    found.sort_by(|(a, _), (b, _)| compare(a, b));
    let more = found.len() > page_limit(query);
    found.truncate(page_limit(query));
    let next = found.last().filter(|_| more).map(|(position, _)| encode_cursor(position));
    Ok(wire::Page { items: found.into_iter().map(|(_, index)| index).collect(), more, next, total })
}

/// Looks up the requested sort key. The first is the default.
pub(crate) fn sort_key<K: Copy>(sorts: &[(&str, K)], query: &wire::ListQuery) -> Result<K, Coded> {
    let found = sorts.iter().find(|(name, _)| query.sort.as_ref().is_none_or(|wanted| wanted == name));
    found.map(|(_, key)| *key).ok_or_else(|| {
        let choices = sorts.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        Coded::invalid("sort", "invalid-choice", format!("sort: must be one of {choices}"))
            .value("choices", choices)
    })
}

/// Decodes the value of `after`.
pub(crate) fn decode_cursor<P: serde::de::DeserializeOwned>(text: &str) -> Result<P, Coded> {
    parse_cursor(text).ok_or_else(|| {
        Coded::invalid("after", "invalid-cursor", "after: pass the 'next' value of the previous page")
    })
}
