//! Decodes the content transfer encoding and the charset of a body. Input is processed in chunks,
//! and the caller limits the size of the output.

use crate::Part;
use crate::words::{decode_unlabelled, encoding_of, hex};
use encoding_rs::{CoderResult, Decoder, Encoding, UTF_16BE, UTF_16LE};
use std::borrow::Cow;
use std::sync::LazyLock;

/// A body that has been decoded to UTF-8.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decoded {
    /// The text. Invalid byte sequences are replaced by U+FFFD.
    pub text: String,
    /// Whether the text was truncated at the size limit.
    pub cut: bool,
}

/// Decodes the content transfer encoding (RFC 2045 §6) and returns at most `limit` bytes. An
/// unknown encoding leaves the bytes unchanged. Malformed input is decoded as far as possible.
pub fn decode_body<C: AsRef<[u8]>>(
    encoding: Option<&[u8]>,
    chunks: impl IntoIterator<Item = C>,
    limit: usize,
) -> Vec<u8> {
    let mut transfer = Transfer::of(encoding);
    let mut out = Vec::new();
    for chunk in chunks {
        for piece in chunk.as_ref().chunks(PIECE_BYTES) {
            transfer.decode(piece, &mut out);
            if out.len() >= limit {
                out.truncate(limit);
                return out;
            }
        }
    }
    transfer.end(&mut out);
    out.truncate(limit);
    out
}

/// A streaming decoder for content transfer encodings. It follows the rules of [`decode_body`].
pub struct BodyDecoder(Transfer);

impl BodyDecoder {
    /// Creates a decoder for the given `Content-Transfer-Encoding` value.
    pub fn new(encoding: Option<&[u8]>) -> BodyDecoder {
        BodyDecoder(Transfer::of(encoding))
    }

    /// Decodes the next chunk and appends the result to `out`.
    pub fn push(&mut self, piece: &[u8], out: &mut Vec<u8>) {
        self.0.decode(piece, out);
    }

    /// Ends the input and appends any buffered bytes to `out`.
    pub fn end(mut self, out: &mut Vec<u8>) {
        self.0.end(out);
    }
}

/// Decodes the raw body of a part into at most `limit` bytes of UTF-8. If the `charset` parameter
/// is missing or unknown, the body is read as UTF-8 if valid, and as Windows-1252 otherwise.
pub fn decode_text<C: AsRef<[u8]>>(
    part: &Part,
    chunks: impl IntoIterator<Item = C>,
    limit: usize,
) -> Decoded {
    decode(part, chunks, Text { charset: Charset::of(encoding_named(part)), out: String::new(), limit })
}

/// Returns whether [`decode_text`] has to guess, because the charset or the transfer encoding is
/// unknown, or because a base64 body contains characters outside its alphabet.
pub fn is_guessed(part: &Part, body: &[u8]) -> bool {
    let encoding = part.encoding.as_deref();
    let is = |name: &&str| encoding.is_none_or(|e| e.trim_ascii().eq_ignore_ascii_case(name.as_bytes()));
    let is_of_base64 = |byte: &u8| {
        byte.is_ascii_alphanumeric() | byte.is_ascii_whitespace() | matches!(byte, b'+' | b'/' | b'=')
    };
    let is_decoded = match Transfer::of(encoding) {
        Transfer::None => ["7bit", "8bit", "binary"].iter().any(is),
        Transfer::Base64(_) => body.iter().fold(true, |all, byte| all & is_of_base64(byte)),
        Transfer::QuotedPrintable(_) => true,
    };
    !is_decoded || (part.parameter("charset").is_some() && encoding_named(part).is_none())
}

