//! Frames IMAP input. The result does not depend on how the input is segmented, and buffering stays
//! within the limits.

use crate::{Rng, bounded, head};
use bytes::BytesMut;
use estafette_imap::codec::framer::{Framed, Framer, Limits, Line};

const SMALL: Limits = Limits {
    line: 40,
    command: 100,
    literal: 30,
    append: 120,
    part_from: u64::MAX,
    non_sync: 60,
    literals: 3,
    discard: 200,
};

#[derive(Debug, PartialEq)]
enum Found {
    Framed(Framed),
    Line(Vec<u8>),
    Other(String),
}

/// Frames the input until it ends or a fatal error occurs. Whether a single line is expected next
/// depends only on the frames so far, so it is the same for every segmentation.
fn read(limits: Limits, pieces: Vec<&[u8]>, mut choices: Rng) -> Vec<Found> {
    let mut framer = Framer::new(limits);
    let mut buffer = BytesMut::new();
    let mut found = Vec::new();
    let mut single = false;
    let most = framer.input_limit() - limits.line - 1;
    'pieces: for piece in pieces.into_iter().flat_map(|piece| piece.chunks(most)) {
        buffer.extend_from_slice(piece);
        loop {
            if single {
                match framer.line(&mut buffer) {
                    Line::Incomplete => break,
                    Line::Line(line) => found.push(Found::Line(line.to_vec())),
                    Line::Refused(fault) => found.push(Found::Other(fault.to_string())),
                    Line::Fatal(fault) => {
                        found.push(Found::Other(fault.to_string()));
                        break 'pieces;
                    }
                }
                single = false;
                continue;
            }
            let framed = framer.next(&mut buffer);
            match &framed {
                Framed::Incomplete => break,
                Framed::Fatal(_) => {
                    found.push(Found::Framed(framed));
                    break 'pieces;
                }
                Framed::Continue(announced) => {
                    assert!(announced.size <= limits.append.max(limits.literal));
                    found.push(Found::Framed(framed));
                }
                Framed::Part { .. } => panic!("no message is so large"),
                Framed::Frame(_) | Framed::Refused(_) => {
                    single = choices.one_in(8);
                    found.push(Found::Framed(framed));
                }
            }
        }
        assert!(buffer.len() <= limits.line + 1, "{} bytes are held", buffer.len());
    }
    found
}

pub(super) fn run(data: &[u8]) {
    let (settings, mut rng, input) = head(data);
    let limits = match settings & 3 {
        0 => Limits::BEFORE_LOGIN,
        1 => Limits::after_login(1 << 20),
        _ => SMALL,
    };
    let choices = Rng::new(u64::from(settings));
    // The framer reports the last line only when it is terminated.
    let input = &[input, b"\r\nz NOOP\r\n"].concat()[..];
    bounded(1024 * 1024 + 40 * input.len(), || {
        let whole = read(limits, vec![input], choices.clone());
        for _ in 0..2 {
            let pieces = rng.cut(input);
            assert_eq!(read(limits, pieces, choices.clone()), whole);
        }
    });
}
