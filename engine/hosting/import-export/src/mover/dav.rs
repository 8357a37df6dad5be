//! Copies the calendars and contacts of a moving account, if its old server has a DAV URL.
//!
//! The DAV server does the work. Its clients do not pass through this server, so a switch cannot fence them.
//! The copy is therefore made before the switch, and again in the last collection.

use crate::{Error, Importer};
use estafette_directory::{FolderProgress, ImapSource};
use estafette_model::{DavImport, DavOmission};
use estafette_types::AccountId;
use std::pin::Pin;
use std::sync::Arc;
use zeroize::Zeroizing;

/// The most problems that the record of a move keeps.
const PROBLEMS_MAX: usize = 20;

/// A request to copy the calendars and contacts of an account.
pub struct CollectionCopy {
    /// The account here.
    pub account: AccountId,
    /// The DAV URL of the old server.
    pub url: String,
    /// The login name, the master user, and whether an operator has named the server.
    pub source: ImapSource,
    /// The password of the account, or of the master user.
    pub password: Zeroizing<String>,
    /// Whether the objects stay that the old server has lost since an earlier copy.
    pub keeps_deleted: bool,
}

/// Copies calendars and contacts from an old server. The DAV server implements this.
pub trait CollectionCopier: Send + Sync {
    /// Stores the collections in the account. It fails with [`Error::Collections`].
    fn copy(
        self: Arc<Self>,
        request: CollectionCopy,
    ) -> Pin<Box<dyn Future<Output = Result<DavImport, Error>> + Send>>;
}

/// The result of a copy, in the terms of a move.
#[derive(Default)]
pub(super) struct Copied {
    pub(super) notes: Vec<String>,
    /// What was left out. A change by the user here is no problem, because nobody could remove it.
    pub(super) problems: Vec<FolderProgress>,
}

impl From<DavImport> for Copied {
    fn from(done: DavImport) -> Copied {
        let count: u64 = done.collections.iter().map(|one| one.added + one.updated + one.unchanged).sum();
        let (conflicts, problems): (Vec<_>, Vec<_>) =
            done.problems.into_iter().partition(|one| one.code == DavOmission::Conflict);
        let counts = [
            ("calendar entries and contacts that were copied", count),
            (
                "calendar entries and contacts that were also changed here, and stay so",
                conflicts.len() as u64,
            ),
            (
                "shared or read-only calendars and address books that were left out",
                done.notes.iter().filter(|one| one.code == DavOmission::NotOwned).count() as u64,
            ),
        ];
        let notes = counts
            .into_iter()
            .filter(|(_, count)| *count > 0)
            .map(|(text, count)| format!("{text}: {count}"));
        let absent = done.notes.iter().filter(|one| one.code == DavOmission::NoService);
        let notes = notes.chain(absent.map(|one| format!("{}: {}", one.what, one.reason))).collect();
        let problems = problems.into_iter().take(PROBLEMS_MAX).map(|one| FolderProgress {
            name: one.what,
            error: Some(one.reason),
            ..FolderProgress::default()
        });
        Copied { notes, problems: problems.collect() }
    }
}

impl Importer {
    /// The copy for an account; `None` if its old server has no DAV URL. The URL and the password are read
    /// together, because a new URL must not get an earlier password.
    ///
    /// # Errors
    /// [`Error::NoPassword`].
    pub fn collection_copy(
        &self,
        account: AccountId,
        keeps_deleted: bool,
    ) -> Result<Option<CollectionCopy>, Error> {
        let view = self.mail.directory();
        let directory = self.mail.directory().read();
        let server = directory.account(account).and_then(|account| directory.old_server(account.domain?));
        let Some(url) = server.and_then(|server| server.dav_url.clone()) else { return Ok(None) };
        let (source, sealed) = directory.old_account(account).ok_or(Error::NoPassword)?;
        let password = view.data_key().open(sealed).map_err(|_| Error::NoPassword)?;
        let password = Zeroizing::new(String::from_utf8_lossy(&password).into_owned());
        Ok(Some(CollectionCopy { account, url, source, password, keeps_deleted }))
    }

    pub(super) async fn copy_collections(
        &self,
        account: AccountId,
        keeps_deleted: bool,
    ) -> Result<Copied, Error> {
        let Some(request) = self.collection_copy(account, keeps_deleted)? else {
            return Ok(Copied::default());
        };
        Ok(Arc::clone(&self.copier).copy(request).await?.into())
    }
}
