//! Reads the items of trees in the order of their packs, so that each level reads a pack only once.
//!
//! The wanted items are sorted in the scratch space. An item that cannot be read is recorded as a
//! fault of its pack, and the walk goes on.

use crate::Error;
use crate::cache::{Buffer, SCRATCH};
use crate::format::{Id, Items, Node, PackId, Part};
use crate::repository::{PACKS, object};
use crate::run::{Run, parallel};
use bytes::Bytes;
use estafette_storage::{Direction, Key, Read};
use std::collections::{BTreeMap, BTreeSet};

/// The round in which blobs are read. The levels of the trees have the earlier ones.
const BLOBS: u8 = u8::MAX;
/// Stands for the pack of the items that no index lists.
const NO_PACK: PackId = [0; 16];
/// The number of parts that the description of a fault names.
const NAMED_MAX: usize = 10;

/// A pack that did not yield all wanted items.
pub(crate) struct Fault {
    reason: String,
    /// Whether the pack exists.
    pub(crate) is_corrupt: bool,
    parts: BTreeSet<u32>,
    items: u64,
}

pub(crate) struct Walk<'a> {
    run: &'a Run,
    number: u32,
    buffer: Buffer,
    /// The number of the marks in the scratch space whose items are not visited.
    pub(crate) skipped: Option<u32>,
    rounds: BTreeMap<u8, BTreeSet<PackId>>,
    pub(crate) faults: BTreeMap<PackId, Fault>,
    /// The parts that lack rows.
    pub(crate) broken: BTreeSet<u32>,
    /// The packs that were read without error.
    pub(crate) read: BTreeSet<PackId>,
}

pub(crate) fn mark_key(marks: u32, id: &Id) -> Vec<u8> {
    Key::new().u32(marks).bytes(id).build()
}

