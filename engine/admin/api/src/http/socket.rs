//! Binds the control socket, which only the owner of the data directory may open.

use estafette_api_types::socket::{SOCKET_NAME, STAGING_NAME, SocketDirectory};
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tokio::net::UnixListener;

/// Binds the socket and replaces any stale one. The caller holds the lock of the store, so no other
/// node uses the directory. The socket gets its final name only after its mode is restricted.
pub(crate) fn listen(data: &Path) -> io::Result<UnixListener> {
    let directory = SocketDirectory::open(data)?;
    let staging = directory.join(STAGING_NAME);
    match std::fs::remove_file(&staging) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(&staging)?;
    std::fs::set_permissions(&staging, Permissions::from_mode(0o600))?;
    std::fs::rename(&staging, directory.join(SOCKET_NAME))?;
    Ok(listener)
}
