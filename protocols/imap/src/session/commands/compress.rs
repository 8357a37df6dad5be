//! COMPRESS DEFLATE (RFC 4978). Both directions are compressed after the tagged response.

use super::super::core::{Core, Next, Outcome};
use crate::codec::boundary::COMPRESSION_ACTIVE;
use crate::codec::command::Tag;
use crate::codec::response::{Code, Condition};

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    if core.compression.is_some() {
        return Outcome::no(Some(Code::CompressionActive), "Compression is already active").of(tag);
    }
    core.encoder.tagged(&tag, Condition::Ok, None, COMPRESSION_ACTIVE);
    Next::Compress
}
