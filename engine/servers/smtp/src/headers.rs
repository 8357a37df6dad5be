//! The pipeline's step `add_headers`: Return-Path, Received, and the filter's result headers.
//!
//! Only this server may write its result headers, so copies that arrive with a message are removed.

use crate::deliver::Variant;
use crate::pipeline::{Channel, Content, Pipeline};
use bytes::Bytes;
use estafette_delivery::compose::{self, Text, Trace};
use estafette_delivery::forwarding::signed_names;
use estafette_node::admission::pace;
use estafette_raft::NewBlob;
use estafette_smtp::Reply;
use estafette_spam_checks::explain::tag_notice;
use estafette_spam_checks::network::has_authserv_id;
use estafette_spam_checks::phishing::IMPERSONATION_HEADER;
use estafette_spam_checks::verdict::{Class, DENYLIST, status_header};
use estafette_spam_filter::{AUTHENTICATED_DOMAIN_HEADER, Group, ScanResult, TAG_HEADER, Unscanned};
use estafette_storage::now_ms;

/// The headers that only this server may add.
const OWN_FIELDS: [&str; 14] = [
    IMPERSONATION_HEADER,
    TAG_HEADER,
    AUTHENTICATED_DOMAIN_HEADER,
    "X-Spam-Status",
    "X-Spam-Flag",
    "X-Virus-Status",
    "X-Envelope-From",
    "X-Envelope-To",
    "X-Client-Address",
    "X-Client-HELO",
    "X-Allowlist-Reason",
    "X-Denylist-Reason",
    "X-Queue-ID",
    "Return-Path",
];

/// The initial buffer size for the result headers.
const FIELDS_USUAL_BYTES: usize = 1024;

