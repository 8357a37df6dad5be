//! Derives the accent colours of both themes from the colour of a brand.
//!
//! Invariant: whatever the colour, text on and in the accents has a contrast of 4.5, and a control has
//! one of 3 on its surface (WCAG 2.2 §1.4.3 and §1.4.11). The ranges of luminance below follow from the
//! surfaces in `app/src/styles/tokens.css`, against which a test checks them.

use std::fmt;

const BLACK: Color = Color([0; 3]);
const WHITE: Color = Color([255; 3]);

/// A colour in sRGB: red, green and blue. `Display` gives `#rrggbb`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Color(pub [u8; 3]);

/// The colours of one theme that follow the brand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Palette {
    /// The background of buttons, under white text.
    pub accent: Color,
    /// The accent under the pointer.
    pub hover: Color,
    /// The colour of links and of the focus ring.
    pub link: Color,
    /// The background of selected items.
    pub soft: Color,
}

impl fmt::Display for Color {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.digits())
    }
}

impl Color {
    /// Parses `#rrggbb`. The number sign is optional.
    pub fn parse(text: &str) -> Option<Color> {
        let digits = text.strip_prefix('#').unwrap_or(text);
        let is_valid = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        let [_, red, green, blue] = u32::from_str_radix(digits, 16).ok().filter(|_| is_valid)?.to_be_bytes();
        Some(Color([red, green, blue]))
    }

    pub(crate) fn digits(self) -> String {
        let Color([red, green, blue]) = self;
        format!("{red:02x}{green:02x}{blue:02x}")
    }

    /// The relative luminance of WCAG, from 0 to 1.
    fn luminance(self) -> f64 {
        let [red, green, blue] = self.0.map(|channel| match f64::from(channel) / 255.0 {
            value if value <= 0.04045 => value / 12.92,
            value => ((value + 0.055) / 1.055).powf(2.4),
        });
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }

    /// Mixes `percent` of `other` in.
    fn mixed(mut self, other: Color, percent: u16) -> Color {
        for (own, other) in self.0.iter_mut().zip(other.0) {
            let sum = u16::from(*own) * (100 - percent) + u16::from(other) * percent;
            *own = u8::try_from(sum / 100).unwrap_or(u8::MAX);
        }
        self
    }

    /// The nearest shade or tint whose luminance is between `min` and `max`.
    fn within(self, min: f64, max: f64) -> Color {
        let toward = if self.luminance() > max { BLACK } else { WHITE };
        let mut steps = (0..=100).map(|percent| self.mixed(toward, percent));
        steps.find(|color| (min..=max).contains(&color.luminance())).unwrap_or(toward)
    }

    /// The palette of the light theme.
    pub fn light(&self) -> Palette {
        let accent = self.within(0.0, 0.175);
        let hover = accent.mixed(if accent.luminance() < 0.03 { WHITE } else { BLACK }, 15);
        // Yellow, green and cyan are light enough while they still glare.
        let soft = self.mixed(WHITE, 85).within(0.86, 1.0);
        Palette { accent, hover, link: self.within(0.0, 0.135), soft }
    }

    /// The palette of the dark theme.
    pub fn dark(&self) -> Palette {
        let accent = self.within(0.145, 0.18);
        let soft = accent.within(0.0, 0.021);
        Palette { accent, hover: accent.mixed(BLACK, 10), link: self.within(0.45, 1.0), soft }
    }

    /// The style sheet that overrides the design tokens. Its selectors outweigh theirs in any order.
    pub(crate) fn style_sheet(self) -> String {
        let rule = |(selector, Palette { accent, hover, link, soft }): (&str, Palette)| {
            format!(
                "{selector}{{--accent:{accent};--accent-hover:{hover};--info:{link};--info-soft:{soft}}}\n"
            )
        };
        [("html:root", self.light()), ("html:root[data-theme='dark']", self.dark())].map(rule).concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contrast(one: Color, other: Color) -> f64 {
        let [one, other] = [one, other].map(|color| color.luminance() + 0.05);
        one.max(other) / one.min(other)
    }

    /// The value of a design token in the light theme (0) or the dark one (1).
    fn token(name: &str, theme: usize) -> Color {
        let sheet = include_str!("../app/src/styles/tokens.css");
        Color::parse(&sheet.split(&format!("--{name}: ")).nth(theme + 1).unwrap()[..7]).unwrap()
    }

    #[test]
    fn every_colour_gives_enough_contrast_in_both_themes() {
        let levels = || (0..=u8::MAX).step_by(51);
        let pairs = levels().flat_map(|red| levels().map(move |green| (red, green)));
        for color in pairs.flat_map(|(red, green)| levels().map(move |blue| Color([red, green, blue]))) {
            for (theme, palette) in [color.light(), color.dark()].into_iter().enumerate() {
                let Palette { accent, hover, link, soft } = palette;
                let mut texts = vec![(WHITE, accent), (WHITE, hover), (link, soft)];
                texts.extend(["text", "text-muted"].map(|name| (token(name, theme), soft)));
                texts.extend(
                    ["background", "surface", "surface-hover"].map(|name| (link, token(name, theme))),
                );
                assert!(
                    texts.iter().all(|(text, behind)| contrast(*text, *behind) >= 4.5),
                    "{color} {theme}"
                );
                assert!(contrast(accent, token("surface", theme)) >= 3.0, "{color} {theme}");
            }
        }
    }

    #[test]
    fn the_background_of_a_bright_colour_is_pale() {
        assert_eq!(Color::parse("#ffe600").unwrap().light().soft.to_string(), "#fffbd8");
    }

    #[test]
    fn a_colour_that_needs_no_correction_stays() {
        assert_eq!(Color::parse("#0A7D55").unwrap().light().accent.to_string(), "#0a7d55");
        assert!(["#fff", "+0a7d5", "red", "#0a7d55;"].iter().all(|text| Color::parse(text).is_none()));
    }
}
