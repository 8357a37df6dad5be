//! The rights of delegates, owners and API tokens.

use crate::named_enum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// A part of an administrator's work that can be delegated.
    pub enum Right {
        /// Creating, changing, opening and deleting accounts.
        Accounts = (0, "accounts"),
        /// Aliases and the catch-all.
        Aliases = (1, "aliases"),
        /// The spam filter's settings.
        Filter = (2, "filter"),
        /// Quarantined mail.
        Quarantine = (3, "quarantine"),
        /// The message log and the statistics.
        Log = (4, "log"),
        /// Support tickets.
        Tickets = (5, "tickets"),
        /// Placing and lifting legal holds, and searching and exporting the held mail.
        LegalHold = (6, "legal-hold"),
        /// The journal, which copies all mail of a domain to an archive.
        Journal = (7, "journal"),
    }
}

/// What the owner of an account may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Permissions {
    /// Use the settings pages and the API.
    pub manager: bool,
    /// Change the password.
    pub change_password: bool,
    /// Pass mail on beyond the customer's domains: by forward, group, Bcc, auto-reply or rule.
    pub forward_outside: bool,
    /// Switch the mailbox, forwarding, the group and auto-replies on or off.
    pub switch_services: bool,
    /// Change the settings of the spam filter and the virus scan.
    pub change_filter: bool,
    /// Give a disposable alias a name that does not contain the owner's.
    pub choose_alias_names: bool,
    /// Share mail, calendars and address books with other accounts.
    pub share: bool,
    /// The number of aliases that the owner may create.
    pub aliases: u32,
    /// Read mail with IMAP.
    pub imap: bool,
    /// Fetch mail with POP3.
    pub pop3: bool,
    /// Send mail, by any protocol.
    pub submission: bool,
    /// Use the webmail, with its contacts and calendar.
    pub webmail: bool,
    /// Use JMAP in other applications.
    pub jmap: bool,
    /// Use CalDAV and CardDAV in other applications.
    pub dav: bool,
    /// Edit Sieve scripts with ManageSieve, which also needs `manager`.
    pub managesieve: bool,
}

impl Default for Permissions {
    fn default() -> Permissions {
        Permissions {
            manager: true,
            change_password: true,
            forward_outside: true,
            switch_services: true,
            change_filter: true,
            choose_alias_names: false,
            share: true,
            aliases: 10,
            imap: true,
            pop3: true,
            submission: true,
            webmail: true,
            jmap: true,
            dav: true,
            managesieve: true,
        }
    }
}

named_enum! {
    /// A part of the API to which a token can be restricted.
    pub enum TokenArea {
        /// Accounts with their settings and sessions.
        Accounts = (0, "accounts"),
        /// Aliases and catch-alls.
        Aliases = (1, "aliases"),
        /// Customers, domains, plans, DNS records and DKIM keys.
        Domains = (2, "domains"),
        /// The spam filter and the quarantine.
        Filter = (3, "filter"),
        /// The message log, statistics, reports and the audit log.
        Logs = (4, "logs"),
        /// Mailboxes and their messages.
        Mail = (5, "mail"),
        /// The queue and the sending limits.
        Queue = (6, "queue"),
        /// Nodes, certificates and status.
        Cluster = (7, "cluster"),
        /// Support tickets.
        Tickets = (8, "tickets"),
        /// `/metrics`.
        Metrics = (9, "metrics"),
        /// JMAP, which reads and sends the mail of the token's own account. A token has this area only if
        /// it lists it.
        Jmap = (10, "jmap"),
        /// CardDAV and CalDAV of the token's own account. A token has this area only if it lists it.
        Dav = (11, "dav"),
        /// The work of a billing system: customers, domains, accounts and their usage, invitations,
        /// passwords and sign-in links. A token has this area only if it lists it.
        Billing = (12, "billing"),
        /// Legal holds and the held mail. A token has this area only if it lists it.
        LegalHold = (13, "legal-hold"),
        /// The journals of domains. A token has this area only if it lists it.
        Journal = (14, "journal"),
    }
}

impl TokenArea {
    /// Whether a token has the area only if it lists it. One that lists no areas has all the others.
    pub fn must_be_listed(self) -> bool {
        use TokenArea::{Billing, Dav, Jmap, Journal, LegalHold, Mail};
        matches!(self, Mail | Jmap | Dav | Billing | LegalHold | Journal)
    }
}

named_enum! {
    /// A kind of setting that leads mail to somebody, or lets somebody in.
    pub enum StaffSettingKind {
        /// The present password of an account. Revoking it leaves the account without one.
        Password = (0, "password"),
        /// The same for a password that was chosen through an invitation, which its author could have used.
        InvitedPassword = (1, "invited-password"),
        /// An unused invitation.
        Invitation = (2, "invitation"),
        /// An unused sign-in link.
        SignInLink = (3, "sign-in-link"),
        /// The recipient of an invitation that has become the recovery address.
        RecoveryAddress = (4, "recovery-address"),
        /// The binding of an account to an identity provider.
        OpenIdBinding = (5, "oidc-binding"),
        /// A destination of the forward.
        Forward = (6, "forward"),
        /// A member of a group.
        Member = (7, "member"),
        /// A Bcc recipient.
        Bcc = (8, "bcc"),
        /// The recipient who gets the mail while an auto-reply is active.
        AutoReply = (9, "auto-reply"),
        /// An address in a rule or a Sieve script. Revoking it deactivates a hand-written script.
        Redirect = (10, "redirect"),
        /// A hand-written Sieve script that may forward. Revoking it deactivates the script.
        Script = (11, "script"),
        /// A destination of an alias. Revoking the last one deletes the alias.
        Alias = (12, "alias"),
        /// The catch-all of a domain.
        CatchAll = (13, "catch-all"),
        /// A grant to send as other addresses.
        SendAs = (14, "send-as"),
        /// A grant on mail, a calendar or an address book.
        Grant = (15, "grant"),
        /// The role of a domain administrator.
        Administrator = (16, "administrator"),
        /// The appointment of a delegate.
        Delegate = (17, "delegate"),
        /// The identity provider of the customer.
        IdentityProvider = (18, "identity-provider"),
        /// The LDAP server of the customer. Revoking it leaves its accounts without passwords.
        LdapServer = (19, "ldap-server"),
        /// The old server of a domain. It cannot be revoked while the domain is migrating.
        OldServer = (20, "old-server"),
        /// The archive of a domain's journal. Revoking it ends the journal.
        Journal = (21, "journal"),
    }
}

/// Something that a delegate or a reseller has set, and that has outlasted its rights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FormerStaffSetting {
    /// Identifies the setting in a revocation.
    pub id: String,
    /// The username of the delegate or the reseller; `null` if its account has been purged.
    pub author: Option<String>,
    /// The address of the account or the alias that has the setting, or the name of the customer or the
    /// domain that has the server or the journal.
    pub address: String,
    /// The kind of setting.
    pub kind: StaffSettingKind,
    /// The destination, the grantee, the sender, the script, the domain or the server, if the kind has one.
    pub value: Option<String>,
}
