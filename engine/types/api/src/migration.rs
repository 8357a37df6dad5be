//! The migration of a domain from its old server: `/domains/{domain}/migration`.

use crate::{
    DomainState, ErrorBody, FolderProgress, FolderRules, ImapSecurity, MigrationPhase, OldService, Phrase,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::{IntoParams, ToSchema};

/// The state of a domain's migration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainMigration {
    /// The name of the domain.
    pub domain: String,
    /// Its state.
    pub state: DomainState,
    /// The old server; `null` if there is none, or if it is reserved and the caller is no operator.
    pub server: Option<OldServer>,
    /// Whether an operator has named the old server, so that only operators change it or copy from it.
    pub reserved: bool,
    /// Whether the last collection is running, after which the domain goes live.
    pub finishing: bool,
    /// The number of accounts in each phase, by the name of the phase.
    pub counts: BTreeMap<String, u64>,
    /// The number of moved accounts whose latest collection of late mail has failed.
    pub uncollected: u64,
}

/// The server from which a domain migrates. The master user's password is never shown.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OldServer {
    /// The name of a server that domains share; `null` for a domain's own server.
    pub name: Option<String>,
    /// The name or IP address for IMAP, POP3 and submission.
    pub host: String,
    /// Its IMAP service.
    pub imap: OldService,
    /// Its POP3 service, if it has one.
    pub pop3: Option<OldService>,
    /// Its submission service, if it has one.
    pub submission: Option<OldService>,
    /// The name or IP address that accepts the domain's mail.
    pub smtp_host: String,
    /// The port of `smtp_host`.
    pub smtp_port: u16,
    /// The URL of its CalDAV and CardDAV service, if calendars and contacts are copied.
    pub dav_url: Option<String>,
    /// The user who copies the mail of all accounts.
    pub master: Option<String>,
    /// The form of its login names; `null` if they are the addresses.
    pub login_format: Option<String>,
    /// The folders that are left out or renamed.
    pub folders: FolderRules,
    /// Whether it gets the mail for unknown recipients even when the domain is live.
    pub split_delivery: bool,
    /// Whether an operator has named it, so that the egress guard does not apply.
    pub by_operator: bool,
}

/// The changes to one service of an old server. Omitted fields are unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OldServiceUpdate {
    /// The TCP port. A standard port follows a change of `security`.
    pub port: Option<u16>,
    /// The protection of the connection.
    pub security: Option<ImapSecurity>,
}

/// The settings of a new or changed old server. Omitted fields are unchanged. A new server needs only
/// `host`, and has all services with TLS on their standard ports.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OldServerUpdate {
    /// The name of a shared server, which a new one needs: up to 63 of `a-z`, `0-9`, `-` and `_`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The name or IP address. Only operators can reach a private network.
    pub host: Option<String>,
    /// The protection of all services that do not give their own.
    pub security: Option<ImapSecurity>,
    /// The IMAP service.
    pub imap: Option<OldServiceUpdate>,
    /// The POP3 service; `null` if there is none.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub pop3: Option<Option<OldServiceUpdate>>,
    /// The submission service; `null` if there is none.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub submission: Option<Option<OldServiceUpdate>>,
    /// The host that accepts the domain's mail. It follows `host` as long as both are equal.
    pub smtp_host: Option<String>,
    /// The port of `smtp_host`; at first 25.
    pub smtp_port: Option<u16>,
    /// The URL of the CalDAV and CardDAV service; `null` removes it. With `{login}` in its path, it is the
    /// URL of each account's principal, which a master user needs.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub dav_url: Option<Option<String>>,
    /// The master user; `null` removes it. It must be repeated if the host, IMAP, POP3 or `dav_url` changes.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub master: Option<Option<String>>,
    /// The password of `master`.
    pub password: Option<String>,
    /// How a login name follows from an address, such as `{local}+{domain}`; `null` if it is the address.
    /// An account's own first login name takes precedence.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub login_format: Option<Option<String>>,
    /// The folders that are left out or renamed.
    pub folders: Option<FolderRules>,
    /// Whether it gets the mail for unknown recipients even when the domain is live.
    pub split_delivery: Option<bool>,
    /// Removes the stored passwords of the accounts, which a new host, IMAP, POP3 or `dav_url` requires.
    pub forget_passwords: bool,
}

