//! Reads reports on sent mail: DSNs (RFC 3464), bounces in prose, and complaints (RFC 5965).
//!
//! A report has a notice, which its server wrote, and usually returns the message or its header.
//!
//! Invariants:
//! - Recipients and causes come only from the notice, because anybody may have written the rest.
//! - The input is untrusted, and the result is only a claim. Time and memory are linear in its size.

use estafette_delivery::lists::TOKEN_HEADER;
use estafette_message::report::{recipients, unfold, values};
use estafette_message_log::{QueueId, Reply};
use estafette_mime::{Kind, Part, Structure, addresses, decode_text, decode_words, field_values};
use estafette_smtp::BounceClass;
use estafette_types::{Address, EnhancedStatus};

/// How much of a report is read. The notice and the returned header come first.
pub const REPORT_MAX_BYTES: usize = 256 * 1024;
/// The most addresses that are read from one report.
const NAMED_MAX: usize = 1_000;
/// The most queue IDs that are read. The receiver may run this server too, and have added its own.
const QUEUE_IDS_MAX: usize = 3;
/// The most words between this server's name and the queue ID in a `Received` header.
const RECEIVED_WORDS_MAX: usize = 16;
/// The size of a cause, and of a decoded header.
const TEXT_MAX_BYTES: usize = 400;
/// The message log may have shortened a longer Message-ID.
const MESSAGE_ID_MAX_BYTES: usize = 190;
/// The most lines after an address in which its cause is looked for.
const CAUSE_LINES_MAX: usize = 8;

/// The headers at which a returned message is recognized within a text.
const RETURNED: &str = "received:|return-path:|dkim-signature:|message-id:";
/// The headers that a notice quotes. Their addresses need not have failed.
const QUOTED: &str = "to:|cc:|from:|sender:|reply-to:|subject:";
/// Parts of the From header of a mail system.
const DAEMONS: &str = "daemon|postmaster|post_master|mail delivery|<>";
/// The beginnings of subjects that only bounces have.
const SUBJECTS: &str =
    "undeliver|returned mail|failure notice|delivery fail|mail delivery fail|mail system error";
/// The words of a failure.
const FAILED: &str = "fail|undeliver|returned|error|unable to|not be delivered|not delivered|n't be delivered|\
    not reach|unknown|rejected|not found|invalid";
/// The words of a delay, which also speaks of failures.
const DELAYED: &str = "warning message only|only a warning|warning only|not yet been delivered|has been delayed|\
    is delayed|will continue|will keep trying|will be retried|will retry|need to resend|still undelivered";

/// What a report claims.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The cause of a bounce; `None` for a complaint.
    pub cause: Option<Reply>,
    /// The addresses that the report names, in lower case, each with the cause of its bounce.
    pub named: Vec<(String, Option<Reply>)>,
    /// The queue IDs of this server's kind in the returned header, newest first.
    pub queue_ids: Vec<QueueId>,
    /// The Message-ID of the message, without angle brackets.
    pub message_id: Option<String>,
    /// The newest token of a member of a mailing list in the returned header.
    pub list_token: Option<String>,
    /// Whether the report returns any header.
    pub returns_header: bool,
    /// The queue ID that a reporting Postfix had given to the message.
    pub remote_id: Option<String>,
    /// Whether the report's last server has accepted it from a user or from another server.
    pub is_relayed: bool,
}

/// The message to which a bounce, a delay warning or an auto-reply responds, as that response claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Original {
    /// Its Message-ID, without angle brackets.
    pub message_id: String,
    /// The queue IDs of this server's kind in the returned header, newest first.
    pub queue_ids: Vec<QueueId>,
    /// A header with its subject and its Message-ID, by which its thread is found.
    pub header: String,
    /// The From address of an auto-reply.
    pub responder: Option<Address>,
}

/// The decoded texts of a report.
#[derive(Default)]
struct Texts {
    prose: String,
    /// The parts that are meant for programs.
    fields: String,
    returned: String,
}

