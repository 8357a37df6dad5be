//! Compiles the syntax tree into executable steps. Checks command names and arguments, and that
//! every extension in use was declared with `require`.

mod arguments;
mod test;

use crate::EXTENSIONS;
use crate::error::{Error, Fault, Position};
use crate::grammar::{Call, Value};
use crate::script::{FlagChange, Modifier, Step, Test, Text, Vacation};
use arguments::Arguments;
use std::collections::BTreeSet;

/// The comparators that are available without `require` (RFC 5228 §2.7.3).
const COMPARATORS: [&str; 2] = ["comparator-i;octet", "comparator-i;ascii-casemap"];
const DAY_MS: u64 = 24 * 3600 * 1000;
/// The maximum length of one `${hex:…}` or `${unicode:…}` sequence.
const CHARACTERS_MAX_BYTES: usize = 1000;
/// The longest vacation interval. Larger values are reduced to this one (RFC 5230 §4.1).
const INTERVAL_MAX_MS: u64 = 366 * DAY_MS;

/// Compiles the top-level commands of a script.
pub(crate) fn script(commands: &[Call]) -> Result<Vec<Step>, Error> {
    let mut compiler = Compiler { required: BTreeSet::new() };
    let requires = commands.iter().take_while(|command| command.name == "require").count();
    let (requires, rest) = commands.split_at_checked(requires).unwrap_or((commands, &[]));
    for command in requires {
        compiler.require(command)?;
    }
    compiler.block(rest)
}

pub(crate) struct Compiler {
    required: BTreeSet<&'static str>,
}

impl Compiler {
    fn require(&mut self, command: &Call) -> Result<(), Error> {
        let mut arguments = Arguments::new(command);
        let names = arguments.texts("the names of extensions")?;
        arguments.end()?;
        for name in names {
            let known = EXTENSIONS.iter().chain(&COMPARATORS).find(|known| **known == name);
            self.required.insert(known.ok_or_else(|| Fault::Extension(name).at(command.position))?);
        }
        // RFC 6131 §2.
        if self.required.contains("vacation-seconds") {
            self.required.insert("vacation");
        }
        Ok(())
    }

    /// Fails unless the script has declared `extension` with `require`.
    fn need(&self, extension: &'static str, position: Position) -> Result<(), Error> {
        match self.required.contains(extension) {
            true => Ok(()),
            false => Err(Fault::NotRequired(extension).at(position)),
        }
    }

    /// Compiles a string, applying the `encoded-character` and `variables` extensions if declared.
    fn text(&self, text: String) -> Text {
        let text = if self.required.contains("encoded-character") { decode_characters(&text) } else { text };
        let has_variables = self.required.contains("variables") && text.contains("${");
        Text { text, has_variables }
    }

    fn texts(&self, texts: Vec<String>) -> Vec<Text> {
        texts.into_iter().map(|text| self.text(text)).collect()
    }

    fn block(&self, commands: &[Call]) -> Result<Vec<Step>, Error> {
        let mut steps = Vec::with_capacity(commands.len());
        let mut is_open = false;
        for command in commands {
            let is_branch = matches!(command.name.as_str(), "if" | "elsif" | "else");
            if !is_branch {
                steps.push(self.command(command)?);
                is_open = false;
                continue;
            }
            let branch = self.branch(command)?;
            match steps.last_mut() {
                Some(Step::If(branches)) if is_open && command.name != "if" => branches.push(branch),
                _ if command.name == "if" => steps.push(Step::If(vec![branch])),
                _ => return Err(Fault::NoIf(command.name.clone()).at(command.position)),
            }
            is_open = command.name != "else";
        }
        Ok(steps)
    }

