//! Writes records in the syntax of a zone file (RFC 1035 §5.1).
//!
//! Names are absolute, and every record has a TTL, so the text can be appended to any zone file.

use estafette_api_types::{DnsHost, DnsRecord};

const TTL_SECONDS: u32 = 3600;
/// The size limit of one character string (RFC 1035 §3.3).
const STRING_MAX_BYTES: usize = 255;

pub(crate) fn render(domain: &str, records: &[DnsRecord], hosts: &[DnsHost]) -> String {
    let mut lines = vec![format!("; Mail records of {domain}")];
    lines.extend(hosts.iter().map(|host| format!("; {}: {}", host.name, host.description)));
    for DnsRecord { purpose, description, name, kind, values, later, .. } in records {
        lines.extend([String::new(), format!("; {}: {description}", purpose.title())]);
        // A name server refuses a zone with the records of another.
        let is_inside = name == domain || name.ends_with(&format!(".{domain}"));
        let mark = if is_inside && !later { "" } else { "; " };
        for value in values {
            let data = if kind == "TXT" { quote(value) } else { value.clone() };
            lines.push(format!("{mark}{name}. {TTL_SECONDS} IN {kind} {data}"));
        }
    }
    lines.join("\n") + "\n"
}

fn quote(text: &str) -> String {
    let escape = |byte: &u8| match byte {
        b' '..=b'~' if !b"\"\\".contains(byte) => char::from(*byte).to_string(),
        _ => format!("\\{byte:03}"),
    };
    let string = |bytes: &[u8]| format!("\"{}\"", bytes.iter().map(escape).collect::<String>());
    text.as_bytes().chunks(STRING_MAX_BYTES).map(string).collect::<Vec<_>>().join(" ")
}
