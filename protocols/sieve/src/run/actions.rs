//! The actions that reject a message (RFC 5429), notify of it (RFC 5435) or edit its header (RFC 5293).

use super::parts::picked;
use super::{Problem, Run};
use crate::header::{Header, decoded, is_field_name};
use crate::script::{Index, Matcher, Notify, Text};
use crate::{
    Action, HEADER_GROWTH_MAX_BYTES, NOTIFICATIONS_MAX, Notification, REASON_MAX_BYTES, Rejection,
    VARIABLE_MAX_BYTES, address, mailto,
};
use std::rc::Rc;

/// The fields that prevent loops, which a script therefore cannot delete (RFC 5293 §6).
const KEPT_FIELDS: [&str; 2] = ["Received", "Auto-Submitted"];
/// The fields that only the server adds and deletes.
const SERVER_FIELDS: [&str; 2] = ["Return-Path", "X-Loop-Token"];

fn is_among(name: &str, names: &[&str]) -> bool {
    names.iter().any(|known| known.eq_ignore_ascii_case(name))
}

fn truncated(mut text: String, max_bytes: usize) -> String {
    text.truncate(text.floor_char_boundary(max_bytes));
    text
}

impl Run<'_> {
    pub(super) fn reject(&mut self, reason: &Text, is_extended: bool) -> Result<(), Problem> {
        if self.actions.iter().any(|action| matches!(action, Action::Reject(_))) {
            return Err(Problem::Conflict);
        }
        let reason = truncated(self.expand(reason)?, REASON_MAX_BYTES);
        self.actions.push(Action::Reject(Rejection { reason, is_extended }));
        self.keeps = false;
        Ok(())
    }

    /// Records a notification for each recipient that has none yet (RFC 5435 §7).
    pub(super) fn notify(&mut self, notify: &Notify) -> Result<(), Problem> {
        let invalid = || Problem::Invalid("notification method");
        let mut uri = mailto::parse(&self.expand(&notify.method)?).ok_or_else(invalid)?;
        let mut message = self.maybe(notify.message.as_ref())?;
        if let Some(recipients) = &notify.legacy_recipients {
            for recipient in self.expand_all(recipients)? {
                uri.recipients.push(address::mailbox(&recipient).ok_or_else(invalid)?);
            }
            message = message.map(|message| self.fill_placeholders(message)).transpose()?;
        }
        let importance = match self.maybe(notify.importance.as_ref())?.as_deref() {
            Some("1") => 1,
            Some("2") | None => 2,
            Some("3") => 3,
            Some(_) => return Err(Problem::Invalid("importance")),
        };
        let from = self.maybe(notify.from.as_ref())?.and_then(|from| address::mailbox(&from));
        let limited = |text: Option<String>| text.map(|text| truncated(text, VARIABLE_MAX_BYTES));
        let subject = limited(message.or(uri.subject));
        let body = limited(uri.body);
        for to in uri.recipients {
            let notified = self.actions.iter().filter_map(|action| match action {
                Action::Notify(notification) => Some(notification.to.as_str()),
                _ => None,
            });
            let notified: Vec<&str> = notified.collect();
            if is_among(&to, &notified) {
                continue;
            }
            if notified.len() >= NOTIFICATIONS_MAX {
                return Err(Problem::TooManyNotifications);
            }
            let from = from.clone();
            let subject = subject.clone();
            let body = body.clone();
            self.actions.push(Action::Notify(Box::new(Notification { to, from, importance, subject, body })));
        }
        Ok(())
    }

    /// Replaces the placeholders in a message of draft-martin-sieve-notify.
    fn fill_placeholders(&mut self, mut message: String) -> Result<String, Problem> {
        let header = Rc::clone(&self.header);
        self.spend(header.cost("from") + header.cost("subject"))?;
        let first =
            |name| header.spans(name).first().map(|span| decoded(header.value(span))).unwrap_or_default();
        let sender = self.mail.sender.to_owned();
        for (placeholder, value) in
            [("$env-from$", sender), ("$from$", first("from")), ("$subject$", first("subject"))]
        {
            self.spend(message.len() + message.matches(placeholder).count().saturating_mul(value.len()))?;
            message = message.replace(placeholder, &value);
        }
        Ok(message)
    }

    /// An edit of a protected field is ignored (RFC 5293 §6).
    pub(super) fn add_header(&mut self, name: &Text, value: &Text, is_last: bool) -> Result<(), Problem> {
        let name = self.field_name(name)?;
        let value = self.expand(value)?;
        if is_among(&name, &SERVER_FIELDS) {
            return Ok(());
        }
        self.replace_header(&self.header.with(&name, &value, is_last))
    }

    pub(super) fn delete_header(
        &mut self,
        name: &Text,
        index: Option<Index>,
        matcher: Matcher,
        patterns: Option<&[Text]>,
    ) -> Result<(), Problem> {
        let name = self.field_name(name)?;
        let header = Rc::clone(&self.header);
        if is_among(&name, &SERVER_FIELDS) || is_among(&name, &KEPT_FIELDS) {
            return Ok(());
        }
        self.spend(header.cost(&name))?;
        let patterns = patterns.map(|patterns| self.expand_all(patterns)).transpose()?;
        let mut keys = patterns.map(|patterns| self.keys(matcher, patterns)).transpose()?;
        let mut deleted = Vec::new();
        for span in picked(header.spans(&name), index) {
            let is_match = match &mut keys {
                Some(keys) => self.compare(matcher, &[decoded(header.value(span))], keys, false)?,
                None => true,
            };
            deleted.extend(is_match.then(|| span.raw.clone()));
        }
        if deleted.is_empty() { Ok(()) } else { self.replace_header(&header.without(&deleted)) }
    }

    fn field_name(&mut self, name: &Text) -> Result<String, Problem> {
        Some(self.expand(name)?).filter(|name| is_field_name(name)).ok_or(Problem::Invalid("header name"))
    }

    fn replace_header(&mut self, block: &[u8]) -> Result<(), Problem> {
        if block.len() > self.mail.header.len().saturating_add(HEADER_GROWTH_MAX_BYTES) {
            return Err(Problem::HeaderTooLarge);
        }
        self.spend(block.len() + self.header.block.len())?;
        self.header = Rc::new(Header::of(block));
        Ok(())
    }
}