    fn branch(&self, command: &Call) -> Result<(Test, Vec<Step>), Error> {
        let missing = |what| Fault::Missing { of: command.name.clone(), what }.at(command.position);
        let test = match (command.name.as_str(), command.tests.as_slice()) {
            ("else", []) => Test::Always(true),
            ("if" | "elsif", [test]) => self.test(test)?,
            ("else", _) => return Err(arguments::unexpected(command, "a test")),
            _ => return Err(missing("one test")),
        };
        if let Some(value) = command.arguments.first() {
            return Err(arguments::unexpected(command, &arguments::shown(value)));
        }
        let block = command.block.as_ref().ok_or_else(|| missing("a block"))?;
        Ok((test, self.block(block)?))
    }

    fn command(&self, command: &Call) -> Result<Step, Error> {
        if command.block.is_some() {
            return Err(arguments::unexpected(command, "a block"));
        }
        if !command.tests.is_empty() {
            return Err(arguments::unexpected(command, "a test"));
        }
        let position = command.position;
        let mut arguments = Arguments::new(command);
        let step = match command.name.as_str() {
            "stop" => Step::Stop,
            "discard" => Step::Discard,
            "keep" => Step::Keep { flags: self.only_flags(&mut arguments)? },
            "fileinto" => self.file_into(&mut arguments)?,
            "redirect" => self.redirect(&mut arguments)?,
            "setflag" => self.flags(FlagChange::Set, &mut arguments)?,
            "addflag" => self.flags(FlagChange::Add, &mut arguments)?,
            "removeflag" => self.flags(FlagChange::Remove, &mut arguments)?,
            "set" => self.set(&mut arguments)?,
            "vacation" => Step::Vacation(Box::new(self.vacation(&mut arguments)?)),
            "require" => return Err(Fault::LateRequire.at(position)),
            name => return Err(Fault::Unknown { what: "command", name: name.to_owned() }.at(position)),
        };
        arguments.end()?;
        Ok(step)
    }

    /// `:flags` (RFC 5232 §5).
    fn flag_list(&self, arguments: &mut Arguments<'_>) -> Result<Vec<Text>, Error> {
        self.need("imap4flags", arguments.position())?;
        Ok(self.texts(arguments.texts("a list of flags")?))
    }

    fn only_flags(&self, arguments: &mut Arguments<'_>) -> Result<Option<Vec<Text>>, Error> {
        let mut flags = None;
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "flags" => flags = Some(self.flag_list(arguments)?),
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        Ok(flags)
    }

    fn file_into(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("fileinto", arguments.position())?;
        let (mut copy, mut flags) = (false, None);
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "copy" => copy = self.need("copy", arguments.position()).map(|()| true)?,
                // Missing mailboxes are always created, so `:create` (RFC 5490 §3.2) has no effect.
                "create" => self.need("mailbox", arguments.position())?,
                "flags" => flags = Some(self.flag_list(arguments)?),
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        Ok(Step::FileInto { mailbox: self.text(arguments.text("a mailbox")?), copy, flags })
    }

    fn redirect(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        let mut copy = false;
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "copy" => copy = self.need("copy", arguments.position()).map(|()| true)?,
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        let address = self.text(arguments.text("an address")?);
        if !address.has_variables && crate::address::mailbox(&address.text).is_none() {
            return Err(Fault::Value { value: address.text, what: "address" }.at(arguments.position()));
        }
        Ok(Step::Redirect { address, copy })
    }

    /// Compiles `setflag`, `addflag` or `removeflag`: an optional variable name and a flag list.
    fn flags(&self, change: FlagChange, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("imap4flags", arguments.position())?;
        let first = arguments.texts("a list of flags")?;
        let Some(flags) = arguments.more_texts() else {
            return Ok(Step::Flags { change, variable: None, flags: self.texts(first) });
        };
        self.need("variables", arguments.position())?;
        let Ok([variable]) = <[String; 1]>::try_from(first) else {
            return Err(arguments.missing("the name of one variable"));
        };
        Ok(Step::Flags {
            change,
            variable: Some(variable_name(&variable, arguments)?),
            flags: self.texts(flags),
        })
    }

