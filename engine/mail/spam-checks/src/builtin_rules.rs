//! Built-in rules: cheap tests of a message's structure, which patterns cannot express. Rules in
//! the rules file can refer to them by name.
//!
//! A test depends on the message alone, and uses neither the network nor any state. To add one,
//! extend [`BUILTIN_RULES`].

use crate::explain::printable;
use estafette_message::{HtmlStats, Link, LinkKind, Message, registrable_domain};
use estafette_model::{Phrase, phrase};

/// Newsletters hide a preview line of up to this length. They also hide the parts of their layout
/// for other screens, but those are small beside the visible text.
const PREVIEW_MAX_LETTERS: usize = 250;

/// A named test of a message.
#[derive(Debug)]
pub struct BuiltinRule {
    /// The name in rules files and explanations.
    pub name: &'static str,
    /// The score of a match. Rules with a score of 0 exist only for use in other rules.
    pub score: f64,
    test: fn(&View<'_>) -> bool,
}

/// Values that several tests need, computed once.
struct View<'a> {
    message: &'a Message<'a>,
    subject: &'a str,
    from: String,
    from_site: String,
    text_bytes: usize,
}

const fn rule(name: &'static str, score: f64, test: fn(&View<'_>) -> bool) -> BuiltinRule {
    BuiltinRule { name, score, test }
}

/// All built-in rules. The phrase `rule-NAME` describes each rule that has a score.
pub static BUILTIN_RULES: [BuiltinRule; 40] = [
    rule("NO_DATE", 0.8, |v| v.lacks("date")),
    rule("NO_MESSAGE_ID", 0.5, |v| v.lacks("message-id")),
    rule("NO_TO", 0.6, |v| v.lacks("to") && v.lacks("cc")),
    rule("NO_FROM", 1.5, |v| v.from.is_empty()),
    rule("NO_SUBJECT", 0.5, |v| v.subject.trim().is_empty()),
    rule("MULTIPLE_FROM", 1.5, |v| v.message.raw_fields("from").count() > 1),
    rule("SUBJECT_CAPS", 0.8, |v| is_loud(v.subject)),
    rule("SUBJECT_PUNCTUATION", 0.4, |v| v.subject.matches(['!', '?']).count() > 1),
    rule("SUBJECT_GAP", 1.2, |v| v.subject.contains("     ")),
    rule("SUBJECT_CODE", 0.8, |v| ends_with_code(v.subject)),
    rule("SUBJECT_MONEY", 0.3, |v| v.subject.contains(['$', '€', '£', '%'])),
    rule("SUBJECT_8BIT", 0.3, |v| v.message.raw_fields("subject").any(|field| !field.value().is_ascii())),
    rule("FROM_DIGITS", 0.4, |v| {
        v.from.split('@').next().unwrap_or_default().bytes().filter(u8::is_ascii_digit).count() > 3
    }),
    rule("REPLY_TO_MISMATCH", 0.3, |v| {
        v.message.field("reply-to").is_some_and(|to| !v.from_site.is_empty() && site_of(&to) != v.from_site)
    }),
    // The Message-ID domain differs from the From domain.
    rule("MESSAGE_ID_MISMATCH", 0.0, |v| {
        v.message.field("message-id").is_some_and(|id| site_of(&id) != v.from_site)
    }),
    rule("REPLY", -0.5, |v| !v.lacks("in-reply-to") || !v.lacks("references")),
    rule("FAKE_REPLY", 0.6, |v| {
        v.subject.get(..3).is_some_and(|re| re.eq_ignore_ascii_case("re:"))
            && v.lacks("in-reply-to")
            && v.lacks("references")
    }),
    // The message has mailing list headers.
    rule("LIST", 0.0, |v| !v.lacks("list-id") || !v.lacks("list-post") || !v.lacks("x-mailman-version")),
    // The message has a List-Unsubscribe header.
    rule("UNSUBSCRIBE", 0.0, |v| !v.lacks("list-unsubscribe")),
    // The message has a Precedence header.
    rule("PRECEDENCE", 0.0, |v| !v.lacks("precedence")),
    // The message has an X-Mailer or User-Agent header.
    rule("MAILER", 0.0, |v| !v.lacks("x-mailer") || !v.lacks("user-agent")),
    // The message has an HTML part.
    rule("HTML", 0.0, |v| v.message.texts().iter().any(|text| text.is_page())),
    rule("HTML_ONLY", 0.4, |v| {
        !v.message.texts().is_empty() && v.message.texts().iter().all(|text| text.is_page())
    }),
    rule("HIDDEN_TEXT", 1.5, |v| {
        v.html(|stats| stats.hidden_letters) > PREVIEW_MAX_LETTERS.max(v.text_bytes / 2)
    }),
    rule("SPLIT_WORDS", 1.8, |v| v.html(|stats| stats.broken_words) > 5),
    rule("HTML_SCRIPT", 1.0, |v| v.html(|stats| stats.scripts) > 0),
    rule("HTML_FORM", 0.4, |v| v.html(|stats| stats.forms) > 0),
    rule("IMAGES_ONLY", 0.8, |v| v.html(|stats| stats.images) > 0 && v.text_bytes < 200),
    rule("MASKED_LINK", 1.5, |v| v.message.links().iter().any(|link| link.is_masked())),
    rule("NUMERIC_LINK", 1.5, |v| v.message.links().iter().any(is_numeric)),
    rule("FROM_DOMAIN_LINK", -0.2, |v| v.anchors().any(|link| link.site() == v.from_site)),
    rule("OFFSITE_LINKS", 0.2, |v| {
        let mut sites = v.anchors().map(Link::site).filter(|site| !site.is_empty()).peekable();
        sites.peek().is_some() && sites.all(|site| site != v.from_site)
    }),
    // The message has more than ten links.
    rule("MANY_LINKS", 0.0, |v| v.anchors().count() > 10),
    // The message has no links.
    rule("NO_LINKS", 0.0, |v| v.message.links().is_empty()),
    // The message has attachments.
    rule("ATTACHMENTS", 0.0, |v| !v.message.files().is_empty()),
    // The text is shorter than 300 bytes.
    rule("SHORT", 0.0, |v| v.text_bytes < 300),
    // The text is longer than 5,000 bytes.
    rule("LONG", 0.0, |v| v.text_bytes > 5000),
    rule("TEXT_CAPS", 0.8, |v| v.message.shown().any(is_loud)),
    rule("PRIORITY", 0.3, |v| {
        v.message.field("x-priority").is_some_and(|priority| priority.trim_start().starts_with(['1', '2']))
    }),
    // The From header has no display name.
    rule("NO_NAME", 0.0, |v| {
        v.from.trim_start().trim_start_matches('<').starts_with(|c: char| c.is_alphanumeric())
            && !v.from.contains(' ')
    }),
];

