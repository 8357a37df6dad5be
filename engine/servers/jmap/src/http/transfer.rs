//! Upload and download of blobs (RFC 8620 §6.1 and §6.2). Only one chunk of a blob is in memory.

use super::{declared_size, json, next_piece, paced, parameter};
use crate::blob::{Content, UPLOAD_RETENTION_MS, uploader};
use crate::context::Context;
use crate::error::{OrFail, failure, problem, refused};
use crate::{Jmap, User};
use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_jmap::{BlobId, BlobRoot, Budget, Error, Id, Problem, byte_range};
use estafette_mailbox::{AccountRef, Edit, HeldBlob, Object, ObjectKind, Outcome};
use estafette_mailstore::{Error as StoreError, Spool, spooling};
use estafette_node::admission::Permit;
use estafette_storage::CHUNK_BYTES;
use estafette_types::{Rights, Size};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The timeout for the whole body of an upload.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(570);
const OCTET_STREAM: &str = "application/octet-stream";
/// The characters that are encoded in a file name (RFC 8187 §3.2.1).
const NAME_ESCAPES: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_');

/// A download comes from the origin of the web pages, and its content from anyone who can send mail.
/// A browser must therefore never run it or show it as a page of this site. Nor may it keep a copy,
/// which would outlive a sign-out.
pub(super) const UNTRUSTED_HEADERS: [(&str, &str); 4] = [
    ("content-security-policy", "sandbox; default-src 'none'"),
    ("x-content-type-options", "nosniff"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// Browsers show no PDF in a sandbox. Their viewers have an origin of their own, and `nosniff` keeps
/// any other content from being taken for a page.
const PDF_PREVIEW_HEADERS: [(HeaderName, &str); 3] = [
    (header::CONTENT_TYPE, "application/pdf"),
    (header::CONTENT_DISPOSITION, "inline"),
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'; frame-ancestors 'self'",
    ),
];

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
    /// Stores one chunk of an upload. No worker is held while the client sends the next.
    async fn store_chunk<T: Send + 'static>(
        &self,
        user: User,
        work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, Problem> {
        let claimant = self.mail.peers().claimant(user.account);
        let write = spooling(self.mail.store(), work);
        self.workers.await_in_turn(claimant, write).await.or_fail().map_err(problem)
    }

    fn check_upload_size(&self, at: AccountRef, size: u64) -> Result<(), Problem> {
        if size > self.message_max_bytes() {
            let limit = Size::from_bytes(self.message_max_bytes());
            return Err(Problem::limit(413, "maxSizeUpload", format!("an upload has at most {limit}")));
        }
        match self.mail.quota(at.account).filter(|quota| size > *quota).map(Size::from_bytes) {
            Some(quota) => {
                Err(Problem::http(413, format!("the upload exceeds the account's quota of {quota}")))
            }
            None => Ok(()),
        }
    }

    /// Rejects an upload before its body is read or proxied.
    pub(super) fn check_upload(
        &self,
        user: User,
        at: AccountRef,
        headers: &HeaderMap,
    ) -> Result<(), Problem> {
        if user.is_read_only {
            return Err(Problem::http(403, "the token allows no changes"));
        }
        if !self.rights(at.account, user.account).anywhere().has(Rights::INSERT) {
            return Err(Problem::http(403, "the owner has not granted the right to add messages"));
        }
        self.check_upload_size(at, declared_size(headers).unwrap_or(0))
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
        let mut pending = Vec::new();
        let mut size = 0;
        let deadline = Instant::now() + UPLOAD_TIMEOUT;
        while let Some(piece) = next_piece(&mut body, deadline).await? {
            size += piece.len() as u64;
            self.check_upload_size(at, size)?;
            pending.extend_from_slice(&piece);
            if pending.len() >= CHUNK_BYTES {
                let chunk = std::mem::take(&mut pending);
                spool = self.store_chunk(user, move || spool.push(&[chunk.into()]).map(|()| spool)).await?;
            }
        }
        let blob = self
            .store_chunk(user, move || spool.push(&[pending.into()]).and_then(|()| spool.finish()))
            .await?;
        let blob = Some(blob).filter(|blob| !blob.is_empty());
        let object = Object {
            value: uploader(user.account, at.account),
            blob: blob.as_ref().map(|blob| HeldBlob { hash: blob.hash(), size }),
            expires_ms: Some(self.now_ms() + UPLOAD_RETENTION_MS),
        };
        let id = u64::from_be_bytes(crate::random().map_err(problem)?);
        let edits = vec![Edit::PutObject { kind: ObjectKind::Upload, id, object }];
        let mail = Arc::clone(&self.mail);
        let commit =
            async move { mail.edit(at, None, edits, Vec::from_iter(blob)).await.or_fail().map_err(problem) };
        let edited = self.in_share(self.mail.peers().claimant(user.account), Box::pin(commit)).await?;
        if let Some(Outcome::Refused(refusal)) = edited.outcomes.first() {
            return Err(problem(refused(*refusal, "")));
        }
        let media_type = head.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let uploaded = serde_json::json!({
            "accountId": Id::Account.of(at.account.0), "blobId": BlobId::of(BlobRoot::Upload(id)).to_string(),
            "type": media_type.unwrap_or(OCTET_STREAM), "size": size,
        });
        // RFC 8620 §6.1 names no status, and aerc takes any but 200 for an error.
        Ok(json(StatusCode::OK, "application/json", uploaded.to_string()))
    }

    pub(super) async fn download(
        self: &Arc<Self>,
        user: User,
        at: AccountRef,
        head: &Parts,
        slot: Permit,
    ) -> Result<Response, Problem> {
        // Clients do not encode the name, so it may have slashes or be cut short.
        let mut segments = head.uri.path().splitn(6, '/').skip(4);
        let id = segments.next().unwrap_or_default().to_owned();
        let name = segments.next().unwrap_or_default();
        // The content of a blob never changes, so its ID is a strong validator.
        let tag = format!("\"{id}\"");
        let is_current = head.headers.get(header::IF_RANGE).is_none_or(|known| *known == tag);
        let range = head.headers.get(header::RANGE).filter(|_| is_current && head.method == Method::GET);
        let range = range.and_then(|value| value.to_str().ok());
        let needs_size = range.is_some();
        let workers = self.workers.clone();
        let claimant = self.mail.peers().claimant(user.account);
        // The slot travels with the blocking work, which goes on if the client leaves.
        let found = self
            .context(claimant, user, at)
            .run(move |mut context| (find(&mut context, &id, needs_size), slot));
        let (found, slot) = found.await.map_err(problem)?;
        let (content, size, budget) = found.map_err(problem)?;
        let mut headers = download_headers(name, parameter(&head.uri, "type"));
        let mut set = |name: HeaderName, text: String| {
            if let Ok(value) = HeaderValue::try_from(text) {
                headers.insert(name, value);
            }
        };
        set(header::ETAG, tag);
        set(header::ACCEPT_RANGES, "bytes".to_owned());
        if parameter(&head.uri, "preview").is_some_and(|kind| kind == "pdf") {
            PDF_PREVIEW_HEADERS.into_iter().for_each(|(name, value)| set(name, value.to_owned()));
        }
        let part = range.zip(size).and_then(|(range, size)| Some((byte_range(range, size)?, size)));
        let (status, range) = match part {
            Some((range, size)) if range.is_empty() => {
                let unsatisfied = [(header::CONTENT_RANGE, format!("bytes */{size}"))];
                return Ok((StatusCode::RANGE_NOT_SATISFIABLE, unsatisfied).into_response());
            }
            Some((range, size)) => {
                set(header::CONTENT_RANGE, format!("bytes {}-{}/{size}", range.start, range.end - 1));
                (StatusCode::PARTIAL_CONTENT, range)
            }
            None => (StatusCode::OK, 0..size.unwrap_or(u64::MAX)),
        };
        if size.is_some() {
            set(header::CONTENT_LENGTH, (range.end - range.start).to_string());
        }
        let unread = Box::new((content.decoded_range(range), budget, slot));
        let chunks = futures_util::stream::try_unfold(unread, move |mut unread| {
            let workers = workers.clone();
            let read = move || unread.0.next().transpose().map(|chunk| chunk.map(|chunk| (chunk, unread)));
            async move {
                workers.run(claimant, read).await.unwrap_or_else(|_| Err(failure(StoreError::Unexpected)))
            }
        });
        Ok((status, UNTRUSTED_HEADERS, headers, paced(chunks)).into_response())
    }
}

