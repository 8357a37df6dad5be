#!/usr/bin/env bash
# With direct blob writes in RocksDB 11.8.1, a sync of the write-ahead log leaves the values unsynced.
#
# Expected: after FlushWAL(true), all earlier writes survive a power loss, as they do without the option.
#           The header says that such values cannot be recovered, so a killed process should lose them.
# Seen:     the log holds only a reference, and the call does not sync the blob file. Yet a killed process
#           finds the value again, so a test with SIGKILL does not reveal the missing sync.
# Needs micromamba, gcc and strace.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
micromamba create -q -y -p "$work/env" -c conda-forge rocksdb=11.8.1 >/dev/null
cat >direct.c <<'END'
#include <rocksdb/c.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char value[100000];

int main(int count, char **arguments) {
  char *error = NULL;
  size_t length = 0;
  rocksdb_options_t *options = rocksdb_options_create();
  rocksdb_options_set_create_if_missing(options, 1);
  rocksdb_options_set_enable_blob_files(options, 1);
  rocksdb_options_set_enable_blob_direct_write(options, 1);
  rocksdb_options_set_allow_concurrent_memtable_write(options, 0);
  rocksdb_t *db = rocksdb_open(options, "db", &error);
  if (error) return 1;
  if (strcmp(arguments[1], "write") == 0) {
    rocksdb_put(db, rocksdb_writeoptions_create(), "key", 3, value, sizeof value, &error);
    if (!error) rocksdb_flush_wal(db, 1, &error);
    _exit(error != NULL);
  }
  rocksdb_get(db, rocksdb_readoptions_create(), "key", 3, &length, &error);
  printf("%zu\n", length);
  fflush(stdout);
  _exit(error != NULL);
}
END
gcc direct.c -Ienv/include -Lenv/lib -Wl,-rpath,"$work/env/lib" -lrocksdb -o direct
strace -f -y -e trace=fsync,fdatasync -o syncs ./direct write
log_syncs=$(grep -c '\.log>' syncs || true)
blob_syncs=$(grep -c '\.blob>' syncs || true)
log_bytes=$(cat db/*.log | wc -c)
recovered=$(./direct read)
echo "syncs of the log: $log_syncs, of blob files: $blob_syncs; log: $log_bytes bytes; recovered: $recovered bytes"
[ "$log_syncs" -ge 1 ] && [ "$blob_syncs" = 0 ] && [ "$log_bytes" -lt 100 ] && [ "$recovered" = 100000 ]
