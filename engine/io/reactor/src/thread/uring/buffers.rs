//! Provided buffer rings. The kernel picks a buffer when data arrives, so idle sockets hold none.
//!
//! The kernel owns a buffer from the moment it is provided until a completion names it. The driver
//! then owns it until it is provided again. Received data is copied out, except that a large buffer
//! that is at least half full is given to the session and replaced by a new one.

use super::ring::Ring;
use crate::thread::sockets::BULK_BYTES;
use bytes::BytesMut;
use io_uring::types::BufRingEntry;
use std::alloc::{Layout, alloc_zeroed, dealloc, handle_alloc_error};
use std::io;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU16, Ordering};

/// The kernel requires the buffer ring to be page-aligned.
const PAGE: usize = 4096;

/// A group of buffers of one size.
pub(super) struct Group {
    id: u16,
    list: NonNull<BufRingEntry>,
    layout: Layout,
    tail: u16,
    each: usize,
    buffers: Vec<BytesMut>,
}

impl Group {
    /// Provides `count` buffers of `each` bytes to a ring. `count` must be a power of two.
    pub(super) fn provide(ring: &Ring, id: u16, count: u16, each: usize) -> io::Result<Group> {
        assert!(count.is_power_of_two(), "the size of a buffer ring is a power of two");
        let size = usize::from(count) * size_of::<BufRingEntry>();
        let layout = Layout::from_size_align(size, PAGE).map_err(io::Error::other)?;
        // SAFETY: the layout's size is not zero, because there is at least one buffer.
        let list = unsafe { alloc_zeroed(layout) }.cast::<BufRingEntry>();
        let Some(list) = NonNull::new(list) else { handle_alloc_error(layout) };
        let buffers = (0..count).map(|_| BytesMut::with_capacity(each)).collect();
        let mut group = Group { id, list, layout, tail: 0, each, buffers };
        let submitter = ring.submitter();
        // SAFETY: `list` has `count` entries, and lives until no request that selects a buffer
        // remains (see `KernelMemory`). Nothing else makes the kernel access it.
        unsafe { submitter.register_buf_ring_with_flags(list.as_ptr() as u64, count, id, 0) }?;
        for number in 0..count {
            group.recycle(number);
        }
        Ok(group)
    }

    pub(super) fn id(&self) -> u16 {
        self.id
    }

    /// Appends the `count` received bytes of a buffer to `into`, and provides that buffer or a
    /// replacement. Returns whether the buffer was full.
    pub(super) fn take(&mut self, number: u16, count: usize, into: &mut BytesMut) -> bool {
        let each = self.each;
        let Some(buffer) = self.buffers.get_mut(usize::from(number)) else { return false };
        assert!(count <= each, "a receive cannot exceed its buffer");
        // SAFETY: the kernel has initialized `count` bytes, and `count` does not exceed the
        // capacity.
        unsafe { buffer.set_len(count) };
        if into.is_empty() && count * 2 >= each && each >= BULK_BYTES {
            *into = std::mem::replace(buffer, BytesMut::with_capacity(each));
        } else {
            into.extend_from_slice(buffer);
            buffer.clear();
        }
        self.recycle(number);
        count == each
    }

    /// Provides an empty buffer to the kernel.
    pub(super) fn recycle(&mut self, number: u16) {
        let mask = self.buffers.len() - 1;
        let Some(buffer) = self.buffers.get_mut(usize::from(number)) else { return };
        // SAFETY: the index is within `list`, whose length is a power of two and one more than
        // `mask`. The kernel does not read the entry until the tail is advanced.
        let entry = unsafe { &mut *self.list.as_ptr().add(usize::from(self.tail) & mask) };
        entry.set_addr(buffer.as_mut_ptr() as u64);
        entry.set_len(u32::try_from(self.each).unwrap_or(u32::MAX));
        entry.set_bid(number);
        self.tail = self.tail.wrapping_add(1);
        // SAFETY: the tail is in the reserved field of the first entry of `list`. It is aligned and
        // live, and the kernel's load of it pairs with the release store below.
        let tail = unsafe { &*BufRingEntry::tail(self.list.as_ptr()).cast::<AtomicU16>() };
        tail.store(self.tail, Ordering::Release);
    }
}

impl Drop for Group {
    /// No request that could select a buffer remains at this point (see `KernelMemory`), and the
    /// ring is closed next.
    fn drop(&mut self) {
        // SAFETY: `list` was allocated with this layout.
        unsafe { dealloc(self.list.as_ptr().cast(), self.layout) };
    }
}
