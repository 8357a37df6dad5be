//! Runs the milter client on an arbitrary header, and on the arbitrary responses that follow it.

use crate::bounded;
use bytes::Bytes;
use estafette_milter::{Client, Header, Step, Transaction, Verdict};
use estafette_smtp::server::Peer;
use estafette_types::{Envelope, ReversePath};

const BODY_MAX_BYTES: usize = 1000;

pub(super) fn run(data: &[u8]) {
    let Some(([piece, length], rest)) = data.split_first_chunk() else { return };
    let Some((header, responses)) = rest.split_at_checked(usize::from(*length)) else { return };
    bounded(1024 * 1024 + 100 * data.len(), || {
        let Some(header) = Header::parse(&Bytes::copy_from_slice(header)) else { return };
        let was_valid = is_one_header(&header);
        let peer = &Peer::default();
        let envelope = &Envelope::new(ReversePath::Null, Vec::new());
        let address = [192, 0, 2, 1].into();
        let transaction = Transaction { hostname: "mx", queue_id: "1", address, name: None, peer, envelope };
        let mut client = Client::new(&transaction, header, BODY_MAX_BYTES);
        let mut pieces = responses.chunks(usize::from(*piece) + 1);
        let mut body = Bytes::from_static(b"text\r\n");
        let mut new_bytes = 0;
        while let Ok(step) = client.step() {
            match step {
                Step::Send(bytes) => assert!(!bytes.is_empty()),
                Step::Receive => match pieces.next() {
                    Some(piece) => client.received(piece),
                    None => break,
                },
                Step::ReadBody => client.body(&std::mem::take(&mut body)),
                Step::NewBody(piece) => new_bytes += piece.len(),
                Step::Done(verdict) => {
                    assert!(!matches!(verdict, Verdict::Refuse(reply) if reply.code < 400));
                    break;
                }
            }
        }
        assert!(new_bytes <= BODY_MAX_BYTES);
        assert!(!was_valid || is_one_header(&client.into_header()));
    });
}

fn is_one_header(header: &Header) -> bool {
    header.to_bytes().split_inclusive(|byte| *byte == b'\n').all(|line| !line.trim_ascii().is_empty())
}
