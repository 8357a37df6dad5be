//! The part of an export that only the user of a legal hold gets: all that was deleted, whether the
//! history still has it or not.

use super::archive::Archive;
use super::{Source, document_home, safe_level};
use crate::Error;
use estafette_mailbox::{AccountView, EmailContent, PastDocument, Whereabouts};
use estafette_node::admission::yield_turn;
use estafette_types::EmailId;
use serde_json::json;

/// The number of versions of documents that are listed at once.
const PAGE_ENTRIES: usize = 1000;

/// Lists versions of documents as [`AccountView::past_documents`] does.
type Versions =
    fn(&AccountView, u64, usize) -> Result<Vec<(u64, u64, PastDocument)>, estafette_mailbox::Error>;

impl Source<'_> {
    pub(super) fn all_deleted(&self, archive: &mut Archive<'_>) -> Result<(), Error> {
        self.each_deleted_email(|id, content, _| {
            let path = format!("deleted/mail/{}.eml", id.0);
            self.blob_file(archive, &path, content.received_ms, (content.blob, content.size))
        })?;
        let names = self.view.known_mailbox_names()?;
        archive.file("deleted/messages.jsonl", self.now_ms, |out| {
            self.each_deleted_email(|id, content, place| {
                let folder = match names.get(&place.mailbox) {
                    Some(name) => Some(name.clone()),
                    None => self.view.preserved_mailbox_name(place.mailbox)?,
                };
                let line = json!({
                    "email": id.0, "folder": folder.as_ref().map(|name| name.as_str()),
                    "received_ms": content.received_ms, "deleted_ms": place.deleted_ms,
                });
                out(format!("{line}\n").as_bytes())
            })
        })?;
        self.versions(archive, AccountView::past_documents)?;
        self.versions(archive, AccountView::preserved_documents)
    }

    fn each_deleted_email(
        &self,
        mut visit: impl FnMut(EmailId, &EmailContent, Whereabouts) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for row in self.view.stored_emails(EmailId(u64::MAX))? {
            yield_turn();
            let (id, content) = row?;
            if let Some(place) = self.view.whereabouts(id)?
                && place.deleted_ms.is_some()
            {
                visit(id, &content, place)?;
            }
        }
        Ok(())
    }

    fn versions(&self, archive: &mut Archive<'_>, list: Versions) -> Result<(), Error> {
        let mut next = Some(u64::MAX);
        while let Some(last) = next {
            let page = list(self.view, last, PAGE_ENTRIES)?;
            next = page.last().and_then(|(id, ..)| id.checked_sub(1));
            // A version without a name holds the properties of a deleted collection.
            for (id, time_ms, past) in page.iter().filter(|(.., past)| !past.name.is_empty()) {
                if let Some((home, collection, ending)) = document_home(&past.collection)
                    && let Some(content) = self.view.past_document_content(*id, past)?
                {
                    let path = format!("deleted/{home}/{}/{id}{ending}", safe_level(collection));
                    archive.file(&path, i64::try_from(*time_ms).unwrap_or(0), |out| out(&content))?;
                }
            }
        }
        Ok(())
    }
}
