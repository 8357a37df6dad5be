//! The client of an S3 bucket, for backups and the cold tier. `object_store` signs and retries the
//! requests, and the node's own HTTP client sends them.
//!
//! Invariant: only requests that Garage, MinIO and SeaweedFS treat alike are used. There is no
//! conditional write, no bulk deletion and no storage class. The exceptions are those for object lock and
//! versions (`lock`), which are sent only at an operator's request.
#![forbid(unsafe_code)]

mod lock;

use bytes::Bytes;
use estafette_boxed::boxed;
use estafette_egress::{Http, HttpLimits, Net};
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt};
use http_body_util::BodyExt;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::path::Path;
use object_store::{ClientOptions, ObjectStore, ObjectStoreExt, RetryConfig};
use std::io::{self, ErrorKind};
use std::ops::Range;

/// The words in which services report a full disk or bucket.
const FULL: [&str; 5] =
    ["Insufficient Storage", "StorageFull", "QuotaExceeded", "BucketQuota", "quota is reached"];

/// The way to a service. The `AWS_*` variables supply the texts that are empty.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The URL of the service; empty for Amazon's.
    pub endpoint: &'a str,
    /// The region of the bucket.
    pub region: &'a str,
    /// The ID of the access key.
    pub access_key_id: &'a str,
    /// The secret of the access key.
    pub secret_key: &'a estafette_types::Secret,
    /// The file that holds the secret instead; empty for none.
    pub secret_key_file: &'a std::path::Path,
    /// The limits of one attempt.
    pub limits: HttpLimits,
    /// The number of further attempts after a failure.
    pub retries_max: usize,
}

/// An object in a listing.
#[derive(Clone, Debug)]
pub struct Listed {
    /// The name, without the folder that was listed.
    pub name: String,
    /// The size in bytes.
    pub bytes: u64,
    /// The time of the last write by the service's clock, in ms since 1970.
    pub modified_ms: u64,
}

/// The objects under one prefix of a bucket.
///
/// A request fails with [`ErrorKind::NotFound`] if the bucket lacks the object, with
/// [`ErrorKind::StorageFull`] if it has no room, and otherwise with [`ErrorKind::Other`].
pub struct Bucket {
    store: AmazonS3,
    prefix: String,
    service: lock::Service,
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all requests")]
impl Bucket {
    /// Prepares the client without sending anything. `place` is `BUCKET/PREFIX`.
    ///
    /// # Errors
    /// If the secret cannot be read, or an option is invalid.
    pub fn new(place: &str, options: Options<'_>, net: &Net) -> io::Result<Bucket> {
        let (bucket, prefix) = place.split_once('/').unwrap_or((place, ""));
        let client = Client(net.http().unguarded().with_plaintext(), options.limits);
        let mut builder = AmazonS3Builder::from_env()
            .with_bucket_name(bucket)
            .with_allow_http(true)
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig { max_retries: options.retries_max, ..RetryConfig::default() })
            .with_http_connector(client.clone());
        if !options.endpoint.is_empty() {
            check_endpoint(options.endpoint)?;
            builder = builder.with_endpoint(options.endpoint);
        }
        if !options.region.is_empty() {
            builder = builder.with_region(options.region);
        }
        if !options.access_key_id.is_empty() {
            let file = options.secret_key_file;
            let secret = options.secret_key.or_file(file);
            let secret = secret.map_err(|error| io::Error::other(format!("{}: {error}", file.display())))?;
            if secret.trim().is_empty() {
                return Err(io::Error::other("the access key has no secret; set s3_secret_key"));
            }
            builder = builder.with_access_key_id(options.access_key_id).with_secret_access_key(secret.trim());
        }
        let service = lock::Service::new(&builder, bucket, client, options.retries_max);
        Ok(Bucket { store: builder.build().map_err(convert)?, prefix: prefix.to_owned(), service })
    }

    fn path(&self, object: &str) -> Path {
        Path::from(format!("{}/{object}", self.prefix))
    }

