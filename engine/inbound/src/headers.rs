//! The pipeline's step `add_headers`: Return-Path, Received, and the filter's result headers.
//!
//! Only this server may write its result headers, so copies that arrive with a message are removed.

use crate::deliver::Variant;
use crate::pipeline::{Content, Pipeline};
use bytes::Bytes;
use estafette_antispam::{Disposition, Group, PROVED_FIELD, ScanResult, Unscanned};
use estafette_delivery::compose::{self, Text, Trace};
use estafette_filter::network::is_said_by;
use estafette_filter::verdict::{Class, status_field};
use estafette_raft::NewBody;
use estafette_smtp::Reply;
use estafette_storage::now_ms;

/// Fields that only this server adds to a message.
const OWN_FIELDS: [&str; 11] = [
    PROVED_FIELD,
    "X-Spam-Status",
    "X-Spam-Flag",
    "X-Virus-Status",
    "X-Envelope-From",
    "X-Envelope-To",
    "X-Client-Address",
    "X-Client-Hello",
    "X-Allowed-Because",
    "X-Trace",
    "Return-Path",
];

/// The fields of this server are seldom longer.
const FIELDS_USUAL_BYTES: usize = 1024;

/// The most characters of the reason that is put before the text of tagged spam.
const REASON_MAX_CHARS: usize = 200;

impl Pipeline<'_> {
    /// Builds the variant of the message for each group of recipients.
    pub(crate) async fn add_headers<'a>(
        &self,
        content: Content,
        scan: Option<&ScanResult>,
        groups: &'a [Group],
    ) -> Result<Vec<Variant<'a>>, Reply> {
        let unfiltered = |blob| Ok(vec![Variant { group: None, blob }]);
        let blobs = match (content, scan) {
            (Content::Memory(text), None) => {
                return unfiltered(NewBody::of(text.under(self.trace_headers())));
            }
            (Content::Memory(text), Some(scan)) => {
                groups.iter().map(|group| self.with_results(text.clone(), scan, group)).collect()
            }
            (Content::Spooled(blob, Some(prefix)), Some(scan)) => {
                self.rewrite_headers(&blob, &prefix, scan, groups).await?
            }
            (Content::Spooled(blob, _), _) => return unfiltered(blob),
        };
        Ok(groups.iter().zip(blobs).map(|(group, blob)| Variant { group: Some(group), blob }).collect())
    }

    fn with_results(&self, mut text: Text, scan: &ScanResult, group: &Group) -> NewBody {
        if group.disposition == Disposition::Tag {
            let filter = self.inbound.antispam.settings();
            text.tag_subject(&filter.tag);
            if !filter.tag_text.is_empty() {
                let reason: String = group.verdict.because.chars().take(REASON_MAX_CHARS).collect();
                let reason = reason.replace(char::is_control, " ");
                text.put_before(&format!("{}\r\n\r\n({reason})", filter.tag_text), self.queue_id);
            }
        }
        NewBody::of(
            text.under(self.trace_headers().into_iter().chain([self.result_headers(scan, group, true)])),
        )
    }

    /// Return-Path and Received (RFC 5321 §4.4).
    pub(crate) fn trace_headers(&self) -> [Bytes; 2] {
        let received = compose::received(&Trace {
            hello: &self.client.hello,
            remote: self.remote.to_canonical(),
            hostname: &self.inbound.hostname,
            protocol: self.client.protocol(self.envelope.smtputf8),
            tls: self.client.tls.as_ref(),
            id: self.queue_id,
            envelope: self.envelope,
            time_ms: now_ms(),
        });
        [compose::return_path(&self.envelope.reverse_path), received]
    }

    /// Takes off what others wrote in our name.
    pub(crate) fn remove_forged(&self, text: &mut Text) {
        if self.is_filtered() {
            text.remove_fields(|field| {
                OWN_FIELDS.iter().any(|own| field.is(own))
                    || (field.is("Authentication-Results")
                        && is_said_by(field.value(), &self.inbound.hostname))
            });
        } else if self.inbound.antispam.settings().enabled {
            // Else its sender would choose whom its recipients complain of.
            text.remove_fields(|field| field.is(PROVED_FIELD));
        }
    }

    /// `is_private`: nobody but the group gets them, so they may tell of its lists.
    pub(crate) fn result_headers(&self, scan: &ScanResult, group: &Group, is_private: bool) -> Bytes {
        let mut fields = Vec::with_capacity(FIELDS_USUAL_BYTES);
        let mut add = |name, text: &str| compose::add_field(&mut fields, name, text);
        if let Some(results) = &scan.results {
            add("Authentication-Results", results);
        }
        add("X-Spam-Status", &status_field(&group.findings, &group.terms, &group.verdict));
        if group.verdict.class != Class::Good {
            add("X-Spam-Flag", "YES");
        }
        match scan.unscanned {
            Some(Unscanned::NoAnswer) => add("X-Virus-Status", "not scanned: the scanner did not answer"),
            Some(Unscanned::TooLarge) => add("X-Virus-Status", "not scanned to its end: it is too large"),
            None => {}
        }
        if let Some(domain) = &scan.proved {
            add(PROVED_FIELD, domain);
        }
        if is_private && group.verdict.class == Class::Good && group.verdict.decided_by.is_some() {
            add("X-Allowed-Because", &group.verdict.because);
        }
        add("X-Envelope-From", &format!("<{}>", self.envelope.reverse_path));
        // Several recipients are not told of each other.
        if let [only] = self.envelope.recipients.as_slice() {
            add("X-Envelope-To", &format!("<{}>", only.path));
        }
        add("X-Client-Address", &self.remote.to_canonical().to_string());
        add("X-Client-Hello", &self.client.hello);
        add("X-Trace", self.queue_id);
        fields.into()
    }
}
