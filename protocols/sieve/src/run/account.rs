//! The tests that ask the [`Context`] about the account: its mailboxes and its duplicates.

use super::{Problem, Run};
use crate::header::decoded;
use crate::script::{Duplicate, Text};
use crate::{Context, TRACKED_IDS_MAX, TrackedId};

/// The cost of one question to the context, in steps.
pub(super) const LOOKUP_STEPS: usize = 200;

impl Run<'_> {
    /// Returns whether `holds` is true for all of `texts`. It is called for each of them, so that a
    /// context that gathers its questions learns them all in one run.
    pub(super) fn all(
        &mut self,
        texts: &[Text],
        holds: impl Fn(&dyn Context, &str) -> Result<bool, Problem>,
    ) -> Result<bool, Problem> {
        let mut all = true;
        for text in self.expand_all(texts)? {
            self.spend(LOOKUP_STEPS)?;
            all &= holds(self.mail.context, &text)?;
        }
        Ok(all)
    }

    /// `specialuse_exists` (RFC 8579 §3). At most one mailbox has each attribute.
    pub(super) fn special_use_exists(
        &mut self,
        mailbox: Option<&Text>,
        attributes: &[Text],
    ) -> Result<bool, Problem> {
        let mailbox = self.maybe_mailbox(mailbox)?;
        self.all(attributes, |context, attribute| {
            Ok(context
                .mailbox_with_use(attribute)?
                .is_some_and(|found| mailbox.as_ref().is_none_or(|name| *name == found)))
        })
    }

    /// Returns the mailbox with the attribute `special_use`, or else `mailbox` (RFC 8579 §4).
    pub(super) fn destination(
        &mut self,
        mailbox: &Text,
        special_use: Option<&Text>,
    ) -> Result<String, Problem> {
        if let Some(attribute) = self.maybe(special_use)? {
            self.spend(LOOKUP_STEPS)?;
            if let Some(found) = self.mail.context.mailbox_with_use(&attribute)? {
                return Ok(found);
            }
        }
        Ok(self.maybe_mailbox(Some(mailbox))?.unwrap_or_default())
    }

    /// Expands an optional mailbox argument to a stored name.
    pub(super) fn maybe_mailbox(&mut self, mailbox: Option<&Text>) -> Result<Option<String>, Problem> {
        let name = self.maybe(mailbox)?;
        Ok(if self.scope.script.is_rule_list {
            name
        } else {
            name.map(|name| self.mail.context.stored_name(name))
        })
    }

    /// `duplicate` (RFC 7352 §3). Only earlier deliveries count, so a repeated test has the same result.
    pub(super) fn is_duplicate(&mut self, test: &Duplicate) -> Result<bool, Problem> {
        let mut id = self.expand(&test.id)?;
        if test.is_header {
            self.spend(self.header.cost(&id))?;
            let first = self.header.spans(&id).first();
            id = first.map(|span| decoded(self.header.value(span))).unwrap_or_default();
        }
        // Messages without an ID are not duplicates of each other.
        if id.is_empty() || test.lifetime_ms == 0 {
            return Ok(false);
        }
        self.spend(LOOKUP_STEPS)?;
        let handle = self.maybe(test.handle.as_ref())?.unwrap_or_default();
        let tracked = TrackedId { handle, id, lifetime_ms: test.lifetime_ms, renews: test.renews };
        let is_duplicate = self.mail.context.is_duplicate(&tracked)?;
        if !self.tracked.contains(&tracked) {
            if self.tracked.len() >= TRACKED_IDS_MAX {
                return Err(Problem::TooManyLookups);
            }
            self.tracked.push(tracked);
        }
        Ok(is_duplicate)
    }
}
