//! Addresses in scripts and in the envelope (RFC 5228 §2.4.2.3, §2.7.4).

use crate::script::AddressPart;

/// Extracts the address from `user@domain` or `Name <user@domain>`, in the syntax of SMTP. Returns
/// `None` unless the text holds exactly one address.
pub(crate) fn mailbox(text: &str) -> Option<String> {
    let [address] = <[String; 1]>::try_from(estafette_mime::addresses(text.as_bytes(), 2)).ok()?;
    let (local, domain) = address.rsplit_once('@').filter(|(local, _)| !local.is_empty())?;
    let is_atom = |atom: &str| !atom.is_empty() && atom.chars().all(is_atext);
    if local.split('.').all(is_atom) {
        return Some(address);
    }
    Some(format!("\"{}\"@{domain}", local.replace('\\', "\\\\").replace('"', "\\\"")))
}

/// RFC 5322 §3.2.3, with the extension of RFC 6532 §3.2.
fn is_atext(c: char) -> bool {
    !c.is_ascii() || c.is_ascii_alphanumeric() || "!#$%&'*+-/=?^_`{|}~".contains(c)
}

/// Removes the quoting from the local part of an envelope address, so that it compares like an
/// address in a header.
pub(crate) fn unquoted(address: &str) -> String {
    let Some((local, domain)) = address.strip_prefix('"').and_then(|rest| rest.rsplit_once("\"@")) else {
        return address.to_owned();
    };
    let mut rest = local.chars();
    let next = || rest.next().and_then(|c| if c == '\\' { rest.next() } else { Some(c) });
    format!("{}@{domain}", std::iter::from_fn(next).collect::<String>())
}

/// Extracts a part of an address. Returns `None` for `:detail` if the address has no `separator`
/// (RFC 5233 §4).
pub(crate) fn part_of(address: &str, part: AddressPart, separator: Option<char>) -> Option<String> {
    let (local, domain) = address.rsplit_once('@').unwrap_or((address, ""));
    let split = separator.and_then(|separator| local.split_once(separator));
    match part {
        AddressPart::All => Some(address.to_owned()),
        AddressPart::LocalPart => Some(local.to_owned()),
        AddressPart::Domain => Some(domain.to_owned()),
        AddressPart::User => Some(split.map_or(local, |(user, _)| user).to_owned()),
        AddressPart::Detail => split.map(|(_, detail)| detail.to_owned()),
    }
}
