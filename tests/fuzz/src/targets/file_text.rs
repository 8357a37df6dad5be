//! Reads the text of an arbitrary file, and of a PDF whose page has arbitrary content.
//!
//! The process that the server starts for this bounds time and memory, so only panics are of interest.

pub(super) fn run(data: &[u8]) {
    let _ = estafette_file_text::extract(data, &mut std::io::sink());
    let mut text = Vec::new();
    let _ = estafette_file_text::extract(&page_with(data), &mut text);
    assert!(str::from_utf8(&text).is_ok());
}

/// The reader rebuilds the missing table of objects.
fn page_with(content: &[u8]) -> Vec<u8> {
    let head = format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n\
        2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
        3 0 obj <</Type/Page/Parent 2 0 R/Contents 4 0 R\
        /Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj\n\
        4 0 obj <</Length {}>> stream\n",
        content.len()
    );
    [head.as_bytes(), content, b"\nendstream endobj\ntrailer <</Root 1 0 R>>\n%%EOF\n"].concat()
}
