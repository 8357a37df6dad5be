//! Reduces HTML to the text that a reader sees, without markup, comments and hidden text.
//!
//! No document tree is built. One pass over the bytes tracks only the elements that change the
//! visibility of their text. Inline tags do not split a word, so `V<b></b>iagra` is one word. Style
//! sheets and scripts are not evaluated.
//!
//! Every byte is examined a bounded number of times, and at most [`FRAMES_MAX`] elements are open.

mod lines;

pub(crate) use lines::first_lines;

use crate::entities;
use crate::link::{self, Link, LinkKind};
use memchr::{memchr, memchr_iter, memchr3, memmem};

/// The nesting depth of styled elements that is tracked. Deeper elements inherit their style.
const FRAMES_MAX: usize = 64;
/// Text is invisible if its RGB components differ from the background by at most this sum.
const SAME_COLOUR_MAX: u32 = 48;
/// Text below this font size, in pixels or points, is unreadable.
const TINY_MAX: f32 = 2.0;
/// The longest anchor text that is compared with the target of its link, in bytes.
const SHOWN_MAX_BYTES: usize = 200;
/// From this size on, white space is collapsed, so that padding cannot push text past a scan limit.
const SQUEEZED_FROM_BYTES: usize = 16 * 1024;

/// Counts of the HTML features that matter to a spam filter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HtmlStats {
    /// The letters and digits that are hidden, tiny, or in the colour of the background. The blank
    /// characters that pad a preview line are not counted.
    pub hidden_letters: usize,
    /// The number of comments.
    pub comments: usize,
    /// The number of comments that directly follow a visible letter, and so may split a word.
    pub broken_words: usize,
    /// The number of `img` elements.
    pub images: usize,
    /// The number of `script` elements.
    pub scripts: usize,
    /// The number of `form` elements.
    pub forms: usize,
}

/// The visible text of a document, and the counts of its markup.
#[derive(Debug, Default)]
pub(crate) struct Rendered {
    pub(crate) visible: String,
    pub(crate) stats: HtmlStats,
}

/// The first eight bytes of a tag name in lower case, packed for fast comparison.
type Name = u64;

const fn name(text: &str) -> Name {
    let bytes = text.as_bytes();
    let mut out = 0;
    let mut at = 0;
    while at < bytes.len() && at < 8 {
        #[expect(clippy::indexing_slicing, reason = "within the length; const code has no other way")]
        let byte = bytes[at];
        out = out << 8 | byte.to_ascii_lowercase() as u64;
        at += 1;
    }
    out
}

/// Elements that separate their text from the surrounding text.
const BLOCKS: [Name; 34] = [
    name("br"),
    name("p"),
    name("div"),
    name("td"),
    name("tr"),
    name("th"),
    name("table"),
    name("li"),
    name("ul"),
    name("ol"),
    name("h1"),
    name("h2"),
    name("h3"),
    name("h4"),
    name("h5"),
    name("h6"),
    name("hr"),
    name("center"),
    name("blockquo"),
    name("pre"),
    name("dd"),
    name("dt"),
    name("dl"),
    name("body"),
    name("html"),
    name("head"),
    name("form"),
    name("option"),
    name("select"),
    name("section"),
    name("article"),
    name("header"),
    name("footer"),
    name("title"),
];
/// Elements whose content is neither parsed as markup nor displayed.
const RAW: [Name; 4] = [name("script"), name("style"), name("title"), name("noembed")];
/// Elements that never have content.
const VOID: [Name; 8] = [
    name("br"),
    name("hr"),
    name("img"),
    name("input"),
    name("meta"),
    name("link"),
    name("area"),
    name("base"),
];

