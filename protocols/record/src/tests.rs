use super::*;
use bytes::Bytes;
use std::sync::Arc;

#[rustfmt::skip]
#[derive(Debug, PartialEq, Encode, Decode)]
struct Old {
    #[n(0)] id: u32,
}

#[rustfmt::skip]
#[derive(Debug, Default, PartialEq, Encode, Decode)]
struct New {
    #[n(0)] id: u32,
    #[cbor(n(1), with = "nested_option")] quota: Option<Option<u64>>,
    #[cbor(n(2), default, with = "in_arc")] name: Arc<str>,
    #[cbor(n(3), default, with = "in_arc")] count: Arc<u8>,
}

#[rustfmt::skip]
#[derive(Debug, PartialEq, Encode, Decode)]
#[cbor(flat)]
enum Data<'a> {
    #[n(0)] Borrowed(#[cbor(b(0), with = "as_bytes")] &'a [u8]),
    #[n(1)] Fixed(#[cbor(n(0), with = "as_bytes")] Option<[u8; 2]>),
    #[n(2)] Pieces(#[cbor(n(0), with = "as_bytes")] Vec<Bytes>),
}

#[derive(Debug, PartialEq)]
struct Word(String);

impl TryFrom<String> for Word {
    type Error = &'static str;
    fn try_from(text: String) -> Result<Word, &'static str> {
        if text.contains(' ') { Err("not a word") } else { Ok(Word(text)) }
    }
}

as_text!(Word, |word| &word.0);

#[test]
fn a_record_can_gain_fields() {
    assert_eq!(decode(&encode(&Old { id: 7 })), Ok(New { id: 7, ..New::default() }));
    let new = New { id: 7, quota: Some(Some(1)), name: "ann".into(), count: 1.into() };
    assert_eq!(decode(&encode(&new)), Ok(Old { id: 7 }));
}

#[test]
fn nested_options_stay_distinct() {
    for quota in [None, Some(None), Some(Some(0))] {
        let record = New { quota, ..New::default() };
        assert_eq!(decode(&encode(&record)), Ok(record));
    }
}

#[test]
fn byte_data_is_a_byte_string() {
    for (data, bytes) in [
        (Data::Borrowed(b"ab"), &b"\x82\x00\x42ab"[..]),
        (Data::Fixed(Some(*b"ab")), b"\x82\x01\x42ab"),
        (Data::Pieces(vec!["ab".into()]), b"\x82\x02\x81\x42ab"),
    ] {
        assert_eq!(encode(&data), bytes);
        assert_eq!(decode(bytes), Ok(data));
    }
    let nested = (7_u64, vec![1_u8]..vec![2]);
    let bytes = b"\x82\x07\x82\x41\x01\x41\x02";
    assert_eq!(encode(&AsBytes(nested.clone())), bytes);
    assert_eq!(decode(bytes).map(|AsBytes(value)| value), Ok(nested));
}

#[test]
fn malformed_input_is_rejected() {
    assert_eq!(decode::<Old>(b"\x81\x07xy"), Err(Error::TrailingBytes(2)));
    for bytes in [&b""[..], b"\x81\x09", b"\x82\x01\x41a", b"\x82\x02\x9b\x7f\xff\xff\xff\xff\xff\xff\xff"] {
        assert!(decode::<Data<'_>>(bytes).is_err());
    }
    assert_eq!(decode(&encode(&Word("one".into()))), Ok(Word("one".into())));
    assert!(decode::<Word>(&encode("two words")).is_err());
}
