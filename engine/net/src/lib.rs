//! DNS look-ups and guarded connections to hosts on the internet.
#![forbid(unsafe_code)]
