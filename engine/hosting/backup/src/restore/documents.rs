//! Adds the contacts and events of a backup to a live account. A present version is never replaced.

use super::Restorer;
use crate::Error;
use crate::format::Part;
use estafette_mailbox::{
    AccountRef, AccountView, Action, Document, DocumentEdit, MailboxName, Refusal, is_transient,
};
use estafette_mailstore::Error as MailError;

/// Splits the name of a collection into its home, such as that of the calendars, and its name in URLs.
fn split(collection: &str) -> (&str, &str) {
    collection.split_once('/').unwrap_or(("", collection))
}

/// Finds the document of a collection that has the UID, or else the name, of an earlier one.
fn counterpart(
    now: &AccountView,
    collection: &str,
    (name, document): &(String, Document),
) -> Result<Option<Document>, Error> {
    let renamed = now.document_with_key(collection, &document.key)?;
    Ok(now.document(collection, renamed.as_ref().unwrap_or(name))?)
}

/// Finds the present version of a document, also if it has moved to one of the `others` collections.
fn present_version(
    [old, now]: [&AccountView; 2],
    collection: &str,
    others: &[&str],
    earlier: &(String, Document),
) -> Result<Option<Document>, Error> {
    if let Some(present) = counterpart(now, collection, earlier)? {
        return Ok(Some(present));
    }
    for other in others {
        if let Some(name) = now.document_with_key(other, &earlier.1.key)?
            && old.document_with_key(other, &earlier.1.key)?.is_none()
        {
            return Ok(now.document(other, &name)?);
        }
    }
    Ok(None)
}

impl Restorer<'_> {
    /// Returns false if a client has just made the same thing.
    fn edit_documents(&self, at: AccountRef, edit: DocumentEdit) -> Result<bool, Error> {
        match self.execute(at, Action::Documents { edits: vec![edit], quota: self.quota(at) }, Vec::new()) {
            Err(Error::Mail(MailError::Refused(Refusal::Exists | Refusal::StateMismatch))) => Ok(false),
            result => result.map(|_| true),
        }
    }

    /// Adds the collections and documents that no longer exist. With `beside`, those documents and the
    /// earlier versions of the changed ones go to collections whose names begin with it.
    pub(super) fn documents(
        &self,
        part: &Part,
        [old, now]: [&AccountView; 2],
        at: AccountRef,
        beside: Option<&MailboxName>,
    ) -> Result<(), Error> {
        let all = now.collections()?;
        for (from, row) in old.collections()?.into_iter().filter(|(name, _)| !is_transient(name)) {
            let home = split(&from).0;
            let suffix = format!("-{}", split(&from).1);
            let to = beside.map(|parent| format!("{home}/{}{suffix}", parent.as_str().replace('/', "-")));
            let to = to.unwrap_or_else(|| from.clone());
            let names = all.iter().map(|(name, _)| name.as_str());
            let others: Vec<_> =
                names.filter(|name| split(name).0 == home && !name.ends_with(&suffix)).collect();
            // A collection without properties is displayed under its name.
            let properties = if beside.is_some() { Vec::new() } else { row.properties };
            let create = DocumentEdit::PutCollection { collection: to.clone(), expected: None, properties };
            let mut create = now.collection(&to)?.is_none().then_some(create);
            if let Some(create) = create.take_if(|_| beside.is_none()) {
                self.edit_documents(at, create)?;
            }
            for earlier in old.documents(&from)? {
                let differs = |present: Document| present.tag != earlier.1.tag;
                let is_changed = present_version([old, now], &from, &others, &earlier)?.map(differs);
                match (is_changed, counterpart(now, &to, &earlier)?.map(differs)) {
                    (Some(false), _) | (_, Some(false)) => {}
                    (Some(true), _) if beside.is_none() => self.run.progress.lock().changed_documents += 1,
                    (_, Some(true)) => self.run.problem(
                        format!("{}, {}, {}", part.name, split(&to).1, earlier.0),
                        "another version is there; restore beside under another name",
                    ),
                    (_, None) => {
                        create.take().map(|create| self.edit_documents(at, create)).transpose()?;
                        let (name, document) = earlier;
                        let collection = to.clone();
                        let content = old.document_content(&from, &document)?;
                        let put = DocumentEdit::Put { collection, name, expected: None, document, content };
                        let is_added = self.edit_documents(at, put)?;
                        self.run.progress.lock().documents += u64::from(is_added);
                    }
                }
            }
        }
        Ok(())
    }
}
