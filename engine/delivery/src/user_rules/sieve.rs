//! An account's own rules (SPEC P-6, RFC 5228) on a message: from what they say to where it is put.

use super::name_of;
use estafette_filter::Message;
use estafette_mailbox::{AnswerLimits, Flags, MailboxName, Target};
use estafette_queue::{AutoReply, Filing, TextKind};
use estafette_sieve::{Action, Answer, BodyPart, Mail, Outcome, Problem, Script};
use estafette_types::{Address, ReversePath};

const DAY_MS: u64 = 24 * 3600 * 1000;
/// Between two answers to one address, where rules do not say (RFC 5230 §4.1).
const PAUSE_MS: u64 = 7 * DAY_MS;
/// Answers to one address in a day, however short the pause is.
const PER_DAY: u32 = 10;
/// Addresses that a rule remembers to have answered.
const REMEMBERED: u32 = 1000;

/// What an account's rules want.
#[derive(Debug, Default)]
pub(super) struct Wanted {
    /// Copies in its own mailboxes; none: it is not kept.
    pub(super) filings: Vec<Filing>,
    pub(super) redirects: Vec<Address>,
    /// With further addresses by which the account is known.
    pub(super) answer: Option<(AutoReply, Vec<String>)>,
    /// One of the addresses leads nowhere.
    pub(super) is_lost: bool,
    problem: Option<Problem>,
}

/// What rules are told beside the message.
pub(super) struct Circumstances<'a> {
    pub(super) sender: &'a ReversePath,
    /// The address by which the message came.
    pub(super) recipient: &'a str,
    pub(super) size: u64,
    pub(super) now_ms: u64,
    /// It may be sent on: it is no spam.
    pub(super) may_leave: bool,
}

/// Takes what it costs off `work`.
pub(super) fn run(
    script: &Script,
    message: &Message<'_>,
    circumstances: &Circumstances<'_>,
    work: &mut usize,
) -> Wanted {
    let texts = |part: BodyPart| match part {
        BodyPart::Raw => vec![String::from_utf8_lossy(message.body()).into_owned()],
        BodyPart::Text => message.shown().map(str::to_owned).collect(),
        BodyPart::Source { pages } => {
            let meant =
                message.texts().iter().filter(|text| pages.is_none_or(|pages| pages == text.is_page()));
            meant.map(|text| text.source.clone()).collect()
        }
    };
    let sender = circumstances.sender.to_string();
    let mail = Mail {
        header: message.header(),
        size: circumstances.size,
        sender: &sender,
        recipient: circumstances.recipient,
        now_ms: circumstances.now_ms,
        texts: &texts,
    };
    let Outcome { actions, problem } = script.run_within(&mail, work);
    let mut wanted = Wanted { problem, ..Wanted::default() };
    for action in actions {
        wanted.take(action, circumstances.may_leave);
    }
    for (copy, filing) in (0..).zip(&mut wanted.filings) {
        filing.copy = copy;
    }
    wanted
}

impl Wanted {
    fn take(&mut self, action: Action, may_leave: bool) {
        match action {
            Action::Keep { flags } => self.file(None, &flags),
            Action::FileInto { mailbox, flags } => {
                // What cannot be a mailbox's name is one for the inbox.
                let name = MailboxName::parse(&mailbox).ok().filter(|name| !name.is_inbox());
                self.file(name.map(|name| Target::Name { name, create: true }), &flags);
            }
            Action::Redirect { address } => match Address::parse(&address) {
                Ok(address) if may_leave => self.redirects.push(address),
                _ => self.file(None, &[]),
            },
            Action::Answer(answer) => self.answer = Some(answer_of(*answer)),
        }
    }

    fn file(&mut self, target: Option<Target>, flags: &[String]) {
        if !self.filings.iter().any(|filing| filing.target == target) {
            self.filings.push(Filing { target, flags: flags_of(flags), copy: 0 });
        }
    }

    /// What was done, for people.
    pub(super) fn said(&self) -> String {
        if let Some(problem) = self.problem {
            return format!("delivered to the inbox, as {problem}");
        }
        let place = |filing: &Filing| match &filing.target {
            Some(Target::Name { name, .. }) => format!("put into {name}"),
            _ => "delivered to the inbox".to_owned(),
        };
        let mut words: Vec<String> = self.filings.iter().map(place).collect();
        words.extend(self.redirects.iter().map(|address| format!("sent on to {address}")));
        if words.is_empty() {
            words.push("thrown away".to_owned());
        }
        if self.is_lost {
            return format!(
                "{}; the account's own rules send it to where nobody takes it",
                words.join(" and ")
            );
        }
        format!("{}, as the account's own rules want it", words.join(" and "))
    }
}

/// What is no flag is left out: mail does not fail for it.
fn flags_of(names: &[String]) -> Flags {
    let mut flags = Flags::default();
    for name in names {
        let _ = flags.add(name);
    }
    flags
}

fn answer_of(answer: Answer) -> (AutoReply, Vec<String>) {
    let Answer { pause_ms, subject, from, addresses, is_mime, handle, text } = answer;
    let from =
        from.as_deref().and_then(|from| estafette_mime::addresses(from.as_bytes(), 1).into_iter().next());
    let answer = AutoReply {
        by: name_of(&["vacation", &handle]),
        limits: AnswerLimits {
            per_day: PER_DAY,
            pause_ms: pause_ms.unwrap_or(PAUSE_MS),
            remembered: REMEMBERED,
        },
        from: from.and_then(|from| Address::parse(&from).ok()),
        reply_to: None,
        subject,
        text,
        kind: if is_mime { TextKind::Mime } else { TextKind::Plain },
        files: Vec::new(),
    };
    (answer, addresses)
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mailbox::SystemFlags;

    fn wanted(script: &str, may_leave: bool) -> Wanted {
        let bytes = b"Subject: Offer\r\nTo: b@x.example\r\n\r\nCheap things\r\n";
        let sender = ReversePath::Address(Address::parse("a@y.example").unwrap());
        let circumstances =
            Circumstances { sender: &sender, recipient: "b@x.example", size: 50, now_ms: 0, may_leave };
        let all = "require [\"fileinto\", \"copy\", \"body\", \"imap4flags\", \"vacation\"];";
        let script = format!("{all}{script}").parse().unwrap();
        run(&script, &Message::read(bytes, true), &circumstances, &mut 1_000_000)
    }

    #[test]
    fn rules_say_where_mail_is_put() {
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
            second.flags.system.has(SystemFlags::SEEN) && of.said().starts_with("put into Shops/Cheap and")
        );
        assert_eq!(wanted("fileinto \"#quarantine\";", true).filings, [Filing::default()]);
    }

    #[test]
    fn spam_is_never_sent_on() {
        let script = "redirect \"c@z.example\";";
        assert_eq!((wanted(script, true).redirects.len(), wanted(script, true).filings.len()), (1, 0));
        assert_eq!((wanted(script, false).redirects.len(), wanted(script, false).filings.len()), (0, 1));
    }

    #[test]
    fn what_is_thrown_away_is_told() {
        let of = wanted("discard;", true);
        assert_eq!(
            (of.filings.len(), of.said().as_str()),
            (0, "thrown away, as the account's own rules want it")
        );
    }
}
