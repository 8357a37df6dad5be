//! Splits input into commands, and commands into words (RFC 5804 §4).
//!
//! Invariants:
//! - A literal is consumed even if its command is malformed, so a script is never read as commands.
//! - At most [`WORDS_MAX`] words are held, each within the limit for a line or a literal.
//! - The result does not depend on how the input is segmented.

use crate::command::Error;
use crate::config::LINE_MAX_BYTES;
use bytes::{Buf, BytesMut};

/// The name of a command, and two arguments.
const WORDS_MAX: usize = 3;

/// A part of a command. It has no `Debug`, because it may contain a password.
pub(crate) enum Word {
    /// The name of a command, or a number.
    Atom(Vec<u8>),
    /// The content of a quoted string or a literal.
    String(Vec<u8>),
    /// A literal that was discarded because of its size.
    Oversized,
}

/// The limits on the size of a literal, in bytes.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// A longer literal becomes [`Word::Oversized`].
    pub(crate) keep: usize,
    /// A longer literal is [`Error::LiteralTooLong`].
    pub(crate) discard: usize,
}

/// The command that is being received.
#[derive(Default)]
pub(crate) struct Framer {
    words: Vec<Word>,
    /// The first error in the command.
    error: Option<Error>,
    /// The bytes of a literal that are still to come. They belong to the last word.
    literal_left: usize,
}

impl Framer {
    /// Consumes input up to the end of the next command, or returns `None` if more is needed. After
    /// an error that [`Error::is_fatal`], the start of the next command is unknown.
    pub(crate) fn next(&mut self, input: &mut BytesMut, limits: Limits) -> Option<Result<Vec<Word>, Error>> {
        loop {
            self.read_literal(input);
            let window = input.get(..LINE_MAX_BYTES).unwrap_or(&input[..]);
            let Some(end) = memchr::memchr(b'\n', window) else {
                return (input.len() >= LINE_MAX_BYTES).then_some(Err(Error::LineTooLong));
            };
            let line = input.split_to(end + 1);
            let Some(line) = line.strip_suffix(b"\r\n") else { return Some(Err(Error::BareLf)) };
            let (line, literal) = split_literal(line);
            if let Err(error) = self.read_words(line) {
                self.error.get_or_insert(error);
            }
            match literal {
                Some(size) if size > limits.discard => return Some(Err(Error::LiteralTooLong)),
                Some(size) => {
                    self.push(if size > limits.keep { Word::Oversized } else { Word::String(Vec::new()) });
                    self.literal_left = size;
                }
                None => {
                    let Framer { words, error, .. } = std::mem::take(self);
                    return Some(error.map_or(Ok(words), Err));
                }
            }
        }
    }

    /// Afterwards either the literal is complete, or the input is empty.
    fn read_literal(&mut self, input: &mut BytesMut) {
        let count = self.literal_left.min(input.len());
        if let (None, Some(Word::String(content))) = (self.error, self.words.last_mut()) {
            content.extend_from_slice(input.get(..count).unwrap_or_default());
        }
        input.advance(count);
        self.literal_left -= count;
    }

    fn push(&mut self, word: Word) {
        if self.words.len() < WORDS_MAX {
            self.words.push(word);
        } else {
            self.error.get_or_insert(Error::Arguments);
        }
    }

    fn read_words(&mut self, mut line: &[u8]) -> Result<(), Error> {
        loop {
            line = match line {
                [] => return Ok(()),
                [b' ', rest @ ..] => rest,
                [b'"', rest @ ..] => {
                    let (content, rest) = unquote(rest)?;
                    self.push(Word::String(content));
                    rest
                }
                [first, ..] if first.is_ascii_alphanumeric() => {
                    let length = line.iter().take_while(|byte| byte.is_ascii_alphanumeric()).count();
                    let (atom, rest) = line.split_at(length);
                    self.push(Word::Atom(atom.to_vec()));
                    rest
                }
                _ => return Err(Error::Syntax),
            };
        }
    }
}

/// Separates a final `{size+}` from a line. The protocol has no continuation request, so `{size}`,
/// which clients of its drafts send, means the same.
fn split_literal(line: &[u8]) -> (&[u8], Option<usize>) {
    let Some(rest) = line.strip_suffix(b"+}").or_else(|| line.strip_suffix(b"}")) else {
        return (line, None);
    };
    let count = rest.iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let (before, digits) = rest.split_at(rest.len() - count);
    before.strip_suffix(b"{").zip(number(digits)).map_or((line, None), |(before, size)| (before, Some(size)))
}

/// Parses decimal digits. A number that is too large becomes `usize::MAX`.
pub(crate) fn number(digits: &[u8]) -> Option<usize> {
    let add = |sum: usize, digit: &u8| sum.saturating_mul(10).saturating_add(usize::from(digit - b'0'));
    (!digits.is_empty() && digits.iter().all(u8::is_ascii_digit)).then(|| digits.iter().fold(0, add))
}

/// Reads a quoted string after its opening quote, and returns its content and the rest of the line.
fn unquote(mut rest: &[u8]) -> Result<(Vec<u8>, &[u8]), Error> {
    let mut content = Vec::new();
    loop {
        match rest {
            [b'"', after @ ..] => return Ok((content, after)),
            [] | [0 | b'\r', ..] => return Err(Error::Syntax),
            [b'\\', byte @ (b'"' | b'\\'), after @ ..] => {
                content.push(*byte);
                rest = after;
            }
            [b'\\', ..] => return Err(Error::Syntax),
            [byte, after @ ..] => {
                content.push(*byte);
                rest = after;
            }
        }
    }
}
