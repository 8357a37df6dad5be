//! The list of the records that the server has published for one name.
//!
//! It has a digest in place of each value, and names relative to the domain, because every node holds the
//! lists of all domains in memory.

use estafette_directory::PublishedRecords;
use estafette_dns_update::Type;
use estafette_types::Domain;
use std::collections::BTreeMap;

/// The name and the type of a set of records.
pub(crate) type SetName = (String, Type);
/// A name, a type, and the digests of the values.
type Row = (String, String, Vec<u64>);

pub(crate) struct Ledger {
    /// The domain in ASCII.
    domain: String,
    sets: BTreeMap<SetName, Vec<u64>>,
}

fn digest(text: &str) -> u64 {
    blake3::hash(text.as_bytes()).as_bytes().first_chunk().copied().map_or(0, u64::from_be_bytes)
}

impl Ledger {
    /// A list that cannot be decoded counts as empty, so that its records are kept like those of others.
    pub(crate) fn decode(name: &Domain, stored: Option<&PublishedRecords>) -> Ledger {
        let domain = name.to_ascii();
        let rows: Vec<Row> =
            stored.and_then(|stored| estafette_record::decode(&stored.list).ok()).unwrap_or_default();
        let set = |(name, kind, digests): Row| {
            Some(((name.replacen('@', &domain, 1), Type::named(&kind)?), digests))
        };
        let sets = rows.into_iter().filter_map(set).collect();
        Ledger { domain, sets }
    }

    /// Returns `None` for an empty list.
    pub(crate) fn encode(&self, is_in_zone: bool) -> Option<PublishedRecords> {
        let row = |((name, kind), digests): (&SetName, &Vec<u64>)| {
            (name.replacen(&self.domain, "@", 1), kind.to_string(), digests.clone())
        };
        let rows: Vec<Row> = self.sets.iter().map(row).collect();
        (!rows.is_empty()).then(|| PublishedRecords { list: estafette_record::encode(&rows), is_in_zone })
    }

    pub(crate) fn set_names(&self) -> Vec<SetName> {
        self.sets.keys().cloned().collect()
    }

    /// Whether the server has published the record with this text.
    pub(crate) fn has(&self, set: &SetName, text: &str) -> bool {
        self.sets.get(set).is_some_and(|digests| digests.contains(&digest(text)))
    }

    /// Records that exactly these texts of a set are the server's.
    pub(crate) fn record(&mut self, set: &SetName, texts: &[String]) {
        if texts.is_empty() {
            self.sets.remove(set);
        } else {
            self.sets.insert(set.clone(), texts.iter().map(|text| digest(text)).collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_survives_its_encoding() {
        let domain = Domain::parse("example.org").unwrap();
        let mut ledger = Ledger::decode(&domain, None);
        assert_eq!(ledger.encode(true), None);
        let names = ["example.org", "_dmarc.example.org", "rsa-a.example.org.dkim.example.org"];
        for name in names {
            ledger.record(&(name.to_owned(), Type::Txt), &[name.to_owned()]);
        }
        let decoded = Ledger::decode(&domain, ledger.encode(true).as_ref());
        assert!(names.iter().all(|name| decoded.has(&((*name).to_owned(), Type::Txt), name)));
        assert!(!decoded.has(&("example.org".to_owned(), Type::Txt), "another text"));
    }

    #[test]
    fn a_list_keeps_its_format() {
        let mut ledger = Ledger::decode(&Domain::parse("example.org").unwrap(), None);
        ledger.record(&("_dmarc.example.org".to_owned(), Type::Txt), &["abc".to_owned()]);
        let rows = vec![("_dmarc.@".to_owned(), "TXT".to_owned(), vec![0x6437_b3ac_3846_5133_u64])];
        assert_eq!(ledger.encode(true).unwrap().list, estafette_record::encode(&rows));
    }
}