/// Decodes an HTML attachment as a browser would read the saved file. Unlike in [`decode_text`], a
/// byte order mark overrides the `charset` parameter, and a declared UTF-16 charset is ignored.
pub fn decode_page(part: &Part, body: &[u8], limit: usize) -> Decoded {
    /// The chunk size for decoding the byte order mark.
    const START_BYTES: usize = 256;
    let start = decode_body(part.encoding.as_deref(), body.chunks(START_BYTES), 3);
    let named = encoding_named(part).filter(|encoding| *encoding != UTF_16LE && *encoding != UTF_16BE);
    let marked = Encoding::for_bom(&start).map(|(encoding, _)| encoding);
    let charset = Charset::of(marked.or(named));
    decode(part, [body], Text { charset, out: String::new(), limit })
}

fn decode<C: AsRef<[u8]>>(part: &Part, chunks: impl IntoIterator<Item = C>, mut text: Text) -> Decoded {
    let mut transfer = Transfer::of(part.encoding.as_deref());
    let mut bytes = Vec::new();
    for chunk in chunks {
        for piece in chunk.as_ref().chunks(PIECE_BYTES) {
            let piece = if matches!(transfer, Transfer::None) {
                piece
            } else {
                bytes.clear();
                transfer.decode(piece, &mut bytes);
                &bytes
            };
            if !text.push(piece, false) {
                return Decoded { text: text.out, cut: true };
            }
        }
    }
    bytes.clear();
    transfer.end(&mut bytes);
    let whole = text.push(&bytes, true);
    Decoded { text: text.out, cut: !whole }
}

/// The chunk size for decoding. It bounds the work done beyond the size limit.
const PIECE_BYTES: usize = 16 * 1024;
/// Extra output capacity for the charset decoder. The next constant applies to the last chunk.
const SPARE_BYTES: usize = 128;
const SPARE_AT_END_BYTES: usize = 16;

/// Truncates `text` to at most `limit` bytes at a character boundary.
pub(crate) fn cut(text: &mut String, limit: usize) {
    text.truncate(text.floor_char_boundary(limit));
}

enum Transfer {
    None,
    Base64(Base64),
    QuotedPrintable(QuotedPrintable),
}

impl Transfer {
    fn of(encoding: Option<&[u8]>) -> Transfer {
        let is = |name: &str| encoding.is_some_and(|e| e.trim_ascii().eq_ignore_ascii_case(name.as_bytes()));
        if is("base64") {
            Transfer::Base64(Base64::default())
        } else if is("quoted-printable") {
            Transfer::QuotedPrintable(QuotedPrintable::default())
        } else {
            Transfer::None
        }
    }

    fn decode(&mut self, input: &[u8], out: &mut Vec<u8>) {
        match self {
            Transfer::None => out.extend_from_slice(input),
            Transfer::Base64(state) => state.decode(input, out),
            Transfer::QuotedPrintable(state) => state.decode(input, out),
        }
    }

    fn end(&mut self, out: &mut Vec<u8>) {
        if let Transfer::QuotedPrintable(state) = self {
            state.end(out);
        }
    }
}

/// A base64 decoder (RFC 2045 §6.8). Characters outside the alphabet are ignored.
#[derive(Default)]
pub(crate) struct Base64 {
    bits: u32,
    count: u32,
}

/// The value of each base64 character, and [`NO_VALUE`] for other bytes.
static VALUES: LazyLock<[u8; 256]> = LazyLock::new(|| {
    let alphabet = (b'A'..=b'Z').chain(b'a'..=b'z').chain(b'0'..=b'9').chain(*b"+/").zip(0..);
    std::array::from_fn(|byte| {
        alphabet.clone().find(|(sign, _)| usize::from(*sign) == byte).map_or(NO_VALUE, |(_, value)| value)
    })
});
const NO_VALUE: u8 = 64;

