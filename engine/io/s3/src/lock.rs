//! The requests for object lock and for versions, which `object_store` signs but does not offer.
//!
//! Objects are locked in the mode `COMPLIANCE`, which no credentials can lift. A lock protects one version.
//! Deleting or overwriting its key still succeeds, and only hides that version.

use crate::{Bucket, Client, FULL, Listed, convert, reason};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use hyper::{Method, StatusCode};
use md5::{Digest, Md5};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsAuthorizer};
use object_store::{GetOptions, ObjectStore};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use quick_xml::events::Event;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::time::{Duration, UNIX_EPOCH};

/// The characters that AWS Signature Version 4 escapes in a query, and in a path.
const IN_QUERY: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const IN_PATH: &AsciiSet = &IN_QUERY.remove(b'/');
const DEFAULT_REGION: &str = "us-east-1";
const MODE: &str = "COMPLIANCE";
/// The pause before the first retry. It doubles with each further one.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The last second of the year 9999, which is the latest that RFC 3339 can express.
const TIME_MAX_MS: u64 = 253_402_300_799_000;
/// The elements of responses that have a text, and are needed.
const FIELDS: [&str; 10] = [
    "Key",
    "VersionId",
    "LastModified",
    "Size",
    "IsTruncated",
    "NextKeyMarker",
    "NextVersionIdMarker",
    "ObjectLockEnabled",
    "Mode",
    "RetainUntilDate",
];

/// The address of a bucket.
pub(crate) struct Service {
    url: String,
    region: String,
    client: Client,
    retries_max: usize,
}

impl Service {
    pub(crate) fn new(
        builder: &AmazonS3Builder,
        bucket: &str,
        client: Client,
        retries_max: usize,
    ) -> Service {
        let region = builder.get_config_value(&AmazonS3ConfigKey::Region);
        let region = region.unwrap_or_else(|| DEFAULT_REGION.to_owned());
        let endpoint = builder.get_config_value(&AmazonS3ConfigKey::Endpoint);
        let endpoint = endpoint.unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com"));
        Service { url: format!("{}/{bucket}", endpoint.trim_end_matches('/')), region, client, retries_max }
    }
}

/// The texts of the elements that an element contains, by their names.
type Fields = BTreeMap<String, String>;

/// A response in XML.
#[derive(Debug, Default, PartialEq)]
struct Document {
    fields: Fields,
    /// The versions and the delete markers, in the order of the listing. A marker has no `Size`.
    entries: Vec<Fields>,
}

impl Document {
    fn parse(bytes: &[u8]) -> io::Result<Document> {
        let mut reader = quick_xml::Reader::from_str(str::from_utf8(bytes).map_err(io::Error::other)?);
        let mut document = Document::default();
        let mut entry: Option<Fields> = None;
        let is_entry = |name: &str| matches!(name, "Version" | "DeleteMarker");
        loop {
            match reader.read_event().map_err(io::Error::other)? {
                Event::Start(start) if is_entry(start.local_name().as_ref()) => entry = Some(Fields::new()),
                Event::Start(start) if FIELDS.contains(&start.local_name().as_ref()) => {
                    let text = reader.read_text(start.name()).map_err(io::Error::other)?.into_inner();
                    let text = quick_xml::escape::unescape(&text).map_err(io::Error::other)?.into_owned();
                    let name = start.local_name().as_ref().to_owned();
                    entry.as_mut().unwrap_or(&mut document.fields).insert(name, text);
                }
                Event::End(end) if end.local_name().as_ref() == "DeleteMarker" => {
                    entry.as_mut().map(|fields| fields.remove("Size"));
                    document.entries.extend(entry.take());
                }
                Event::End(end) if is_entry(end.local_name().as_ref()) => {
                    document.entries.extend(entry.take())
                }
                Event::Eof => return Ok(document),
                _ => {}
            }
        }
    }

    fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }
}

fn format_time(time_ms: u64) -> String {
    let seconds = time_ms.min(TIME_MAX_MS).div_ceil(1000);
    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(seconds)).to_string()
}

