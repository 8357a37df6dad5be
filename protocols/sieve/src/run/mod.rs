//! Evaluates a compiled script against a message.
//!
//! - The implicit keep applies unless an action cancels it (RFC 5228 §2.10.2).
//! - A runtime error drops all actions and keeps the message (RFC 5228 §2.10.6).
//! - Work is limited, so that one user's script cannot delay the mail of other users.

mod account;
mod actions;
mod body;
mod control;
mod dates;
mod matching;
mod parts;
mod values;

use crate::header::Header;
use crate::mail::Mail;
use crate::outcome::{Action, AutoReply, Outcome, Problem, TrackedId};
use crate::script::{FlagChange, MatchType, Modifier, Script, Source, Step, Test, Text, Transform, Vacation};
use crate::{REDIRECTS_MAX, VARIABLE_MAX_BYTES, VARIABLES_MAX};
use estafette_mime::Structure;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;
use std::sync::Arc;

/// The work limit of one run, in steps. A step is about one byte compared or copied. The limit
/// corresponds to some tens of milliseconds.
pub const WORK_MAX: usize = 10_000_000;
/// The number of bytes that a linear, vectorized scan covers in one step.
const BYTES_PER_STEP: usize = 16;
/// The cost of executing a command or a test, or of making a string, in steps.
const STRING_STEPS: usize = 10;
/// The system flags that a script can set (RFC 5232 §2).
const SYSTEM_FLAGS: [&str; 5] = ["\\Answered", "\\Deleted", "\\Draft", "\\Flagged", "\\Seen"];
/// The maximum number of flags on one message.
const FLAGS_MAX: usize = 100;
/// The maximum number of mailboxes, other than `INBOX`, that one message can be filed into.
pub const MAILBOXES_MAX: usize = 20;
/// The characters that `:encodeurl` escapes: all but the unreserved ones (RFC 5435 §6).
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

impl Script {
    /// Evaluates the script against a message and returns the resulting actions.
    #[must_use]
    pub fn run(&self, mail: &Mail<'_>) -> Outcome {
        self.run_within(mail, &mut WORK_MAX.clone())
    }

    /// Evaluates the script within a work budget that the scripts of several recipients share. The
    /// run takes at most `work` steps, capped at [`WORK_MAX`], and subtracts the steps used from
    /// `work`.
    #[must_use]
    pub fn run_within(&self, mail: &Mail<'_>, work: &mut usize) -> Outcome {
        let given = WORK_MAX.min(*work);
        // The header is not parsed for each of the recipients that come after the end of the budget.
        if given < mail.header.len() {
            return Outcome::failed(Problem::TooMuchWork);
        }
        let mut run = Run {
            mail,
            header: Rc::new(Header::of(mail.header)),
            structure: None,
            part_headers: HashMap::new(),
            part: None,
            bodies: HashMap::new(),
            scope: Scope::of(self),
            callers: Vec::new(),
            included: vec![self],
            depth: 0,
            globals: HashMap::new(),
            flags: Vec::new(),
            work: given,
            keeps: true,
            actions: Vec::new(),
            headers: BTreeMap::new(),
            tracked: Vec::new(),
        };
        let ended = run.spend(mail.header.len()).and_then(|()| run.block(&self.steps));
        *work = work.saturating_sub(given.saturating_sub(run.work));
        ended.and_then(|_| run.finish()).unwrap_or_else(Outcome::failed)
    }
}

/// The state that is private to one execution of a script (RFC 6609 §3.4).
struct Scope<'a> {
    script: &'a Script,
    variables: HashMap<String, String>,
    /// The match variables of the last successful `:matches` or `:regex` (RFC 5229 §3.2). Index 0
    /// holds the whole match.
    captures: Vec<String>,
}