/// The body of `POST /domains/{domain}/migration/test`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OldServerTest {
    /// The only account whose old mailbox is checked. By default, all unmoved accounts are.
    pub account: Option<String>,
}

/// The result of testing one service of an old server, or a finding of the check before a move.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OldServerCheck {
    /// `imap`, `pop3`, `submission`, `smtp`, `login` or `dav`; or the topic of `finding`.
    pub service: String,
    /// The host and port, the login name, or the first subject of `finding`.
    pub target: String,
    /// The reason why it does not work; `null` for a warning.
    pub error: Option<String>,
    /// The finding that this entry stands for.
    #[serde(default)]
    pub finding: Option<crate::MoveFinding>,
}

/// The body of `POST /domains/{domain}/migration/batches`. It has one of `accounts`, `csv`, `all`
/// and `count`. A batch has at most 2,000 accounts.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewMigrationBatch {
    /// Usernames or addresses.
    pub accounts: Vec<String>,
    /// A file with the columns `account`, and optionally `login` and `password`.
    pub csv: Option<String>,
    /// Selects the accounts that have not moved, including those that have failed.
    pub all: bool,
    /// With `all`: the `next` of the previous response.
    pub after: Option<String>,
    /// Selects this many unmoved accounts for which a password is known.
    pub count: Option<u32>,
    /// The login name on the old server, if `accounts` has one entry.
    pub login: Option<String>,
    /// The password there, if `accounts` has one entry.
    pub password: Option<String>,
    /// Starts without the check before a move, and so against whatever it would find.
    pub force: bool,
}

/// The result for one account of a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MigrationStart {
    /// The account, as the request has named it.
    pub account: String,
    /// Why it was not queued.
    pub error: Option<ErrorBody>,
}

/// The move of an account from the old server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AccountMigration {
    /// The username of the account.
    pub username: String,
    /// Its primary address.
    pub address: String,
    /// Its login name on the old server.
    pub login: String,
    /// The phase.
    pub phase: MigrationPhase,
    /// Whether it has moved with a copy of its mail, so that late mail on the old server is collected.
    pub copied: bool,
    /// Whether it is the generated administrator, whose mail goes to the old server if that has the address.
    pub generated: bool,
    /// Whether a master user or a stored password opens it on the old server.
    pub has_password: bool,
    /// Whether it was copied but only the old server can check its password, which ends with going live.
    pub awaits_password: bool,
    /// The number of its batch; 0 for none.
    pub batch: u64,
    /// The time of the latest progress, in milliseconds since the Unix epoch, or 0.
    pub updated_ms: u64,
    /// The number of messages on the old server.
    pub total: u64,
    /// The number of them that were copied.
    pub done: u64,
    /// The number of messages that the move has added, including late ones.
    pub added: u64,
    /// Why the move, or the latest collection of late mail, has failed.
    pub error: Option<String>,
    /// The findings of a failed comparison.
    pub differences: Vec<Phrase>,
    /// Remarks on the copy, such as the folders that were left out.
    pub notes: Vec<String>,
    /// The folders, until the account has moved. A list of accounts has only those with an error.
    pub folders: Vec<FolderProgress>,
}

/// The options of `GET /domains/{domain}/migration/accounts`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AccountMigrationQuery {
    /// Only the accounts in this phase.
    #[param(inline)]
    pub phase: Option<MigrationPhase>,
    /// Only the accounts of this batch.
    pub batch: Option<u64>,
    /// Only the accounts whose move or latest collection has failed.
    pub problems: bool,
    /// Only the accounts for which `awaits_password` is true.
    pub awaits_password: bool,
    /// Only the accounts whose primary address contains this text, ignoring case.
    pub search: String,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// The options of `POST /domains/{domain}/migration/finish`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct MigrationFinishQuery {
    /// Accepts that the accounts for which `awaits_password` is true will need a new password.
    pub without_passwords: bool,
}

/// The body of `PATCH /accounts/{account}/migration`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountMigrationUpdate {
    /// True switches the account without a copy or a comparison, and false takes that back.
    pub moved: bool,
}