    fn set(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("variables", arguments.position())?;
        let mut modifiers = Vec::new();
        while let Some(tag) = arguments.tag() {
            modifiers.push(match tag.as_str() {
                "lower" => Modifier::Lower,
                "upper" => Modifier::Upper,
                "lowerfirst" => Modifier::LowerFirst,
                "upperfirst" => Modifier::UpperFirst,
                "quotewildcard" => Modifier::QuoteWildcard,
                "length" => Modifier::Length,
                _ => return Err(arguments.unknown(&tag)),
            });
        }
        modifiers.sort_unstable();
        let name = arguments.text("the name of a variable")?;
        let name = variable_name(&name, arguments)?;
        Ok(Step::Set { name, modifiers, value: self.text(arguments.text("a value")?) })
    }

    fn vacation(&self, arguments: &mut Arguments<'_>) -> Result<Vacation, Error> {
        self.need("vacation", arguments.position())?;
        let (mut interval_ms, mut subject, mut from, mut handle) = (None, None, None, None);
        let (mut addresses, mut is_mime) = (Vec::new(), false);
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                // The minimum of `:days` is 1 (RFC 5230 §4.1).
                "days" => {
                    interval_ms = Some(arguments.number("a number of days")?.max(1).saturating_mul(DAY_MS))
                }
                "seconds" => {
                    self.need("vacation-seconds", arguments.position())?;
                    interval_ms = Some(arguments.number("a number of seconds")?.saturating_mul(1000));
                }
                "subject" => subject = Some(self.text(arguments.text("a subject")?)),
                "from" => from = Some(self.text(arguments.text("an address")?)),
                "addresses" => addresses = self.texts(arguments.texts("a list of addresses")?),
                "mime" => is_mime = true,
                "handle" => handle = Some(self.text(arguments.text("a handle")?)),
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        let reason = self.text(arguments.text("a reason string")?);
        let interval_ms = interval_ms.map(|pause| pause.min(INTERVAL_MAX_MS));
        Ok(Vacation { interval_ms, subject, from, addresses, is_mime, handle, reason })
    }
}

/// Validates the name of an assignable variable (RFC 5229 §3) and returns it in lower case.
pub(crate) fn variable_name(name: &str, arguments: &Arguments<'_>) -> Result<String, Error> {
    let mut letters = name.chars();
    let is_good = letters.next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_')
        && letters.all(|c| c.is_ascii_alphanumeric() || c == '_');
    match is_good {
        true => Ok(name.to_ascii_lowercase()),
        false => Err(Fault::Value { value: name.to_owned(), what: "variable name" }.at(arguments.position())),
    }
}

/// Decodes `${hex: 40 41}` and `${unicode: 40}` (RFC 5228 §2.4.2.4). Invalid sequences are left
/// unchanged.
fn decode_characters(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find("${") {
        let (before, here) = rest.split_at_checked(at).unwrap_or((rest, ""));
        out.push_str(before);
        let near = here.get(..here.floor_char_boundary(CHARACTERS_MAX_BYTES)).unwrap_or(here);
        match near.find('}').and_then(|end| Some((characters(here.get(2..end)?)?, here.get(end + 1..)?))) {
            Some((decoded, after)) => {
                out.push_str(&decoded);
                rest = after;
            }
            None => {
                out.push_str("${");
                rest = here.get(2..).unwrap_or_default();
            }
        }
    }
    out.push_str(rest);
    out
}

fn characters(inner: &str) -> Option<String> {
    let (kind, numbers) = inner.split_once(':')?;
    let mut numbers = numbers.split_ascii_whitespace().peekable();
    numbers.peek()?;
    match kind.to_ascii_lowercase().as_str() {
        "hex" => {
            let bytes: Option<Vec<u8>> = numbers.map(|number| u8::from_str_radix(number, 16).ok()).collect();
            String::from_utf8(bytes?).ok()
        }
        "unicode" => {
            numbers.map(|number| u32::from_str_radix(number, 16).ok().and_then(char::from_u32)).collect()
        }
        _ => None,
    }
}

