//! Runs an account's Sieve script (RFC 5228), and converts its actions into delivery targets.

use super::auto_reply::visible;
use super::name_of;
use estafette_mailbox::{AutoReplyLimits, Flags, MailboxName, Target};
use estafette_model::{Phrase, phrase};
use estafette_queue::{AutoReply, FileTarget, TextKind};
use estafette_sieve::{
    Action, AutoReply as Vacation, Context, Mail, Notification, Outcome, Problem, Rejection, Script,
};
use estafette_types::{Address, ReversePath};
use std::collections::HashMap;
use std::sync::Arc;

const DAY_MS: u64 = 24 * 3600 * 1000;
/// The default interval between vacation replies to one sender (RFC 5230 §4.1).
const INTERVAL_MS: u64 = 7 * DAY_MS;
/// The maximum number of vacation replies per sender and day, regardless of the interval.
const PER_DAY: u32 = 10;
/// The number of senders that a vacation rule tracks.
const REMEMBERED: u32 = 1000;

/// The actions of a script.
#[derive(Debug, Default)]
pub(super) struct Actions {
    /// The copies to store in the account. Empty if the message is not kept.
    pub(super) filings: Vec<FileTarget>,
    pub(super) redirects: Vec<Address>,
    /// The edited headers of the copies, by number, and of the redirects.
    pub(super) copy_headers: HashMap<u32, Arc<[u8]>>,
    pub(super) redirect_headers: HashMap<Address, Arc<[u8]>>,
    pub(super) rejection: Option<Rejection>,
    pub(super) notifications: Vec<Notification>,
    /// The vacation reply, with its `:addresses`.
    pub(super) auto_reply: Option<(AutoReply, Vec<String>)>,
    /// Whether a redirect was undeliverable.
    pub(super) is_lost: bool,
    problem: Option<Problem>,
}

/// The message as a script sees it.
pub(super) struct Environment<'a> {
    /// The header, with the edits of the script that redirected the message here.
    pub(super) header: &'a [u8],
    /// The beginning of the message.
    pub(super) message: &'a [u8],
    pub(super) sender: &'a ReversePath,
    /// The envelope recipient.
    pub(super) recipient: &'a str,
    pub(super) size: u64,
    pub(super) now_ms: u64,
    /// The recipient delimiter of the directory.
    pub(super) separator: Option<char>,
}

/// Runs a script once, and subtracts its cost from `work`.
pub(super) fn run(
    script: &Script,
    environment: &Environment<'_>,
    context: &dyn Context,
    work: &mut usize,
) -> Outcome {
    let Environment { header, message, sender, recipient, size, now_ms, separator } = *environment;
    let sender = &sender.to_string();
    let mail =
        Mail { header, message, size, sender, recipient, now_ms, separator, html_to_text: &visible, context };
    script.run_within(&mail, work)
}

impl Actions {
    /// Converts the outcome of a script. Unless `may_redirect`, as for spam, a redirect is a keep.
    pub(super) fn of(outcome: Outcome, may_redirect: bool) -> Actions {
        let Outcome { actions, mut headers, problem, .. } = outcome;
        let mut wanted = Actions { problem, ..Actions::default() };
        for (index, action) in actions.into_iter().enumerate() {
            wanted.take(action, headers.remove(&index), may_redirect);
        }
        wanted
    }

    fn take(&mut self, action: Action, header: Option<Arc<[u8]>>, may_redirect: bool) {
        match action {
            Action::Keep { flags } => self.file(None, &flags, header),
            Action::FileInto { mailbox, flags } => {
                // An invalid mailbox name falls back to the inbox.
                let name = MailboxName::parse(&mailbox).ok().filter(|name| !name.is_inbox());
                self.file(name.map(|name| Target::Name { name, create: true }), &flags, header);
            }
            Action::Redirect { address } => match Address::parse(&address) {
                Ok(address) if may_redirect => {
                    self.redirect_headers.extend(header.map(|header| (address.clone(), header)));
                    self.redirects.push(address);
                }
                parsed => {
                    self.is_lost |= parsed.is_err();
                    self.file(None, &[], header);
                }
            },
            Action::AutoReply(auto_reply) => self.auto_reply = Some(auto_reply_of(*auto_reply)),
            Action::Reject(rejection) => self.rejection = Some(rejection),
            Action::Notify(notification) => self.notifications.push(*notification),
        }
    }

