//! Checks the files of a translation against the English ones (decision 180).
//!
//! Invariants:
//! - The parser of Fluent sees only entries of a bounded size and depth.
//! - Expressions nest only through patterns, whose placeables Fluent counts and limits across references.

use fluent_syntax::ast::{self, Expression, InlineExpression, Pattern, PatternElement};
use std::collections::{BTreeMap, BTreeSet};

/// The largest message, in bytes.
const ENTRY_MAX_BYTES: usize = 16 * 1024;
/// The most opening braces and parentheses in a message, which bounds its nesting.
const BRACKETS_MAX: usize = 100;
/// The longest line of a text of mail, in bytes. With its values it must stay below 998 (RFC 5322 §2.1.1).
const MAIL_LINE_MAX_BYTES: usize = 600;
/// The most characters of a number in a message.
const NUMBER_MAX_CHARS: usize = 9;
/// The variables without which a mail is of no use.
const REQUIRED_VARIABLES: [&str; 2] = ["link", "url"];

/// A mistake in a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fault {
    /// The number of the line, from 1.
    pub line: usize,
    /// What is wrong.
    pub problem: String,
}

/// What formats the messages of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// The server, which has no Fluent functions.
    Mail,
    /// The web pages, which have `NUMBER` and `DATETIME`.
    Pages,
}

/// The lines of a Fluent file from the start of one message or term to the start of the next.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    /// Its name, with the hyphen of a term; `None` for the lines before the first one.
    pub id: Option<&'a str>,
    /// The number of its first line, from 1.
    pub line: usize,
    /// The lines.
    pub text: &'a str,
}

fn id_of(line: &str) -> Option<&str> {
    let id = line.split_once('=')?.0.trim_end_matches(' ');
    let name = id.strip_prefix('-').unwrap_or(id);
    let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    is_name.then_some(id)
}

/// Splits a Fluent file into its entries, without parsing them.
pub fn entries(mut source: &str) -> impl Iterator<Item = Entry<'_>> {
    let mut next_line = 1;
    std::iter::from_fn(move || {
        let mut lines = source.split_inclusive('\n');
        let first = lines.next()?;
        let rest: usize = lines.take_while(|line| id_of(line).is_none()).map(str::len).sum();
        let (text, after) = source.split_at_checked(first.len() + rest)?;
        let entry = Entry { id: id_of(first), line: next_line, text };
        next_line += text.lines().count();
        source = after;
        Some(entry)
    })
}

/// The names and values that a message or a term uses.
#[derive(Default)]
struct Uses<'a> {
    variables: BTreeSet<&'a str>,
    /// Messages, and terms with their hyphen.
    references: BTreeSet<String>,
    functions: BTreeSet<&'a str>,
    has_bad_literal: bool,
    /// Whether an expression is directly inside another one, other than as a plain argument.
    is_nested: bool,
}

impl<'a> Uses<'a> {
    fn pattern(&mut self, pattern: &Pattern<&'a str>) {
        for element in &pattern.elements {
            if let PatternElement::Placeable { expression } = element {
                self.expression(expression);
            }
        }
    }

    fn expression(&mut self, expression: &Expression<&'a str>) {
        match expression {
            Expression::Inline(inline) => self.inline(inline),
            Expression::Select { selector, variants } => {
                self.inline(selector);
                variants.iter().for_each(|variant| self.pattern(&variant.value));
            }
        }
    }

    fn inline(&mut self, inline: &InlineExpression<&'a str>) {
        match inline {
            InlineExpression::StringLiteral { value } => {
                self.has_bad_literal |=
                    fluent_syntax::unicode::unescape_unicode_to_string(value).contains(is_control);
            }
            InlineExpression::NumberLiteral { value } => {
                self.has_bad_literal |= value.len() > NUMBER_MAX_CHARS
            }
            InlineExpression::VariableReference { id } => _ = self.variables.insert(id.name),
            InlineExpression::MessageReference { id, .. } => _ = self.references.insert(id.name.to_owned()),
            InlineExpression::TermReference { id, arguments, .. } => {
                self.references.insert(format!("-{}", id.name));
                arguments.iter().for_each(|arguments| self.arguments(arguments));
            }
            InlineExpression::FunctionReference { id, arguments } => {
                self.functions.insert(id.name);
                self.arguments(arguments);
            }
            InlineExpression::Placeable { .. } => self.is_nested = true,
        }
    }

    fn arguments(&mut self, arguments: &ast::CallArguments<&'a str>) {
        let named = arguments.named.iter().map(|argument| &argument.value);
        for value in arguments.positional.iter().chain(named) {
            match value {
                InlineExpression::StringLiteral { .. }
                | InlineExpression::NumberLiteral { .. }
                | InlineExpression::VariableReference { .. } => self.inline(value),
                _ => self.is_nested = true,
            }
        }
    }
}

