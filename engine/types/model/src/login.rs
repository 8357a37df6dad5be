//! Credentials and the sign-in history.

use crate::named_enum;

const HOUR_MS: u64 = 60 * 60 * 1000;

named_enum! {
    /// A protocol that accepts app passwords.
    pub enum AppProtocol {
        /// IMAP.
        Imap = (0, "imap"),
        /// POP3.
        Pop3 = (1, "pop3"),
        /// SMTP submission.
        Submission = (2, "submission"),
        /// HTTP Basic authentication, without administration and credentials.
        Http = (3, "http"),
        /// ManageSieve, which can change the rules and therefore forward mail.
        ManageSieve = (4, "managesieve"),
        /// JMAP, which reads and sends mail.
        Jmap = (5, "jmap"),
        /// CardDAV and CalDAV, which also sends invitations.
        Dav = (6, "dav"),
    }
}

named_enum! {
    /// What a single-use link allows.
    #[schema(as = SingleUsePurpose)]
    pub enum LinkPurpose {
        /// Replacing a forgotten password.
        Reset = (0, "reset"),
        /// Setting a password on an administrator's invitation.
        Invitation = (1, "invitation"),
        /// Confirming a recovery address.
        RecoveryAddress = (2, "recovery-address"),
        /// Creating an operator.
        Setup = (3, "setup"),
        /// Opening a web session that reads no mail.
        SignIn = (4, "sign-in"),
    }
}

impl LinkPurpose {
    /// How long a link is valid, in milliseconds.
    pub fn lifetime_ms(self) -> u64 {
        match self {
            LinkPurpose::SignIn => 5 * 60 * 1000,
            LinkPurpose::Reset => HOUR_MS,
            LinkPurpose::Invitation => 7 * 24 * HOUR_MS,
            LinkPurpose::RecoveryAddress | LinkPurpose::Setup => 24 * HOUR_MS,
        }
    }
}

named_enum! {
    /// The way by which a client signed in.
    pub enum SignInProtocol {
        /// The sign-in page.
        Web = (0, "web"),
        /// The HTTP API, with a password.
        Http = (1, "http"),
        /// The HTTP API, with a token.
        Token = (2, "token"),
        /// IMAP.
        Imap = (3, "imap"),
        /// POP3.
        Pop3 = (4, "pop3"),
        /// SMTP submission.
        Smtp = (5, "smtp"),
        /// ManageSieve.
        ManageSieve = (6, "managesieve"),
        /// JMAP, with a password.
        Jmap = (7, "jmap"),
        /// CardDAV and CalDAV, with a password.
        Dav = (8, "dav"),
    }
}

named_enum! {
    /// The result of an attempt to sign in.
    pub enum SignInResult {
        /// The client was signed in.
        Success = (0, "success"),
        /// The password was wrong.
        WrongPassword = (1, "wrong-password"),
        /// The code of the second factor was wrong.
        WrongCode = (2, "wrong-code"),
        /// The password was right, but the account may not sign in.
        Refused = (3, "refused"),
        /// A limit of failed logins was reached.
        Blocked = (4, "blocked"),
    }
}

named_enum! {
    /// A change to an account that is announced to its owner.
    pub enum SecurityChange {
        /// The password was changed.
        Password = (0, "password"),
        /// The password was removed.
        PasswordRemoved = (1, "password-removed"),
        /// The second factor was switched on.
        SecondFactor = (2, "second-factor"),
        /// The second factor was switched off.
        SecondFactorRemoved = (3, "second-factor-removed"),
        /// The recovery codes were replaced.
        RecoveryCodes = (4, "recovery-codes"),
        /// The recovery address was set or removed.
        RecoveryAddress = (5, "recovery-address"),
        /// An app password was created.
        AppPassword = (6, "app-password"),
        /// One or more app passwords were revoked.
        AppPasswordRevoked = (7, "app-password-revoked"),
        /// An API token was created.
        Token = (8, "token"),
        /// One or more API tokens were revoked.
        TokenRevoked = (9, "token-revoked"),
        /// The password of the shared sign-in was set or removed.
        SharedSignIn = (10, "shared-sign-in"),
        /// Another account can now switch to this one.
        Link = (11, "link"),
        /// A forward or a copy of incoming mail was set up.
        Forward = (12, "forward"),
        /// A forward or a copy of incoming mail was stopped.
        ForwardRemoved = (13, "forward-removed"),
        /// The mailbox no longer keeps the mail that is forwarded.
        NoCopy = (14, "no-copy"),
        /// Rules that may forward mail were changed.
        Rules = (15, "rules"),
        /// A JMAP identity got a further Bcc or Reply-To address.
        Identity = (16, "identity"),
        /// A passkey was added.
        Passkey = (20, "passkey"),
        /// One or more passkeys were removed.
        PasskeyRemoved = (21, "passkey-removed"),
        /// Somebody else has created a sign-in link.
        SignInLink = (22, "sign-in-link"),
        /// An API token has created a link that sets the password.
        Invitation = (23, "invitation"),
        /// The account was bound to an identity at an identity provider.
        Binding = (24, "binding"),
    }
}

named_enum! {
    /// The setting by which an account's mail reaches somebody else.
    pub enum ForwardKind {
        /// The account's forward.
        Forward = (0, "forward"),
        /// The members of a group.
        Group = (1, "group"),
        /// The Bcc recipients of an address.
        Bcc = (2, "bcc"),
        /// The recipient who gets the mail while an auto-reply is active.
        AutoReply = (3, "auto-reply"),
        /// A `redirect` or `notify` in a Sieve script.
        Rule = (4, "rule"),
        /// A grant on a mailbox (RFC 4314).
        SharedFolder = (5, "shared-folder"),
        /// The `bcc` of a JMAP identity, which clients add to the mail that the account sends.
        IdentityBcc = (6, "identity-bcc"),
        /// The `replyTo` of a JMAP identity.
        IdentityReplies = (7, "identity-replies"),
    }
}
