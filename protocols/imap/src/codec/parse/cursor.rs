//! Reads the small parts of the grammar from a frame: numbers, atoms, strings, literals.

use crate::codec::Dialect;
use crate::codec::chars;
use crate::codec::fault::Fault;
use crate::codec::framer::{Frame, Literal, Piece};
use estafette_types::FolderNaming;
use std::borrow::Cow;

/// The result of reading a part.
pub(super) type Parsed<T> = Result<T, Fault>;

/// A place in a frame.
pub(super) struct Cursor<'a> {
    /// The whole line.
    whole: &'a [u8],
    /// What is left of the line.
    line: &'a [u8],
    /// The pieces after the line.
    rest: &'a [Piece],
    pub(super) dialect: Dialect,
    pub(super) naming: &'a FolderNaming,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(frame: &'a Frame, dialect: Dialect) -> Cursor<'a> {
        let mut cursor =
            Cursor { whole: &[], line: &[], rest: &frame.pieces, dialect, naming: FolderNaming::stored() };
        cursor.next_line();
        cursor
    }

    /// A cursor on text that is not part of a command.
    pub(super) fn on(line: &'a [u8]) -> Cursor<'a> {
        Cursor { whole: line, line, rest: &[], dialect: Dialect::Utf8, naming: FolderNaming::stored() }
    }

    /// Whether the text comes next, in any case.
    pub(super) fn starts_with(&self, text: &str) -> bool {
        self.line.get(..text.len()).is_some_and(|start| start.eq_ignore_ascii_case(text.as_bytes()))
    }

    fn next_line(&mut self) {
        if let Some((Piece::Line(line), rest)) = self.rest.split_first() {
            self.whole = line;
            self.line = line;
            self.rest = rest;
        }
    }

    /// The next byte; `None` at the end of a line, also when a literal follows.
    pub(super) fn peek(&self) -> Option<u8> {
        self.line.first().copied()
    }

    /// Takes the byte when it is the next.
    pub(super) fn eat(&mut self, byte: u8) -> bool {
        let found = self.line.strip_prefix(&[byte]);
        self.line = found.unwrap_or(self.line);
        found.is_some()
    }

    /// Takes the text, in any case, when it comes next.
    pub(super) fn eat_text(&mut self, text: &str) -> bool {
        match self.line.split_at_checked(text.len()) {
            Some((start, rest)) if start.eq_ignore_ascii_case(text.as_bytes()) => {
                self.line = rest;
                true
            }
            _ => false,
        }
    }

    pub(super) fn expect(&mut self, byte: u8, name: &'static str) -> Parsed<()> {
        if self.eat(byte) { Ok(()) } else { Err(Fault::Expected(name)) }
    }

    /// Takes the word, in any case, and the spaces after it, when they come next.
    pub(super) fn eat_word(&mut self, word: &str) -> bool {
        self.line.get(word.len()) == Some(&b' ') && self.eat_text(word) && self.skip_spaces()
    }

    /// Takes any number of spaces, and returns whether there was one.
    fn skip_spaces(&mut self) -> bool {
        !self.run(|b| b == b' ').is_empty()
    }

    /// Expects the separator of two arguments: one or more spaces. They may be missing after `)`,
    /// and between a quoted string and `(`.
    pub(super) fn space(&mut self) -> Parsed<()> {
        let before = self.whole.iter().rev().nth(self.line.len());
        let delimited = matches!((before, self.peek()), (Some(b')'), _) | (Some(b'"'), Some(b'(')));
        if self.skip_spaces() || delimited { Ok(()) } else { Err(Fault::Expected("a space")) }
    }

    /// Expects `(`, and takes the spaces after it.
    pub(super) fn open(&mut self) -> Parsed<()> {
        self.expect(b'(', "'('")?;
        self.skip_spaces();
        Ok(())
    }

    /// Takes `)` and the spaces before it, when they come next.
    pub(super) fn closes(&mut self) -> bool {
        let line = self.line;
        self.skip_spaces();
        let found = self.eat(b')');
        if !found {
            self.line = line;
        }
        found
    }

    pub(super) fn close(&mut self) -> Parsed<()> {
        if self.closes() { Ok(()) } else { Err(Fault::Expected("')'")) }
    }

    /// Expects the end of the command. Trailing spaces, which some clients send, are accepted.
    pub(super) fn end(&mut self) -> Parsed<()> {
        self.skip_spaces();
        if self.line.is_empty() && self.rest.is_empty() {
            Ok(())
        } else {
            Err(Fault::Expected("the end of the command"))
        }
    }

    /// Whether a further argument follows.
    pub(super) fn more(&self) -> bool {
        self.line.iter().any(|b| *b != b' ') || !self.rest.is_empty()
    }

    /// Takes the longest, possibly empty, run of ASCII bytes in the class.
    pub(super) fn run(&mut self, class: impl Fn(u8) -> bool) -> &'a str {
        let end = self.line.iter().position(|b| !(b.is_ascii() && class(*b))).unwrap_or(self.line.len());
        let (run, rest) = self.line.split_at_checked(end).unwrap_or((self.line, &[]));
        self.line = rest;
        std::str::from_utf8(run).unwrap_or_default()
    }

    /// One or more bytes of the class.
    pub(super) fn word(&mut self, class: impl Fn(u8) -> bool, name: &'static str) -> Parsed<&'a str> {
        let word = self.run(class);
        if word.is_empty() { Err(Fault::Expected(name)) } else { Ok(word) }
    }

    pub(super) fn atom(&mut self, name: &'static str) -> Parsed<&'a str> {
        self.word(chars::is_atom, name)
    }

    /// Reads a value that a client may have put in quotes needlessly.
    pub(super) fn maybe_quoted<T>(&mut self, value: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        let quoted = self.eat(b'"');
        let value = value(self)?;
        if quoted {
            self.expect(b'"', "'\"'")?;
        }
        Ok(value)
    }

    /// `number64`. Leading zeros are accepted.
    pub(super) fn number64(&mut self) -> Parsed<u64> {
        let digits = self.word(|b| b.is_ascii_digit(), "a number")?;
        digits.parse().map_err(|_| Fault::Expected("a smaller number"))
    }

    /// `nz-number`
    pub(super) fn nz_number(&mut self) -> Parsed<std::num::NonZeroU32> {
        let number = u32::try_from(self.number64()?).map_err(|_| Fault::Expected("a smaller number"))?;
        std::num::NonZeroU32::new(number).ok_or(Fault::Expected("a non-zero number"))
    }

    /// `mod-sequence-valzer`: 63 bits (RFC 7162 §7).
    pub(super) fn mod_seq(&mut self) -> Parsed<estafette_types::ModSeq> {
        let number = self.number64()?;
        let valid = i64::try_from(number).is_ok();
        if valid { Ok(estafette_types::ModSeq(number)) } else { Err(Fault::Expected("a smaller number")) }
    }

    /// Takes the literal at the end of the line, and continues with the line after it.
    pub(super) fn literal(&mut self) -> Option<&'a Literal> {
        match (self.line, self.rest.split_first()) {
            ([], Some((Piece::Literal(literal), rest))) => {
                self.rest = rest;
                self.next_line();
                Some(literal)
            }
            _ => None,
        }
    }

    /// `string = quoted / literal`, its bytes. Both may have 8-bit bytes in any dialect; the caller
    /// decides on their charset.
    pub(super) fn string(&mut self) -> Parsed<Cow<'a, [u8]>> {
        if self.eat(b'"') {
            return self.quoted();
        }
        let literal = self.literal().filter(|literal| !literal.literal8 && literal.parts.is_none());
        let body = &literal.ok_or(Fault::Expected("a string"))?.body;
        let mut pieces = body.pieces();
        Ok(match (pieces.next(), pieces.next()) {
            (None, _) => Cow::Borrowed(&[]),
            (Some(piece), None) => Cow::Borrowed(piece),
            _ => Cow::Owned(body.to_bytes().to_vec()),
        })
    }

    /// `quoted`, after its first quote.
    fn quoted(&mut self) -> Parsed<Cow<'a, [u8]>> {
        const UNENDED: Fault = Fault::Expected("'\"'");
        let mut owned = Vec::new();
        loop {
            let end = memchr::memchr2(b'"', b'\\', self.line).ok_or(UNENDED)?;
            let (run, rest) = self.line.split_at_checked(end).ok_or(UNENDED)?;
            match rest {
                [b'"', after @ ..] => {
                    self.line = after;
                    if owned.is_empty() {
                        return Ok(Cow::Borrowed(run));
                    }
                    owned.extend_from_slice(run);
                    return Ok(Cow::Owned(owned));
                }
                [_, escaped @ (b'"' | b'\\'), after @ ..] => {
                    owned.extend_from_slice(run);
                    owned.push(*escaped);
                    self.line = after;
                }
                _ => return Err(Fault::Expected("'\"' or '\\' after '\\'")),
            }
        }
    }

    /// `astring = 1*ASTRING-CHAR / string`. Clients also leave `%`, `*` and `\` unquoted, which is
    /// unambiguous. Wildcards are special only in the patterns of LIST and LSUB.
    pub(super) fn astring(&mut self) -> Parsed<Cow<'a, [u8]>> {
        match self.run(|b| chars::is_list(b) || b == b'\\') {
            "" => self.string(),
            word => Ok(Cow::Borrowed(word.as_bytes())),
        }
    }

    /// `astring` that is UTF-8.
    pub(super) fn text(&mut self) -> Parsed<String> {
        String::from_utf8(self.astring()?.into_owned()).map_err(|_| Fault::Utf8)
    }

    /// `"(" item *(SP item) ")"` with at most `max` items. `empty` allows `()`.
    pub(super) fn list<T>(
        &mut self,
        max: usize,
        what: &'static str,
        empty: bool,
        mut item: impl FnMut(&mut Cursor<'a>) -> Parsed<T>,
    ) -> Parsed<Vec<T>> {
        self.open()?;
        let mut items = Vec::new();
        if empty && self.closes() {
            return Ok(items);
        }
        loop {
            if items.len() == max {
                return Err(Fault::TooMany(what));
            }
            items.push(item(self)?);
            if self.closes() {
                return Ok(items);
            }
            self.space()?;
        }
    }
}
