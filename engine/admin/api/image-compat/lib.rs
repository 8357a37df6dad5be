//! Stands in for `image` 0.24, which `captcha` 1.0 requires, so that the program has one image library.
//!
//! These are all the items that `captcha` uses. Remove this crate when `captcha` accepts 0.25.

pub use current::{ImageBuffer, ImageResult, Rgb, RgbImage, load_from_memory};
