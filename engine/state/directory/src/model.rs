//! The directory's records, as held in memory and stored in rows.

use crate::destinations::Binding;
use crate::login::password::PasswordHash;
use crate::store::references::{IdMap, References};
pub use estafette_model::{AliasOptions, PlanFields, Role, Services};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, LocalPart, ShardId, Username};
use std::fmt;

/// The local parts that every domain must have (RFC 2142; RFC 5321 §4.5.1).
pub const DEFAULT_ADDRESSES: [&str; 4] = ["abuse", "hostmaster", "postmaster", "webmaster"];

const GIB: u64 = 1 << 30;

/// The ID of a plan. IDs are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct PlanId(pub u32);

impl fmt::Display for PlanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The ID of an alias. IDs are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct AliasId(pub u64);

impl fmt::Display for AliasId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A hosting plan.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Plan {
    /// The plan ID.
    #[n(0)] pub id: PlanId,
    /// The name and limits.
    #[n(1)] pub fields: PlanFields,
}

impl Plan {
    /// The plans that a new installation starts with.
    pub fn shipped() -> [PlanFields; 3] {
        let plan = |name: &str, gib: u64, mailboxes, subdomains, domains| PlanFields {
            name: name.to_owned(),
            storage_bytes: Some(gib * GIB),
            mailboxes: Some(mailboxes),
            subdomains: Some(subdomains),
            aliases: None,
            overcommit: false,
            max_domains: Some(domains),
            ..PlanFields::default()
        };
        [plan("simple", 3, 1, 1, 1), plan("recommended", 30, 10, 5, 3), plan("large", 300, 100, 15, 10)]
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

/// Where a new domain's limits come from.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum PlanSource {
    /// A customer with this plan is made for the domain.
    #[n(0)] Plan(#[n(0)] PlanId),
    /// The domain is a subdomain, and shares its parent's plan.
    #[n(1)] Subdomain {
        /// The parent, which is not itself a subdomain.
        #[n(0)] of: DomainId,
    },
    /// The domain is a further domain of this customer.
    #[n(2)] Customer(#[n(0)] CustomerId),
}

/// A domain for which this server accepts mail.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HostedDomain {
    /// The domain ID.
    #[n(0)] pub id: DomainId,
    /// The domain name.
    #[n(1)] pub name: Domain,
    /// The prefix of the domain's usernames: `example` gives `example0001`.
    #[n(2)] pub prefix: String,
    /// A free-text description.
    #[n(4)] pub description: String,
    /// A contact address, which may be external.
    #[n(5)] pub contact: Option<Address>,
    /// The default quota of new accounts, in bytes.
    #[n(6)] pub default_quota_bytes: u64,
    /// The account that initially receives mail to the default addresses.
    #[n(7)] pub administrator: AccountId,
    /// Whether the domain itself is suspended; see [`crate::Directory::is_suspended`].
    #[n(8)] pub suspended: bool,
    /// The recipient of mail to unknown addresses.
    #[n(9)] pub catch_all: Option<CatchAll>,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    #[n(10)] pub created_ms: u64,
    /// The creator: a username, `console` or `system`.
    #[n(11)] pub created_by: String,
    /// The stored host name for the manager; see [`crate::Directory::own_host`].
    #[n(12)] pub manager_host: Option<Domain>,
    /// Whether the accounts see each other in an address book.
    #[n(13)] pub address_book: bool,
    /// Changes whenever all web sessions in the domain must end.
    #[n(15)] pub session_epoch: u64,
    /// The customer, which holds the plan.
    #[n(16)] pub customer: CustomerId,
    /// The parent of a subdomain. It has the same customer, and is not itself a subdomain.
    #[n(17)] pub parent: Option<DomainId>,
    /// The latest former names, oldest first, each with the time of its rename in ms since 1970.
    #[cbor(n(18), default)] pub former_names: Vec<(Domain, u64)>,
    /// The stored host names for IMAP, POP3 and submission; see [`crate::Directory::own_host`].
    #[cbor(n(22), default)] pub mail_hosts: std::collections::BTreeMap<crate::HostService, Domain>,
    /// The domain's own host names that passed their last check.
    #[cbor(n(23), default)] pub working_hosts: Vec<crate::WorkingHost>,
    /// Which server is responsible for its mail.
    #[cbor(n(19), default)] pub state: crate::DomainState,
    /// The log time at which it last ceased to be live. The accounts of that time count as moved.
    #[n(20)] pub live_until_ms: Option<u64>,
    /// The proof of its names; `None` if version 0.1.0 has written it. See [`crate::Directory::is_unproven`].
    #[n(24)] pub ownership: Option<crate::Ownership>,
    /// The log time since which its MX records have named only other servers.
    #[n(25)] pub mx_elsewhere_ms: Option<u64>,
}

