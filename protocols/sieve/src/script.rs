//! The compiled form of a script, in which all names are resolved and all arguments are validated.

use crate::error::Error;
use crate::{compile, grammar};
use std::collections::BTreeSet;
use std::str::FromStr;

/// A compiled Sieve script. Create one with [`str::parse`] and evaluate it with [`Script::run`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    pub(crate) steps: Vec<Step>,
    /// The variables that the script declares with `global` (RFC 6609 §3.4.1), in lower case.
    pub(crate) globals: BTreeSet<String>,
    /// Whether the script requires `variables`, without which nothing can read match variables.
    pub(crate) has_variables: bool,
    /// Whether [`crate::rules`] has written the script, whose mailbox names are then stored names.
    pub(crate) is_rule_list: bool,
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
        let compiled = compile::script(&grammar::parse(script)?)?;
        let is_rule_list = script.contains(crate::rules::NAME_PREFIX) && crate::rules::read(script).is_some();
        Ok(Script { is_rule_list, ..compiled })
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
        /// The attribute of the mailbox to prefer (RFC 8579 §4).
        special_use: Option<Text>,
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
    /// `reject`, or `ereject` if `is_extended` (RFC 5429).
    Reject {
        reason: Text,
        is_extended: bool,
    },
    Notify(Box<Notify>),
    AddHeader {
        name: Text,
        value: Text,
        is_last: bool,
    },
    /// Without patterns, the command deletes the selected fields whatever their values.
    DeleteHeader {
        name: Text,
        index: Option<Index>,
        matcher: Matcher,
        patterns: Option<Vec<Text>>,
    },
    Include(Include),
    Return,
    ForEveryPart(Vec<Step>),
    /// Ends the innermost loop, and this many of the loops around it.
    Break(usize),
    /// `extracttext` (RFC 5703 §7). `first` counts characters.
    ExtractText {
        name: String,
        modifiers: Vec<Modifier>,
        first: Option<u64>,
    },
    /// `error` (RFC 5463 §5).
    Error(Text),
}

/// `include` (RFC 6609 §3.2).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Include {
    pub(crate) name: String,
    pub(crate) is_global: bool,
    pub(crate) is_once: bool,
    pub(crate) is_optional: bool,
}

/// `notify` (RFC 5435 §3).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Notify {
    pub(crate) method: Text,
    pub(crate) from: Option<Text>,
    pub(crate) importance: Option<Text>,
    pub(crate) message: Option<Text>,
    /// The recipients in the syntax of draft-martin-sieve-notify, whose message has placeholders.
    pub(crate) legacy_recipients: Option<Vec<Text>>,
}

/// `duplicate` (RFC 7352 §3).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Duplicate {
    pub(crate) handle: Option<Text>,
    /// The ID, or the name of the header that holds it.
    pub(crate) id: Text,
    pub(crate) is_header: bool,
    pub(crate) lifetime_ms: u64,
    pub(crate) renews: bool,
}

/// The header fields that a test examines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fields {
    pub(crate) names: Vec<Text>,
    pub(crate) index: Option<Index>,
    pub(crate) parts: Parts,
}

/// `:index` (RFC 5260 §6). Fields are counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Index {
    pub(crate) number: u64,
    pub(crate) from_last: bool,
}

/// The MIME parts whose headers a test examines (RFC 5703 §4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Parts {
    /// The message itself, even inside a loop.
    Message,
    /// `:mime`: the part of the innermost loop, or else the message.
    Current,
    /// `:mime :anychild`: that part and all its descendants.
    AnyChild,
}

/// The portion of a field that `header :mime` compares (RFC 5703 §4.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MimeOption {
    Type,
    Subtype,
    ContentType,
    Parameters(Vec<Text>),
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
    QuoteRegex,
    EncodeUrl,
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
    Exists {
        names: Vec<Text>,
        parts: Parts,
    },
    MailboxExists(Vec<Text>),
    SpecialUseExists {
        mailbox: Option<Text>,
        attributes: Vec<Text>,
    },
    /// `metadataexists`, or `servermetadataexists` if `mailbox` is `None`.
    AnnotationExists {
        mailbox: Option<Text>,
        names: Vec<Text>,
    },
    ValidNotifyMethod(Vec<Text>),
    Duplicate(Box<Duplicate>),
    Size {
        over: bool,
        limit: u64,
    },
    Compare {
        source: Source,
        matcher: Matcher,
        keys: Vec<Text>,
    },
}

/// The source of the values that a test compares.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Header {
        fields: Fields,
        option: Option<MimeOption>,
    },
    Address {
        part: AddressPart,
        fields: Fields,
    },
    Envelope {
        part: AddressPart,
        fields: Vec<Keyword<EnvelopeField>>,
    },
    Body(Transform<Text>),
    /// `hasflag`: the named variables, or the flags of the message if the list is empty.
    Flags(Vec<String>),
    /// `string`.
    Texts(Vec<Text>),
    /// `date`, or `currentdate` if `header` is `None`.
    Date {
        header: Option<Fields>,
        zone: Keyword<Zone>,
        part: Keyword<DatePart>,
    },
    Environment(Text),
    Spam {
        is_percent: bool,
    },
    Virus,
    /// `metadata`, or `servermetadata` if `mailbox` is `None`.
    Annotation {
        mailbox: Option<Text>,
        name: Text,
    },
    /// `notify_method_capability`.
    Capability {
        method: Text,
        name: Text,
    },
}

/// A string argument with a fixed set of values. It is parsed at run time if it contains variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Keyword<T> {
    Known(T),
    Variable(Text),
}

/// The value of a [`Keyword`].
pub(crate) trait FromKeyword: Copy {
    /// The description in the error about an invalid value.
    const WHAT: &'static str;

    fn parse(word: &str) -> Option<Self>;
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
    Regex,
    Value(Relation),
    Count(Relation),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparator {
    Octet,
    AsciiCasemap,
    AsciiNumeric,
    UnicodeCasemap,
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
