//! Parses PROXY protocol headers. A verdict on a prefix holds for the whole input, and a parsed
//! header survives a round trip. As `X-Forwarded-For`, the input cannot hide the entry after it.

use estafette_proxy::{HEADER_MAX_BYTES, Parsed, forwarded_client, header, parse};

pub(super) fn run(data: &[u8]) {
    let proxy = ([127, 0, 0, 1], 1).into();
    let client = |field: &[u8]| forwarded_client(proxy, [field].into_iter(), |ip| ip.is_loopback());
    client(data);
    assert_eq!(client(&[data, b", 192.0.2.1"].concat()).to_string(), "192.0.2.1:0");
    let whole = parse(data);
    // The first bytes decide, so long prefixes are only sampled.
    let ends = (0..data.len()).filter(|end| *end < 300 || end % 97 == 0);
    for end in ends {
        match parse(&data[..end]) {
            Ok(Parsed::Partial { wanted_bytes }) => {
                assert!(wanted_bytes > end && wanted_bytes <= HEADER_MAX_BYTES);
                if let Ok(Parsed::Header { bytes, .. }) = whole {
                    assert!(wanted_bytes <= bytes, "it would have read what is the client's");
                }
            }
            early => assert_eq!(early, whole, "after {end} bytes"),
        }
    }
    let Ok(Parsed::Header { bytes, addresses }) = whole else { return };
    assert!(bytes <= data.len());
    let said = header(addresses.as_ref());
    assert_eq!(parse(&said), Ok(Parsed::Header { bytes: said.len(), addresses }));
}