impl BuiltinRule {
    /// Returns the description for a matching message. It names the link that matched, if any.
    pub(crate) fn describe(&self, message: &Message<'_>) -> Phrase {
        // A rule without a score is never shown.
        if self.score == 0.0 {
            return Phrase::default();
        }
        let mut links = message.links().iter();
        let link = match self.name {
            "MASKED_LINK" => links.find(|link| link.is_masked()).map(|link| {
                let shown = printable(link.shown.as_deref().unwrap_or_default());
                phrase!("leads-to", shown = shown, target = printable(link_name(link)))
            }),
            "NUMERIC_LINK" => links.find(|link| is_numeric(link)).map(|link| printable(link.host()).into()),
            _ => None,
        };
        let description = Phrase::coded(format!("rule-{}", self.name));
        match link {
            Some(link) => phrase!("named", part = description, name = link),
            None => description,
        }
    }

    /// Returns whether the match in this message is a usual feature of newsletters and receipts.
    pub(crate) fn is_usual_in_signed_mail(&self, message: &Message<'_>) -> bool {
        match self.name {
            // A preview line, Outlook's conditional comments, and a mailing service's links.
            "HIDDEN_TEXT" | "SPLIT_WORDS" | "OFFSITE_LINKS" => true,
            // Click tracking masks the sender's own site, whereas phishing displays another's.
            "MASKED_LINK" => {
                let own = message.authors().first().map(|author| site_of(author));
                let mut masked = message.links().iter().filter(|link| link.is_masked());
                masked.all(|link| link.shown_site() == own.as_deref())
            }
            _ => false,
        }
    }
}

/// Returns the host by which explanations name a link. The path is omitted, because it may be long
/// or identify the recipient.
pub(crate) fn link_name(link: &Link) -> &str {
    if link.host().is_empty() { &link.target } else { link.host() }
}

fn is_numeric(link: &Link) -> bool {
    let host = link.host();
    link.kind == LinkKind::Anchor && !host.is_empty() && host.bytes().all(|b| b.is_ascii_digit() || b == b'.')
}

impl View<'_> {
    fn lacks(&self, name: &str) -> bool {
        !self.message.has(name)
    }

    fn html(&self, count: impl Fn(&HtmlStats) -> usize) -> usize {
        self.message.texts().iter().map(|text| count(&text.stats)).sum()
    }

    fn anchors(&self) -> impl Iterator<Item = &Link> {
        self.message.links().iter().filter(|link| link.kind == LinkKind::Anchor)
    }
}

