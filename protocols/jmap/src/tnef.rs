//! Converts TNEF, which Outlook attaches as `winmail.dat`, into a MIME message (MS-OXTNEF).
//!
//! The message has the body and the attached files as its parts. A truncated or damaged stream
//! yields what precedes the damage. Checksums are ignored, as the transport has its own.
//!
//! Invariant: the parts depend only on the input, because blob IDs name them by their index.

use base64::prelude::{BASE64_STANDARD, Engine as _};

/// The first bytes of a TNEF stream.
pub const SIGNATURE: [u8; 4] = [0x78, 0x9f, 0x3e, 0x22];
/// The most files that are unpacked.
const FILES_MAX: usize = 500;
/// The longest file name, media type or Content-ID, in bytes.
const TEXT_MAX_BYTES: usize = 255;
/// The largest RTF body, in bytes. A larger one is left out.
const RTF_MAX_BYTES: usize = 8 << 20;
/// It cannot occur in base64.
const BOUNDARY: &str = "=_tnef";
/// The bytes that fill a line of base64.
const LINE_BYTES: usize = 57;

// The attributes, without their types (MS-OXTNEF §2.1.3.3).
const ATT_BODY: u16 = 0x800c;
const ATT_ATTACH_DATA: u16 = 0x800f;
const ATT_ATTACH_TITLE: u16 = 0x8010;
const ATT_ATTACH_REND_DATA: u16 = 0x9002;
const ATT_MESSAGE_PROPERTIES: u16 = 0x9003;
const ATT_ATTACHMENT: u16 = 0x9005;
const ATT_OEM_CODEPAGE: u16 = 0x9007;

// The properties (MS-OXPROPS), and their types (MS-OXCDATA §2.11.1).
const BODY: u16 = 0x1000;
const RTF_COMPRESSED: u16 = 0x1009;
const BODY_HTML: u16 = 0x1013;
const ATTACH_DATA: u16 = 0x3701;
const ATTACH_LONG_FILENAME: u16 = 0x3707;
const ATTACH_MIME_TAG: u16 = 0x370e;
const ATTACH_CONTENT_ID: u16 = 0x3712;
const INTERNET_CODEPAGE: u16 = 0x3fde;
const FIRST_NAMED: u16 = 0x8000;
const OBJECT: u16 = 0x0d;
const STRING: u16 = 0x1e;
const UNICODE: u16 = 0x1f;
const BINARY: u16 = 0x102;
const MULTIPLE: u16 = 0x1000;
const GUID_BYTES: usize = 16;

/// The initial dictionary of compressed RTF (MS-OXRTFCP §2.1.2.1).
const RTF_DICTIONARY: &[u8; 207] = b"{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \\froman \
    \\fswiss \\fmodern \\fscript \\fdecor MS Sans SerifSymbolArialTimes New RomanCourier{\\colortbl\\red0\
    \\green0\\blue0\r\n\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx";
const RTF_WINDOW_BYTES: usize = 4096;

/// Reads little-endian values. Each method returns `None` at the end of the input.
struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn bytes(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.bytes(N)?.try_into().ok()
    }

    fn short(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    fn long(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    fn counted(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.long()?).ok()?;
        self.bytes(length)
    }

    fn padded(&mut self) -> Option<&'a [u8]> {
        let value = self.counted()?;
        self.0 = self.0.get(value.len().wrapping_neg() % 4..).unwrap_or_default();
        Some(value)
    }

    fn attribute(&mut self) -> Option<(u16, &'a [u8])> {
        let (_level, id, _kind) = (self.bytes(1)?, self.short()?, self.short()?);
        let value = self.counted()?;
        self.0 = self.0.get(2..).unwrap_or_default();
        Some((id, value))
    }

    /// Reads a property, and returns its ID and its last value (MS-OXTNEF §2.1.3.4).
    fn property(&mut self) -> Option<(u16, Value<'a>)> {
        let (kind, id) = (self.short()?, self.short()?);
        if id >= FIRST_NAMED {
            self.bytes(GUID_BYTES)?;
            let _name = if self.long()? == 0 { self.bytes(4)? } else { self.padded()? };
        }
        let size = match kind & !MULTIPLE {
            OBJECT | STRING | UNICODE | BINARY => None,
            0x01..=0x04 | 0x0a | 0x0b => Some(4),
            0x05..=0x07 | 0x14 | 0x40 => Some(8),
            0x48 => Some(GUID_BYTES),
            _ => return None,
        };
        let count = if size.is_none() || kind & MULTIPLE != 0 { self.long()? } else { 1 };
        let mut bytes = &[][..];
        for _ in 0..count {
            bytes = match size {
                Some(size) => self.bytes(size)?,
                None => self.padded()?,
            };
        }
        Some((id, Value { kind, bytes }))
    }
}

