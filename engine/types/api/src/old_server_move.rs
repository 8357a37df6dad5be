//! The move of all domains of an old server: `/old-servers/{server}/move` and its neighbours.

use crate::{ErrorBody, MigrationPhase, WavesPhase};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::{IntoParams, ToSchema};

/// The progress of the move from an old server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OldServerProgress {
    /// The name of the old server.
    pub server: String,
    /// Whether its accounts are being moved in waves.
    pub phase: WavesPhase,
    /// The most mailboxes that the whole cluster has open there, for copies and for late arrivals.
    pub parallel: u32,
    /// The number of the latest wave, which is the batch of its accounts; 0 for none.
    pub wave: u64,
    /// The time of the latest request to move, in milliseconds since the Unix epoch.
    pub started_ms: Option<u64>,
    /// An estimate from the number of accounts that have ended since the waves began or were resumed. It is
    /// `null` unless they are moving, and one has ended.
    pub seconds_left: Option<u64>,
    /// The number of domains in each state.
    pub domains: DomainCounts,
    /// The number of accounts in each phase, by the name of the phase.
    pub counts: BTreeMap<String, u64>,
    /// The number of accounts that are being moved, or that a wave is still to queue.
    pub left: u64,
    /// The number of accounts that a wave can take only after a login, or after the end of an import.
    pub waiting: u64,
    /// The number of accounts that need attention.
    pub attention: u64,
    /// The accounts that are being copied or switched.
    pub active: Vec<ActiveMove>,
}

/// The number of domains of an old server in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DomainCounts {
    /// The domains whose mail does not pass through this server yet.
    pub preparing: u64,
    /// The migrating domains, without those in `finishing`.
    pub migrating: u64,
    /// The domains whose last collection is running.
    pub finishing: u64,
    /// The domains that no longer need the old server.
    pub live: u64,
}

/// An account that is being copied or switched.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActiveMove {
    /// Its primary address.
    pub address: String,
    /// Its phase.
    pub phase: MigrationPhase,
    /// The number of its messages that were copied.
    pub done: u64,
    /// The number of its messages on the old server.
    pub total: u64,
}

/// Why an account needs attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AttentionReason {
    /// Its move has failed.
    Failed,
    /// Its move has met a temporary failure, and will try again.
    Retrying,
    /// Its move was cancelled after the waves began.
    Cancelled,
    /// It was created, or joined the old server, too late for the waves.
    Skipped,
    /// Neither a master user nor a stored password opens its old mailbox.
    NoPassword,
    /// The master user does not open its old mailbox until the login name is confirmed.
    UnconfirmedLogin,
    /// It has an unfinished IMAP import.
    Importing,
    /// It has no mailbox here.
    NoMailbox,
    /// It has moved, but the latest collection of its late arrivals has failed.
    CollectionFailed,
    /// It has moved, but only the old server can check its password.
    AwaitsPassword,
    /// It has moved without the folders of another namespace, or without the rights on its own.
    LeftOut,
}

/// An account that needs the attention of an operator.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Attention {
    /// Its primary address.
    pub address: String,
    /// The name of its domain.
    pub domain: String,
    /// Its username.
    pub username: String,
    /// Its phase.
    pub phase: MigrationPhase,
    /// The kind of the problem.
    pub reason: AttentionReason,
    /// The error of the move or of the collection, or the first difference of the copy.
    pub detail: Option<String>,
    /// What to do on the command line, in English.
    pub remedy: String,
}

/// The options of `GET /old-servers/{server}/attention`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AttentionQuery {
    /// Only the accounts whose primary address contains this text, ignoring case.
    pub search: String,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// The body of `POST /old-servers/{server}/move`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewOldServerMove {
    /// Starts without a check that has passed.
    pub force: bool,
    /// The most mailboxes that are open on the old server, from 2 to 256. It is unchanged if omitted, and at
    /// first 8.
    pub parallel: Option<u32>,
}

/// The body of `PATCH /old-servers/{server}/move`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OldServerMoveUpdate {
    /// Whether all copies from the old server are held. Late arrivals are still collected.
    pub paused: Option<bool>,
    /// The most mailboxes that are open on the old server, from 2 to 256.
    pub parallel: Option<u32>,
}

/// The options of `POST /old-servers/{server}/proxy`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct OldServerProxyQuery {
    /// The `next` of the previous response.
    pub after: Option<String>,
}

/// The options of `POST /old-servers/{server}/finish`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct OldServerFinishQuery {
    /// The `next` of the previous response.
    pub after: Option<String>,
    /// Accepts that the accounts whose old password was never learned will need a new one.
    pub without_passwords: bool,
}

/// The result of a change for one domain of an old server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainOutcome {
    /// The name of the domain.
    pub domain: String,
    /// Why it was not changed.
    pub error: Option<ErrorBody>,
}
