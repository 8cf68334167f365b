//! What a small model is shown.
//!
//! It follows examples better than instructions. The examples come first and never change, so that the engine reads them
//! once and keeps them.

use serde_json::{Map, Value, json};

use crate::routing::planner::PlanRequest;
use troupe_providers::ChatMessage;
use troupe_tools::schema::{Parameter, ValueKind};

/// Items of a list that the model may write: some go on for ever.
const ITEMS_MAX: usize = 16;
/// Characters that are shown of a description.
const DESCRIPTION_CHARS_MAX: usize = 160;

const INSTRUCTIONS: &str = "You turn a message into the arguments of a function, as a JSON object. Copy values from the \
                            message word for word. Leave out what the message does not say.";

/// A function, a message to it, and its arguments.
const EXAMPLES: [(&str, &str); 5] = [
    (
        "create_reminder: Create a reminder\n\
         - text (string, required)\n\
         - minutes (integer): Minutes from now\n\
         - priority (low, normal or high)\n\
         Message: remind me to call the dentist in 20 minutes",
        r#"{"text": "call the dentist", "minutes": 20}"#,
    ),
    (
        "search_products: Search the shop\n\
         - query (string, required): What to search for\n\
         - max_price (number)\n\
         - in_stock (boolean): Only what can be had now\n\
         Message: running shoes under 80.50 please, only in stock",
        r#"{"query": "running shoes", "max_price": 80.5, "in_stock": true}"#,
    ),
    (
        "move_item: Move an item to another list\n\
         - item_id (string, required)\n\
         - from_list (string, required)\n\
         - to_list (string, required)\n\
         Message: put T-118 from backlog into doing",
        r#"{"item_id": "T-118", "from_list": "backlog", "to_list": "doing"}"#,
    ),
    (
        "get_exchange_rate: Exchange rate of a currency\n\
         - currency (string, required)\n\
         - days (integer): Days of history\n\
         Message: how is the Swiss franc doing?",
        r#"{"currency": "Swiss franc"}"#,
    ),
    (
        "label_photos: Put labels on photos\n\
         - photo_ids (list of integer, required)\n\
         - labels (list of string, required)\n\
         Message: label photos 4 and 9 as beach and summer",
        r#"{"photo_ids": [4, 9], "labels": ["beach", "summer"]}"#,
    ),
];

/// The chat that ends where the arguments are to be written.
pub fn chat(request: PlanRequest<'_>, parameters: &[Parameter<'_>]) -> Vec<ChatMessage> {
    let mut chat = vec![ChatMessage::System(INSTRUCTIONS.to_owned())];
    for (asked, answered) in EXAMPLES {
        chat.push(ChatMessage::User(asked.to_owned()));
        chat.push(ChatMessage::Assistant {
            native: None,
            text: answered.to_owned(),
            calls: Vec::new(),
        });
    }
    let about = shortened(&request.tool.description);
    let mut asked = format!("{}: {about}\n", request.tool.name);
    for parameter in parameters {
        asked.push_str(&line(parameter));
    }
    asked.push_str(&format!("Message: {}", request.question));
    chat.push(ChatMessage::User(asked));
    chat
}

fn line(parameter: &Parameter<'_>) -> String {
    let kind = if parameter.choices.is_empty() {
        kind(parameter).to_owned()
    } else {
        let choices: Vec<String> = parameter
            .choices
            .iter()
            .map(|choice| choice.as_str().map_or_else(|| choice.to_string(), str::to_owned))
            .collect();
        choices.join(" or ")
    };
    let required = if parameter.required { ", required" } else { "" };
    let description = shortened(parameter.description);
    let separator = if description.is_empty() { "" } else { ": " };
    format!(
        "- {} ({kind}{required}){separator}{description}\n",
        parameter.name
    )
}

fn kind(parameter: &Parameter<'_>) -> &'static str {
    match parameter.kind {
        ValueKind::Text => "string",
        ValueKind::Integer => "integer",
        ValueKind::Number => "number",
        ValueKind::Boolean => "boolean",
        ValueKind::Array => "list",
        ValueKind::Other => "object",
    }
}

fn shortened(description: &str) -> String {
    let line = description.split_whitespace().collect::<Vec<_>>().join(" ");
    line.chars().take(DESCRIPTION_CHARS_MAX).collect()
}

/// The schema that the model must follow: that of the tool with fewer keywords, since grammars know few, and with an end
/// to every list. Nothing is required: what is not in the message need not be invented.
pub fn schema(input_schema: &Value, parameters: &[Parameter<'_>]) -> Value {
    let properties: Map<String, Value> = parameters
        .iter()
        .map(|parameter| (parameter.name.to_owned(), value_schema(input_schema, parameter)))
        .collect();
    json!({
        "type": "object",
        "properties": properties,
        "additionalProperties": false,
        "x-guidance": {"whitespace_flexible": false, "item_separator": ", ", "key_separator": ": "},
    })
}

fn value_schema(input_schema: &Value, parameter: &Parameter<'_>) -> Value {
    if !parameter.choices.is_empty() {
        return json!({"enum": parameter.choices});
    }
    match parameter.kind {
        ValueKind::Array => {
            let item = parameter
                .items
                .and_then(|items| items.get("type"))
                .and_then(Value::as_str);
            let items = match item {
                Some(item @ ("string" | "integer" | "number" | "boolean")) => json!({"type": item}),
                Some(_) => parameter.items.cloned().unwrap_or_default(),
                None => json!({"type": "string"}),
            };
            json!({"type": "array", "items": items, "maxItems": ITEMS_MAX})
        }
        ValueKind::Other => input_schema
            .get("properties")
            .and_then(|properties| properties.get(parameter.name))
            .filter(|schema| schema.get("type").is_some())
            .cloned()
            .unwrap_or_else(|| json!({"type": "string"})),
        _ => json!({"type": kind(parameter)}),
    }
}