fn properties(list: &[u8]) -> impl Iterator<Item = (u16, Value<'_>)> {
    let mut input = Input(list.get(4..).unwrap_or_default());
    std::iter::from_fn(move || input.property())
}

#[derive(Clone, Copy)]
struct Value<'a> {
    kind: u16,
    bytes: &'a [u8],
}

impl Value<'_> {
    /// The text without its terminator, and its charset.
    fn text(self, codepage: u32) -> (Vec<u8>, String) {
        if self.kind != UNICODE {
            return (self.bytes.strip_suffix(&[0]).unwrap_or(self.bytes).to_vec(), charset(codepage));
        }
        let units: Vec<u16> = self.bytes.as_chunks().0.iter().map(|unit| u16::from_le_bytes(*unit)).collect();
        (String::from_utf16_lossy(&units).trim_end_matches('\0').into(), "utf-8".to_owned())
    }

    /// The text, if it can stand in a header as it is.
    fn token(self) -> Option<String> {
        let is_safe = |byte: &u8| byte.is_ascii_graphic() && !b"<>;\"".contains(byte);
        let text = self.text(0).0;
        let is_token = (1..=TEXT_MAX_BYTES).contains(&text.len()) && text.iter().all(is_safe);
        String::from_utf8(text).ok().filter(|_| is_token)
    }
}

fn charset(codepage: u32) -> String {
    let name = match codepage {
        874 | 1250..=1258 => return format!("windows-{codepage}"),
        28591..=28605 => return format!("iso-8859-{}", codepage - 28590),
        932 => "shift_jis",
        936 | 54936 => "gb18030",
        949 | 51949 => "euc-kr",
        950 => "big5",
        20866 => "koi8-r",
        21866 => "koi8-u",
        50220..=50222 => "iso-2022-jp",
        51932 => "euc-jp",
        65001 => "utf-8",
        _ => "windows-1252",
    };
    name.to_owned()
}

/// Decompresses an RTF body (MS-OXRTFCP §2.2).
fn rtf(compressed: &[u8]) -> Option<Vec<u8>> {
    let mut input = Input(compressed);
    let (_sizes, method, _checksum) = (input.bytes(8)?, input.bytes(4)?, input.bytes(4)?);
    if method != b"LZFu" {
        return (method == b"MELA").then(|| input.0.to_vec());
    }
    let mut out = RTF_DICTIONARY.to_vec();
    while out.len() <= RTF_MAX_BYTES {
        let [control] = input.array()?;
        for bit in 0..8 {
            if (control >> bit) & 1 == 0 {
                out.extend_from_slice(input.bytes(1)?);
                continue;
            }
            let reference = usize::from(u16::from_be_bytes(input.array()?));
            let distance = (out.len() + RTF_WINDOW_BYTES - (reference >> 4)) % RTF_WINDOW_BYTES;
            if distance == 0 {
                return Some(out.split_off(RTF_DICTIONARY.len()));
            }
            for _ in 0..(reference & 0xf) + 2 {
                let earlier = out.len().checked_sub(distance).and_then(|index| out.get(index)).copied();
                out.push(earlier.unwrap_or(0));
            }
        }
    }
    None
}

