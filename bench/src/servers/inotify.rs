//! Handles the kernel's inotify limit. Dovecot watches the mailbox of each IDLE session and cannot
//! hibernate a session without a watch, so its operators raise the limit. Estafette does not use
//! inotify.

use std::path::Path;

const LIMIT: &str = "/proc/sys/fs/inotify/max_user_instances";
/// More than the idle sessions of any comparison.
const WANTED: u64 = 65_536;

/// A guard that keeps the limit raised until it is dropped.
pub(crate) struct InotifyLimit {
    before: Option<String>,
}

impl InotifyLimit {
    /// Raises it, when it is lower and may be raised.
    pub(crate) fn raise() -> InotifyLimit {
        let path = Path::new(LIMIT);
        let before = std::fs::read_to_string(path).ok();
        let before = before.filter(|text| text.trim().parse::<u64>().is_ok_and(|limit| limit < WANTED));
        let raised = before.is_some() && std::fs::write(path, WANTED.to_string()).is_ok();
        InotifyLimit { before: before.filter(|_| raised) }
    }
}

impl Drop for InotifyLimit {
    fn drop(&mut self) {
        if let Some(before) = &self.before {
            let _ = std::fs::write(LIMIT, before);
        }
    }
}
