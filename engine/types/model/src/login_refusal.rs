//! The meaning of another server's refusal of a login, for the login proxy and for imports.
//!
//! A refusal that is taken for a wrong password makes a client ask for a new one, and counts towards a
//! block. A response code therefore decides where there is one, and the text only where there is none.

/// The codes of a login that may succeed later (RFC 5530, RFC 2449 §8.1, RFC 3206 §4).
const TEMPORARY_CODES: [&str; 7] =
    ["[UNAVAILABLE]", "[SERVERBUG]", "[LIMIT]", "[INUSE]", "[SYS/TEMP", "[IN-USE]", "[LOGIN-DELAY]"];
/// The codes of a wrong name or password.
const CREDENTIAL_CODES: [&str; 3] = ["[AUTH]", "[AUTHENTICATIONFAILED]", "[AUTHORIZATIONFAILED]"];
/// The codes of a lasting refusal that does not concern the password.
const DENIAL_CODES: [&str; 6] =
    ["[PRIVACYREQUIRED]", "[SYS/", "[OVERQUOTA]", "[NOPERM]", "[CANNOT]", "[CORRUPTION]"];
/// The words with which servers report a limit, a locked maildrop or a failed password database.
const TEMPORARY_TEXTS: [&str; 8] = [
    "TEMPORAR",
    "TRY AGAIN LATER",
    "MAXIMUM NUMBER OF",
    "TOO MANY",
    " LOCK",
    "INTERNAL ERROR",
    "CONNECTION LOST",
    "GENERIC FAILURE",
];

/// Why an IMAP, POP3 or SMTP server has refused a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginRefusal {
    /// The name or the password is wrong.
    Credentials,
    /// The same login may succeed later.
    Temporary,
    /// The refusal lasts, but says nothing about the password.
    Denied,
}

impl LoginRefusal {
    /// Judges the text of IMAP's `NO`, POP3's `-ERR` or SMTP's 535. `has_auth_code` says that a POP3 server
    /// has announced AUTH-RESP-CODE, and so marks every wrong password with `[AUTH]` (RFC 3206 §6).
    pub fn of(response: &str, has_auth_code: bool) -> LoginRefusal {
        let upper = response.to_ascii_uppercase();
        let has = |marks: &[&str]| marks.iter().any(|mark| upper.contains(mark));
        if has(&TEMPORARY_CODES) {
            LoginRefusal::Temporary
        } else if has(&CREDENTIAL_CODES) {
            LoginRefusal::Credentials
        } else if has(&DENIAL_CODES) {
            LoginRefusal::Denied
        } else if has_auth_code || has(&TEMPORARY_TEXTS) {
            LoginRefusal::Temporary
        } else {
            LoginRefusal::Credentials
        }
    }
}
