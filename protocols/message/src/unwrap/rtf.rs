//! Reads the RTF body of an Outlook item (MS-OXRTFCP, MS-OXRTFEX, RTF 1.9.1).
//!
//! RTF that encapsulates HTML or plain text yields that original. Other RTF becomes HTML with its
//! emphasis, colours, links and tables. The HTML is as untrusted as that of any message.
//!
//! Invariant: the input is read once and without recursion, and the caller limits the output.

use super::tnef::{Input, encoding};
use encoding_rs::{Encoding, WINDOWS_1252};
use std::collections::BTreeMap;
use std::mem::take;

/// The initial dictionary of compressed RTF (MS-OXRTFCP §2.1.2.1).
const DICTIONARY: &[u8; 207] = b"{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \\froman \
    \\fswiss \\fmodern \\fscript \\fdecor MS Sans SerifSymbolArialTimes New RomanCourier{\\colortbl\\red0\
    \\green0\\blue0\r\n\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx";
const WINDOW_BYTES: usize = 4096;
/// The most groups inside each other.
const DEPTH_MAX: usize = 1024;
/// The most fonts, and the most colours.
const TABLE_MAX: usize = 4096;
/// The longest instruction of a field, in bytes.
const INSTRUCTION_MAX_BYTES: usize = 4096;
/// Backgrounds are dropped, so a colour whose channels are all above this value would be unreadable.
const LIGHT: u8 = 200;
/// The `\fcharset` of Symbol and Wingdings.
const SYMBOL_CHARSET: i32 = 2;

/// Returns at most `limit` bytes of a compressed RTF body, and whether that is all of it.
pub fn decompress(compressed: &[u8], limit: usize) -> (Vec<u8>, bool) {
    let mut out = DICTIONARY.to_vec();
    let is_whole = expand(Input(compressed), &mut out, limit.saturating_add(DICTIONARY.len())).is_some();
    out.drain(..DICTIONARY.len());
    let is_whole = is_whole && out.len() <= limit;
    out.truncate(limit);
    (out, is_whole)
}

fn expand(mut input: Input<'_>, out: &mut Vec<u8>, limit: usize) -> Option<()> {
    let _sizes = input.bytes(8)?;
    let method = input.bytes(4)?;
    let _checksum = input.bytes(4)?;
    if method != b"LZFu" {
        return (method == b"MELA").then(|| out.extend_from_slice(input.0));
    }
    while out.len() <= limit {
        let [control] = input.array()?;
        for bit in 0..8 {
            if (control >> bit) & 1 == 0 {
                out.extend_from_slice(input.bytes(1)?);
                continue;
            }
            let reference = usize::from(u16::from_be_bytes(input.array()?));
            let distance = (out.len() + WINDOW_BYTES - (reference >> 4)) % WINDOW_BYTES;
            if distance == 0 {
                return Some(());
            }
            for _ in 0..(reference & 0xf) + 2 {
                let earlier = out.len().checked_sub(distance).and_then(|index| out.get(index)).copied();
                out.push(earlier.unwrap_or(0));
            }
        }
    }
    None
}

enum Token<'a> {
    Open,
    Close,
    /// A control word or symbol, and its parameter.
    Control(&'a str, Option<i32>),
    Byte(u8),
}

fn token<'a>(input: &mut Input<'a>) -> Option<Token<'a>> {
    fn run<'a>(input: &mut Input<'a>, belongs: impl Fn(&u8) -> bool) -> Option<&'a str> {
        str::from_utf8(input.bytes(input.0.iter().take_while(|byte| belongs(byte)).count())?).ok()
    }
    run(input, |byte| matches!(byte, b'\r' | b'\n' | 0))?;
    match input.array()? {
        [b'{'] => return Some(Token::Open),
        [b'}'] => return Some(Token::Close),
        [b'\\'] => {}
        [byte] => return Some(Token::Byte(byte)),
    }
    let word = run(input, u8::is_ascii_alphabetic)?;
    if word.is_empty() {
        return Some(match input.bytes(1)? {
            b"'" => {
                let digits = str::from_utf8(input.bytes(2)?).unwrap_or_default();
                Token::Byte(u8::from_str_radix(digits, 16).unwrap_or(b'?'))
            }
            [byte @ (b'\\' | b'{' | b'}')] => Token::Byte(*byte),
            symbol => Token::Control(str::from_utf8(symbol).unwrap_or_default(), None),
        });
    }
    let sign = if let [b'-', b'0'..=b'9', ..] = input.0 { input.bytes(1).map(|_| -1)? } else { 1 };
    let number = run(input, u8::is_ascii_digit)?.parse().ok().map(|number: i32| sign * number);
    input.0 = input.0.strip_prefix(b" ").unwrap_or(input.0);
    if word == "bin" {
        input.bytes(usize::try_from(number.unwrap_or(0)).unwrap_or(0))?;
    }
    Some(Token::Control(word, number))
}

