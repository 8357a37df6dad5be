//! The content lines that iCalendar (RFC 5545 §3.1) and vCard (RFC 6350 §3.3) share.
//!
//! Invariant: a property keeps its original lines until it is edited.

use crate::xml::is_allowed;
use std::fmt;

/// The maximum nesting of components.
const DEPTH_MAX: usize = 8;
/// The maximum number of content lines, plus that of their parameters.
pub(crate) const ITEMS_MAX: usize = 100_000;
/// The most memory for the copies that one request makes of an object's components, in bytes.
pub(crate) const COPIES_MAX_BYTES: usize = 64 << 20;
/// The length at which new lines are folded.
const LINE_BYTES: usize = 75;

/// A content line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// The name in upper case, without the group of a vCard.
    pub name: String,
    /// The group of a vCard with its dot (RFC 6350 §3.3), or nothing.
    group: Box<str>,
    /// The value, still escaped.
    value: String,
    /// Names in upper case, and values as they are written.
    parameters: Vec<(String, String)>,
    /// The folded text, with CRLF after each line.
    text: String,
}

/// What lies between `BEGIN` and `END`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Component {
    /// The name in upper case.
    pub name: String,
    /// Its own properties.
    pub properties: Vec<Property>,
    /// The nested components.
    pub children: Vec<Component>,
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

/// Escapes a text of one line (RFC 5545 §3.3.11).
pub(crate) fn escape(text: &str) -> String {
    let text = text.replace(|one: char| one.is_control() || !is_allowed(one), " ");
    text.replace('\\', "\\\\").replace(',', "\\,").replace(';', "\\;")
}

/// Whether a line of vCard 2.1 is in quoted-printable, in which `=` at the end continues it.
pub(crate) fn is_quoted_printable(line: &[u8]) -> bool {
    const MARK: &[u8] = b"QUOTED-PRINTABLE";
    let head = line.split(|byte| *byte == b':').next().unwrap_or_default();
    head.windows(MARK.len()).any(|part| part == MARK)
}

/// Splits at the first `;` or `:` outside quotes, which begins the second part.
fn split_unquoted(text: &str) -> Option<(&str, &str)> {
    let mut is_quoted = false;
    let end = text.bytes().position(|byte| {
        is_quoted ^= byte == b'"';
        !is_quoted && matches!(byte, b';' | b':')
    })?;
    text.split_at_checked(end)
}

impl Property {
    /// Makes a property from a value that is already escaped.
    pub fn new(name: &str, value: impl Into<String>) -> Property {
        let name = name.to_owned();
        let group = Box::default();
        let value = value.into();
        let mut property = Property { name, group, value, parameters: Vec::new(), text: String::new() };
        property.fold();
        property
    }

    /// Parses an unfolded line, which was written as `text`.
    pub(crate) fn parse(line: &str, text: String) -> Option<Property> {
        let (name, mut rest) = split_unquoted(line)?;
        let (group, name) = name.split_at_checked(name.rfind('.').map_or(0, |dot| dot + 1))?;
        let group = group.into();
        let name = is_name(name).then(|| name.to_ascii_uppercase())?;
        let mut parameters = Vec::new();
        while let Some(more) = rest.strip_prefix(';') {
            let parameter;
            (parameter, rest) = split_unquoted(more).filter(|_| parameters.len() < ITEMS_MAX)?;
            // vCard 2.1 writes types without a name.
            let (key, value) = parameter.split_once('=').unwrap_or(("TYPE", parameter));
            parameters.push((key.to_ascii_uppercase(), value.to_owned()));
        }
        Some(Property { name, group, value: rest.strip_prefix(':')?.to_owned(), parameters, text })
    }

    /// Writes the text anew.
    pub(crate) fn fold(&mut self) {
        let mut line = format!("{}{}", self.group, self.name);
        self.parameters.iter().for_each(|(key, value)| line.extend([";", key, "=", value]));
        line.extend([":", &self.value]);
        let mut text = String::new();
        let mut rest = line.as_str();
        // A fold after `=` would be read as a soft line break.
        let mut room = if is_quoted_printable(line.as_bytes()) { line.len() } else { LINE_BYTES };
        while rest.len() > room {
            let (first, more) = rest.split_at(rest.floor_char_boundary(room));
            text.extend([first, "\r\n "]);
            rest = more;
            room = LINE_BYTES - 1;
        }
        self.text = text + rest + "\r\n";
    }

