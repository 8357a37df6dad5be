//! Writes strings and responses (RFC 5804 §1.2 and §4).

/// The most bytes between the quotes of a quoted string.
const QUOTED_MAX_BYTES: usize = 1024;

fn escape(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}

/// Writes a literal.
pub(crate) fn literal(text: &str) -> String {
    format!("{{{}}}\r\n{text}", text.len())
}

/// Writes a text exactly: as a quoted string if possible, and otherwise as a literal.
pub(crate) fn string(text: &str) -> String {
    let escaped = escape(text);
    let fits = escaped.len() <= QUOTED_MAX_BYTES && !text.contains(['\0', '\r', '\n']);
    if fits { format!("\"{escaped}\"") } else { literal(text) }
}

/// Writes a response line. `status` is `OK`, `NO` or `BYE`. The text is made to fit a quoted string,
/// because some clients lose their place after a literal here.
pub(crate) fn response(status: &str, code: Option<&str>, text: &str) -> String {
    // Escaping at most doubles the length.
    let text = text.get(..text.floor_char_boundary(QUOTED_MAX_BYTES / 2)).unwrap_or_default();
    let text = escape(&text.replace(char::is_control, " "));
    match code {
        Some(code) => format!("{status} ({code}) \"{text}\"\r\n"),
        None => format!("{status} \"{text}\"\r\n"),
    }
}