impl Base64 {
    pub(crate) fn decode(&mut self, input: &[u8], out: &mut Vec<u8>) {
        let values = &*VALUES;
        let value_of = |byte: u8| values.get(usize::from(byte)).copied().unwrap_or(NO_VALUE);
        out.reserve(input.len() / 4 * 3);
        let mut rest = input;
        while let Some((&byte, after)) = rest.split_first() {
            if self.count == 0
                && let Some((group, after)) = rest.split_first_chunk()
                && let [a, b, c, d] = group.map(value_of)
                && a | b | c | d < NO_VALUE
            {
                out.extend([a << 2 | b >> 4, b << 4 | c >> 2, c << 6 | d]);
                rest = after;
                continue;
            }
            rest = after;
            // Padding ends a group. More groups can follow if encoded texts were concatenated.
            if byte == b'=' {
                self.bits = 0;
                self.count = 0;
            }
            let value @ ..NO_VALUE = value_of(byte) else { continue };
            self.bits = (self.bits << 6 | u32::from(value)) & 0x00ff_ffff;
            self.count += 6;
            if self.count >= 8 {
                self.count -= 8;
                let [.., low] = (self.bits >> self.count).to_be_bytes();
                out.push(low);
            }
        }
    }
}

/// A quoted-printable decoder (RFC 2045 §6.7). Malformed escapes are copied unchanged.
#[derive(Default)]
struct QuotedPrintable {
    /// An incomplete escape: `=`, optionally followed by one hexadecimal digit or a CR.
    pending: Vec<u8>,
    /// Buffered white space, which is dropped if the line ends after it.
    spaces: Vec<u8>,
}

/// The maximum amount of buffered white space. A longer run is treated as text.
const SPACES_MAX_BYTES: usize = 1024;

impl QuotedPrintable {
    fn decode(&mut self, input: &[u8], out: &mut Vec<u8>) {
        out.reserve(input.len());
        let mut rest = input;
        while let Some((&byte, after)) = rest.split_first() {
            // Fast path: copy up to the next `=` or line ending, except trailing white space.
            if self.pending.is_empty() && byte > b' ' && byte != b'=' {
                let (line, _) =
                    rest.split_at(memchr::memchr3(b'=', b'\r', b'\n', rest).unwrap_or(rest.len()));
                let (text, after) = rest.split_at(line.trim_ascii_end().len());
                self.end_spaces(out);
                out.extend_from_slice(text);
                rest = after;
                continue;
            }
            rest = after;
            match (self.pending.as_slice(), byte) {
                ([], b'=') => {
                    self.end_spaces(out);
                    self.pending.push(byte);
                }
                ([], _) => self.plain(byte, out),
                ([_], b'\r' | b' ' | b'\t') => self.pending.push(b'\r'),
                ([_, b'\r'], b'\r' | b' ' | b'\t') => {}
                ([_] | [_, b'\r'], b'\n') => self.pending.clear(),
                ([_], _) if hex(byte).is_some() => self.pending.push(byte),
                ([_, high], _) if let (Some(high), Some(low)) = (hex(*high), hex(byte)) => {
                    out.push(high << 4 | low);
                    self.pending.clear();
                }
                _ => {
                    self.end(out);
                    match byte {
                        b'=' => self.pending.push(byte),
                        _ => self.plain(byte, out),
                    }
                }
            }
        }
    }

    fn plain(&mut self, byte: u8, out: &mut Vec<u8>) {
        match byte {
            b' ' | b'\t' if self.spaces.len() < SPACES_MAX_BYTES => self.spaces.push(byte),
            b'\r' | b'\n' => {
                self.spaces.clear();
                out.push(byte);
            }
            _ => {
                self.end_spaces(out);
                out.push(byte);
            }
        }
    }

    fn end_spaces(&mut self, out: &mut Vec<u8>) {
        if !self.spaces.is_empty() {
            out.append(&mut self.spaces);
        }
    }

    fn end(&mut self, out: &mut Vec<u8>) {
        self.end_spaces(out);
        out.append(&mut self.pending);
    }
}