impl Scope<'_> {
    fn of(script: &Script) -> Scope<'_> {
        Scope { script, variables: HashMap::new(), captures: Vec::new() }
    }

    /// Returns the name of a variable among the global ones, or `None` if it is local.
    fn global_name<'n>(&self, name: &'n str) -> Option<&'n str> {
        name.strip_prefix("global.").or_else(|| self.script.globals.contains(name).then_some(name))
    }
}

struct Run<'a> {
    mail: &'a Mail<'a>,
    /// The header of the message, with the edits so far.
    header: Rc<Header>,
    /// The MIME structure, parsed on first use.
    structure: Option<Rc<Structure>>,
    /// The headers of the parts that were examined so far, by index in the structure.
    part_headers: HashMap<u32, Rc<Header>>,
    /// The index of the part that the innermost loop is at.
    part: Option<u32>,
    /// The results of the body transforms so far.
    bodies: HashMap<Transform<String>, Option<Rc<[String]>>>,
    scope: Scope<'a>,
    /// The scripts that wait for an included one to end.
    callers: Vec<&'a Script>,
    /// The scripts that have started, each once.
    included: Vec<&'a Script>,
    /// The number of blocks that are being executed.
    depth: usize,
    globals: HashMap<String, String>,
    flags: Vec<String>,
    /// The remaining work budget, in steps.
    work: usize,
    /// Whether the implicit keep still applies.
    keeps: bool,
    actions: Vec<Action>,
    /// See [`Outcome::headers`].
    headers: BTreeMap<usize, Arc<[u8]>>,
    tracked: Vec<TrackedId>,
}

