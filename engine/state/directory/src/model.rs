//! The directory's records, as held in memory and stored in rows.
//!
//! Changing the type or order of a field needs a new row version; see `rows.rs`.

use crate::login::password::PasswordHash;
use estafette_types::{AccountId, Address, Domain, DomainId, LocalPart, ShardId, Username};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The local parts that every domain must have (RFC 2142; RFC 5321 §4.5.1).
pub const DEFAULT_ADDRESSES: [&str; 4] = ["abuse", "hostmaster", "postmaster", "webmaster"];

const GIB: u64 = 1 << 30;

/// The ID of a plan. IDs are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PlanId(pub u32);

impl fmt::Display for PlanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The ID of an alias. IDs are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AliasId(pub u64);

impl fmt::Display for AliasId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The name and limits of a hosting plan. A limit that is `None` is unlimited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanFields {
    /// The plan's name, unique without regard to case.
    pub name: String,
    /// The sum of the quotas of all mailboxes, in bytes.
    pub storage_bytes: Option<u64>,
    /// The number of accounts with the mailbox service enabled.
    pub mailboxes: Option<u32>,
    /// The number of subdomains.
    pub subdomains: Option<u32>,
    /// The number of aliases, excluding default addresses.
    pub aliases: Option<u32>,
}

/// A hosting plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The plan ID.
    pub id: PlanId,
    /// The name and limits.
    pub fields: PlanFields,
}

impl Plan {
    /// The plans that a new installation starts with.
    pub fn shipped() -> [PlanFields; 3] {
        let plan = |name: &str, gib: u64, mailboxes, subdomains| PlanFields {
            name: name.to_owned(),
            storage_bytes: Some(gib * GIB),
            mailboxes: Some(mailboxes),
            subdomains: Some(subdomains),
            aliases: None,
        };
        [plan("simple", 3, 1, 1), plan("recommended", 30, 10, 5), plan("large", 300, 100, 15)]
    }

    /// The default quota in bytes: an equal share of the plan's storage, or 3 GiB if storage or
    /// mailboxes are unlimited.
    pub(crate) fn share_bytes(&self) -> u64 {
        match (self.fields.storage_bytes, self.fields.mailboxes) {
            (Some(bytes), Some(boxes)) => bytes.checked_div(u64::from(boxes)).unwrap_or(bytes),
            _ => 3 * GIB,
        }
    }
}

/// Where a domain's limits come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PlanSource {
    /// The domain has its own plan.
    Plan(PlanId),
    /// The domain is a subdomain, and shares its parent's plan.
    Subdomain {
        /// The parent, which is not itself a subdomain.
        of: DomainId,
    },
}

/// A domain for which this server accepts mail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostedDomain {
    /// The domain ID.
    pub id: DomainId,
    /// The domain name.
    pub name: Domain,
    /// The prefix of the domain's usernames: `example` gives `example0001`.
    pub prefix: String,
    /// The domain's plan, or its parent domain.
    pub plan_source: PlanSource,
    /// A free-text description.
    pub description: String,
    /// A contact address, which may be external.
    pub contact: Option<Address>,
    /// The default quota of new accounts, in bytes.
    pub default_quota_bytes: u64,
    /// The account that initially receives mail to the default addresses.
    pub administrator: AccountId,
    /// Whether mail is deferred and logins are refused.
    pub suspended: bool,
    /// The recipient of mail to unknown addresses.
    pub catch_all: Option<CatchAll>,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The creator: a username, `console` or `system`.
    pub created_by: String,
}

/// The recipient of mail to a domain's unknown addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CatchAll {
    /// An account.
    Account(AccountId),
    /// An alias of the same domain.
    Alias(AliasId),
}

/// The permissions of an account, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// May manage its own account.
    Owner,
    /// May manage its domain and that domain's subdomains.
    DomainAdministrator,
    /// May manage everything.
    Operator,
}

/// The services that can be enabled or disabled per account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Services {
    /// Mail is stored. Without this service, the account only forwards.
    pub mailbox: bool,
    /// The account's forward and Bcc recipients are active.
    pub redirect: bool,
    /// Mail is distributed to the group's members.
    pub group: bool,
    /// Autoresponders send replies.
    pub autoresponders: bool,
    /// Mail is filtered for spam.
    pub filter: bool,
    /// Mail is scanned for viruses.
    pub antivirus: bool,
}

impl Default for Services {
    fn default() -> Services {
        Services {
            mailbox: true,
            redirect: true,
            group: false,
            autoresponders: true,
            filter: true,
            antivirus: true,
        }
    }
}

/// An address of an account, within the account's domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountAddress {
    /// The local part in its original case. Comparison ignores case.
    pub local: LocalPart,
    /// If false, mail to the address is rejected, but the address stays reserved.
    pub enabled: bool,
}

/// A recipient of an alias, group or forward.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Destination {
    /// A local account. The destination is removed when the account is deleted.
    Account(AccountId),
    /// A local or external address.
    Address(Address),
}

/// Forwards all mail of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forwarding {
    /// At least one destination.
    pub to: Vec<Destination>,
    /// Whether the account's own mailbox also gets the message.
    pub keep_copy: bool,
}

/// The members of a distribution group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    /// The members, in the order in which they were added.
    pub members: Vec<Destination>,
    /// Whether the account's own mailbox also gets the message.
    pub keep_copy: bool,
}

