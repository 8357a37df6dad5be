use super::*;
use bytes::{Bytes, BytesMut};
use estafette_types::ReversePath;

/// The options of a milter that responds only to the end of the message.
const SILENT: u32 = 0xf_f080;

/// Feeds the responses byte by byte. Returns the verdict, the commands' codes and the edited message.
fn run(version: u32, options: u32, responses: &[&str]) -> Result<(Verdict, String, String), Error> {
    let peer = &Peer::default();
    let envelope = &Envelope::new(ReversePath::Null, Vec::new());
    let address = [192, 0, 2, 1].into();
    let transaction = Transaction { hostname: "mx", queue_id: "1", address, name: None, peer, envelope };
    let mut client = Client::new(&transaction, Header::parse(&"A: 1\r\na:2".into()).unwrap(), 10);
    let mut input = BytesMut::new();
    let mut sent = BytesMut::new();
    let mut new = Vec::new();
    packet::put(&mut input, b'O', &[version, 0, options].map(u32::to_be_bytes).concat());
    for response in responses.iter().map(|response| response.as_bytes()) {
        packet::put(&mut input, response[0], &response[1..]);
    }
    let mut body = Bytes::from(vec![b'x'; 70_000]);
    let verdict = loop {
        match client.step()? {
            Step::Send(bytes) => sent.extend(bytes),
            Step::Receive => client.received(&input.split_to(1)),
            Step::ReadBody => client.body(&std::mem::take(&mut body)),
            Step::NewBody(piece) => new.extend(piece),
            Step::Done(verdict) => break verdict,
        }
    };
    let packets = std::iter::from_fn(|| packet::take(&mut sent, packet::DATA_MAX_BYTES).unwrap());
    let codes = packets.map(|(code, _)| char::from(code)).filter(|code| *code != 'D').collect();
    let message = [client.into_header().to_bytes().to_vec(), new].concat();
    Ok((verdict, codes, String::from_utf8(message).unwrap()))
}

#[test]
fn the_milter_chooses_the_commands() {
    assert_eq!(run(6, SILENT, &["p", "c"]).unwrap().1, "OCHMTLLNBBE");
    assert_eq!(run(2, 0x33, &["c"; 3]).unwrap().1, "OMNE");
    assert_eq!(run(6, 0x26f, &["s", "c"]).unwrap().1, "OBE");
    assert_eq!(run(6, 0, &["c", "a"]).unwrap().1, "OCH");
}

#[test]
fn edits_apply_in_order_and_cannot_end_the_header() {
    let edits = ["m\0\0\0\x01A\0\0", "m\0\0\0\x01A\0x\n\nB: y\0", "i\0\0\0\0C\0z\0", "b1\r", "b\n2\n", "c"];
    assert_eq!(run(6, SILENT, &edits).unwrap().2, "C: z\r\nA: x\r\n\tB: y\r\n1\r\n2\r\n");
    assert_eq!(run(6, SILENT | 0x10_0000, &["hB\0y\0", "c"]).unwrap().2, "A: 1\r\na:2\r\nB:y\r\n");
}

#[test]
fn an_acceptance_does_not_lift_a_quarantine() {
    let (verdict, ..) = run(6, SILENT, &["qbad\0", "hX-Spam\0Yes\0", "a"]).unwrap();
    assert_eq!(verdict, Verdict::Quarantine("bad".to_owned()));
}

#[test]
fn invalid_responses_are_errors() {
    assert_eq!(run(7, 0, &[]), Err(Error::Version(7)));
    assert_eq!(run(6, 0, &["hA\0early\0"]), Err(Error::Response(b'h')));
    assert_eq!(run(6, SILENT, &["hA B\0x\0"]), Err(Error::Response(b'h')));
    assert_eq!(run(6, SILENT, &["y250 fine\0"]), Err(Error::Response(b'y')));
    assert_eq!(run(6, SILENT, &["b123456", "b123456"]), Err(Error::TooLarge));
}