impl Report {
    /// Reads the beginning of a message. Returns `None` unless it reports a permanent failure or abuse.
    pub fn parse(message: &[u8]) -> Option<Report> {
        let message = message.get(..REPORT_MAX_BYTES).unwrap_or(message);
        let Texts { prose, fields, returned } = Texts::of(message);
        // A report with a broken MIME structure has its fields in the text.
        let fields = unfold(if fields.trim().is_empty() { &prose } else { &fields });
        let (cause, mut named) = if let Some(kind) = values(&fields, "Feedback-Type").next() {
            starts_with_any(kind, "abuse|fraud").then_some(())?;
            let named = values(&fields, "Original-Rcpt-To").flat_map(addresses_in).take(NAMED_MAX);
            (None, named.map(|address| (address, None)).collect())
        } else if values(&fields, "Action").next().is_some() {
            failures_in_fields(&fields, &prose)?
        } else {
            failures_in_prose(message, &prose)?
        };
        named.truncate(NAMED_MAX);
        let returned = unfold(&returned);
        let answered = header(message, "In-Reply-To");
        let message_id =
            values(&returned, "Message-ID").next().unwrap_or(&answered).split_whitespace().next();
        Some(Report {
            cause,
            named,
            queue_ids: queue_ids(&returned),
            message_id: message_id
                .map(|id| cut(id.trim_matches(['<', '>'])).to_owned())
                .filter(|id| !id.is_empty()),
            list_token: values(&returned, TOKEN_HEADER).next().map(|token| cut(token).to_owned()),
            returns_header: !returned.trim().is_empty(),
            remote_id: values(&fields, "X-Postfix-Queue-ID").next().map(str::to_owned),
            is_relayed: field_values(message, "Received").any(is_relay),
        })
    }
}

impl Original {
    /// Reads the beginning of a message that has no envelope sender. Returns `None` unless it is a bounce, a
    /// DSN or an auto-reply that names a whole Message-ID. A read receipt is none of these, because it can
    /// arrive after the message log has forgotten its message.
    pub fn parse(message: &[u8]) -> Option<Original> {
        let message = message.get(..REPORT_MAX_BYTES).unwrap_or(message);
        let lower = |name| header(message, name).to_lowercase();
        if contains_any(&lower("Content-Type"), "disposition-notification|feedback-report") {
            return None;
        }
        let Texts { prose, fields, returned } = Texts::of(message);
        let is_dsn = !fields.trim().is_empty()
            || contains_any(&lower("From"), DAEMONS)
            || failures_in_prose(message, &prose).is_some();
        let is_auto_reply = lower("Auto-Submitted").starts_with("auto-") || !lower("X-Autoreply").is_empty();
        if !is_dsn && !is_auto_reply {
            return None;
        }
        let returned = unfold(&returned);
        let answered = header(message, "In-Reply-To");
        // A line break or a size limit may have cut the ID.
        let id = values(&returned, "Message-ID").next().unwrap_or(&answered).split_whitespace().next()?;
        let id = id.strip_prefix('<')?.strip_suffix('>')?;
        if id.is_empty() || id.len() > MESSAGE_ID_MAX_BYTES {
            return None;
        }
        let own_subject = header(message, "Subject");
        let subject = cut(values(&returned, "Subject").next().unwrap_or(&own_subject));
        let authors = addresses(field_values(message, "From").next().unwrap_or_default(), 1);
        Some(Original {
            message_id: id.to_owned(),
            queue_ids: queue_ids(&returned),
            header: format!("Message-ID: <{id}>\r\nSubject: {subject}\r\n"),
            responder: authors.first().filter(|_| !is_dsn).and_then(|author| Address::parse(author).ok()),
        })
    }
}

impl Texts {
    fn of(message: &[u8]) -> Texts {
        let structure = Structure::without_envelopes([message]);
        let mut texts = Texts::default();
        let at = |offset| usize::try_from(offset).unwrap_or(usize::MAX);
        let decoded = |part: &Part| {
            decode_text(part, message.get(at(part.body_start)..at(part.body_end)), REPORT_MAX_BYTES).text
        };
        let mut read_to = 0;
        for part in structure.part_refs().filter(|part| part.kind != Kind::Multipart || part.is_undivided()) {
            if part.body_end <= read_to {
                continue;
            }
            read_to = part.body_end;
            let subtype = String::from_utf8_lossy(&part.subtype).to_ascii_lowercase();
            if part.kind == Kind::Message || contains_any(&subtype, "rfc822|headers") {
                texts.returned.push_str(&decoded(&part));
            } else if contains_any(&subtype, "delivery-status|feedback-report") {
                texts.fields.extend([&decoded(&part), "\n\n"]);
            } else if part.kind == Kind::Multipart || subtype == "plain" {
                texts.add_text(&decoded(&part));
            } else if subtype == "html" && texts.prose.trim().is_empty() {
                texts.add_text(&estafette_message::visible_text(&decoded(&part)));
            }
        }
        texts
    }

    fn add_text(&mut self, text: &str) {
        for line in text.lines() {
            let unquoted = line.trim_start_matches(['>', '|', ' ', '\t']);
            if starts_with_any(unquoted, RETURNED) {
                self.returned.extend([unquoted, "\n"]);
            } else if self.returned.is_empty() {
                self.prose.extend([line, "\n"]);
            } else {
                self.returned.extend([line, "\n"]);
            }
        }
    }
}

