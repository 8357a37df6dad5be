use proptest::prelude::*;

use super::*;
use crate::tests::{base64_lines, noise};

const HEADER: &[u8] =
    b"Subject: a file\r\nMIME-Version: 1.0\r\nContent-Transfer-Encoding: quoted-printable\r\n\
    Content-Type: multipart/alternative;\r\n\r\n";
const FIXTURE: &str = include_str!("../tests/fixtures/packed_1.hex");

/// A message with every kind of segment.
fn message() -> Vec<u8> {
    let text = b"<p>Some text.</p>\r\n".repeat(300);
    let boundary = b"--next\r\n\r\n";
    [HEADER, &text, &base64_lines(&text, 76), boundary, &base64_lines(&noise(1, 800), 72)].concat()
}

#[test]
fn the_dictionary_and_the_format_never_change() {
    let [hash, value, short] = FIXTURE.lines().collect::<Vec<_>>().try_into().unwrap();
    assert_eq!(unpack(&hex::decode(short).unwrap(), 1000).unwrap(), message()[..1000]);
    assert_eq!(blake3::hash(&compression::dictionary()).to_string(), hash);
    assert_eq!(unpack(&hex::decode(value).unwrap(), message().len()).unwrap(), message());
}

#[test]
fn base64_of_any_width_takes_the_space_of_its_content() {
    for width in [40, 64, 75, 76, 78, 255] {
        let chunk = [HEADER, &base64_lines(&noise(0, 100_000), width), b"--end--"].concat();
        let value = pack(&chunk, 0);
        assert!(value.len() < 100_300, "{width}: {}", value.len());
        assert_eq!(unpack(&value, chunk.len()).unwrap(), chunk);
        assert_eq!(unpack(&value, chunk.len() - 1), None);
        assert_eq!(unpack(&value, chunk.len() + 1), None);
    }
}

#[test]
fn text_is_packed_with_and_without_the_dictionary() {
    for lines in [1000, 10_000] {
        let chunk = [HEADER, &b"<p>Some text.</p>\r\n".repeat(lines)].concat();
        let value = pack(&chunk, 0);
        assert!(value.len() < 300, "{lines}: {}", value.len());
        assert_eq!(unpack(&value, chunk.len()).unwrap(), chunk);
    }
}

#[test]
fn a_chunk_that_does_not_shrink_is_not_packed() {
    for chunk in [&b""[..], b"short", &noise(0, 50_000)] {
        assert_eq!(pack(chunk, 0), chunk);
    }
}

#[test]
fn the_header_and_the_text_are_unpacked_alone() {
    let chunk = message();
    let value = pack(&message(), 0);
    assert_eq!(unpack_range(&value, chunk.len(), &(0..HEADER.len())).unwrap().bytes, HEADER);
    let text = unpack_range(&value, chunk.len(), &(500..600)).unwrap();
    assert_eq!((text.start, text.bytes.len()), (HEADER.len(), 5700));
}

#[test]
fn damage_never_yields_other_bytes() {
    damage_everywhere(&message());
    damage_everywhere(&message()[..1000]);
}

fn damage_everywhere(chunk: &[u8]) {
    let value = pack(chunk, 0);
    for position in 0..value.len() {
        assert_eq!(unpack(&value[..position], chunk.len()), None);
        let mut damaged = value.to_vec();
        damaged[position] ^= 1 << (position % 8);
        for range in [0..10, chunk.len() - 1..chunk.len(), 0..chunk.len()] {
            let span = unpack_range(&damaged, chunk.len(), &range);
            assert!(span.is_none_or(|span| span.get(&range).unwrap() == chunk[range]), "{position}");
        }
    }
}

#[test]
fn a_bomb_is_refused() {
    let zeros = vec![0; 8 << 20];
    for (method, claimed) in [(LZ4, CHUNK_BYTES), (ZSTANDARD, CHUNK_BYTES), (ZSTANDARD, zeros.len())] {
        let mut value = Vec::new();
        write_segment(&mut value, method, &zeros[..claimed], 0, &zeros);
        for len in [CHUNK_BYTES, zeros.len(), usize::MAX] {
            assert_eq!(unpack(&value, len), None);
        }
    }
}

proptest! {
    #[test]
    fn any_range_of_any_mix_of_lines_survives(
        runs in proptest::collection::vec(
            ("([A-D+/]{40}|[a-d]{44}|[A-D]{38}==|[A-D]{41}|.{0,9})(\r\n|\r\n|\r\n|\n|\r|)", 1..140_usize),
            0..12,
        ),
        ends: [prop::sample::Index; 2],
    ) {
        let chunk: Vec<u8> = runs.iter().flat_map(|(line, count)| line.repeat(*count).into_bytes()).collect();
        prop_assert!(survives_packing(&chunk));
        let value = pack(&chunk, 0);
        let [one, other] = ends.map(|end| end.index(chunk.len() + 1));
        if value.len() < chunk.len() {
            let range = one.min(other)..one.max(other);
            let span = unpack_range(&value, chunk.len(), &range).unwrap();
            prop_assert_eq!(span.get(&range).unwrap(), &chunk[range]);
        }
    }
}
