//! Writes the example of a settings file from the declarations.

use crate::Catalogue;
use estafette_types::setting::{Declaration, Kind, Scope};
use serde_json::Value;

const LINE_MAX_CHARS: usize = 100;

const HEAD: &str = r#"# Settings of Estafette
#
# Every setting is optional and is shown here with its default. To change one, remove the leading
# '#'. Unknown keys are an error. Validate a file with `estafette config check FILE`.
#
# Most settings are shared by all nodes, and are best changed with `estafette config set` or in the
# manager. In this file, a shared setting takes effect once the files of all running nodes agree on
# it. The settings of one node say so, and only this file can set them.
#
# SIGHUP reloads this file and the certificates. The log names each changed setting that needs a
# restart instead.
#
# Sizes are written as "512B", "64KiB", "256MiB" or "1.5GiB". All units are powers of 1024, so "1M"
# and "1MB" also mean "1MiB". A bare integer is a number of bytes. The maximum is 1024TiB.
#
# Durations are written as "500ms", "30s", "15m", "2h", "5d" or "1h 30m". Only 0 needs no unit. The
# resolution is one millisecond, and the maximum is 3650d.
"#;

impl Catalogue {
    /// Returns a settings file in which every setting is described, and commented out.
    pub fn example(&self) -> String {
        let mut file = HEAD.to_owned();
        for section in &self.sections {
            file += &format!("\n{}[{}]\n", comment(&section.text), section.name);
            // In TOML, a key after a list of tables would belong to its last table.
            let (lists, plain): (Vec<_>, Vec<_>) =
                section.settings.iter().partition(|setting| matches!(setting.kind, Kind::Tables(_)));
            for setting in plain {
                file += &format!("\n{}", entry(setting, scope_note(setting.scope)));
            }
            for setting in lists {
                let Kind::Tables(table) = &setting.kind else { continue };
                let text = format!("{}{}", table.text, scope_note(setting.scope));
                file += &format!("\n{}#[[{}]]\n", comment(&text), table.name);
                for field in &table.settings {
                    file += &entry(
                        field,
                        if field.scope == setting.scope { "" } else { " Only a file can set it." },
                    );
                }
            }
        }
        file
    }
}

fn scope_note(scope: Scope) -> &'static str {
    match scope {
        Scope::Cluster => "",
        Scope::Node => " A setting of one node.",
        Scope::NodeAtStart => " A setting of one node, which needs a restart.",
    }
}

fn entry(setting: &Declaration, note: &str) -> String {
    let range = setting.range.as_ref().map(|range| format!(" Range: {range}.")).unwrap_or_default();
    let value = setting.example.as_ref().unwrap_or(&setting.default);
    format!("{}#{} = {}\n", comment(&format!("{}{range}{note}", setting.text)), setting.name, to_toml(value))
}

/// The JSON of a number, a boolean or a string is also its TOML.
fn to_toml(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", items.iter().map(to_toml).collect::<Vec<_>>().join(", ")),
        other => other.to_string(),
    }
}

/// Wraps a paragraph into comment lines.
fn comment(text: &str) -> String {
    let mut lines = String::new();
    let mut line = "#".to_owned();
    for word in text.split_whitespace() {
        if line.chars().count() + 1 + word.chars().count() > LINE_MAX_CHARS {
            lines += &std::mem::replace(&mut line, "#".to_owned());
            lines.push('\n');
        }
        line += &format!(" {word}");
    }
    format!("{lines}{line}\n")
}
