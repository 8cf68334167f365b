#![allow(clippy::unwrap_used)]

use fastrand::Rng;
use serde_json::json;

use super::*;
use rules::{broken_by, has_free_object};

pub(crate) mod rules;

fn written(schema: &Value) -> Value {
    accepted_everywhere(schema, FreeObjects::Described).unwrap()
}

/// How a property of this schema is described.
fn property(schema: Value) -> Value {
    written(&json!({ "type": "object", "properties": { "a": schema } }))["properties"]["a"].clone()
}

#[test]
fn an_object_always_has_properties() {
    let empty = json!({ "type": "object", "properties": {} });
    for schema in [
        json!({ "type": "object" }),
        json!({ "type": "object", "properties": null }),
        json!({}),
        json!(null),
        json!("text"),
        json!({ "type": "string" }),
        json!({ "type": "object", "properties": {}, "$schema": "http://json-schema.org/draft-07/schema#" }),
    ] {
        assert_eq!(written(&schema), empty, "{schema}");
        assert_eq!(
            accepted_everywhere(&schema, FreeObjects::AsText),
            None,
            "{schema}"
        );
    }
}

#[test]
fn combinations_at_the_top_are_merged() {
    let id = json!({ "type": "integer" });
    let name = json!({ "type": "string" });
    let branches = json!([
        { "properties": { "id": id, "zone": name }, "required": ["id", "zone"] },
        { "$ref": "#/$defs/ByName" },
    ]);
    let by_name = json!({ "properties": { "name": name }, "required": ["name", "zone"] });
    let required = |combination: &str| {
        let mut schema = json!({ "type": "object", "$defs": { "ByName": by_name } });
        schema[combination] = branches.clone();
        let merged = written(&schema);
        assert_eq!(
            merged["properties"],
            json!({ "id": id, "zone": name, "name": name })
        );
        merged["required"].clone()
    };
    assert_eq!(required("anyOf"), json!(["zone"]));
    assert_eq!(required("oneOf"), json!(["zone"]));
    assert_eq!(required("allOf"), json!(["id", "zone", "name"]));
}

#[test]
fn references_are_replaced_and_recursion_ends() {
    let node = json!({ "type": "object", "properties": {
        "name": { "type": "string" }, "children": { "type": "array", "items": { "$ref": "#/$defs/Node" } } } });
    let schema = json!({ "$ref": "#/$defs/Input", "$defs": { "Node": node,
        "Input": { "type": "object", "properties": { "tree": { "$ref": "#/$defs/Node" } } } } });
    let tree = &written(&schema)["properties"]["tree"];
    assert_eq!(tree["properties"]["name"], json!({ "type": "string" }));
    let child = &tree["properties"]["children"]["items"];
    assert_eq!(*child, free_object());
}

#[test]
fn restrictions_become_words_and_every_value_gets_a_type() {
    for (given, expected) in [
        (
            json!({ "type": "integer", "minimum": 1, "maximum": 50, "default": 5, "description": "Results" }),
            json!({ "type": "integer", "description": "Results (1 to 50; default 5)" }),
        ),
        (
            json!({ "type": "string", "format": "date", "minLength": 1 }),
            json!({ "type": "string", "description": "format date" }),
        ),
        (
            json!({ "anyOf": [{ "type": "number" }, { "type": "null" }], "default": null }),
            json!({ "type": "number" }),
        ),
        (json!({ "type": ["string", "null"] }), json!({ "type": "string" })),
        (
            json!({ "type": ["string", "number"], "description": "Id" }),
            json!({ "anyOf": [{ "type": "string", "description": "Id" }, { "type": "number" }] }),
        ),
        (
            json!({ "oneOf": [{ "const": "a", "description": "first" }, { "const": "b" }] }),
            json!({ "type": "string", "enum": ["a", "b"] }),
        ),
        (
            json!({ "type": "string", "enum": ["a", "", null, "a"] }),
            json!({ "type": "string", "enum": ["a"] }),
        ),
        (
            json!({ "enum": [1, 2] }),
            json!({ "type": "integer", "description": "one of 1, 2" }),
        ),
        (json!({ "type": "int" }), json!({ "type": "integer" })),
        (
            json!({ "type": "array", "items": [{ "type": "string" }, { "type": "number" }] }),
            json!({ "type": "array", "items": { "anyOf": [{ "type": "string" }, { "type": "number" }] } }),
        ),
        (
            json!({ "type": "object", "additionalProperties": { "type": "string" }, "description": "Variables" }),
            json!({ "type": "object", "properties": {}, "additionalProperties": true, "description": "Variables" }),
        ),
    ] {
        assert_eq!(property(given.clone()), expected, "{given}");
    }
    let anything = property(json!({ "description": "Value" }));
    assert_eq!(
        anything["anyOf"][0],
        json!({ "type": "string", "description": "Value" })
    );
    assert_eq!(property(json!(true)), property(json!({})));
    let draft_3 = json!({ "properties": { "a": { "type": "string", "required": true }, "b": false } });
    assert_eq!(
        written(&draft_3),
        json!({ "type": "object", "properties": { "a": { "type": "string" } }, "required": ["a"] })
    );
}

