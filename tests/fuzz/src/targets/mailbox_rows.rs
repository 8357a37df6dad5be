//! Decodes mailbox rows as read from a damaged store. Each input either fails or survives a round
//! trip. The row codecs are private, so this target compiles their source files.
#![allow(dead_code, unused_imports)]

#[path = "../../../../engine/state/mailbox/src/codec.rs"]
mod codec;
#[path = "../../../../engine/state/mailbox/src/email.rs"]
mod email;
#[path = "../../../../engine/state/mailbox/src/flags.rs"]
mod flags;
#[path = "../../../../engine/state/mailbox/src/objects.rs"]
mod objects;
#[path = "../../../../engine/state/mailbox/src/page.rs"]
mod page;
#[path = "../../../../engine/state/mailbox/src/rows.rs"]
mod rows;

macro_rules! round_trip {
    ($data:expr, $($row:ty),*) => {$(
        if let Some(row) = <$row>::decode($data) {
            assert_eq!(<$row>::decode(&row.encode()), Some(row));
        }
    )*};
}

pub(super) fn run(data: &[u8]) {
    crate::bounded(64 * 1024 + 100 * data.len(), || {
        round_trip!(data, rows::AccountRow, rows::NameRow, rows::MailboxRow, rows::Delivered);
        round_trip!(data, flags::KeywordTable, objects::Object);
        round_trip!(data, email::EmailContent, email::LinkRow);
        round_trip!(data, page::Page<rows::MessageState>, page::Page<email::Copies>);
        round_trip!(data, page::Page<email::ThreadRow>, page::Page<email::Deleted>);
        let one = page::Page::<rows::MessageState>::decode_one(data, 3);
        if let Some(page) = page::Page::decode(data) {
            assert_eq!(one, Some(page.get(3).copied()));
        }
        for base in [0, 2048, u32::MAX] {
            let runs = |bytes: &[u8]| codec::Reader::new(bytes, 1).and_then(|reader| reader.runs(base));
            if let Some(uids) = runs(data) {
                let bytes = codec::Writer::new(1).runs(&uids, base).done();
                assert_eq!(runs(&bytes), Some(uids));
            }
        }
    });
}
