"""Searches the files of a data directory for words, as somebody with the disk could.

This module decodes the files of the store without its code or RocksDB, so it also sees deleted and overwritten values. A file of a
known kind that it cannot decode fails the test. Stop the node first.
"""

import base64
import ctypes
import pathlib
import struct

from reference import ROOT

# apt and dpkg depend on these libraries.
LZ4, ZSTD = ctypes.CDLL("liblz4.so.1"), ctypes.CDLL("libzstd.so.1")
ZSTD.ZSTD_createDCtx.restype, ZSTD.ZSTD_decompress_usingDict.restype = ctypes.c_void_p, ctypes.c_ssize_t
ZSTD.ZSTD_decompress_usingDict.argtypes = [ctypes.c_void_p] + [ctypes.c_char_p, ctypes.c_size_t] * 3
CONTEXT = ZSTD.ZSTD_createDCtx()
DICTIONARY = b"\r\n".join((ROOT / "storage/src/packed/dictionary.txt").read_bytes().splitlines())
CHUNK_BYTES, LOG_BLOCK_BYTES, TABLE_FOOTER_BYTES = 256 * 1024, 32 * 1024, 53
CHUNK_MARKER = bytes.fromhex("e57afe77")
TWO_LEVEL_INDEX = 2
# The types of the entries that delete a key.
DELETIONS = (0, 7)


def lz4(data, size):
    out = ctypes.create_string_buffer(size)
    length = LZ4.LZ4_decompress_safe(data, out, len(data), size)
    return out.raw[:length] if length >= 0 else None


def zstd(data, size):
    out = ctypes.create_string_buffer(size)
    length = ZSTD.ZSTD_decompress_usingDict(CONTEXT, out, size, data, len(data), DICTIONARY, len(DICTIONARY))
    return out.raw[:length] if length >= 0 else None


class Reader:
    def __init__(self, data, at=0):
        self.data, self.at = data, at

    def __bool__(self):
        return self.at < len(self.data)

    def take(self, count):
        self.at += count
        return self.data[self.at - count:self.at]

    def varint(self):
        [byte] = self.take(1)
        return byte if byte < 128 else byte - 128 + (self.varint() << 7)


def unpacked(value):
    """Yields the content of the segments at the start of a value, if it is a packed chunk of a message."""
    reader = Reader(value)
    while len(head := reader.take(12)) == 12:
        length, size = int.from_bytes(head[2:5], "big"), int.from_bytes(head[9:], "big")
        if head[0] > 2 or not 0 < size <= length <= CHUNK_BYTES:
            return
        stored = bytes(reader.take(size))
        content = (zstd, lz4)[head[0] - 1](stored, length) if head[0] else stored
        if content is None:
            return
        yield content
        if head[1]:
            yield base64.b64encode(content)


def records(data):
    """Yields the records of a write-ahead log or a MANIFEST, whose fragments are joined."""
    record = b""
    for start in range(0, len(data), LOG_BLOCK_BYTES):
        block = Reader(data[start:start + LOG_BLOCK_BYTES])
        while len(head := block.take(7)) == 7 and head[6]:
            record += block.take(int.from_bytes(head[4:6], "little"))
            if head[6] in (1, 4):
                yield record
                record = b""


def log(data):
    """Yields the keys and values of the write batches. A tag says whether a column family and a value follow."""
    tags = {0: (0, 1), 1: (0, 2), 2: (0, 2), 4: (1, 1), 5: (1, 2), 6: (1, 2), 14: (1, 2), 15: (0, 2)}
    for record in records(data):
        batch = Reader(record, 12)
        while batch:
            has_family, fields = tags[batch.varint()]
            batch.take(has_family)
            for _ in range(fields):
                yield batch.take(batch.varint())


