//! Compile errors. Their messages are shown to the author of the script.

/// A compile error and its location in the script.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {fault}")]
pub struct Error {
    /// The line number, starting at 1.
    pub line: u32,
    /// The column of the token or command at fault, in characters, starting at 1.
    pub column: u32,
    /// The cause of the error.
    pub fault: Fault,
}

/// The reason why a script does not compile.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The script exceeds [`crate::SCRIPT_MAX_BYTES`].
    #[error("the script is longer than {} bytes", crate::SCRIPT_MAX_BYTES)]
    TooLong,
    /// The nesting depth exceeds [`crate::NESTING_MAX`].
    #[error("blocks or tests are nested too deeply")]
    TooDeep,
    /// The character cannot start a token.
    #[error("unexpected character '{0}'")]
    Character(char),
    /// A string or comment is not terminated.
    #[error("{0} is not closed")]
    Open(&'static str),
    /// A number is too large or has an invalid suffix.
    #[error("invalid or too large number")]
    Number,
    /// A syntax error. The value describes the expected token.
    #[error("expected {0}")]
    Expected(&'static str),
    /// The command or test is unknown.
    #[error("unknown {what} '{name}'")]
    Unknown {
        /// `command` or `test`.
        what: &'static str,
        /// The unknown name, in lower case.
        name: String,
    },
    /// The command or test does not accept this argument.
    #[error("'{of}' does not take {what}")]
    Argument {
        /// The name of the command or test.
        of: String,
        /// The unexpected argument, or a description of its type.
        what: String,
    },
    /// An argument is missing.
    #[error("'{of}' needs {what}")]
    Missing {
        /// The name of the command or test.
        of: String,
        /// A description of the missing argument.
        what: &'static str,
    },
    /// An extension is used without being declared with `require` (RFC 5228 §3.2).
    #[error("missing require \"{0}\";")]
    NotRequired(&'static str),
    /// `require` names an unsupported extension.
    #[error("the extension \"{0}\" is not supported")]
    Extension(String),
    /// `require` follows another command.
    #[error("'require' must precede all other commands")]
    LateRequire,
    /// `elsif` or `else` without `if`.
    #[error("'{0}' has no 'if' before it")]
    NoIf(String),
    /// An argument has the right type but an invalid value.
    #[error("'{value}' is not a valid {what}")]
    Value {
        /// The invalid value.
        value: String,
        /// A description of the expected value.
        what: &'static str,
    },
}

impl Fault {
    pub(crate) fn at(self, Position { line, column }: Position) -> Error {
        Error { line, column, fault: self }
    }
}

/// A place in a script. Lines and columns start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) line: u32,
    pub(crate) column: u32,
}

impl Position {
    pub(crate) const START: Position = Position { line: 1, column: 1 };

    /// The position that follows `text`, if `text` starts here.
    pub(crate) fn after(self, text: &str) -> Position {
        text.chars().fold(self, |Position { line, column }, next| match next {
            '\n' => Position { line: line.saturating_add(1), column: 1 },
            _ => Position { line, column: column.saturating_add(1) },
        })
    }
}