    fn file(&mut self, target: Option<Target>, flags: &[String], header: Option<Arc<[u8]>>) {
        if !self.filings.iter().any(|filing| filing.target == target) {
            let copy = self.filings.last().map_or(0, |last| last.copy + 1);
            self.copy_headers.extend(header.map(|header| (copy, header)));
            self.filings.push(FileTarget { target, flags: flags_of(flags), copy });
        }
    }

    /// Describes the actions for the log and the message trace.
    pub(super) fn description(&self) -> Phrase {
        if let Some(problem) = &self.problem {
            return phrase!("inbox-because", detail = problem.to_string());
        }
        let place = |filing: &FileTarget| match &filing.target {
            Some(Target::Name { name, .. }) => phrase!("filed", name = name.to_string()),
            _ => phrase!("inbox"),
        };
        let mut words: Vec<Phrase> = self.filings.iter().map(place).collect();
        words.extend(
            self.redirects.iter().map(|address| phrase!("redirected", address = address.to_string())),
        );
        if words.is_empty() {
            words.push(if self.rejection.is_some() { phrase!("rejected") } else { phrase!("discarded") });
        }
        if self.is_lost {
            return Phrase::clauses(vec![Phrase::and(words), phrase!("redirect-lost")]);
        }
        phrase!("sieve", part = Phrase::and(words))
    }
}

/// Parses flags. Invalid ones are ignored, so that they cannot fail a delivery.
fn flags_of(names: &[String]) -> Flags {
    let mut flags = Flags::default();
    for name in names {
        let _ = flags.add(name);
    }
    flags
}

fn auto_reply_of(vacation: Vacation) -> (AutoReply, Vec<String>) {
    let Vacation { interval_ms, subject, from, addresses, is_mime, handle, text } = vacation;
    let from =
        from.as_deref().and_then(|from| estafette_mime::addresses(from.as_bytes(), 1).into_iter().next());
    let auto_reply = AutoReply {
        by: name_of(&["vacation", &handle]),
        limits: AutoReplyLimits {
            per_day: PER_DAY,
            interval_ms: interval_ms.unwrap_or(INTERVAL_MS),
            remembered: REMEMBERED,
        },
        from: from.and_then(|from| Address::parse(&from).ok()),
        reply_to: None,
        subject,
        text,
        kind: if is_mime { TextKind::Mime } else { TextKind::Plain },
        files: Vec::new(),
    };
    (auto_reply, addresses)
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mailbox::SystemFlags;

    fn wanted(script: &str, may_redirect: bool) -> Actions {
        let bytes = b"Subject: Offer\r\nTo: b@x.example\r\n\r\nCheap things\r\n";
        let sender = ReversePath::Address(Address::parse("a@y.example").unwrap());
        let environment = Environment {
            header: bytes,
            message: bytes,
            sender: &sender,
            recipient: "b@x.example",
            size: 50,
            now_ms: 0,
            separator: None,
        };
        let all = "require [\"fileinto\", \"copy\", \"body\", \"imap4flags\", \"vacation\"];";
        let script = format!("{all}{script}").parse().unwrap();
        Actions::of(run(&script, &environment, &(), &mut 1_000_000), may_redirect)
    }

    #[test]
    fn fileinto_and_keep_choose_mailboxes() {
        let of = wanted(
            "if body :contains \"cheap\" { fileinto \"Shops/Cheap\"; addflag \"\\\\Seen x\"; keep; }",
            true,
        );
        let [first, second] = of.filings.as_slice() else { panic!("{of:?}") };
        assert!(
            matches!(&first.target, Some(Target::Name { name, create: true }) if name.as_str() == "Shops/Cheap")
        );
        assert_eq!((&second.target, second.copy, second.flags.keywords.len()), (&None, 1, 1));
        assert!(
            second.flags.system.has(SystemFlags::SEEN)
                && of.description().to_string().starts_with("filed into Shops/Cheap and")
        );
        assert_eq!(wanted("fileinto \"#quarantine\";", true).filings, [FileTarget::default()]);
    }

    #[test]
    fn spam_is_never_redirected() {
        let script = "redirect \"c@z.example\";";
        assert_eq!((wanted(script, true).redirects.len(), wanted(script, true).filings.len()), (1, 0));
        assert_eq!((wanted(script, false).redirects.len(), wanted(script, false).filings.len()), (0, 1));
    }

    #[test]
    fn discard_is_described() {
        let of = wanted("discard;", true);
        assert_eq!(
            (of.filings.len(), of.description().to_string().as_str()),
            (0, "discarded by the account's Sieve script")
        );
    }
}
