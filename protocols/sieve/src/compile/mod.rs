//! Compiles the syntax tree into executable steps. Checks command names and arguments, and that
//! every extension in use was declared with `require`.

mod actions;
mod arguments;
mod control;
mod tags;
mod test;

use crate::EXTENSIONS;
use crate::error::{Error, Fault, Position};
use crate::grammar::{Call, Value};
use crate::script::{FlagChange, FromKeyword, Keyword, Modifier, Script, Step, Test, Text, Vacation};
use arguments::Arguments;
use std::collections::BTreeSet;

/// The names that `require` accepts beyond [`EXTENSIONS`]: the comparators that are always available
/// (RFC 5228 §2.7.3), and the draft that preceded `enotify`, which old scripts still use.
const UNANNOUNCED: [&str; 3] = ["comparator-i;octet", "comparator-i;ascii-casemap", "notify"];
/// The extensions that include another one (RFC 6131 §2, RFC 5235 §3.2).
const IMPLIED: [(&str, &str); 2] = [("vacation-seconds", "vacation"), ("spamtestplus", "spamtest")];
const DAY_MS: u64 = 24 * 3600 * 1000;
/// The maximum length of one `${hex:…}` or `${unicode:…}` sequence.
const CHARACTERS_MAX_BYTES: usize = 1000;
/// The longest vacation interval. Larger values are reduced to this one (RFC 5230 §4.1).
const INTERVAL_MAX_MS: u64 = 366 * DAY_MS;

/// Compiles the top-level commands of a script.
pub(crate) fn script(commands: &[Call]) -> Result<Script, Error> {
    let mut compiler = Compiler { regex_work: crate::WORK_MAX, ..Compiler::default() };
    let requires = commands.iter().take_while(|command| command.name == "require").count();
    let (requires, rest) = commands.split_at_checked(requires).unwrap_or((commands, &[]));
    for command in requires {
        compiler.require(command)?;
    }
    let steps = compiler.block(rest)?;
    Ok(Script {
        steps,
        has_variables: compiler.has("variables"),
        globals: compiler.globals,
        is_rule_list: false,
    })
}

#[derive(Default)]
pub(crate) struct Compiler {
    required: BTreeSet<&'static str>,
    /// The variables that were declared with `global` so far.
    globals: BTreeSet<String>,
    /// The variables that were named so far, which `global` can no longer declare.
    named: BTreeSet<String>,
    /// The names of the enclosing loops, outermost first.
    loops: Vec<Option<String>>,
    /// The remaining budget for compiling regular expressions, in steps.
    regex_work: usize,
}

/// Returns the supported extension of this name.
fn extension(name: &str) -> Option<&'static str> {
    EXTENSIONS.iter().chain(&UNANNOUNCED).copied().find(|known| *known == name)
}

impl Compiler {
    fn require(&mut self, command: &Call) -> Result<(), Error> {
        let mut arguments = Arguments::new(command);
        let names = arguments.texts("the names of extensions")?;
        arguments.end()?;
        for name in names {
            self.enable(extension(&name).ok_or_else(|| Fault::Extension(name).at(command.position))?);
        }
        Ok(())
    }

    fn enable(&mut self, extension: &'static str) {
        self.required.insert(extension);
        self.required.extend(IMPLIED.iter().filter(|(by, _)| *by == extension).map(|(_, implied)| *implied));
    }

