//! The records of one account or domain, taken from all tables by their declarations.

use crate::store::table::{Owner, Selection};
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode};
use minicbor::bytes::ByteVec;
use std::fmt;

/// Records of one owner, as rows in load order. `Debug` does not reveal them, as they may hold secrets.
#[derive(Clone, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct Image(Vec<(ByteVec, ByteVec)>);

impl Image {
    pub(crate) fn of(records: impl IntoIterator<Item = Record>) -> Image {
        Image(
            records
                .into_iter()
                .map(|record| record.row())
                .map(|(key, value)| (key.into(), value.into()))
                .collect(),
        )
    }

    pub(crate) fn append(&mut self, more: Image) {
        self.0.extend(more.0);
    }

    /// Decodes the records; `None` if a row is damaged.
    pub(crate) fn records(&self) -> Option<Vec<Record>> {
        self.0.iter().map(|(key, value)| Record::read(key, value).ok()).collect()
    }
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Image({} rows)", self.0.len())
    }
}

impl Directory {
    /// The records of an owner in the selected tables, in load order.
    pub(crate) fn records_of(&self, owner: Owner, tables: Selection) -> impl Iterator<Item = Record> {
        self.names_of(owner, tables).into_iter().filter_map(|name| self.record(name))
    }
}
