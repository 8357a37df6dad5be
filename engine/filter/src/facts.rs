//! What can be said of a message by looking at it alone, each by a name: for scoring rules (F-11), for the statistical judge,
//! and for people who ask why.
//!
//! A fact is true or not and costs little. To add one, add a line to [`FACTS`]. Must not: ask the network, remember anything.

use estafette_message::{HtmlStats, Link, LinkKind, Message, registrable_domain};

/// A property of messages.
#[derive(Debug)]
pub struct Fact {
    /// As rules and headers name it.
    pub name: &'static str,
    /// What it means, as people would say it.
    pub says: &'static str,
    /// Points that it adds by default; facts of 0 are for rules and for the statistical judge.
    pub points: f64,
    test: fn(&View<'_>) -> bool,
}

/// What several facts look at, made once.
struct View<'a> {
    message: &'a Message<'a>,
    subject: &'a str,
    from: String,
    from_site: String,
    text_bytes: usize,
}

const fn fact(name: &'static str, points: f64, says: &'static str, test: fn(&View<'_>) -> bool) -> Fact {
    Fact { name, says, points, test }
}

/// All facts. Their places are kept in learned state: new ones come at the end.
pub static FACTS: [Fact; 40] = [
    fact("NO_DATE", 0.8, "it has no date", |v| v.lacks("date")),
    fact("NO_MESSAGE_ID", 0.5, "it has no identifier", |v| v.lacks("message-id")),
    fact("NO_TO", 0.6, "it names no recipient", |v| v.lacks("to") && v.lacks("cc")),
    fact("NO_FROM", 1.5, "it names no author", |v| v.from.is_empty()),
    fact("NO_SUBJECT", 0.5, "it has no subject", |v| v.subject.trim().is_empty()),
    fact("TWO_FROM", 1.5, "it names its author twice", |v| v.message.raw_fields("from").count() > 1),
    fact("SUBJECT_CAPS", 0.8, "its subject is all in capitals", |v| is_loud(v.subject)),
    fact("SUBJECT_MARKS", 0.4, "its subject has more than one exclamation or question mark", |v| {
        v.subject.matches(['!', '?']).count() > 1
    }),
    fact("SUBJECT_GAP", 1.2, "its subject has a wide gap, as before a code that tells copies apart", |v| {
        v.subject.contains("     ")
    }),
    fact("SUBJECT_CODE", 0.8, "its subject ends with what looks like a code", |v| ends_with_code(v.subject)),
    fact("SUBJECT_MONEY", 0.3, "its subject speaks of money", |v| v.subject.contains(['$', '€', '£', '%'])),
    fact("SUBJECT_RAW", 0.3, "its subject has letters that were not encoded", |v| {
        v.message.raw_fields("subject").any(|field| !field.value().is_ascii())
    }),
    fact("FROM_NUMBERS", 0.4, "its author's address has many digits", |v| {
        v.from.split('@').next().unwrap_or_default().bytes().filter(u8::is_ascii_digit).count() > 3
    }),
    fact("REPLY_ELSEWHERE", 0.3, "answers go to another domain than its author's", |v| {
        v.message.field("reply-to").is_some_and(|to| !v.from_site.is_empty() && site_of(&to) != v.from_site)
    }),
    fact("ID_ELSEWHERE", 0.0, "its identifier is of another domain than its author", |v| {
        v.message.field("message-id").is_some_and(|id| site_of(&id) != v.from_site)
    }),
    fact("ANSWERS", -0.5, "it answers another message", |v| {
        !v.lacks("in-reply-to") || !v.lacks("references")
    }),
    fact("FALSE_ANSWER", 0.6, "its subject says that it answers, but it names no message", |v| {
        v.subject.get(..3).is_some_and(|re| re.eq_ignore_ascii_case("re:"))
            && v.lacks("in-reply-to")
            && v.lacks("references")
    }),
    fact("LIST", 0.0, "it comes from a mailing list", |v| {
        !v.lacks("list-id") || !v.lacks("list-post") || !v.lacks("x-mailman-version")
    }),
    fact("UNSUBSCRIBE", 0.0, "it can be unsubscribed from", |v| !v.lacks("list-unsubscribe")),
    fact("BULK", 0.0, "it says that it is sent to many", |v| !v.lacks("precedence")),
    fact("PROGRAM", 0.0, "it names the program that wrote it", |v| {
        !v.lacks("x-mailer") || !v.lacks("user-agent")
    }),
    fact("PAGE", 0.0, "it has a page", |v| v.message.texts().iter().any(|text| text.is_page())),
    fact("PAGE_ONLY", 0.4, "it has a page and no plain text", |v| {
        !v.message.texts().is_empty() && v.message.texts().iter().all(|text| text.is_page())
    }),
    fact("HIDDEN_TEXT", 1.5, "it has text that nobody can see", |v| v.html(|stats| stats.hidden_bytes) > 40),
    fact("BROKEN_WORDS", 1.8, "tags or comments break up its words", |v| {
        v.html(|stats| stats.broken_words) > 5
    }),
    fact("SCRIPT", 1.0, "its page has a script", |v| v.html(|stats| stats.scripts) > 0),
    fact("FORM", 0.4, "its page has a form", |v| v.html(|stats| stats.forms) > 0),
    fact("IMAGES_ONLY", 0.8, "it shows images and hardly any text", |v| {
        v.html(|stats| stats.images) > 0 && v.text_bytes < 200
    }),
    fact("MASKED_LINK", 1.5, "a link says one address and leads to another", |v| {
        v.message.links().iter().any(|link| link.is_masked())
    }),
    fact("NUMBER_LINK", 1.5, "a link leads to a bare network address", |v| {
        v.anchors()
            .map(Link::host)
            .any(|host| !host.is_empty() && host.bytes().all(|b| b.is_ascii_digit() || b == b'.'))
    }),
    fact("OWN_LINKS", -0.2, "it links to its author's domain", |v| {
        v.anchors().any(|link| link.site() == v.from_site)
    }),
    fact("FOREIGN_LINKS", 0.2, "it links, but never to its author's domain", |v| {
        let mut sites = v.anchors().map(Link::site).filter(|site| !site.is_empty()).peekable();
        sites.peek().is_some() && sites.all(|site| site != v.from_site)
    }),
    fact("MANY_LINKS", 0.0, "it has more than ten links", |v| v.anchors().count() > 10),
    fact("NO_LINKS", 0.0, "it has no links", |v| v.message.links().is_empty()),
    fact("FILES", 0.0, "it has attachments", |v| !v.message.files().is_empty()),
    fact("SHORT", 0.0, "it has less than 300 bytes of text", |v| v.text_bytes < 300),
    fact("LONG", 0.0, "it has more than 5,000 bytes of text", |v| v.text_bytes > 5000),
    fact("LOUD_TEXT", 0.8, "much of its text is in capitals", |v| v.message.shown().any(is_loud)),
    fact("PRIORITY", 0.3, "it says that it is urgent", |v| {
        v.message.field("x-priority").is_some_and(|priority| priority.trim_start().starts_with(['1', '2']))
    }),
    fact("NO_NAME", 0.0, "its author has no name beside the address", |v| {
        v.from.trim_start().trim_start_matches('<').starts_with(|c: char| c.is_alphanumeric())
            && !v.from.contains(' ')
    }),
];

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

/// The places in [`FACTS`] of what is true of a message.
pub fn facts(message: &Message<'_>) -> Vec<usize> {
    let from = message.field("from").unwrap_or_default();
    let view = View {
        message,
        subject: message.subject(),
        from_site: site_of(&from),
        from,
        text_bytes: message.shown().map(|text| text.trim().len()).sum(),
    };
    FACTS.iter().enumerate().filter(|(_, fact)| (fact.test)(&view)).map(|(at, _)| at).collect()
}

/// The owner of the domain of the last address in a field.
fn site_of(field: &str) -> String {
    let domain = field.rsplit('@').next().filter(|_| field.contains('@')).unwrap_or_default();
    let end = domain.find(|c: char| !c.is_alphanumeric() && !matches!(c, '.' | '-')).unwrap_or(domain.len());
    registrable_domain(&domain.get(..end).unwrap_or_default().to_ascii_lowercase()).to_owned()
}

/// More than half of its letters are capitals, and there are some.
fn is_loud(text: &str) -> bool {
    let (capitals, small) = (count(text, u8::is_ascii_uppercase), count(text, u8::is_ascii_lowercase));
    capitals + small > 9 && capitals > small
}

/// Bytes of a kind. Of as many as a byte can count, the processor looks at dozens at once.
fn count(text: &str, is_counted: impl Fn(&u8) -> bool) -> usize {
    const PIECE_BYTES: usize = 7 * 32;
    let pieces = text.as_bytes().chunks(PIECE_BYTES);
    let counted = |piece: &[u8]| piece.iter().fold(0u8, |n, byte| n.wrapping_add(u8::from(is_counted(byte))));
    pieces.map(|piece| usize::from(counted(piece))).sum()
}

/// A last word with letters and digits, or of many letters without a vowel.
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
        facts(&message).into_iter().filter_map(|at| FACTS.get(at)).map(|fact| fact.name).collect()
    }

    #[test]
    fn names_are_unique() {
        let mut all: Vec<_> = FACTS.iter().map(|fact| fact.name).collect();
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), FACTS.len());
    }

    #[test]
    fn what_is_true_of_a_message() {
        let found = names(
            "From: A B <a123456@x.example>\r\nTo: b@y.example\r\nDate: d\r\nMessage-ID: <1@x.example>\r\n\
             Subject: GET RICH QUICKLY!!     x7k29\r\nContent-Type: text/html\r\n\r\n\
             <a href=\"http://192.0.2.1/\">http://www.bank.example/</a>",
        );
        for name in [
            "SUBJECT_CAPS",
            "SUBJECT_MARKS",
            "SUBJECT_GAP",
            "SUBJECT_CODE",
            "FROM_NUMBERS",
            "MASKED_LINK",
            "NUMBER_LINK",
        ] {
            assert!(found.contains(&name), "{name} {found:?}");
        }
        assert!(!found.contains(&"NO_TO") && !found.contains(&"ID_ELSEWHERE"), "{found:?}");
    }
}
