//! Evaluates a compiled script against a message.
//!
//! - The implicit keep applies unless an action cancels it (RFC 5228 §2.10.2).
//! - A runtime error drops all actions and keeps the message (RFC 5228 §2.10.6).
//! - Work is limited, so that one user's script cannot delay the mail of other users.

mod body;
mod dates;
mod matching;
mod values;

use crate::mail::{Header, Mail};
use crate::script::{FlagChange, MatchType, Modifier, Script, Source, Step, Test, Text, Transform, Vacation};
use crate::{REDIRECTS_MAX, VARIABLE_MAX_BYTES, VARIABLES_MAX};
use std::collections::HashMap;
use std::rc::Rc;

/// The work limit of one run, in steps. A step is about one byte compared or copied. The limit
/// corresponds to some tens of milliseconds.
pub const WORK_MAX: usize = 10_000_000;
/// The number of bytes that a linear, vectorized scan covers in one step.
const BYTES_PER_STEP: usize = 16;
/// The system flags that a script can set (RFC 5232 §2).
const SYSTEM_FLAGS: [&str; 5] = ["\\Answered", "\\Deleted", "\\Draft", "\\Flagged", "\\Seen"];
/// The maximum number of flags on one message.
const FLAGS_MAX: usize = 100;
/// The maximum number of mailboxes, other than `INBOX`, that one message can be filed into.
pub const MAILBOXES_MAX: usize = 20;

/// The result of running a script. An empty list of actions means that the message is discarded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The actions in execution order, without duplicates.
    pub actions: Vec<Action>,
    /// The runtime error, if any. After an error, the only action is a keep without flags.
    pub problem: Option<Problem>,
}

/// An action that the caller must carry out for the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Store the message in `INBOX` (RFC 5228 §4.3).
    Keep {
        /// The IMAP flags and keywords to set, such as `\Seen` or `$label`.
        flags: Vec<String>,
    },
    /// Store the message in a mailbox, which is created if necessary (RFC 5228 §4.1).
    FileInto {
        /// The name of the mailbox.
        mailbox: String,
        /// The IMAP flags and keywords to set, such as `\Seen` or `$label`.
        flags: Vec<String>,
    },
    /// Forward the message (RFC 5228 §4.2).
    Redirect {
        /// The destination, without a display name. It may be invalid if it came from a variable.
        address: String,
    },
    /// Send a vacation reply to the sender, if one is due.
    AutoReply(Box<AutoReply>),
}

/// The auto-reply that a `vacation` action requests (RFC 5230). The caller decides whether to send
/// it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AutoReply {
    /// The minimum time in milliseconds between replies to one sender. `None` selects the default.
    pub interval_ms: Option<u64>,
    /// The subject of the reply. If `None`, it is derived from the original subject.
    pub subject: Option<String>,
    /// The `From` address of the reply. `None` selects the recipient's address.
    pub from: Option<String>,
    /// Additional addresses that belong to the recipient (`:addresses`).
    pub addresses: Vec<String>,
    /// Whether `text` is a MIME entity with its own headers (`:mime`).
    pub is_mime: bool,
    /// The key for response tracking. Replies with the same handle share one interval
    /// (RFC 5230 §4.2).
    pub handle: String,
    /// The body of the reply.
    pub text: String,
}

/// A runtime error that aborts a script for one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The run exceeded [`WORK_MAX`], or the smaller budget given to [`Script::run_within`].
    #[error("the Sieve script exceeded its work limit")]
    TooMuchWork,
    /// The script exceeded [`REDIRECTS_MAX`].
    #[error("the Sieve script redirects to more than {REDIRECTS_MAX} addresses")]
    TooManyRedirects,
    /// The script exceeded [`MAILBOXES_MAX`].
    #[error("the Sieve script files into too many mailboxes")]
    TooManyMailboxes,
    /// The script exceeded [`VARIABLES_MAX`].
    #[error("the Sieve script sets too many variables")]
    TooManyVariables,
}

/// Whether execution continues after a block.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flow {
    On,
    Stop,
}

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
        let mut run = Run {
            mail,
            header: Header::of(mail.header),
            bodies: HashMap::new(),
            variables: HashMap::new(),
            captures: Vec::new(),
            flags: Vec::new(),
            work: given,
            keeps: true,
            actions: Vec::new(),
        };
        let ended = run.spend(mail.header.len()).and_then(|()| run.block(&self.steps));
        *work = work.saturating_sub(given.saturating_sub(run.work));
        match ended {
            Ok(_) => {
                if run.keeps {
                    let flags = run.flags.clone();
                    run.keep(flags);
                }
                Outcome { actions: run.actions, problem: None }
            }
            Err(problem) => {
                Outcome { actions: vec![Action::Keep { flags: Vec::new() }], problem: Some(problem) }
            }
        }
    }
}