/// The format from which the RTF was made.
#[derive(Clone, Copy, Default, PartialEq)]
enum Origin {
    #[default]
    Native,
    Html,
    Text,
}

/// Where the text of a group goes.
#[derive(Clone, Copy, Default, PartialEq)]
enum Destination {
    #[default]
    Body,
    Markup,
    Fonts,
    Colours,
    Instruction,
    Ignored,
}

#[derive(Clone, Copy, Default, PartialEq)]
struct Style {
    /// Bold, italic, underlined and struck through.
    emphasis: [bool; 4],
    colour: Option<[u8; 3]>,
    is_link: bool,
}

/// The state that ends with a group.
#[derive(Clone, Copy, Default)]
struct Group {
    destination: Destination,
    style: Style,
    font: Option<i32>,
    /// The number of characters that follow `\u` for readers without Unicode.
    fallback: Option<i32>,
    is_hidden: bool,
    /// Whether `\htmlrtf` has marked the text as no part of the HTML.
    is_rtf_only: bool,
    is_in_table: bool,
}

/// The HTML of native RTF.
#[derive(Default)]
struct Page {
    done: String,
    row: String,
    /// The current paragraph or cell.
    block: String,
    style: Style,
    end_tags: String,
    is_in_table: bool,
    has_text: bool,
}

impl Page {
    fn set_style(&mut self, style: Style, link: &str) {
        if style == self.style {
            return;
        }
        self.style = style;
        self.block += &take(&mut self.end_tags);
        let link = style.is_link.then(|| ("a", format!(" href=\"{}\"", htmlize::escape_attribute(link))));
        let colour = style.colour.map(|rgb| ("span", format!(" style=\"color:#{}\"", hex::encode(rgb))));
        let emphasis = ["b", "i", "u", "s"].into_iter().zip(style.emphasis).filter(|(_, is_on)| *is_on);
        for (tag, attributes) in
            link.into_iter().chain(colour).chain(emphasis.map(|(tag, _)| (tag, String::new())))
        {
            self.block.extend(["<", tag, &attributes, ">"]);
            self.end_tags.insert_str(0, &format!("</{tag}>"));
        }
    }

    fn take_block(&mut self) -> String {
        self.set_style(Style::default(), "");
        take(&mut self.block)
    }

    fn end_cell(&mut self) {
        let cell = self.take_block();
        self.row.extend(["<td valign=\"top\">", &cell, "</td>"]);
    }

    fn end_row(&mut self) {
        if !self.row.is_empty() {
            let table = if self.is_in_table { "" } else { "<table cellpadding=\"4\">" };
            self.done.extend([table, "<tr>", &take(&mut self.row), "</tr>"]);
            self.is_in_table = true;
        }
    }

    fn end_paragraph(&mut self) {
        self.end_row();
        let text = self.take_block();
        let table = if take(&mut self.is_in_table) { "</table>" } else { "" };
        self.done.extend([table, "<div>", if text.is_empty() { "<br>" } else { &text }, "</div>"]);
    }

    fn finish(mut self) -> String {
        self.end_paragraph();
        let body = self.done.trim_end_matches("<div><br></div>");
        if self.has_text {
            format!("<div style=\"white-space:pre-wrap\">{body}</div>")
        } else {
            String::new()
        }
    }
}

#[derive(Default)]
struct Reader {
    origin: Origin,
    encoding: Option<&'static Encoding>,
    default_font: i32,
    charsets: BTreeMap<i32, i32>,
    colours: Vec<[u8; 3]>,
    colour: [u8; 3],
    group: Group,
    outer: Vec<Group>,
    /// Text that is not decoded yet, because a character may have several bytes.
    pending: Vec<u8>,
    high_surrogate: Option<u16>,
    /// The characters of a fallback that are still to be skipped.
    skipped: i32,
    /// Whether `\*` has marked the next control word as a destination that may be ignored.
    is_optional: bool,
    instruction: String,
    link: String,
    page: Page,
    has_picture: bool,
}

