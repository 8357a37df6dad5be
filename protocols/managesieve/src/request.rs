//! What a session asks of its backend, and the answers.

use estafette_sasl::Credentials;

/// A request to the backend. All but the first two concern the account that has logged in. Names
/// are valid UTF-8, and otherwise unchecked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// AUTHENTICATE (RFC 5804 §2.1). Success is [`Response::LoggedIn`].
    Authenticate(Credentials),
    /// Takes a step of SCRAM or OAuth. Returns [`Response::Challenge`], or the result of the login as for
    /// [`Request::Authenticate`].
    Sasl(estafette_sasl::Request),
    /// HAVESPACE (§2.5).
    HaveSpace {
        /// The name of the script.
        name: String,
        /// Its size in bytes, at most [`Config::script_max_bytes`](crate::Config::script_max_bytes).
        size: usize,
    },
    /// PUTSCRIPT (§2.6).
    Put {
        /// The name of the script.
        name: String,
        /// The source, which is not empty.
        script: String,
    },
    /// LISTSCRIPTS (§2.7). Success is [`Response::Scripts`].
    List,
    /// SETACTIVE (§2.8). `None` leaves no script active.
    SetActive(Option<String>),
    /// GETSCRIPT (§2.9), with the name. Success is [`Response::Script`].
    Get(String),
    /// DELETESCRIPT (§2.10), with the name.
    Delete(String),
    /// RENAMESCRIPT (§2.11).
    Rename {
        /// The present name.
        from: String,
        /// The new name.
        to: String,
    },
    /// CHECKSCRIPT (§2.12), with the source.
    Check(String),
}

/// The backend's answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The client is authenticated as the account with this name.
    LoggedIn(String),
    /// The credentials were not accepted. This counts towards the session's limit.
    LoginFailed,
    /// The SASL exchange continues with this challenge.
    Challenge(estafette_sasl::Challenge),
    /// The stored scripts.
    Scripts {
        /// All names.
        names: Vec<String>,
        /// The name of the active script.
        active: Option<String>,
    },
    /// The source of a script.
    Script(String),
    /// The request succeeded.
    Done,
    /// The request succeeded, but the script's author should read this text.
    Warning(String),
    /// The request failed, with a response code and a text for the user.
    Refused(Option<Code>, String),
}

/// A response code that explains a refusal (RFC 5804 §1.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// The account's scripts would be too large in total.
    Quota,
    /// The account would have too many scripts.
    MaxScripts,
    /// The script is too large.
    MaxSize,
    /// The failure is temporary.
    TryLater,
    /// The command is not allowed on the active script.
    Active,
    /// No script has the name.
    Nonexistent,
    /// A script has the name already.
    AlreadyExists,
    /// The mechanism needs TLS.
    EncryptNeeded,
}

impl Code {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Code::Quota => "QUOTA",
            Code::MaxScripts => "QUOTA/MAXSCRIPTS",
            Code::MaxSize => "QUOTA/MAXSIZE",
            Code::TryLater => "TRYLATER",
            Code::Active => "ACTIVE",
            Code::Nonexistent => "NONEXISTENT",
            Code::AlreadyExists => "ALREADYEXISTS",
            Code::EncryptNeeded => "ENCRYPT-NEEDED",
        }
    }
}
