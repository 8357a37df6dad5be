//! Compiles the actions that reject a message, notify of it, or edit its header.

use super::Compiler;
use super::arguments::Arguments;
use crate::error::Error;
use crate::header::is_field_name;
use crate::mailto;
use crate::script::{Notify, Step, Text};

impl Compiler {
    /// `reject` or `ereject`, each of which is an extension of that name (RFC 5429 §2).
    pub(super) fn reject(&self, command: &'static str, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need(command, arguments.position())?;
        let reason = self.text(arguments.text("a reason string")?);
        Ok(Step::Reject { reason, is_extended: command == "ereject" })
    }

    /// `notify` (RFC 5435 §3). An unsupported method is an error only at run time (§3.2).
    pub(super) fn notify(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("enotify", arguments.position())?;
        let mut from = None;
        let mut importance = None;
        let mut message = None;
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "from" => from = Some(self.text(arguments.text("an address")?)),
                "importance" => {
                    let given = arguments.text("an importance")?;
                    let what = "importance from \"1\" to \"3\"";
                    importance =
                        Some(self.checked(arguments, given, what, |n| matches!(n, "1" | "2" | "3"))?);
                }
                // `mailto` has no options (RFC 5436 §2.5).
                "options" => drop(arguments.texts("a list of options")?),
                "message" => message = Some(self.text(arguments.text("a message")?)),
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        let method = arguments.text("a URI such as \"mailto:ann@example.org\"")?;
        let is_valid = |uri: &str| mailto::is_other_method(uri) || mailto::parse(uri).is_some();
        let method = self.checked(arguments, method, "notification URI", is_valid)?;
        Ok(Step::Notify(Box::new(Notify { method, from, importance, message, legacy_recipients: None })))
    }

    /// `notify` of draft-martin-sieve-notify-01, in which `:options` holds the recipients.
    pub(super) fn legacy_notify(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        let mut method = "mailto".to_owned();
        let mut message = "$from$: $subject$".to_owned();
        let mut importance = "2";
        let mut recipients = Vec::new();
        while let Some(tag) = arguments.tag() {
            match tag.as_str() {
                "method" => method = arguments.text("a method")?,
                "id" => drop(arguments.text("an ID")?),
                "options" => recipients = self.texts(arguments.texts("a list of addresses")?),
                "high" => importance = "1",
                "normal" => importance = "2",
                "low" => importance = "3",
                "message" => message = arguments.text("a message")?,
                _ => return Err(arguments.unknown(&tag)),
            }
        }
        Ok(Step::Notify(Box::new(Notify {
            method: self.text(method + ":"),
            from: None,
            importance: Some(self.text(importance.to_owned())),
            message: Some(self.text(message)),
            legacy_recipients: Some(recipients),
        })))
    }

    /// `addheader` (RFC 5293 §4).
    pub(super) fn add_header(&self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("editheader", arguments.position())?;
        let is_last = match arguments.tag() {
            Some(tag) if tag != "last" => return Err(arguments.unknown(&tag)),
            tag => tag.is_some(),
        };
        let name = self.field_name(arguments)?;
        Ok(Step::AddHeader { name, value: self.text(arguments.text("a value")?), is_last })
    }

    /// `deleteheader` (RFC 5293 §5).
    pub(super) fn delete_header(&mut self, arguments: &mut Arguments<'_>) -> Result<Step, Error> {
        self.need("editheader", arguments.position())?;
        let tags = self.tags("deleteheader", arguments)?;
        let name = self.field_name(arguments)?;
        let patterns =
            arguments.more_texts().map(|keys| self.keys(tags.matcher, keys, arguments)).transpose()?;
        Ok(Step::DeleteHeader { name, index: tags.index, matcher: tags.matcher, patterns })
    }

    fn field_name(&self, arguments: &mut Arguments<'_>) -> Result<Text, Error> {
        let name = arguments.text("a header name")?;
        self.checked(arguments, name, "header name", is_field_name)
    }
}