/// Returns the indexes in [`BUILTIN_RULES`] of the rules that match a message.
pub fn matching_builtins(message: &Message<'_>) -> Vec<usize> {
    let from = message.field("from").unwrap_or_default();
    let view = View {
        message,
        subject: message.subject(),
        from_site: site_of(&from),
        from,
        text_bytes: message.shown().map(|text| text.trim().len()).sum(),
    };
    BUILTIN_RULES.iter().enumerate().filter(|(_, rule)| (rule.test)(&view)).map(|(at, _)| at).collect()
}

/// Returns the registrable domain of the last address in a header value.
fn site_of(field: &str) -> String {
    let domain = field.rsplit('@').next().filter(|_| field.contains('@')).unwrap_or_default();
    let end = domain.find(|c: char| !c.is_alphanumeric() && !matches!(c, '.' | '-')).unwrap_or(domain.len());
    registrable_domain(&domain.get(..end).unwrap_or_default().to_ascii_lowercase()).to_owned()
}

/// Returns whether a text has at least ten ASCII letters, of which most are capitals.
fn is_loud(text: &str) -> bool {
    let capitals = count(text, u8::is_ascii_uppercase);
    let small = count(text, u8::is_ascii_lowercase);
    capitals + small > 9 && capitals > small
}

/// Counts matching bytes. The chunks are short enough for `u8` counters, which vectorize well.
fn count(text: &str, is_counted: impl Fn(&u8) -> bool) -> usize {
    const PIECE_BYTES: usize = 7 * 32;
    let pieces = text.as_bytes().chunks(PIECE_BYTES);
    let counted = |piece: &[u8]| piece.iter().fold(0u8, |n, byte| n.wrapping_add(u8::from(is_counted(byte))));
    pieces.map(|piece| usize::from(counted(piece))).sum()
}

/// Returns whether the last word mixes letters and digits, or has five letters or more but no
/// vowel.
fn ends_with_code(subject: &str) -> bool {
    let Some(last) = subject.split_whitespace().next_back().filter(|last| (5..=40).contains(&last.len()))
    else {
        return false;
    };
    let last = last.trim_matches(|c: char| !c.is_alphanumeric());
    let digits = last.bytes().filter(u8::is_ascii_digit).count();
    let has_vowel =
        last.bytes().any(|b| matches!(b.to_ascii_lowercase(), b'a' | b'e' | b'i' | b'o' | b'u' | b'y'));
    let is_word = last.bytes().all(|b| b.is_ascii_alphanumeric());
    is_word && last.len() >= 5 && ((digits > 1 && digits < last.len()) || (!has_vowel && digits == 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(message: &str) -> Vec<&'static str> {
        let message = Message::read(message.as_bytes(), true);
        matching_builtins(&message)
            .into_iter()
            .filter_map(|at| BUILTIN_RULES.get(at))
            .map(|rule| rule.name)
            .collect()
    }

    #[test]
    fn names_are_unique() {
        let mut all: Vec<_> = BUILTIN_RULES.iter().map(|rule| rule.name).collect();
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), BUILTIN_RULES.len());
    }

    #[test]
    fn a_preview_line_is_not_hidden_text() {
        let is_hidden = |hidden: &str, shown: &str| {
            names(&format!("Content-Type: text/html\r\n\r\n<p hidden>{hidden}</p>{shown}"))
                .contains(&"HIDDEN_TEXT")
        };
        assert!(!is_hidden(&format!("{}{}", "preview ".repeat(15), "&zwnj;&nbsp;".repeat(200)), "Hello"));
        assert!(!is_hidden(&"menu ".repeat(100), &"news ".repeat(400)));
        assert!(is_hidden(&"padding ".repeat(100), "Hello"));
    }

    #[test]
    fn builtin_rules_match() {
        let found = names(
            "From: A B <a123456@x.example>\r\nTo: b@y.example\r\nDate: d\r\nMessage-ID: <1@x.example>\r\n\
             Subject: GET RICH QUICKLY!!     x7k29\r\nContent-Type: text/html\r\n\r\n\
             <a href=\"http://192.0.2.1/\">http://www.bank.example/</a>",
        );
        for name in [
            "SUBJECT_CAPS",
            "SUBJECT_PUNCTUATION",
            "SUBJECT_GAP",
            "SUBJECT_CODE",
            "FROM_DIGITS",
            "MASKED_LINK",
            "NUMERIC_LINK",
        ] {
            assert!(found.contains(&name), "{name} {found:?}");
        }
        assert!(!found.contains(&"NO_TO") && !found.contains(&"MESSAGE_ID_MISMATCH"), "{found:?}");
    }
}
