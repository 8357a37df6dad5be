//! Splits and encodes the paths of URLs. A segment is decoded exactly once, so it may contain `/`.

use crate::Error;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// The maximum length of a decoded segment.
const SEGMENT_MAX_BYTES: usize = 255;
/// The maximum number of segments.
const SEGMENTS_MAX: usize = 16;
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'@');

/// Decodes the segments of an absolute path or of a URL.
///
/// # Errors
/// Status 400 if a segment is too long, is `.` or `..`, or is not printable UTF-8.
pub fn segments(url: &str) -> Result<Vec<String>, Error> {
    let authority = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let path = authority.map_or(url, |rest| rest.split_once('/').map_or("", |(_, path)| path));
    let is_valid = |text: &str| {
        text.len() <= SEGMENT_MAX_BYTES && !matches!(text, "." | "..") && !text.contains(char::is_control)
    };
    let decode = |(index, segment): (usize, &str)| {
        let text = percent_decode_str(segment).decode_utf8().ok();
        let text = text.filter(|text| index < SEGMENTS_MAX && is_valid(text));
        text.map(String::from).ok_or_else(|| Error::http(400, "a segment of the path is invalid or too long"))
    };
    path.split('/').filter(|segment| !segment.is_empty()).enumerate().map(decode).collect()
}

/// Percent-encodes one segment.
pub fn encode(segment: &str) -> String {
    utf8_percent_encode(segment, ENCODED).to_string()
}
