//! Compiles the tagged arguments of tests, their keys, and arguments with a fixed set of values.

use super::Compiler;
use super::arguments::Arguments;
use crate::Problem;
use crate::error::Error;
use crate::regex::Regex;
use crate::script::{
    AddressPart, Comparator, DatePart, EnvelopeField, FromKeyword, Index, Keyword, MatchType, Matcher,
    MimeOption, Parts, Relation, Text, Transform, Zone,
};

/// The options that the tagged arguments of a test select.
pub(super) struct Tags {
    pub(super) matcher: Matcher,
    pub(super) part: AddressPart,
    pub(super) zone: Keyword<Zone>,
    pub(super) body: Transform<Text>,
    pub(super) index: Option<Index>,
    pub(super) option: Option<MimeOption>,
    pub(super) is_percent: bool,
    is_last: bool,
    is_mime: bool,
    is_any_child: bool,
}

impl Tags {
    pub(super) fn parts(&self) -> Parts {
        match (self.is_mime, self.is_any_child) {
            (false, _) => Parts::Message,
            (true, false) => Parts::Current,
            (true, true) => Parts::AnyChild,
        }
    }
}

impl Compiler {
    /// Reads the tagged arguments of the test, or the command, called `test`.
    pub(super) fn tags(&self, test: &str, arguments: &mut Arguments<'_>) -> Result<Tags, Error> {
        let mut tags = Tags {
            matcher: Matcher { match_type: MatchType::Is, comparator: Comparator::AsciiCasemap },
            part: AddressPart::All,
            zone: Keyword::Known(Zone::Local),
            body: Transform::Text,
            index: None,
            option: None,
            is_percent: false,
            is_last: false,
            is_mime: false,
            is_any_child: false,
        };
        while let Some(tag) = arguments.tag() {
            if test == "exists" || !self.matcher_tag(&tag, &mut tags.matcher, arguments)? {
                self.source_tag(test, &tag, &mut tags, arguments)?;
            }
        }
        match &mut tags.index {
            Some(index) => index.from_last = tags.is_last,
            None if tags.is_last => return Err(arguments.missing("':index' with ':last'")),
            None => {}
        }
        if !tags.is_mime && (tags.is_any_child || tags.option.is_some()) {
            return Err(arguments.missing("':mime' with its MIME options"));
        }
        let is_bytewise = matches!(tags.matcher.comparator, Comparator::Octet | Comparator::AsciiCasemap);
        if tags.matcher.match_type == MatchType::Regex && !is_bytewise {
            return Err(arguments.missing("the comparator \"i;octet\" or \"i;ascii-casemap\" with ':regex'"));
        }
        Ok(tags)
    }

