//! `setup-file.md`, from the schema that `troupe export --schema` prints.

use std::fmt::Write as _;

use troupe_protocol::setup::Setup;

use super::{compare_or_write, schema};

const INTRODUCTION: &str = "\
# Setup file

The tables and fields of a [setup file](../setup.md). The types are those of its JSON schema, which `troupe export --schema` prints:
an object is a table of TOML.
";

#[test]
fn the_page_has_every_table() {
    let root = Setup::json_schema();
    let mut page = INTRODUCTION.to_owned();
    for (name, table) in root["properties"].as_object().unwrap() {
        let (header, object) = match table.get("additionalProperties") {
            Some(object) => (format!("{name}.NAME"), object),
            None => (name.clone(), table),
        };
        let description = schema::description(table);
        let fields = schema::fields(schema::resolved(object, &root), &root);
        let _ = write!(page, "\n## {name}\n\n`[{header}]`: {description}\n\n{fields}");
    }
    compare_or_write("setup-file.md", "protocol/src/setup.rs", &page);
}