const A: Name = name("a");
const BODY: Name = name("body");
const FONT: Name = name("font");
const FORM: Name = name("form");
const IMG: Name = name("img");
const AREA: Name = name("area");
const SCRIPT: Name = name("script");
const TABLE: Name = name("table");
const CELLS: [Name; 2] = [name("td"), name("th")];
const ROW: Name = name("tr");
/// Elements that the next start tag of the same name closes implicitly.
const ENDED_BY_NEXT: [Name; 2] = [name("p"), name("li")];

/// A colour as red, green and blue, or `None` if it is unknown.
type Colour = Option<(u8, u8, u8)>;
const BLACK: Colour = Some((0, 0, 0));
const WHITE: Colour = Some((255, 255, 255));

/// An open element that changes the style of its text.
#[derive(Clone, Copy)]
struct Frame {
    name: Name,
    /// The number of open descendants with the same name that have no frame of their own.
    nested: u32,
    /// The number of enclosing tables.
    tables: u32,
    is_hidden: bool,
    /// A descendant can reset this flag and the next one. Layouts often set a font size of 0 on
    /// the container of their columns.
    is_tiny: bool,
    is_invisible: bool,
    colour: Colour,
    background: Colour,
}

impl Frame {
    fn is_seen(&self) -> bool {
        let is_blended = match (self.colour, self.background) {
            (Some(text), Some(background)) => {
                let apart = |a: u8, b: u8| u32::from(a.abs_diff(b));
                apart(text.0, background.0) + apart(text.1, background.1) + apart(text.2, background.2)
                    <= SAME_COLOUR_MAX
            }
            _ => false,
        };
        !(self.is_hidden || self.is_tiny || self.is_invisible || is_blended)
    }
}

struct Reader<'a, 'l> {
    html: &'a str,
    at: usize,
    page: Rendered,
    links: &'l mut Vec<Link>,
    /// The index of the open anchor in `links`, and the offset of its text in the visible text.
    open_link: Option<(usize, usize)>,
    frames: Vec<Frame>,
    tables: u32,
    is_seen: bool,
    /// Whether the rest of the input is known to lack `'` or `"`. This keeps the search linear.
    no_quote: [bool; 2],
    /// If present, it gets the text instead of `page`.
    lines: Option<lines::Lines>,
}

/// Renders a document and appends its links to `links`.
pub(crate) fn read(html: &str, links: &mut Vec<Link>) -> Rendered {
    let mut reader = Reader::new(html, links);
    reader.page.visible.reserve(html.len() / 2);
    while reader.step() {}
    reader.end_link();
    if reader.page.visible.len() >= SQUEEZED_FROM_BYTES {
        squeeze(&mut reader.page.visible);
    }
    reader.page
}

/// Returns the text that a reader of an HTML document sees.
pub fn visible_text(html: &str) -> String {
    read(html, &mut Vec::new()).visible
}

/// Collapses each run of white space to at most one space and one line break.
fn squeeze(text: &mut String) {
    let mut last = ' ';
    text.retain(|sign| {
        let stays = !sign.is_whitespace() || !last.is_whitespace() || (sign == '\n' && last != '\n');
        last = if stays { sign } else { last };
        stays
    });
}

impl<'a, 'l> Reader<'a, 'l> {
    fn new(html: &'a str, links: &'l mut Vec<Link>) -> Self {
        Reader {
            html,
            at: 0,
            page: Rendered::default(),
            links,
            open_link: None,
            frames: Vec::new(),
            tables: 0,
            is_seen: true,
            no_quote: [false; 2],
            lines: None,
        }
    }