/// A user or operator account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The account ID.
    pub id: AccountId,
    /// The login name, which never changes.
    pub username: Username,
    /// `None` for an operator without a mailbox, who has no addresses and no shard either.
    pub domain: Option<DomainId>,
    /// The account's addresses, beginning with the primary one.
    pub addresses: Vec<AccountAddress>,
    /// The person's full name.
    pub real_name: Box<str>,
    /// The quota in bytes; `None` is unlimited.
    pub quota_bytes: Option<u64>,
    /// `None` prevents login.
    pub password_hash: Option<PasswordHash>,
    /// The account's permissions.
    pub role: Role,
    /// The enabled services.
    pub services: Services,
    /// Whether login is refused. Mail is still accepted.
    pub disabled: bool,
    /// Whether the account is closed to the delegates whose appointment says so.
    pub locked: bool,
    /// The shard that holds the mailboxes.
    pub shard: Option<ShardId>,
    /// The account's forward.
    pub forwarding: Option<Box<Forwarding>>,
    /// The members, if the account is a group.
    pub group: Option<Box<Group>>,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// When the password was set, in log time; 0 for never.
    pub password_ms: u64,
}

impl Account {
    /// The active destinations: group members first, then those of the forward.
    pub(crate) fn passes_to(&self) -> impl Iterator<Item = (&Destination, Pass)> {
        let group = self.group.as_deref().filter(|_| self.services.group);
        let forwarding = self.forwarding.as_deref().filter(|_| self.services.redirect);
        let members = group.into_iter().flat_map(|g| g.members.iter().map(|m| (m, Pass::Group)));
        members.chain(forwarding.into_iter().flat_map(|r| r.to.iter().map(|d| (d, Pass::Forwarding))))
    }

    /// Keeps only some members and forward destinations. A list that has no effect left is removed.
    pub(crate) fn retain_destinations(&mut self, stays: impl Fn(&Destination) -> bool) {
        if let Some(group) = &mut self.group {
            group.members.retain(&stays);
        }
        if let Some(forwarding) = &mut self.forwarding {
            forwarding.to.retain(&stays);
        }
        self.forwarding.take_if(|forwarding| forwarding.to.is_empty());
        self.group.take_if(|group| group.members.is_empty() && !group.keep_copy);
    }

    /// Whether incoming mail is delivered to the account's own mailbox.
    pub(crate) fn keeps(&self) -> bool {
        let group = self.group.as_deref().filter(|g| self.services.group && !g.members.is_empty());
        let forwarding = self.forwarding.as_deref().filter(|r| self.services.redirect && !r.to.is_empty());
        let passes = group.is_some() || forwarding.is_some();
        let copy = group.is_some_and(|g| g.keep_copy) || forwarding.is_some_and(|r| r.keep_copy);
        self.services.mailbox && (!passes || copy)
    }
}

/// The feature through which an account passes mail on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pass {
    Group,
    Forwarding,
}

/// The delivery options of an alias.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AliasOptions {
    /// Also deliver to the account that has the same address.
    pub deliver_locally: bool,
    /// Reject all mail.
    pub bounce: bool,
    /// Also deliver to every account of the domain.
    pub everyone: bool,
}

/// An address that delivers to a list of destinations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alias {
    /// The alias ID.
    pub id: AliasId,
    /// The domain of the address.
    pub domain: DomainId,
    /// The local part. Comparison ignores case.
    pub local: LocalPart,
    /// The destinations, which may be empty if an option is set.
    pub destinations: Vec<Destination>,
    /// The delivery options.
    pub options: AliasOptions,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
}

impl Alias {
    /// True for `postmaster` and the other default addresses.
    pub fn is_default(&self) -> bool {
        is_default_name(&self.local)
    }

    /// Keeps only some destinations; a default address falls back to `administrator`. Returns
    /// whether the alias has any effect left.
    pub(crate) fn retain_destinations(
        &mut self,
        stays: impl Fn(&Destination) -> bool,
        administrator: AccountId,
    ) -> bool {
        self.destinations.retain(stays);
        if self.destinations.is_empty() && self.is_default() && !self.options.everyone {
            self.destinations.push(Destination::Account(administrator));
        }
        !self.destinations.is_empty() || self.options != AliasOptions::default()
    }
}

pub(crate) fn is_default_name(local: &LocalPart) -> bool {
    DEFAULT_ADDRESSES.contains(&local.folded().as_str())
}

/// The username counter of a prefix. It outlives its domain, so that no username is reused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Prefix {
    pub(crate) name: String,
    pub(crate) next_number: u32,
    pub(crate) domain: Option<DomainId>,
}

/// The next ID of each kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Counters {
    pub(crate) plan: u32,
    pub(crate) domain: u64,
    pub(crate) account: u64,
    pub(crate) alias: u64,
    pub(crate) audit: u64,
    /// Audit entries before this log time have been deleted.
    pub(crate) audit_from_ms: u64,
}

impl Default for Counters {
    fn default() -> Counters {
        Counters { plan: 1, domain: 1, account: 1, alias: 1, audit: 1, audit_from_ms: 0 }
    }
}

/// Settings that all nodes must agree on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The retention of audit entries, in days (default 400).
    pub audit_days: u32,
    /// The recipient delimiter in `user+detail@` (RFC 5233); `None` disables subaddressing.
    pub detail_separator: Option<char>,
    /// The domain that receives mail to `postmaster` without a domain; by default the oldest.
    pub postmaster_domain: Option<DomainId>,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings { audit_days: 400, detail_separator: Some('+'), postmaster_domain: None }
    }
}
