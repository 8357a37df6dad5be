//! Reads the PROXY protocol header with which a load balancer passes on the client's address.
//!
//! A peer that is trusted to send the header must send it. From any other peer, a header is
//! ordinary protocol input.

use crate::Error;
use crate::thread::Socket;
use bytes::BytesMut;
use estafette_proxy::{Addresses, LINE_MAX_BYTES, Parsed, parse};

/// Reads the header, and puts back any bytes that follow it. Returns `None` if the header carries
/// no addresses, in which case those of the connection apply.
///
/// # Errors
/// [`Error::ProxyHeader`] if the header is missing or malformed, and [`Error::Connection`] if the
/// connection ends first.
pub(crate) async fn read_header(socket: &mut Socket) -> Result<Option<Addresses>, Error> {
    let mut read = BytesMut::new();
    loop {
        match parse(&read)? {
            Parsed::Header { bytes, addresses } => {
                let rest = read.split_off(bytes);
                socket.put_back(rest);
                return Ok(addresses);
            }
            Parsed::Partial { wanted_bytes } => {
                let missing = wanted_bytes.max(LINE_MAX_BYTES).saturating_sub(read.len());
                if socket.recv(&mut read, missing).await? == 0 {
                    return Err(std::io::Error::from(std::io::ErrorKind::UnexpectedEof).into());
                }
            }
        }
    }
}
