//! Decodes encoded words (RFC 2047). Decoding never fails, respects its limit, and leaves a value
//! without encoded words unchanged.

use crate::{bounded, head};
use estafette_mime::{decode_words, field_values, fields, unfolded};

pub(super) fn run(data: &[u8]) {
    let (settings, _, value) = head(data);
    bounded(1024 * 1024 + 100 * value.len(), || {
        let limit = usize::from(settings);
        let whole = decode_words(value, usize::MAX);
        let cut = decode_words(value, limit);
        assert!(cut.len() <= limit && whole.starts_with(&*cut), "{whole:?} {cut:?}");
        // Unfolding can join `=` and `?`.
        if let Ok(text) = String::from_utf8(unfolded(value))
            && !text.contains("=?")
        {
            assert_eq!(whole, text);
        }
        let total: usize = fields(value).map(|field| field.raw.len()).sum();
        assert!(total <= value.len());
        let _ = field_values(value, "subject").count();
    });
}
