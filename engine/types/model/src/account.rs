//! Accounts, their services and their mailboxes.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// The permissions of a login.
    pub enum Role {
        /// May manage its own account.
        Owner = (0, "owner"),
        /// May manage its domain and the subdomains of that domain.
        DomainAdministrator = (1, "domain-administrator"),
        /// May manage everything.
        Operator = (2, "operator"),
        /// May create customers within an allowance, and manage their domains. Has no mailbox.
        Reseller = (3, "reseller"),
        /// May diagnose, answer tickets and view settings, but not read mail. Has no mailbox.
        Support = (4, "support"),
    }
}

impl Role {
    /// Whether the role belongs to the provider's side: operator, reseller or support.
    pub fn is_provider(self) -> bool {
        matches!(self, Role::Operator | Role::Reseller | Role::Support)
    }
}

named_enum! {
    /// What an account stands for. Only a person can log in.
    #[derive(Default)]
    pub enum AccountKind {
        /// A person, or a program with a login of its own.
        #[default]
        Person = (0, "person"),
        /// A team mailbox, whose members read its mail and send from its address.
        Team = (1, "team"),
        /// A room, which answers invitations by itself. Its members manage its calendar.
        Room = (2, "room"),
    }
}

/// The services that are enabled for an account.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct Services {
    /// Mail is stored. Without this service the account only forwards.
    #[n(0)] pub mailbox: bool,
    /// Mail is forwarded.
    #[n(1)] pub forward: bool,
    /// Mail is distributed to the members of the group.
    #[n(2)] pub group: bool,
    /// Auto-replies are sent.
    #[n(3)] pub auto_reply: bool,
    /// Mail is scanned for spam.
    #[n(4)] pub filter: bool,
    /// Mail is scanned for viruses.
    #[n(5)] pub antivirus: bool,
}

impl Default for Services {
    fn default() -> Services {
        Services {
            mailbox: true,
            forward: true,
            group: false,
            auto_reply: true,
            filter: true,
            antivirus: true,
        }
    }
}

/// An address of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = AccountAddress)]
pub struct AddressInfo {
    /// The full address.
    pub address: String,
    /// Whether mail to it is accepted.
    pub enabled: bool,
    /// The usernames and addresses that receive a Bcc of its incoming mail.
    pub bcc: Vec<String>,
}

/// An account. It never includes the password or its hash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Account)]
pub struct AccountInfo {
    /// The identifier.
    pub id: u64,
    /// The login name.
    pub username: String,
    /// The domain; `null` for an operator without a mailbox.
    pub domain: Option<String>,
    /// The addresses, starting with the primary one.
    pub addresses: Vec<AddressInfo>,
    /// The person's name.
    pub real_name: String,
    /// Whether it is a person, a team mailbox or a room.
    #[serde(default)]
    #[schema(required)]
    pub kind: AccountKind,
    /// The primary addresses of the members of a team mailbox or a room.
    #[serde(default)]
    #[schema(required)]
    pub team_members: Vec<String>,
    /// The quota in bytes; `null` means unlimited.
    pub quota_bytes: Option<u64>,
    /// The permissions of the login.
    pub role: Role,
    /// The enabled services.
    pub services: Services,
    /// Whether logins are rejected. Mail is still accepted.
    pub disabled: bool,
    /// The restrictions that an operator has imposed, and only an operator lifts: `login`, `lock`, `quota`,
    /// `mailbox`, `forward`, `group`, `auto-reply`, and the local part of an address followed by `@`.
    pub imposed: Vec<String>,
    /// Whether the account is closed to the delegates whose appointment says so.
    pub locked: bool,
    /// Whether a password is set.
    pub has_password: bool,
    /// The state of an account whose password an LDAP server checks; `null` for a local account.
    pub ldap: Option<crate::LdapAccountState>,
    /// The shard that stores its mailboxes.
    pub shard: Option<u32>,
    /// The usernames and addresses to which mail is forwarded.
    pub forward_to: Vec<String>,
    /// Whether forwarded mail is also stored.
    pub forward_keeps_copy: bool,
    /// The members, if the account is a group.
    pub members: Vec<String>,
    /// The members, forwards, Bcc recipients and redirects within the customer that receive no mail.
    pub dead_destinations: Vec<String>,
    /// Present while destinations outside the customer await an administrator's confirmation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub paused_forwards: Option<PausedForwards>,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The time of the last password change, in milliseconds since the Unix epoch, or 0.
    pub password_ms: u64,
    /// The phase of its move from the old server; `null` if its domain is live.
    pub migration: Option<crate::MigrationPhase>,
}