    fn rest(&self) -> &'a str {
        self.html.get(self.at..).unwrap_or_default()
    }

    fn go(&mut self, bytes: usize) {
        self.at = self.at.saturating_add(bytes).min(self.html.len());
    }

    /// Consumes the text up to the next tag, and that tag. Returns `false` at the end of the input.
    fn step(&mut self) -> bool {
        let rest = self.rest();
        let Some(at) = memchr(b'<', rest.as_bytes()) else {
            self.text(rest);
            return false;
        };
        self.text(rest.get(..at).unwrap_or_default());
        self.go(at);
        let tag = self.rest();
        match tag.as_bytes().get(1) {
            Some(b'!') if tag.starts_with("<!--") => {
                self.page.stats.comments += 1;
                self.note_break();
                // `<!-->` is a complete comment. An unterminated comment hides all that follows.
                let ends_it = |at: &usize| {
                    let before = tag.get(..*at).unwrap_or_default();
                    before.ends_with("--") || before.get(4..).is_some_and(|text| text.ends_with("--!"))
                };
                let end = memchr_iter(b'>', tag.as_bytes()).find(ends_it);
                self.go(end.map_or(tag.len(), |end| end.saturating_add(1)));
            }
            Some(b'!' | b'?') => {
                self.go(memchr(b'>', tag.as_bytes()).map_or(tag.len(), |end| end.saturating_add(1)))
            }
            Some(b'/') => {
                let end = memchr(b'>', tag.as_bytes()).unwrap_or(tag.len());
                self.go(end.saturating_add(1));
                self.end_tag(name_of(tag.get(2..end).unwrap_or_default()).0);
            }
            Some(b) if b.is_ascii_alphabetic() => {
                let end = self.tag_end(tag);
                self.go(end.saturating_add(1));
                self.start_tag(tag.get(1..end).unwrap_or_default());
            }
            _ => {
                self.text("<");
                self.go(1);
            }
        }
        true
    }

    /// Returns the offset of the `>` that ends a start tag, skipping quoted attribute values.
    fn tag_end(&mut self, tag: &str) -> usize {
        let bytes = tag.as_bytes();
        let mut from = 1;
        while let Some(at) = memchr3(b'>', b'"', b'\'', bytes.get(from..).unwrap_or_default()) {
            let at = at.saturating_add(from);
            from = at.saturating_add(1);
            let quote = match bytes.get(at) {
                Some(b'>') | None => return at,
                Some(quote) => *quote,
            };
            let before = bytes.get(..at).unwrap_or_default().trim_ascii_end();
            let Some(gone) = self.no_quote.get_mut(usize::from(quote == b'"')) else { return at };
            if before.last() == Some(&b'=') && !*gone {
                match memchr(quote, bytes.get(from..).unwrap_or_default()) {
                    Some(end) => from = from.saturating_add(end).saturating_add(1),
                    None => *gone = true,
                }
            }
        }
        bytes.len()
    }

    fn text(&mut self, text: &str) {
        if text.is_empty() {
            return;
        }
        if let Some(lines) = &mut self.lines {
            return lines.text(text, self.is_seen);
        }
        if !self.is_seen {
            let letters = htmlize::unescape(text).chars().filter(|c| c.is_alphanumeric()).count();
            self.page.stats.hidden_letters += letters;
            return;
        }
        entities::push_text(text, &mut self.page.visible);
    }

    /// Counts a comment that directly follows a visible letter.
    fn note_break(&mut self) {
        let after = self.page.visible.as_bytes().last().is_some_and(u8::is_ascii_alphabetic);
        self.page.stats.broken_words += usize::from(after && self.is_seen);
    }

    fn start_tag(&mut self, tag: &str) {
        let (name, rest) = name_of(tag);
        if let Some(lines) = &mut self.lines {
            lines.start_tag(name, rest);
        }
        if BLOCKS.contains(&name) {
            self.page.visible.push('\n');
        }
        if CELLS.contains(&name) || name == ROW {
            self.close_cells(name);
        }
        if ENDED_BY_NEXT.contains(&name) {
            let tables = self.tables;
            self.close(|frame| (frame.name, frame.tables) == (name, tables));
        }
        if RAW.contains(&name) {
            self.page.stats.scripts += usize::from(name == SCRIPT);
            return self.skip_raw(name);
        }
        self.tables = self.tables.saturating_add(u32::from(name == TABLE));
        match name {
            IMG => self.page.stats.images += 1,
            FORM => self.page.stats.forms += 1,
            A => self.end_link(),
            _ => {}
        }
        let around = self.frames.len();
        if !rest.trim_ascii().is_empty() {
            self.attributes(name, rest);
        }
        if self.frames.len() == around
            && let Some(frame) = self.frames.iter_mut().rfind(|frame| frame.name == name)
        {
            frame.nested = frame.nested.saturating_add(1);
        }
    }

    fn attributes(&mut self, name: Name, rest: &str) {
        let around = self.frames.last().copied().unwrap_or(Frame {
            name: 0,
            nested: 0,
            tables: 0,
            is_hidden: false,
            is_tiny: false,
            is_invisible: false,
            colour: BLACK,
            background: WHITE,
        });
        let mut frame = Frame { name, nested: 0, tables: self.tables, ..around };
        for (attribute, value) in Attributes(rest) {
            let is = |known: &str| attribute.eq_ignore_ascii_case(known);
            if is("style") {
                apply_style(&mut frame, value);
            } else if is("color") || (name == BODY && is("text")) {
                frame.colour = colour(value);
            } else if is("bgcolor") {
                frame.background = colour(value);
            } else if is("background") {
                frame.background = None;
            } else if is("size") && name == FONT {
                frame.is_tiny &= !around.is_tiny;
            } else if is("hidden") {
                frame.is_hidden = true;
            } else if is("href") && (name == A || name == AREA) {
                let kept = link::keep(self.links, LinkKind::Anchor, &entities::attribute(value));
                self.open_link = kept.filter(|_| name == A).map(|kept| (kept, self.page.visible.len()));
            } else if is("src") && name == IMG {
                link::keep(self.links, LinkKind::Image, &entities::attribute(value));
            } else if is("action") && name == FORM {
                link::keep(self.links, LinkKind::Form, &entities::attribute(value));
            }
        }
        let style = |frame: &Frame| {
            (frame.is_hidden, frame.is_tiny, frame.is_invisible, frame.colour, frame.background)
        };
        if style(&frame) != style(&around) && !VOID.contains(&name) && self.frames.len() < FRAMES_MAX {
            self.frames.push(frame);
            self.is_seen = frame.is_seen();
        }
    }

    fn end_tag(&mut self, name: Name) {
        if let Some(lines) = &mut self.lines {
            lines.end_tag(name);
        }
        if BLOCKS.contains(&name) {
            self.page.visible.push('\n');
        }
        if name == A {
            self.end_link();
        }
        if name == TABLE && self.tables > 0 {
            let tables = self.tables;
            self.close(|frame| frame.tables >= tables);
            self.tables -= 1;
            return;
        }
        let Some(at) = self.frames.iter().rposition(|frame| frame.name == name) else { return };
        match self.frames.get_mut(at) {
            Some(frame) if frame.nested > 0 => frame.nested -= 1,
            _ => {
                self.frames.truncate(at);
                self.is_seen = self.frames.last().is_none_or(Frame::is_seen);
            }
        }
    }

    /// A new cell or row closes the previous one in the same table, because end tags are optional.
    fn close_cells(&mut self, name: Name) {
        let tables = self.tables;
        self.close(|frame| {
            frame.tables == tables && (CELLS.contains(&frame.name) || frame.name == ROW && name == ROW)
        });
    }

    /// Closes the outermost element that matches the predicate, and its descendants.
    fn close(&mut self, matches: impl Fn(&Frame) -> bool) {
        if let Some(at) = self.frames.iter().position(matches) {
            self.frames.truncate(at);
            self.is_seen = self.frames.last().is_none_or(Frame::is_seen);
        }
    }

    /// Skips to the end tag of an element in [`RAW`].
    fn skip_raw(&mut self, name: Name) {
        let bytes = self.rest().as_bytes();
        let end = memmem::find_iter(bytes, b"</")
            .find(|at| self.rest().get(at.saturating_add(2)..).is_some_and(|rest| name_of(rest).0 == name));
        self.go(end.unwrap_or(bytes.len()));
    }

    fn end_link(&mut self) {
        let Some((link, start)) = self.open_link.take() else { return };
        let shown = self.page.visible.get(start..).unwrap_or_default().trim();
        let names_a_host =
            shown.contains("://") || shown.get(..4).is_some_and(|www| www.eq_ignore_ascii_case("www."));
        let is_one_word = shown.len() <= SHOWN_MAX_BYTES && !shown.contains(char::is_whitespace);
        let Some(link) = self.links.get_mut(link).filter(|_| is_one_word) else { return };
        let name = shown.split('/').next().unwrap_or_default();
        if names_a_host {
            link.shown = Some(shown.to_ascii_lowercase());
        } else if name.contains('.') && name.bytes().all(|b| b.is_ascii_alphanumeric() || b".-".contains(&b))
        {
            link.bare_name = Some(name.to_ascii_lowercase());
        }
    }
}

