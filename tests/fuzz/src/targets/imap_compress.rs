//! Runs a compressed IMAP session. Compressed commands get the same responses as plain ones, and
//! any other input gets well-formed responses in a valid stream.

use crate::session::{Config, Mailboxes, Session};
use crate::{Driver, End, Latency, Rng, head, play, wire};
use estafette_imap::session::Withdrawn;
use flate2::write::{DeflateDecoder, DeflateEncoder};
use std::io::Write;
use std::sync::Arc;

const PRELUDE: &[u8] = b"l LOGIN user secret\r\ns SELECT INBOX\r\n";
const COMPRESS: &[u8] = b"z COMPRESS DEFLATE\r\n";
const ACTIVE: &[u8] = b"z OK DEFLATE active\r\n";
/// Input can inflate a thousandfold, so more than this would only be slow.
const RAW_MAX_BYTES: usize = 256;

fn output(config: &Config, input: &[u8], cut: Option<Rng>) -> Vec<u8> {
    let mailboxes = Mailboxes::new(&[b"Subject: x\r\n\r\nbody\r\n"]);
    let driver = Driver::new(Session::new(Arc::new(config.clone())), mailboxes, false);
    let latency = cut.clone().map_or(Latency::AtOnce, Latency::Late);
    play(driver, &[PRELUDE, input].concat(), cut, latency, End::Nothing).output
}

fn find(text: &[u8], part: &[u8]) -> Option<usize> {
    text.windows(part.len()).position(|window| window.eq_ignore_ascii_case(part))
}

pub(super) fn run(data: &[u8]) {
    let (settings, rng, input) = head(data);
    let unsent_bytes_max = if settings & 2 == 0 { 256 * 1024 } else { 40 };
    let config = Config {
        login_without_tls: true,
        withdrawn: Withdrawn::of(["UNAUTHENTICATE"]),
        unsent_bytes_max,
        ..Config::default()
    };
    let is_raw = settings & 1 != 0;
    let packed = if is_raw {
        input[..input.len().min(RAW_MAX_BYTES)].to_vec()
    } else {
        let mut deflater = DeflateEncoder::new(Vec::new(), flate2::Compression::default());
        deflater.write_all(input).and_then(|()| deflater.flush()).unwrap();
        std::mem::take(deflater.get_mut())
    };
    let sent = output(&config, &[COMPRESS, &packed].concat(), Some(rng));
    let start = find(&sent, ACTIVE).unwrap();
    let mut inflater = DeflateDecoder::new(sent[..start].to_vec());
    inflater.write_all(&sent[start + ACTIVE.len()..]).and_then(|()| inflater.flush()).unwrap();
    let responses = wire::imap_responses(inflater.get_ref());
    // The driver removes its marker for a handshake from the input.
    let is_comparable = |text: &[u8]| find(text, b"COMPRESS").is_none() && find(text, b"<TLS>").is_none();
    if !is_raw && is_comparable(input) && is_comparable(&packed) {
        assert_eq!(responses, wire::imap_responses(&output(&config, input, None)));
    }
}
