//! Compiles Sieve tests (RFC 5228 §5 and extensions) and validates their arguments.

use super::arguments::{self, Arguments};
use super::{Compiler, variable_name};
use crate::error::{Error, Fault, Position};
use crate::grammar::Call;
use crate::script::{
    AddressPart, Comparator, DatePart, EnvelopeField, MatchType, Matcher, Relation, Source, Test, Text,
    Transform, Zone,
};

/// The headers that the `address` test accepts (RFC 5228 §5.1), including nonstandard ones.
const ADDRESS_FIELDS: [&str; 28] = [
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
    "x-beenthere",
    "x-original-to",
    "x-envelope-to",
    "x-envelope-from",
    "x-forwarded-to",
];

/// The options that the tagged arguments of a test select.
struct Tags {
    matcher: Matcher,
    part: AddressPart,
    zone: Zone,
    body: Transform<Text>,
}

impl Compiler {
    pub(super) fn test(&self, test: &Call) -> Result<Test, Error> {
        let inner = || test.tests.iter().map(|inner| self.test(inner)).collect::<Result<Vec<_>, _>>();
        let missing = |what| Fault::Missing { of: test.name.clone(), what }.at(test.position);
        let mut arguments = Arguments::new(test);
        let found = match test.name.as_str() {
            "allof" | "anyof" if test.tests.is_empty() => return Err(missing("a list of tests")),
            "allof" => Test::All(inner()?),
            "anyof" => Test::Any(inner()?),
            "not" => match <[Test; 1]>::try_from(inner()?) {
                Ok([only]) => Test::Not(Box::new(only)),
                Err(_) => return Err(missing("one test")),
            },
            _ if !test.tests.is_empty() => return Err(arguments::unexpected(test, "a test")),
            "true" => Test::Always(true),
            "false" => Test::Always(false),
            "exists" => Test::Exists(self.texts(arguments.texts("header names")?)),
            "size" => {
                let over = match arguments.tag().as_deref() {
                    Some("over") => true,
                    Some("under") => false,
                    _ => return Err(missing("':over' or ':under'")),
                };
                Test::Size { over, limit: arguments.number("a size")? }
            }
            _ => self.compare(test, &mut arguments)?,
        };
        arguments.end()?;
        Ok(found)
    }

    /// Compiles a test that matches values against a key list.
    fn compare(&self, test: &Call, arguments: &mut Arguments<'_>) -> Result<Test, Error> {
        let needs = match test.name.as_str() {
            "header" | "address" => None,
            "envelope" => Some("envelope"),
            "body" => Some("body"),
            "hasflag" => Some("imap4flags"),
            "string" => Some("variables"),
            "date" | "currentdate" => Some("date"),
            name => return Err(Fault::Unknown { what: "test", name: name.to_owned() }.at(test.position)),
        };
        if let Some(extension) = needs {
            self.need(extension, test.position)?;
        }
        let Tags { matcher, part, zone, body } = self.tags(&test.name, arguments)?;
        let source = match test.name.as_str() {
            "header" => Source::Header(self.texts(arguments.texts("header names")?)),
            "address" => {
                let headers = arguments.texts("header names")?;
                let is_of_addresses = |name: &&String| {
                    name.contains("${") || ADDRESS_FIELDS.iter().any(|known| known.eq_ignore_ascii_case(name))
                };
                if let Some(other) = headers.iter().find(|name| !is_of_addresses(name)) {
                    return Err(
                        Fault::Value { value: other.clone(), what: "address header" }.at(test.position)
                    );
                }
                Source::Address { part, headers: self.texts(headers) }
            }
            "envelope" => {
                let names = arguments.texts("'from' or 'to'")?;
                let field = |name: String| match name.to_ascii_lowercase().as_str() {
                    "from" => Ok(EnvelopeField::From),
                    "to" => Ok(EnvelopeField::To),
                    _ => Err(Fault::Value { value: name, what: "envelope part" }.at(test.position)),
                };
                Source::Envelope { part, fields: names.into_iter().map(field).collect::<Result<_, _>>()? }
            }
            "body" => Source::Body(body),
            "string" => Source::Texts(self.texts(arguments.texts("a string list")?)),
            "hasflag" => return self.has_flag(matcher, arguments),
            _ => {
                let header = match test.name.as_str() {
                    "date" => Some(self.text(arguments.text("a header name")?)),
                    _ => None,
                };
                Source::Date { header, zone, part: date_part(&arguments.text("a date part")?, arguments)? }
            }
        };
        Ok(Test::Compare { source, matcher, keys: self.texts(arguments.texts("a key list")?) })
    }

