//! Parses a JMAP request, and reads each call as every method would, with each earlier call standing
//! for its own response. A message that is composed from it has only CRLF line endings and lines of at
//! most 998 bytes in its header, and can be read back. The input is also read as a `Range` header.

use estafette_jmap::email::{Condition, Draft, Piece, Placement, SORT_PROPERTIES, Shape, Update};
use estafette_jmap::push::NewSubscription;
use estafette_jmap::submission::Envelope;
use estafette_jmap::{
    BlobId, Budget, Changes, Comparator, CreatedIds, Fields, Filter, Get, Id, Object, QueryChanges, Request,
    Set, Window, byte_range, patched, resolve_references,
};

fn create(properties: &Object, ids: &CreatedIds) {
    if let Ok(NewSubscription { keys: Some(keys), .. }) = NewSubscription::parse(properties.clone(), true) {
        assert_eq!(keys.encrypt(b"{}").map(|body| body.len()), Some(105));
    }
    let mut fields = Fields::properties(properties.clone());
    if let Ok(Some(envelope)) = fields.take::<Envelope>("envelope") {
        let _ = envelope.to_smtp();
        assert!(envelope.release_ms(1000).ok().is_none_or(|time_ms| time_ms >= 1000));
    }
    let _ = Placement::parse(&mut fields, ids);
    let Ok(pieces) = (Draft { now_ms: 0, random: 1, hostname: "example.org" }).compose(fields) else {
        return;
    };
    let mut message = Vec::new();
    for piece in pieces {
        match piece {
            Piece::Text(text) => message.extend(text),
            Piece::Blob { id, .. } => {
                assert!(BlobId::parse(&id).is_none_or(|parsed| parsed.to_string() == id))
            }
        }
    }
    let count = |wanted: &[u8]| message.windows(wanted.len()).filter(|window| *window == wanted).count();
    assert!(count(b"\r") == count(b"\r\n") && count(b"\n") == count(b"\r\n"));
    let lines = estafette_mime::fields(&message).flat_map(|field| field.raw().split(|byte| *byte == b'\n'));
    assert!(lines.map(<[u8]>::len).all(|length| length <= 999));
    super::jmap_email::run(&message);
}

fn read(arguments: &Object, ids: &CreatedIds) {
    let fields = || Fields::arguments(arguments.clone());
    let _ = (Changes::parse(fields()), QueryChanges::parse(&mut fields(), Id::Email));
    let _ = Filter::parse(&mut fields(), &|name, fields| Condition::parse(name, fields, ids));
    let _ = Comparator::parse(&mut fields(), &SORT_PROPERTIES);
    let _ = Window::parse(&mut fields(), Id::Email).and_then(|window| window.among(&[1, 2, 3], "0"));
    let _ = Get::parse(&mut fields(), ids).and_then(|get| Shape::parse(&mut fields(), get.properties, true));
    let Ok(set) = Set::parse(&mut fields()) else { return };
    set.create.values().for_each(|properties| create(properties, ids));
    for patch in set.update.into_values() {
        let _ = (patched(&patch, patch.clone()), Update::parse(patch, ids));
    }
}

pub(super) fn run(data: &[u8]) {
    let range = byte_range(&format!("bytes={}", String::from_utf8_lossy(data)), 100);
    assert!(range.is_none_or(|range| range.start <= range.end && range.end <= 100));
    let Ok(request) = Request::parse(data) else { return };
    let ids = request.created_ids.unwrap_or_default();
    let budget = Budget::new(1 << 20);
    let mut responses = Vec::new();
    for mut call in request.calls {
        if resolve_references(&mut call.arguments, &responses, &budget).is_ok() {
            read(&call.arguments, &ids);
            responses.push(call);
        }
    }
}
