//! Builds one segment in memory from messages.
//!
//! Emails are added in ascending order. An email that is unreadable, or has too many words, gets the
//! empty word, so that no search rules it out. Each word comes from a text of [`Content`], in the
//! field of that text, because the index also proves matches.

use crate::content::{Content, text_of};
use crate::draft::Draft;
use crate::error::Error;
use crate::html::visible_text;
use crate::sort::{Column, KeyHeaders};
use crate::vocabulary::Vocabulary;
use crate::words::{Field, Fields};
use estafette_mailbox::extracted;
use estafette_mime::{Envelope, Structure, fields};
use estafette_types::EmailId;
use std::sync::Arc;

/// The memory that one email may add. It allows about 60,000 different words.
const EMAIL_MEMORY_MAX_BYTES: usize = 7 << 20;
/// The text of one email that is indexed.
const EMAIL_TEXT_MAX_BYTES: usize = 32 << 20;

#[derive(Default)]
pub(crate) struct Builder {
    draft: Draft,
    words: Vocabulary,
    /// A buffer for a record of sort keys.
    record: Vec<u8>,
    /// A buffer for the texts of [`Field::Headers`], which are many and short.
    headers: String,
    /// The memory and the text at which the current email is cut off.
    email_limits: (usize, usize),
    /// The text that it has split into words, in bytes.
    pub(crate) text_bytes: usize,
    /// Whether a limit has cut off a text.
    is_cut: bool,
}

/// Whether the index can hold all words of a message of `size` bytes. Every search must read a message
/// of which it cannot. An unreadable message yields `None`.
pub fn is_fully_indexable(content: Content<'_>, size: u64) -> Option<bool> {
    let mut builder = Builder::default();
    builder.add(EmailId(1), size, content).map(|_| !builder.is_cut)
}

impl Builder {
    /// An estimate of the memory of its words, in bytes.
    pub(crate) fn memory(&self) -> usize {
        self.words.memory
    }

    /// Adds an email of `size` bytes, and returns its structure unless it is unreadable. The caller adds
    /// fewer than 65,536.
    pub(crate) fn add(
        &mut self,
        email: EmailId,
        size: u64,
        mut content: Content<'_>,
    ) -> Option<Arc<Structure>> {
        self.email_limits = (self.memory() + EMAIL_MEMORY_MAX_BYTES, self.text_bytes + EMAIL_TEXT_MAX_BYTES);
        self.words.begin(self.draft.add_email(email));
        let structure = content.preload(size).and_then(|()| self.add_content(&mut content)).ok();
        if structure.is_none() {
            Field::ALL.into_iter().for_each(|field| self.words.add_empty(field));
            Column::ALL.into_iter().for_each(|column| self.draft.add_record(column, &[]));
            self.draft.unreadable.get_or_insert(email);
        }
        structure
    }

    /// Adds the words of a message and, unless that fails, its sort keys. The small fields come first,
    /// so that a huge body leaves them exact.
    fn add_content(&mut self, content: &mut Content<'_>) -> Result<Arc<Structure>, Error> {
        let structure = content.structure()?;
        let header = content.header_block()?;
        let mut keys = KeyHeaders::default();
        let mut others = std::mem::take(&mut self.headers);
        others.clear();
        for field in fields(&header) {
            keys.note(&field);
            others.extend([&*String::from_utf8_lossy(field.name()), " "]);
            match Field::of_header(field.name()) {
                Field::Headers => others.extend([&*text_of(&field), " "]),
                own => _ = self.add_text(own, &text_of(&field)),
            }
        }
        if let Some(envelope) = structure.envelope() {
            self.add_addresses(envelope);
        }
        self.add_text(Field::Headers, &others);
        self.headers = others;
        content.part_headers(&mut |text| self.add_text(Field::Headers, text))?;
        content.file_names(&mut |name| self.add_text(Field::FileNames, name))?;
        content.texts(&mut |text, is_html| {
            if !is_html {
                return self.add_text(Field::Body, text);
            }
            // The markup comes second, so that it adds only what the body lacks.
            let is_cut = self.add_text(Field::Body, &visible_text(text));
            self.add_text(Field::Markup, text);
            is_cut
        })?;
        if extracted::has_files(&structure) {
            let files = content.files()?;
            if files.is_empty() {
                self.words.add_empty(Field::Awaited);
            }
            files.iter().for_each(|file| _ = self.add_text(Field::Body, &file.text));
        }
        for column in Column::ALL {
            self.record.clear();
            keys.write(column, structure.envelope(), &mut self.record);
            self.draft.add_record(column, &self.record);
        }
        Ok(structure)
    }

    /// Parsing removes comments and quoting, which can join words.
    fn add_addresses(&mut self, Envelope { from, to, cc, bcc, .. }: &Envelope) {
        for (field, list) in [(Field::From, from), (Field::To, to), (Field::Cc, cc), (Field::Bcc, bcc)] {
            for address in list {
                let parts = [&address.mailbox, &address.host].into_iter().flatten();
                for text in parts.map(|part| String::from_utf8_lossy(part)).chain(address.display_name()) {
                    self.add_unless(Field::Addresses, &text, field.into());
                }
            }
        }
    }

    /// Adds words to the current email. Returns true if a limit cut it off, so that the field has
    /// the empty word and needs no others.
    fn add_text(&mut self, field: Field, text: &str) -> bool {
        self.add_unless(field, text, Fields::default())
    }

    fn add_unless(&mut self, field: Field, text: &str, unless: Fields) -> bool {
        let (memory_max, text_max) = self.email_limits;
        self.text_bytes += text.len();
        let is_whole = self.text_bytes <= text_max && self.words.add(text, field, unless, memory_max);
        if !is_whole {
            self.words.add_empty(field);
            self.is_cut = true;
        }
        !is_whole
    }

    pub(crate) fn finish(mut self) -> Draft {
        self.draft.pairs = self.words.encode(&mut self.draft.words);
        self.draft
    }
}