struct Run<'a> {
    mail: &'a Mail<'a>,
    header: Header<'a>,
    /// The results of the body transforms so far.
    bodies: HashMap<Transform<String>, Option<Rc<[String]>>>,
    variables: HashMap<String, String>,
    /// The match variables of the last successful `:matches` (RFC 5229 §3.2). Index 0 holds the
    /// whole value.
    captures: Vec<String>,
    flags: Vec<String>,
    /// The remaining work budget, in steps.
    work: usize,
    /// Whether the implicit keep still applies.
    keeps: bool,
    actions: Vec<Action>,
}

impl Run<'_> {
    /// Subtracts `steps` from the work budget, or fails if the budget is too small.
    fn spend(&mut self, steps: usize) -> Result<(), Problem> {
        self.work = self.work.checked_sub(steps).ok_or(Problem::TooMuchWork)?;
        Ok(())
    }

    fn block(&mut self, steps: &[Step]) -> Result<Flow, Problem> {
        for step in steps {
            self.spend(1)?;
            if self.step(step)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::On)
    }

    fn step(&mut self, step: &Step) -> Result<Flow, Problem> {
        match step {
            Step::If(branches) => {
                for (test, block) in branches {
                    if self.holds(test)? {
                        return self.block(block);
                    }
                }
            }
            Step::Stop => return Ok(Flow::Stop),
            Step::Keep { flags } => {
                let flags = self.flags_of(flags.as_deref())?;
                self.keep(flags);
                self.keeps = false;
            }
            Step::FileInto { mailbox, copy, flags } => {
                let (mailbox, flags) = (self.expand(mailbox)?, self.flags_of(flags.as_deref())?);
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
        }
        Ok(Flow::On)
    }

    /// If a script stores a message twice in one mailbox, the last flags win (RFC 5232 §3).
    fn keep(&mut self, flags: Vec<String>) {
        match self.actions.iter_mut().find(|action| matches!(action, Action::Keep { .. })) {
            Some(earlier) => *earlier = Action::Keep { flags },
            None => self.actions.push(Action::Keep { flags }),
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
        self.actions.push(Action::FileInto { mailbox, flags });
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
        self.actions.push(Action::Redirect { address });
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
            None => Ok(self.flags.clone()),
        }
    }

    /// Returns the valid flags in a variable, without duplicates.
    fn flags_in_variable(&mut self, name: &str) -> Result<Vec<String>, Problem> {
        let list = self.variables.get(name).cloned().unwrap_or_default();
        self.spend(list.len() + 1)?;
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
            None => std::mem::take(&mut self.flags),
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

    fn set(&mut self, name: &str, mut value: String) -> Result<(), Problem> {
        value.truncate(value.floor_char_boundary(VARIABLE_MAX_BYTES));
        if self.variables.len() >= VARIABLES_MAX && !self.variables.contains_key(name) {
            return Err(Problem::TooManyVariables);
        }
        self.variables.insert(name.to_owned(), value);
        Ok(())
    }

    fn holds(&mut self, test: &Test) -> Result<bool, Problem> {
        self.spend(1)?;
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
            Test::Exists(names) => {
                for name in self.expand_all(names)? {
                    self.spend(self.header.bytes(&name))?;
                    if self.header.fields(&name).is_empty() {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            Test::Size { over: true, limit } => Ok(self.mail.size > *limit),
            Test::Size { over: false, limit } => Ok(self.mail.size < *limit),
            Test::Compare { source, matcher, keys } => {
                let is_counted = matches!(matcher.match_type, MatchType::Count(_));
                let Some(values) = self.values(source, is_counted)? else { return Ok(false) };
                let mut keys = self.expand_all(keys)?;
                if matches!(source, Source::Flags(_)) {
                    // A key of `hasflag` is itself a list of flags (RFC 5232 §4).
                    keys = keys.iter().flat_map(|list| flags_in(list)).collect();
                }
                // A `body` test sets no match variables (RFC 5173 §6).
                self.compare(*matcher, &values, keys, !matches!(source, Source::Body(_)))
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
        Modifier::QuoteWildcard => {
            let mut quoted = String::with_capacity(value.len());
            for letter in value.chars() {
                if matches!(letter, '*' | '?' | '\\') {
                    quoted.push('\\');
                }
                quoted.push(letter);
            }
            quoted
        }
        Modifier::Length => value.chars().count().to_string(),
    })
}

#[cfg(test)]
mod tests;
