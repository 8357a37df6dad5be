//! The reasons for which the server ends an authenticated session.

use std::fmt;

/// Why a session has lost its login. `Display` gives the text of the last response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Revocation {
    /// The account was disabled.
    AccountDisabled,
    /// The account or its domain was deleted.
    AccountDeleted,
    /// The account's domain was suspended.
    DomainSuspended,
    /// The account's mailbox service was switched off.
    MailboxDisabled,
    /// The password was changed or removed.
    PasswordChanged,
    /// An administrator or the account's owner ended the session.
    Requested,
    /// Another server has become responsible for the mailbox.
    Moving,
    /// The protocol was switched off for the account, its domain or its plan.
    ServiceDisabled,
    /// The account has its share of the node's sessions. This refuses a login, and ends no session.
    AccountSessions,
    /// The customer has its share of the node's sessions. This refuses a login, and ends no session.
    CustomerSessions,
    /// The node has no room for all sessions. A connection without a login gives way to a new one.
    ServerFull,
}

impl Revocation {
    /// Returns the value of the `reason` label in metrics and in the log.
    pub fn label(self) -> &'static str {
        match self {
            Revocation::AccountDisabled => "account_disabled",
            Revocation::AccountDeleted => "account_deleted",
            Revocation::DomainSuspended => "domain_suspended",
            Revocation::MailboxDisabled => "mailbox_disabled",
            Revocation::PasswordChanged => "password_changed",
            Revocation::Requested => "requested",
            Revocation::Moving => "moving",
            Revocation::ServiceDisabled => "service_disabled",
            Revocation::AccountSessions => "account_sessions",
            Revocation::CustomerSessions => "customer_sessions",
            Revocation::ServerFull => "server_full",
        }
    }

    /// Returns the text for the client.
    pub fn text(self) -> &'static str {
        match self {
            Revocation::AccountDisabled => "Account disabled",
            Revocation::AccountDeleted => "Account deleted",
            Revocation::DomainSuspended => "Domain suspended",
            Revocation::MailboxDisabled => "Mailbox disabled",
            Revocation::PasswordChanged => "Password changed",
            Revocation::Requested => "Session terminated on request",
            Revocation::Moving => "Mailbox is moving, please reconnect",
            Revocation::ServiceDisabled => "Service disabled for this account",
            Revocation::AccountSessions => "Maximum number of sessions for this account exceeded",
            Revocation::CustomerSessions => "Maximum number of sessions for this customer exceeded",
            Revocation::ServerFull => "Too many connections",
        }
    }
}

impl fmt::Display for Revocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}
