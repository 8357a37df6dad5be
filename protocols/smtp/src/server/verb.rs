//! The table of SMTP commands and their preconditions.

use super::Session;
use super::session::{Out, Outcome};
use crate::server::{auth, hello, housekeeping, mail, message, xclient};

/// A verb and the conditions of its use.
pub(super) struct Verb {
    pub(super) name: &'static str,
    /// The handler, which receives the trimmed argument.
    pub(super) run: fn(&mut Session, &str, &mut Out) -> Outcome,
    /// Refused while the session waits for HELO, EHLO or LHLO.
    pub(super) greeted: bool,
    /// Needs TLS if the listener requires it, and authentication on submission (RFC 4954 §4).
    pub(super) trusted: bool,
    /// Counts towards the limit on non-mail commands.
    pub(super) idle: bool,
    /// Its argument may be UTF-8 (RFC 6531 §3.1).
    pub(super) utf8: bool,
    /// It takes an argument at all.
    pub(super) argument: bool,
}

const BASE: Verb = Verb {
    name: "",
    run: housekeeping::noop,
    greeted: false,
    trusted: false,
    idle: false,
    utf8: false,
    argument: true,
};
const BARE: Verb = Verb { argument: false, ..BASE };
const MAIL: Verb = Verb { greeted: true, trusted: true, utf8: true, ..BASE };

/// All verbs that are known, the frequent ones first.
const VERBS: &[Verb] = &[
    Verb { name: "RCPT", run: mail::rcpt, ..MAIL },
    Verb { name: "MAIL", run: mail::mail, ..MAIL },
    Verb { name: "DATA", run: message::data, greeted: true, trusted: true, ..BARE },
    // BDAT checks its own preconditions, because its chunk must be consumed in any case.
    Verb { name: "BDAT", run: message::bdat, ..BASE },
    Verb { name: "EHLO", run: hello::ehlo, idle: true, utf8: true, ..BASE },
    Verb { name: "HELO", run: hello::helo, idle: true, utf8: true, ..BASE },
    Verb { name: "LHLO", run: hello::lhlo, idle: true, utf8: true, ..BASE },
    Verb { name: "QUIT", run: housekeeping::quit, utf8: true, ..BASE },
    Verb { name: "RSET", run: housekeeping::rset, idle: true, ..BARE },
    Verb { name: "NOOP", run: housekeeping::noop, idle: true, utf8: true, ..BASE },
    Verb { name: "AUTH", run: auth::auth, ..BASE },
    Verb { name: "STARTTLS", run: hello::starttls, greeted: true, idle: true, ..BARE },
    Verb {
        name: "VRFY",
        run: housekeeping::vrfy,
        greeted: true,
        trusted: true,
        idle: true,
        utf8: true,
        ..BASE
    },
    Verb { name: "XCLIENT", run: xclient::xclient, idle: true, utf8: true, ..BASE },
    Verb { name: "EXPN", run: housekeeping::not_offered, idle: true, utf8: true, ..BASE },
    Verb { name: "HELP", run: housekeeping::help, idle: true, ..BASE },
    Verb { name: "ETRN", run: housekeeping::not_offered, idle: true, ..BASE },
    Verb { name: "TURN", run: housekeeping::not_offered, idle: true, ..BASE },
    Verb { name: "ATRN", run: housekeeping::not_offered, idle: true, ..BASE },
];

/// The verb of this name, in any case.
pub(super) fn find(name: &str) -> Option<&'static Verb> {
    VERBS.iter().find(|verb| verb.name.eq_ignore_ascii_case(name))
}

/// Returns whether a word starts an HTTP request or header, as in a cross-protocol attack.
pub(super) fn is_http(word: &str) -> bool {
    const METHODS: [&str; 9] =
        ["GET", "POST", "HEAD", "PUT", "DELETE", "OPTIONS", "CONNECT", "PATCH", "TRACE"];
    METHODS.iter().any(|method| method.eq_ignore_ascii_case(word))
        || word.eq_ignore_ascii_case("Host:")
        || word.eq_ignore_ascii_case("User-Agent:")
}
