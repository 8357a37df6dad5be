//! The steps by which an address resolves to mailboxes.

use crate::named_enum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// Why one step leads to the next.
    pub enum RouteReason {
        /// It is the address that was tested.
        Tested = (0, "tested"),
        /// It is a destination of an alias.
        Alias = (1, "alias"),
        /// The alias also delivers to the account of the same address.
        SameName = (2, "same-name"),
        /// The alias delivers to everyone in the domain.
        Everyone = (3, "everyone"),
        /// It is a member of a group.
        Group = (4, "group"),
        /// An account forwards to it.
        Forward = (5, "forward"),
        /// It gets a Bcc.
        Bcc = (6, "bcc"),
    }
}

named_enum! {
    /// How an address matches an alias or account that has another one.
    pub enum RouteMatch {
        /// It is a further address of the account, or it uses a domain alias.
        OtherAddress = (0, "other-address"),
        /// It is a subaddress (RFC 5233).
        Subaddress = (1, "subaddress"),
        /// Nobody has it, so the catch-all applies.
        CatchAll = (2, "catch-all"),
    }
}

named_enum! {
    /// What becomes of mail at one step.
    pub enum RouteOutcome {
        /// It is stored in the account's mailbox.
        Mailbox = (0, "mailbox"),
        /// It is sent to another server.
        Outside = (1, "outside"),
        /// It only goes on to the steps below.
        Passed = (2, "passed"),
        /// Nobody has the address.
        Unknown = (3, "unknown"),
        /// The address is disabled, or the account neither stores nor forwards.
        Disabled = (4, "disabled"),
        /// The domain is suspended.
        Suspended = (5, "suspended"),
        /// The alias rejects mail.
        Rejected = (6, "rejected"),
        /// The mail has already passed here, so this branch is skipped.
        Loop = (7, "loop"),
        /// Another branch leads here too. The mail arrives once.
        Duplicate = (8, "duplicate"),
        /// It reaches a domain or an account that the caller may not look into.
        Hidden = (9, "hidden"),
        /// The mailbox is full. Its copy waits if another recipient accepts the mail.
        Full = (10, "full"),
        /// It is sent to the domain's old server.
        OldServer = (11, "old-server"),
        /// It waits in the queue, because the account is being switched to this server.
        Switching = (12, "switching"),
        /// The sender may not write to this alias or group.
        Restricted = (13, "restricted"),
        /// It is not passed on until an administrator confirms the destination.
        Paused = (14, "paused"),
        /// It is not passed on, because the permission or the feature `forward-outside` is missing.
        NotPermitted = (15, "not-permitted"),
    }
}

named_enum! {
    /// The server's answer to a sender.
    pub enum AddressVerdict {
        /// The mail is accepted.
        Accepted = (0, "accepted"),
        /// The user is unknown (550 5.1.1).
        Unknown = (1, "unknown"),
        /// The address is disabled (550 5.2.1).
        Disabled = (2, "disabled"),
        /// The domain is suspended (450 4.2.1).
        Suspended = (3, "suspended"),
        /// The plan's storage is used up (452 4.2.2).
        StorageFull = (4, "storage-full"),
        /// An alias rejects the mail (550 5.7.1).
        Rejected = (5, "rejected"),
        /// The address expands only to itself (550 5.4.6).
        Loop = (6, "loop"),
        /// The address expands to too many recipients or levels (550 5.4.6).
        TooMany = (7, "too-many"),
        /// All mailboxes of the address are over quota (452 4.2.2).
        MailboxFull = (8, "mailbox-full"),
        /// The address has reached a limit on forwarded mail (450 4.7.1).
        ForwardingLimit = (9, "forwarding-limit"),
        /// The domain is preparing, so its mail follows the MX records (550 5.7.1).
        Preparing = (10, "preparing"),
        /// The old server does not say whether it has the address (450 4.1.1).
        Unverified = (11, "unverified"),
        /// The sender may not write to the address (550 5.7.2).
        Restricted = (12, "restricted"),
    }
}

named_enum! {
    /// A feature that leads mail to an account.
    pub enum ReferenceKind {
        /// An alias lists the account.
        Alias = (0, "alias"),
        /// The account owns a disposable alias, which ends with it.
        DisposableAlias = (1, "disposable-alias"),
        /// The account is a member of a group.
        Group = (2, "group"),
        /// Another account forwards to it.
        Forward = (3, "forward"),
        /// It gets a Bcc of another account's mail.
        Bcc = (4, "bcc"),
        /// An auto-reply forwards to it.
        AutoReply = (5, "auto-reply"),
        /// It is the catch-all of a domain.
        CatchAll = (6, "catch-all"),
        /// A Sieve script redirects to it. A successor does not take this place.
        Rule = (7, "rule"),
    }
}

/// A place from which mail is led to an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountReference {
    /// The feature.
    pub kind: ReferenceKind,
    /// The address of the alias or account, or the domain of a catch-all.
    pub name: String,
}

named_enum! {
    /// The way by which the mail of an address reaches an account.
    pub enum ArrivingKind {
        /// The address is the account's own.
        Own = (0, "own"),
        /// An alias leads to the account, possibly through other aliases and groups.
        Alias = (1, "alias"),
        /// The account is a member of the group that has the address.
        Group = (2, "group"),
        /// The account receives the mail to a domain's unknown addresses.
        CatchAll = (3, "catch-all"),
    }
}

/// An address whose mail arrives in an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ArrivingAddress {
    /// The address; `*@` and the domain for a catch-all.
    pub address: String,
    /// The way by which its mail arrives.
    pub kind: ArrivingKind,
    /// Whether the account may use the address as a sender.
    pub may_send: bool,
    /// The domain aliases in which the same local part works too.
    pub other_domains: Vec<String>,
}
