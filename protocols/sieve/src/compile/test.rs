//! Compiles Sieve tests (RFC 5228 §5 and extensions) and validates their arguments.

use super::arguments::{self, Arguments};
use super::tags::Tags;
use super::{Compiler, DAY_MS, extension};
use crate::error::{Error, Fault};
use crate::grammar::Call;
use crate::script::{Duplicate, Fields, Index, Matcher, Parts, Source, Test};

/// How long `duplicate` tracks an ID by default (RFC 7352 §3.3).
const TRACKING_MS: u64 = 7 * DAY_MS;
/// The longest time for which an ID is tracked. Larger values are reduced to this one.
const TRACKING_MAX_MS: u64 = 30 * DAY_MS;
/// The extension that each test needs.
const TEST_EXTENSIONS: [(&str, &str); 19] = [
    ("body", "body"),
    ("currentdate", "date"),
    ("date", "date"),
    ("duplicate", "duplicate"),
    ("envelope", "envelope"),
    ("environment", "environment"),
    ("hasflag", "imap4flags"),
    ("ihave", "ihave"),
    ("mailboxexists", "mailbox"),
    ("metadata", "mboxmetadata"),
    ("metadataexists", "mboxmetadata"),
    ("notify_method_capability", "enotify"),
    ("servermetadata", "servermetadata"),
    ("servermetadataexists", "servermetadata"),
    ("spamtest", "spamtest"),
    ("specialuse_exists", "special-use"),
    ("string", "variables"),
    ("valid_notify_method", "enotify"),
    ("virustest", "virustest"),
];

/// The headers that the `address` test accepts (RFC 5228 §5.1), including nonstandard ones. It also
/// accepts all that begin with `X-`, and any header of a MIME part (RFC 5703 §4.2).
const ADDRESS_FIELDS: [&str; 25] = [
    "from",
    "to",
    "cc",
    "bcc",
    "sender",
    "reply-to",
    "resent-from",
    "resent-to",
    "resent-cc",
    "resent-bcc",
    "resent-sender",
    "resent-reply-to",
    "return-path",
    "return-receipt-to",
    "disposition-notification-to",
    "delivered-to",
    "envelope-to",
    "errors-to",
    "mail-reply-to",
    "mail-followup-to",
    "mail-copies-to",
    "apparently-to",
    "approved",
    "read-receipt-to",
    "abuse-reports-to",
];

fn is_of_addresses(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("${") || name.starts_with("x-") || ADDRESS_FIELDS.contains(&name.as_str())
}

impl Compiler {
    pub(super) fn test(&mut self, test: &Call) -> Result<Test, Error> {
        let mut arguments = Arguments::new(test);
        let found = match (test.name.as_str(), test.tests.as_slice()) {
            ("allof" | "anyof", []) => return Err(arguments.missing("a list of tests")),
            ("allof", tests) => self.list(tests, false, Test::All)?,
            ("anyof", tests) => self.list(tests, true, Test::Any)?,
            ("not", [only]) => match self.test(only)? {
                Test::Always(holds) => Test::Always(!holds),
                inner => Test::Not(Box::new(inner)),
            },
            ("not", _) => return Err(arguments.missing("one test")),
            (name, []) => self.simple(name, &mut arguments)?,
            _ => return Err(arguments::unexpected(test, "a test")),
        };
        arguments.end()?;
        Ok(found)
    }

    /// Compiles a list of tests, whose evaluation ends at the first with the result `decisive`.
    fn list(&mut self, calls: &[Call], decisive: bool, join: fn(Vec<Test>) -> Test) -> Result<Test, Error> {
        let mut tests = Vec::new();
        for call in calls {
            let test = self.test(call)?;
            if self.is_decided(&test, decisive) {
                return Ok(test);
            }
            if !self.is_decided(&test, !decisive) {
                tests.push(test);
            }
        }
        Ok(if tests.is_empty() { Test::Always(!decisive) } else { join(tests) })
    }

    /// Compiles a test that contains no other.
    fn simple(&mut self, name: &str, arguments: &mut Arguments<'_>) -> Result<Test, Error> {
        let needed = TEST_EXTENSIONS.iter().find(|(test, _)| *test == name);
        if let Some((_, extension)) = needed {
            self.need(extension, arguments.position())?;
        }
        Ok(match name {
            "true" => Test::Always(true),
            "false" => Test::Always(false),
            "exists" => {
                let parts = self.tags(name, arguments)?.parts();
                Test::Exists { names: self.texts(arguments.texts("header names")?), parts }
            }
            "size" => {
                let over = match arguments.tag().as_deref() {
                    Some("over") => true,
                    Some("under") => false,
                    _ => return Err(arguments.missing("':over' or ':under'")),
                };
                Test::Size { over, limit: arguments.number("a size")? }
            }
            "ihave" => Test::Always(self.enable_all(&arguments.texts("the names of extensions")?)),
            "mailboxexists" => Test::MailboxExists(self.texts(arguments.texts("a list of mailboxes")?)),
            "specialuse_exists" => self.special_use_exists(arguments)?,
            "metadataexists" | "servermetadataexists" => {
                let mailbox = (name == "metadataexists").then(|| arguments.text("a mailbox")).transpose()?;
                let names = self.texts(arguments.texts("annotation names")?);
                Test::AnnotationExists { mailbox: mailbox.map(|mailbox| self.text(mailbox)), names }
            }
            "valid_notify_method" => Test::ValidNotifyMethod(self.texts(arguments.texts("a list of URIs")?)),
            "duplicate" => Test::Duplicate(Box::new(self.duplicate(arguments)?)),
            "hasflag" => {
                let matcher = self.tags(name, arguments)?.matcher;
                self.has_flag(matcher, arguments)?
            }
            _ if needed.is_some() || matches!(name, "header" | "address") => {
                let tags = self.tags(name, arguments)?;
                let matcher = tags.matcher;
                let source = self.source(name, tags, arguments)?;
                let keys = arguments.texts("a key list")?;
                Test::Compare { source, matcher, keys: self.keys(matcher, keys, arguments)? }
            }
            _ => return Err(Fault::Unknown { what: "test", name: name.to_owned() }.at(arguments.position())),
        })
    }

