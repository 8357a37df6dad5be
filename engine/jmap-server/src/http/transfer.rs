//! Upload and download of blobs (RFC 8620 §6.1 and §6.2). Only one chunk of a blob is in memory.

use super::{declared_size, json, next_piece, parameter};
use crate::error::{OrFail, failure, problem, refused};
use crate::{Jmap, User};
use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_jmap::{BlobId, BlobRoot, Error, Id, Problem};
use estafette_mailbox::{AccountRef, Edit, HeldBlob, Object, ObjectKind, Outcome};
use estafette_mailstore::{Error as StoreError, Spool};
use estafette_storage::{CHUNK_BYTES, now_ms};
use estafette_types::Size;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

/// How long an upload is kept, in ms.
const UPLOAD_RETENTION_MS: u64 = 6 * 3600 * 1000;
/// The timeout for the whole body of an upload.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(570);
const OCTET_STREAM: &str = "application/octet-stream";

/// A download comes from the origin of the web pages, and its content from anyone who can send mail.
/// A browser must therefore never run it or show it as a page of this site.
const DOWNLOAD_HEADERS: [(&str, &str); 4] = [
    ("content-security-policy", "sandbox; default-src 'none'"),
    ("x-content-type-options", "nosniff"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "private, immutable, max-age=31536000"),
];

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Problem> {
    spawn_blocking(work).await.unwrap_or(Err(StoreError::Unexpected)).or_fail().map_err(problem)
}

/// The type that the client asks for, unless the pages' own policy would let a browser apply it.
fn download_type(wanted: Option<String>) -> HeaderValue {
    let is_passive = |name: &String| {
        let name = name.to_ascii_lowercase();
        name.contains('/')
            && !["javascript", "ecmascript", "jscript", "livescript", "css"]
                .iter()
                .any(|word| name.contains(word))
    };
    let value = wanted.filter(is_passive).and_then(|name| HeaderValue::try_from(name).ok());
    value.unwrap_or(HeaderValue::from_static(OCTET_STREAM))
}

impl Jmap {
    fn upload_too_large(&self) -> Problem {
        let limit = Size::from_bytes(self.message_max_bytes());
        Problem::limit(413, "maxSizeUpload", format!("an upload has at most {limit}"))
    }

    /// Rejects an upload before its body is read or proxied.
    pub(super) fn check_upload(&self, user: User, headers: &HeaderMap) -> Result<(), Problem> {
        if user.is_read_only {
            return Err(Problem::http(403, "the token allows no changes"));
        }
        let is_too_large = declared_size(headers).is_some_and(|size| size > self.message_max_bytes());
        if is_too_large { Err(self.upload_too_large()) } else { Ok(()) }
    }

    pub(super) async fn upload(
        &self,
        user: User,
        at: AccountRef,
        head: &Parts,
        mut body: Body,
    ) -> Result<Response, Problem> {
        if !self.mail.accepts_mail() {
            return Err(problem(failure(StoreError::DiskFull)));
        }
        let mut spool = Spool::new(self.mail.store()).or_fail().map_err(problem)?;
        let (mut pending, mut size, deadline) = (Vec::new(), 0, Instant::now() + UPLOAD_TIMEOUT);
        while let Some(piece) = next_piece(&mut body, deadline).await? {
            size += piece.len() as u64;
            if size > self.message_max_bytes() {
                return Err(self.upload_too_large());
            }
            pending.extend_from_slice(&piece);
            if pending.len() >= CHUNK_BYTES {
                let chunk = std::mem::take(&mut pending);
                spool = blocking(move || spool.push(&[chunk.into()]).map(|()| spool)).await?;
            }
        }
        let blob = blocking(move || spool.push(&[pending.into()]).and_then(|()| spool.finish())).await?;
        let blob = Some(blob).filter(|blob| !blob.is_empty());
        let object = Object {
            value: Vec::new(),
            blob: blob.as_ref().map(|blob| HeldBlob { hash: blob.hash(), size }),
            expires_ms: Some(now_ms() + UPLOAD_RETENTION_MS),
        };
        let id = u64::from_be_bytes(crate::random().map_err(problem)?);
        let edits = vec![Edit::PutObject { kind: ObjectKind::Upload, id, object }];
        let edited =
            self.mail.edit(at, None, edits, Vec::from_iter(blob)).await.or_fail().map_err(problem)?;
        if let Some(Outcome::Refused(refusal)) = edited.outcomes.first() {
            return Err(problem(refused(*refusal, "")));
        }
        let media_type = head.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let uploaded = serde_json::json!({
            "accountId": Id::Account.of(user.account.0), "blobId": BlobId::of(BlobRoot::Upload(id)).to_string(),
            "type": media_type.unwrap_or(OCTET_STREAM), "size": size,
        });
        Ok(json(StatusCode::CREATED, "application/json", uploaded.to_string()))
    }

    pub(super) async fn download(
        self: &Arc<Self>,
        user: User,
        at: AccountRef,
        head: &Parts,
    ) -> Result<Response, Problem> {
        // Clients do not encode the name, so it may have slashes or be cut short.
        let mut segments = head.uri.path().splitn(6, '/').skip(4);
        let (id, name) =
            (segments.next().unwrap_or_default().to_owned(), segments.next().unwrap_or_default());
        let find = move |context: &mut crate::context::Context| {
            context.content_named(&context.view()?, &id)?.ok_or_else(Error::not_found)
        };
        let content = self.work(user, at, find).await.and_then(|found| found).map_err(problem)?;
        let mut headers = HeaderMap::new();
        headers.extend(content.size().map(|size| (header::CONTENT_LENGTH, HeaderValue::from(size))));
        headers.insert(header::CONTENT_TYPE, download_type(parameter(&head.uri, "type")));
        let name = percent_decode_str(name).decode_utf8_lossy();
        let disposition =
            format!("attachment; filename*=UTF-8''{}", utf8_percent_encode(&name, NON_ALPHANUMERIC));
        headers.extend(
            HeaderValue::try_from(disposition).ok().map(|value| (header::CONTENT_DISPOSITION, value)),
        );
        // A failure breaks the connection, so that the client cannot take a part for the whole.
        let chunks = futures_util::stream::try_unfold(Box::new(content.decoded()), |mut chunks| async move {
            let read = spawn_blocking(move || {
                chunks.next().transpose().map(|chunk| chunk.map(|chunk| (chunk, chunks)))
            });
            read.await.unwrap_or_else(|_| Err(failure(StoreError::Unexpected)))
        });
        Ok((DOWNLOAD_HEADERS, headers, Body::from_stream(chunks)).into_response())
    }
}