#[test]
fn arguments_come_back_with_their_own_names_and_types() {
    let schema = json!({ "type": "object", "required": ["$top", "note"], "properties": {
        "$top": { "type": "integer" },
        "filter[name]": { "type": "string" },
        "filter_name": { "type": "boolean" },
        "tags": { "type": "array", "items": { "type": "integer" } },
        "limit": { "anyOf": [{ "type": "integer" }, { "type": "null" }] },
        "zone": { "type": "string" },
        "note": { "type": "string" },
        "where": { "type": "object", "properties": { "@id": { "type": "number" } } },
    } });
    let names: Vec<String> = written(&schema)["properties"]
        .as_object()
        .unwrap()
        .keys()
        .cloned()
        .collect();
    assert_eq!(names[..3], ["_top", "filter_name_2", "filter_name"]);
    let given = json!({ "_top": "5", "filter_name_2": "x", "filter_name": "True", "tags": "[1, 2.0]", "limit": null,
        "zone": null, "note": null, "where": { "_id": "0.5" }, "unknown": 1 });
    let expected = json!({ "$top": 5, "filter[name]": "x", "filter_name": true, "tags": [1, 2], "limit": null, "note": null,
        "where": { "@id": 0.5 }, "unknown": 1 });
    let restored = restored(given.as_object().unwrap().clone(), &schema);
    assert_eq!(Value::Object(restored), expected);
}

/// Schemas with what those of public MCP servers have, and with their mistakes.
struct Author(Rng);

impl Author {
    const NAMES: [&str; 10] = [
        "query",
        "limit",
        "$top",
        "filter[name]",
        "file path",
        "@id",
        "名前",
        "3d",
        "a.b",
        "an_argument_with_a_name_that_is_longer_than_the_sixty_four_characters_allowed",
    ];

    fn pick<T: Clone>(&mut self, of: &[T]) -> T {
        of[self.0.usize(..of.len())].clone()
    }

    fn object(&mut self, depth: usize) -> Value {
        let mut properties = SchemaMembers::new();
        for _ in 0..self.0.usize(..5) {
            properties.insert(self.pick(&Self::NAMES).to_owned(), self.schema(depth + 1));
        }
        let mut required: Vec<&str> = properties
            .keys()
            .map(String::as_str)
            .filter(|_| self.0.bool())
            .collect();
        if self.0.u8(..8) == 0 {
            required.push("missing");
        }
        let mut object = json!({ "type": "object", "required": required });
        if !properties.is_empty() || self.0.bool() {
            object["properties"] = Value::Object(properties);
        }
        if self.0.bool() {
            object["additionalProperties"] = json!(self.0.bool());
        }
        object
    }