#[derive(Default)]
struct File<'a> {
    name: Option<Value<'a>>,
    media_type: Option<String>,
    content_id: Option<String>,
    data: &'a [u8],
}

impl<'a> File<'a> {
    fn set(&mut self, id: u16, value: Value<'a>) {
        match id {
            ATTACH_LONG_FILENAME => self.name = Some(value),
            ATTACH_MIME_TAG => self.media_type = value.token(),
            ATTACH_CONTENT_ID => self.content_id = value.token(),
            // An object begins with the ID of its interface.
            ATTACH_DATA if value.kind == OBJECT => {
                self.data = value.bytes.get(GUID_BYTES..).unwrap_or_default();
            }
            ATTACH_DATA => self.data = value.bytes,
            _ => {}
        }
    }

    fn header(&self, codepage: u32) -> String {
        // Composite types cannot have a transfer encoding.
        let is_discrete = |name: &&str| {
            let kind = name.split_once('/').map(|(kind, _)| kind.to_ascii_lowercase());
            kind.is_some_and(|kind| kind != "multipart" && kind != "message")
        };
        let media_type = match self.data.starts_with(&SIGNATURE) {
            true => "application/ms-tnef",
            false => self.media_type.as_deref().filter(is_discrete).unwrap_or("application/octet-stream"),
        };
        let mut header = format!("Content-Type: {media_type}\r\nContent-Disposition: attachment");
        if let Some((name, charset)) = self.name.map(|name| name.text(codepage)) {
            header += &format!("; filename*={charset}''");
            header.extend(name.iter().take(TEXT_MAX_BYTES).map(|byte| format!("%{byte:02X}")));
        }
        header.extend(self.content_id.iter().map(|id| format!("\r\nContent-ID: <{id}>")));
        header
    }
}

#[derive(Default)]
struct Message<'a> {
    codepage: u32,
    html_codepage: Option<u32>,
    text: Option<Value<'a>>,
    html: Option<Value<'a>>,
    rtf: Option<&'a [u8]>,
    files: Vec<File<'a>>,
}

impl<'a> Message<'a> {
    fn add(&mut self, id: u16, bytes: &'a [u8]) {
        let text = Some(Value { kind: STRING, bytes });
        match (id, self.files.last_mut()) {
            (ATT_ATTACH_TITLE, Some(file)) => file.name = file.name.or(text),
            (ATT_ATTACH_DATA, Some(file)) => file.data = bytes,
            (ATT_ATTACHMENT, Some(file)) => properties(bytes).for_each(|(id, value)| file.set(id, value)),
            (ATT_ATTACH_REND_DATA, _) => self.files.push(File::default()),
            (ATT_OEM_CODEPAGE, _) => self.codepage = Input(bytes).long().unwrap_or(0),
            (ATT_BODY, _) => self.text = text,
            (ATT_MESSAGE_PROPERTIES, _) => properties(bytes).for_each(|(id, value)| match id {
                BODY => self.text = Some(value),
                BODY_HTML => self.html = Some(value),
                RTF_COMPRESSED => self.rtf = Some(value.bytes),
                INTERNET_CODEPAGE => self.html_codepage = Input(value.bytes).long(),
                _ => {}
            }),
            _ => {}
        }
    }
}

fn push_part(out: &mut String, header: &str, data: &[u8]) {
    out.extend(["--", BOUNDARY, "\r\n", header, "\r\nContent-Transfer-Encoding: base64\r\n\r\n"]);
    for line in data.chunks(LINE_BYTES) {
        BASE64_STANDARD.encode_string(line, out);
        out.push_str("\r\n");
    }
}

