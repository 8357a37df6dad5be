//! The data of records, and their texts in the form in which the API shows them.

use crate::Error;
use hickory_proto::rr::rdata::{CNAME, MX, SRV, TXT};
use hickory_proto::rr::{Name, RData, RecordType};
use std::fmt;

/// The longest string of a TXT record (RFC 1035 §3.3).
const STRING_MAX_BYTES: usize = 255;

/// The types that are published, and those that can stand in the way of a CNAME.
#[allow(missing_docs)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Type {
    A,
    Aaaa,
    Cname,
    Mx,
    Ns,
    Srv,
    Txt,
}

impl Type {
    /// Finds a type by its name in upper case.
    pub fn named(name: &str) -> Option<Type> {
        let all = [Type::A, Type::Aaaa, Type::Cname, Type::Mx, Type::Ns, Type::Srv, Type::Txt];
        all.into_iter().find(|kind| kind.to_string() == name)
    }

    pub(crate) fn code(self) -> RecordType {
        match self {
            Type::A => RecordType::A,
            Type::Aaaa => RecordType::AAAA,
            Type::Cname => RecordType::CNAME,
            Type::Mx => RecordType::MX,
            Type::Ns => RecordType::NS,
            Type::Srv => RecordType::SRV,
            Type::Txt => RecordType::TXT,
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.code().fmt(f)
    }
}

/// The data of one record. It keeps the strings of a TXT record as they were read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Data(pub(crate) RData);

impl Data {
    /// Parses the text of a CNAME, MX, SRV or TXT record, such as `10 mx.example.org.`. A TXT record is
    /// neither quoted nor split.
    ///
    /// # Errors
    /// [`Error::Invalid`] for another type, or a malformed text.
    pub fn parse(kind: Type, text: &str) -> Result<Data, Error> {
        let invalid = || Error::Invalid(format!("{kind} {text}"));
        let number = |word: &str| word.parse::<u16>().map_err(|_| invalid());
        let words: Vec<&str> = text.split(' ').collect();
        Ok(Data(match (kind, words.as_slice()) {
            (Type::Txt, _) => {
                let strings = text.as_bytes().chunks(STRING_MAX_BYTES);
                RData::TXT(TXT::try_new(strings).map_err(|_| invalid())?)
            }
            (Type::Cname, [target]) => RData::CNAME(CNAME(parse_name(target)?)),
            (Type::Mx, [preference, host]) => RData::MX(MX::new(number(preference)?, parse_name(host)?)),
            (Type::Srv, [priority, weight, port, host]) => {
                RData::SRV(SRV::new(number(priority)?, number(weight)?, number(port)?, parse_name(host)?))
            }
            _ => return Err(invalid()),
        }))
    }

    /// The text that [`Data::parse`] reads. Host names are in lower-case ASCII.
    pub fn text(&self) -> String {
        let host = |name: &Name| name.to_lowercase().to_ascii();
        match &self.0 {
            RData::TXT(txt) => String::from_utf8_lossy(&txt.txt_data.concat()).into_owned(),
            RData::CNAME(target) => host(&target.0),
            RData::NS(server) => host(&server.0),
            RData::MX(mx) => format!("{} {}", mx.preference, host(&mx.exchange)),
            RData::SRV(srv) => format!("{} {} {} {}", srv.priority, srv.weight, srv.port, host(&srv.target)),
            other => other.to_string(),
        }
    }
}

/// Parses an absolute name in ASCII, with or without its final dot.
pub(crate) fn parse_name(name: &str) -> Result<Name, Error> {
    let absolute = format!("{}.", name.trim_end_matches('.'));
    Name::from_ascii(absolute).map_err(|_| Error::Invalid(name.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_survive_a_round_trip() {
        let long = "p".repeat(600);
        for (kind, text) in [
            (Type::Mx, "10 mx.xn--bcher-kva.example."),
            (Type::Srv, "0 1 993 mail.example.org."),
            (Type::Cname, "rsa-a.example.org._dkim.example.net."),
            (Type::Txt, "v=spf1  a \"quoted\" ~all"),
            (Type::Txt, long.as_str()),
        ] {
            assert_eq!(Data::parse(kind, text).unwrap().text(), text);
        }
        let RData::TXT(txt) = Data::parse(Type::Txt, &long).unwrap().0 else { panic!() };
        assert_eq!(txt.txt_data.iter().map(|part| part.len()).collect::<Vec<_>>(), [255, 255, 90]);
        assert!(Data::parse(Type::Mx, "mx.example.org.").is_err());
    }
}