/// An item of a part; the content is absent if it cannot be read.
type Visit<'a, 'v> = dyn FnMut(&mut Walk<'a>, u32, &Id, Option<&Bytes>) -> Result<(), Error> + 'v;

impl<'a> Walk<'a> {
    pub(crate) fn new(run: &'a Run) -> Walk<'a> {
        let (rounds, faults, broken, read) = Default::default();
        Walk {
            run,
            number: run.next_number(),
            buffer: Buffer::new(&run.cache.store),
            skipped: None,
            rounds,
            faults,
            broken,
            read,
        }
    }

    fn prefix(&self, round: u8, pack: &PackId) -> Key {
        Key::new().u32(self.number).u8(round).bytes(pack)
    }

    fn want(&mut self, round: u8, part: u32, id: &Id) -> Result<(), Error> {
        if let Some(marks) = self.skipped
            && self.run.cache.store.read(SCRATCH, &mark_key(marks, id))?.is_some()
        {
            return Ok(());
        }
        let pack = self.run.cache.locate(id)?.unwrap_or(NO_PACK);
        let key = self.prefix(round, &pack).bytes(id).u32(part);
        self.buffer.batch()?.put(SCRATCH, key, []);
        self.rounds.entry(round).or_default().insert(pack);
        Ok(())
    }

    /// Adds a tree. `part` is any number by which the caller knows it.
    pub(crate) fn want_tree(&mut self, part: u32, root: &Id) -> Result<(), Error> {
        self.want(0, part, root)
    }

    pub(crate) fn want_blob(&mut self, part: u32, id: &Id) -> Result<(), Error> {
        self.want(BLOBS, part, id)
    }

    /// Visits the nodes of the trees, in no particular order.
    pub(crate) fn nodes(
        &mut self,
        mut visit: impl FnMut(&mut Walk<'a>, u32, &Id, &Node<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for round in 0..BLOBS - 1 {
            self.drain(round, &mut |walk, part, id, item| {
                let Some(node) = item.and_then(|item| Node::parse(item)) else {
                    walk.broken.insert(part);
                    return Ok(());
                };
                if let Node::List(children) = &node {
                    children.iter().try_for_each(|child| walk.want(round + 1, part, child))?;
                }
                visit(walk, part, id, &node)
            })?;
        }
        Ok(())
    }

    /// Leaves the blobs of some packs unread.
    pub(crate) fn skip_blobs(&mut self, is_skipped: impl Fn(&PackId) -> bool) {
        self.rounds.entry(BLOBS).or_default().retain(|pack| !is_skipped(pack));
    }

    /// Visits each wanted blob once.
    pub(crate) fn blobs(
        &mut self,
        mut visit: impl FnMut(&Id, Option<&Bytes>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut last = None;
        self.drain(BLOBS, &mut |_, _, id, item| {
            if last.replace(*id) == Some(*id) { Ok(()) } else { visit(id, item) }
        })
    }

    fn drain(&mut self, round: u8, visit: &mut Visit<'a, '_>) -> Result<(), Error> {
        let Some(packs) = self.rounds.remove(&round) else { return Ok(()) };
        self.buffer.flush()?;
        let repository = &self.run.repository;
        for packs in Vec::from_iter(packs).chunks(repository.readers) {
            for (pack, items) in packs.iter().zip(parallel(packs, |pack| repository.pack(pack))) {
                match items {
                    Err(error) if !error.is_damage() => return Err(error),
                    items => self.visit_pack(round, pack, &items, visit)?,
                }
            }
        }
        Ok(())
    }

    fn visit_pack(
        &mut self,
        round: u8,
        pack: &PackId,
        items: &Result<Items, Error>,
        visit: &mut Visit<'a, '_>,
    ) -> Result<(), Error> {
        let run = self.run;
        self.read.extend(items.is_ok().then_some(pack));
        for row in run.cache.store.scan(SCRATCH, self.prefix(round, pack).range(), Direction::Forward)? {
            let row = row?;
            let Some((rest, part)) = row.key.split_last_chunk::<4>() else { continue };
            let Some(id) = rest.last_chunk::<32>() else { continue };
            let part = u32::from_be_bytes(*part);
            let item = items.as_ref().ok().and_then(|items| items.get(id)).map(|(_, item)| item);
            if item.is_none() {
                let fault = self.faults.entry(*pack).or_insert_with(|| Fault::of(items.as_ref().err()));
                fault.parts.insert(part);
                fault.items += 1;
            }
            run.repository.tick()?;
            visit(self, part, id, item)?;
        }
        Ok(())
    }

    /// Adds the faults to the problems of the job. The number of a part is its place in `parts`.
    pub(crate) fn report(&self, parts: &[Part]) {
        self.describe_faults(parts).into_iter().for_each(|(object, reason)| self.run.problem(object, reason));
    }

    /// Names the object of each fault, and says what is wrong and whom that affects.
    pub(crate) fn describe_faults(&self, parts: &[Part]) -> Vec<(String, String)> {
        let mut described = Vec::new();
        for (pack, fault) in &self.faults {
            let named = fault.parts.iter().filter_map(|part| parts.get(*part as usize));
            let names: Vec<&str> = named.take(NAMED_MAX).map(|part| part.name.as_str()).collect();
            let more = if fault.parts.len() > NAMED_MAX { " and others" } else { "" };
            let of = if names.is_empty() { String::new() } else { format!(" of {}{more}", names.join(", ")) };
            let name = if *pack == NO_PACK { "a pack and its index".to_owned() } else { object(PACKS, pack) };
            described.push((name, format!("{}; needed for {} items{of}", fault.reason, fault.items)));
        }
        described
    }
}

impl Fault {
    fn of(error: Option<&Error>) -> Fault {
        let (reason, is_corrupt) = match error {
            Some(Error::Corrupt { reason, .. }) => (format!("corrupt ({reason})"), true),
            Some(_) => ("missing".to_owned(), false),
            None => ("corrupt (it lacks items that its index lists)".to_owned(), true),
        };
        Fault { reason, is_corrupt, parts: BTreeSet::new(), items: 0 }
    }
}