    /// Reads an object.
    #[crate::boxed]
    pub async fn get(&self, object: &str) -> io::Result<Bytes> {
        self.store.get(&self.path(object)).await.map_err(convert)?.bytes().await.map_err(convert)
    }

    /// Reads a range of bytes, as far as the object has them.
    #[crate::boxed]
    pub async fn get_range(&self, object: &str, range: Range<u64>) -> io::Result<Bytes> {
        match self.store.get_range(&self.path(object), range).await {
            Err(error) if error.to_string().contains("416 Range Not Satisfiable") => Ok(Bytes::new()),
            result => result.map_err(convert),
        }
    }

    /// Writes an object, which appears whole or not at all.
    #[crate::boxed]
    pub async fn put(&self, object: &str, bytes: Bytes) -> io::Result<()> {
        self.store.put(&self.path(object), bytes.into()).await.map(drop).map_err(convert)
    }

    /// Deletes an object. It succeeds if the object does not exist.
    #[crate::boxed]
    pub async fn delete(&self, object: &str) -> io::Result<()> {
        match self.store.delete(&self.path(object)).await.map_err(convert) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    /// Lists the objects at any depth under a folder. Each page is requested when it is needed.
    pub fn list(&self, folder: &str) -> BoxStream<'static, io::Result<Listed>> {
        let folder = self.path(folder);
        let skipped = folder.as_ref().len() + 1;
        let listed = self.store.list(Some(&folder)).map_ok(move |object| Listed {
            name: object.location.as_ref().get(skipped..).unwrap_or_default().to_owned(),
            bytes: object.size,
            modified_ms: u64::try_from(object.last_modified.timestamp_millis()).unwrap_or(0),
        });
        listed.map_err(convert).boxed()
    }
}

fn convert(error: object_store::Error) -> io::Error {
    let text = error.to_string();
    let kind = match error {
        object_store::Error::NotFound { .. } if !text.contains("NoSuchBucket") => ErrorKind::NotFound,
        _ if FULL.iter().any(|words| text.contains(words)) => ErrorKind::StorageFull,
        _ => ErrorKind::Other,
    };
    io::Error::new(kind, reason(&text).unwrap_or(text))
}

/// Returns the service's own explanation, with which the library ends a text of several hundred bytes.
fn reason(text: &str) -> Option<String> {
    let element = |name| Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    Some(format!("the service responds: {} ({})", element("Message")?, element("Code")?))
}

/// The library examines the endpoint only at the first request.
fn check_endpoint(endpoint: &str) -> io::Result<()> {
    let uri = endpoint.parse::<hyper::Uri>().unwrap_or_default();
    if matches!(uri.scheme_str(), Some("http" | "https")) && uri.host().is_some_and(|host| !host.is_empty()) {
        return Ok(());
    }
    Err(io::Error::other(format!("s3_endpoint {endpoint:?} is not a URL such as https://s3.example.net")))
}

#[derive(Clone, Debug)]
struct Client(Http, HttpLimits);

impl HttpConnector for Client {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Client {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let request = hyper::Request::from_parts(head, body.collect().await?.to_bytes());
        // All of our requests are idempotent, and this kind of error is always retried.
        let failed = |error| HttpError::new(HttpErrorKind::Request, error);
        Ok(self.0.send(request, self.1).await.map_err(failed)?.map(Into::into))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_is_a_url() {
        for endpoint in ["https://s3.example.net", "http://[::1]:9000/path"] {
            check_endpoint(endpoint).unwrap();
        }
        assert!(check_endpoint("s3://mail/cold").is_err());
    }

    #[test]
    fn an_error_has_the_words_of_the_service() {
        let body =
            "403 Forbidden: <Error><Code>AccessDenied</Code><Message>Bucket size quota is reached</Message>";
        let error = convert(object_store::Error::Generic { store: "S3", source: body.into() });
        assert_eq!(error.kind(), ErrorKind::StorageFull);
        assert_eq!(error.to_string(), "the service responds: Bucket size quota is reached (AccessDenied)");
    }
}