/// Opens a blob. Returns it with its size, if that is known or needed, and with the budget that pays
/// for its memory.
fn find(context: &mut Context, id: &str, needs_size: bool) -> Result<(Content, Option<u64>, Budget), Error> {
    let content = context.content_named(&context.view()?, id)?.ok_or_else(Error::not_found)?;
    context.budget.spend(content.memory_bytes())?;
    let mut size = content.size();
    if size.is_none() && needs_size {
        let lengths = content.clone().decoded().map(|chunk| {
            context.check_time()?;
            chunk.map(|chunk| chunk.len() as u64)
        });
        size = Some(lengths.sum::<Result<u64, Error>>()?);
    }
    Ok((content, size, std::mem::take(&mut context.budget)))
}

fn download_headers(encoded_name: &str, media_type: Option<String>) -> HeaderMap {
    let name = percent_decode_str(encoded_name).decode_utf8_lossy();
    let disposition = format!("attachment; filename*=UTF-8''{}", utf8_percent_encode(&name, NAME_ESCAPES));
    let disposition = HeaderValue::try_from(disposition).unwrap_or(HeaderValue::from_static("attachment"));
    let media_type = download_type(media_type);
    HeaderMap::from_iter([(header::CONTENT_TYPE, media_type), (header::CONTENT_DISPOSITION, disposition)])
}
