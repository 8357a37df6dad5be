//! Packed chunks: any bytes are restored exactly, and any bytes can be read as a packed value.

pub fn run(data: &[u8]) {
    assert!(estafette_storage::survives_packing(data));
}