/// Splits the content of a tag into its name and its attributes.
fn name_of(tag: &str) -> (Name, &str) {
    let end = tag
        .bytes()
        .position(|b| !b.is_ascii_alphanumeric() && !matches!(b, b':' | b'-'))
        .unwrap_or(tag.len());
    (name(tag.get(..end).unwrap_or_default()), tag.get(end..).unwrap_or_default())
}

/// Iterates over attributes of the forms `name="value"`, `name='value'`, `name=value` and `name`.
struct Attributes<'a>(&'a str);

impl<'a> Iterator for Attributes<'a> {
    type Item = (&'a str, &'a str);

    fn next(&mut self) -> Option<(&'a str, &'a str)> {
        let rest = self.0.trim_start_matches(|c: char| c.is_ascii_whitespace() || c == '/' || c == '=');
        let end = rest.find(|c: char| c.is_ascii_whitespace() || c == '=').unwrap_or(rest.len());
        let (name, after) = rest.split_at_checked(end).filter(|(name, _)| !name.is_empty())?;
        let Some(value) = after.trim_ascii_start().strip_prefix('=').map(str::trim_ascii_start) else {
            self.0 = after;
            return Some((name, ""));
        };
        let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''));
        let (value, after) = match quote.and_then(|quote| value.get(1..)?.split_once(quote)) {
            Some(quoted) => quoted,
            None => value
                .split_at_checked(value.find(|c: char| c.is_ascii_whitespace()).unwrap_or(value.len()))?,
        };
        self.0 = after;
        Some((name, value))
    }
}