/// The general cause of a bounce, and the addresses with theirs.
type Failures = (Option<Reply>, Vec<(String, Option<Reply>)>);

/// Reads the recipients whose `Action` is `failed` (RFC 3464 §2.3).
fn failures_in_fields(fields: &str, prose: &str) -> Option<Failures> {
    let mut first = None;
    let mut named = Vec::new();
    // With several recipients, the prose may give the cause of another.
    let prose = if values(fields, "Action").count() == 1 { cut(prose) } else { "" };
    for recipient in recipients(fields).filter(|one| one.action == "failed").take(NAMED_MAX) {
        let mut cause = reply(recipient.diagnostic.unwrap_or(prose));
        cause.status = cause.status.or_else(|| reply(recipient.status?).status);
        // The final recipient may be the target of an alias, and have had a copy of its own.
        let mut names = recipient.addresses.into_iter().flatten().flat_map(addresses_in);
        named.extend(names.next().map(|address| (address, Some(cause.clone()))));
        first.get_or_insert(cause);
    }
    first.is_some().then_some((first, named))
}

/// Reads a bounce without fields. Every address in its notice is taken to have failed.
fn failures_in_prose(message: &[u8], prose: &str) -> Option<Failures> {
    let lines: Vec<&str> = prose
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !starts_with_any(line, QUOTED))
        .collect();
    let subject = header(message, "Subject").to_lowercase();
    let notice = lines.join(" ").to_lowercase();
    let listed =
        addresses(field_values(message, "X-Failed-Recipients").next().unwrap_or_default(), NAMED_MAX);
    let is_of_daemon = contains_any(&header(message, "From").to_lowercase(), DAEMONS);
    let is_bounce = !listed.is_empty()
        || starts_with_any(&subject, SUBJECTS)
        || (is_of_daemon && (contains_any(&subject, FAILED) || contains_any(&notice, FAILED)));
    if !is_bounce || contains_any(&notice, DELAYED) || starts_with_any(&subject, "warning|delayed") {
        return None;
    }
    let mut named: Vec<(String, Option<Reply>)> = Vec::new();
    let mentions =
        lines.iter().enumerate().flat_map(|(at, line)| addresses_in(line).map(move |one| (at, one)));
    for (at, address) in mentions.take(NAMED_MAX) {
        let is_own = |line: &&str| addresses_in(line).next().is_none_or(|other| other == address);
        let mut rest = lines.iter().skip(at).take(CAUSE_LINES_MAX).map(|line| cut(line));
        let own: Vec<&str> = rest.next().into_iter().chain(rest.take_while(is_own)).collect();
        named.push((address, Some(reply(&own.join(" ")))));
    }
    let is_clear =
        |cause: &Reply| BounceClass::of(cause.code, cause.status, &cause.text) != BounceClass::Other;
    let by_line = lines.iter().take(CAUSE_LINES_MAX * 4).map(|line| reply(line));
    let clear = named
        .iter()
        .filter_map(|(_, cause)| cause.clone())
        .take(CAUSE_LINES_MAX)
        .chain(by_line)
        .find(is_clear);
    let general = clear.unwrap_or_else(|| reply(&lines.join(" ")));
    named.extend(listed.iter().map(|address| (address.to_lowercase(), Some(general.clone()))));
    Some((Some(general), named))
}

/// Makes a reply of a text, from the first reply code on. Without one, the code is 550.
fn reply(text: &str) -> Reply {
    let code_of = |word: &str| {
        let digits = word.trim_start_matches(['[', '(', '\'']).split(['-', ':']).next()?;
        digits.parse().ok().filter(|code: &u16| (421..560).contains(code))
    };
    let status_of = |word: &str| {
        let digits = word.rsplit('-').next()?.trim_matches(|sign: char| sign.is_ascii_punctuation());
        EnhancedStatus::parse(digits).filter(|_| digits.starts_with(['4', '5']))
    };
    let words =
        text.split(|sign: char| sign.is_whitespace() || sign.is_control()).filter(|word| !word.is_empty());
    let words: Vec<&str> = words.take(TEXT_MAX_BYTES).collect();
    let (at, code) =
        words.iter().enumerate().find_map(|(at, word)| Some((at + 1, code_of(word)?))).unwrap_or((0, 550));
    let rest: Vec<&str> =
        words.iter().copied().skip(at).skip_while(|word| status_of(word).is_some()).collect();
    let status = words.iter().skip(at.saturating_sub(1)).find_map(|word| status_of(word));
    Reply { host: String::new(), code, status, text: cut(&rest.join(" ")).to_owned() }
}

