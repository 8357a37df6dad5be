//! Splits the responses of an IMAP server into values (RFC 9051 §7).
//!
//! Old servers bend the grammar in flags, names and texts, so only strings, lists and atoms are told
//! apart. A literal is not copied.

use bytes::{Buf, Bytes};

/// The deepest nesting of lists.
const DEPTH_MAX: usize = 16;
/// The most characters of a server's text that are kept.
const TEXT_MAX_CHARS: usize = 200;

/// A part of a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// An atom, a number, a flag or `NIL`.
    Atom(Bytes),
    /// A quoted string or a literal.
    Text(Bytes),
    /// A list in parentheses.
    List(Vec<Value>),
}

/// A response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// A status response.
    Status {
        /// The tag of the command that it completes; `None` if it is untagged.
        tag: Option<Bytes>,
        /// `OK`, `NO`, `BAD`, `BYE` or `PREAUTH`.
        status: &'static str,
        /// The start of its response code and text, without control characters.
        text: String,
    },
    /// Untagged data, without the `*`.
    Data(Vec<Value>),
    /// A continuation request.
    Continue,
}

impl Value {
    /// The bytes of an atom or a string.
    pub fn bytes(&self) -> Option<&Bytes> {
        match self {
            Value::Atom(bytes) | Value::Text(bytes) => Some(bytes),
            Value::List(_) => None,
        }
    }

    /// An atom or a string in UTF-8.
    pub fn text(&self) -> Option<&str> {
        str::from_utf8(self.bytes()?).ok()
    }

    /// The items of a list; none for any other value.
    pub fn items(&self) -> &[Value] {
        if let Value::List(items) = self { items } else { &[] }
    }

    /// Whether this is the atom `word`, in any case.
    pub fn is(&self, word: &str) -> bool {
        matches!(self, Value::Atom(atom) if atom.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// The value after `name` in a list of names and values.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.items().chunks(2).find(|pair| pair.first().is_some_and(|key| key.is(name)))?.get(1)
    }

    /// The number after `name` in a list of names and values.
    pub fn number<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.text()?.parse().ok()
    }
}

/// Splits a line into its tag, its status and its text, if it is a status response.
fn status_of(line: &[u8]) -> Option<(&[u8], &'static str, &[u8])> {
    let mut words = line.trim_ascii_end().splitn(3, |byte| *byte == b' ');
    let tag = words.next()?;
    let word = words.next()?;
    let mut known = ["OK", "NO", "BAD", "BYE", "PREAUTH"].into_iter();
    Some((
        tag,
        known.find(|status| word.eq_ignore_ascii_case(status.as_bytes()))?,
        words.next().unwrap_or(b""),
    ))
}

/// If a line ends with the announcement of a literal, returns where that begins, and the length.
pub fn literal_length(line: &[u8]) -> Option<(usize, u64)> {
    let head = line.trim_ascii_end().strip_suffix(b"}").filter(|_| status_of(line).is_none())?;
    let start = head.iter().rposition(|byte| *byte == b'{')?;
    Some((start, str::from_utf8(head.get(start + 1..)?).ok()?.parse().ok()?))
}

impl Response {
    /// Parses a whole response with its literals; `None` if it is malformed.
    pub fn parse(mut bytes: Bytes) -> Option<Response> {
        if bytes.starts_with(b"+") {
            return Some(Response::Continue);
        }
        if let Some((tag, status, text)) = status_of(&bytes) {
            let text = String::from_utf8_lossy(text);
            let text = text.chars().filter(|c| !c.is_control()).take(TEXT_MAX_CHARS).collect();
            let tag = (tag != b"*").then(|| Bytes::copy_from_slice(tag));
            return Some(Response::Status { tag, status, text });
        }
        bytes.starts_with(b"* ").then(|| bytes.advance(2))?;
        values(&mut bytes, 0).map(Response::Data)
    }
}

/// Reads values up to the end of the list at `depth`, or of the response.
fn values(rest: &mut Bytes, depth: usize) -> Option<Vec<Value>> {
    let mut found = Vec::new();
    while let Some(&first) = rest.first() {
        match first {
            b' ' | b'\r' | b'\n' => rest.advance(1),
            b')' => {
                rest.advance(1);
                return (depth > 0).then_some(found);
            }
            b'(' if depth == DEPTH_MAX => return None,
            b'(' => {
                rest.advance(1);
                found.push(Value::List(values(rest, depth + 1)?));
            }
            b'"' => found.push(Value::Text(quoted(rest)?)),
            b'{' => {
                let line = rest.split_to(rest.iter().position(|byte| *byte == b'\n')? + 1);
                let length = literal_length(&line).filter(|(start, _)| *start == 0)?.1;
                let length = usize::try_from(length).ok().filter(|length| *length <= rest.len())?;
                found.push(Value::Text(rest.split_to(length)));
            }
            _ => {
                let end = rest.iter().position(|byte| b" ()\r\n".contains(byte));
                found.push(Value::Atom(rest.split_to(end.unwrap_or(rest.len()))));
            }
        }
    }
    (depth == 0).then_some(found)
}

fn quoted(rest: &mut Bytes) -> Option<Bytes> {
    let mut text = Vec::new();
    let mut bytes = rest.iter().copied().enumerate().skip(1);
    let end = loop {
        match bytes.next()? {
            (end, b'"') => break end,
            (_, b'\\') => text.push(bytes.next()?.1),
            (_, byte) => text.push(byte),
        }
    };
    rest.advance(end + 1);
    Some(text.into())
}
