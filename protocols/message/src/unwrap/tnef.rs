//! Parses TNEF into the MAPI properties of an item and of its attachments (MS-OXTNEF).
//!
//! A truncated or damaged stream yields what precedes the damage. Checksums are ignored, as the
//! transport has its own. Values borrow from the stream.

use encoding_rs::{Encoding, UTF_16LE, WINDOWS_1252};
use std::collections::BTreeMap;
use time::OffsetDateTime;

pub(super) const SIGNATURE: [u8; 4] = [0x78, 0x9f, 0x3e, 0x22];
/// The most properties that are kept of one object.
const PROPERTIES_MAX: usize = 512;
/// The most recipients that are read.
const RECIPIENTS_MAX: u32 = 100;
/// The bytes that are read of a short text, such as a subject.
const LINE_MAX_BYTES: usize = 2048;
/// The seconds from 1601, where the times of Windows begin, to 1970.
pub(super) const EPOCH_SECONDS: i64 = 11_644_473_600;
const GUID_BYTES: usize = 16;

// The attributes, without their types (MS-OXTNEF §2.1.3.3).
const ATT_SUBJECT: u16 = 0x8004;
const ATT_MESSAGE_CLASS: u16 = 0x8008;
const ATT_BODY: u16 = 0x800c;
const ATT_ATTACH_DATA: u16 = 0x800f;
const ATT_ATTACH_TITLE: u16 = 0x8010;
const ATT_ATTACH_REND_DATA: u16 = 0x9002;
const ATT_MESSAGE_PROPERTIES: u16 = 0x9003;
const ATT_RECIPIENT_TABLE: u16 = 0x9004;
const ATT_ATTACHMENT: u16 = 0x9005;
const ATT_OEM_CODEPAGE: u16 = 0x9007;

// The types of properties (MS-OXCDATA §2.11.1).
const OBJECT: u16 = 0x0d;
const STRING: u16 = 0x1e;
const UNICODE: u16 = 0x1f;
const BINARY: u16 = 0x102;
const MULTIPLE: u16 = 0x1000;
const FIRST_NAMED: u16 = 0x8000;

/// The name of a property (MS-OXPROPS).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Tag(u16),
    /// The first four bytes of the GUID of a property set, and an ID in that set.
    Named(u32, u32),
    /// Any property that is named by a string.
    Custom,
}

// The properties for which attributes exist too.
pub(super) const CLASS: Key = Key::Tag(0x001a);
pub(super) const SUBJECT: Key = Key::Tag(0x0037);
pub(super) const BODY: Key = Key::Tag(0x1000);
pub(super) const ATTACH_DATA: Key = Key::Tag(0x3701);
pub(super) const ATTACH_FILENAME: Key = Key::Tag(0x3704);

/// Reads little-endian values. Each method returns `None` at the end of the input.
pub(super) struct Input<'a>(pub(super) &'a [u8]);

impl<'a> Input<'a> {
    pub(super) fn bytes(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.bytes(N)?.try_into().ok()
    }

