//! Puts a brand into the start page and the manifest, so that the default never shows first.
//!
//! Invariant: no text of a brand reaches a page unescaped. Customers choose these texts.

use crate::palette::Color;
use crate::texts::LanguageChoice;
use serde_json::{Value, json};

/// The path below which logos and the style sheets of colours are served.
pub const BRANDING_PATH: &str = "/branding/";
const DEFAULT_NAME: &str = "Estafette";
const DEFAULT_TITLE: &str = "<title>Estafette</title>";

/// The appearance of the pages. `None` keeps the default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Look {
    /// The name of the service.
    pub name: Option<String>,
    /// The absolute path of the logo.
    pub logo_path: Option<String>,
    /// The colour from which the accents are derived.
    pub color: Option<Color>,
    /// The URL of a help page.
    pub help_url: Option<String>,
    /// The languages that the pages offer.
    pub languages: Vec<LanguageChoice>,
}

/// Escapes a text for an element or a quoted attribute.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

impl Look {
    /// Rewrites the start page. `app/src/branding.ts` reads the element `application-name`, and
    /// `app/src/i18n/languages.ts` reads `languages`.
    pub(crate) fn start_page(&self, html: &str) -> String {
        let name = escape(self.name.as_deref().unwrap_or(DEFAULT_NAME));
        let [logo, help] =
            [&self.logo_path, &self.help_url].map(|text| escape(text.as_deref().unwrap_or("")));
        let mut head = vec![
            format!("<title>{name}</title>"),
            format!(
                r#"<meta name="application-name" content="{name}" data-logo="{logo}" data-help="{help}" />"#
            ),
        ];
        let languages =
            self.languages.iter().map(|it| json!({"tag": it.tag, "name": it.name, "version": it.version}));
        let languages = escape(&Value::from_iter(languages).to_string());
        head.push(format!(r#"<meta name="languages" content="{languages}" />"#));
        if let Some(color) = self.color {
            head.push(format!(r#"<link rel="stylesheet" href="{BRANDING_PATH}{}.css" />"#, color.digits()));
        }
        let icons =
            if logo.is_empty() { &[][..] } else { &[r#"rel="icon""#, r#"rel="apple-touch-icon""#][..] };
        head.extend(icons.iter().map(|relation| format!(r#"<link {relation} href="{logo}" />"#)));
        let kept = html.split_inclusive('>').filter(|tag| !icons.iter().any(|icon| tag.contains(icon)));
        kept.collect::<String>().replacen(DEFAULT_TITLE, &head.concat(), 1)
    }

    /// Rewrites the web app manifest; `None` if it is no JSON object.
    pub(crate) fn manifest(&self, text: &[u8]) -> Option<Vec<u8>> {
        let Value::Object(mut members) = serde_json::from_slice(text).ok()? else { return None };
        let name = self.name.as_ref().map(|name| json!(name));
        let changes = [
            ("name", name.clone()),
            ("short_name", name),
            ("theme_color", self.color.map(|color| json!(color.to_string()))),
            ("icons", self.logo_path.as_ref().map(|path| json!([{"src": path, "sizes": "any"}]))),
        ];
        members.extend(changes.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))));
        serde_json::to_vec(&members).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = include_str!("../app/index.html");

    #[test]
    fn the_start_page_has_the_brand_and_nothing_of_the_default() {
        let look = Look {
            name: Some("A & \"B\" <i>".into()),
            logo_path: Some("/branding/0-ab".into()),
            color: Color::parse("#0a7d55"),
            help_url: Some("https://help.example/?a=\"b".into()),
            languages: Vec::new(),
        };
        let page = look.start_page(PAGE);
        assert!(page.contains("<title>A &amp; &quot;B&quot; &lt;i&gt;</title>"), "{page}");
        assert!(page.contains("?a=&quot;b") && page.contains("/branding/0a7d55.css"));
        assert!(!page.contains(DEFAULT_NAME) && !page.contains("logo.svg") && !page.contains("maskable"));
        assert!(Look::default().start_page(PAGE).contains("logo.svg"));
    }
}
