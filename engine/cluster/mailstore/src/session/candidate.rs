//! A message as a search sees it: its row, and its content, which is read when a query needs it.
//!
//! A query may read the content thousands of times, so each read can end a search that was abandoned.

use crate::Error;
use crate::commands::checkpoint;
use estafette_mailbox::KeywordTable;
use estafette_mailbox::read::Message;
use estafette_mime::Structure;
use estafette_search_index::{Content, Source};
use std::sync::Arc;

/// One message that a [`super::Query`] is evaluated on.
pub struct Candidate<'a> {
    message: Message,
    keywords: &'a KeywordTable,
    pub(super) content: Content<'a>,
}

impl<'a> Candidate<'a> {
    pub(super) fn new(source: Source<'a>, keywords: &'a KeywordTable, message: Message) -> Candidate<'a> {
        Candidate {
            message,
            keywords,
            content: Content::of_email(source, message.row.email, message.row.blob),
        }
    }

    /// Its UID and row.
    pub fn message(&self) -> &Message {
        &self.message
    }

    /// The names of the mailbox's keywords.
    pub fn keywords(&self) -> &KeywordTable {
        self.keywords
    }

    /// Its MIME structure and envelope, which may lack the header block.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn structure(&mut self) -> Result<Arc<Structure>, Error> {
        Ok(self.content.outline()?)
    }

    /// See [`Content::header`].
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn header(&mut self, name: &str, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        checkpoint()?;
        Ok(self.content.header(name, found)?)
    }

    /// See [`Content::headers`].
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        checkpoint()?;
        Ok(self.content.headers(found)?)
    }

    /// See [`Content::body`].
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        checkpoint()?;
        Ok(self.content.body(found)?)
    }
}
