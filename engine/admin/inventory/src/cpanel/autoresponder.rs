//! An autoresponder of cPanel: a message in `.autorespond/ADDRESS`, and its period in `ADDRESS.json`.

use crate::folder::Folder;
use crate::{AutoReply, Remarks, Unreadable};
use serde_json::Value;

/// The words that cPanel replaces in each reply.
const TAGS: [&str; 3] = ["%subject%", "%from%", "%email%"];
const SECOND_MS: u64 = 1000;
const HOUR_MS: u64 = 3600 * SECOND_MS;

/// Reads the autoresponder of an address. The arguments of its pipe are not used, as they may name any file.
pub(super) fn read(home: &Folder, address: &str, remarks: &mut Remarks) -> Result<AutoReply, String> {
    let failed = |error: Unreadable| error.to_string();
    let missing = || "its message was not found".to_owned();
    let folder = home.folder(".autorespond").map_err(failed)?.ok_or_else(missing)?;
    let message = folder.bytes(address).map_err(failed)?.ok_or_else(missing)?;
    let message =
        String::from_utf8(message).map_err(|_| "its message is not in UTF-8")?.replace("\r\n", "\n");
    let (header, body) = message.split_once("\n\n").ok_or("its message has no text")?;
    let has_tag = |text: &str| TAGS.iter().any(|tag| text.contains(tag));
    if has_tag(body) {
        return Err("its text has a tag such as %from%, which is not replaced here".to_owned());
    }
    let field = |name: &str| {
        let mut fields = header.lines().filter_map(|line| line.split_once(':'));
        fields.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    };
    let period: Value = match folder.bytes(&format!("{address}.json")).map_err(failed)? {
        Some(bytes) => serde_json::from_slice(&bytes).map_err(|_| "the file of its period is damaged")?,
        None => Value::Null,
    };
    // cPanel writes a number with or without quotes.
    let milliseconds = |name: &str, unit_ms: u64| {
        let value = period.get(name)?;
        let number = value.as_u64().or_else(|| value.as_str()?.parse().ok())?;
        number.checked_mul(unit_ms).filter(|ms| *ms > 0)
    };
    let place = folder.place(address);
    let subject = field("Subject");
    // A subject that only repeats the incoming one is what an auto-reply has by default.
    let is_default = |text: &str| matches!(text.to_ascii_lowercase().as_str(), "%subject%" | "re: %subject%");
    if subject.is_some_and(|text| has_tag(text) && !is_default(text)) {
        remarks.problem(&place, address, "the subject of the autoresponder has a tag, and is not kept");
    }
    Ok(AutoReply {
        place,
        subject: subject.filter(|text| !text.is_empty() && !has_tag(text)).map(str::to_owned),
        text: body.trim_end().to_owned(),
        is_html: field("Content-Type")
            .is_some_and(|value| value.to_ascii_lowercase().starts_with("text/html")),
        from_ms: milliseconds("start", SECOND_MS),
        until_ms: milliseconds("stop", SECOND_MS),
        interval_ms: milliseconds("interval", HOUR_MS),
    })
}