impl Reader {
    fn flush(&mut self) {
        if self.pending.is_empty() {
            return;
        }
        let font = self.group.font.unwrap_or(self.default_font);
        let charset =
            self.charsets.get(&font).copied().filter(|_| self.group.destination == Destination::Body);
        let bytes = take(&mut self.pending);
        if charset == Some(SYMBOL_CHARSET) && self.origin == Origin::Native && bytes.trim_ascii().len() == 1 {
            return self.write(&bytes.into_iter().map(symbol).collect::<String>());
        }
        let encoding = charset.and_then(codepage).map(encoding).or(self.encoding).unwrap_or(WINDOWS_1252);
        self.write(&encoding.decode_without_bom_handling(&bytes).0);
    }

    fn write(&mut self, text: &str) {
        match (self.group.destination, self.origin) {
            (Destination::Instruction, _) if self.instruction.len() + text.len() <= INSTRUCTION_MAX_BYTES => {
                self.instruction += text;
            }
            (Destination::Markup, _) | (Destination::Body, Origin::Text) => self.page.done += text,
            (Destination::Body, Origin::Html) if !self.group.is_rtf_only => {
                // An entity of the original is markup, so these characters stand for themselves.
                self.page.done += &htmlize::escape_text(text);
            }
            (Destination::Body, Origin::Native) if !self.group.is_hidden => {
                self.page.set_style(self.group.style, &self.link);
                self.page.has_text |= !text.trim().is_empty();
                self.page.block += &htmlize::escape_text(text).replace("\r\n", "<br>");
            }
            _ => {}
        }
    }

    fn unicode(&mut self, number: i32) {
        let [low, high, ..] = number.to_le_bytes();
        self.skipped = self.group.fallback.unwrap_or(1);
        match (u16::from_le_bytes([low, high]), self.high_surrogate.take()) {
            (unit @ 0xd800..=0xdbff, _) => self.high_surrogate = Some(unit),
            (0xf020..=0xf0ff, _) => self.write(&symbol(low).to_string()),
            (unit, Some(first)) => self.write(&String::from_utf16_lossy(&[first, unit])),
            (unit, None) => self.write(&String::from_utf16_lossy(&[unit])),
        }
    }

    /// The destination that a control word begins.
    fn destination(&mut self, word: &str) -> Option<Destination> {
        let is_optional = take(&mut self.is_optional);
        Some(match word {
            "htmltag" if self.origin == Origin::Html => Destination::Markup,
            "fonttbl" => Destination::Fonts,
            "colortbl" => Destination::Colours,
            "fldinst" => {
                self.instruction.clear();
                Destination::Instruction
            }
            "pict" | "shppict" | "shp" | "object" | "footnote" => {
                self.has_picture |= self.origin == Origin::Native;
                Destination::Ignored
            }
            "stylesheet" | "info" | "header" | "footer" | "nonshppict" | "nonesttables" => {
                Destination::Ignored
            }
            "pntext" | "listtext" if self.origin == Origin::Html => Destination::Ignored,
            _ => is_optional.then_some(Destination::Ignored)?,
        })
    }

    fn control(&mut self, word: &str, number: Option<i32>) {
        if let Some(destination) = self.destination(word) {
            self.group.destination = destination;
            return;
        }
        let value = number.unwrap_or(0);
        let is_on = number != Some(0);
        let is_page = self.origin == Origin::Native && self.group.destination == Destination::Body;
        let group = &mut self.group;
        let [channel, ..] = value.to_le_bytes();
        match word {
            "*" => self.is_optional = true,
            "fromhtml" if is_on && !self.page.has_text => self.origin = Origin::Html,
            "fromtext" if !self.page.has_text => self.origin = Origin::Text,
            "htmlrtf" => group.is_rtf_only = is_on,
            "ansicpg" => self.encoding = Some(encoding(value.unsigned_abs())),
            "deff" => self.default_font = value,
            "f" => group.font = number,
            "fcharset" if self.charsets.len() < TABLE_MAX => self.charsets.extend(group.font.zip(number)),
            "red" => self.colour[0] = channel,
            "green" => self.colour[1] = channel,
            "blue" => self.colour[2] = channel,
            "uc" => group.fallback = number,
            "u" => self.unicode(value),
            "b" => group.style.emphasis[0] = is_on,
            "i" => group.style.emphasis[1] = is_on,
            "ul" | "ulnone" => group.style.emphasis[2] = is_on && word == "ul",
            "strike" => group.style.emphasis[3] = is_on,
            "v" => group.is_hidden = is_on,
            "cf" => {
                let colour = usize::try_from(value).ok().and_then(|index| self.colours.get(index)).copied();
                group.style.colour =
                    colour.filter(|rgb| *rgb != [0; 3] && rgb.iter().any(|one| *one <= LIGHT));
            }
            "plain" => {
                group.style = Style { is_link: group.style.is_link, ..Style::default() };
                group.font = None;
                group.is_hidden = false;
            }
            "fldrslt" => {
                self.page.set_style(Style::default(), "");
                self.link = link_of(&take(&mut self.instruction)).unwrap_or_default().to_owned();
                group.style.is_link = !self.link.is_empty();
            }
            "pard" | "intbl" => group.is_in_table = word == "intbl",
            "cell" if is_page => self.page.end_cell(),
            "row" if is_page => self.page.end_row(),
            "par" | "\r" | "\n" if is_page && !group.is_in_table => self.page.end_paragraph(),
            other => special(other).into_iter().for_each(|text| self.write(text)),
        }
    }

