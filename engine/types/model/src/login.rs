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
    }
}

impl LinkPurpose {
    /// How long a link is valid, in milliseconds.
    pub fn lifetime_ms(self) -> u64 {
        match self {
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
