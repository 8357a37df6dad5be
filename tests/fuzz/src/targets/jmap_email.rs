//! Converts a message into an Email object with every kind of property. Only the budget can make
//! that fail, and the preview and the body values keep their limits.

use bytes::Bytes;
use estafette_jmap::email::{Reader, Shape, base_subject, header};
use estafette_jmap::submission::Envelope;
use estafette_jmap::{BlobId, BlobRoot, Budget, Fields, Object};
use estafette_mime::Structure;

const PROPERTIES: &str = "headers bodyStructure textBody htmlBody attachments hasAttachment preview \
    bodyValues subject sentAt references from header:To:asGroupedAddresses:all header:List-Post:asURLs \
    protection outlookItem deliveryReport";
const VALUE_MAX_BYTES: usize = 40;

pub(super) fn run(data: &[u8]) {
    let options = [
        ("fetchAllBodyValues", true.into()),
        ("maxBodyValueBytes", VALUE_MAX_BYTES.into()),
        ("unwrap", true.into()),
    ];
    let options: Object = options.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let properties = PROPERTIES.split(' ').map(str::to_owned).collect();
    let shape = Shape::parse(&mut Fields::arguments(options), Some(properties), true).unwrap();
    let message = Bytes::copy_from_slice(data);
    let structure = Structure::of([data]);
    let id = BlobId::of(BlobRoot::Email(1));
    let budget = Budget::new(4 << 20);
    let _ = (
        header::received_ms(data),
        header::is_message(data),
        Envelope::of_header(data, String::new()).to_smtp(),
    );
    match Reader::new((&structure, &message, &id), &shape, &budget).properties() {
        Ok(email) => {
            assert!(email["preview"].as_str().unwrap().encode_utf16().count() <= 256);
            let mut values = email["bodyValues"].as_object().unwrap().values();
            assert!(values.all(|value| value["value"].as_str().unwrap().len() <= VALUE_MAX_BYTES));
            let subject = email["subject"].as_str().unwrap_or_default();
            assert!(subject.len() > 1024 || subject.contains(base_subject(subject)));
        }
        Err(error) => assert_eq!(error.kind, "requestTooLarge"),
    }
}
