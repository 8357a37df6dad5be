//! Reads the sort keys of messages for SORT and THREAD (RFC 5256), from the search index where it has
//! them.

use super::search::{PERMITS, rows};
use super::{AccountSession, Snapshot};
use crate::Error;
use estafette_mailbox::AccountView;
use estafette_mailbox::read::Message;
use estafette_search::{SortFields, SortKeys};
use estafette_types::{MailboxId, UidSet};

/// The number of message rows that are held at once.
const SLICE_MESSAGES: u32 = 32_768;

impl AccountSession {
    /// Maps the row and the sort keys of each message, on a blocking thread. The results are in UID
    /// order and omit expunged messages, but `map` is called in no particular order.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`]; [`Error::Storage`] if a message cannot be read.
    pub async fn sort_keys<T: Send + 'static>(
        &self,
        mailbox: MailboxId,
        mut uids: UidSet,
        wanted: SortFields,
        mut map: impl FnMut(&Message, &SortKeys<'_>) -> T + Send + 'static,
    ) -> Result<Vec<T>, Error> {
        let at = self.mailbox(mailbox);
        let permit = PERMITS.acquire().await.map_err(|_| Error::Unexpected)?;
        let read = move |snapshot: &Snapshot<'_>| {
            // The work goes on if the session ends, so it keeps the permit.
            let _permit = permit;
            snapshot.mailbox(at)?;
            let account = AccountView::new(snapshot.view.clone(), at.owner())?;
            let account = account.ok_or_else(|| snapshot.missing(at.owner(), Error::MailboxGone))?;
            snapshot.mail.read_index(&account, |index| {
                let mut results = Vec::new();
                while !uids.is_empty() {
                    let slice = uids.split_off_first(SLICE_MESSAGES);
                    let messages: Vec<Message> = rows(snapshot, at, &slice)?.collect::<Result<_, _>>()?;
                    let email = |message: &Message| (message.row.email, message.row.blob);
                    results.extend(index.sort_keys(
                        snapshot.mail.source(),
                        &messages,
                        email,
                        wanted,
                        &mut map,
                    )?);
                }
                Ok(results)
            })
        };
        self.read(true, read).await
    }
}
