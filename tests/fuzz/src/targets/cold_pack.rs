//! The cold tier: a frame of a pack after decryption, the name of a pack, and the summary of a message.

pub(super) fn run(input: &[u8]) {
    estafette_cold_tier::parse_any(input);
}
