//! The settings and verdicts of the spam filter.

use crate::named_enum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// The disposition of a message that is classified as spam.
    #[derive(Default)]
    #[schema(as = SpamAction)]
    pub enum SpamMode {
        /// Deliver it to the Junk mailbox.
        #[default]
        Junk = (0, "junk"),
        /// Hold it in the quarantine, from which it can be released.
        Quarantine = (1, "quarantine"),
        /// Deliver it with a tag in the subject.
        Tag = (2, "tag"),
        /// Discard it. Only an account's own policy may choose this.
        Delete = (3, "delete"),
    }
}

named_enum! {
    /// The classification of a message.
    pub enum Class {
        /// Ham.
        Ham = (0, "ham"),
        /// Spam.
        Spam = (1, "spam"),
        /// Malware.
        Virus = (2, "virus"),
    }
}

/// What can be done about a message that was classified as spam or as a virus.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Advice {
    /// The advice for the owner of the mailbox.
    pub owner: String,
    /// The advice for an administrator. It names the stage or the policy concerned.
    pub administrator: String,
}

named_enum! {
    /// Where the value of a filter setting comes from.
    pub enum PolicySource {
        /// The program's default, or the settings file.
        Default = (0, "default"),
        /// The cluster's policy.
        Cluster = (1, "cluster"),
        /// The domain's policy.
        Domain = (2, "domain"),
        /// The account's policy.
        Account = (3, "account"),
    }
}

named_enum! {
    /// Why a message is in the quarantine.
    pub enum QuarantineReason {
        /// The filter's checks classified it as spam.
        Spam = (0, "spam"),
        /// It contains a virus or a denylisted attachment.
        Virus = (1, "virus"),
        /// Its sender is on a denylist.
        Denylist = (2, "denylist"),
        /// It was delivered, and moved when later copies showed it to be spam.
        Clawback = (3, "clawback"),
    }
}

/// The state of the filter's outside sources on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FilterSources {
    /// The ID of the node.
    pub node: u64,
    /// The state of signed updates; `null` if `filter.update_url` is not set.
    pub update: Option<FilterUpdateStatus>,
    /// The DNS blocklists that have refused a query within the last hour.
    pub refusing_blocklists: Vec<String>,
    /// The state of each feed in `filter.feeds`.
    #[serde(default)]
    #[schema(required)]
    pub feeds: Vec<FilterFeedStatus>,
}

/// The state of one subscribed feed on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FilterFeedStatus {
    /// The URL of the feed.
    pub url: String,
    /// The number of checksums in use. It is 0 once the feed has expired.
    pub checksums: u64,
    /// The time at which the publisher signed the last accepted file, in ms since 1970.
    pub issued_ms: Option<u64>,
    /// The time of the last attempt to download the feed, in ms since 1970.
    pub checked_ms: Option<u64>,
    /// The reason why the last attempt failed, in English; `null` if it succeeded.
    pub error: Option<String>,
}

/// The state of signed updates on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FilterUpdateStatus {
    /// The serial number of the update in use; `null` if there is none.
    pub serial: Option<u64>,
    /// Whether the file in `filter.rules` takes the place of the update's scoring rules.
    pub rules_overridden: bool,
    /// The time of the last attempt to download the file, in ms since 1970.
    pub checked_ms: Option<u64>,
    /// The reason why the last attempt failed, in English; `null` if it succeeded.
    pub error: Option<String>,
}

/// The state of the filter's outside sources in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FilterStatus {
    /// One item for each node that responded.
    pub items: Vec<FilterSources>,
    /// The public key of this site's feed; `null` unless `filter.publish_feed` is set.
    pub feed_public_key: Option<String>,
    /// The IDs of the nodes that did not respond.
    pub unreachable_nodes: Vec<u64>,
}