    fn has(&self, extension: &str) -> bool {
        self.required.contains(extension)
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

    /// Compiles a string that must satisfy `is_valid`. One with variables is checked at run time.
    fn checked(
        &self,
        arguments: &Arguments<'_>,
        text: String,
        what: &'static str,
        is_valid: impl Fn(&str) -> bool,
    ) -> Result<Text, Error> {
        let text = self.text(text);
        if text.has_variables || is_valid(&text.text) {
            Ok(text)
        } else {
            Err(arguments.invalid(&text.text, what))
        }
    }

    fn keyword<T: FromKeyword>(&self, arguments: &Arguments<'_>, text: String) -> Result<Keyword<T>, Error> {
        let text = self.text(text);
        if text.has_variables {
            return Ok(Keyword::Variable(text));
        }
        T::parse(&text.text).map(Keyword::Known).ok_or_else(|| arguments.invalid(&text.text, T::WHAT))
    }

    fn block(&mut self, commands: &[Call]) -> Result<Vec<Step>, Error> {
        let mut steps = Vec::with_capacity(commands.len());
        let mut is_open = false;
        for command in commands {
            match (command.name.as_str(), steps.last_mut()) {
                ("if", _) => steps.push(Step::If(vec![self.branch(command)?])),
                ("elsif" | "else", Some(Step::If(branches))) if is_open => {
                    if !branches.iter().any(|(test, _)| self.is_decided(test, true)) {
                        branches.push(self.branch(command)?);
                    }
                }
                ("elsif" | "else", _) => return Err(Fault::NoIf(command.name.clone()).at(command.position)),
                ("foreverypart", _) => steps.push(self.for_every_part(command)?),
                _ => steps.extend(self.command(command)?),
            }
            is_open = matches!(command.name.as_str(), "if" | "elsif");
        }
        Ok(steps)
    }

    /// Returns whether `test` always has this result, in a script that uses `ihave`. Code that is then
    /// unreachable may use unknown extensions, and is not compiled (RFC 5463 §4).
    fn is_decided(&self, test: &Test, result: bool) -> bool {
        self.has("ihave") && *test == Test::Always(result)
    }

    fn branch(&mut self, command: &Call) -> Result<(Test, Vec<Step>), Error> {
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
        let steps = if self.is_decided(&test, false) { Vec::new() } else { self.block(block)? };
        Ok((test, steps))
    }

    /// Compiles a command without a block. A declaration yields no step.
    fn command(&mut self, command: &Call) -> Result<Option<Step>, Error> {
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
            "reject" => self.reject("reject", &mut arguments)?,
            "ereject" => self.reject("ereject", &mut arguments)?,
            "notify" if self.has("notify") && !self.has("enotify") => self.legacy_notify(&mut arguments)?,
            "notify" => self.notify(&mut arguments)?,
            "addheader" => self.add_header(&mut arguments)?,
            "deleteheader" => self.delete_header(&mut arguments)?,
            "include" => self.include(&mut arguments)?,
            "return" => self.need("include", position).map(|()| Step::Return)?,
            "global" => return self.global(&mut arguments).and_then(|()| arguments.end()).map(|()| None),
            "break" => self.break_loop(&mut arguments)?,
            "extracttext" => self.extract_text(&mut arguments)?,
            "error" => {
                self.need("ihave", position)?;
                Step::Error(self.text(arguments.text("a message")?))
            }
            "require" => return Err(Fault::LateRequire.at(position)),
            name => return Err(Fault::Unknown { what: "command", name: name.to_owned() }.at(position)),
        };
        arguments.end()?;
        Ok(Some(step))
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
        let mut copy = false;
        let mut flags = None;
        let mut special_use = None;
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "copy" => copy = self.need("copy", arguments.position()).map(|()| true)?,
                // Missing mailboxes are always created, so `:create` (RFC 5490 §3.2) has no effect.
                "create" => self.need("mailbox", arguments.position())?,
                "specialuse" => {
                    self.need("special-use", arguments.position())?;
                    let attribute = arguments.text("a special-use attribute")?;
                    special_use = Some(self.attribute(arguments, attribute)?);
                }
                "flags" => flags = Some(self.flag_list(arguments)?),
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        Ok(Step::FileInto { mailbox: self.text(arguments.text("a mailbox")?), special_use, copy, flags })
    }

    /// Compiles a special-use attribute such as `\Junk` (RFC 6154 §6).
    fn attribute(&self, arguments: &Arguments<'_>, text: String) -> Result<Text, Error> {
        self.checked(arguments, text, "special-use attribute", |text| {
            text.strip_prefix('\\').is_some_and(|name| !name.is_empty() && crate::run::is_keyword(name))
        })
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
    fn flags(&mut self, change: FlagChange, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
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
            variable: Some(self.variable_name(&variable, arguments)?),
            flags: self.texts(flags),
        })
    }

    fn set(&mut self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("variables", arguments.position())?;
        let mut modifiers = Vec::new();
        while let Some(tag) = arguments.tag() {
            modifiers.push(self.modifier(&tag, arguments)?);
        }
        modifiers.sort_unstable();
        // Each repetition of a quoting modifier could double the value.
        modifiers.dedup();
        let name = arguments.text("the name of a variable")?;
        let name = self.variable_name(&name, arguments)?;
        Ok(Step::Set { name, modifiers, value: self.text(arguments.text("a value")?) })
    }

    fn modifier(&self, tag: &str, arguments: &Arguments<'_>) -> Result<Modifier, Error> {
        match tag {
            "lower" => Ok(Modifier::Lower),
            "upper" => Ok(Modifier::Upper),
            "lowerfirst" => Ok(Modifier::LowerFirst),
            "upperfirst" => Ok(Modifier::UpperFirst),
            "quotewildcard" => Ok(Modifier::QuoteWildcard),
            "quoteregex" => self.need("regex", arguments.position()).map(|()| Modifier::QuoteRegex),
            "encodeurl" => self.need("enotify", arguments.position()).map(|()| Modifier::EncodeUrl),
            "length" => Ok(Modifier::Length),
            _ => Err(arguments.unknown(tag)),
        }
    }

    /// Validates the name of an assignable variable (RFC 5229 §3, RFC 6609 §3.4.2) and returns it in
    /// lower case.
    fn variable_name(&mut self, given: &str, arguments: &Arguments<'_>) -> Result<String, Error> {
        let name = given.to_ascii_lowercase();
        if !is_identifier(name.strip_prefix("global.").filter(|_| self.has("include")).unwrap_or(&name)) {
            return Err(arguments.invalid(given, "variable name"));
        }
        self.named.insert(name.clone());
        Ok(name)
    }

    fn vacation(&self, arguments: &mut Arguments<'_>) -> Result<Vacation, Error> {
        self.need("vacation", arguments.position())?;
        let mut interval_ms = None;
        let mut subject = None;
        let mut from = None;
        let mut handle = None;
        let mut addresses = Vec::new();
        let mut is_mime = false;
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

fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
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
        assert_eq!(fault("require [\"copy\", \"convert\"];"), Fault::Extension("convert".to_owned()));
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
