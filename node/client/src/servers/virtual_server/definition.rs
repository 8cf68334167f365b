//! The definition of a virtual server in a file, TOML or JSON. Errors name the place in the file and what is valid.

use std::path::Path;

use toml::de::{DeTable, DeValue};
use troupe_protocol::text::{line_and_column, nearest};
use troupe_protocol::{
    known_fields::{KnownFields, field_names},
    virtual_server::{VirtualDefinition, VirtualItem},
};

use crate::error::CliError;

/// Reads a definition. JSON begins with a brace, which no TOML does.
pub fn read(file: &Path, text: &str) -> Result<VirtualDefinition, CliError> {
    let is_json = text.trim_start().starts_with('{');
    let read = if is_json {
        serde_json::from_str(text).map_err(|error| error.to_string())
    } else {
        toml::from_str(text).map_err(|error| error.to_string())
    };
    let read = read.map(|KnownFields(definition)| definition);
    read.map_err(|error| {
        let file = file.display();
        CliError::Usage(match unknown_field(&error) {
            Some(path) => {
                let place = if is_json { None } else { place_of(text, path) };
                format!("{file}{}: {}", place.unwrap_or_default(), describe_unknown(path))
            }
            None => format!("cannot read {file}: {error}"),
        })
    })
}

/// The path in an error about an unknown field, such as `items.1.az`.
fn unknown_field(error: &str) -> Option<&str> {
    error.strip_prefix("unknown field `")?.split('`').next()
}

/// Names the field that is meant, or all fields.
fn describe_unknown(path: &str) -> String {
    let (known, section) = if path.starts_with("items.") {
        (field_names::<VirtualItem>(), " in [[items]]")
    } else {
        (field_names::<VirtualDefinition>(), "")
    };
    let name = path.rsplit('.').next().unwrap_or(path);
    match nearest(name, known.iter().copied()) {
        Some(meant) => format!("unknown field `{name}`{section}; did you mean `{meant}`?"),
        None => format!("unknown field `{name}`{section}; allowed: {}", known.join(", ")),
    }
}

/// Line and column of a field in a TOML document: `:13:1`.
fn place_of(text: &str, path: &str) -> Option<String> {
    let document = DeTable::parse(text).ok()?;
    let (line, column) = line_and_column(text, offset_of(document.get_ref(), path)?);
    Some(format!(":{line}:{column}"))
}

fn offset_of(table: &DeTable<'_>, path: &str) -> Option<usize> {
    let Some((name, rest)) = path.split_once('.') else {
        return Some(table.get_key_value(path)?.0.span().start);
    };
    match table.get(name)?.get_ref() {
        DeValue::Table(table) => offset_of(table, rest),
        DeValue::Array(items) => {
            let (index, rest) = rest.split_once('.')?;
            let item = items.get(index.parse::<usize>().ok()?)?;
            offset_of(item.get_ref().as_table()?, rest)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn refused(text: &str) -> String {
        read(Path::new("desk.toml"), text).unwrap_err().to_string()
    }

    #[test]
    fn a_misspelt_field_comes_with_its_place_and_the_right_name() {
        let item = "server = \"a\"\nname = \"b\"\n";
        assert_eq!(
            refused(&format!(
                "[[items]]\n{item}\n[[items]]\n{item}  descripton = \"x\"\n"
            )),
            "desk.toml:8:3: unknown field `descripton` in [[items]]; did you mean `description`?"
        );
        assert_eq!(
            refused(&format!("titel = \"x\"\n[[items]]\n{item}")),
            "desk.toml:1:1: unknown field `titel`; did you mean `title`?"
        );
        let text = refused(&format!("[[items]]\n{item}az = \"x\""));
        assert!(
            text.starts_with("desk.toml:4:1: ") && text.contains("allowed: kind, server, name, as, "),
            "{text}"
        );
        let json = r#"{"items": [{"server": "a", "name": "b", "titel": "x"}]}"#;
        assert_eq!(
            refused(json),
            "desk.toml: unknown field `titel` in [[items]]; did you mean `title`?"
        );
    }

    #[test]
    fn other_errors_name_the_line_too() {
        let text = refused("[[items]]\nserver = 5\nname = \"b\"");
        assert!(text.contains("line 2"), "{text}");
    }
}
