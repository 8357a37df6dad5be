//! Parses the header of version 1, a line such as `PROXY TCP4 192.0.2.3 192.0.2.25 40000 143`.

use crate::{Addresses, Error, Parsed};
use std::net::{IpAddr, SocketAddr};

const SIGNATURE: &[u8] = b"PROXY ";
/// The length of the shortest header of any version, `PROXY UNKNOWN` with its CRLF.
const LINE_MIN_BYTES: usize = 15;
/// The longest header of version 1 in bytes, with its CRLF.
pub const LINE_MAX_BYTES: usize = 107;

/// Whether the input can be the start of a header of version 1.
pub(crate) fn may_begin(input: &[u8]) -> bool {
    input.iter().zip(SIGNATURE).all(|(byte, expected)| byte == expected)
}

pub(crate) fn parse(input: &[u8]) -> Result<Parsed, Error> {
    let Some(end) = input.iter().take(LINE_MAX_BYTES).position(|byte| *byte == b'\n') else {
        let wanted_bytes = LINE_MIN_BYTES.max(input.len() + 1);
        return if wanted_bytes > LINE_MAX_BYTES {
            Err(Error::Line)
        } else {
            Ok(Parsed::Partial { wanted_bytes })
        };
    };
    let line =
        input.get(SIGNATURE.len()..end).and_then(|line| line.strip_suffix(b"\r")).ok_or(Error::Line)?;
    let line = String::from_utf8_lossy(line);
    let words: Vec<&str> = line.split(' ').collect();
    let addresses = match words.as_slice() {
        ["UNKNOWN", ..] => None,
        [family, source, destination, source_port, destination_port] => Some(Addresses {
            source: endpoint(family, source, source_port).ok_or(Error::Line)?,
            destination: endpoint(family, destination, destination_port).ok_or(Error::Line)?,
        }),
        _ => return Err(Error::Line),
    };
    Ok(Parsed::Header { bytes: end + 1, addresses })
}

fn endpoint(family: &str, address: &str, port: &str) -> Option<SocketAddr> {
    let address = match family {
        "TCP4" => IpAddr::V4(address.parse().ok()?),
        "TCP6" => IpAddr::V6(address.parse().ok()?),
        _ => return None,
    };
    let port = port.parse::<u16>().ok().filter(|number| number.to_string() == port)?;
    Some(SocketAddr::new(address, port))
}

#[cfg(test)]
mod tests {
    use crate::{Error, Parsed, parse};

    #[test]
    fn valid_lines_are_read_exactly() {
        for (line, source) in [
            ("PROXY TCP4 192.0.2.3 127.0.0.1 40000 143\r\n", Some("192.0.2.3:40000")),
            ("PROXY TCP6 2001:db8::3 ::1 0 143\r\n", Some("[2001:db8::3]:0")),
            ("PROXY UNKNOWN\r\n", None),
            ("PROXY UNKNOWN a b\r\n", None),
        ] {
            for end in 0..line.len() {
                let Ok(Parsed::Partial { wanted_bytes }) = parse(&line.as_bytes()[..end]) else {
                    panic!("{end}")
                };
                assert!(wanted_bytes > end && wanted_bytes <= line.len());
            }
            let parsed = parse(format!("{line}a NOOP\r\n").as_bytes());
            let Ok(Parsed::Header { bytes, addresses }) = parsed else { panic!("{line}") };
            assert_eq!(
                (bytes, addresses.map(|ends| ends.source.to_string()).as_deref()),
                (line.len(), source)
            );
        }
    }

    #[test]
    fn invalid_lines_are_refused() {
        let long = "x".repeat(101);
        for rest in
            ["UNKNOWN\n", "TCP4 ::1 ::1 1 1\r\n", "TCP6 ::1 ::1 +1 1\r\n", "TCP6 ::1 ::1 1\r\n", &long]
        {
            assert_eq!(parse(format!("PROXY {rest}").as_bytes()), Err(Error::Line), "{rest}");
        }
    }
}
