//! Composes an auto-reply message (RFC 3834 §3, RFC 5230 §5).
//!
//! The reply has a null sender, which prevents mail loops. Text from the original message is
//! sanitized before it goes into a header.

use super::files::AttachmentFile;
use crate::compose::header_address;
use crate::generated::{Composer, Mail, Part, english, quotable_id};
use estafette_queue::{AutoReply, TextKind};
use estafette_spam_checks::Message;
use estafette_types::{Address, ForwardPath};

/// The maximum number of characters in the subject.
const SUBJECT_MAX_CHARS: usize = 250;
/// The maximum number of message IDs in References. The first and the most recent ones are kept.
const REFERENCES_MAX: usize = 20;

/// The inputs for composing an auto-reply.
pub struct Inputs<'a> {
    /// The text and options of the reply.
    pub auto_reply: &'a AutoReply,
    /// The sender of the original message, who receives the reply.
    pub sender: &'a Address,
    /// The recipient address of the original message.
    pub written_to: &'a Address,
    /// The display name of the replying account.
    pub real_name: &'a str,
    /// The beginning of the original message.
    pub message: &'a Message<'a>,
    /// The attachments and their contents.
    pub files: Vec<(AttachmentFile, Vec<u8>)>,
    /// The left part of the reply's Message-ID.
    pub name: &'a str,
    /// The host name of this server.
    pub hostname: &'a str,
    /// The time for its Date header, in ms since 1970.
    pub now_ms: u64,
}

/// Returns the envelope and the content of an auto-reply.
pub fn compose(inputs: Inputs<'_>) -> Mail {
    let Inputs { auto_reply, sender, written_to, real_name, message, .. } = &inputs;
    let subject = subject(auto_reply.subject.as_deref(), message);
    let mut composer =
        Composer::new(&format!("{}@{}", inputs.name, inputs.hostname), inputs.now_ms, &subject)
            .address(
                "From",
                real_name.trim(),
                &header_address(auto_reply.from.as_ref().unwrap_or(written_to)),
            )
            .address("To", &display_name(sender, message).unwrap_or_default(), &header_address(sender))
            .field("Auto-Submitted", "auto-replied");
    if let Some(reply_to) = &auto_reply.reply_to {
        composer = composer.address("Reply-To", "", &header_address(reply_to));
    }
    if let (Some(answered), references) = conversation(message) {
        composer = composer.field("In-Reply-To", &answered).field("References", &references.join(" "));
    }
    let text = auto_reply.text.replace("\r\n", "\n");
    let mut body = match auto_reply.kind {
        TextKind::Plain => Part::text(&text),
        TextKind::Html => {
            let parts = vec![Part::text(&visible(&text)), Part::typed_text("text/html", &[], &text)];
            Part::multipart("multipart/alternative", parts)
        }
        TextKind::Mime => Part::parse(&auto_reply.text).unwrap_or_else(|| Part::text(&text)),
    };
    if !inputs.files.is_empty() {
        let files =
            inputs.files.iter().map(|(file, bytes)| Part::file(&file.media_type, Some(&file.name), bytes));
        body = Part::multipart("multipart/mixed", [body].into_iter().chain(files).collect());
    }
    composer.with_envelope(ForwardPath::Address((*sender).clone()), body)
}

/// Returns the subject and the plain text of a reply to a message whose subject is `…`.
pub fn preview(own_subject: Option<&str>, text: &str, is_html: bool) -> (String, String) {
    let original = Message::read("Subject: …\r\n\r\n".as_bytes(), true);
    (subject(own_subject, &original), if is_html { visible(text) } else { text.to_owned() })
}

/// Returns the configured subject, or `Auto: ` and the original subject (RFC 3834 §3.1.5), or a
/// fixed text if the original has none (RFC 5230 §5.3).
fn subject(own: Option<&str>, message: &Message<'_>) -> String {
    one_line(&match own.filter(|own| !own.trim().is_empty()) {
        Some(own) => own.to_owned(),
        None if message.subject().trim().is_empty() => english("auto-reply-no-subject", &[]),
        None => english("auto-reply-subject", &[("subject", message.subject())]),
    })
}

/// Removes control characters, and shortens a long text with an ellipsis.
pub(super) fn one_line(text: &str) -> String {
    let mut kept = text.trim().chars().map(|c| if c == '\t' { ' ' } else { c }).filter(|c| !c.is_control());
    let line: String = kept.by_ref().take(SUBJECT_MAX_CHARS).collect();
    if kept.next().is_some() { format!("{}…", line.trim_end()) } else { line }
}

/// Returns the display name that the original message gives to `sender`.
fn display_name(sender: &Address, message: &Message<'_>) -> Option<String> {
    let mut fields = ["sender", "resent-from", "from"].into_iter().filter_map(|name| message.field(name));
    fields.find_map(|field| {
        let (name, address) = field.trim().strip_suffix('>')?.rsplit_once('<')?;
        let name = one_line(&name.replace(['"', '\\'], ""));
        let is_sender = address.eq_ignore_ascii_case(&sender.to_string());
        (is_sender && !name.is_empty() && !name.contains('@')).then_some(name)
    })
}

/// Returns the values for In-Reply-To and References (RFC 5322 §3.6.4).
fn conversation(message: &Message<'_>) -> (Option<String>, Vec<String>) {
    let ids = |name: &str| {
        let field = message.field(name).unwrap_or_default();
        field.split_ascii_whitespace().filter_map(quotable_id).map(str::to_owned).collect::<Vec<String>>()
    };
    let Some(answered) = ids("message-id").into_iter().next() else { return (None, Vec::new()) };
    let mut references = ids("references");
    if references.is_empty() {
        references = Some(ids("in-reply-to")).filter(|parents| parents.len() == 1).unwrap_or_default();
    }
    if references.len() >= REFERENCES_MAX {
        references.drain(1..references.len() + 2 - REFERENCES_MAX);
    }
    references.push(answered.clone());
    (Some(answered), references)
}

