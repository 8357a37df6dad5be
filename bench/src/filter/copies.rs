//! Generates variants of a bulk message from a seed, as spammers do. Each variant is a complete
//! message. A third keep the identifiers of the original, a third have their own, and a third also
//! pose as replies.

use crate::message::Dice;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_spam_checks::Message;

/// A technique for varying a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Names,
    Words,
    Tokens,
    Comments,
    Wrapping,
    Base64,
    QuotedPrintable,
    Boundaries,
    ZeroWidth,
    LookAlikes,
    Synonyms,
    Padding,
    Several,
    AnyWord,
    Sentences,
}

/// The techniques that have a target, with their descriptions.
pub(super) const KINDS: [(Kind, &str); 13] = [
    (Kind::Names, "the recipient's name in greeting, text and subject"),
    (Kind::Words, "a random word after every tenth"),
    (Kind::Tokens, "random letters and digits in text and subject"),
    (Kind::Comments, "comments and empty tags within words"),
    (Kind::Wrapping, "other line ends and spaces"),
    (Kind::Base64, "base64"),
    (Kind::QuotedPrintable, "quoted-printable, more than needed"),
    (Kind::Boundaries, "another structure with other boundaries"),
    (Kind::ZeroWidth, "signs without width"),
    (Kind::LookAlikes, "letters that look alike"),
    (Kind::Synonyms, "every fifth word of four letters or more replaced"),
    (Kind::Padding, "40 to 240 random words at the end"),
    (Kind::Several, "three or four of these at once"),
];

/// Techniques that are known to evade detection often. They have no target.
pub(super) const HARDER: [(Kind, &str); 2] = [
    (Kind::AnyWord, "harder: every seventh word replaced, the short ones too"),
    (Kind::Sentences, "harder: 40 to 240 words of good mail at the end"),
];

/// The text used to vary messages.
pub(super) struct Stock {
    /// Distinct words.
    pub(super) words: Vec<String>,
    /// The running text of ham.
    pub(super) prose: Vec<String>,
}

struct Draft {
    /// The Message-ID and threading headers.
    ids: String,
    subject: String,
    text: String,
    is_page: bool,
    encoding: Encoding,
    has_parts: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Plain,
    Base64,
    QuotedPrintable,
}

/// A copy of a message, varied.
pub(super) fn copy(of: &Message<'_>, kind: Kind, stock: &Stock, dice: &mut Dice) -> Vec<u8> {
    let shown = of.texts().iter().filter(|text| text.is_shown);
    let (ids, answers) = identity(of, dice);
    let mut draft = Draft {
        ids,
        subject: format!("{answers}{}", of.field("subject").unwrap_or_default()),
        text: shown.clone().map(|text| text.source.as_str()).collect::<Vec<_>>().join("\n"),
        is_page: shown.clone().any(|text| text.is_page()),
        encoding: Encoding::Plain,
        has_parts: false,
    };
    if kind == Kind::Several {
        let mut left: Vec<Kind> =
            KINDS.iter().map(|(kind, _)| *kind).filter(|kind| *kind != Kind::Several).collect();
        for _ in 0..3 + dice.below(2) {
            let kind = left.swap_remove(dice.below(left.len()));
            draft.vary(kind, stock, dice);
        }
    } else {
        draft.vary(kind, stock, dice);
    }
    draft.write(dice)
}

/// Picks the identifying headers and the subject prefix of a variant.
fn identity(of: &Message<'_>, dice: &mut Dice) -> (String, &'static str) {
    let new = format!("Message-ID: <{}@{}.example>\r\n", token(12, dice), token(6, dice));
    match dice.below(3) {
        0 => {
            let names = ["Message-ID", "In-Reply-To", "References"];
            let fields = names.into_iter().filter_map(|name| Some((name, of.field(name)?)));
            (fields.map(|(name, value)| format!("{name}: {}\r\n", one_line(&value))).collect(), "")
        }
        1 => (new, ""),
        _ => (format!("{new}References: <news@list.example>\r\n"), "Re: "),
    }
}

fn one_line(text: &str) -> String {
    text.replace(['\r', '\n'], " ")
}

fn pick<'a>(words: &'a [String], dice: &mut Dice) -> &'a str {
    words.get(dice.below(words.len())).map_or("word", String::as_str)
}

fn token(length: usize, dice: &mut Dice) -> String {
    const SIGNS: &[u8] = b"abcdefghijklmnopqrstuvwxyz0123456789";
    (0..length).filter_map(|_| SIGNS.get(dice.below(SIGNS.len()))).map(|sign| char::from(*sign)).collect()
}