fn queue_ids(returned: &str) -> Vec<QueueId> {
    returned.split("(Estafette)").skip(1).filter_map(queue_id).take(QUEUE_IDS_MAX).collect()
}

/// Reads the `id` clause from the rest of a `Received` header.
fn queue_id(rest: &str) -> Option<QueueId> {
    let mut words = rest.split_whitespace().take(RECEIVED_WORDS_MAX).skip_while(|word| *word != "id");
    QueueId::parse(words.nth(1)?.trim_end_matches(';'))
}

/// Whether a `Received` header records a transfer, or the `sendmail` command of a Postfix user.
fn is_relay(received: &[u8]) -> bool {
    let text = String::from_utf8_lossy(received).to_lowercase();
    let mut pairs = text.split_whitespace().zip(text.split_whitespace().skip(1));
    pairs.any(|(word, next)| word == "userid" || (word == "with" && contains_any(next, "mtp|http|microsoft")))
}

fn addresses_in(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|sign: char| sign.is_whitespace() || "<>()[],;:\"".contains(sign));
    let words = words.filter_map(|word| word.split("..").next()).map(|word| word.trim_matches(['.', '\'']));
    words.filter(|word| word.contains('@')).map(str::to_lowercase)
}

fn header(message: &[u8], name: &str) -> String {
    decode_words(field_values(message, name).next().unwrap_or_default(), TEXT_MAX_BYTES).trim().to_owned()
}

fn cut(text: &str) -> &str {
    text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or_default()
}

fn contains_any(text: &str, phrases: &str) -> bool {
    phrases.split('|').any(|phrase| text.contains(phrase))
}

fn starts_with_any(text: &str, phrases: &str) -> bool {
    phrases
        .split('|')
        .any(|phrase| text.get(..phrase.len()).is_some_and(|start| start.eq_ignore_ascii_case(phrase)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(message: &str) -> Option<Vec<String>> {
        let describe =
            |(address, cause): (String, Option<Reply>)| format!("{address} {}", cause.unwrap().code);
        Some(Report::parse(message.as_bytes())?.named.into_iter().map(describe).collect())
    }

    #[test]
    fn only_failed_recipients_are_named() {
        let dsn = "\nFinal-Recipient: rfc822; target@example.net\nOriginal-Recipient: rfc822;Gone@example.net\n\
            Action: failed\nDiagnostic-Code: smtp;\n 551 5.1.1 unknown\n\n\
            Final-Recipient: rfc822; slow@example.net\nAction: delayed\nStatus: 4.4.1\n\n\
            ACTION: Failed\nfinal-recipient: RFC822;<last@example.net>\nStatus: 5.0.0";
        assert_eq!(named(dsn).unwrap(), ["gone@example.net 551", "last@example.net 550"]);
    }

    #[test]
    fn the_returned_message_names_nobody() {
        let bounce = "Subject: failure notice\n\n<a@example.net>:\n552 full\n<b@example.net>:\n553 gone\n\n\
            Received: by example.net\n\nFinal-Recipient: rfc822; c@example.net\nAction: failed\n";
        assert_eq!(named(bounce).unwrap(), ["a@example.net 552", "b@example.net 553"]);
    }

    #[test]
    fn only_a_response_with_a_whole_message_id_names_its_original() {
        for (message, expected) in [
            ("From: mailer-daemon@a.example\n\nDelayed.\n\nMessage-ID: <1@b>\nSubject: x\n", Some("1@b")),
            ("From: ann@a.example\nAuto-Submitted: auto-replied\nIn-Reply-To: <2@b>\n\nAway", Some("2@b")),
            ("From: mailer-daemon@a.example\n\nFailed.\n\nMessage-ID: <1@\nb>\n", None),
            ("From: mailer-daemon@a.example\n\nFailed.\n\nReceived: by b\n", None),
            ("From: ann@a.example\nIn-Reply-To: <2@b>\n\nAway", None),
        ] {
            let found = Original::parse(message.as_bytes()).map(|original| original.message_id);
            assert_eq!(found.as_deref(), expected, "{message}");
        }
    }

    #[test]
    fn delays_auto_replies_and_other_feedback_are_no_reports() {
        for message in [
            "From: mailer-daemon@example.net\n\nDelivery to a@example.net failed, and will be retried.",
            "From: a@example.net\nSubject: Away: failure notice\n\nI am unable to answer.",
            "\nFeedback-Type: not-spam\nOriginal-Rcpt-To: a@example.net\n",
        ] {
            assert_eq!(named(message), None, "{message}");
        }
    }
}
