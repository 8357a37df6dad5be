//! The location of the control socket, a Unix socket in the data directory that serves the API
//! without authentication. File permissions restrict it to the owner of the directory.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

/// The file name of the socket.
pub const SOCKET_NAME: &str = "control.sock";
/// The file name under which the server binds the socket, before it restricts the permissions.
pub const STAGING_NAME: &str = "control.sock.new";
/// Longer paths are shortened, because a socket address holds at most 107 bytes.
const DIRECT_PATH_MAX_BYTES: usize = 100;

/// Returns the path of the control socket of a data directory.
pub fn socket_path(data: &Path) -> PathBuf {
    data.join(SOCKET_NAME)
}

/// A name for the data directory that is short enough for socket addresses.
///
/// A long path is replaced with `/proc/self/fd/N`, which is valid only while this value exists.
#[derive(Debug)]
pub struct SocketDirectory {
    path: PathBuf,
    _descriptor: Option<File>,
}

impl SocketDirectory {
    /// Finds a short name for `data`.
    ///
    /// # Errors
    /// Fails if the path is long and the directory cannot be opened.
    pub fn open(data: &Path) -> io::Result<SocketDirectory> {
        if data.as_os_str().len() + STAGING_NAME.len() < DIRECT_PATH_MAX_BYTES {
            return Ok(SocketDirectory { path: data.to_owned(), _descriptor: None });
        }
        let directory = File::open(data)?;
        let path = PathBuf::from(format!("/proc/self/fd/{}", directory.as_raw_fd()));
        Ok(SocketDirectory { path, _descriptor: Some(directory) })
    }

    /// Returns the short path of [`SOCKET_NAME`] or [`STAGING_NAME`].
    pub fn join(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }
}
