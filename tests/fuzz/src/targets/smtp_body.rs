//! Receives messages by DATA and BDAT. The result does not depend on segmentation, and the server
//! reads back what the client's dot-stuffing wrote.

use crate::{Rng, head, wire};
use bytes::{Bytes, BytesMut};
use estafette_smtp::codec::{BodyLimits, DotEncoder, Framing, Progress, Receiver};

/// The received message or the error, and the input that follows the message.
type Outcome = (Option<Result<Vec<u8>, String>>, Vec<u8>);

fn receive(framing: Framing, limits: BodyLimits, input: &[u8], cut: Option<Rng>) -> Outcome {
    let mut receiver = Receiver::new(framing, limits);
    let mut pieces = cut.map_or(vec![input], |mut rng| rng.cut(input));
    pieces.push(&[]);
    let mut buffer = BytesMut::new();
    let mut remaining = input.len() as u64;
    let mut pieces = pieces.into_iter();
    while let Some(piece) = pieces.next() {
        buffer.extend_from_slice(piece);
        let progress = match framing {
            Framing::Dots => receiver.data(&mut buffer),
            _ => receiver.chunk(&mut buffer, &mut remaining),
        };
        assert!(progress != Progress::More || buffer.len() <= 2, "{} bytes are left", buffer.len());
        match progress {
            Progress::More => {}
            Progress::Flood => return (None, Vec::new()),
            Progress::End => {
                pieces.for_each(|piece| buffer.extend_from_slice(piece));
                let result = receiver.finish().map_err(|error| error.to_string());
                let text = result.map(|message| {
                    let text = message.pieces.concat();
                    assert_eq!(text.len() as u64, message.size);
                    assert!(message.size <= limits.size);
                    text
                });
                return (Some(text), buffer.to_vec());
            }
        }
    }
    (None, Vec::new())
}

/// The text with every line ended by CR LF, as DATA sends it.
fn with_line_ends(text: &[u8]) -> Vec<u8> {
    let mut out: Vec<u8> = Vec::new();
    for byte in text {
        let after_cr = out.last() == Some(&b'\r');
        if after_cr && *byte != b'\n' {
            out.push(b'\n');
        } else if *byte == b'\n' && !after_cr {
            out.push(b'\r');
        }
        out.push(*byte);
    }
    if !out.is_empty() && !out.ends_with(b"\n") {
        out.extend_from_slice(if out.ends_with(b"\r") { b"\n" } else { b"\r\n" });
    }
    out
}

pub(super) fn run(data: &[u8]) {
    let (settings, mut rng, input) = head(data);
    let framing = [Framing::Dots, Framing::Text, Framing::Binary][usize::from(settings % 3)];
    let limits = match settings & 4 {
        0 => BodyLimits {
            size: 1 << 20,
            header: 1 << 16,
            line: 1 << 16,
            swallow: 1 << 20,
            normalize_newlines: settings & 8 != 0,
        },
        _ => {
            BodyLimits { size: 200, header: 60, line: 30, swallow: 50, normalize_newlines: settings & 8 != 0 }
        }
    };
    let whole = receive(framing, limits, input, None);
    for _ in 0..2 {
        rng.below(2);
        assert_eq!(receive(framing, limits, input, Some(rng.clone())), whole);
    }
    if let (Some(Ok(text)), true) = (&whole.0, framing != Framing::Binary) {
        wire::assert_line_ends(text);
    }

    let pieces = rng.cut(input).into_iter().map(Bytes::copy_from_slice).collect();
    let sent: Vec<u8> = DotEncoder::new(pieces).flatten().collect();
    wire::assert_line_ends(&sent);
    let roomy =
        BodyLimits { size: 1 << 30, header: 1 << 30, line: 1 << 30, swallow: 0, normalize_newlines: false };
    let (read, rest) = receive(Framing::Dots, roomy, &sent, None);
    assert!(rest.is_empty(), "the message ended early");
    let text = with_line_ends(input);
    let is_disguised_dot = |line: &[u8]| {
        line.contains(&0) && line.contains(&b'.') && line.iter().all(|byte| b"\0.\r".contains(byte))
    };
    let is_refused = text.split(|byte| *byte == b'\n').any(is_disguised_dot);
    assert_eq!(read.map(Result::ok), Some((!is_refused).then_some(text)));
}
