//! The fields that say what the filters made of a message (SPEC M-6). Nobody else may write them.

use super::message::Head;
use crate::filter::{Group, Judged, PROVED_FIELD, Unscanned};
use bytes::Bytes;
use estafette_delivery::compose::{self, Text};
use estafette_filter::network::is_said_by;
use estafette_filter::verdict::{Class, status_field};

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

impl Head<'_> {
    /// Takes off what others wrote in our name.
    pub(super) fn remove_forged(&self, text: &mut Text) {
        if self.is_filtered {
            text.remove_fields(|field| {
                OWN_FIELDS.iter().any(|own| field.is(own))
                    || (field.is("Authentication-Results")
                        && is_said_by(field.value(), &self.engine.hostname))
            });
        } else if self.engine.config.filter.enabled {
            // Else its sender would choose whom its recipients complain of.
            text.remove_fields(|field| field.is(PROVED_FIELD));
        }
    }

    /// `is_theirs`: nobody but the group gets them, so they may tell of its lists.
    pub(super) fn fields_of(&self, judged: &Judged, group: &Group, is_theirs: bool, id: &str) -> Bytes {
        let mut fields = Vec::with_capacity(FIELDS_USUAL_BYTES);
        let mut add = |name, text: &str| compose::add_field(&mut fields, name, text);
        if let Some(results) = &judged.results {
            add("Authentication-Results", results);
        }
        add("X-Spam-Status", &status_field(&group.findings, &group.terms, &group.verdict));
        if group.verdict.class != Class::Good {
            add("X-Spam-Flag", "YES");
        }
        match judged.unscanned {
            Some(Unscanned::NoAnswer) => add("X-Virus-Status", "not scanned: the scanner did not answer"),
            Some(Unscanned::TooLarge) => add("X-Virus-Status", "not scanned to its end: it is too large"),
            None => {}
        }
        if let Some(domain) = &judged.proved {
            add(PROVED_FIELD, domain);
        }
        if is_theirs && group.verdict.class == Class::Good && group.verdict.decided_by.is_some() {
            add("X-Allowed-Because", &group.verdict.because);
        }
        add("X-Envelope-From", &format!("<{}>", self.envelope.reverse_path));
        // Several recipients are not told of each other.
        if let [only] = self.envelope.recipients.as_slice() {
            add("X-Envelope-To", &format!("<{}>", only.path));
        }
        add("X-Client-Address", &self.peer.remote.ip().to_canonical().to_string());
        add("X-Client-Hello", &self.client.hello);
        add("X-Trace", id);
        fields.into()
    }
}