fn chance(percent: usize, dice: &mut Dice) -> bool {
    dice.below(100) < percent
}

/// Gives each word outside of tags to `edit`, which writes what stands in its place.
fn edited(text: &str, is_page: bool, mut edit: impl FnMut(&str, &mut String)) -> String {
    let mut out = String::with_capacity(text.len() * 2);
    let mut rest = text;
    while !rest.is_empty() {
        let tag = if is_page && rest.starts_with('<') { rest.find('>').map(|end| end + 1) } else { None };
        let space = rest.find(|c: char| !c.is_whitespace()).unwrap_or(rest.len());
        let taken = tag.unwrap_or(space);
        if taken > 0 {
            out.push_str(rest.get(..taken).unwrap_or_default());
            rest = rest.get(taken..).unwrap_or_default();
            continue;
        }
        let end = rest.char_indices().skip(1).find(|(_, c)| c.is_whitespace() || (is_page && *c == '<'));
        let (word, after) = rest.split_at(end.map_or(rest.len(), |(at, _)| at));
        edit(word, &mut out);
        rest = after;
    }
    out
}

/// Letters of other alphabets, accents and digits that look like a letter.
fn alike(letter: char) -> &'static [char] {
    match letter {
        'a' => &['а', 'ａ', 'ɑ', 'á', '@'],
        'c' => &['с', 'ç'],
        'e' => &['е', 'ｅ', 'é', '3'],
        'i' => &['і', 'ï', '1'],
        'n' => &['ñ', 'ｎ'],
        'o' => &['о', 'ο', 'ö', '0'],
        'p' => &['р', 'ｐ'],
        's' => &['ѕ', 'ｓ', '$'],
        'A' => &['А', 'Α'],
        'E' => &['Е', 'Ε'],
        'O' => &['О', 'Ο'],
        'T' => &['Т', 'Τ'],
        _ => &[],
    }
}

impl Draft {
    fn vary(&mut self, kind: Kind, Stock { words, prose }: &Stock, dice: &mut Dice) {
        match kind {
            Kind::Names => self.address_somebody(words, dice),
            Kind::Words => self.insert(10, dice, |dice| pick(words, dice).to_owned()),
            Kind::Tokens => {
                self.insert(5, dice, |dice| token(2 + dice.below(14), dice));
                self.subject.push_str(&format!(" {}", token(9, dice)));
            }
            Kind::Comments => self.break_words(dice),
            Kind::Wrapping => self.wrap(dice),
            Kind::Base64 => self.encoding = Encoding::Base64,
            Kind::QuotedPrintable => self.encoding = Encoding::QuotedPrintable,
            Kind::Boundaries => self.has_parts = true,
            Kind::ZeroWidth => {
                const SIGNS: [char; 5] = ['\u{200b}', '\u{200c}', '\u{ad}', '\u{feff}', '\u{2060}'];
                self.each_letter(|letter, out| {
                    out.push(letter);
                    if chance(15, dice) {
                        out.extend(SIGNS.get(dice.below(SIGNS.len())));
                    }
                });
            }
            Kind::LookAlikes => self.each_letter(|letter, out| {
                let alike = alike(letter);
                let other = alike.get(dice.below(alike.len().max(1))).filter(|_| chance(20, dice));
                out.push(other.copied().unwrap_or(letter));
            }),
            Kind::Synonyms => self.replace(20, 4, words, dice),
            Kind::AnyWord => self.replace(14, 1, words, dice),
            Kind::Padding => {
                let padding: Vec<&str> = (0..40 + dice.below(200)).map(|_| pick(words, dice)).collect();
                self.pad(&padding.join(" "));
            }
            Kind::Sentences => {
                let start = dice.below(prose.len().saturating_sub(240));
                self.pad(&prose.get(start..start + 40 + dice.below(200)).unwrap_or(prose).join(" "));
            }
            Kind::Several => {}
        }
    }

    /// Replaces `percent` of the words that have at least `letters_min` letters.
    fn replace(&mut self, percent: usize, letters_min: usize, words: &[String], dice: &mut Dice) {
        self.text = edited(&self.text, self.is_page, |word, out| {
            let is_word = word.len() >= letters_min && word.bytes().all(|byte| byte.is_ascii_alphabetic());
            out.push_str(if is_word && chance(percent, dice) { pick(words, dice) } else { word });
        });
    }