fn apply_style(frame: &mut Frame, style: &str) {
    // If a property is repeated, its last value applies.
    let [mut is_left_out, mut is_clear, mut is_flat, mut is_narrow, mut is_clipped] = [false; 5];
    for (property, value) in style.split(';').filter_map(|rule| rule.split_once(':')) {
        let property = property.trim();
        let value = value.trim();
        let is = |known: &str| property.eq_ignore_ascii_case(known);
        let says = |word: &str| value.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
        let is_zero = || measure(value).0 == Some(0.0);
        if is("color") {
            frame.colour = colour(value);
        } else if is("background-color") || is("background") || is("background-image") {
            frame.background = colour(value);
        } else if is("display") {
            is_left_out = says("none");
        } else if is("visibility") {
            frame.is_invisible = says("hidden") || (frame.is_invisible && !says("visible"));
        } else if is("font-size") || is("font") {
            frame.is_tiny = value.split_ascii_whitespace().find_map(is_tiny).unwrap_or(frame.is_tiny);
        } else if is("opacity") {
            is_clear = is_zero();
        } else if is("max-height") {
            is_flat = is_zero();
        } else if is("max-width") {
            is_narrow = is_zero();
        } else if is("overflow") {
            is_clipped = says("hidden");
        }
    }
    frame.is_hidden |= is_left_out || is_clear || ((is_flat || is_narrow) && is_clipped);
}

