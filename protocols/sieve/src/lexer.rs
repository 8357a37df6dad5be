//! Splits a script into tokens (RFC 5228 §8.1). A bare LF is accepted as a line ending.
//!
//! ```text
//! identifier = (ALPHA / "_") *(ALPHA / DIGIT / "_")
//! tag        = ":" identifier
//! number     = 1*DIGIT [ "K" / "M" / "G" ]
//! string     = quoted-string / multi-line
//! ```

use crate::error::{Error, Fault, Position};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Token {
    /// An identifier, converted to lower case.
    Identifier(String),
    /// A tag without its colon, converted to lower case.
    Tag(String),
    Number(u64),
    Text(String),
    /// `;`, `,` or a bracket.
    Mark(char),
}

pub(crate) struct Lexer<'a> {
    rest: &'a str,
    /// Where `rest` starts.
    here: Position,
    /// Where the latest token or comment starts.
    start: Position,
}

impl<'a> Lexer<'a> {
    pub(crate) fn new(script: &'a str) -> Lexer<'a> {
        Lexer { rest: script, here: Position::START, start: Position::START }
    }

    /// The start of the latest token, or the end of the script.
    pub(crate) fn position(&self) -> Position {
        self.start
    }

    pub(crate) fn next(&mut self) -> Result<Option<Token>, Error> {
        self.skip_space()?;
        let Some(first) = self.rest.chars().next() else { return Ok(None) };
        match first {
            ';' | ',' | '(' | ')' | '[' | ']' | '{' | '}' => {
                self.take(1);
                Ok(Some(Token::Mark(first)))
            }
            '"' => self.quoted().map(Some),
            ':' => {
                self.take(1);
                let name = self.identifier();
                if name.is_empty() {
                    Err(self.wrong(Fault::Character(':')))
                } else {
                    Ok(Some(Token::Tag(name)))
                }
            }
            '0'..='9' => self.number().map(Some),
            'a'..='z' | 'A'..='Z' | '_' => {
                let name = self.identifier();
                if name == "text" && self.rest.starts_with(':') {
                    return self.multi_line().map(Some);
                }
                Ok(Some(Token::Identifier(name)))
            }
            other => Err(self.wrong(Fault::Character(other))),
        }
    }

    fn wrong(&self, fault: Fault) -> Error {
        fault.at(self.start)
    }

    /// Consumes and returns `bytes` bytes, and advances the position.
    fn take(&mut self, bytes: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at_checked(bytes).unwrap_or((self.rest, ""));
        self.here = self.here.after(taken);
        self.rest = rest;
        taken
    }

    /// Skips white space, hash comments and bracketed comments.
    fn skip_space(&mut self) -> Result<(), Error> {
        loop {
            let space = self.rest.len() - self.rest.trim_start_matches([' ', '\t', '\r', '\n']).len();
            self.take(space);
            self.start = self.here;
            if self.rest.starts_with('#') {
                self.take(self.rest.find('\n').unwrap_or(self.rest.len()));
            } else if let Some(comment) = self.rest.strip_prefix("/*") {
                let end = comment.find("*/").ok_or_else(|| self.wrong(Fault::Open("a comment")))?;
                self.take(end + "/**/".len());
            } else {
                return Ok(());
            }
        }
    }

    fn identifier(&mut self) -> String {
        let is_of_it = |c: char| c.is_ascii_alphanumeric() || c == '_';
        self.take(self.rest.find(|c| !is_of_it(c)).unwrap_or(self.rest.len())).to_ascii_lowercase()
    }

    fn number(&mut self) -> Result<Token, Error> {
        let word = self.identifier();
        let with_unit = |(unit, factor): (char, u64)| Some((word.strip_suffix(unit)?, factor));
        let units = [('k', 1 << 10), ('m', 1 << 20), ('g', 1 << 30)];
        let (digits, factor) = units.into_iter().find_map(with_unit).unwrap_or((&word, 1));
        let number = digits.parse::<u64>().ok().and_then(|number| number.checked_mul(factor));
        number.map(Token::Number).ok_or_else(|| self.wrong(Fault::Number))
    }

    /// Reads a quoted string. A backslash escapes the next character, and a bare LF becomes CRLF.
    fn quoted(&mut self) -> Result<Token, Error> {
        let mut text = String::new();
        let mut escaped = false;
        for (at, next) in self.rest.char_indices().skip(1) {
            match next {
                _ if escaped => {
                    text.push(next);
                    escaped = false;
                }
                '\\' => escaped = true,
                '"' => {
                    self.take(at + 1);
                    return Ok(Token::Text(text));
                }
                '\n' if !text.ends_with('\r') => text.push_str("\r\n"),
                _ => text.push(next),
            }
        }
        Err(self.wrong(Fault::Open("a string")))
    }

    /// Reads a `text:` string up to a line with a single dot. Removes dot-stuffing and converts
    /// line endings to CRLF.
    fn multi_line(&mut self) -> Result<Token, Error> {
        let head = self.rest.find('\n').ok_or_else(|| self.wrong(Fault::Open("a string")))?;
        let after = self.rest.get(1..head).unwrap_or_default().trim();
        if !after.is_empty() && !after.starts_with('#') {
            return Err(self.wrong(Fault::Expected("the end of the line")));
        }
        self.take(head + 1);
        let mut text = String::new();
        while !self.rest.is_empty() {
            let line = self.take(self.rest.find('\n').map_or(self.rest.len(), |end| end + 1));
            let line = line.trim_end_matches(['\r', '\n']);
            if line == "." {
                return Ok(Token::Text(text));
            }
            text.push_str(if line.starts_with("..") { line.get(1..).unwrap_or_default() } else { line });
            text.push_str("\r\n");
        }
        Err(self.wrong(Fault::Open("a string")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(script: &str) -> Result<Vec<Token>, Error> {
        let mut lexer = Lexer::new(script);
        std::iter::from_fn(|| lexer.next().transpose()).collect()
    }

    #[test]
    fn all_kinds_of_words() {
        let script = "IF # x\n /* ; */ size :Over 100K; \"a\\\"\\\\b\\c\" text: # x\r\n..a\nb\r\n.\n[";
        let text = |text: &str| Token::Text(text.to_owned());
        assert_eq!(
            words(script).unwrap(),
            [
                Token::Identifier("if".to_owned()),
                Token::Identifier("size".to_owned()),
                Token::Tag("over".to_owned()),
                Token::Number(102_400),
                Token::Mark(';'),
                text("a\"\\bc"),
                text(".a\r\nb\r\n"),
                Token::Mark('['),
            ]
        );
    }

    #[test]
    fn lines_in_a_quoted_string_end_with_crlf() {
        assert_eq!(words("\"a\n\nb\r\n\"").unwrap(), [Token::Text("a\r\n\r\nb\r\n".to_owned())]);
    }

    #[test]
    fn faults_name_their_line() {
        for (script, line, fault) in [
            ("\n\n\"a", 3, Fault::Open("a string")),
            ("a\n/* b", 2, Fault::Open("a comment")),
            ("text:\na\n", 1, Fault::Open("a string")),
            ("text: x\n.\n", 1, Fault::Expected("the end of the line")),
            ("é", 1, Fault::Character('é')),
            ("/*/ a", 1, Fault::Open("a comment")),
            ("1kk", 1, Fault::Number),
            ("\n10x", 2, Fault::Number),
            ("99999999999999999999", 1, Fault::Number),
            ("99999999999999999G", 1, Fault::Number),
            (": a", 1, Fault::Character(':')),
        ] {
            let error = words(script).unwrap_err();
            assert_eq!((error.line, error.fault), (line, fault), "{script}");
        }
    }
}