/// The recipient of mail to a domain's unknown addresses.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum CatchAll {
    /// An account.
    #[n(0)] Account(#[n(0)] AccountId),
    /// An alias of the same domain.
    #[n(1)] Alias(#[n(0)] AliasId),
}

/// An address of an account, within the account's domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AccountAddress {
    /// The local part in its original case. Comparison ignores case.
    #[n(0)] pub local: LocalPart,
    /// If false, mail to the address is rejected, but the address stays reserved.
    #[n(1)] pub enabled: bool,
}

/// A recipient of an alias, group or forward.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Destination {
    /// An account by its username. The destination is removed when the account is deleted.
    #[n(0)] Account(#[n(0)] AccountId),
    /// An address as text. In a command, one of the own customer is bound before it is stored.
    #[n(1)] Address(#[n(0)] Address),
    /// An account or alias of the same customer that was entered as an address.
    #[n(2)] Bound(#[n(0)] Box<Binding>),
    /// An account in the place of these deleted ones. The undo of any of the deletions withdraws it.
    #[n(3)] Successor(#[n(0)] AccountId, #[n(1)] Vec<AccountId>),
    /// The address, as text, of a successor that a move has made a stranger. An undo withdraws it too.
    #[n(4)] ForeignSuccessor(#[n(0)] Box<Address>, #[n(1)] Vec<AccountId>),
}

/// Forwards all mail of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Forwarding {
    /// At least one destination.
    #[n(0)] pub to: Vec<Destination>,
    /// Whether the account's own mailbox also gets the message.
    #[n(1)] pub keep_copy: bool,
}

/// The members of a distribution group.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Group {
    /// The members, in the order in which they were added.
    #[n(0)] pub members: Vec<Destination>,
    /// Whether the account's own mailbox also gets the message.
    #[n(1)] pub keep_copy: bool,
}

/// A user or operator account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Account {
    /// The account ID.
    #[n(0)] pub id: AccountId,
    /// The login name, which never changes.
    #[n(1)] pub username: Username,
    /// `None` for an operator without a mailbox, who has no addresses and no shard either.
    #[n(2)] pub domain: Option<DomainId>,
    /// The account's addresses, beginning with the primary one.
    #[n(3)] pub addresses: Vec<AccountAddress>,
    /// The person's full name.
    #[n(4)] pub real_name: Box<str>,
    /// The quota in bytes; `None` is unlimited.
    #[n(5)] pub quota_bytes: Option<u64>,
    /// `None` prevents login.
    #[n(6)] pub password_hash: Option<PasswordHash>,
    /// The account's permissions.
    #[n(7)] pub role: Role,
    /// The enabled services.
    #[n(8)] pub services: Services,
    /// Whether login is refused. Mail is still accepted.
    #[n(9)] pub disabled: bool,
    /// Whether the account is closed to the delegates whose appointment says so.
    #[n(10)] pub locked: bool,
    /// The shard that holds the mailboxes.
    #[n(11)] pub shard: Option<ShardId>,
    /// The account's forward.
    #[n(12)] pub forwarding: Option<Box<Forwarding>>,
    /// The members, if the account is a group.
    #[n(13)] pub group: Option<Box<Group>>,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    #[n(14)] pub created_ms: u64,
    /// When the password was set, in log time; 0 for never.
    #[n(15)] pub password_ms: u64,
    /// What ends the logins and links from before it; `None` if the account was never cut off.
    #[n(16)] pub cut_off: Option<crate::CutOff>,
    /// The kind of an account without a login; `None` for a person. Readers use [`Account::kind`].
    #[n(17)] pub shared_kind: Option<crate::AccountKind>,
    /// When a move to another domain last changed the retention rules that it inherits, in log time.
    /// Their days count from then at the earliest.
    #[n(18)] pub retention_since_ms: Option<u64>,
}