    fn pad(&mut self, padding: &str) {
        let written = if self.is_page { format!("<p>{padding}</p>") } else { format!("\n\n{padding}\n") };
        self.text.push_str(&written);
    }

    fn address_somebody(&mut self, words: &[String], dice: &mut Dice) {
        let name = format!("{} {}", pick(words, dice), pick(words, dice));
        self.subject = format!("{name}, {}", self.subject);
        self.insert(2, dice, |_| name.clone());
        self.text = format!("Dear {name},\n{}", self.text);
    }

    /// Inserts text after `percent` of the words.
    fn insert(&mut self, percent: usize, dice: &mut Dice, mut more: impl FnMut(&mut Dice) -> String) {
        self.text = edited(&self.text, self.is_page, |word, out| {
            out.push_str(word);
            if chance(percent, dice) {
                out.push_str(&format!(" {}", more(dice)));
            }
        });
    }

    fn break_words(&mut self, dice: &mut Dice) {
        if !self.is_page {
            self.text = self.text.replace('&', "&amp;").replace('<', "&lt;").replace('\n', "<br>\n");
            self.is_page = true;
        }
        self.text = edited(&self.text, true, |word, out| {
            let middle = word.floor_char_boundary(word.len() / 2);
            if word.len() < 4 || word.contains('&') || !chance(40, dice) {
                return out.push_str(word);
            }
            let (start, end) = word.split_at(middle);
            let within =
                if chance(50, dice) { format!("<!-- {} -->", token(8, dice)) } else { "<b></b>".to_owned() };
            out.push_str(&format!("{start}{within}{end}"));
        });
    }

    fn wrap(&mut self, dice: &mut Dice) {
        const SPACES: [&str; 4] = ["  ", "\n", " \n ", "\t"];
        let mut out = String::with_capacity(self.text.len());
        for c in self.text.chars() {
            match c {
                '\n' if chance(50, dice) => out.push(' '),
                ' ' if chance(20, dice) => {
                    out.push_str(SPACES.get(dice.below(SPACES.len())).copied().unwrap_or(" "))
                }
                c => out.push(c),
            }
        }
        self.text = out;
    }

    fn each_letter(&mut self, mut edit: impl FnMut(char, &mut String)) {
        self.text = edited(&self.text, self.is_page, |word, out| {
            if word.contains('&') {
                return out.push_str(word);
            }
            word.chars().for_each(|letter| edit(letter, out));
        });
    }

    fn write(self, dice: &mut Dice) -> Vec<u8> {
        let (body, encoding) = match self.encoding {
            Encoding::Plain => (self.text.replace("\r\n", "\n").replace('\n', "\r\n"), "8bit"),
            Encoding::Base64 => {
                let encoded = BASE64_STANDARD.encode(&self.text);
                let lines = encoded.as_bytes().chunks(60 + 4 * dice.below(4));
                (lines.map(String::from_utf8_lossy).collect::<Vec<_>>().join("\r\n"), "base64")
            }
            Encoding::QuotedPrintable => (quoted(&self.text, dice), "quoted-printable"),
        };
        let kind = if self.is_page { "html" } else { "plain" };
        let part = format!(
            "Content-Type: text/{kind}; charset=utf-8\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{body}\r\n"
        );
        let head = format!(
            "From: <{}@{}.example>\r\nTo: <{}@example.net>\r\nSubject: {}\r\n{}MIME-Version: 1.0\r\n",
            token(6, dice),
            token(8, dice),
            token(6, dice),
            one_line(&self.subject),
            self.ids
        );
        if !self.has_parts {
            return format!("{head}{part}").into_bytes();
        }
        let boundary = token(30, dice);
        let other = token(20, dice);
        format!(
            "{head}Content-Type: multipart/alternative; boundary=\"{boundary}\"\r\n\r\n--{boundary}\r\n\
             Content-Type: text/plain\r\n\r\n{other}\r\n--{boundary}\r\n{part}\r\n--{boundary}--\r\n"
        )
        .into_bytes()
    }
}

fn quoted(text: &str, dice: &mut Dice) -> String {
    let mut out = String::new();
    let mut column = 0;
    for byte in text.bytes() {
        if byte == b'\n' {
            out.push_str("\r\n");
            column = 0;
            continue;
        }
        let is_plain = (b' '..=b'~').contains(&byte) && byte != b'=' && !chance(10, dice);
        let written = if is_plain { char::from(byte).to_string() } else { format!("={byte:02X}") };
        column += written.len();
        out.push_str(&written);
        if column > 70 {
            out.push_str("=\r\n");
            column = 0;
        }
    }
    out
}
