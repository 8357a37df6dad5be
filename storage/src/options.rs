//! The RocksDB options, and the reasons for them.

use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, DBCompressionType, DBRecoveryMode, LogLevel,
    MergeOperands, Options,
};

use crate::count;
use crate::family::Family;
use crate::store::{CommitMode, Settings};

const MIB: usize = 1024 * 1024;
/// Smaller values stay in the SST files, because a blob file would cost more than it saves.
const MIN_BLOB_BYTES: u64 = 256;
/// The size of one blob file. It is small, so that compacting one is quick.
pub(crate) const BLOB_FILE_BYTES: u64 = 64 * 1024 * 1024;
/// The most memory for unpacked chunks. The indexer and the first client read new mail within seconds.
const UNPACKED_CACHE_MAX_BYTES: u64 = 256 * 1024 * 1024;
/// The size of a memtable's Bloom filter, as a fraction of the memtable.
const MEMTABLE_FILTER_SHARE: f64 = 0.01;

/// The settings, and the block cache that all column families share.
pub(crate) struct Tuning<'a> {
    settings: &'a Settings,
    cache: Cache,
}

impl<'a> Tuning<'a> {
    pub(crate) fn new(settings: &'a Settings) -> Tuning<'a> {
        Tuning { settings, cache: Cache::new_lru_cache(settings.cache_bytes) }
    }

    /// The size of the cache of unpacked chunks, which comes on top of the block cache.
    pub(crate) fn unpacked_cache_bytes(&self) -> u64 {
        (self.settings.cache_bytes as u64 / 4).min(UNPACKED_CACHE_MAX_BYTES)
    }

    pub(crate) fn database(&self) -> Options {
        let mut options = Options::default();
        options.create_if_missing(true);
        options.create_missing_column_families(true);
        options.set_paranoid_checks(true);
        // `recover` has already cut off any torn tail, so any remaining inconsistency is an error.
        options.set_wal_recovery_mode(DBRecoveryMode::AbsoluteConsistency);
        options.set_track_and_verify_wals_in_manifest(true);
        // The committer and a state machine often write at the same moment. The second writer sleeps
        // instead of spinning, and a joint write needs no further hand-over between them.
        options.set_enable_write_thread_adaptive_yield(false);
        options.set_allow_concurrent_memtable_write(false);
        // This limit also bounds the startup time.
        options.set_max_total_wal_size(2 * self.settings.write_buffer_bytes as u64);
        options.set_db_write_buffer_size(self.settings.write_buffer_bytes);
        options.set_max_background_jobs(self.settings.background_jobs);
        options.set_max_open_files(self.settings.open_files);
        options.set_bytes_per_sync(MIB as u64);
        // RocksDB raises this limit with the number of files. `wipe` must be able to reach it.
        options.set_max_manifest_file_size(MIB);
        options.set_keep_log_file_num(2);
        options.set_max_log_file_size(4 * MIB);
        options.set_log_level(LogLevel::Warn);
        options.set_stats_dump_period_sec(0);
        options.set_stats_persist_period_sec(0);
        options
    }

    /// Returns the options of a column family. `None` selects the internal one.
    pub(crate) fn family(&self, family: Option<Family>) -> Options {
        let mut options = Options::default();
        options.set_block_based_table_factory(&self.table());
        options.set_compression_type(DBCompressionType::Lz4);
        // Hashes do not compress, and transient rows are soon deleted or overwritten. With one
        // compression on all levels, RocksDB can also move a file down without rewriting it.
        let is_transient = matches!(family, None | Some(Family::RaftLog | Family::RaftMeta | Family::Queue));
        if !is_transient && family != Some(Family::BlobRef) {
            options.set_bottommost_compression_type(DBCompressionType::Zstd);
        }
        options.set_level_compaction_dynamic_level_bytes(true);
        options.set_max_bytes_for_level_base(level_base_bytes(self.settings));
        options.set_write_buffer_size(self.settings.write_buffer_bytes / 4);
        options.set_max_write_buffer_number(3);
        // Most lookups are for rows that have left the memtable, and the filter avoids searching
        // it. The filter is resident even while empty, so families without such lookups have none.
        if !is_transient && family != Some(Family::Directory) {
            options.set_memtable_whole_key_filtering(true);
            options.set_memtable_prefix_bloom_ratio(MEMTABLE_FILTER_SHARE);
        }
        options.set_target_file_size_base(self.settings.write_buffer_bytes as u64 / 2);
        // Manual commit mode must be deterministic.
        options.set_disable_auto_compactions(self.settings.commit_mode == CommitMode::Manual);
        if family == Some(Family::Blob) {
            // Blob files hold the chunks that were stored before content files were enabled.
            options.set_write_buffer_size(self.settings.write_buffer_bytes / 2);
            options.set_enable_blob_files(true);
            options.set_min_blob_size(MIN_BLOB_BYTES);
            options.set_blob_file_size(BLOB_FILE_BYTES);
            // Chunks are packed already.
            options.set_blob_compression_type(DBCompressionType::None);
            options.set_compression_type(DBCompressionType::None);
            options.set_bottommost_compression_type(DBCompressionType::None);
            // Blobs are often read repeatedly. A cache hit saves the system call and the checksum.
            options.set_blob_cache(&self.cache);
            // The `compaction` module enables blob garbage collection on demand.
            options.set_enable_blob_gc(false);
            options.set_blob_gc_force_threshold(1.0);
        } else {
            options.set_merge_operator(MERGE, full_merge, partial_merge);
        }
        options
    }

    fn table(&self) -> BlockBasedOptions {
        let mut table = BlockBasedOptions::default();
        table.set_block_cache(&self.cache);
        table.set_block_size(8 * 1024);
        table.set_bloom_filter(10.0, false);
        table.set_optimize_filters_for_memory(true);
        table.set_cache_index_and_filter_blocks(true);
        // A lookup that misses the cache reads one partition of 4 KiB, and not the filter or the index of a
        // whole file. Only the small top level of each stays in memory.
        table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
        table.set_partition_filters(true);
        table.set_pin_top_level_index_and_filter(true);
        table.set_pin_l0_filter_and_index_blocks_in_cache(true);
        table.set_format_version(6);
        table
    }
}

/// Returns the size of the first level, which is also about what a compaction of one key rewrites.
pub(crate) fn level_base_bytes(settings: &Settings) -> u64 {
    4 * settings.write_buffer_bytes as u64
}

/// The name of the merge operator. It is stored on disk and must never change.
const MERGE: &str = "estafette.add_i64";

fn full_merge(_key: &[u8], old: Option<&[u8]>, operands: &MergeOperands) -> Option<Vec<u8>> {
    let start = match old {
        Some(value) => count::decode(value)?,
        None => 0,
    };
    sum(start, operands)
}

fn partial_merge(_key: &[u8], _old: Option<&[u8]>, operands: &MergeOperands) -> Option<Vec<u8>> {
    sum(0, operands)
}

fn sum(start: i64, operands: &MergeOperands) -> Option<Vec<u8>> {
    let mut total = start;
    for operand in operands {
        total = total.checked_add(count::decode(operand)?)?;
    }
    Some(count::encode(total).to_vec())
}