enum Charset {
    Known(Box<Decoder>),
    /// The charset is unknown or UTF-16. The input is buffered to detect the encoding or byte
    /// order.
    Gathered(Vec<u8>, Option<&'static Encoding>),
}

impl Charset {
    fn of(encoding: Option<&'static Encoding>) -> Charset {
        match encoding {
            Some(encoding) if encoding != UTF_16LE && encoding != UTF_16BE => {
                Charset::Known(Box::new(encoding.new_decoder_with_bom_removal()))
            }
            encoding => Charset::Gathered(Vec::new(), encoding),
        }
    }
}

fn encoding_named(part: &Part) -> Option<&'static Encoding> {
    part.parameter("charset").and_then(|label| encoding_of(label.trim_ascii()))
}

/// Decodes UTF-16. A byte order mark overrides the declared order (RFC 2781 §3.2).
fn utf_16<'a>(bytes: &'a [u8], named: &'static Encoding) -> Cow<'a, str> {
    let encoding = match bytes {
        [0xfe, 0xff, ..] => UTF_16BE,
        [0xff, 0xfe, ..] => UTF_16LE,
        _ => named,
    };
    encoding.decode_with_bom_removal(bytes).0
}

struct Text {
    charset: Charset,
    out: String,
    limit: usize,
}

