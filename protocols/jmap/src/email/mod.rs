//! Email objects (RFC 8621 §4): their conversion from and to MIME, their keywords, and the
//! conditions of queries.

mod compose;
mod condition;
mod encode;
pub mod header;
mod keywords;
mod parts;
mod read;
pub mod unsubscribe;
mod unwrapped;
mod urls;

pub use compose::{Draft, Piece};
pub use condition::{Condition, SORT_PROPERTIES, TextField, base_subject};
pub use encode::PieceEncoder;
pub use keywords::{Placement, SetPatch, Update, keyword};
pub use read::{
    METADATA, Reader, Shape, Source, chunks, has_attachment, header_block, shows_attachment, view_of,
};
