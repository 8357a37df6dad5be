//! The objects of a backup repository after decryption: packs, nodes, indexes, manifests and checks.
//! The input is also read as the archive of an image.
//! The input is also resealed as a row that begins with a sealed secret.

use estafette_directory::DataKey;

pub(super) fn run(input: &[u8]) {
    estafette_backup::parse_any(input);
    let key = DataKey::default();
    let mut row = [key.id().as_slice(), input].concat();
    let _ = key.reseal(&key, &mut row);
    assert!(row.ends_with(input));
}