/// Splits a CSS value into its number and its unit. A keyword is returned as a unit without number.
fn measure(value: &str) -> (Option<f32>, &str) {
    let unit = value.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let number = value.strip_suffix(unit).and_then(|number| number.parse().ok());
    (number, unit.split(['!', '/']).next().unwrap_or(unit))
}

/// Returns whether a font size is unreadably small, or `None` if it is invalid or relative.
fn is_tiny(size: &str) -> Option<bool> {
    const RELATIVE: [&str; 4] = ["em", "ex", "ch", "%"];
    const KEYWORDS: [&str; 9] =
        ["initial", "xx-small", "x-small", "small", "medium", "large", "x-large", "xx-large", "xxx-large"];
    let (number, unit) = measure(size);
    let is_among = |known: &[&str]| known.iter().any(|known| unit.eq_ignore_ascii_case(known));
    match number {
        Some(0.0) => Some(true),
        Some(size) if is_among(&["px", "pt", ""]) => Some(size < TINY_MAX),
        Some(size) if unit == "%" && size < TINY_MAX => Some(true),
        Some(_) => (!is_among(&RELATIVE)).then_some(false),
        None => (is_among(&KEYWORDS) || unit.contains('(')).then_some(false),
    }
}

/// Parses `#fff`, `#ffffff`, `ffffff`, `rgb(255, 255, 255)`, and the names used to hide text.
fn colour(value: &str) -> Colour {
    let value = value.trim();
    let digits = value.strip_prefix('#').unwrap_or(value);
    if digits.bytes().all(|b| b.is_ascii_hexdigit()) && matches!(digits.len(), 3 | 6) {
        let number = u32::from_str_radix(digits, 16).ok()?;
        let [_, red, green, blue] = number.to_be_bytes();
        let twice = |digit: u8| (digit & 0xf) * 17;
        return Some(if digits.len() == 6 {
            (red, green, blue)
        } else {
            (twice(green), twice(blue >> 4), twice(blue))
        });
    }
    if let Some(parts) =
        value.get(..4).filter(|rgb| rgb.eq_ignore_ascii_case("rgb(")).and_then(|_| value.get(4..))
    {
        let mut parts = parts.trim_end_matches(')').split(',').map(|part| part.trim().parse().ok());
        return Some((parts.next()??, parts.next()??, parts.next()??));
    }
    let names = [
        ("white", WHITE),
        ("black", BLACK),
        ("snow", Some((255, 250, 250))),
        ("ivory", Some((255, 255, 240))),
    ];
    names.into_iter().find(|(name, _)| value.eq_ignore_ascii_case(name)).and_then(|(_, colour)| colour)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(html: &str) -> String {
        let page = read(html, &mut Vec::new());
        page.visible.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn visible_text_is_extracted() {
        for (html, text) in [
            ("V<b></b>i<!-- x > y -->a<font size=2>g</font>ra<p>now", "Viagra now"),
            ("a<br>b<td>c</td>d", "a b c d"),
            ("&lt;b&gt; &#65;&#x42;&#67 &nbsp;&bogus; &", "<b> ABC &bogus; &"),
            ("<style>p{}</style><script>if (a</b) x()</script>text<title>t</title>", "text"),
            ("1 < 2 <3", "1 < 2 <3"),
            ("<a title='a > b' href=x>c</a>", "c"),
            ("<p title=don't>d</p>", "d"),
            ("<!DOCTYPE html><?xml?>e<!-- never ends", "e"),
            ("<p title=\"open>f", "f"),
        ] {
            assert_eq!(seen(html), text, "{html}");
        }
    }

    #[test]
    fn hidden_text_is_dropped() {
        for (html, text) in [
            ("a<span style='display:none'>x<span>y</span>z</span>b", "ab"),
            ("a<font color=#ffffff>x</font>b<font color='#FFF'>x</font>", "ab"),
            ("<body bgcolor=black text=white>a<font color=black>x</font>", "a"),
            ("a<div style=\"font-size:1px\">x</div>b<span style='font-size:12px'>c</span>", "a bc"),
            (
                "<td bgcolor=#000080><table><tr><td><font color=white>a</font></table><td>b<font color=white>x",
                "a b",
            ),
            ("<td bgcolor=blue><font color=white>a", "a"),
        ] {
            assert_eq!(seen(html), text, "{html}");
        }
        assert_eq!(read("<b hidden>four&zwnj;&nbsp;&#847; </b>", &mut Vec::new()).stats.hidden_letters, 4);
    }

    #[test]
    fn anchor_text_is_compared_with_the_target() {
        let mut links = Vec::new();
        read(
            "<a href=\"http://Bad.example/?a&amp;b\">http://www.bank.example</a><img src=http://i.example/1>",
            &mut links,
        );
        let found: Vec<_> = links.iter().map(|link| (link.target.as_str(), link.is_masked())).collect();
        assert_eq!(found, [("http://bad.example/?a&b", true), ("http://i.example/1", false)]);
    }

    #[test]
    fn hostile_pages_take_linear_time() {
        use rustix::time::{ClockId, clock_gettime};
        use std::time::Duration;

        for piece in [
            "<",
            "<a b=\"",
            "<a b='>",
            "<!--",
            "</",
            "<td bgcolor=red>",
            "<script>",
            "&",
            "&#",
            "<a href=x>",
            "<p style='",
        ] {
            let cost = |count: usize| {
                let input = piece.repeat(count);
                let start = clock_gettime(ClockId::ThreadCPUTime);
                std::hint::black_box(read(&input, &mut Vec::new()));
                Duration::try_from(clock_gettime(ClockId::ThreadCPUTime) - start).unwrap()
            };
            // For 100 times the input, linear work costs 100 times as much and quadratic work
            // 10,000 times. CPU time does not depend on how busy the machine is.
            let large = cost(300_000);
            let small = cost(3_000);
            assert!(large < 1000 * small, "{piece}: {small:?}, then {large:?}");
        }
    }

    /// The first case is the usual layout of a newsletter.
    #[test]
    fn overridden_hiding_styles_leave_text_visible() {
        for html in [
            "<td style='font-size:0px'>x<div style='font-size:16px'>a</div><b style='font-size:2em'>x",
            "<p style='font-size:0'><font size=3>a",
            "<p style='font-size:1.2em !important'>a",
            "<p style='visibility:hidden'>x<b style='visibility:visible'>a",
            "<span style='display:none'><span style='color:red'>x</span></span>a",
            "<!--!>x --!>a",
            "<p style='font-size:0'><i style='font-size:larger'>x</i><b style='font:bold 16px/20px serif'>a",
            "<td class=dark><p style='color:#fff !important'>a",
            "<td style='background-image:url(night.png);color:#fff'>a",
            "<td style='mso-hide:all;max-width:0'>a<p style='max-height:0;overflow:hidden'>x",
            "<xmp>a</xmp>",
            "<div style='font-size:0'><div style='font-size:xx-large'>a",
            "<div style='font-size:0'><div style='font-size:4mm'>a",
            "<div style='font-size:0'><div style='font-size:calc(16px)'>a",
            "<p style='display:none;display:block'>a",
            "<p style='max-height:0;overflow:hidden;max-height:9em'>a",
            "<p style='display:none'>x<p>a",
        ] {
            assert_eq!(seen(html), "a", "{html}");
        }
        assert_eq!(read(&format!("a{}b", " \n".repeat(40_000)), &mut Vec::new()).visible, "a \nb");
        assert!(read(&format!("a{}b", "&nbsp;".repeat(40_000)), &mut Vec::new()).visible.len() < 9);
    }
}
