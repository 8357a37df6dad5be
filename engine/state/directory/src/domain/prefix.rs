//! Derives the prefix of usernames from the name of a domain.
//!
//! Invariant: the result is part of applying a command, so a changed table needs a new cluster format.

use estafette_types::Domain;
use unicode_normalization::UnicodeNormalization;

/// The longest derived prefix before its suffix is added.
const DERIVED_PREFIX_MAX: usize = 16;
/// The prefix of a name that yields no letter, such as one in Chinese or Arabic.
const FALLBACK: &str = "mail";

/// The usual ASCII spelling of the Latin, Greek and Cyrillic letters that have no decomposition.
const SPELLINGS: &str = "ß=ss æ=ae œ=oe ø=o đ=d ð=d þ=th ł=l ħ=h ı=i ŋ=n ə=e \
    α=a β=v γ=g δ=d ε=e ζ=z η=i θ=th ι=i κ=k λ=l μ=m ν=n ξ=x ο=o π=p ρ=r σ=s ς=s τ=t υ=y φ=f χ=ch ψ=ps ω=o \
    а=a б=b в=v г=g д=d е=e ж=zh з=z и=i к=k л=l м=m н=n о=o п=p р=r с=s т=t у=u ф=f х=kh ц=ts ч=ch ш=sh \
    щ=shch ы=y э=e ю=yu я=ya і=i є=ye ґ=g ј=j љ=lj њ=nj ђ=dj ћ=c џ=dz ѕ=dz";

fn spelling(letter: char) -> Option<&'static str> {
    SPELLINGS.split(' ').find_map(|pair| pair.strip_prefix(letter)?.strip_prefix('='))
}

/// Derives a prefix from the first label of a name: `example.org` gives `example`, and `café.test`
/// gives `cafe`. Accents and the letters of other scripts are left out.
pub(crate) fn derive_prefix(name: &Domain) -> String {
    let mut kept = String::new();
    for letter in name.as_str().split('.').next().unwrap_or_default().nfd() {
        if letter.is_ascii_alphanumeric() {
            kept.push(letter);
        } else {
            kept.push_str(spelling(letter).unwrap_or_default());
        }
    }
    let kept = kept.trim_start_matches(|c: char| c.is_ascii_digit());
    let cut = kept.get(..DERIVED_PREFIX_MAX).unwrap_or(kept);
    let cut = cut.trim_end_matches(|c: char| c.is_ascii_digit());
    if cut.is_empty() { FALLBACK } else { cut }.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_comes_from_the_unicode_form() {
        for (name, prefix) in [
            ("café.test", "cafe"),
            ("xn--caf-dma.test", "cafe"),
            ("Bücher.example", "bucher"),
            ("straße.example", "strasse"),
            ("łódź.example", "lodz"),
            ("почта.example", "pochta"),
            ("δοκιμή.example", "dokimi"),
            ("shop東京.example", "shop"),
            ("東京.example", "mail"),
        ] {
            assert_eq!(derive_prefix(&Domain::parse(name).unwrap()), prefix, "{name}");
        }
    }
}