/// Converts HTML to plain text.
pub(super) fn visible(page: &str) -> String {
    let bytes = format!("Content-Type: text/html; charset=utf-8\r\n\r\n{page}");
    let message = Message::read(bytes.as_bytes(), true);
    message.shown().collect::<Vec<_>>().join("\n").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::user_rules::name_of;
    use estafette_mailbox::AutoReplyLimits;
    use estafette_types::ReversePath;

    fn auto_reply(kind: TextKind, text: &str) -> AutoReply {
        let limits = AutoReplyLimits { per_day: 1, interval_ms: 0, remembered: 1 };
        let by = name_of(&["a"]);
        let text = text.to_owned();
        AutoReply { by, limits, from: None, reply_to: None, subject: None, text, kind, files: Vec::new() }
    }

    fn made(auto_reply: &AutoReply, header: &str, files: Vec<(AttachmentFile, Vec<u8>)>) -> String {
        let message = format!("{header}\r\ntext\r\n");
        let address = |text: &str| Address::parse(text).unwrap();
        let (envelope, pieces) = compose(Inputs {
            auto_reply,
            sender: &address("ann@y.example"),
            written_to: &address("sales@x.example"),
            real_name: "Bob \"B\" Ö",
            message: &Message::read(message.as_bytes(), true),
            files,
            name: "1.2",
            hostname: "mx.x.example",
            now_ms: 1_800_000_000_000,
        });
        assert_eq!((envelope.reverse_path, envelope.recipients.len()), (ReversePath::Null, 1));
        String::from_utf8(pieces.concat()).unwrap()
    }

    #[test]
    fn auto_reply_has_rfc_3834_headers() {
        let header = "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe=0D=0ABcc:_x?=\r\nMessage-ID: <m@y.example>\r\nReferences: <a> <b\r\n";
        let text = made(&auto_reply(TextKind::Plain, "Fort jusqu'à lundi.\r\nBob"), header, Vec::new());
        assert!(
            text.starts_with("Return-Path: <>\r\n") && text.contains("Auto-Submitted: auto-replied\r\n"),
            "{text}"
        );
        assert!(!text.contains("\nBcc") && text.contains("In-Reply-To: <m@y.example>\r\n"), "{text}");
        let parsed = mail_parser::MessageParser::default().parse(text.as_bytes()).unwrap();
        assert_eq!(parsed.subject(), Some("Auto: GrüßeBcc: x"));
        assert_eq!(parsed.body_text(0).unwrap().replace("\r\n", "\n").trim(), "Fort jusqu'à lundi.\nBob");
        let from = parsed.from().unwrap().first().unwrap();
        assert_eq!((from.name(), from.address()), (Some("Bob \"B\" Ö"), Some("sales@x.example")));
        assert_eq!(parsed.references().unwrap().len(), 2);
    }

    #[test]
    fn reply_names_the_sender_and_continues_the_thread() {
        let header = format!(
            "From: \"Ann A\" <ann@y.example>\r\nSubject: a\r\n\t{}\r\nMessage-ID: <m@y>\r\nIn-Reply-To: <l@y>\r\n",
            "word ".repeat(100)
        );
        let text = made(&auto_reply(TextKind::Plain, "Away"), &header, Vec::new());
        let parsed = mail_parser::MessageParser::default().parse(text.as_bytes()).unwrap();
        assert_eq!(parsed.to().unwrap().first().unwrap().name(), Some("Ann A"));
        let subject = parsed.subject().unwrap();
        assert!(subject.starts_with("Auto: a word") && subject.ends_with('…'), "{subject}");
        assert_eq!(Vec::from_iter(parsed.references().unwrap().iter()), ["l@y", "m@y"]);
    }

    #[test]
    fn html_reply_has_plain_alternative_and_attachments() {
        let file = AttachmentFile::new("prix é.pdf", "application/pdf");
        let page = auto_reply(TextKind::Html, "<p>Back on <b>Monday</b></p>");
        let text = made(&page, "Subject: a\r\n", vec![(file, b"%PDF".to_vec())]);
        let parsed = mail_parser::MessageParser::default().parse(text.as_bytes()).unwrap();
        assert_eq!(parsed.body_text(0).unwrap().trim(), "Back on Monday");
        assert!(parsed.body_html(0).unwrap().contains("<b>Monday</b>"));
        let attached = parsed.attachments().next().unwrap();
        assert_eq!((attached.attachment_name(), &*attached.decoded()), (Some("prix é.pdf"), &b"%PDF"[..]));
    }

    #[test]
    fn mime_entity_keeps_only_content_headers() {
        let entity =
            "From: x@x.example\r\nContent-Type: text/plain; charset=utf-8\r\nBcc: y\r\n\r\nHello\r\n";
        let entity = auto_reply(TextKind::Mime, entity);
        let text = made(&entity, "", Vec::new());
        assert!(text.ends_with("Content-Type: text/plain; charset=utf-8\r\n\r\nHello\r\n"), "{text}");
        assert!(text.contains("Subject: Automated reply\r\n") && !text.contains("Bcc"), "{text}");
        let text = made(&auto_reply(TextKind::Mime, "Hello\r\n"), "", Vec::new());
        assert!(text.contains("Content-Type: text/plain") && text.contains("\r\n\r\nHello"), "{text}");
    }
}
