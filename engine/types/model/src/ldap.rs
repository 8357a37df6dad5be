//! The LDAP server or Active Directory of a customer: `/customers/{customer}/ldap`.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// The kind of an LDAP server. It chooses the defaults, and the attributes that identify and disable
    /// an entry.
    #[derive(Default)]
    pub enum LdapPreset {
        /// OpenLDAP, or another server that has `entryUUID` (RFC 4530).
        #[default]
        OpenLdap = (0, "openldap"),
        /// Active Directory, on Windows or Samba.
        ActiveDirectory = (1, "active-directory"),
    }
}

/// How to reach and read an LDAP server. An empty filter or attribute takes the value of the preset.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(default, deny_unknown_fields)]
pub struct LdapSettings {
    /// The kind of server.
    #[n(0)] pub preset: LdapPreset,
    /// `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]` for StartTLS. Nothing is sent without TLS.
    #[n(1)] pub url: String,
    /// The certificate authorities for this server, in PEM; empty for those of the system.
    #[n(2)] pub ca_certificate: String,
    /// The SHA-256 fingerprint of the only certificate to accept, whatever its names and dates; or empty.
    #[n(3)] pub pinned_certificate: String,
    /// The DN or user principal name that searches; empty for anonymous searches.
    #[n(4)] pub bind_dn: String,
    /// The entry below which users and groups are searched.
    #[n(5)] pub base_dn: String,
    /// Selects the users (RFC 4515).
    #[n(6)] pub user_filter: String,
    /// Selects the groups, including those without an address that are members of others.
    #[n(7)] pub group_filter: String,
    /// The attribute with the primary address.
    #[n(8)] pub mail_attribute: String,
    /// The attribute with further addresses.
    #[n(9)] pub alias_attribute: String,
    /// The attribute with the full name. An entry without it uses `cn`.
    #[n(10)] pub name_attribute: String,
    /// Whether each group with an address becomes an alias.
    #[n(11)] pub groups: bool,
    /// Whether an entry takes over the local account or alias that has its address.
    #[n(12)] pub adopt: bool,
    /// The minutes between two syncs, from 5 to 1440; 0 syncs only on demand.
    #[n(13)] pub interval_minutes: u32,
}

impl Default for LdapSettings {
    fn default() -> LdapSettings {
        LdapSettings {
            preset: LdapPreset::default(),
            url: String::new(),
            ca_certificate: String::new(),
            pinned_certificate: String::new(),
            bind_dn: String::new(),
            base_dn: String::new(),
            user_filter: String::new(),
            group_filter: String::new(),
            mail_attribute: String::new(),
            alias_attribute: String::new(),
            name_attribute: String::new(),
            groups: true,
            adopt: false,
            interval_minutes: 0,
        }
    }
}

named_enum! {
    /// The state of an account whose password an LDAP server checks.
    pub enum LdapAccountState {
        /// The server lists the user.
        Active = (0, "active"),
        /// The user is absent, disabled or expired. Logins are refused, and mail is still delivered.
        Left = (1, "left"),
    }
}

named_enum! {
    /// What a sync does with an entry or an address.
    pub enum LdapAction {
        /// An account is created.
        Create = (0, "create"),
        /// A local account passes to the LDAP server, and loses its local password.
        Adopt = (1, "adopt"),
        /// An account gets another name or other addresses.
        Update = (2, "update"),
        /// An account moves to another domain of the customer.
        Move = (3, "move"),
        /// An account loses its sessions and credentials, and can no longer log in.
        Leave = (4, "leave"),
        /// An account that had left can log in again.
        Return = (5, "return"),
        /// An alias is created for a group, or for an address in another domain.
        CreateAlias = (6, "create-alias"),
        /// An alias gets other destinations.
        UpdateAlias = (7, "update-alias"),
        /// An alias is deleted.
        RemoveAlias = (8, "remove-alias"),
        /// Nothing is done, for the given reason.
        Skip = (9, "skip"),
        /// An account has a new password, and loses its sessions and its other credentials.
        NewPassword = (10, "new-password"),
    }
}