    /// Enables extensions for the rest of the script, all or none, and returns whether it did. Those
    /// that change the meaning of strings cannot be enabled this way (RFC 5463 §4).
    fn enable_all(&mut self, names: &[String]) -> bool {
        let usable = |name: &String| {
            extension(name).filter(|name| !matches!(*name, "variables" | "encoded-character"))
        };
        let Some(extensions) = names.iter().map(usable).collect::<Option<Vec<_>>>() else { return false };
        extensions.into_iter().for_each(|extension| self.enable(extension));
        true
    }

    /// Compiles the arguments before the key list of a test that compares values.
    fn source(&self, name: &str, tags: Tags, arguments: &mut Arguments<'_>) -> Result<Source, Error> {
        let index = tags.index;
        let parts = tags.parts();
        let fields = |names| Fields { names: self.texts(names), index, parts };
        let mut text = |what| arguments.text(what).map(|text| self.text(text));
        Ok(match name {
            "body" => Source::Body(tags.body),
            "environment" => Source::Environment(text("the name of an item")?),
            "spamtest" => Source::Spam { is_percent: tags.is_percent },
            "virustest" => Source::Virus,
            "metadata" => {
                Source::Annotation { mailbox: Some(text("a mailbox")?), name: text("an annotation name")? }
            }
            "servermetadata" => Source::Annotation { mailbox: None, name: text("an annotation name")? },
            "notify_method_capability" => {
                Source::Capability { method: text("a URI")?, name: text("a capability")? }
            }
            "header" => {
                Source::Header { fields: fields(arguments.texts("header names")?), option: tags.option }
            }
            "address" => {
                let names = arguments.texts("header names")?;
                if let Some(other) =
                    names.iter().find(|name| parts == Parts::Message && !is_of_addresses(name))
                {
                    return Err(arguments.invalid(other, "address header"));
                }
                Source::Address { part: tags.part, fields: fields(names) }
            }
            "envelope" => {
                let names = arguments.texts("'from' or 'to'")?.into_iter();
                let fields = names.map(|name| self.keyword(arguments, name)).collect::<Result<_, _>>()?;
                Source::Envelope { part: tags.part, fields }
            }
            "string" => Source::Texts(self.texts(arguments.texts("a string list")?)),
            _ => {
                let header = (name == "date").then(|| arguments.text("a header name")).transpose()?;
                // Only one field is examined, by default the first (RFC 5260 §4).
                let index = index.or(Some(Index { number: 1, from_last: false }));
                let header = header.map(|name| Fields { index, ..fields(vec![name]) });
                let part = arguments.text("a date part")?;
                Source::Date { header, zone: tags.zone, part: self.keyword(arguments, part)? }
            }
        })
    }

    /// Compiles `hasflag`: an optional list of variable names and a flag list.
    fn has_flag(&mut self, matcher: Matcher, arguments: &mut Arguments<'_>) -> Result<Test, Error> {
        let first = arguments.texts("a list of flags")?;
        let (variables, keys) = match arguments.more_texts() {
            None => (Vec::new(), first),
            Some(keys) => {
                self.need("variables", arguments.position())?;
                let names = first.iter().map(|name| self.variable_name(name, arguments));
                (names.collect::<Result<_, _>>()?, keys)
            }
        };
        Ok(Test::Compare {
            source: Source::Flags(variables),
            matcher,
            keys: self.keys(matcher, keys, arguments)?,
        })
    }

    /// Compiles `specialuse_exists`: an optional mailbox and a list of attributes (RFC 8579 §3).
    fn special_use_exists(&self, arguments: &mut Arguments<'_>) -> Result<Test, Error> {
        let first = arguments.texts("special-use attributes")?;
        let (mailbox, attributes) = match (arguments.more_texts(), first.as_slice()) {
            (None, _) => (None, first),
            (Some(attributes), [mailbox]) => (Some(self.text(mailbox.clone())), attributes),
            (Some(_), _) => return Err(arguments.missing("one mailbox")),
        };
        let attributes = attributes.into_iter().map(|attribute| self.attribute(arguments, attribute));
        Ok(Test::SpecialUseExists { mailbox, attributes: attributes.collect::<Result<_, _>>()? })
    }

    fn duplicate(&self, arguments: &mut Arguments<'_>) -> Result<Duplicate, Error> {
        let mut handle = None;
        let mut id = None;
        let mut is_header = true;
        let mut lifetime_ms = TRACKING_MS;
        let mut renews = false;
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "handle" => handle = Some(self.text(arguments.text("a handle")?)),
                "header" if id.is_none() => id = Some(arguments.text("a header name")?),
                "uniqueid" if id.is_none() => {
                    id = Some(arguments.text("an ID")?);
                    is_header = false;
                }
                "seconds" => lifetime_ms = arguments.number("a number of seconds")?.saturating_mul(1000),
                "last" => renews = true,
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        let id = self.text(id.unwrap_or_else(|| "Message-ID".to_owned()));
        Ok(Duplicate { handle, id, is_header, lifetime_ms: lifetime_ms.min(TRACKING_MAX_MS), renews })
    }
}