impl Run<'_> {
    /// Adds the implicit keep, and checks that the actions are compatible (RFC 5429 §2.4).
    fn finish(mut self) -> Result<Outcome, Problem> {
        if self.keeps {
            self.keep(self.flags.clone());
        }
        let rejects = self.actions.iter().any(|action| matches!(action, Action::Reject(_)));
        if rejects && self.actions.iter().filter(|action| !matches!(action, Action::Notify(_))).count() > 1 {
            return Err(Problem::Conflict);
        }
        Ok(Outcome { actions: self.actions, headers: self.headers, tracked: self.tracked, problem: None })
    }

    /// Subtracts `steps` from the work budget, or fails if the budget is too small.
    fn spend(&mut self, steps: usize) -> Result<(), Problem> {
        self.work = self.work.checked_sub(steps).ok_or(Problem::TooMuchWork)?;
        Ok(())
    }

    /// Executes a command that does not affect the flow of control.
    fn execute(&mut self, step: &Step) -> Result<(), Problem> {
        match step {
            Step::Keep { flags } => {
                let flags = self.flags_of(flags.as_deref())?;
                self.keep(flags);
                self.keeps = false;
            }
            Step::FileInto { mailbox, special_use, copy, flags } => {
                let mailbox = self.destination(mailbox, special_use.as_ref())?;
                let flags = self.flags_of(flags.as_deref())?;
                self.file_into(mailbox, flags)?;
                self.keeps &= *copy;
            }
            Step::Redirect { address, copy } => {
                let address = self.expand(address)?;
                self.redirect(crate::address::mailbox(&address).unwrap_or(address))?;
                self.keeps &= *copy;
            }
            Step::Discard => self.keeps = false,
            Step::Flags { change, variable, flags } => {
                self.change_flags(*change, variable.as_deref(), flags)?
            }
            Step::Set { name, modifiers, value } => {
                let value = self.expand(value)?;
                self.set(name, modified(value, modifiers))?;
            }
            Step::Vacation(vacation) => self.auto_reply(vacation)?,
            Step::Reject { reason, is_extended } => self.reject(reason, *is_extended)?,
            Step::Notify(notify) => self.notify(notify)?,
            Step::AddHeader { name, value, is_last } => self.add_header(name, value, *is_last)?,
            Step::DeleteHeader { name, index, matcher, patterns } => {
                self.delete_header(name, *index, *matcher, patterns.as_deref())?
            }
            Step::ExtractText { name, modifiers, first } => {
                let text = self.extract_text(*first)?;
                self.set(name, modified(text, modifiers))?;
            }
            Step::Error(message) => return Err(Problem::Error(quoted(&self.expand(message)?))),
            Step::If(_)
            | Step::Stop
            | Step::Return
            | Step::Break(_)
            | Step::Include(_)
            | Step::ForEveryPart(_) => {}
        }
        Ok(())
    }

    /// Adds an action that stores or forwards the message as it is now (RFC 5293 §7).
    fn deliver(&mut self, action: Action) {
        if *self.header.block != *self.mail.header {
            self.headers.insert(self.actions.len(), Arc::clone(&self.header.block));
        }
        self.actions.push(action);
    }

    /// If a script stores a message twice in one mailbox, the last flags win (RFC 5232 §3).
    fn keep(&mut self, flags: Vec<String>) {
        match self.actions.iter_mut().find(|action| matches!(action, Action::Keep { .. })) {
            Some(earlier) => *earlier = Action::Keep { flags },
            None => self.deliver(Action::Keep { flags }),
        }
    }

    fn file_into(&mut self, mailbox: String, flags: Vec<String>) -> Result<(), Problem> {
        if mailbox.eq_ignore_ascii_case("INBOX") {
            self.keep(flags);
            return Ok(());
        }
        let is_there =
            |action: &Action| matches!(action, Action::FileInto { mailbox: there, .. } if *there == mailbox);
        if let Some(earlier) = self.actions.iter_mut().find(|action| is_there(action)) {
            *earlier = Action::FileInto { mailbox, flags };
            return Ok(());
        }
        if self.actions.iter().filter(|action| matches!(action, Action::FileInto { .. })).count()
            >= MAILBOXES_MAX
        {
            return Err(Problem::TooManyMailboxes);
        }
        self.deliver(Action::FileInto { mailbox, flags });
        Ok(())
    }

    fn redirect(&mut self, address: String) -> Result<(), Problem> {
        let is_redirect = |action: &&Action| matches!(action, Action::Redirect { .. });
        let is_there =
            |action: &Action| matches!(action, Action::Redirect { address: there } if *there == address);
        if self.actions.iter().any(is_there) {
            return Ok(());
        }
        if self.actions.iter().filter(is_redirect).count() >= REDIRECTS_MAX {
            return Err(Problem::TooManyRedirects);
        }
        self.deliver(Action::Redirect { address });
        Ok(())
    }

    /// Records the first `vacation` action and ignores later ones. RFC 5230 §4.7 makes a second one
    /// an error, but failing would also drop the script's other actions.
    fn auto_reply(&mut self, vacation: &Vacation) -> Result<(), Problem> {
        if self.actions.iter().any(|action| matches!(action, Action::AutoReply(_))) {
            return Ok(());
        }
        let subject = self.maybe(vacation.subject.as_ref())?;
        let from = self.maybe(vacation.from.as_ref())?;
        let text = self.expand(&vacation.reason)?;
        // The default handle is built from the arguments before variable expansion (RFC 5230 §4.2).
        let handle = match &vacation.handle {
            Some(handle) => self.expand(handle)?,
            None => {
                let written = [vacation.subject.as_ref(), vacation.from.as_ref(), Some(&vacation.reason)];
                let handle = written.map(|text| text.map_or("", |text| text.text.as_str())).join("\0");
                if vacation.is_mime { handle + "\0:mime" } else { handle }
            }
        };
        let addresses = self.expand_all(&vacation.addresses)?;
        let auto_reply = AutoReply {
            interval_ms: vacation.interval_ms,
            subject,
            from,
            addresses,
            is_mime: vacation.is_mime,
            handle,
            text,
        };
        self.actions.push(Action::AutoReply(Box::new(auto_reply)));
        Ok(())
    }

    fn maybe(&mut self, text: Option<&Text>) -> Result<Option<String>, Problem> {
        text.map(|text| self.expand(text)).transpose()
    }

    /// Returns the flags of a `:flags` argument, or the current flags if there is none.
    fn flags_of(&mut self, named: Option<&[Text]>) -> Result<Vec<String>, Problem> {
        match named {
            Some(named) => {
                let mut flags = Vec::new();
                add_flags(&mut flags, &self.expand_all(named)?);
                Ok(flags)
            }
            None => self.current_flags(),
        }
    }

    fn current_flags(&mut self) -> Result<Vec<String>, Problem> {
        self.spend(self.flags.iter().map(|flag| flag.len() + STRING_STEPS).sum())?;
        Ok(self.flags.clone())
    }

    /// Returns the valid flags in a variable, without duplicates.
    fn flags_in_variable(&mut self, name: &str) -> Result<Vec<String>, Problem> {
        let list = self.variable(name).cloned().unwrap_or_default();
        self.spend(list.len() + name.len())?;
        let mut flags = Vec::new();
        add_flags(&mut flags, &[list]);
        Ok(flags)
    }

    fn change_flags(
        &mut self,
        change: FlagChange,
        variable: Option<&str>,
        flags: &[Text],
    ) -> Result<(), Problem> {
        let given = self.expand_all(flags)?;
        let mut flags = match variable {
            Some(name) => self.flags_in_variable(name)?,
            None => self.current_flags()?,
        };
        match change {
            FlagChange::Set => {
                flags.clear();
                add_flags(&mut flags, &given);
            }
            FlagChange::Add => add_flags(&mut flags, &given),
            FlagChange::Remove => {
                let gone: Vec<String> = given.iter().flat_map(|list| flags_in(list)).collect();
                flags.retain(|flag| !gone.iter().any(|gone| gone.eq_ignore_ascii_case(flag)));
            }
        }
        match variable {
            Some(name) => self.set(name, flags.join(" ")),
            None => {
                self.flags = flags;
                Ok(())
            }
        }
    }

    fn variable(&self, name: &str) -> Option<&String> {
        match self.scope.global_name(name) {
            Some(name) => self.globals.get(name),
            None => self.scope.variables.get(name),
        }
    }

    fn set(&mut self, name: &str, mut value: String) -> Result<(), Problem> {
        self.spend(name.len())?;
        value.truncate(value.floor_char_boundary(VARIABLE_MAX_BYTES));
        let (variables, name) = match self.scope.global_name(name) {
            Some(name) => (&mut self.globals, name),
            None => (&mut self.scope.variables, name),
        };
        if variables.len() >= VARIABLES_MAX && !variables.contains_key(name) {
            return Err(Problem::TooManyVariables);
        }
        variables.insert(name.to_owned(), value);
        Ok(())
    }

    /// The size of the message with its edited header (RFC 5293 §7).
    fn size(&self) -> u64 {
        self.mail
            .size
            .saturating_add(self.header.block.len() as u64)
            .saturating_sub(self.mail.header.len() as u64)
    }

    fn holds(&mut self, test: &Test) -> Result<bool, Problem> {
        self.spend(STRING_STEPS)?;
        match test {
            Test::Always(holds) => Ok(*holds),
            Test::All(tests) => {
                for test in tests {
                    if !self.holds(test)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            Test::Any(tests) => {
                for test in tests {
                    if self.holds(test)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            Test::Not(test) => self.holds(test).map(|holds| !holds),
            Test::Exists { names, parts } => self.exists(names, *parts),
            Test::MailboxExists(names) => {
                self.all(names, |context, name| context.mailbox_exists(&context.stored_name(name.to_owned())))
            }
            Test::SpecialUseExists { mailbox, attributes } => {
                self.special_use_exists(mailbox.as_ref(), attributes)
            }
            Test::AnnotationExists { mailbox, names } => {
                let mailbox = self.maybe_mailbox(mailbox.as_ref())?;
                self.all(names, |context, name| Ok(context.annotation(mailbox.as_deref(), name)?.is_some()))
            }
            Test::ValidNotifyMethod(uris) => self.all(uris, |_, uri| Ok(crate::mailto::parse(uri).is_some())),
            Test::Duplicate(duplicate) => self.is_duplicate(duplicate),
            Test::Size { over: true, limit } => Ok(self.size() > *limit),
            Test::Size { over: false, limit } => Ok(self.size() < *limit),
            Test::Compare { source, matcher, keys } => {
                let is_counted = matches!(matcher.match_type, MatchType::Count(_));
                let Some(values) = self.values(source, is_counted)? else { return Ok(false) };
                let mut keys = self.expand_all(keys)?;
                if matches!(source, Source::Flags(_)) {
                    // A key of `hasflag` is itself a list of flags (RFC 5232 §4).
                    keys = keys.iter().flat_map(|list| flags_in(list)).collect();
                }
                // A `body` test sets no match variables (RFC 5173 §6).
                let captures = self.scope.script.has_variables && !matches!(source, Source::Body(_));
                let mut keys = self.keys(*matcher, keys)?;
                self.compare(*matcher, &values, &mut keys, captures)
            }
        }
    }
}

/// Splits a space-separated flag list.
fn flags_in(text: &str) -> Vec<String> {
    text.split_ascii_whitespace().map(str::to_owned).collect()
}

/// Returns whether a script may set this flag: a system flag or an IMAP atom (RFC 9051 §9).
fn is_flag(name: &str) -> bool {
    SYSTEM_FLAGS.iter().any(|flag| flag.eq_ignore_ascii_case(name)) || is_keyword(name)
}

/// Returns whether all characters of the name may occur in an IMAP atom.
pub(crate) fn is_keyword(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_graphic() && !b"(){%*\"\\]".contains(&byte))
}

/// Adds flags up to [`FLAGS_MAX`]. Skips case-insensitive duplicates and invalid flags
/// (RFC 5232 §2).
fn add_flags(flags: &mut Vec<String>, lists: &[String]) {
    for flag in lists.iter().flat_map(|list| flags_in(list)).filter(|flag| is_flag(flag)) {
        if flags.len() < FLAGS_MAX && !flags.iter().any(|there| there.eq_ignore_ascii_case(&flag)) {
            flags.push(flag);
        }
    }
}

/// Applies the modifiers of `set` (RFC 5229 §4.1).
fn modified(value: String, modifiers: &[Modifier]) -> String {
    let first = |value: &str, change: fn(char) -> char| {
        let mut letters = value.chars();
        letters
            .next()
            .map(|first| std::iter::once(change(first)).chain(letters).collect())
            .unwrap_or_default()
    };
    modifiers.iter().fold(value, |value, modifier| match modifier {
        Modifier::Lower => value.to_lowercase(),
        Modifier::Upper => value.to_uppercase(),
        Modifier::LowerFirst => first(&value, |c| c.to_ascii_lowercase()),
        Modifier::UpperFirst => first(&value, |c| c.to_ascii_uppercase()),
        Modifier::QuoteWildcard => escaped(&value, "*?\\"),
        Modifier::QuoteRegex => escaped(&value, "*?\\.+^$|()[]{}"),
        Modifier::EncodeUrl => utf8_percent_encode(&value, RESERVED).to_string(),
        Modifier::Length => value.chars().count().to_string(),
    })
}

/// Puts a backslash before each of the `special` characters.
fn escaped(value: &str, special: &str) -> String {
    value
        .chars()
        .flat_map(|letter| special.contains(letter).then_some('\\').into_iter().chain([letter]))
        .collect()
}

/// Shortens text from a script to one line that an error can quote.
fn quoted(text: &str) -> String {
    /// The maximum number of characters that are quoted.
    const QUOTED_MAX: usize = 200;
    text.chars().filter(|letter| !letter.is_control()).take(QUOTED_MAX).collect()
}

#[cfg(test)]
mod extension_tests;
#[cfg(test)]
mod tests;
