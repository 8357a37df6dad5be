//! Reads the arguments of a command or test in order: tagged arguments first, then positional ones
//! (RFC 5228 §2.6).

use crate::error::{Error, Fault, Position};
use crate::grammar::{Call, Value};

/// The arguments that have not been consumed yet.
pub(crate) struct Arguments<'a> {
    of: &'a Call,
    rest: std::slice::Iter<'a, Value>,
}

impl<'a> Arguments<'a> {
    pub(crate) fn new(of: &'a Call) -> Arguments<'a> {
        Arguments { of, rest: of.arguments.iter() }
    }

    pub(crate) fn position(&self) -> Position {
        self.of.position
    }

    /// Consumes the next argument if it is a tag.
    pub(crate) fn tag(&mut self) -> Option<String> {
        let Some(Value::Tag(tag)) = self.rest.as_slice().first() else { return None };
        self.rest.next();
        Some(tag.clone())
    }

    /// Consumes the next argument if it is a string or a string list.
    pub(crate) fn more_texts(&mut self) -> Option<Vec<String>> {
        let Some(Value::Texts(texts)) = self.rest.as_slice().first() else { return None };
        self.rest.next();
        Some(texts.clone())
    }

    pub(crate) fn texts(&mut self, what: &'static str) -> Result<Vec<String>, Error> {
        self.more_texts().ok_or_else(|| self.missing(what))
    }

    pub(crate) fn text(&mut self, what: &'static str) -> Result<String, Error> {
        match self.texts(what)?.as_slice() {
            [only] => Ok(only.clone()),
            _ => Err(unexpected(self.of, "a list here")),
        }
    }

    pub(crate) fn number(&mut self, what: &'static str) -> Result<u64, Error> {
        match self.rest.next() {
            Some(Value::Number(number)) => Ok(*number),
            _ => Err(self.missing(what)),
        }
    }

    /// Fails if any argument is left.
    pub(crate) fn end(mut self) -> Result<(), Error> {
        match self.rest.next() {
            None => Ok(()),
            Some(value) => Err(unexpected(self.of, &shown(value))),
        }
    }

    pub(crate) fn missing(&self, what: &'static str) -> Error {
        Fault::Missing { of: self.of.name.clone(), what }.at(self.of.position)
    }

    pub(crate) fn invalid(&self, value: &str, what: &'static str) -> Error {
        Fault::Value { value: value.to_owned(), what }.at(self.of.position)
    }

    pub(crate) fn unknown(&self, tag: &str) -> Error {
        unexpected(self.of, &format!("':{tag}'"))
    }
}

/// Describes an argument for an error message.
pub(crate) fn shown(value: &Value) -> String {
    value.to_string()
}

pub(crate) fn unexpected(of: &Call, what: &str) -> Error {
    Fault::Argument { of: of.name.clone(), what: what.to_owned() }.at(of.position)
}
