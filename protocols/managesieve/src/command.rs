//! Turns the words of a command into a [`Command`] (RFC 5804 §2).

use crate::Request;
use crate::framer::{Word, number};

/// Why a command is not executed. `Display` gives the text of the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Error {
    #[error("Lines must end with CRLF")]
    BareLf,
    #[error("Line too long")]
    LineTooLong,
    #[error("Literal too long")]
    LiteralTooLong,
    #[error("Syntax error")]
    Syntax,
    #[error("Unknown command")]
    Unknown,
    #[error("Invalid arguments")]
    Arguments,
    #[error("The text is not valid UTF-8")]
    NotUtf8,
    #[error("The script is empty")]
    EmptyScript,
    #[error("The script is too large")]
    ScriptTooLarge,
    #[error("Not authenticated")]
    NotAuthenticated,
    #[error("Invalid authentication response")]
    SaslResponse,
}

impl Error {
    /// Whether the framing is lost, so that the session must end.
    pub(crate) fn is_fatal(self) -> bool {
        matches!(self, Error::BareLf | Error::LineTooLong | Error::LiteralTooLong)
    }
}

/// A well-formed command.
pub(crate) enum Command {
    /// The mechanism, and the initial response in base64.
    Authenticate(String, Option<String>),
    StartTls,
    Logout,
    Capability,
    /// With the tag to echo.
    Noop(Option<String>),
    /// A command on scripts, which needs a login.
    Backend(Request),
}

impl Command {
    /// Parses a command in which a script may have `script_max_bytes`.
    pub(crate) fn parse(words: &[Word], script_max_bytes: usize) -> Result<Command, Error> {
        let Some((Word::Atom(name), arguments)) = words.split_first() else { return Err(Error::Syntax) };
        let name = String::from_utf8_lossy(name).to_ascii_uppercase();
        let script = |word: &Word| match word {
            Word::Oversized => Err(Error::ScriptTooLarge),
            Word::String(content) if content.len() > script_max_bytes => Err(Error::ScriptTooLarge),
            Word::String(content) if content.is_empty() => Err(Error::EmptyScript),
            word => text(word),
        };
        let request = match (name.as_str(), arguments) {
            ("AUTHENTICATE", [mechanism, initial @ ..]) => {
                return Ok(Command::Authenticate(text(mechanism)?, initial.first().map(text).transpose()?));
            }
            ("STARTTLS", []) => return Ok(Command::StartTls),
            ("LOGOUT", []) => return Ok(Command::Logout),
            ("CAPABILITY", []) => return Ok(Command::Capability),
            ("NOOP", []) => return Ok(Command::Noop(None)),
            ("NOOP", [tag]) => return Ok(Command::Noop(Some(text(tag)?))),
            ("HAVESPACE", [name, Word::Atom(size)]) => match number(size).ok_or(Error::Arguments)? {
                size if size > script_max_bytes => return Err(Error::ScriptTooLarge),
                size => Request::HaveSpace { name: text(name)?, size },
            },
            ("PUTSCRIPT", [name, source]) => Request::Put { name: text(name)?, script: script(source)? },
            ("LISTSCRIPTS", []) => Request::List,
            ("SETACTIVE", [name]) => Request::SetActive(Some(text(name)?).filter(|name| !name.is_empty())),
            ("GETSCRIPT", [name]) => Request::Get(text(name)?),
            ("DELETESCRIPT", [name]) => Request::Delete(text(name)?),
            ("RENAMESCRIPT", [from, to]) => Request::Rename { from: text(from)?, to: text(to)? },
            ("CHECKSCRIPT", [source]) => Request::Check(script(source)?),
            (
                "AUTHENTICATE" | "STARTTLS" | "LOGOUT" | "CAPABILITY" | "NOOP" | "HAVESPACE" | "PUTSCRIPT"
                | "LISTSCRIPTS" | "SETACTIVE" | "GETSCRIPT" | "DELETESCRIPT" | "RENAMESCRIPT" | "CHECKSCRIPT",
                _,
            ) => return Err(Error::Arguments),
            _ => return Err(Error::Unknown),
        };
        Ok(Command::Backend(request))
    }
}

fn text(word: &Word) -> Result<String, Error> {
    let Word::String(content) = word else { return Err(Error::Arguments) };
    str::from_utf8(content).map(str::to_owned).map_err(|_| Error::NotUtf8)
}
