//! Compiles the commands of `include` (RFC 6609) and the loops over MIME parts (RFC 5703).

use super::arguments::{self, Arguments};
use super::{Compiler, is_identifier};
use crate::error::Error;
use crate::grammar::Call;
use crate::script::{Include, Step};

impl Compiler {
    /// `include`. The script need not exist yet, so that scripts can be uploaded in any order.
    pub(super) fn include(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("include", arguments.position())?;
        let mut include = Include::default();
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "personal" => include.is_global = false,
                "global" => include.is_global = true,
                "once" => include.is_once = true,
                "optional" => include.is_optional = true,
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        let name = self.text(arguments.text("the name of a script")?);
        if name.has_variables || name.text.is_empty() || name.text.contains(char::is_control) {
            return Err(arguments.invalid(&name.text, "script name"));
        }
        Ok(Step::Include(Include { name: name.text, ..include }))
    }

    /// `global` (RFC 6609 §3.4.1).
    pub(super) fn global(&mut self, arguments: &mut Arguments<'_>) -> Result<(), Error> {
        self.need("include", arguments.position())?;
        self.need("variables", arguments.position())?;
        for given in arguments.texts("the names of variables")? {
            let name = given.to_ascii_lowercase();
            if !is_identifier(&name) || (self.named.contains(&name) && !self.globals.contains(&name)) {
                return Err(arguments.invalid(&given, "name for a new global variable"));
            }
            self.globals.insert(name);
        }
        Ok(())
    }

    pub(super) fn for_every_part(&mut self, command: &Call) -> Result<Step, Error> {
        self.need("foreverypart", command.position)?;
        if !command.tests.is_empty() {
            return Err(arguments::unexpected(command, "a test"));
        }
        let mut arguments = Arguments::new(command);
        let name = loop_name(&mut arguments)?;
        let block = command.block.as_ref().ok_or_else(|| arguments.missing("a block"))?;
        arguments.end()?;
        self.loops.push(name);
        let steps = self.block(block)?;
        self.loops.pop();
        Ok(Step::ForEveryPart(steps))
    }

    pub(super) fn break_loop(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("foreverypart", arguments.position())?;
        let name = loop_name(arguments)?;
        let outer = self.loops.iter().rev().position(|enclosing| name.is_none() || *enclosing == name);
        outer.map(Step::Break).ok_or_else(|| match &name {
            Some(name) => arguments.invalid(name, "name of an enclosing loop"),
            None => arguments.missing("an enclosing 'foreverypart'"),
        })
    }

    pub(super) fn extract_text(&mut self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("extracttext", arguments.position())?;
        self.need("variables", arguments.position())?;
        if self.loops.is_empty() {
            return Err(arguments.missing("an enclosing 'foreverypart'"));
        }
        let mut modifiers = Vec::new();
        let mut first = None;
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "first" => first = Some(arguments.number("a number of characters")?),
                _ => modifiers.push(self.modifier(&tag, arguments)?),
            }
        }
        modifiers.sort_unstable();
        modifiers.dedup();
        let name = arguments.text("the name of a variable")?;
        Ok(Step::ExtractText { name: self.variable_name(&name, arguments)?, modifiers, first })
    }
}

fn loop_name(arguments: &mut Arguments<'_>) -> Result<Option<String>, Error> {
    match arguments.tag() {
        Some(tag) if tag == "name" => arguments.text("the name of a loop").map(Some),
        Some(tag) => Err(arguments.unknown(&tag)),
        None => Ok(None),
    }
}