impl Account {
    /// The active destinations: group members first, then those of the forward.
    pub(crate) fn passes_to(&self) -> impl Iterator<Item = (&Destination, Pass)> {
        let group = self.group.as_deref().filter(|_| self.services.group);
        let forwarding = self.forwarding.as_deref().filter(|_| self.services.forward);
        let members = group.into_iter().flat_map(|g| g.members.iter().map(|m| (m, Pass::Group)));
        members.chain(forwarding.into_iter().flat_map(|r| r.to.iter().map(|d| (d, Pass::Forwarding))))
    }

    /// Whether incoming mail is delivered to the account's own mailbox.
    pub(crate) fn keeps(&self) -> bool {
        let group = self.group.as_deref().filter(|g| self.services.group && !g.members.is_empty());
        let forwarding = self.forwarding.as_deref().filter(|r| self.services.forward && !r.to.is_empty());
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

/// An address that delivers to a list of destinations.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Alias {
    /// The alias ID.
    #[n(0)] pub id: AliasId,
    /// The domain of the address.
    #[n(1)] pub domain: DomainId,
    /// The local part. Comparison ignores case.
    #[n(2)] pub local: LocalPart,
    /// The destinations, which may be empty if an option is set.
    #[n(3)] pub destinations: Vec<Destination>,
    /// The delivery options.
    #[n(4)] pub options: AliasOptions,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    #[n(5)] pub created_ms: u64,
}

impl Alias {
    /// True for `postmaster` and the other default addresses.
    pub fn is_default(&self) -> bool {
        is_default_name(&self.local)
    }

    /// Whether this is a default address of `domain` as it was created.
    pub(crate) fn is_unchanged_default(&self, domain: &HostedDomain) -> bool {
        self.is_default()
            && self.options == AliasOptions::default()
            && self.destinations == [Destination::Account(domain.administrator)]
    }

    /// Translates the destinations; a default address falls back to `administrator`. Returns
    /// whether the alias has any effect left.
    pub(crate) fn translate_destinations(&mut self, ids: &dyn IdMap, administrator: AccountId) -> bool {
        self.destinations.translate(ids);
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
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Prefix {
    #[n(0)] pub(crate) name: String,
    #[n(1)] pub(crate) next_number: u32,
    #[n(2)] pub(crate) domain: Option<DomainId>,
}

/// The next ID of each kind.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Counters {
    #[n(0)] pub(crate) plan: u32,
    #[n(1)] pub(crate) domain: u64,
    #[n(2)] pub(crate) account: u64,
    #[n(3)] pub(crate) alias: u64,
    #[n(4)] pub(crate) audit: u64,
    /// Audit entries before this log time have been deleted.
    #[n(5)] pub(crate) audit_from_ms: u64,
    /// The highest shard ID ever used, or 0.
    #[n(6)] pub(crate) last_shard: ShardId,
    /// The `started_ms` of the latest shard move.
    #[n(7)] pub(crate) last_shard_move: Option<u64>,
    #[n(8)] pub(crate) customer: u64,
    /// The first username number of a new prefix, if a restore may have forgotten prefixes.
    #[n(9)] pub(crate) first_number: Option<u32>,
}

impl Default for Counters {
    fn default() -> Counters {
        Counters {
            plan: 1,
            customer: 1,
            domain: 1,
            account: 1,
            alias: 1,
            audit: 1,
            audit_from_ms: 0,
            last_shard: ShardId(0),
            last_shard_move: None,
            first_number: None,
        }
    }
}

/// Settings that all nodes must agree on.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Settings {
    /// The retention of audit entries, in days (default 400).
    #[n(0)] pub audit_days: u32,
    /// The recipient delimiter in `user+detail@` (RFC 5233); `None` disables subaddressing.
    #[n(1)] pub detail_separator: Option<char>,
    /// The domain that receives mail to `postmaster` without a domain; by default the oldest.
    #[n(2)] pub postmaster_domain: Option<DomainId>,
}

/// Whether a character may be the [`Settings::detail_separator`].
pub fn may_separate_detail(character: char) -> bool {
    character.is_ascii_punctuation() && !matches!(character, '@' | '.' | '"' | '\\')
}

impl Default for Settings {
    fn default() -> Settings {
        Settings { audit_days: 400, detail_separator: Some('+'), postmaster_domain: None }
    }
}
