//! Expands variables in strings, and extracts the values that tests compare from the message.

use super::account::LOOKUP_STEPS;
use super::{Problem, Run, STRING_STEPS, dates};
use crate::VARIABLE_MAX_BYTES;
use crate::address::{part_of, unquoted};
use crate::header::decoded;
use crate::script::{AddressPart, EnvelopeField, FromKeyword, Keyword, Source, Text};
use std::rc::Rc;

/// The maximum number of addresses that are read from one field.
const ADDRESSES_MAX: usize = 1000;
/// The maximum length in bytes of a `${name}` reference. A longer one is literal text.
const NAME_MAX: usize = 100;

impl Run<'_> {
    /// Expands the variables in a string (RFC 5229 §3). Expansion is truncated at
    /// [`VARIABLE_MAX_BYTES`] beyond the original length.
    pub(super) fn expand(&mut self, text: &Text) -> Result<String, Problem> {
        self.spend(text.text.len() + STRING_STEPS)?;
        if !text.has_variables {
            return Ok(text.text.clone());
        }
        let most = text.text.len().saturating_add(VARIABLE_MAX_BYTES);
        let mut out = String::new();
        let mut rest = text.text.as_str();
        while let Some(at) = rest.find("${") {
            let (before, here) = rest.split_at_checked(at).unwrap_or((rest, ""));
            out.push_str(before);
            self.spend(NAME_MAX)?;
            let near = here.get(..here.floor_char_boundary(NAME_MAX)).unwrap_or(here);
            let end = near.find('}').filter(|end| here.get(2..*end).is_some_and(is_name));
            let Some(end) = end else {
                out.push_str("${");
                rest = here.get(2..).unwrap_or_default();
                continue;
            };
            let name = here.get(2..end).unwrap_or_default().to_ascii_lowercase();
            let value = match name.parse::<usize>() {
                Ok(number) => self.scope.captures.get(number),
                Err(_) => self.variable(&name),
            };
            out.push_str(value.map(String::as_str).unwrap_or_default());
            out.truncate(out.floor_char_boundary(most));
            rest = here.get(end + 1..).unwrap_or_default();
        }
        out.push_str(rest);
        let len = out.len();
        self.spend(len)?;
        Ok(out)
    }

    pub(super) fn expand_all(&mut self, texts: &[Text]) -> Result<Vec<String>, Problem> {
        texts.iter().map(|text| self.expand(text)).collect()
    }

    /// Returns the values that a test matches against its keys, or `None` if the test is false
    /// whatever its match type. `is_counted` selects the values that `:count` counts.
    pub(super) fn values(
        &mut self,
        source: &Source,
        is_counted: bool,
    ) -> Result<Option<Rc<[String]>>, Problem> {
        let separator = self.mail.separator;
        let values: Vec<String> = match source {
            Source::Header { fields, option } => self.header_values(fields, option.as_ref())?,
            Source::Address { part, fields } => self.fields(fields, 1, |_, value| {
                let addresses = estafette_mime::addresses(value, ADDRESSES_MAX);
                addresses.iter().filter_map(|address| part_of(address, *part, separator)).collect()
            })?,
            Source::Envelope { part, fields } => self.envelope(fields, *part, is_counted)?,
            Source::Body(transform) => return self.body(transform),
            Source::Flags(variables) if variables.is_empty() => self.current_flags()?,
            Source::Flags(variables) => {
                let mut flags = Vec::new();
                for name in variables {
                    flags.extend(self.flags_in_variable(name)?);
                }
                flags
            }
            Source::Texts(texts) => {
                let mut values = self.expand_all(texts)?;
                // RFC 5229 §5.
                values.retain(|value| !is_counted || !value.is_empty());
                values
            }
            Source::Date { header, zone, part } => {
                let zone = self.keyword(zone)?;
                let part = self.keyword(part)?;
                match header {
                    None => Vec::from_iter(dates::now(self.mail.now_ms, zone, part)),
                    Some(fields) => self.fields(fields, 1, |_, value| {
                        Vec::from_iter(dates::of_field(&decoded(value), zone, part))
                    })?,
                }
            }
            // An untested message has the value 0, and is not counted (RFC 5235 §3.1).
            Source::Spam { is_percent } => {
                let scaled = |percent: u8| if *is_percent { percent } else { 10.min(1 + percent / 10) };
                score(self.mail.context.spam_percent().map(scaled), is_counted)
            }
            Source::Virus => score(self.mail.context.is_virus_free().then_some(1), is_counted),
            Source::Environment(item) => {
                let item = self.expand(item)?.to_ascii_lowercase();
                return self.item(self.mail.context.environment(&item), is_counted);
            }
            Source::Annotation { mailbox, name } => {
                let mailbox = self.maybe_mailbox(mailbox.as_ref())?;
                let name = self.expand(name)?;
                return self.item(self.mail.context.annotation(mailbox.as_deref(), &name)?, is_counted);
            }
            // Nobody knows whether the recipient of a mail is online (RFC 5436 §2.2).
            Source::Capability { method, name } => {
                let is_known = crate::mailto::parse(&self.expand(method)?).is_some()
                    && self.expand(name)?.eq_ignore_ascii_case("online");
                return self.item(is_known.then(|| "maybe".to_owned()), is_counted);
            }
        };
        Ok(Some(values.into()))
    }

    fn keyword<T: FromKeyword>(&mut self, keyword: &Keyword<T>) -> Result<T, Problem> {
        match keyword {
            Keyword::Known(known) => Ok(*known),
            Keyword::Variable(text) => T::parse(&self.expand(text)?).ok_or(Problem::Invalid(T::WHAT)),
        }
    }

    fn envelope(
        &mut self,
        fields: &[Keyword<EnvelopeField>],
        part: AddressPart,
        is_counted: bool,
    ) -> Result<Vec<String>, Problem> {
        let mut values = Vec::new();
        for field in fields {
            let address = match self.keyword(field)? {
                EnvelopeField::From => self.mail.sender,
                EnvelopeField::To => self.mail.recipient,
            };
            self.spend(address.len() + STRING_STEPS)?;
            // The null sender is an empty string for every address part (RFC 5228 §5.4), but is not
            // counted (RFC 5231 §4.2).
            values.extend(match address {
                "" => (!is_counted).then(String::new),
                address => part_of(&unquoted(address), part, self.mail.separator),
            });
        }
        Ok(values)
    }

    /// Returns the values of a test on one named item. The test is false if the item does not exist,
    /// and an empty one is not counted (RFC 5183 §4).
    fn item(&mut self, value: Option<String>, is_counted: bool) -> Result<Option<Rc<[String]>>, Problem> {
        self.spend(LOOKUP_STEPS + value.as_ref().map_or(0, String::len))?;
        Ok(value
            .map(|value| Some(value).into_iter().filter(|value| !is_counted || !value.is_empty()).collect()))
    }
}

fn score(score: Option<u8>, is_counted: bool) -> Vec<String> {
    score.or((!is_counted).then_some(0)).iter().map(u8::to_string).collect()
}

/// Returns whether `name` can name a variable, possibly in the namespace `global` (RFC 6609 §3.4.2).
fn is_name(name: &str) -> bool {
    let name = match name.split_once('.') {
        Some((namespace, name)) if namespace.eq_ignore_ascii_case("global") => name,
        _ => name,
    };
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
