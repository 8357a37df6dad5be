//! Handlers for imports from other servers, exports to files, and moves between domains.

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
        .merge(export::routes())
        .merge(file::routes())
        .merge(imap::routes())
        .merge(mirror::routes())
        .merge(passwords::routes())
        .merge(relocation::routes())
}