    /// Returns `None` unless the whole document is read.
    fn read(&mut self, mut input: Input<'_>, limit: usize) -> Option<()> {
        while self.page.done.len() + self.page.row.len() + self.page.block.len() + self.pending.len() <= limit
        {
            let token = token(&mut input)?;
            if !matches!(token, Token::Byte(_)) {
                self.flush();
            }
            match token {
                Token::Open if self.outer.len() >= DEPTH_MAX => return None,
                Token::Open => {
                    self.outer.push(self.group);
                    self.skipped = 0;
                }
                Token::Close if self.outer.len() == 1 => return Some(()),
                Token::Close => {
                    self.group = self.outer.pop()?;
                    self.skipped = 0;
                }
                _ if self.group.destination == Destination::Ignored => {}
                _ if self.skipped > 0 => self.skipped -= 1,
                Token::Control(word, number) => self.control(word, number),
                Token::Byte(b';') if self.group.destination == Destination::Colours => {
                    self.colours.extend((self.colours.len() < TABLE_MAX).then_some(take(&mut self.colour)));
                }
                Token::Byte(byte) => self.pending.push(byte),
            }
        }
        None
    }
}

fn special(word: &str) -> Option<&'static str> {
    Some(match word {
        "par" | "line" | "page" | "sect" | "\r" | "\n" => "\r\n",
        "tab" | "nestcell" => "\t",
        "emspace" | "enspace" => " ",
        "~" => "\u{a0}",
        "_" => "\u{2011}",
        "endash" => "–",
        "emdash" => "—",
        "lquote" => "‘",
        "rquote" => "’",
        "ldblquote" => "“",
        "rdblquote" => "”",
        "bullet" => "•",
        _ => return None,
    })
}

/// Outlook uses the symbol fonts for smileys, arrows and bullets.
fn symbol(byte: u8) -> char {
    match byte {
        b'J' => '☺',
        b'L' => '☹',
        0xe0 | 0xe8 => '→',
        0x80.. => '•',
        other => other.into(),
    }
}

/// The code page of a `\fcharset`.
fn codepage(charset: i32) -> Option<u32> {
    Some(match charset {
        0 => 1252,
        77 => 10000,
        128 => 932,
        129 => 949,
        134 => 936,
        136 => 950,
        161 => 1253,
        162 => 1254,
        163 => 1258,
        177 => 1255,
        178 => 1256,
        186 => 1257,
        204 => 1251,
        222 => 874,
        238 => 1250,
        _ => return None,
    })
}

fn link_of(instruction: &str) -> Option<&str> {
    let rest = instruction.trim_start().strip_prefix("HYPERLINK")?.trim_start();
    let target = rest.strip_prefix('"').map_or(rest.split(' '), |quoted| quoted.split('"')).next()?;
    let scheme = target.split_once(':')?.0.as_bytes();
    super::is_any(scheme, &["http", "https", "mailto", "tel", "sip"]).then_some(target)
}

/// The content of an RTF document.
#[derive(Debug)]
pub struct Converted {
    /// HTML or plain text. It is empty if the document has no text.
    pub text: String,
    /// Whether `text` is HTML.
    pub is_html: bool,
    /// Whether content is missing: a picture, or all that follows a fault or the limit.
    pub is_partial: bool,
    /// Whether a fault or the limit has ended the conversion.
    pub is_cut: bool,
}

/// Converts an RTF document into at most `limit` bytes.
pub fn convert(rtf: &[u8], limit: usize) -> Converted {
    let mut reader = Reader::default();
    let is_whole = rtf.is_empty() || (rtf.starts_with(b"{\\rt") && reader.read(Input(rtf), limit).is_some());
    reader.flush();
    let mut text = if reader.origin == Origin::Native { reader.page.finish() } else { reader.page.done };
    let is_cut = !is_whole || text.len() > limit;
    let is_partial = is_cut || reader.has_picture;
    text.truncate(text.floor_char_boundary(limit));
    Converted { text, is_html: reader.origin != Origin::Text, is_partial, is_cut }
}
