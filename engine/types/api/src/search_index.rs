//! The search index of the node that answers: `/search-index`.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a part of the search index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct SearchIndexQuery {
    /// The username or an address of an account. The default is all accounts that the node stores.
    pub account: Option<String>,
}

/// The extent of the search index. The copies of a message in one account count once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SearchIndex {
    /// The setting `storage.search_index`.
    pub enabled: bool,
    /// The accounts that wait for the indexer or are being indexed.
    pub pending_accounts: usize,
    /// The messages in the index. Recently deleted ones may be among them.
    pub indexed_messages: u64,
    /// An upper bound of the messages that searches must scan. Up to 63 in each account are normal.
    pub unindexed_messages: u64,
    /// The indexed messages that wait for a rebuild.
    pub stale_messages: u64,
    /// The size of the index before compression.
    pub bytes: u64,
}

/// A rebuild of the search index, which runs in the background.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SearchIndexRebuild {
    /// The number of accounts that were queued. It is 0 if the index is disabled.
    pub accounts: usize,
}

/// An update of the search index, which runs in the background.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SearchIndexUpdate {
    /// The number of accounts that were queued. It is 0 if the index is disabled.
    pub accounts: usize,
}