    pub(super) fn short(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    pub(super) fn long(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    /// Reads a length and as much of the value as exists. Also returns whether that is all of it.
    fn counted(&mut self) -> Option<(&'a [u8], bool)> {
        let length = usize::try_from(self.long()?).ok()?;
        self.bytes(length.min(self.0.len())).map(|value| (value, value.len() == length))
    }

    fn padded(&mut self) -> Option<(&'a [u8], bool)> {
        let value = self.counted()?;
        self.0 = self.0.get(value.0.len().wrapping_neg() % 4..).unwrap_or_default();
        Some(value)
    }

    fn attribute(&mut self) -> Option<(u16, Value<'a>)> {
        let _level = self.bytes(1)?;
        let id = self.short()?;
        let _kind = self.short()?;
        let (bytes, is_whole) = self.counted()?;
        self.0 = self.0.get(2..).unwrap_or_default();
        Some((id, Value { kind: STRING, bytes, is_whole }))
    }

    /// Reads a property, and returns its last value (MS-OXTNEF §2.1.3.4).
    fn property(&mut self) -> Option<(Key, Value<'a>)> {
        let kind = self.short()?;
        let id = self.short()?;
        let mut key = Key::Tag(id);
        if id >= FIRST_NAMED {
            let set = Input(self.bytes(GUID_BYTES)?).long()?;
            key = match self.long()? {
                0 => Key::Named(set, self.long()?),
                _ => self.padded().map(|_| Key::Custom)?,
            };
        }
        let size = match kind & !MULTIPLE {
            OBJECT | STRING | UNICODE | BINARY => None,
            0x01..=0x04 | 0x0a | 0x0b => Some(4),
            0x05..=0x07 | 0x14 | 0x40 => Some(8),
            0x48 => Some(GUID_BYTES),
            _ => return None,
        };
        let count = if size.is_none() || kind & MULTIPLE != 0 { self.long()? } else { 1 };
        let mut bytes = &[][..];
        let mut is_whole = true;
        for _ in 0..count {
            (bytes, is_whole) = match size {
                Some(size) => (self.bytes(size)?, true),
                None => self.padded()?,
            };
        }
        // An object begins with the ID of its interface.
        let bytes = if kind == OBJECT { bytes.get(GUID_BYTES..).unwrap_or_default() } else { bytes };
        Some((key, Value { kind, bytes, is_whole }))
    }
}

#[derive(Clone, Copy)]
pub(super) struct Value<'a> {
    kind: u16,
    pub(super) bytes: &'a [u8],
    pub(super) is_whole: bool,
}

impl Value<'_> {
    pub(super) fn is_object(self) -> bool {
        self.kind == OBJECT
    }

    pub(super) fn text(self, codepage: u32) -> String {
        let encoding = if self.kind == UNICODE { UTF_16LE } else { encoding(codepage) };
        encoding.decode(self.bytes).0.replace('\0', "")
    }
}

/// The encoding of a Windows code page.
pub(super) fn encoding(codepage: u32) -> &'static Encoding {
    let label = match codepage {
        874 | 1250..=1258 => &format!("windows-{codepage}"),
        28591..=28605 => &format!("iso-8859-{}", codepage - 28590),
        866 => "ibm866",
        932 => "shift_jis",
        936 | 54936 => "gb18030",
        949 | 51949 => "euc-kr",
        950 => "big5",
        10000 => "macintosh",
        20866 => "koi8-r",
        21866 => "koi8-u",
        50220..=50222 => "iso-2022-jp",
        51932 => "euc-jp",
        65001 => "utf-8",
        _ => "",
    };
    Encoding::for_label(label.as_bytes()).unwrap_or(WINDOWS_1252)
}

/// The properties of an item, a recipient or an attachment.
#[derive(Default)]
pub(super) struct Properties<'a> {
    values: BTreeMap<Key, Value<'a>>,
    pub(super) codepage: u32,
}

impl<'a> Properties<'a> {
    /// Returns `None` if the list is damaged or too long.
    fn read(&mut self, input: &mut Input<'a>) -> Option<()> {
        for _ in 0..input.long()? {
            let (key, value) = input.property()?;
            (self.values.len() < PROPERTIES_MAX).then(|| self.values.insert(key, value))?;
            value.is_whole.then_some(())?;
        }
        Some(())
    }

    /// A property takes precedence over an attribute.
    fn add_attribute(&mut self, key: Key, value: Value<'a>) {
        self.values.entry(key).or_insert(value);
    }

