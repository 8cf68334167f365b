//! `web/schemas.json`: the schemas of the OpenAPI document, from which the web UI generates its types without a running node.

use troupe_edge_api::rest::openapi;

use super::compare_or_write_file;

#[test]
fn the_web_ui_has_the_schemas_of_the_api() {
    let mut lines = Vec::new();
    for (name, schema) in openapi::document().components.unwrap().schemas {
        lines.push(format!("\"{name}\": {}", serde_json::to_string(&schema).unwrap()));
    }
    let json = format!("{{\n{}\n}}\n", lines.join(",\n"));
    compare_or_write_file("web/schemas.json", "the OpenAPI document", &json);
}
