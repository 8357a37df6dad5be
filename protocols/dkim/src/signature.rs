//! Chooses the fields to sign, and writes the `DKIM-Signature` field (RFC 6376 §3.5, §5.4).

use crate::{Digest, Error, PrivateKey};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_mime::{Field, fields};

const NAME: &str = "DKIM-Signature";
/// The preferred length of a line (RFC 5322 §2.1.1).
const LINE_BYTES: usize = 78;
/// The most instances of one field that are signed, counted from the bottom. This bounds `h=`.
const INSTANCES_MAX: usize = 16;

/// Fields that change what a reader sees or where a reply goes. They are named in `h=` once more
/// than they occur, so that none can be added (RFC 6376 §8.15).
const OVERSIGNED: [&str; 8] =
    ["from", "reply-to", "to", "cc", "subject", "date", "message-id", "content-type"];
/// Fields that are oversigned if the message has them. Otherwise a later server may add them.
const OVERSIGNED_IF_PRESENT: [&str; 21] = [
    "sender",
    "in-reply-to",
    "references",
    "mime-version",
    "content-transfer-encoding",
    "content-disposition",
    "auto-submitted",
    "disposition-notification-to",
    "autocrypt",
    "feedback-id",
    "list-id",
    "list-help",
    "list-owner",
    "list-post",
    "list-archive",
    "list-subscribe",
    // RFC 8058 §4 requires both.
    "list-unsubscribe",
    "list-unsubscribe-post",
    "tls-required",
    "tls-report-domain",
    "tls-report-submitter",
];
/// Fields that are only signed, because resending adds more of them (RFC 5322 §3.6.6).
const SIGNED: [&str; 6] =
    ["resent-date", "resent-from", "resent-sender", "resent-to", "resent-cc", "resent-message-id"];

impl Digest {
    /// Returns a `DKIM-Signature` field with its CRLF, to be put above the header. `domain` and
    /// `selector` are in A-labels. `now_seconds` counts from 1970.
    ///
    /// # Errors
    /// [`Error::Library`].
    pub fn sign(
        &self,
        key: &PrivateKey,
        domain: &str,
        selector: &str,
        now_seconds: u64,
    ) -> Result<String, Error> {
        let (names, mut signed) = self.signed_fields();
        let mut field = Folder { text: format!("{NAME}:"), column: NAME.len() + 1 };
        field.push(" ", "v=1;");
        field.push(" ", &format!("a={}-sha256;", key.algorithm().as_str()));
        field.push(" ", "c=relaxed/relaxed;");
        field.push(" ", &format!("d={domain};"));
        field.push(" ", &format!("s={selector};"));
        field.push(" ", &format!("t={now_seconds};"));
        for (index, name) in names.iter().enumerate() {
            let (space, tag) = if index == 0 { (" ", "h=") } else { ("", "") };
            let end = if index + 1 == names.len() { ';' } else { ':' };
            field.push(space, &format!("{tag}{name}{end}"));
        }
        field.push(" ", &format!("bh={};", BASE64_STANDARD.encode(&self.body_hash)));
        field.fold();
        field.push("", "b=");
        relaxed(NAME, field.text.as_bytes().get(NAME.len() + 1..).unwrap_or_default(), &mut signed);
        let signature = BASE64_STANDARD.encode(key.sign(&signed)?);
        // No semicolon follows: dkimpy rejects one that is folded onto a line of its own.
        for group in signature.as_bytes().chunks(4) {
            field.push("", str::from_utf8(group).unwrap_or_default());
        }
        Ok(field.text + "\r\n")
    }

    /// Returns the names for `h=`, and the canonical fields in the same order.
    fn signed_fields(&self) -> (Vec<&'static str>, Vec<u8>) {
        let wanted = || OVERSIGNED.into_iter().chain(OVERSIGNED_IF_PRESENT).chain(SIGNED);
        let found: Vec<Field<'_>> =
            fields(&self.header).filter(|field| wanted().any(|name| field.is(name))).collect();
        let mut names = Vec::new();
        let mut canonical = Vec::new();
        for name in wanted() {
            let mut instances = found.iter().rev().filter(|field| field.is(name));
            let before = names.len();
            for field in instances.by_ref().take(INSTANCES_MAX) {
                names.push(name);
                relaxed(name, field.value(), &mut canonical);
                canonical.extend_from_slice(b"\r\n");
            }
            let is_present = names.len() > before;
            let oversigns = OVERSIGNED.contains(&name) || (is_present && !SIGNED.contains(&name));
            if oversigns && instances.next().is_none() {
                names.push(name);
            }
        }
        (names, canonical)
    }
}

/// Appends a field in relaxed form, without a line ending (RFC 6376 §3.4.2). Unlike in mail-auth,
/// a form feed is not white space.
fn relaxed(name: &str, value: &[u8], out: &mut Vec<u8>) {
    out.extend(name.bytes().map(|byte| byte.to_ascii_lowercase()).chain(*b":"));
    let words = value.split(|byte| b" \t\r\n".contains(byte)).filter(|word| !word.is_empty());
    for (index, word) in words.enumerate() {
        if index > 0 {
            out.push(b' ');
        }
        out.extend_from_slice(word);
    }
}

/// A field that is folded as it is written.
struct Folder {
    text: String,
    column: usize,
}

impl Folder {
    /// Appends `word` after `space`, or on a new line if it does not fit.
    fn push(&mut self, space: &str, word: &str) {
        if self.column + space.len() + word.len() > LINE_BYTES {
            self.fold();
        } else {
            self.text.push_str(space);
            self.column += space.len();
        }
        self.text.push_str(word);
        self.column += word.len();
    }

    fn fold(&mut self) {
        self.text.push_str("\r\n ");
        self.column = 1;
    }
}
