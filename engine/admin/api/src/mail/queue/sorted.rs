//! Sorted pages of `/queue`, for which all shards are asked at once.

use super::{PAGE_RECIPIENTS_MAX, Walk, to_wire};
use crate::http::caller::Caller;
use crate::http::paging::{decode_cursor, encode_cursor, sort_key};
use crate::{Api, ApiError};
use estafette_api_types as wire;
use estafette_queue::{Listed, Listing, Sort};
use futures_util::future::join_all;

const SORTS: [(&str, Sort); 2] = [("arrival", Sort::Id), ("next_attempt", Sort::NextAttempt)];

pub(super) async fn page(
    api: &Api,
    caller: Caller,
    mut query: wire::QueueQuery,
    limit: usize,
) -> Result<wire::QueuePage, ApiError> {
    let after = query.after.take();
    let Walk { filter, shards, .. } = Walk::new(api, caller, &query)?;
    let listing = Listing {
        filter,
        sort: sort_key(&SORTS, &wire::ListQuery { sort: query.sort, ..wire::ListQuery::default() })?,
        descending: query.order == Some(wire::Order::Desc),
        after: after.as_deref().map(decode_cursor).transpose()?,
        limit,
        recipients_max: PAGE_RECIPIENTS_MAX / shards.len().max(1),
    };
    let responses = join_all(shards.iter().map(|shard| api.mail.queue_list(*shard, listing.clone()))).await;
    let mut pages = Vec::new();
    let mut missing_shards = Vec::new();
    for (shard, response) in shards.into_iter().zip(responses) {
        match response {
            Ok(page) => pages.push(page),
            Err(error) if error.is_transient() => missing_shards.push(shard.0),
            Err(error) => return Err(error.into()),
        }
    }
    let Listed { entries, next } = listing.merge(pages);
    let items = entries.into_iter().map(|(_, entry)| to_wire(api, entry)).collect();
    Ok(wire::QueuePage {
        items,
        more: next.is_some(),
        next: next.as_ref().map(encode_cursor),
        missing_shards,
    })
}