fn is_control(c: char) -> bool {
    c.is_control() && c != '\n' && c != '\t'
}

/// Returns what an entry uses, or its first fault of syntax.
fn parse<'a>(entry: &Entry<'a>) -> Result<Uses<'a>, Fault> {
    let lines = entry.text.lines().filter(|line| !line.starts_with('#'));
    let bytes: usize = lines.clone().map(str::len).sum();
    let brackets: usize = lines.map(|line| line.matches(['{', '(']).count()).sum();
    if bytes > ENTRY_MAX_BYTES || brackets > BRACKETS_MAX {
        let problem =
            format!("a message may have {ENTRY_MAX_BYTES} bytes and {BRACKETS_MAX} pairs of brackets");
        return Err(Fault { line: entry.line, problem });
    }
    let resource = fluent_syntax::parser::parse_runtime(entry.text).map_err(|(_, errors)| {
        let (offset, problem) =
            errors.first().map(|error| (error.pos.start, error.to_string())).unwrap_or_default();
        let before = entry.text.trim_end().bytes().take(offset).filter(|byte| *byte == b'\n').count();
        Fault { line: entry.line + before, problem: format!("invalid Fluent: {problem}") }
    })?;
    let mut uses = Uses::default();
    for parsed in &resource.body {
        let (value, attributes) = match parsed {
            ast::Entry::Message(message) => (message.value.as_ref(), &message.attributes),
            ast::Entry::Term(term) => (Some(&term.value), &term.attributes),
            _ => continue,
        };
        value.into_iter().chain(attributes.iter().map(|one| &one.value)).for_each(|one| uses.pattern(one));
    }
    Ok(uses)
}

/// The messages of a file, by their names.
type Messages<'a> = BTreeMap<&'a str, Uses<'a>>;

/// Returns the variables of a message, with those of the messages that it refers to.
fn variables_of<'a>(id: &str, files: &[&Messages<'a>]) -> BTreeSet<&'a str> {
    let mut variables = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut waiting = vec![id];
    // Fluent formats no more references than this in one message.
    while seen.len() < BRACKETS_MAX
        && let Some(id) = waiting.pop()
    {
        // A term has only the arguments of its call.
        if let Some(uses) = files.iter().find_map(|file| file.get(id))
            && !id.starts_with('-')
            && seen.insert(id)
        {
            variables.extend(&uses.variables);
            waiting.extend(uses.references.iter().map(String::as_str));
        }
    }
    variables
}

fn problem_of(id: &str, own: &Messages<'_>, english: &Messages<'_>, reader: Reader) -> Option<String> {
    let uses = own.get(id)?;
    if !id.starts_with('-') && !english.contains_key(id) {
        return Some("the template has no such message".to_owned());
    }
    let is_known = |name: &str| own.contains_key(name) || english.contains_key(name);
    if let Some(name) = uses.references.iter().find(|name| !is_known(name)) {
        return Some(format!("unknown message {name}; a variable begins with $"));
    }
    let functions: &[&str] = if reader == Reader::Pages { &["NUMBER", "DATETIME"] } else { &[] };
    if let Some(name) = uses.functions.iter().find(|name| !functions.contains(name)) {
        return Some(format!("unknown function {name}"));
    }
    if uses.is_nested {
        return Some("nested braces, or an argument that is neither a variable nor a literal".to_owned());
    }
    if uses.has_bad_literal {
        return Some(format!("a literal has a control character, or more than {NUMBER_MAX_CHARS} digits"));
    }
    let given = variables_of(id, &[english]);
    let used = variables_of(id, &[own, english]);
    if let Some(name) = used.difference(&given).next() {
        let names: Vec<_> = given.iter().map(|name| format!("${name}")).collect();
        let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        return Some(format!("unknown variable ${name}; this message has {known}"));
    }
    let lost =
        given.difference(&used).find(|name| reader == Reader::Mail && REQUIRED_VARIABLES.contains(name))?;
    Some(format!("the text must contain ${lost}"))
}

fn check_lines(source: &str, max_bytes: usize) -> Vec<Fault> {
    let fault = |(text, line): (&str, usize)| match text {
        _ if text.contains(is_control) => Some(Fault { line, problem: "a control character".to_owned() }),
        _ if text.len() > max_bytes => {
            Some(Fault { line, problem: format!("a line of over {max_bytes} bytes") })
        }
        _ => None,
    };
    source.lines().zip(1..).filter_map(fault).collect()
}