/// Returns a `multipart/mixed` message with the content of a TNEF stream, or `None` if the stream
/// lacks the [`SIGNATURE`]. A body that exists only as RTF becomes the file `message.rtf`.
pub fn to_mime(stream: &[u8]) -> Option<Vec<u8>> {
    // A key that has no meaning follows the signature.
    let mut input = Input(stream.strip_prefix(&SIGNATURE)?.get(2..)?);
    let mut message = Message::default();
    while let Some((id, bytes)) = input.attribute().filter(|_| message.files.len() <= FILES_MAX) {
        message.add(id, bytes);
    }
    let Message { codepage, html_codepage, text, html, rtf: compressed, files } = message;
    let mut out = format!("Content-Type: multipart/mixed; boundary=\"{BOUNDARY}\"\r\n\r\n");
    let html = html.map(|html| ("html", html.text(html_codepage.unwrap_or(codepage))));
    let compressed = compressed.filter(|_| html.is_none());
    if let Some((subtype, (body, charset))) = html.or_else(|| Some(("plain", text?.text(codepage)))) {
        push_part(&mut out, &format!("Content-Type: text/{subtype}; charset={charset}"), &body);
    }
    for file in files.iter().filter(|file| !file.data.is_empty()) {
        push_part(&mut out, &file.header(codepage), file.data);
    }
    if let Some(body) = compressed.and_then(rtf) {
        let header = "Content-Type: application/rtf\r\nContent-Disposition: attachment; filename=message.rtf";
        push_part(&mut out, header, &body);
    }
    out.extend(["--", BOUNDARY, "--\r\n"]);
    Some(out.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counted(value: &[u8]) -> Vec<u8> {
        [&u32::try_from(value.len()).unwrap().to_le_bytes()[..], value].concat()
    }

    fn attribute(id: u16, value: &[u8]) -> Vec<u8> {
        [&[2][..], &id.to_le_bytes(), &[6, 0], &counted(value), &[0, 0]].concat()
    }

    fn sample() -> Vec<u8> {
        let name: Vec<u8> = "é.txt\0".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let named = [&[3, 0, 0, 0x80][..], &[0; 16], &[0; 4], &[1, 0, 0, 0], &[7, 0, 0, 0]].concat();
        let list = [&[2, 0, 0, 0][..], &named, &[0x1f, 0, 0x07, 0x37, 1, 0, 0, 0], &counted(&name)].concat();
        let attributes = [
            attribute(ATT_BODY, b"Hi\0"),
            attribute(ATT_ATTACH_REND_DATA, &[]),
            attribute(ATT_ATTACH_TITLE, b"E.TXT\0"),
            attribute(ATT_ATTACH_DATA, b"one"),
            attribute(ATT_ATTACHMENT, &list),
        ];
        [&SIGNATURE[..], &[0, 0], &attributes.concat()].concat()
    }

    #[test]
    fn the_body_and_the_files_become_parts() {
        let mime = String::from_utf8(to_mime(&sample()).unwrap()).unwrap();
        for expected in
            ["text/plain; charset=windows-1252", "\r\nSGk=\r\n", "utf-8''%C3%A9%2E", "\r\nb25l\r\n"]
        {
            assert!(mime.contains(expected), "{expected} in {mime}");
        }
        assert_eq!(to_mime(b"From: a@example.org\r\n"), None);
    }

    #[test]
    fn a_truncated_stream_yields_what_is_complete() {
        let whole = sample();
        let parts = |length: usize| String::from_utf8(to_mime(&whole[..length]).unwrap()).unwrap();
        assert!((6..whole.len()).all(|length| parts(length).ends_with("--=_tnef--\r\n")));
        assert!(parts(whole.len() - 10).contains("windows-1252''%45%2E%54%58%54"));
    }

    #[test]
    fn rtf_is_read_from_the_dictionary_and_from_its_own_output() {
        // Six bytes of the dictionary, a literal, three bytes that overlap it, a literal, and the end.
        let runs = [0b1_0101, 0x00, 0x04, b'a', 0x0d, 0x51, b'}', 0x0d, 0xa0];
        let compressed = [&[0; 8][..], b"LZFu", &[0; 4], &runs].concat();
        assert_eq!(rtf(&compressed).unwrap(), b"{\\rtf1aaaa}");
        assert_eq!(rtf(&compressed[..compressed.len() - 1]), None);
    }
}