/// Describes an argument for an error message.
impl std::fmt::Display for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Value::Texts(_) => f.write_str("a string here"),
            Value::Number(number) => write!(f, "the number {number}"),
            Value::Tag(tag) => write!(f, "':{tag}'"),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Error, Fault, Script};

    fn fault(script: &str) -> Fault {
        let error: Error = script.parse::<Script>().unwrap_err();
        error.fault
    }

    #[test]
    fn extensions_must_be_required() {
        for (script, extension) in [
            ("fileinto \"a\";", "fileinto"),
            ("require \"fileinto\"; fileinto :copy \"a\";", "copy"),
            ("require \"fileinto\"; fileinto :create \"a\";", "mailbox"),
            ("keep :flags \"a\";", "imap4flags"),
            ("set \"a\" \"b\";", "variables"),
            ("vacation \"a\";", "vacation"),
            ("require \"vacation\"; vacation :seconds 1 \"a\";", "vacation-seconds"),
            ("if envelope \"from\" \"a\" { stop; }", "envelope"),
            ("if body \"a\" { stop; }", "body"),
            ("if header :count \"gt\" \"a\" \"1\" { stop; }", "relational"),
            ("if address :user \"to\" \"a\" { stop; }", "subaddress"),
            ("if currentdate \"year\" \"a\" { stop; }", "date"),
        ] {
            assert_eq!(fault(script), Fault::NotRequired(extension), "{script}");
        }
        assert_eq!(fault("require [\"copy\", \"enotify\"];"), Fault::Extension("enotify".to_owned()));
        assert_eq!(fault("keep; require \"copy\";"), Fault::LateRequire);
        "require \"comparator-i;octet\"; keep;".parse::<Script>().unwrap();
    }

    #[test]
    fn error_messages() {
        for (script, words) in [
            ("\nkeap;", "line 2: unknown command 'keap'"),
            ("if heder \"a\" \"b\" { keep; }", "line 1: unknown test 'heder'"),
            ("keep;\nelse { keep; }", "line 2: 'else' has no 'if' before it"),
            ("if true { } else { } else { }", "line 1: 'else' has no 'if' before it"),
            ("if { }", "line 1: 'if' needs one test"),
            ("if true keep;", "line 1: 'true' does not take a test"),
            ("redirect \"nobody\";", "line 1: 'nobody' is not a valid address"),
            ("redirect \"a@\";", "line 1: 'a@' is not a valid address"),
            (
                "redirect \"a@x.example, b@x.example\";",
                "line 1: 'a@x.example, b@x.example' is not a valid address",
            ),
            (
                "require \"date\"; if currentdate :zone \"+-100\" \"hour\" \"1\" {}",
                "line 1: '+-100' is not a valid time zone such as \"+0100\"",
            ),
            ("redirect;", "line 1: 'redirect' needs an address"),
            ("discard 3;", "line 1: 'discard' does not take the number 3"),
            ("keep :fast;", "line 1: 'keep' does not take ':fast'"),
            ("require \"variables\"; set \"1a\" \"b\";", "line 1: '1a' is not a valid variable name"),
            ("fileinto \"a\";", "line 1: missing require \"fileinto\";"),
        ] {
            assert_eq!(script.parse::<Script>().unwrap_err().to_string(), words, "{script}");
        }
    }

    #[test]
    fn encoded_characters_are_decoded() {
        for (text, decoded) in [
            ("$${hex:40}", "$@"),
            ("${hex: 41  42}${unicode: e9}x", "ABéx"),
            ("${hex:ff}", "${hex:ff}"),
            ("${hex:}${hex 40}${unicode:d800}", "${hex:}${hex 40}${unicode:d800}"),
            ("${hex:40", "${hex:40"),
        ] {
            assert_eq!(super::decode_characters(text), decoded, "{text}");
        }
    }
}
