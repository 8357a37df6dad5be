//! Handlers for imports from other servers, exports to files, and moves between domains.

pub(crate) mod dav;
mod export;
mod file;
pub(crate) mod imap;
pub(crate) mod mirror;
mod passwords;
mod relocation;

use crate::Api;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(dav::routes())
        .merge(export::routes())
        .merge(file::routes())
        .merge(imap::routes())
        .merge(mirror::routes())
        .merge(passwords::routes())
        .merge(relocation::routes())
}
