//! The compiled form of a script, in which all names are resolved and all arguments are validated.

use crate::error::Error;
use crate::{compile, grammar};
use std::str::FromStr;

/// A compiled Sieve script. Create one with [`str::parse`] and evaluate it with [`Script::run`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    pub(crate) steps: Vec<Step>,
}

impl FromStr for Script {
    type Err = Error;

    /// Compiles a script.
    ///
    /// # Errors
    /// An [`Error`] with the line number and the cause, if the script is invalid or too long.
    fn from_str(script: &str) -> Result<Script, Error> {
        if script.len() > crate::SCRIPT_MAX_BYTES {
            return Err(crate::Fault::TooLong.at(crate::error::Position::START));
        }
        compile::script(&grammar::parse(script)?).map(|steps| Script { steps })
    }
}

/// A string argument, which may contain variable references (`${name}`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Text {
    pub(crate) text: String,
    pub(crate) has_variables: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Runs the first branch whose test is true. `else` is a branch with a constant true test.
    If(Vec<(Test, Vec<Step>)>),
    Stop,
    Keep {
        flags: Option<Vec<Text>>,
    },
    FileInto {
        mailbox: Text,
        copy: bool,
        flags: Option<Vec<Text>>,
    },
    Redirect {
        address: Text,
        copy: bool,
    },
    Discard,
    /// `setflag`, `addflag` or `removeflag`. Without a variable, the command changes the flags of
    /// the message.
    Flags {
        change: FlagChange,
        variable: Option<String>,
        flags: Vec<Text>,
    },
    Set {
        name: String,
        modifiers: Vec<Modifier>,
        value: Text,
    },
    Vacation(Box<Vacation>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FlagChange {
    Set,
    Add,
    Remove,
}

/// The modifiers of `set`, declared in order of application (RFC 5229 §4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Modifier {
    Lower,
    Upper,
    LowerFirst,
    UpperFirst,
    QuoteWildcard,
    Length,
}

/// `vacation` (RFC 5230).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Vacation {
    pub(crate) interval_ms: Option<u64>,
    pub(crate) subject: Option<Text>,
    pub(crate) from: Option<Text>,
    pub(crate) addresses: Vec<Text>,
    pub(crate) is_mime: bool,
    pub(crate) handle: Option<Text>,
    pub(crate) reason: Text,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Test {
    Always(bool),
    All(Vec<Test>),
    Any(Vec<Test>),
    Not(Box<Test>),
    Exists(Vec<Text>),
    Size { over: bool, limit: u64 },
    Compare { source: Source, matcher: Matcher, keys: Vec<Text> },
}

/// The source of the values that a test compares.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Header(Vec<Text>),
    Address {
        part: AddressPart,
        headers: Vec<Text>,
    },
    Envelope {
        part: AddressPart,
        fields: Vec<EnvelopeField>,
    },
    Body(Transform<Text>),
    /// `hasflag`: the named variables, or the flags of the message if the list is empty.
    Flags(Vec<String>),
    /// `string`.
    Texts(Vec<Text>),
    /// `date`, or `currentdate` if `header` is `None`.
    Date {
        header: Option<Text>,
        zone: Zone,
        part: DatePart,
    },
}

/// The transform of a `body` test (RFC 5173 §5). `T` is a media type before or after variable
/// expansion.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Transform<T> {
    /// `:raw`: the whole body, undecoded.
    Raw,
    /// `:text`: the text parts, without HTML markup.
    Text,
    /// `:content`: the decoded parts of these media types.
    Content(Vec<T>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EnvelopeField {
    From,
    To,
}

/// The part of an address that a test compares (RFC 5228 §2.7.4, RFC 5233 §4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AddressPart {
    All,
    LocalPart,
    Domain,
    User,
    Detail,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Zone {
    /// The server's time zone, which is always UTC.
    Local,
    /// The time zone given in the header (`:originalzone`).
    Original,
    /// An offset in minutes east of UTC (`:zone`).
    Fixed(i16),
}

/// The date part that a test compares (RFC 5260 §4.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DatePart {
    Year,
    Month,
    Day,
    Date,
    Julian,
    Hour,
    Minute,
    Second,
    Time,
    Iso8601,
    Std11,
    Zone,
    Weekday,
}

/// How values and keys are compared (RFC 5228 §2.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Matcher {
    pub(crate) match_type: MatchType,
    pub(crate) comparator: Comparator,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MatchType {
    Is,
    Contains,
    Matches,
    Value(Relation),
    Count(Relation),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparator {
    Octet,
    AsciiCasemap,
    AsciiNumeric,
}

/// A relational operator of `:value` or `:count` (RFC 5231).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Relation {
    Greater,
    GreaterOrEqual,
    Less,
    LessOrEqual,
    Equal,
    NotEqual,
}