fn parse_time(text: &str) -> Option<u64> {
    u64::try_from(humantime::parse_rfc3339_weak(text).ok()?.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}

fn failure(status: StatusCode, body: &[u8]) -> io::Error {
    let text = String::from_utf8_lossy(body);
    let kind = match status {
        // A key whose latest version is a delete marker gives 405.
        StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED if !text.contains("NoSuchBucket") => {
            ErrorKind::NotFound
        }
        StatusCode::NOT_IMPLEMENTED => ErrorKind::Unsupported,
        _ if FULL.iter().any(|words| text.contains(words)) => ErrorKind::StorageFull,
        _ => ErrorKind::Other,
    };
    io::Error::new(kind, reason(&text).unwrap_or_else(|| format!("the service responds: {status}")))
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all requests")]
impl Bucket {
    /// The part of an object's URL that follows the bucket.
    fn target(&self, object: &str) -> String {
        format!("/{}", utf8_percent_encode(self.path(object).as_ref(), IN_PATH))
    }

    async fn send_once(
        &self,
        method: &Method,
        target: &str,
        headers: &[(&str, &str)],
        body: &Bytes,
    ) -> io::Result<hyper::Response<Bytes>> {
        let Service { url, region, client: Client(http, limits), .. } = &self.service;
        let mut request = hyper::Request::builder().method(method).uri(format!("{url}{target}"));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let mut request = request.body(body.clone().into()).map_err(io::Error::other)?;
        let credential = self.store.credentials().get_credential().await.map_err(convert)?;
        AwsAuthorizer::new(&credential, "s3", region).try_authorize(&mut request, None).map_err(convert)?;
        let request = request.map(|_| body.clone());
        http.send(request, *limits).await.map_err(io::Error::other)
    }

    /// Sends a request, repeats it after a failure of the network or the service, and returns the body.
    async fn send(
        &self,
        method: Method,
        target: &str,
        headers: &[(&str, &str)],
        body: Bytes,
    ) -> io::Result<Bytes> {
        // Both requests with a body are refused without its digest.
        let digest = BASE64_STANDARD.encode(Md5::digest(&body));
        let digest = (method == Method::PUT).then_some(("content-md5", digest.as_str()));
        let headers: Vec<(&str, &str)> = headers.iter().copied().chain(digest).collect();
        let mut pause = RETRY_PAUSE;
        let mut retries_left = self.service.retries_max;
        loop {
            let (error, may_pass) = match self.send_once(&method, target, &headers, &body).await {
                Ok(response) if response.status().is_success() => return Ok(response.into_body()),
                Ok(response) => {
                    (failure(response.status(), response.body()), response.status().is_server_error())
                }
                Err(error) => (error, true),
            };
            if !may_pass || error.kind() != ErrorKind::Other || retries_left == 0 {
                return Err(error);
            }
            tokio::time::sleep(pause).await;
            pause *= 2;
            retries_left -= 1;
        }
    }

    async fn read_document(&self, target: &str) -> io::Result<Document> {
        Document::parse(&self.send(Method::GET, target, &[], Bytes::new()).await?)
    }

    /// Whether the bucket has object lock. Some services accept the date of a lock, and lock nothing.
    #[crate::boxed]
    pub async fn has_object_lock(&self) -> io::Result<bool> {
        match self.read_document("?object-lock=").await {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Unsupported) => Ok(false),
            document => Ok(document?.field("ObjectLockEnabled") == "Enabled"),
        }
    }

    /// Writes an object whose version cannot be deleted until a time, in ms since 1970.
    #[crate::boxed]
    pub async fn put_locked(&self, object: &str, bytes: Bytes, until_ms: u64) -> io::Result<()> {
        let until = format_time(until_ms);
        let headers = [("x-amz-object-lock-mode", MODE), ("x-amz-object-lock-retain-until-date", &until)];
        self.send(Method::PUT, &self.target(object), &headers, bytes).await.map(drop)
    }

    /// Reads the end of an object's lock, in ms since 1970; 0 if it has none, or one that can be lifted.
    #[crate::boxed]
    pub async fn locked_until_ms(&self, object: &str) -> io::Result<u64> {
        match self.read_document(&format!("{}?retention=", self.target(object))).await {
            Ok(found) if found.field("Mode") == MODE => {
                Ok(parse_time(found.field("RetainUntilDate")).unwrap_or(0))
            }
            Err(error) if !error.to_string().contains("NoSuchObjectLockConfiguration") => Err(error),
            _ => Ok(0),
        }
    }

    /// Extends the lock of an object to at least a time, in ms since 1970. Call it only if the bucket
    /// [has object lock](Bucket::has_object_lock): another service might take the request for a write.
    #[crate::boxed]
    pub async fn extend_lock(&self, object: &str, until_ms: u64) -> io::Result<()> {
        let body = format!(
            "<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Mode>{MODE}</Mode>\
             <RetainUntilDate>{}</RetainUntilDate></Retention>",
            format_time(until_ms)
        );
        match self.send(Method::PUT, &format!("{}?retention=", self.target(object)), &[], body.into()).await {
            // The service refuses to shorten a lock.
            Err(error) if self.locked_until_ms(object).await? < until_ms => Err(error),
            _ => Ok(()),
        }
    }

    /// Visits the versions of the objects in a folder, those of each key newest first. `visit` gets the name,
    /// the time in ms since 1970, and the size and the ID unless the version is a delete marker.
    async fn visit_versions(
        &self,
        folder: &str,
        mut visit: impl FnMut(&str, u64, Option<(u64, String)>),
    ) -> io::Result<()> {
        let prefix = format!("{}/", self.path(folder));
        let escaped = |text: &str| utf8_percent_encode(text, IN_QUERY).to_string();
        let mut markers = String::new();
        loop {
            let page =
                self.read_document(&format!("?versions=&prefix={}{markers}", escaped(&prefix))).await?;
            for entry in &page.entries {
                let name = entry.get("Key").and_then(|key| key.strip_prefix(&prefix));
                let modified_ms = entry.get("LastModified").and_then(|text| parse_time(text));
                let Some((name, modified_ms)) = name.zip(modified_ms) else {
                    return Err(io::Error::other("the service has listed a version without a key or a time"));
                };
                let bytes = entry.get("Size").and_then(|size| size.parse().ok());
                visit(name, modified_ms, bytes.zip(entry.get("VersionId").cloned()));
            }
            if page.field("IsTruncated") != "true" {
                return Ok(());
            }
            let (key, version) =
                (escaped(page.field("NextKeyMarker")), escaped(page.field("NextVersionIdMarker")));
            let next = format!("&key-marker={key}&version-id-marker={version}");
            if std::mem::replace(&mut markers, next) == markers {
                return Err(io::Error::other("the service repeats a page of the versions"));
            }
        }
    }

    /// Lists the objects that a folder had at a time, in ms since 1970, each with the ID of its version.
    #[crate::boxed]
    pub async fn list_as_of(&self, folder: &str, time_ms: u64) -> io::Result<Vec<(Listed, String)>> {
        // The time of each key's last change, and its version unless that change has deleted it.
        let mut latest = BTreeMap::<String, (u64, Option<(u64, String)>)>::new();
        self.visit_versions(folder, |name, modified_ms, version| {
            // The order of the listing decides between equal times.
            if modified_ms <= time_ms && latest.get(name).is_none_or(|(known_ms, _)| *known_ms < modified_ms)
            {
                latest.insert(name.to_owned(), (modified_ms, version));
            }
        })
        .await?;
        let existing = latest.into_iter().filter_map(|(name, (modified_ms, version))| {
            version.map(|(bytes, id)| (Listed { name, bytes, modified_ms }, id))
        });
        Ok(existing.collect())
    }

    /// Names the objects that were written to a folder after a time, in ms since 1970, even if they are hidden.
    #[crate::boxed]
    pub async fn written_after(&self, folder: &str, time_ms: u64) -> io::Result<BTreeSet<String>> {
        let mut names = BTreeSet::new();
        self.visit_versions(folder, |name, modified_ms, version| {
            names.extend((modified_ms > time_ms && version.is_some()).then(|| name.to_owned()));
        })
        .await?;
        Ok(names)
    }

    /// Reads one version of an object.
    #[crate::boxed]
    pub async fn get_version(&self, object: &str, version: &str) -> io::Result<Bytes> {
        let options = GetOptions { version: Some(version.to_owned()), ..GetOptions::default() };
        self.store
            .get_opts(&self.path(object), options)
            .await
            .map_err(convert)?
            .bytes()
            .await
            .map_err(convert)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listing_yields_versions_and_markers_and_no_cut_of_it_panics() {
        let text = "<ListVersionsResult><IsTruncated>false</IsTruncated>\
            <DeleteMarker><Key>a&amp;b</Key><Size>0</Size><Owner><ID>1</ID></Owner></DeleteMarker>\
            <Version><Key>a&amp;b</Key><Size>7</Size></Version></ListVersionsResult>";
        let document = Document::parse(text.as_bytes()).unwrap();
        assert_eq!(document.field("IsTruncated"), "false");
        let sizes: Vec<_> =
            document.entries.iter().map(|one| (one["Key"].as_str(), one.get("Size"))).collect();
        assert_eq!(sizes, [("a&b", None), ("a&b", Some(&"7".to_owned()))]);
        (0..text.len()).for_each(|end| drop(Document::parse(&text.as_bytes()[..end])));
        assert_eq!(parse_time(&format_time(1_500)), Some(2_000));
    }
}
