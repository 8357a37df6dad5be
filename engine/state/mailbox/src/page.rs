//! A page: one row that holds the entries of up to 64 consecutive keys (decision 090).
//!
//! A bitmap tells which keys have an entry. An entry is a few numbers, of which only those that
//! differ from the entry before are stored, as differences.

use super::codec::{Reader, Writer, zigzag};

/// The numbers of the previous entry.
#[derive(Default)]
pub(crate) struct Columns([u64; 10]);

impl Columns {
    /// Writes a bitmap of the numbers that have changed, and their differences.
    #[inline(always)]
    pub(crate) fn write<const N: usize>(&mut self, row: &mut Writer, mut values: [u64; N]) {
        let mut changed = 0;
        for (place, (value, old)) in values.iter_mut().zip(&mut self.0).enumerate() {
            *value = value.wrapping_sub(std::mem::replace(old, *value));
            changed |= u64::from(*value != 0) << place;
        }
        row.push_number(changed);
        for difference in ones(changed).filter_map(|place| values.get(usize::try_from(place).ok()?)) {
            row.push_number(zigzag(difference.cast_signed()));
        }
    }

    #[inline(always)]
    pub(crate) fn read<const N: usize>(&mut self, reader: &mut Reader<'_>) -> Option<[u64; N]> {
        let values = self.0.first_chunk_mut::<N>()?;
        for place in ones(reader.number()?) {
            let value = values.get_mut(usize::try_from(place).ok()?)?;
            *value = value.wrapping_add_signed(reader.signed()?);
        }
        Some(*values)
    }
}

/// The positions of the bits that are set, ascending.
pub(crate) fn ones(mut bits: u64) -> impl Iterator<Item = u64> {
    std::iter::from_fn(move || {
        let place = bits.trailing_zeros();
        bits &= bits.checked_sub(1)?;
        Some(place.into())
    })
}

/// An entry of a page. `offset` is its position there: subtracting it makes a number that grows with
/// the key constant.
pub(crate) trait Packed: Sized {
    /// The number of keys that a page covers; at most 64.
    const WIDTH: u64;

    fn write(&self, offset: u64, previous: &mut Columns, row: &mut Writer);

    fn read(offset: u64, previous: &mut Columns, reader: &mut Reader<'_>) -> Option<Self>;
}

/// The entries whose keys have the same quotient by [`Packed::WIDTH`], which is the page's number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Page<T> {
    entries: Vec<Option<T>>,
    /// Whether the page is known to get no further keys.
    pub(crate) is_closed: bool,
}

impl<T> Default for Page<T> {
    fn default() -> Page<T> {
        Page { entries: Vec::new(), is_closed: false }
    }
}

impl<T: Packed> Page<T> {
    fn offset(key: u64) -> usize {
        usize::try_from(key % T::WIDTH).unwrap_or_default()
    }

    pub(crate) fn get(&self, key: u64) -> Option<&T> {
        self.entries.get(Self::offset(key))?.as_ref()
    }

    pub(crate) fn get_mut(&mut self, key: u64) -> Option<&mut T> {
        self.entries.get_mut(Self::offset(key))?.as_mut()
    }

    /// Sets or removes an entry, and returns the previous one.
    pub(crate) fn set(&mut self, key: u64, entry: Option<T>) -> Option<T> {
        let offset = Self::offset(key);
        if let Some(old) = self.entries.get_mut(offset) {
            return std::mem::replace(old, entry);
        }
        self.entries.resize_with(offset, || None);
        self.entries.push(entry);
        None
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.iter().all(Option::is_none)
    }

    /// The entries with their offsets.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, &T)> {
        (0..).zip(&self.entries).filter_map(|(offset, entry)| Some((offset, entry.as_ref()?)))
    }

    /// The entries with the keys that they have in page `number`.
    pub(crate) fn into_entries(self, number: u64) -> impl Iterator<Item = (u64, T)> {
        let keys = number.saturating_mul(T::WIDTH)..=u64::MAX;
        keys.zip(self.entries).filter_map(|(key, entry)| Some((key, entry?)))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let present = self.iter().fold(0_u64, |bits, (offset, _)| bits | 1 << offset);
        let mut row = Writer::with_capacity(1, 512).flag(self.is_closed).number(present);
        let mut previous = Columns::default();
        for (offset, entry) in self.iter() {
            entry.write(offset, &mut previous, &mut row);
        }
        row.done()
    }

    /// Decodes a page only up to the entry of `key`. The outer `None` means that the row is corrupt.
    pub(crate) fn decode_one(bytes: &[u8], key: u64) -> Option<Option<T>> {
        let mut reader = Reader::new(bytes, 1)?;
        let mut previous = Columns::default();
        reader.flag()?;
        for offset in ones(reader.number()?) {
            let entry = T::read(offset, &mut previous, &mut reader)?;
            if offset == key % T::WIDTH {
                return Some(Some(entry));
            }
        }
        Some(None)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Page<T>> {
        let mut reader = Reader::new(bytes, 1)?;
        let mut previous = Columns::default();
        let entries = Vec::with_capacity(usize::try_from(T::WIDTH).ok()?);
        let mut page = Page { entries, is_closed: reader.flag()? };
        let present = reader.number()?;
        // An empty page has no row.
        present.checked_ilog2().filter(|last| u64::from(*last) < T::WIDTH)?;
        for offset in ones(present) {
            page.entries.resize_with(Self::offset(offset), || None);
            page.entries.push(Some(T::read(offset, &mut previous, &mut reader)?));
        }
        reader.end(page)
    }
}
