#!/usr/bin/env bash
# RocksDB 11.8.1 reads all partitions of a table's filter and index when a lookup opens that table.
#
# Expected: with partitioned filters and a two-level index, a lookup reads a few blocks of 4 KiB,
#           whether or not its table is open yet.
# Seen:     that holds for a table which is open. With a limit on open files, the lookup that has to open
#           a table reads its whole filter and index. A store with more tables than max_open_files thus
#           loses the benefit of the partitions.
# Needs micromamba and gcc.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
micromamba create -q -y -p "$work/env" -c conda-forge rocksdb=11.8.1 >/dev/null
cat >partitions.c <<'END'
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>

enum { TABLES = 8, KEYS = 200000 };
static char *error;

static rocksdb_t *open_database(void) {
  rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
  rocksdb_block_based_options_set_block_cache(table, rocksdb_cache_create_lru(64 << 10));
  rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom_full(10));
  rocksdb_block_based_options_set_index_type(table, rocksdb_block_based_table_index_type_two_level_index_search);
  rocksdb_block_based_options_set_partition_filters(table, 1);
  rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
  rocksdb_options_t *options = rocksdb_options_create();
  rocksdb_options_set_block_based_table_factory(options, table);
  rocksdb_options_set_create_if_missing(options, 1);
  rocksdb_options_set_compression(options, rocksdb_no_compression);
  rocksdb_options_set_skip_stats_update_on_db_open(options, 1);
  rocksdb_options_set_max_open_files(options, 20);
  rocksdb_options_set_table_cache_numshardbits(options, 0);
  rocksdb_t *db = rocksdb_open(options, "db", &error);
  if (error) exit(1);
  return db;
}

static long bytes_read(void) {
  long bytes = 0;
  FILE *io = fopen("/proc/self/io", "r");
  if (fscanf(io, "rchar: %ld", &bytes) != 1) exit(1);
  fclose(io);
  return bytes;
}

static long lookup(rocksdb_t *db, int number) {
  char key[16];
  size_t length;
  long before = bytes_read();
  if (!rocksdb_get(db, rocksdb_readoptions_create(), key, sprintf(key, "%09d", number), &length, &error)) exit(1);
  return bytes_read() - before;
}

int main(void) {
  rocksdb_t *db = open_database();
  rocksdb_writeoptions_t *unlogged = rocksdb_writeoptions_create();
  rocksdb_writeoptions_disable_WAL(unlogged, 1);
  for (int number = 0; number < TABLES * KEYS; number++) {
    char key[16];
    rocksdb_put(db, unlogged, key, sprintf(key, "%09d", number), "value", 5, &error);
    if ((number + 1) % KEYS == 0) rocksdb_compact_range(db, NULL, 0, NULL, 0);
  }
  rocksdb_close(db);
  db = open_database();
  long first = 0, second = 0;
  for (int table = 0; table < TABLES; table++) {
    long opening = lookup(db, table * KEYS + 1000), open = lookup(db, table * KEYS + KEYS / 2);
    if (opening > first) first = opening;
    if (open > second) second = open;
  }
  printf("%ld %ld\n", first >> 10, second >> 10);
  rocksdb_close(db);
}
END
gcc -O1 partitions.c -Ienv/include -Lenv/lib -Wl,-rpath,"$work/env/lib" -lrocksdb -o partitions
read -r first second <<<"$(./partitions)"
echo "a lookup that opens its table reads $first KiB, and the next one $second KiB"
[ "$first" -gt 250 ] && [ "$second" -lt 20 ]
