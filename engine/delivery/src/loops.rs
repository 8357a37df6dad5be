//! Detects forwarding loops by the `Delivered-To` header (RFC 9228).
//!
//! A copy that is forwarded to another server names the local recipient in `Delivered-To`. If it
//! returns to that recipient, it is stored and not forwarded again. It is not bounced, because
//! anybody can forge the header and would then cause backscatter.

use crate::compose::Text;
use estafette_directory::{Directory, Resolution, View};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Address, ForwardPath};
use std::sync::OnceLock;

/// The number of bytes that are searched. Each hop prepends its headers, so ours is near the top.
const SEARCHED_BYTES: u64 = 64 * 1024;
/// The number of `Delivered-To` headers that are read. The hop limit ends any longer loop.
const HEADERS_MAX: usize = 30;

/// The recipients for which a message has already been forwarded. The header is read on first use,
/// so that mail without forwarding does not pay for it.
pub(crate) struct Forwarded {
    message: NewBlob,
    /// Each address, with the local account that it belongs to.
    recipients: OnceLock<Vec<(Address, Option<AccountId>)>>,
}

impl Forwarded {
    pub(crate) fn of(message: &NewBlob) -> Forwarded {
        Forwarded { message: message.clone(), recipients: OnceLock::new() }
    }

    /// Returns whether the message was forwarded for `path` before, or for another address of the
    /// same account.
    pub(crate) fn is_loop(&self, directory: &View, path: &ForwardPath) -> bool {
        let recipients = self.recipients.get_or_init(|| self.read(directory));
        let (ForwardPath::Address(address), false) = (path, recipients.is_empty()) else { return false };
        let account = addressee(&directory.read(), address);
        let is_loop = recipients.iter().any(|(earlier, of)| {
            (earlier.domain == address.domain && earlier.local.folded() == address.local.folded())
                || (account.is_some() && *of == account)
        });
        if is_loop {
            tracing::warn!(recipient = %address, "mail forwarding loop; the message is not forwarded again");
        }
        is_loop
    }

    fn read(&self, directory: &View) -> Vec<(Address, Option<AccountId>)> {
        // An unreadable message cannot be forwarded either, and delivery reports the error.
        let text = Text::split(self.message.read(0..SEARCHED_BYTES).unwrap_or_default());
        let Some(header) = text.pieces().next() else { return Vec::new() };
        let parse = |value: &[u8]| {
            let address = Address::parse(str::from_utf8(value).ok()?.trim().trim_matches(['<', '>'])).ok()?;
            let account = addressee(&directory.read(), &address);
            Some((address, account))
        };
        estafette_mime::field_values(header, "Delivered-To").take(HEADERS_MAX).filter_map(parse).collect()
    }
}

fn addressee(directory: &Directory, address: &Address) -> Option<AccountId> {
    match directory.resolve(address) {
        Resolution::Deliver(targets) => targets.addressee(),
        _ => None,
    }
}
