//! Copies the calendars and contacts of an account that moves here from its old server.

use super::{Mode, OldAccount, Source};
use crate::Dav;
use estafette_import_export::{CollectionCopier, CollectionCopy, Error};
use estafette_model::DavImport;
use futures_util::future::BoxFuture;
use std::sync::Arc;

impl From<CollectionCopy> for Source {
    fn from(copy: CollectionCopy) -> Source {
        Source::Server(OldAccount {
            url: copy.url,
            login: copy.source.login,
            master: copy.source.master,
            password: copy.password,
            by_operator: copy.source.by_operator,
            keeps_deleted: copy.keeps_deleted,
        })
    }
}

impl CollectionCopier for Dav {
    fn copy(self: Arc<Self>, request: CollectionCopy) -> BoxFuture<'static, Result<DavImport, Error>> {
        let copying = self.import(request.account, request.into(), Mode::Store);
        Box::pin(async move {
            copying.await.map_err(|error| Error::Collections {
                is_temporary: matches!(error.status(), 502 | 503),
                reason: error.to_string(),
            })
        })
    }
}
