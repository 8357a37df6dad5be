//! Builds an UPDATE message (RFC 2136 §2).

use crate::record::parse_name;
use crate::{Data, Error, Type};
use hickory_proto::op::{Message, OpCode, Query, UpdateMessage};
use hickory_proto::rr::{DNSClass, Name, Record, RecordType};

/// Prerequisites and changes for one name of a zone.
#[must_use]
pub struct Update {
    pub(crate) zone: String,
    pub(crate) message: Message,
    name: Name,
}

impl Update {
    /// Begins an update of `name` in `zone`.
    ///
    /// # Errors
    /// [`Error::Invalid`] if a name is malformed or too long.
    pub fn new(zone: &str, name: &str) -> Result<Update, Error> {
        let mut message = Message::query();
        message.metadata.op_code = OpCode::Update;
        message.metadata.recursion_desired = false;
        message.add_zone(Query::query(parse_name(zone)?, RecordType::SOA));
        Ok(Update { zone: zone.to_owned(), message, name: parse_name(name)? })
    }

    fn without_data(&self, class: DNSClass, kind: RecordType) -> Record {
        let mut record = Record::update0(self.name.clone(), 0, kind);
        record.dns_class = class;
        record
    }

    /// Requires that the name has no record of any type. Unlike a query, this ignores wildcards (§2.4.5).
    pub fn if_name_is_unused(mut self) -> Update {
        self.message.add_pre_requisite(self.without_data(DNSClass::NONE, RecordType::ANY));
        self
    }

    /// Requires that the records of a type are exactly `data` (§2.4.2, §2.4.3).
    pub fn if_set_is(mut self, kind: Type, data: &[Data]) -> Update {
        if data.is_empty() {
            self.message.add_pre_requisite(self.without_data(DNSClass::NONE, kind.code()));
        }
        for data in data {
            self.message.add_pre_requisite(Record::from_rdata(self.name.clone(), 0, data.0.clone()));
        }
        self
    }

    /// Adds records (§2.5.1). Servers give `ttl`, in seconds, to the whole set.
    pub fn add(mut self, data: &[Data], ttl: u32) -> Update {
        for data in data {
            self.message.add_update(Record::from_rdata(self.name.clone(), ttl, data.0.clone()));
        }
        self
    }

    /// Deletes all records of a type (§2.5.2).
    pub fn delete_set(mut self, kind: Type) -> Update {
        self.message.add_update(self.without_data(DNSClass::ANY, kind.code()));
        self
    }

    /// Deletes one record (§2.5.4).
    pub fn delete(mut self, data: &Data) -> Update {
        let mut record = Record::from_rdata(self.name.clone(), 0, data.0.clone());
        record.dns_class = DNSClass::NONE;
        self.message.add_update(record);
        self
    }
}