    fn schema(&mut self, depth: usize) -> Value {
        let mut schema = match self.0.u8(..if depth > 4 { 12 } else { 18 }) {
            0..=2 => json!({ "type": "string" }),
            3 => json!({ "type": "string", "enum": ["asc", "desc", ""], "pattern": "^\\p{L}+$" }),
            4 => json!({ "type": "integer", "exclusiveMinimum": 0, "maximum": 1e3 }),
            5 => json!({ "type": "number", "minimum": 0, "exclusiveMinimum": true, "multipleOf": 0.5 }),
            6 => json!({ "type": self.pick(&["any", "int", "STRING", "float", "null"]) }),
            7 => json!({ "type": ["string", "array", "null"], "items": { "type": "string" } }),
            8 => json!({ "enum": [1, 2, null], "format": "enum" }),
            9 => self.pick(&[
                json!({}),
                json!(true),
                json!(false),
                json!(null),
                json!("text"),
                json!([]),
            ]),
            10 => json!({ "const": self.pick(&[json!("fixed"), json!(7), json!(null)]) }),
            11 => json!({ "$ref": self.pick(&["#/$defs/Item", "#", "#/none", "other.json"]) }),
            12 => json!({ "type": "array", "uniqueItems": true, "minItems": 1 }),
            13 => json!({ "type": "array", "items": self.schema(depth + 1) }),
            14 => {
                json!({ "type": "array", "prefixItems": [self.schema(depth + 1), self.schema(depth + 1)], "items": false })
            }
            15 => {
                let keyword = self.pick(&["anyOf", "oneOf", "allOf"]);
                json!({ keyword: [self.schema(depth + 1), self.schema(depth + 1), { "type": "null" }] })
            }
            _ => self.object(depth),
        };
        if let Some(members) = schema.as_object_mut()
            && self.0.bool()
        {
            members.insert(
                "description".to_owned(),
                json!("What it is for. ".repeat(self.0.usize(1..90))),
            );
            members.insert("default".to_owned(), json!(null));
            members.insert("title".to_owned(), json!(null));
        }
        schema
    }

    fn tool(&mut self) -> Value {
        let mut schema = self.object(0);
        schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
        schema["$defs"] = json!({ "Item": self.object(3) });
        if self.0.u8(..4) == 0 {
            let keyword = self.pick(&["anyOf", "oneOf", "allOf"]);
            schema[keyword] = json!([self.object(2), { "required": ["query"] }, self.schema(2)]);
        }
        schema
    }
}

#[test]
fn no_schema_breaks_a_rule_of_any_provider() {
    let mut author = Author(Rng::with_seed(24));
    for _ in 0..300 {
        let schema = author.tool();
        for free_objects in [FreeObjects::Described, FreeObjects::AsText] {
            let mut function = json!({ "name": "a", "description": "a" });
            if let Some(parameters) = accepted_everywhere(&schema, free_objects) {
                function["parameters"] = parameters;
            }
            let broken = broken_by(&function);
            assert!(broken.is_empty(), "{broken:#?}\n{schema:#}\n{function:#}");
            assert!(
                free_objects == FreeObjects::Described || !has_free_object(&function["parameters"]),
                "{function:#}"
            );
        }
    }
}

#[test]
fn null_is_declared_where_it_is_not_the_default() {
    let schema = json!({ "type": "object", "properties": {
        "assignee": { "type": ["string", "null"] },
        "limit": { "type": ["integer", "null"], "default": null },
    } });
    let mut rewritten = written(&schema);
    adapt_to_templates(&mut rewritten, &schema);
    assert_eq!(
        rewritten["properties"]["assignee"],
        json!({ "type": "string", "description": "(or null)", "anyOf": [{ "type": "string" }, { "type": "null" }] })
    );
    assert_eq!(rewritten["properties"]["limit"], json!({ "type": "integer" }));
}

#[test]
fn a_template_finds_a_type_and_the_description_of_each_argument() {
    let labels = json!({ "type": "array", "items": { "type": ["string", "integer"] } });
    let schema = json!({ "type": "object", "properties": {
        "labels": { "description": "Labels", "anyOf": [labels, { "type": "string", "enum": ["all"] }, { "type": "null" }] },
    } });
    let mut rewritten = written(&schema);
    adapt_to_templates(&mut rewritten, &schema);
    let labels = &rewritten["properties"]["labels"];
    assert_eq!(labels["type"], "array");
    assert_eq!(
        labels["description"],
        r#"Labels (or string among ["all"], or null)"#
    );
    assert_eq!(
        labels["items"],
        json!({ "type": "string", "description": "(or integer)" })
    );
    // The grammar has every form.
    let forms = labels["anyOf"].as_array().unwrap();
    let types: Vec<&Value> = forms.iter().map(|form| &form["type"]).collect();
    assert_eq!(types, ["array", "string", "null"]);
    assert_eq!(
        forms[0]["items"]["anyOf"],
        json!([{ "type": "string" }, { "type": "integer" }])
    );
}
