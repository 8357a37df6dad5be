//! The objects of a backup repository after decryption: packs, nodes, indexes, manifests and checks.

pub(super) fn run(input: &[u8]) {
    estafette_backup::parse_any(input);
}