    /// Applies a match type or a comparator. Returns false if `tag` is neither.
    fn matcher_tag(
        &self,
        tag: &str,
        matcher: &mut Matcher,
        arguments: &mut Arguments<'_>,
    ) -> Result<bool, Error> {
        match tag {
            "is" => matcher.match_type = MatchType::Is,
            "contains" => matcher.match_type = MatchType::Contains,
            "matches" => matcher.match_type = MatchType::Matches,
            "regex" => {
                matcher.match_type = self.need("regex", arguments.position()).map(|()| MatchType::Regex)?
            }
            "value" => matcher.match_type = MatchType::Value(self.relation(arguments)?),
            "count" => matcher.match_type = MatchType::Count(self.relation(arguments)?),
            "comparator" => matcher.comparator = self.comparator(arguments)?,
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Applies a tag that selects the values to compare.
    fn source_tag(
        &self,
        test: &str,
        tag: &str,
        tags: &mut Tags,
        arguments: &mut Arguments<'_>,
    ) -> Result<(), Error> {
        let position = arguments.position();
        let need = |extension| self.need(extension, position);
        match (test, tag) {
            ("address" | "envelope", "all") => tags.part = AddressPart::All,
            ("address" | "envelope", "localpart") => tags.part = AddressPart::LocalPart,
            ("address" | "envelope", "domain") => tags.part = AddressPart::Domain,
            ("address" | "envelope", "user") => tags.part = need("subaddress").map(|()| AddressPart::User)?,
            ("address" | "envelope", "detail") => {
                tags.part = need("subaddress").map(|()| AddressPart::Detail)?
            }
            ("body", "raw") => tags.body = Transform::Raw,
            ("body", "text") => tags.body = Transform::Text,
            ("body", "content") => {
                tags.body = Transform::Content(self.texts(arguments.texts("a list of types")?))
            }
            ("date" | "currentdate", "zone") => {
                let zone = arguments.text("a zone")?;
                tags.zone = self.keyword(arguments, zone)?;
            }
            ("date", "originalzone") => tags.zone = Keyword::Known(Zone::Original),
            ("header" | "address" | "date" | "deleteheader", "index") => {
                if test != "deleteheader" {
                    need("index")?;
                }
                tags.index =
                    Some(Index { number: arguments.number("the number of a field")?, from_last: false });
            }
            ("header" | "address" | "date" | "deleteheader", "last") => tags.is_last = true,
            ("header" | "address" | "exists", "mime") => tags.is_mime = need("mime").map(|()| true)?,
            ("header" | "address" | "exists", "anychild") => tags.is_any_child = true,
            ("header", "type") => tags.option = Some(MimeOption::Type),
            ("header", "subtype") => tags.option = Some(MimeOption::Subtype),
            ("header", "contenttype") => tags.option = Some(MimeOption::ContentType),
            ("header", "param") => {
                tags.option = Some(MimeOption::Parameters(self.texts(arguments.texts("parameter names")?)));
            }
            ("spamtest", "percent") => tags.is_percent = need("spamtestplus").map(|()| true)?,
            _ => return Err(arguments.unknown(tag)),
        }
        Ok(())
    }

    /// Compiles a key list, and checks the regular expressions in it.
    pub(super) fn keys(
        &mut self,
        matcher: Matcher,
        keys: Vec<String>,
        arguments: &Arguments<'_>,
    ) -> Result<Vec<Text>, Error> {
        let keys = self.texts(keys);
        for key in keys.iter().filter(|key| matcher.match_type == MatchType::Regex && !key.has_variables) {
            let what =
                match Regex::new(&key.text, matcher.comparator != Comparator::Octet, &mut self.regex_work) {
                    Ok(_) => continue,
                    Err(Problem::TooMuchWork) => {
                        "regular expression within the total size that a script may use"
                    }
                    Err(_) => "regular expression",
                };
            return Err(arguments.invalid(&key.text, what));
        }
        Ok(keys)
    }

    fn comparator(&self, arguments: &mut Arguments<'_>) -> Result<Comparator, Error> {
        let name = arguments.text("a comparator")?;
        match name.as_str() {
            "i;octet" => Ok(Comparator::Octet),
            "i;ascii-casemap" => Ok(Comparator::AsciiCasemap),
            // Pigeonhole accepts this one without `require`.
            "i;unicode-casemap" => Ok(Comparator::UnicodeCasemap),
            "i;ascii-numeric" => {
                self.need("comparator-i;ascii-numeric", arguments.position())?;
                Ok(Comparator::AsciiNumeric)
            }
            _ => Err(arguments.invalid(&name, "comparator")),
        }
    }

    fn relation(&self, arguments: &mut Arguments<'_>) -> Result<Relation, Error> {
        self.need("relational", arguments.position())?;
        let word = arguments.text("a relational operator such as \"gt\"")?;
        Ok(match word.to_ascii_lowercase().as_str() {
            "gt" => Relation::Greater,
            "ge" => Relation::GreaterOrEqual,
            "lt" => Relation::Less,
            "le" => Relation::LessOrEqual,
            "eq" => Relation::Equal,
            "ne" => Relation::NotEqual,
            _ => return Err(arguments.invalid(&word, "relation")),
        })
    }
}

impl FromKeyword for EnvelopeField {
    const WHAT: &'static str = "envelope part";

    fn parse(word: &str) -> Option<EnvelopeField> {
        match word.to_ascii_lowercase().as_str() {
            "from" => Some(EnvelopeField::From),
            "to" => Some(EnvelopeField::To),
            _ => None,
        }
    }
}

/// An offset such as `+0130` (RFC 5260 §4.1).
impl FromKeyword for Zone {
    const WHAT: &'static str = "time zone such as \"+0100\"";

    fn parse(word: &str) -> Option<Zone> {
        let (sign, digits) = word.split_at_checked(1)?;
        let sign = match sign {
            "+" => 1,
            "-" => -1,
            _ => return None,
        };
        let is_four_digits = digits.len() == 4 && digits.bytes().all(|byte| byte.is_ascii_digit());
        let digits = digits.parse::<i16>().ok().filter(|n| is_four_digits && *n <= 1400 && n % 100 < 60)?;
        Some(Zone::Fixed(sign * (digits / 100 * 60 + digits % 100)))
    }
}

impl FromKeyword for DatePart {
    const WHAT: &'static str = "date part";

    fn parse(word: &str) -> Option<DatePart> {
        Some(match word.to_ascii_lowercase().as_str() {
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
            _ => return None,
        })
    }
}