    pub(super) fn get(&self, key: Key) -> Option<Value<'a>> {
        self.values.get(&key).copied()
    }

    /// The first of these short texts that is not blank.
    pub(super) fn line(&self, keys: &[Key]) -> Option<String> {
        let cut = |value: Value<'a>| Value {
            bytes: value.bytes.get(..LINE_MAX_BYTES).unwrap_or(value.bytes),
            ..value
        };
        let texts = keys.iter().filter_map(|key| Some(cut(self.get(*key)?).text(self.codepage)));
        texts.map(|text| text.replace(char::is_control, " ").trim().to_owned()).find(|text| !text.is_empty())
    }

    pub(super) fn number(&self, key: Key) -> Option<u32> {
        Input(self.get(key)?.bytes).long()
    }

    pub(super) fn time(&self, key: Key) -> Option<OffsetDateTime> {
        const TICKS_PER_SECOND: i64 = 10_000_000;
        let ticks = Input(self.get(key)?.bytes).array().map(i64::from_le_bytes).filter(|ticks| *ticks > 0)?;
        OffsetDateTime::from_unix_timestamp(ticks / TICKS_PER_SECOND - EPOCH_SECONDS).ok()
    }
}

/// A message, an appointment, a task or another object of Outlook.
#[derive(Default)]
pub(super) struct Item<'a> {
    pub(super) stream: &'a [u8],
    pub(super) properties: Properties<'a>,
    pub(super) files: Vec<Properties<'a>>,
    recipient_table: &'a [u8],
    /// Whether a part of the stream could not be read.
    pub(super) is_damaged: bool,
}

impl<'a> Item<'a> {
    /// Returns `None` if the stream lacks the signature. Each attachment is deducted from `files_left`.
    pub(super) fn read(stream: &'a [u8], files_left: &mut usize) -> Option<Item<'a>> {
        // A key that has no meaning follows the signature.
        let mut input = Input(stream.strip_prefix(&SIGNATURE)?.get(2..)?);
        let mut item = Item { stream, ..Item::default() };
        while let Some((id, value)) = input.attribute() {
            if id == ATT_ATTACH_REND_DATA {
                let Some(left) = files_left.checked_sub(1) else {
                    return Some(Item { is_damaged: true, ..item });
                };
                *files_left = left;
                item.files.push(item.child());
            }
            item.is_damaged |= item.add(id, value).is_none() || !value.is_whole;
        }
        Some(item)
    }

    fn child(&self) -> Properties<'a> {
        Properties { codepage: self.properties.codepage, ..Properties::default() }
    }

    fn add(&mut self, id: u16, value: Value<'a>) -> Option<()> {
        match id {
            ATT_OEM_CODEPAGE => self.properties.codepage = Input(value.bytes).long()?,
            ATT_MESSAGE_CLASS => self.properties.add_attribute(CLASS, value),
            ATT_SUBJECT => self.properties.add_attribute(SUBJECT, value),
            ATT_BODY => self.properties.add_attribute(BODY, value),
            ATT_MESSAGE_PROPERTIES => self.properties.read(&mut Input(value.bytes))?,
            ATT_RECIPIENT_TABLE => self.recipient_table = value.bytes,
            ATT_ATTACH_TITLE => self.files.last_mut()?.add_attribute(ATTACH_FILENAME, value),
            ATT_ATTACH_DATA => self.files.last_mut()?.add_attribute(ATTACH_DATA, value),
            ATT_ATTACHMENT => self.files.last_mut()?.read(&mut Input(value.bytes))?,
            _ => {}
        }
        Some(())
    }

    pub(super) fn recipients(&self) -> impl Iterator<Item = Properties<'a>> {
        let mut input = Input(self.recipient_table);
        (0..input.long().unwrap_or(0).min(RECIPIENTS_MAX)).map_while(move |_| {
            let mut row = self.child();
            row.read(&mut input).map(|()| row)
        })
    }

    /// The message class in lower case.
    pub(super) fn class(&self) -> String {
        self.properties.line(&[CLASS]).unwrap_or_else(|| "IPM.Note".to_owned()).to_ascii_lowercase()
    }
}
