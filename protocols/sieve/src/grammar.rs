//! Parses tokens into a syntax tree (RFC 5228 §8.2). Names and arguments are validated later, by
//! the compiler. Recursion is limited by [`NESTING_MAX`].
//!
//! ```text
//! command   = identifier arguments (";" / block)
//! arguments = *(string-list / number / tag) [ test / test-list ]
//! test      = identifier arguments
//! block     = "{" *command "}"
//! ```

use crate::NESTING_MAX;
use crate::error::{Error, Fault, Position};
use crate::lexer::{Lexer, Token};

/// A command, or a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Call {
    pub(crate) position: Position,
    /// The identifier, in lower case.
    pub(crate) name: String,
    pub(crate) arguments: Vec<Value>,
    pub(crate) tests: Vec<Call>,
    /// `None` for a test, and for a command that ends with a semicolon.
    pub(crate) block: Option<Vec<Call>>,
}

/// An argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    /// A string list. A single string is a list with one element (RFC 5228 §2.4.2.1).
    Texts(Vec<String>),
    Number(u64),
    Tag(String),
}

/// Parses a script into its top-level commands.
pub(crate) fn parse(script: &str) -> Result<Vec<Call>, Error> {
    let mut parser = Parser { lexer: Lexer::new(script), next: None };
    parser.advance()?;
    let commands = parser.commands(0)?;
    match parser.next {
        None => Ok(commands),
        Some(_) => Err(parser.expected("a command")),
    }
}

struct Parser<'a> {
    lexer: Lexer<'a>,
    next: Option<Token>,
}

impl Parser<'_> {
    /// Returns the lookahead token and reads the next one.
    fn advance(&mut self) -> Result<Option<Token>, Error> {
        let next = self.lexer.next()?;
        Ok(std::mem::replace(&mut self.next, next))
    }

    fn expected(&self, what: &'static str) -> Error {
        Fault::Expected(what).at(self.lexer.position())
    }

    fn is(&self, mark: char) -> bool {
        self.next == Some(Token::Mark(mark))
    }

    fn need(&mut self, mark: char, what: &'static str) -> Result<(), Error> {
        if !self.is(mark) {
            return Err(self.expected(what));
        }
        self.advance().map(drop)
    }

    fn commands(&mut self, depth: usize) -> Result<Vec<Call>, Error> {
        let mut commands = Vec::new();
        while matches!(self.next, Some(Token::Identifier(_))) {
            let mut command = self.call(depth, "a command")?;
            if self.is('{') {
                self.advance()?;
                command.block = Some(self.commands(depth + 1)?);
                self.need('}', "'}' or a command")?;
            } else {
                self.need(';', "';'")?;
            }
            commands.push(command);
        }
        Ok(commands)
    }

    /// An identifier with its arguments and tests.
    fn call(&mut self, depth: usize, what: &'static str) -> Result<Call, Error> {
        let position = self.lexer.position();
        if depth > NESTING_MAX {
            return Err(Fault::TooDeep.at(position));
        }
        let Some(Token::Identifier(name)) = self.advance()? else {
            return Err(Fault::Expected(what).at(position));
        };
        let mut arguments = Vec::new();
        while let Some(value) = self.value()? {
            arguments.push(value);
        }
        let mut tests = Vec::new();
        if self.is('(') {
            self.advance()?;
            tests.push(self.call(depth + 1, "a test")?);
            while self.is(',') {
                self.advance()?;
                tests.push(self.call(depth + 1, "a test")?);
            }
            self.need(')', "',' or ')'")?;
        } else if matches!(self.next, Some(Token::Identifier(_))) {
            tests.push(self.call(depth + 1, "a test")?);
        }
        Ok(Call { position, name, arguments, tests, block: None })
    }

    fn value(&mut self) -> Result<Option<Value>, Error> {
        match &self.next {
            Some(Token::Text(_) | Token::Number(_) | Token::Tag(_)) => {}
            Some(Token::Mark('[')) => return self.list().map(Some),
            _ => return Ok(None),
        }
        Ok(match self.advance()? {
            Some(Token::Text(text)) => Some(Value::Texts(vec![text])),
            Some(Token::Number(number)) => Some(Value::Number(number)),
            Some(Token::Tag(tag)) => Some(Value::Tag(tag)),
            _ => None,
        })
    }

    fn list(&mut self) -> Result<Value, Error> {
        self.advance()?;
        let mut texts = Vec::new();
        loop {
            let missing = self.expected("a string");
            let Some(Token::Text(text)) = self.advance()? else { return Err(missing) };
            texts.push(text);
            if !self.is(',') {
                break;
            }
            self.advance()?;
        }
        self.need(']', "',' or ']'")?;
        Ok(Value::Texts(texts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_have_arguments_tests_and_blocks() {
        let commands = parse("if not anyof (a :x 1, b [\"c\", \"d\"]) { stop; } keep;").unwrap();
        let [first, keep] = commands.as_slice() else { panic!("{commands:?}") };
        assert_eq!((first.name.as_str(), keep.name.as_str()), ("if", "keep"));
        assert_eq!(first.block.as_ref().map(Vec::len), Some(1));
        let any = &first.tests[0].tests[0];
        assert_eq!(any.tests[0].arguments, [Value::Tag("x".to_owned()), Value::Number(1)]);
        assert_eq!(any.tests[1].arguments, [Value::Texts(vec!["c".to_owned(), "d".to_owned()])]);
    }

    #[test]
    fn syntax_errors_name_the_expected_token() {
        for (script, line, what) in [
            ("keep", 1, "';'"),
            ("if true {\nkeep;", 2, "'}' or a command"),
            ("}", 1, "a command"),
            ("a [\"b\"", 1, "',' or ']'"),
            ("a [;", 1, "a string"),
            ("if anyof (a b;", 1, "',' or ')'"),
            ("if anyof () {}", 1, "a test"),
        ] {
            let error = parse(script).unwrap_err();
            assert_eq!((error.line, error.fault), (line, Fault::Expected(what)), "{script}");
        }
    }

    #[test]
    fn errors_name_the_column_in_characters() {
        for (script, line, column) in [
            ("keep;\n  keap;", 2, 3),
            ("/* é */ keep }", 1, 14),
            ("if anyof (true,\r\n\theder \"a\" \"b\") {}", 2, 2),
            ("redirect \"a@x.example;\nkeep;", 1, 10),
            ("require [\"copy\", 3];", 1, 18),
        ] {
            let error = script.parse::<crate::Script>().unwrap_err();
            assert_eq!((error.line, error.column), (line, column), "{script}");
        }
    }

    #[test]
    fn nothing_is_too_deep() {
        for piece in ["if true { ", "if not ", "not(", "a "] {
            let fault = parse(&piece.repeat(20_000)).unwrap_err().fault;
            assert_eq!(fault, Fault::TooDeep, "{piece}");
        }
        let deep = format!("{}keep;{}", "if true { ".repeat(15), "}".repeat(15));
        parse(&deep).unwrap();
    }
}
