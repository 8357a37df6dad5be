//! The Fluent texts of mail that the server writes: DSNs and notices.

use estafette_directory::Language;
use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource};

/// The texts of one language.
pub struct Texts(FluentBundle<FluentResource>);

impl Texts {
    /// Parses the content of a `.ftl` file. Malformed messages are left out, so the owner of a file
    /// tests it with [`Texts::ids`].
    pub fn load(language: Language, source: &str) -> Texts {
        let locale: unic_langid::LanguageIdentifier = language.as_str().parse().unwrap_or_default();
        let mut bundle = FluentBundle::new_concurrent(vec![locale]);
        // In plain text, the bidirectional isolates show as boxes and become part of links.
        bundle.set_use_isolating(false);
        bundle.add_resource_overriding(
            FluentResource::try_new(source.to_owned()).unwrap_or_else(|(valid, _)| valid),
        );
        Texts(bundle)
    }

    /// Formats a message with its variables. An unknown message yields its `id`.
    pub fn get(&self, id: &str, variables: &[(&str, &str)]) -> String {
        let Some(pattern) = self.0.get_message(id).and_then(|message| message.value()) else {
            return id.to_owned();
        };
        let variables: FluentArgs<'_> = variables.iter().copied().collect();
        self.0.format_pattern(pattern, Some(&variables), &mut Vec::new()).into_owned()
    }

    /// Lists the message IDs of a `.ftl` file in their order; `None` if it has a syntax error.
    pub fn ids(source: &str) -> Option<Vec<&str>> {
        FluentResource::try_new(source.to_owned()).ok()?;
        let starts = source.lines().filter(|line| line.starts_with(|c: char| c.is_ascii_lowercase()));
        Some(starts.filter_map(|line| Some(line.split_once(" =")?.0)).collect())
    }
}