impl Text {
    /// Decodes a chunk. Returns `false` if the text exceeds the limit.
    fn push(&mut self, bytes: &[u8], last: bool) -> bool {
        match &mut self.charset {
            Charset::Known(decoder) => {
                let mut rest = bytes;
                loop {
                    // Reserve extra space, so that the last chunk needs no reallocation.
                    self.out.reserve(rest.len().saturating_add(if last {
                        SPARE_AT_END_BYTES
                    } else {
                        SPARE_BYTES
                    }));
                    let (result, read, _) = decoder.decode_to_string(rest, &mut self.out, last);
                    rest = rest.get(read..).unwrap_or_default();
                    if self.out.len() > self.limit {
                        cut(&mut self.out, self.limit);
                        return false;
                    }
                    if result == CoderResult::InputEmpty {
                        return true;
                    }
                }
            }
            Charset::Gathered(gathered, named) => {
                gathered.extend_from_slice(bytes);
                let over = gathered.len() > self.limit;
                if over || last {
                    // Drop a character that the limit splits, or UTF-8 detection would fail.
                    if over {
                        gathered.truncate(self.limit);
                        if let Err(error) = std::str::from_utf8(gathered)
                            && error.error_len().is_none()
                        {
                            gathered.truncate(error.valid_up_to());
                        }
                    }
                    let text =
                        named.map_or_else(|| decode_unlabelled(gathered), |named| utf_16(gathered, named));
                    self.out.push_str(&text);
                    cut(&mut self.out, self.limit);
                }
                !over
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Structure;
    use proptest::prelude::*;

    fn text_of(header: &str, body: &[u8], limit: usize) -> Decoded {
        let structure = Structure::of([format!("{header}\r\n\r\n").as_bytes()]);
        let part = structure.root().map(|p| p.part().clone()).unwrap();
        let whole = decode_text(&part, [body], limit);
        assert_eq!(decode_text(&part, body.chunks(1), limit), whole, "in pieces of one byte");
        whole
    }

    #[test]
    fn transfer_encodings() {
        let decode = |encoding: &str, body: &[u8]| decode_body(Some(encoding.as_bytes()), [body], 1000);
        assert_eq!(decode("base64", b"aGVs\r\nbG8=\r\n"), b"hello");
        assert_eq!(decode("BASE64", b"aGV!sbG8"), b"hello");
        assert_eq!(decode("base64", b"YQ==YQ=="), b"aa");
        assert_eq!(decode("quoted-printable", b"a=3Db=\r\nc  \r\nd=zz=4=\n=e"), b"a=bc\r\nd=zz=4=e");
        assert_eq!(decode("quoted-printable", b"=E4=e4 =  \r\n."), b"\xe4\xe4 .");
        assert_eq!(decode("x-uuencode", b"a=3D"), b"a=3D");
        assert_eq!(decode_body(None, [b"abc"], 2), b"ab");
    }

    #[test]
    fn charsets() {
        let latin =
            "Content-Type: text/plain; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable";
        assert_eq!(text_of(latin, b"J=FCrgen", 100).text, "Jürgen");
        let utf8 = "Content-Type: text/plain; charset=\"UTF-8\"\r\nContent-Transfer-Encoding: base64";
        assert_eq!(text_of(utf8, b"4oKs4oKs", 100).text, "€€");
        assert_eq!(text_of(utf8, b"4oKs4oKs", 4), Decoded { text: "€".into(), cut: true });
        assert_eq!(text_of("X: y", "Jürgen".as_bytes(), 100).text, "Jürgen");
        assert_eq!(text_of("X: y", b"J\xfcrgen", 100).text, "Jürgen");
        assert_eq!(text_of("X: y", "Jü".as_bytes(), 2), Decoded { text: "J".into(), cut: true });
        let kanji = "Content-Type: text/plain; charset=iso-2022-jp";
        assert_eq!(text_of(kanji, b"\x1b$BF|K\\\x1b(B", 100).text, "日本");
        let gone = "Content-Type: text/plain; charset=iso-2022-kr";
        assert_eq!(text_of(gone, b"abc", 100).text, "abc");
    }

    #[test]
    fn utf_16_in_both_orders() {
        for label in ["utf-16", "utf-16le"] {
            let header = format!("Content-Type: text/html; charset={label}");
            assert_eq!(text_of(&header, b"\xfe\xff\0a\0b", 100).text, "ab", "{label}");
            assert_eq!(text_of(&header, b"a\0b\0", 100).text, "ab", "{label}");
            let structure = Structure::of([format!("{header}\r\n\r\n").as_bytes()]);
            let part = structure.root().map(|p| p.part().clone()).unwrap();
            assert_eq!(decode_page(&part, b"<p>ab", 100).text, "<p>ab", "a browser does not see the type");
        }
        let kanji = Structure::of([b"Content-Type: text/html; charset=iso-2022-jp\r\n\r\n"]);
        let part = kanji.root().map(|p| p.part().clone()).unwrap();
        assert_eq!(decode_page(&part, b"\x1b$BF|K\\\x1b(B", 100).text, "日本");
    }

    #[test]
    fn bom_applies_only_to_attachments() {
        for header in ["Content-Type: text/html", "Content-Type: text/html; charset=iso-8859-1"] {
            let structure = Structure::of([format!("{header}\r\n\r\n").as_bytes()]);
            let part = structure.root().map(|p| p.part().clone()).unwrap();
            assert_eq!(decode_page(&part, b"\xff\xfea\0b\0", 100).text, "ab", "{header}");
            assert_eq!(decode_page(&part, b"\xe4", 100).text, "ä", "{header}");
            let wide = format!("{header}\r\nContent-Transfer-Encoding: base64\r\n\r\n");
            let wide = Structure::of([wide.as_bytes()]).root().map(|p| p.part().clone()).unwrap();
            let late = [&b"\r\n".repeat(500)[..], b"//5hAGIA"].concat();
            assert_eq!(decode_page(&wide, &late, 100).text, "ab", "{header}");
            assert_eq!(text_of(header, b"\xff\xfeab", 100).text, "ÿþab", "{header}");
        }
    }

    proptest! {
        #[test]
        fn pieces_make_no_difference(body in proptest::collection::vec(any::<u8>(), 0..200), size in 1usize..9) {
            for encoding in ["base64", "quoted-printable", "8bit"] {
                let whole = decode_body(Some(encoding.as_bytes()), [&body], usize::MAX);
                let pieces = decode_body(Some(encoding.as_bytes()), body.chunks(size), usize::MAX);
                prop_assert_eq!(whole, pieces);
            }
        }
    }
}