/// Returns the faults of a Fluent file, in the order of their lines. `template` has the English messages.
pub fn check_messages(source: &str, template: &str, reader: Reader) -> Vec<Fault> {
    let english: Messages<'_> =
        entries(template).filter_map(|entry| Some((entry.id?, parse(&entry).ok()?))).collect();
    let mut faults =
        check_lines(source, if reader == Reader::Mail { MAIL_LINE_MAX_BYTES } else { ENTRY_MAX_BYTES });
    let mut own = Messages::new();
    let mut lines = BTreeMap::new();
    for entry in entries(source) {
        match (parse(&entry), entry.id) {
            (Err(fault), _) => faults.push(fault),
            (Ok(_), None) => {}
            (Ok(uses), Some(id)) => {
                own.insert(id, uses);
                if let Some(first) = lines.insert(id, entry.line) {
                    faults.push(Fault {
                        line: entry.line,
                        problem: format!("{id}: already defined in line {first}"),
                    });
                }
            }
        }
    }
    for (id, line) in lines {
        let problem = problem_of(id, &own, &english, reader);
        faults.extend(problem.map(|problem| Fault { line, problem: format!("{id}: {problem}") }));
    }
    faults.sort();
    faults
}

/// Returns the marks, the name and the title of a heading of the help, such as `## rules Rules`.
fn heading(line: &str) -> Option<(&str, &str)> {
    let (level, rest) = line.split_once(' ')?;
    let (id, title) = rest.split_once(' ')?;
    (matches!(level, "#" | "##") && !title.trim().is_empty()).then_some((level, id))
}

/// Returns the names that stand between two marks in a line of the help.
fn marked(line: &str, open: char, close: char) -> impl Iterator<Item = &str> {
    let is_name =
        |name: &&str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    line.split(open).skip(1).filter_map(move |rest| Some(rest.split_once(close)?.0)).filter(is_name)
}

/// Returns the faults of a translation of the help. `template` is the English help, and `messages`
/// are the English messages of the pages, which the help quotes as labels.
pub fn check_help(source: &str, template: &str, messages: &str) -> Vec<Fault> {
    let headings: BTreeSet<_> = template.lines().filter_map(heading).collect();
    let labels: BTreeSet<_> = entries(messages).filter_map(|entry| entry.id).collect();
    let mut faults = check_lines(source, ENTRY_MAX_BYTES);
    let mut level = None;
    let mut previous = "";
    for (text, line) in source.lines().zip(1..) {
        let mut report = |problem: String| faults.push(Fault { line, problem });
        let touches_heading = previous.starts_with('#') || (text.starts_with('#') && !previous.is_empty());
        if touches_heading && !text.is_empty() {
            report("a heading needs an empty line before and after it".to_owned());
        }
        match heading(text) {
            Some(found) if !headings.contains(&found) => {
                report(format!("the template has no heading {text}"))
            }
            Some(("##", _)) if level.is_none() => report("the heading of the chapter is missing".to_owned()),
            None if text.starts_with('#') => report("a heading needs a name and a title".to_owned()),
            None if !text.is_empty() && level != Some("##") => report("a text outside a section".to_owned()),
            _ => {}
        }
        marked(text, '{', '}')
            .filter(|id| !labels.contains(id))
            .for_each(|id| report(format!("unknown label {id}")));
        let links = marked(text, '[', ']').filter(|id| !headings.contains(&("##", *id)));
        links.for_each(|id| report(format!("unknown section {id}")));
        level = heading(text).map(|(level, _)| level).or(level);
        previous = text;
    }
    faults.sort();
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_has_its_line() {
        let template = "a = { $n } { b }\nb = { $link }\nc = C\n";
        for (source, line, words) in [
            ("# Note\n\nc = {\n", 3, "invalid Fluent"),
            ("c = C\nstray\n", 2, "invalid Fluent"),
            ("c = C\nd = D\n", 2, "no such message"),
            ("c = { $n }\n", 1, "unknown variable $n"),
            ("c = { b }\n", 1, "unknown variable $link"),
            ("c = { n }\n", 1, "unknown message n"),
            ("c = { F() }\n", 1, "unknown function"),
            ("c = { \"\\u000D\" }\n", 1, "control character"),
            ("c = { { b } }\n", 1, "nested"),
            ("-x = X\nc = { -x(-x) }\n", 2, "nested"),
            ("c = C\nc = D\n", 2, "already defined in line 1"),
            ("b = B\n", 1, "must contain $link"),
        ] {
            let faults = check_messages(source, template, Reader::Mail);
            assert!(
                faults.len() == 1 && faults[0].line == line && faults[0].problem.contains(words),
                "{faults:?}"
            );
        }
        assert_eq!(check_messages("-x = X\na = { -x } { $link }\n", template, Reader::Mail), []);
    }

    #[test]
    fn the_help_keeps_the_names_of_the_template() {
        let template = "# a A\n\n## b B\n\nText.\n";
        assert_eq!(check_help("# a Un\n\n## b Deux\n\n{save} [b]\n", template, "save = Save\n"), []);
        let faults = check_help("Stray\n\n# a Un\n\n## c Trois\n\n{gone}\n", template, "");
        assert_eq!(faults.iter().map(|fault| fault.line).collect::<Vec<_>>(), [1, 5, 7]);
    }
}
