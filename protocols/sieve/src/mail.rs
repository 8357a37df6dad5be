//! The input of a script: the message, its SMTP envelope and the current time.

use std::collections::HashMap;

/// The message and the delivery context that a script is evaluated against.
#[derive(Clone, Copy)]
pub struct Mail<'a> {
    /// The raw header block.
    pub header: &'a [u8],
    /// The raw message, including its header. It may be truncated. Only `body` tests read it.
    pub message: &'a [u8],
    /// The size of the whole message in bytes.
    pub size: u64,
    /// The envelope sender. It is empty for the null sender, as in a bounce.
    pub sender: &'a str,
    /// The envelope recipient.
    pub recipient: &'a str,
    /// The current time in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// The recipient delimiter in `user+detail@domain` (RFC 5233); `None` disables subaddressing.
    pub separator: Option<char>,
    /// Returns the visible text of an HTML document, for `body :text`.
    pub html_to_text: &'a dyn Fn(&str) -> String,
}

/// An index of header values by lowercase name, so that the header is parsed once per run.
pub(crate) struct Header<'a>(HashMap<String, Vec<&'a [u8]>>);

/// Decoded header values are truncated to this length.
const FIELD_MAX_BYTES: usize = 16 * 1024;
/// The maximum number of headers that are indexed.
const FIELDS_MAX: usize = 10_000;
/// The maximum number of addresses that are returned for one header name.
const ADDRESSES_MAX: usize = 1000;

impl<'a> Header<'a> {
    pub(crate) fn of(block: &'a [u8]) -> Header<'a> {
        let mut fields: HashMap<String, Vec<&'a [u8]>> = HashMap::new();
        for field in estafette_mime::fields(block).take(FIELDS_MAX) {
            let name = String::from_utf8_lossy(field.name()).to_ascii_lowercase();
            fields.entry(name).or_default().push(field.value());
        }
        Header(fields)
    }

    fn values(&self, name: &str) -> impl Iterator<Item = &'a [u8]> {
        self.0.get(&name.to_ascii_lowercase()).into_iter().flatten().copied()
    }

    /// Returns the total size in bytes of the raw values of the headers called `name`.
    pub(crate) fn bytes(&self, name: &str) -> usize {
        self.values(name).map(<[u8]>::len).sum()
    }

    /// Returns the values of the headers called `name`, unfolded and decoded (RFC 2047).
    pub(crate) fn fields(&self, name: &str) -> Vec<String> {
        let decoded = |value| estafette_mime::decode_words(value, FIELD_MAX_BYTES).into_owned();
        self.values(name).map(decoded).collect()
    }

    /// Returns the addresses in the headers called `name`.
    pub(crate) fn addresses(&self, name: &str) -> Vec<String> {
        let values = self.values(name);
        values.flat_map(|value| estafette_mime::addresses(value, ADDRESSES_MAX)).take(ADDRESSES_MAX).collect()
    }
}