    /// The folded text, with CRLF after each line.
    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// The group of a vCard with its dot; empty if there is none.
    pub(crate) fn group(&self) -> &str {
        &self.group
    }

    /// Moves the property to another [`Property::group`].
    pub(crate) fn in_group(mut self, group: &str) -> Property {
        self.group = group.into();
        self.fold();
        self
    }

    /// Replaces the value with one that is already escaped.
    pub(crate) fn set_value(&mut self, value: String) {
        if self.value != value {
            self.value = value;
            self.fold();
        }
    }

    /// Whether the value is in base64, as iCalendar, vCard 3.0 or vCard 2.1 says that.
    pub(crate) fn is_base64(&self) -> bool {
        let mut encodings = self.parameters("ENCODING").chain(self.parameters("TYPE"));
        encodings.any(|one| one.eq_ignore_ascii_case("B") || one.eq_ignore_ascii_case("BASE64"))
    }

    /// The value, still escaped.
    pub fn value(&self) -> &str {
        &self.value
    }

    /// The value without the escapes of a text (RFC 5545 §3.3.11).
    pub fn unescaped(&self) -> String {
        let mut text = String::new();
        let mut characters = self.value.chars();
        while let Some(character) = characters.next() {
            let escaped = if character == '\\' { characters.next() } else { None };
            text.push(escaped.map_or(character, |next| if matches!(next, 'n' | 'N') { '\n' } else { next }));
        }
        text
    }

    /// The values of all parameters of an upper-case name, without quotes.
    pub fn parameters<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        self.parameters.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.trim_matches('"'))
    }

    /// The first of [`Property::parameters`].
    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters(name).next()
    }

    /// Replaces or removes a parameter. The value must need no quotes.
    pub(crate) fn set_parameter(&mut self, name: &str, value: Option<&str>) {
        if self.parameter(name) != value {
            self.parameters.retain(|(key, _)| key != name);
            self.parameters.extend(value.map(|value| (name.to_owned(), value.to_owned())));
            self.fold();
        }
    }

    /// Replaces a parameter with any text, in quotes and with the escapes of RFC 6868.
    pub(crate) fn set_text_parameter(&mut self, name: &str, text: &str) {
        let escaped = text.replace('^', "^^").replace('\n', "^n").replace('"', "^'");
        let allowed = escaped.replace(|one: char| one.is_control() || !is_allowed(one), " ");
        self.parameters.retain(|(key, _)| key != name);
        self.parameters.push((name.to_owned(), format!("\"{allowed}\"")));
        self.fold();
    }

    /// Removes the parameters whose names `is_kept` rejects.
    pub(crate) fn retain_parameters(&mut self, is_kept: impl Fn(&str) -> bool) {
        if !self.parameters.iter().all(|(key, _)| is_kept(key)) {
            self.parameters.retain(|(key, _)| is_kept(key));
            self.fold();
        }
    }

    /// Makes these parameters equal to those of another property.
    pub(crate) fn copy_parameters(&mut self, from: &Property, names: &[&str]) {
        if names.iter().any(|name| !self.parameters(name).eq(from.parameters(name))) {
            let is_named = |(key, _): &(String, String)| names.contains(&key.as_str());
            self.parameters.retain(|parameter| !is_named(parameter));
            self.parameters.extend(from.parameters.iter().filter(|parameter| is_named(parameter)).cloned());
            self.fold();
        }
    }

    /// Makes a property with the parameters of this one, from a value that is already escaped.
    pub(crate) fn like(&self, name: &str, value: String) -> Property {
        let group = self.group.clone();
        let parameters = self.parameters.clone();
        let mut property = Property { name: name.to_owned(), group, value, parameters, text: String::new() };
        property.fold();
        property
    }
}

