//! Alias tables: Postfix's virtual(5), and the files that Exim reads for cPanel.
//!
//! A line whose key ends with a colon has Exim's syntax. In both, a line that begins with white space
//! continues the one before, and `#` begins a line of comment.

use crate::remarks::quoted;
use crate::{DomainForwarder, Forwarder, LocalCopy, Place, Source};
use estafette_types::{Address, Domain};
use std::collections::HashSet;

/// The most destinations of one line.
const DESTINATIONS_MAX: usize = 1000;
/// The command through which cPanel sends automatic replies.
const AUTORESPONDER: &str = "/usr/local/cpanel/bin/autorespond ";

/// A logical line of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The line on which the entry starts, counted from 1.
    pub number: usize,
    /// The pattern, without a colon.
    pub key: String,
    is_exim: bool,
    value: String,
}

/// A destination as it is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Item<'a> {
    /// An address, a domain or a bare name.
    Name(&'a str),
    Fail,
    Discard,
    Autoresponder,
    Command(&'a str),
    /// A file, an included list, or another special item of Exim.
    Other(&'a str),
}

/// The meaning of a line.
#[derive(Debug)]
pub enum Rule {
    /// The line only says that a domain exists.
    Domain(Domain),
    /// The line says that the unknown addresses of some domain are rejected, as they are by default.
    NoCatchAll,
    /// A domain alias.
    DomainForwarder(DomainForwarder),
    /// An alias, a forward or a catch-all.
    Forwarder(Forwarder),
}

/// Reads all entries of a table.
pub fn lines(text: &str) -> Vec<Line> {
    let mut lines: Vec<Line> = Vec::new();
    for (number, text) in (1..).zip(text.lines()) {
        let content = text.trim();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        if let Some(line) = lines.last_mut().filter(|_| text.starts_with(char::is_whitespace)) {
            line.value.push(' ');
            line.value.push_str(content);
            continue;
        }
        let end = content.find(|c: char| c == ':' || c.is_whitespace()).unwrap_or(content.len());
        let (key, rest) = content.split_at(end);
        let after_colon = rest.trim_start().strip_prefix(':');
        let value = after_colon.unwrap_or(rest).to_owned();
        lines.push(Line { number, key: key.to_owned(), is_exim: after_colon.is_some(), value });
    }
    lines
}

/// The domain to which `*` refers: the name of the file, or else the only domain of the other keys.
pub fn own_domain(file: &Place, lines: &[Line]) -> Option<Domain> {
    let addresses = lines.iter().filter_map(|line| Address::parse(&line.key).ok());
    let mut domains: HashSet<Domain> = addresses.map(|address| address.domain).collect();
    let name = file.file.file_name().and_then(|name| Domain::parse(name.to_str()?).ok());
    match domains.len() {
        0 => name.filter(|name| name.as_str().contains('.')),
        1 => domains.drain().next(),
        _ => name.filter(|name| domains.contains(name)),
    }
}

/// Parses an address, and completes a bare name with `domain`.
///
/// # Errors
/// Fails with a message if there is no domain, or if the result is no address.
pub fn address(name: &str, domain: Option<&Domain>) -> Result<Address, String> {
    let text = match domain {
        _ if name.contains('@') => name.to_owned(),
        Some(domain) => format!("{name}@{domain}"),
        None => return Err(format!("'{}' has no domain; give one with --domain", quoted(name))),
    };
    Address::parse(&text).map_err(|error| format!("'{}': {error}", quoted(&text)))
}

pub(crate) fn domain(name: &str) -> Result<Domain, String> {
    Domain::parse(name).map_err(|error| format!("'{}': {error}", quoted(name)))
}

/// The form in which addresses are compared.
pub fn folded(address: &Address) -> String {
    address.to_string().to_lowercase()
}

impl<'a> Item<'a> {
    fn parse(text: &'a str) -> Item<'a> {
        let text = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(text).trim();
        match text.strip_prefix('|').map(str::trim_start) {
            Some(command) if command.starts_with(AUTORESPONDER) => Item::Autoresponder,
            Some(command) => Item::Command(command),
            None if text.starts_with(":fail:") => Item::Fail,
            None if text == ":blackhole:" || text == "/dev/null" => Item::Discard,
            None if text.starts_with([':', '/']) => Item::Other(text),
            None => Item::Name(text.trim_start_matches('\\')),
        }
    }
}

impl Line {
    /// Splits the value at commas, and in Postfix's syntax at white space, except within quotes.
    fn items(&self) -> impl Iterator<Item = Item<'_>> {
        let mut is_quoted = false;
        let parts = self.value.split(move |c: char| {
            is_quoted ^= c == '"';
            !is_quoted && (c == ',' || (!self.is_exim && c.is_whitespace()))
        });
        parts.map(str::trim).filter(|part| !part.is_empty()).map(Item::parse)
    }

    /// The value, if it is a single name.
    pub(crate) fn only_name(&self) -> Option<&str> {
        let mut items = self.items();
        match (items.next(), items.next()) {
            (Some(Item::Name(name)), None) => Some(name),
            _ => None,
        }
    }

    pub(crate) fn has_autoresponder(&self) -> bool {
        self.items().any(|item| item == Item::Autoresponder)
    }

    /// Interprets a line of a table that the operator has named.
    ///
    /// `default` completes bare names, and `*` stands for `own`. A bare key with a dot may be a domain or a
    /// local part; `is_domain` decides if there is a default.
    ///
    /// # Errors
    /// Fails with a message if the key is not understood.
    pub fn rule(
        &self,
        file: &Place,
        default: Option<&Domain>,
        own: Option<&Domain>,
        is_domain: &mut dyn FnMut(&str) -> bool,
    ) -> Result<Rule, String> {
        let place = file.at(self.number);
        let mut names_domain =
            |name: &str| !name.contains('@') && name.contains('.') && (default.is_none() || is_domain(name));
        let key = self.key.as_str();
        let target = self.only_name();
        let forwarded = match key.strip_prefix('@') {
            Some(name) => target.and_then(|target| target.strip_prefix('@')).map(|target| (name, target)),
            None if self.is_exim && !key.contains('@') && key.contains('.') => {
                target.filter(|target| names_domain(target)).map(|target| (key, target))
            }
            None => None,
        };
        if let Some((name, target)) = forwarded {
            let forwarder = DomainForwarder { place, name: domain(name)?, target: domain(target)? };
            return Ok(Rule::DomainForwarder(forwarder));
        }
        let source = match (key.strip_prefix('@'), default.or(own)) {
            (Some(name), _) => Source::CatchAll(domain(name)?),
            _ if key == "*" && self.items().any(|item| item == Item::Fail) => return Ok(Rule::NoCatchAll),
            (None, Some(own)) if key == "*" => Source::CatchAll(own.clone()),
            (None, None) if key == "*" => return Err("'*' has no domain; give one with --domain".to_owned()),
            _ if key.starts_with(['/', '!']) => return Err("patterns are not supported".to_owned()),
            _ if !self.is_exim && names_domain(key) => return domain(key).map(Rule::Domain),
            _ => Source::Address(address(key, default)?),
        };
        let mut forwarder = self.forwarder(place, source, &|name| address(name, default));
        if self.has_autoresponder() {
            let advice = "the autoresponder is not kept; `estafette old-server inventory --cpanel` reads it";
            forwarder.problems.push(advice.to_owned());
        }
        Ok(Rule::Forwarder(forwarder))
    }

    /// Interprets the value, except for an autoresponder. `complete` makes an address of a bare name.
    pub(crate) fn forwarder(
        &self,
        place: Place,
        source: Source,
        complete: &dyn Fn(&str) -> Result<Address, String>,
    ) -> Forwarder {
        let is_cpanel = self.is_exim && self.key.contains('@');
        let local_copy = if is_cpanel { LocalCopy::IfMailbox } else { LocalCopy::No };
        let mut forwarder = Forwarder {
            place,
            source,
            destinations: Vec::new(),
            local_copy,
            rejects: false,
            problems: Vec::new(),
        };
        // Exim ignores all other destinations then.
        if self.items().any(|item| item == Item::Fail) {
            forwarder.rejects = true;
            return forwarder;
        }
        let own = forwarder.address().cloned();
        let mut seen = HashSet::new();
        let mut items = self.items();
        for item in items.by_ref().take(DESTINATIONS_MAX) {
            let found = match item {
                Item::Name(name) => match (name.strip_prefix('@'), &own) {
                    (Some(name), Some(own)) => domain(name).map(|domain| Address { domain, ..own.clone() }),
                    _ if name.contains('@') => address(name, None),
                    _ => complete(name),
                },
                Item::Fail | Item::Autoresponder => continue,
                Item::Discard => Err("discarding mail is not kept".to_owned()),
                Item::Command(command) => Err(format!("the pipe to '{}' is not kept", quoted(command))),
                Item::Other(text) => Err(format!("the destination '{}' is not kept", quoted(text))),
            };
            match found {
                Ok(to) if own.as_ref().is_some_and(|own| folded(own) == folded(&to)) => {
                    if !is_cpanel {
                        forwarder.local_copy = LocalCopy::Required;
                    }
                }
                Ok(to) if seen.insert(folded(&to)) => forwarder.destinations.push(to),
                Ok(_) => {}
                Err(problem) => forwarder.problems.push(problem),
            }
        }
        if items.next().is_some() {
            forwarder.problems.push(format!("only the first {DESTINATIONS_MAX} destinations are read"));
        }
        if self.items().next().is_none() {
            forwarder.problems.push("the line has no destination".to_owned());
        }
        forwarder
    }
}
