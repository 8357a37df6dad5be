//! Recognizes the lines with which a mailer introduces a quotation, a forwarded message or a signature.

use super::Line;

/// The first words of attribution lines, such as "On 4 January, Ann wrote:".
const OPENERS: &str = "on le am op el il em den";
/// Their verbs, in lower case.
const VERBS: &str = "wrote writes écrit schrieb schreef geschreven escribió scritto escreveu skrev \
    napisał napisał(a) писал писал(а) пишет 写道";
/// The names that mailers give to the fields of a quoted header, in lower case.
const FROM_FIELDS: &str = "from de von van da od";
const OTHER_FIELDS: &str = "to cc date sent subject reply-to importance à pour envoyé objet sujet an datum \
    gesendet betreff aan verzonden onderwerp para enviado fecha asunto a inviato data oggetto";
/// The longest attribution, in bytes.
const ATTRIBUTION_MAX_BYTES: usize = 300;

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// The name of the header field that a line seems to be, in lower case.
fn field_name(text: &str) -> Option<String> {
    let (name, _) = text.split_once(':').filter(|(name, _)| name.len() < 20)?;
    Some(name.trim().trim_matches('*').trim().to_lowercase())
}

fn opens_attribution(text: &str) -> bool {
    let mut words = text.split_whitespace();
    words.next().is_some_and(|first| {
        first.starts_with(char::is_uppercase) && is_among(OPENERS, &first.to_lowercase())
    }) && words.take(3).any(|word| word.contains(|sign: char| sign.is_ascii_digit()))
}

/// Whether a line begins something new, and so cannot be the rest of a wrapped line.
pub(super) fn begins_part(text: &str) -> bool {
    text.starts_with("--") || is_field(text) || opens_attribution(text)
}

/// Whether a line is a field of a quoted header.
pub(super) fn is_field(text: &str) -> bool {
    field_name(text).is_some_and(|name| is_among(FROM_FIELDS, &name) || is_among(OTHER_FIELDS, &name))
}

/// Whether the first of `lines` begins the header of a quoted or forwarded message. A sender and a
/// date could also be those of a parcel, so the header must have three fields or an address.
pub(super) fn begins_header(lines: &[Line]) -> bool {
    let Some((first, rest)) = lines.split_first() else { return false };
    let fields = rest.iter().filter(|line| !line.text.is_empty()).take_while(|line| is_field(&line.text));
    field_name(&first.text).is_some_and(|name| is_among(FROM_FIELDS, &name))
        && fields.take(2).count() + usize::from(first.text.contains('@')) >= 2
}

/// Whether a line announces such a header, as "----- Original Message -----" does.
pub(super) fn announces_header(text: &str, following: &[Line]) -> bool {
    let text = text.trim();
    let is_title = (text.starts_with("--") && text.ends_with("--"))
        || (text.ends_with(':')
            && text.split_whitespace().count() <= 6
            && text.to_lowercase().contains("message"));
    let mut next = following.iter().filter(|line| !line.text.is_empty());
    is_title && next.next().is_some_and(|line| is_field(&line.text))
}

/// Returns how many of the first `lines` are an attribution. In any language, it ends with a colon and
/// names a time or an address. It either has a known verb, or stands before a quotation.
pub(super) fn attribution_lines(lines: &[Line]) -> usize {
    let is_opened = lines.first().is_some_and(|first| opens_attribution(&first.text));
    let mut text = String::new();
    // Only a line with a known beginning is taken for the first half of a wrapped attribution.
    for (index, line) in lines.iter().enumerate().take(if is_opened { 3 } else { 1 }) {
        if line.is_quoted || line.text.is_empty() || text.len() + line.text.len() > ATTRIBUTION_MAX_BYTES {
            break;
        }
        text.push_str(&line.text.to_lowercase());
        text.push(' ');
        let Some(body) = text.trim_end().strip_suffix([':', '：']) else { continue };
        let next = lines.iter().skip(index + 1).find(|line| line.is_quoted || !line.text.is_empty());
        let has_verb = body.split_whitespace().any(|word| is_among(VERBS, word));
        let has_origin =
            is_opened || body.contains('@') || body.matches(|sign: char| sign.is_ascii_digit()).count() >= 6;
        let signs = [has_verb, has_origin, next.is_some_and(|line| line.is_quoted)];
        return if signs.into_iter().filter(|sign| *sign).count() >= 2 { index + 1 } else { 0 };
    }
    0
}
