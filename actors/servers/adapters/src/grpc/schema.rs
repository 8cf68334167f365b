//! Messages as JSON Schema, by the JSON mapping of proto3. Pure.

use prost_reflect::{
    DescriptorPool, DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, Kind,
    MessageDescriptor, Value as ProtoValue,
};
use serde_json::{Map, Value, json};

use super::comments::Comments;
use crate::openapi::{Document, describe};

/// Values of `google.api.FieldBehavior`.
const REQUIRED: i32 = 2;
const OUTPUT_ONLY: i32 = 3;

/// The schemas of all messages, which refer to each other.
pub(super) fn document_of(pool: &DescriptorPool, comments: &Comments) -> Document {
    let writer = SchemaWriter {
        comments,
        field_behavior: pool.get_extension_by_name("google.api.field_behavior"),
    };
    let messages = pool.all_messages().filter(|message| !message.is_map_entry());
    let schemas = messages.map(|message| (message.full_name().to_owned(), writer.message(&message)));
    Document::of_schemas(schemas.collect())
}

/// Whether the JSON of a message is an object, as the arguments of a tool must be.
pub(super) fn is_object(message: &MessageDescriptor) -> bool {
    well_known(message.full_name()).is_none_or(|schema| schema["type"] == "object")
}

struct SchemaWriter<'a> {
    comments: &'a Comments,
    field_behavior: Option<ExtensionDescriptor>,
}

impl SchemaWriter<'_> {
    fn message(&self, message: &MessageDescriptor) -> Value {
        if let Some(schema) = well_known(message.full_name()) {
            return schema;
        }
        let mut properties = Map::new();
        let mut required = Vec::new();
        for field in message.fields() {
            let behavior = self.behavior(&field.options());
            let mut schema = self.field(&field);
            if behavior.contains(&OUTPUT_ONLY) {
                schema["readOnly"] = Value::Bool(true);
            }
            if field.is_required() || behavior.contains(&REQUIRED) {
                required.push(field.json_name().to_owned());
            }
            properties.insert(field.json_name().to_owned(), schema);
        }
        let mut schema = json!({ "type": "object", "properties": properties, "additionalProperties": false });
        if !required.is_empty() {
            schema["required"] = json!(required);
        }
        describe(
            &mut schema,
            self.comments.get(&message.parent_file(), message.path()),
        );
        schema
    }

    fn behavior(&self, options: &DynamicMessage) -> Vec<i32> {
        let Some(extension) = &self.field_behavior else {
            return Vec::new();
        };
        let behavior = options.get_extension(extension);
        let values = behavior.as_list().unwrap_or_default();
        values.iter().filter_map(ProtoValue::as_enum_number).collect()
    }

    fn field(&self, field: &FieldDescriptor) -> Value {
        let mut schema = match field.kind() {
            Kind::Message(entry) if field.is_map() => {
                json!({ "type": "object", "additionalProperties": self.value(&entry.map_entry_value_field()) })
            }
            _ if field.is_list() => json!({ "type": "array", "items": self.value(field) }),
            _ => self.value(field),
        };
        let mut parts = Vec::new();
        parts.extend(
            self.comments
                .get(&field.parent_file(), field.path())
                .map(str::to_owned),
        );
        if let Some(oneof) = field.containing_oneof().filter(|oneof| !oneof.is_synthetic()) {
            let names: Vec<String> = oneof.fields().map(|field| field.json_name().to_owned()).collect();
            parts.push(format!("Set at most one of {}.", names.join(", ")));
        }
        if let Some(own) = schema["description"].as_str()
            && !parts.is_empty()
        {
            parts.push(own.to_owned());
        }
        describe(&mut schema, Some(&parts.join("\n")));
        schema
    }

    /// The schema of one value of a field.
    fn value(&self, field: &FieldDescriptor) -> Value {
        match field.kind() {
            Kind::Double | Kind::Float => json!({ "type": "number" }),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({ "type": "integer", "format": "int32" }),
            Kind::Uint32 | Kind::Fixed32 => json!({ "type": "integer", "minimum": 0 }),
            // JSON numbers are exact up to 2^53 only.
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => {
                json!({ "type": ["integer", "string"], "format": "int64" })
            }
            Kind::Uint64 | Kind::Fixed64 => json!({ "type": ["integer", "string"], "format": "uint64" }),
            Kind::Bool => json!({ "type": "boolean" }),
            Kind::String => json!({ "type": "string" }),
            Kind::Bytes => json!({ "type": "string", "contentEncoding": "base64" }),
            Kind::Message(message) => {
                json!({ "$ref": format!("#/components/schemas/{}", message.full_name()) })
            }
            Kind::Enum(values) => self.enumeration(&values),
        }
    }

    fn enumeration(&self, values: &EnumDescriptor) -> Value {
        if values.full_name() == "google.protobuf.NullValue" {
            return json!({ "type": "null" });
        }
        let file = values.parent_file();
        let names: Vec<String> = values.values().map(|value| value.name().to_owned()).collect();
        let mut schema = json!({ "type": "string", "enum": names });
        let explained = values.values().filter_map(|value| {
            let comment = self.comments.get(&file, value.path())?;
            Some(format!("{}: {comment}", value.name()))
        });
        let about = self.comments.get(&file, values.path()).map(str::to_owned);
        let lines: Vec<String> = about.into_iter().chain(explained).collect();
        describe(&mut schema, Some(&lines.join("\n")));
        schema
    }
}

/// The schema of a message that has a JSON form of its own.
fn well_known(name: &str) -> Option<Value> {
    let nullable = |kind: &str| json!({ "type": [kind, "null"] });
    Some(match name.strip_prefix("google.protobuf.")? {
        "Timestamp" => json!({ "type": "string", "format": "date-time" }),
        "Duration" => json!({ "type": "string", "description": "Seconds, such as 1.5s" }),
        "FieldMask" => json!({ "type": "string", "description": "Names of fields, separated by commas" }),
        "Struct" => json!({ "type": "object", "additionalProperties": true }),
        "Value" => json!({}),
        "ListValue" => json!({ "type": "array", "items": {} }),
        "Any" => json!({
            "type": "object",
            "properties": { "@type": {
                "type": "string",
                "description": "Type of the message, such as type.googleapis.com/shop.v1.Order. The fields \
                                of the message are members of the same object",
            } },
            "required": ["@type"],
        }),
        "DoubleValue" | "FloatValue" => nullable("number"),
        "Int64Value" | "UInt64Value" => json!({ "type": ["integer", "string", "null"] }),
        "Int32Value" | "UInt32Value" => nullable("integer"),
        "BoolValue" => nullable("boolean"),
        "StringValue" => nullable("string"),
        "BytesValue" => json!({ "type": ["string", "null"], "contentEncoding": "base64" }),
        _ => return None,
    })
}