/// Joins folded lines. Returns each content line with its original text.
fn unfold(text: &str) -> Result<Vec<(String, String)>, &'static str> {
    let mut lines = Vec::<(String, String)>::new();
    let mut has_soft_breaks = false;
    for line in text.trim_start_matches('\u{feff}').lines().map(|line| line.trim_end_matches('\r')) {
        if line.contains(|character| character == '\r' || !is_allowed(character)) {
            return Err("it contains a control character");
        }
        let is_full = lines.len() == ITEMS_MAX;
        match (lines.last_mut(), line.strip_prefix([' ', '\t'])) {
            // Without this line, the `=` would join the next property once the text is written again.
            (Some((joined, original)), _) if line.is_empty() && has_soft_breaks && joined.ends_with('=') => {
                original.push_str("\r\n");
                has_soft_breaks = false;
            }
            _ if line.is_empty() => has_soft_breaks = false,
            (Some((joined, original)), _) if has_soft_breaks && joined.ends_with('=') => {
                joined.pop();
                joined.push_str(line);
                original.extend([line, "\r\n"]);
            }
            (Some((joined, original)), Some(rest)) => {
                joined.push_str(rest);
                original.extend([line, "\r\n"]);
            }
            _ if is_full => return Err("it has too many lines"),
            _ => {
                has_soft_breaks = is_quoted_printable(line.as_bytes());
                lines.push((line.to_owned(), format!("{line}\r\n")));
            }
        }
    }
    Ok(lines)
}

impl Component {
    /// Makes a component without children.
    pub fn new(name: &str, properties: Vec<Property>) -> Component {
        Component { name: name.to_owned(), properties, children: Vec::new() }
    }

    /// Parses exactly one component of the given name, or says why that fails.
    pub(crate) fn parse(text: &str, name: &str) -> Result<Component, String> {
        let mut stack = Vec::<Component>::new();
        let mut items = 0;
        let mut lines = unfold(text)?.into_iter();
        while let Some((line, text)) = lines.next() {
            let start = || line.chars().take(40).collect::<String>();
            let property =
                Property::parse(&line, text).ok_or_else(|| format!("the line '{}' is malformed", start()))?;
            items += 1 + property.parameters.len();
            let value = || property.value.trim().to_ascii_uppercase();
            match property.name.as_str() {
                _ if items > ITEMS_MAX => return Err("it has too many lines and parameters".to_owned()),
                "BEGIN" if stack.len() < DEPTH_MAX && is_name(&value()) => {
                    stack.push(Component::new(&value(), Vec::new()));
                }
                "BEGIN" => return Err("a component is misnamed or nested too deeply".to_owned()),
                "END" => {
                    let done =
                        stack.pop().filter(|open| open.name == value()).ok_or("END does not match BEGIN")?;
                    match stack.last_mut() {
                        Some(parent) => parent.children.push(done),
                        None if done.name == name && lines.next().is_none() => return Ok(done),
                        None => break,
                    }
                }
                _ => stack.last_mut().ok_or("it does not start with BEGIN")?.properties.push(property),
            }
        }
        Err(format!("it must be exactly one complete {name}"))
    }

    /// The properties of an upper-case name.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Property> {
        self.properties.iter().filter(move |property| property.name == name)
    }

    /// The first property of an upper-case name.
    pub fn get(&self, name: &str) -> Option<&Property> {
        self.all(name).next()
    }

    /// The value of [`Component::get`].
    pub fn value(&self, name: &str) -> Option<&str> {
        self.get(name).map(Property::value)
    }

    /// Whether a property has this value, ignoring case.
    pub(crate) fn has(&self, name: &str, value: &str) -> bool {
        self.value(name).is_some_and(|own| own.eq_ignore_ascii_case(value))
    }

    pub(crate) fn remove(&mut self, names: &[&str]) {
        self.properties.retain(|property| !names.contains(&property.name.as_str()));
    }

    /// Replaces all properties of this one's name.
    pub(crate) fn set(&mut self, property: Property) {
        self.remove(&[&property.name]);
        self.properties.push(property);
    }

    /// The approximate size of its text in bytes.
    pub(crate) fn size(&self) -> usize {
        let own: usize = self.properties.iter().map(|property| property.text.len()).sum();
        own + 2 * self.name.len() + self.children.iter().map(Component::size).sum::<usize>()
    }

    /// The approximate memory of a copy in bytes, which for short lines is many times their text.
    pub(crate) fn memory(&self) -> usize {
        let parameter = size_of::<(String, String)>() + size_of::<usize>();
        let property =
            |one: &Property| size_of::<Property>() + 2 * one.text.len() + parameter * one.parameters.len();
        let own: usize = self.properties.iter().map(property).sum();
        size_of::<Component>()
            + self.name.len()
            + own
            + self.children.iter().map(Component::memory).sum::<usize>()
    }
}

impl fmt::Display for Component {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "BEGIN:{}\r\n", self.name)?;
        self.properties.iter().try_for_each(|property| out.write_str(&property.text))?;
        self.children.iter().try_for_each(|child| child.fmt(out))?;
        write!(out, "END:{}\r\n", self.name)
    }
}
