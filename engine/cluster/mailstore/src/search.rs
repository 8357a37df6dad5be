//! Reads the search index of an account, and tells the indexer what the reader found wanting.

use crate::indexer::Request;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, AccountView};
use estafette_search_index::{EmailFilter, EmailSearch, Need, Reader, Review, SortFields, SortKeys, Source};
use estafette_storage::BlobHash;
use estafette_types::EmailId;

impl MailStore {
    /// Prepares a search of the emails in `view`, and asks the index for candidates. This call blocks.
    ///
    /// # Errors
    /// [`estafette_mailbox::Refusal::TooMuch`] if the filter has more than
    /// [`estafette_search_index::TERMS_MAX`] words and phrases.
    pub fn search_emails<'a, C: Clone>(
        &'a self,
        view: &AccountView,
        filter: &EmailFilter<C>,
    ) -> Result<EmailSearch<'a, C>, Error> {
        Ok(self.read_index(view, |index| EmailSearch::new(self.source(view.at()), index, filter))?)
    }

    /// Maps the sort keys of emails, and returns the results in their order. This call blocks.
    ///
    /// # Errors
    /// [`Error::Storage`] if a message that is not indexed cannot be read, and [`Error::FetchFailed`]
    /// if it cannot be fetched.
    pub fn email_sort_keys<T>(
        self: &std::sync::Arc<Self>,
        view: &AccountView,
        emails: &[(EmailId, BlobHash)],
        wanted: SortFields,
        mut map: impl FnMut(EmailId, &SortKeys<'_>) -> T,
    ) -> Result<Vec<T>, Error> {
        let map = |(id, _): &(EmailId, BlobHash), keys: &SortKeys<'_>| map(*id, keys);
        self.read_index(view, |index| {
            let mut fetched = Ok(());
            let fetch = |blobs: Vec<BlobHash>| fetched = self.prefetch_headers(view.at(), blobs);
            let keys = index.sort_keys(self.source(view.at()), emails, |email| *email, wanted, fetch, map);
            fetched.and(keys.map_err(Error::from))
        })
    }

    /// The place from which the texts of an account's messages are read.
    pub fn source(&self, at: AccountRef) -> Source<'_> {
        Source { store: &self.store, structures: &self.structures, at }
    }

    pub(crate) fn read_index<T>(&self, view: &AccountView, read: impl FnOnce(&mut Reader<'_>) -> T) -> T {
        let mut index = Reader::open(view);
        let result = read(&mut index);
        match index.need() {
            Some(Need::Update) => self.indexer.request(view.at(), Request::default()),
            Some(Need::Review) => {
                self.indexer
                    .request(view.at(), Request { review: Some(Review::Routine), ..Request::default() });
            }
            Some(Need::Repair) => {
                let request = Request { review: Some(Review::Verify), may_lag: true, ..Request::default() };
                self.indexer.request(view.at(), request);
            }
            None => {}
        }
        result
    }
}