    /// Compiles `hasflag`: an optional list of variable names and a flag list.
    fn has_flag(&self, matcher: Matcher, arguments: &mut Arguments<'_>) -> Result<Test, Error> {
        let first = arguments.texts("a list of flags")?;
        let (variables, keys) = match arguments.more_texts() {
            None => (Vec::new(), first),
            Some(keys) => {
                self.need("variables", arguments.position())?;
                let names = first.iter().map(|name| variable_name(name, arguments));
                (names.collect::<Result<_, _>>()?, keys)
            }
        };
        Ok(Test::Compare { source: Source::Flags(variables), matcher, keys: self.texts(keys) })
    }

    fn tags(&self, test: &str, arguments: &mut Arguments<'_>) -> Result<Tags, Error> {
        let mut tags = Tags {
            matcher: Matcher { match_type: MatchType::Is, comparator: Comparator::AsciiCasemap },
            part: AddressPart::All,
            zone: Zone::Local,
            body: Transform::Text,
        };
        let has_part = matches!(test, "address" | "envelope");
        let position = arguments.position();
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "is" => tags.matcher.match_type = MatchType::Is,
                "contains" => tags.matcher.match_type = MatchType::Contains,
                "matches" => tags.matcher.match_type = MatchType::Matches,
                "value" | "count" => {
                    self.need("relational", position)?;
                    let relation =
                        relation(&arguments.text("a relational operator such as \"gt\"")?, position)?;
                    tags.matcher.match_type =
                        if tag == "value" { MatchType::Value(relation) } else { MatchType::Count(relation) };
                }
                "comparator" => tags.matcher.comparator = self.comparator(arguments)?,
                "all" if has_part => tags.part = AddressPart::All,
                "localpart" if has_part => tags.part = AddressPart::LocalPart,
                "domain" if has_part => tags.part = AddressPart::Domain,
                "user" | "detail" if has_part => {
                    self.need("subaddress", position)?;
                    tags.part = if tag == "user" { AddressPart::User } else { AddressPart::Detail };
                }
                "raw" if test == "body" => tags.body = Transform::Raw,
                "text" if test == "body" => tags.body = Transform::Text,
                "content" if test == "body" => {
                    tags.body = Transform::Content(self.texts(arguments.texts("a list of types")?))
                }
                "zone" if test.ends_with("date") => tags.zone = zone(&arguments.text("a zone")?, position)?,
                "originalzone" if test == "date" => tags.zone = Zone::Original,
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        Ok(tags)
    }

    fn comparator(&self, arguments: &mut Arguments<'_>) -> Result<Comparator, Error> {
        let name = arguments.text("a comparator")?;
        match name.as_str() {
            "i;octet" => Ok(Comparator::Octet),
            "i;ascii-casemap" => Ok(Comparator::AsciiCasemap),
            "i;ascii-numeric" => {
                self.need("comparator-i;ascii-numeric", arguments.position())?;
                Ok(Comparator::AsciiNumeric)
            }
            _ => Err(Fault::Value { value: name, what: "comparator" }.at(arguments.position())),
        }
    }
}

fn relation(word: &str, position: Position) -> Result<Relation, Error> {
    Ok(match word.to_ascii_lowercase().as_str() {
        "gt" => Relation::Greater,
        "ge" => Relation::GreaterOrEqual,
        "lt" => Relation::Less,
        "le" => Relation::LessOrEqual,
        "eq" => Relation::Equal,
        "ne" => Relation::NotEqual,
        _ => return Err(Fault::Value { value: word.to_owned(), what: "relation" }.at(position)),
    })
}

/// Parses a time zone offset such as `+0130` (RFC 5260 §4.1).
fn zone(text: &str, position: Position) -> Result<Zone, Error> {
    let minutes = || {
        let (sign, digits) = text.split_at_checked(1)?;
        let sign = match sign {
            "+" => 1,
            "-" => -1,
            _ => return None,
        };
        let is_four_digits = digits.len() == 4 && digits.bytes().all(|byte| byte.is_ascii_digit());
        let digits = digits.parse::<i16>().ok().filter(|n| is_four_digits && *n <= 1400 && n % 100 < 60)?;
        Some(sign * (digits / 100 * 60 + digits % 100))
    };
    let fault = || Fault::Value { value: text.to_owned(), what: "time zone such as \"+0100\"" }.at(position);
    minutes().map(Zone::Fixed).ok_or_else(fault)
}

fn date_part(word: &str, arguments: &Arguments<'_>) -> Result<DatePart, Error> {
    Ok(match word.to_ascii_lowercase().as_str() {
        "year" => DatePart::Year,
        "month" => DatePart::Month,
        "day" => DatePart::Day,
        "date" => DatePart::Date,
        "julian" => DatePart::Julian,
        "hour" => DatePart::Hour,
        "minute" => DatePart::Minute,
        "second" => DatePart::Second,
        "time" => DatePart::Time,
        "iso8601" => DatePart::Iso8601,
        "std11" => DatePart::Std11,
        "zone" => DatePart::Zone,
        "weekday" => DatePart::Weekday,
        _ => return Err(Fault::Value { value: word.to_owned(), what: "date part" }.at(arguments.position())),
    })
}
