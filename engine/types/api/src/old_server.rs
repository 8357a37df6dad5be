//! The old servers and their domains: `/old-servers`.

use crate::{DomainState, ErrorBody, OldServer, WavesPhase};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// An old server, with the numbers of its domains.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OldServerInfo {
    /// Its name. A domain's own server has the name of that domain.
    pub name: String,
    /// Whether domains can be added. Otherwise it is the own server of one domain.
    pub shared: bool,
    /// Its settings.
    pub server: OldServer,
    /// The number of its domains in each state, by the name of the state.
    pub domains: BTreeMap<String, u64>,
    /// How far the move of all its domains has come.
    pub waves: WavesPhase,
}

/// A domain of an old server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OldServerDomain {
    /// The name of the domain.
    pub domain: String,
    /// The name of its customer.
    pub customer: String,
    /// Its state.
    pub state: DomainState,
    /// Whether the last collection is running, after which the domain goes live.
    pub finishing: bool,
    /// The number of its accounts.
    pub accounts: u64,
    /// The number of them that are served here.
    pub moved: u64,
    /// The number of them whose move has failed.
    pub failed: u64,
}

/// The body of `POST /old-servers/{server}/domains`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewOldServerDomains {
    /// The names of at most 2,000 domains. The server takes the place of their own old servers.
    pub domains: Vec<String>,
    /// Also adds the domains that are not live, and for which an operator has named the same host. One
    /// whose other settings differ is refused.
    pub same_host: bool,
    /// Removes the stored passwords of the accounts, which a new host, IMAP, POP3 or `dav_url` requires.
    pub forget_passwords: bool,
}

/// The result for one domain that was to be added to an old server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AddedDomain {
    /// The domain, as the request has named it.
    pub domain: String,
    /// Why it was not added.
    pub error: Option<ErrorBody>,
}
