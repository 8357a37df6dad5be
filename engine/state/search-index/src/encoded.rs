//! Removes large blocks of base64 from a text, such as an image in a `data:` URL.
//!
//! Nobody searches for their letters, which contain almost every short word by chance. Their "words"
//! would take as much space in the index as the message itself.

/// A shorter block stays, so that keys, certificates and tokens can be found.
const BLOCK_MIN_BYTES: usize = 16 << 10;
/// A shorter line is no encoded data, even if it touches a block.
const LINE_MIN_BYTES: usize = 60;

/// Replaces each long line of each block with a space.
pub(crate) fn without_encoded_data(text: String) -> String {
    let bytes = text.as_bytes();
    let mut kept = String::new();
    let mut copied = 0;
    // Every block covers one of these positions, so ordinary text is hardly read.
    let mut probe = BLOCK_MIN_BYTES - 1;
    while let Some((before, after)) = bytes.split_at_checked(probe) {
        let start = probe - before.iter().rev().take_while(|byte| is_in_block(**byte)).count();
        let end = probe + after.iter().take_while(|byte| is_in_block(**byte)).count();
        let lines = || text.get(start..end).unwrap_or_default().split_inclusive('\n');
        let is_data = |line: &&str| line.len() >= LINE_MIN_BYTES && !is_hexadecimal(line);
        if lines().filter(is_data).map(str::len).sum::<usize>() >= BLOCK_MIN_BYTES {
            kept.push_str(text.get(copied..start).unwrap_or_default());
            kept.extend(lines().map(|line| if is_data(&line) { " " } else { line }));
            copied = end;
        }
        probe = end + BLOCK_MIN_BYTES;
    }
    if copied == 0 { text } else { kept + text.get(copied..).unwrap_or_default() }
}

/// People do search in a list of checksums. A line without digits is rather the base64 of zeros.
fn is_hexadecimal(line: &str) -> bool {
    let line = line.trim_ascii_end();
    line.bytes().all(|byte| byte.is_ascii_hexdigit()) && line.bytes().any(|byte| byte.is_ascii_digit())
}

fn is_in_block(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'=' | b'\r' | b'\n')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_blocks_are_removed() {
        let line = format!("{}\r\n", "QUJD+/".repeat(12));
        let words =
            |text: String| without_encoded_data(text).split_whitespace().collect::<Vec<_>>().join(" ");
        let block = line.repeat(300);
        assert_eq!(words(format!("é Hello\r\n{block}Bye\r\n{block}Ann")), "é Hello Bye Ann");
        assert_eq!(
            words(format!("<img src='data:,{}'>é", "A".repeat(BLOCK_MIN_BYTES))),
            "<img src='data:, '>é"
        );
        for text in
            [line.repeat(200), "name\r\n".repeat(9000), "東".repeat(20_000), "some words ".repeat(9000)]
        {
            assert_eq!(without_encoded_data(text.clone()), text);
        }
    }
}
