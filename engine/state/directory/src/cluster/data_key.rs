//! The rotation of the data key (decision 161).
//!
//! The directory names the active version, and never holds a version itself: whoever has an old one and a
//! later copy of the rows must not learn the new one.

use super::ClusterOptions;
use crate::decide::Draft;
use crate::store::rows::{RowSource, record_range};
use crate::store::tables::{Directory, Record};
use crate::{DataKey, Error, KeyId, Refusal, Reply};
use estafette_record::{Decode, Encode, as_bytes};

/// The size at which a list of resealed rows ends, in bytes.
const RESEALED_BYTES: usize = 256 * 1024;

/// The argument of [`crate::Change::DataKey`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum DataKeyChange {
    /// Lets this version seal. All nodes should have stored it.
    #[n(0)] Activate(#[cbor(n(0), with = "as_bytes")] KeyId),
    /// Replaces those of the rows that have not changed meanwhile. Only the system may.
    #[n(1)] Reseal(#[n(0)] Vec<ResealedRow>),
}

/// A row whose secrets are sealed anew. Nothing else in it differs.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ResealedRow {
    #[cbor(n(0), with = "as_bytes")] pub(crate) key: Vec<u8>,
    #[cbor(n(1), with = "as_bytes")] pub(crate) old: Vec<u8>,
    #[cbor(n(2), with = "as_bytes")] pub(crate) new: Vec<u8>,
}

impl DataKeyChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            DataKeyChange::Activate(_) => "cluster.data-key.rotate",
            DataKeyChange::Reseal(_) => "cluster.data-key.reseal",
        }
    }
}

/// Lists the next rows that have a secret of a former version, each sealed with the active one. The search
/// begins after the last of `earlier`, and an empty result is its end. A damaged secret is left as it is.
///
/// # Errors
/// If the store fails, or a row cannot be decoded.
pub fn resealed_rows(
    rows: &dyn RowSource,
    data_key: &DataKey,
    earlier: &[ResealedRow],
) -> Result<Vec<ResealedRow>, Error> {
    let mut range = record_range();
    if let Some(last) = earlier.last() {
        range.start = [last.key.as_slice(), &[0]].concat();
    }
    let resealed = |old: &[u8]| {
        let mut new = old.to_vec();
        (data_key.reseal(data_key, &mut new).is_ok() && new != old).then_some(new)
    };
    let mut found = Vec::new();
    let mut bytes = 0;
    rows.scan(range, false, &mut |key, value| {
        if resealed(value).is_some() {
            // The row of an older program may lack fields, and is compared in its present encoding.
            let (key, old) = Record::read(key, value)?.row();
            bytes += old.len();
            found.extend(resealed(&old).map(|new| ResealedRow { key, old, new }));
        }
        Ok(bytes < RESEALED_BYTES)
    })?;
    Ok(found)
}

impl Directory {
    /// The version of the data key that seals; `None` before the first rotation.
    pub fn active_key_version(&self) -> Option<KeyId> {
        self.options.data_key
    }
}

impl Draft<'_> {
    pub(crate) fn change_data_key(&mut self, change: &DataKeyChange) -> Result<Reply, Refusal> {
        match change {
            DataKeyChange::Activate(id) => {
                self.audit.object = hex::encode(id);
                self.put(Record::Options(ClusterOptions {
                    data_key: Some(*id),
                    ..self.directory.options.clone()
                }));
            }
            DataKeyChange::Reseal(_) if !self.by_system => return Err(Refusal::NotAllowed),
            DataKeyChange::Reseal(rows) => {
                for ResealedRow { key, old, new } in rows {
                    let record = Record::read(key, new).map_err(|_| Refusal::NotAllowed)?;
                    if self.directory.holds(&record, old) {
                        self.put(record);
                    }
                }
            }
        }
        Ok(Reply::Done)
    }
}