/// The forwards, members, Bcc recipients, redirects and notifications of an account that get no mail,
/// because the account was disabled or taken back. The mail stays in its mailbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PausedForwards {
    /// The start of the pause, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// The addresses, in lower case and sorted.
    pub destinations: Vec<String>,
    /// Whether a Sieve script may compute further addresses from variables. Those are paused too.
    pub computed: bool,
}

named_enum! {
    /// A state of accounts. `nearly-full` means that the mailbox holds at least 90% of its quota.
    #[schema(as = AccountListState)]
    pub enum AccountState {
        /// Logins are allowed.
        Enabled = (0, "enabled"),
        /// Logins are rejected.
        Disabled = (1, "disabled"),
        /// The account is locked.
        Locked = (2, "locked"),
        /// The mailbox is nearly full.
        NearlyFull = (3, "nearly-full"),
    }
}

/// A mailbox with its counters.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[schema(as = Mailbox)]
pub struct MailboxInfo {
    /// The name in UTF-8, with `/` as the hierarchy separator.
    #[n(0)] pub name: String,
    /// The special-use attribute, such as `\Sent` (RFC 6154 §2).
    #[n(1)] pub special_use: Option<String>,
    /// Whether the name is subscribed.
    #[n(2)] pub subscribed: bool,
    /// False for a name that cannot hold messages, whose counters are 0 or `null`.
    #[n(3)] pub selectable: bool,
    /// The number of messages.
    #[n(4)] pub messages: u64,
    /// The number of messages without `\Seen`.
    #[n(5)] pub unseen: u64,
    /// The total size of the messages.
    #[n(6)] pub bytes: u64,
    /// `UIDVALIDITY` (RFC 9051 §2.3.1.1).
    #[n(7)] pub uid_validity: Option<u32>,
    /// `UIDNEXT` (RFC 9051 §2.3.1.1).
    #[n(8)] pub uid_next: Option<u32>,
    /// `HIGHESTMODSEQ` (RFC 7162 §3.1.2.1).
    #[n(9)] pub highest_modseq: Option<u64>,
}

named_enum! {
    /// The mail that `POST /accounts/{account}/storage/empty` deletes.
    pub enum EmptyTarget {
        /// The messages in Trash.
        Trash = (0, "trash"),
        /// The messages in Junk.
        Junk = (1, "junk"),
        /// All messages, including the quarantine. The service `mailbox` must be disabled.
        All = (2, "all"),
    }
}

/// The body of `PATCH /accounts/{account}/services`. Omitted services are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ServicesUpdate {
    /// Mail is stored.
    pub mailbox: Option<bool>,
    /// Mail is forwarded.
    pub forward: Option<bool>,
    /// Mail is distributed to the members of the group.
    pub group: Option<bool>,
    /// Auto-replies are sent.
    pub auto_reply: Option<bool>,
    /// Mail is scanned for spam.
    pub filter: Option<bool>,
    /// Mail is scanned for viruses.
    pub antivirus: Option<bool>,
    /// Sets the account's permission `imap`, which needs an administrator.
    pub imap: Option<bool>,
    /// Sets the account's permission `pop3`, which needs an administrator.
    pub pop3: Option<bool>,
    /// Sets the account's permission `submission`, which needs an administrator.
    pub submission: Option<bool>,
    /// Sets the account's permission `webmail`, which needs an administrator.
    pub webmail: Option<bool>,
    /// Sets the account's permission `jmap`, which needs an administrator.
    pub jmap: Option<bool>,
    /// Sets the account's permission `dav`, which needs an administrator.
    pub dav: Option<bool>,
    /// Sets the account's permission `managesieve`, which needs an administrator.
    pub managesieve: Option<bool>,
}

impl ServicesUpdate {
    /// Returns `before` with the given fields replaced.
    pub fn apply(self, before: Services) -> Services {
        Services {
            mailbox: self.mailbox.unwrap_or(before.mailbox),
            forward: self.forward.unwrap_or(before.forward),
            group: self.group.unwrap_or(before.group),
            auto_reply: self.auto_reply.unwrap_or(before.auto_reply),
            filter: self.filter.unwrap_or(before.filter),
            antivirus: self.antivirus.unwrap_or(before.antivirus),
        }
    }
}
