//! Expands variables in strings, and extracts the values that tests compare from the message.

use super::{Problem, Run, dates};
use crate::VARIABLE_MAX_BYTES;
use crate::address::{part_of, unquoted};
use crate::script::{EnvelopeField, Source, Text};
use std::rc::Rc;

/// The maximum length in bytes of a `${name}` reference. A longer one is literal text.
const NAME_MAX: usize = 100;

impl Run<'_> {
    /// Expands the variables in a string (RFC 5229 §3). Expansion is truncated at
    /// [`VARIABLE_MAX_BYTES`] beyond the original length.
    pub(super) fn expand(&mut self, text: &Text) -> Result<String, Problem> {
        self.spend(text.text.len())?;
        if !text.has_variables {
            return Ok(text.text.clone());
        }
        let most = text.text.len().saturating_add(VARIABLE_MAX_BYTES);
        let (mut out, mut rest) = (String::new(), text.text.as_str());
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
                Ok(number) => self.captures.get(number),
                Err(_) => self.variables.get(&name),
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
            Source::Header(names) => self.fields(names, |run, name| run.header.fields(name))?,
            Source::Address { part, headers } => {
                let addresses = self.fields(headers, |run, name| run.header.addresses(name))?;
                addresses.iter().filter_map(|address| part_of(address, *part, separator)).collect()
            }
            Source::Envelope { part, fields } => {
                let address = |field: &EnvelopeField| match field {
                    EnvelopeField::From => self.mail.sender,
                    EnvelopeField::To => self.mail.recipient,
                };
                // The null sender is an empty string for every address part (RFC 5228 §5.4), but
                // is not counted (RFC 5231 §4.2).
                let value = |address: &str| match address {
                    "" => (!is_counted).then(String::new),
                    address => part_of(&unquoted(address), *part, separator),
                };
                fields.iter().map(address).filter_map(value).collect()
            }
            Source::Body(transform) => return self.body(transform),
            Source::Flags(variables) if variables.is_empty() => self.flags.clone(),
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
            Source::Date { header: None, zone, part } => {
                dates::now(self.mail.now_ms, *zone, *part).into_iter().collect()
            }
            Source::Date { header: Some(name), zone, part } => {
                let name = self.expand(name)?;
                self.spend(self.header.bytes(&name))?;
                let first = self.header.fields(&name).into_iter().next();
                first.and_then(|value| dates::of_field(&value, *zone, *part)).into_iter().collect()
            }
        };
        Ok(Some(values.into()))
    }

    fn fields(
        &mut self,
        names: &[Text],
        read: impl Fn(&Self, &str) -> Vec<String>,
    ) -> Result<Vec<String>, Problem> {
        let mut values = Vec::new();
        for name in self.expand_all(names)? {
            self.spend(self.header.bytes(&name))?;
            values.extend(read(self, &name));
        }
        Ok(values)
    }
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