def entries(data, offset, size, is_index=False):
    """Yields the whole keys and the values in a block of an SST file."""
    block, compression = data[offset:offset + size], data[offset + size]
    if compression:
        reader = Reader(block)
        length = reader.varint()
        block = {4: lz4, 7: zstd}[compression](block[reader.at:], length)
    restarts = int.from_bytes(block[-4:-1], "little")
    reader, key = Reader(block[:-4 * (restarts + 1)]), b""
    while reader:
        shared, own, length = reader.varint(), reader.varint(), None if is_index else reader.varint()
        key = key[:shared] + reader.take(own)
        yield key, (reader.varint(), reader.varint()) if is_index else reader.take(length)


def layout(data):
    """Returns the properties of an SST file of format 6, the keys of its index, and the places of its data blocks."""
    footer = len(data) - TABLE_FOOTER_BYTES
    size, version = struct.unpack_from("<13xI24xI", data, footer)
    assert version == 6
    places = {name: Reader(place) for name, place in entries(data, footer - 5 - size, size)}
    places = {name: (place.varint(), place.varint()) for name, place in places.items()}
    properties = dict(entries(data, *places[b"rocksdb.properties"]))
    index_type = properties[b"rocksdb.block.based.table.index.type"]
    separators = []
    blocks = [places[b"rocksdb.index"]]
    for _ in range(2 if int.from_bytes(index_type, "little") == TWO_LEVEL_INDEX else 1):
        index = [entry for block in blocks for entry in entries(data, *block, is_index=True)]
        separators += [separator for separator, _ in index]
        blocks = [block for _, block in index]
    return properties, separators, blocks


def table(data):
    """Yields the keys and values of an SST file, and the keys of its index."""
    _, separators, blocks = layout(data)
    yield from separators
    for block in blocks:
        for entry in entries(data, *block):
            yield from entry


def row_keys(node):
    """Returns the column family and the key of each row. Run `store compact` before the node stops."""
    newest = {}
    for path in node.data.glob("store/db/*.sst"):
        data = path.read_bytes()
        properties, _, blocks = layout(data)
        family = properties[b"rocksdb.column.family.name"].decode()
        for block in blocks:
            for key, _ in entries(data, *block):
                # The last eight bytes are the type of the entry, and its sequence number above that.
                name, version = (family, key[:-8]), int.from_bytes(key[-8:], "little")
                newest[name] = max(version, newest.get(name, 0))
    return {name for name, version in newest.items() if version & 0xFF not in DELETIONS}


def blobs(data):
    reader = Reader(data[30:-32])
    while reader:
        for length in struct.unpack("<QQ16x", reader.take(32)):
            yield reader.take(length)


def chunks(data):
    """Yields the bytes behind each marker of a chunk, in a content file or in a redo row."""
    start = -1
    while (start := data.find(CHUNK_MARKER, start + 1)) >= 0:
        yield memoryview(data)[start + len(CHUNK_MARKER):][:CHUNK_BYTES]


def decoded(path):
    """Returns the bytes of a file, followed by all that they decode to."""
    data = path.read_bytes()
    decoder = records if path.name.startswith("MANIFEST") else {".log": log, ".sst": table, ".blob": blobs}.get(path.suffix)
    values = [data, *(decoder(data) if decoder and path.parent.name == "db" else [])]
    packed = values + [chunk for value in values for chunk in chunks(value)]
    return b"\n".join(values + [part for value in packed for part in unpacked(value)])


def content_files(node):
    """Lists the files that hold the content of a node's messages."""
    return sorted(node.data.glob("store/content/*.content"))


def largest_content_file(node):
    return max(content_files(node), key=lambda path: path.stat().st_size)


def find(folder, words, skips_unfinished=False):
    """Maps each word that occurs to the files that hold it. Text matches in any case, and bytes match exactly.

    A killed node can leave unfinished files. Only a search that expects a hit may skip them.
    """
    found = {}
    for path in sorted(pathlib.Path(folder).rglob("*")):
        if path.is_file() and path.parent.name != "reserve":
            try:
                content = decoded(path)
            except (struct.error, AssertionError):
                if skips_unfinished:
                    continue
                raise
            lower = content.lower()
            for word in words:
                if word in content if isinstance(word, bytes) else word.lower().encode() in lower:
                    found.setdefault(word, []).append(str(path.relative_to(folder)))
    return found