named_enum! {
    /// Why a sync leaves an entry or an address out.
    pub enum LdapSkip {
        /// The entry has no valid address.
        InvalidAddress = (0, "invalid-address"),
        /// The address is not in a domain of the customer.
        ForeignDomain = (1, "foreign-domain"),
        /// Another account, alias or entry has the address.
        AddressTaken = (2, "address-taken"),
        /// A local account or alias has the address, and adoption is off.
        NotAdopted = (3, "not-adopted"),
        /// The account is the administrator of a domain, or has rights beyond the customer.
        Administrator = (4, "administrator"),
        /// The entry is disabled or expired, and has no account.
        Disabled = (5, "disabled"),
        /// The account of the entry was deleted, and can still be restored.
        Deleted = (6, "deleted"),
        /// The plan has no room.
        PlanLimit = (7, "plan-limit"),
        /// No member of the group has an account.
        NoMembers = (8, "no-members"),
        /// The group has more members than an alias can have.
        TooManyMembers = (9, "too-many-members"),
        /// So many accounts or aliases would go that the sync needs a confirmation.
        Unconfirmed = (10, "unconfirmed"),
        /// The change was refused for the reason in `detail`.
        Refused = (11, "refused"),
        /// The entry has more than 100 addresses.
        TooManyAddresses = (12, "too-many-addresses"),
    }
}

/// One change of a sync, or one thing that it leaves out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LdapItem {
    /// What is done.
    pub action: LdapAction,
    /// The address, or the DN of an entry without one.
    pub name: String,
    /// Why it is skipped.
    pub reason: Option<LdapSkip>,
    /// The new values, or the text of a refusal in English. May be empty.
    pub detail: String,
}

named_enum! {
    /// Why an LDAP server cannot be used.
    pub enum LdapProblem {
        /// The host is unreachable, or the egress guard refuses it.
        Connection = (0, "connection"),
        /// StartTLS or the handshake has failed, or the certificate is not trusted.
        Tls = (1, "tls"),
        /// The server rejects the bind DN or its password.
        Bind = (2, "bind"),
        /// The server refuses a search.
        Search = (3, "search"),
        /// The server has cut the listing short, or hides the identifier of an entry.
        Incomplete = (4, "incomplete"),
        /// A response is malformed.
        Protocol = (5, "protocol"),
        /// The listing is too large, or takes too long.
        Limit = (6, "limit"),
        /// The changes could not be stored.
        Store = (7, "store"),
    }
}

/// The failure of a connection test or a sync.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LdapFailure {
    /// The kind of failure.
    pub problem: LdapProblem,
    /// The cause, in English. It may quote the server.
    pub detail: String,
}

impl std::fmt::Display for LdapFailure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.detail)
    }
}

/// The result of a connection test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LdapTest {
    /// What failed; `null` if the connection, the bind and a search work.
    pub failure: Option<LdapFailure>,
    /// The SHA-256 fingerprint of the certificate that the server has presented, even an untrusted one.
    pub certificate: Option<String>,
    /// The addresses of the first few users.
    pub users: Vec<String>,
}

/// A sync or a dry run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LdapRun {
    /// The start, in milliseconds since the Unix epoch. It also identifies the run.
    pub started_ms: u64,
    /// The end; `null` while it runs.
    pub finished_ms: Option<u64>,
    /// Whether it only lists the changes.
    pub dry_run: bool,
    /// Why it has ended early.
    pub failure: Option<LdapFailure>,
    /// The users that the server lists.
    pub users: u64,
    /// The groups that the server lists.
    pub groups: u64,
    /// The changes that were made, or that a dry run has found.
    pub changes: u64,
    /// The entries and addresses that were left out.
    pub skipped: u64,
    /// The leavers and alias removals that wait for a confirmation.
    pub unconfirmed: u64,
    /// The changes and skipped entries for which the list has no room.
    pub unlisted: u64,
}

/// The body of `POST /customers/{customer}/ldap/sync`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LdapSyncRequest {
    /// Lists the changes without making them.
    pub dry_run: bool,
    /// Allows this many leavers and alias removals; see `unconfirmed` of the last run.
    pub confirm: u64,
}

/// The LDAP server of a customer, and the state of its sync. The bind password is never shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LdapStatus {
    /// The settings; `null` if the customer has no LDAP server.
    pub settings: Option<LdapSettings>,
    /// The accounts whose password the server checks, including those that have left.
    pub accounts: u64,
    /// The accounts that have left.
    pub left: u64,
    /// The latest sync; `null` if no running node has made one.
    pub last_sync: Option<LdapRun>,
    /// The latest dry run of the past hour.
    pub last_dry_run: Option<LdapRun>,
}

/// The body of `PUT /customers/{customer}/ldap`, and of the connection test.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LdapUpdate {
    /// All settings. An omitted one takes its default.
    pub settings: LdapSettings,
    /// The password of `bind_dn`. The stored one stays, unless the URL, a certificate or the DN changes.
    pub bind_password: Option<String>,
}

impl std::fmt::Debug for LdapUpdate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LdapUpdate").field("settings", &self.settings).finish_non_exhaustive()
    }
}