impl Pipeline<'_> {
    /// Builds the variant of the message for each group of recipients. The variant for the recipients
    /// that are in no group comes first.
    pub(crate) async fn add_headers<'a>(
        &self,
        content: &Content,
        scan: Option<&ScanResult>,
        groups: &'a [Group],
    ) -> Result<Vec<Variant<'a>>, Reply> {
        let blobs = match (content, scan) {
            (Content::Memory(text), Some(scan)) => {
                let mut blobs = Vec::with_capacity(groups.len());
                for group in groups {
                    pace().await;
                    blobs.push(self.with_results(text.clone(), scan, group, true));
                }
                blobs
            }
            (Content::Spooled(blob, Some(prefix)), Some(scan)) => {
                self.rewrite_headers(blob, prefix, scan, groups).await?
            }
            _ => return Ok(vec![Variant { group: None, blob: self.unfiltered(content) }]),
        };
        let grouped: usize = groups.iter().map(|group| group.recipients.len()).sum();
        let rest = (grouped < self.envelope.recipients.len())
            .then(|| Variant { group: None, blob: self.unfiltered(content) });
        let filtered = groups.iter().zip(blobs).map(|(group, blob)| Variant { group: Some(group), blob });
        Ok(rest.into_iter().chain(filtered).collect())
    }

    /// Returns a submission, or a message that is not filtered, under its trace headers alone.
    pub(crate) fn unfiltered(&self, content: &Content) -> NewBlob {
        match content {
            Content::Memory(text) => NewBlob::of(text.clone().under(self.trace_headers())),
            Content::Spooled(blob, _) => blob.clone(),
        }
    }

    /// Returns the message under result headers that reveal no list of `group`.
    pub(crate) async fn shared_blob(
        &self,
        content: &Content,
        scan: &ScanResult,
        group: &Group,
    ) -> Result<NewBlob, Reply> {
        match content {
            Content::Memory(text) => Ok(self.with_results(text.clone(), scan, group, false)),
            Content::Spooled(blob, Some(prefix)) => self.rewrite_header(blob, prefix, scan, group, &[]).await,
            Content::Spooled(blob, None) => Ok(blob.clone()),
        }
    }

    fn with_results(&self, mut text: Text, scan: &ScanResult, group: &Group, is_private: bool) -> NewBlob {
        let tag = group.marking.as_ref().map(|marking| marking.tag.as_str());
        if let Some(marking) = &group.marking {
            text.tag_subject(&marking.tag);
            if let Some(warning) =
                warning(&marking.warning, (marking.adds_reason && is_private).then_some(group))
            {
                text.prepend_warning(&warning, self.queue_id);
            }
        }
        let results = self.result_headers(scan, group, tag, group.impersonation.as_deref(), is_private);
        NewBlob::of(text.under(self.trace_headers().into_iter().chain([results])))
    }

    /// Whether the headers may give the client's IP address and HELO name.
    fn names_client(&self) -> bool {
        self.channel == Channel::Smtp
            && (self.client.identity.is_none() || !self.inbound.settings.hide_submission_client)
    }

    /// Return-Path and Received (RFC 5321 §4.4).
    pub(crate) fn trace_headers(&self) -> [Bytes; 2] {
        let received = compose::received(&Trace {
            hello: &self.client.hello,
            remote: self.names_client().then(|| self.remote.to_canonical()),
            hostname: &self.inbound.hostname,
            protocol: self.client.protocol(self.envelope.smtputf8),
            tls: self.client.tls.as_ref(),
            id: self.queue_id,
            envelope: self.envelope,
            time_ms: now_ms(),
        });
        [compose::return_path(&self.envelope.reverse_path), received]
    }

    /// Removes incoming copies of the headers that only this server may write.
    pub(crate) fn remove_forged(&self, text: &mut Text) {
        if self.is_filtered() || self.client.identity.is_some() {
            let received = text.pieces().next().cloned().unwrap_or_default();
            text.remove_fields(|field| {
                OWN_FIELDS.iter().any(|own| field.is(own))
                    || (field.is("Authentication-Results")
                        && has_authserv_id(field.value(), &self.inbound.hostname))
            });
            if text.pieces().next().is_some_and(|kept| kept.len() < received.len()) && signs_own_field(text) {
                text.signed_header = Some([&received[..], b"\r\n"].concat().into());
            }
        } else {
            // Otherwise a sender could choose the domain that spam reports are charged to, or write
            // the webmail's warning.
            let takes_reports = self.inbound.spam_filter.settings().enabled;
            text.remove_fields(|field| {
                field.is(IMPERSONATION_HEADER) || (takes_reports && field.is(AUTHENTICATED_DOMAIN_HEADER))
            });
        }
    }

    /// Builds the filter's result headers. `is_private` means that only this group gets them, so
    /// they may reveal its lists. `tag` is the prefix that the subject got.
    pub(crate) fn result_headers(
        &self,
        scan: &ScanResult,
        group: &Group,
        tag: Option<&str>,
        impersonation: Option<&str>,
        is_private: bool,
    ) -> Bytes {
        let mut fields = Vec::with_capacity(FIELDS_USUAL_BYTES);
        let mut add = |name, text: &str| compose::add_field(&mut fields, name, text);
        if let Some(results) = &scan.auth_results {
            add("Authentication-Results", results);
        }
        add("X-Spam-Status", &status_header(&group.results, &group.policy, &group.verdict));
        if group.verdict.class != Class::Ham {
            add("X-Spam-Flag", "YES");
        }
        if let Some(warning) = impersonation {
            add(IMPERSONATION_HEADER, warning);
        }
        if let Some(tag) = tag {
            add(TAG_HEADER, tag);
        }
        match scan.unscanned {
            Some(Unscanned::NoAnswer) => {
                add("X-Virus-Status", "not scanned: the virus scanner did not respond")
            }
            Some(Unscanned::TooLarge) => {
                add("X-Virus-Status", "not scanned completely: the message is too large")
            }
            None => {}
        }
        if let Some(identity) = &scan.identity {
            add(AUTHENTICATED_DOMAIN_HEADER, &identity.domain);
        }
        if is_private && group.verdict.class == Class::Ham && group.verdict.decided_by.is_some() {
            add("X-Allowlist-Reason", &group.verdict.reason.to_string());
        }
        if is_private && group.verdict.decided_by.as_deref() == Some(DENYLIST) {
            add("X-Denylist-Reason", &group.verdict.reason.to_string());
        }
        add("X-Envelope-From", &format!("<{}>", self.envelope.reverse_path));
        // With several recipients, the header would disclose them to each other.
        if let [only] = self.envelope.recipients.as_slice() {
            add("X-Envelope-To", &format!("<{}>", only.path));
        }
        if self.names_client() {
            let caller = self.original_caller(Some(scan));
            add("X-Client-Address", &caller.client.to_canonical().to_string());
            add("X-Client-HELO", caller.hello);
        }
        add("X-Queue-ID", self.queue_id);
        fields.into()
    }
}

/// Returns whether a DKIM signature covers a header that only this server may add.
fn signs_own_field(text: &Text) -> bool {
    let signatures = text.header_fields().filter(|field| field.is("DKIM-Signature"));
    let mut names = signatures.flat_map(|field| signed_names(field.value()));
    names.any(|name| OWN_FIELDS.iter().any(|own| name.eq_ignore_ascii_case(own.as_bytes())))
}

/// Returns `text`, followed by the reason for the verdict of `explained`. An empty text gives `None`.
pub(crate) fn warning(text: &str, explained: Option<&Group>) -> Option<String> {
    (!text.is_empty()).then(|| match explained {
        Some(group) => format!("{text}\r\n\r\n{}", tag_notice(&group.verdict, &group.results)),
        None => text.to_owned(),
    })
}
