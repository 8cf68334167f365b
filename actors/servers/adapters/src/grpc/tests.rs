//! Methods as tools, arguments as messages, and errors. Calls of a real service: `tests/e2e/gateway/grpc.rs`.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tonic::{Code, Status};
use troupe_outbound::BuiltinError;
use troupe_protocol::server::GrpcSource;

use super::call::json_of;
use super::files::DescriptorFiles;
use super::method::Methods;
use super::proto::{compile_texts, in_base64};
use super::status::{text_for_caller, without_panic};
use super::*;

const SHOP: &str = r#"
syntax = "proto3";
package shop.v1;

import "google/protobuf/duration.proto";
import "google/protobuf/field_mask.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";

// Orders of a shop.
service Orders {
  // Changes an order.
  //
  // Fails for orders that are paid.
  rpc Update(Order) returns (Order) { option idempotency_level = IDEMPOTENT; }
  rpc Get(google.protobuf.Timestamp) returns (Order) { option idempotency_level = NO_SIDE_EFFECTS; }
  rpc Watch(Order) returns (stream Order) { option deprecated = true; }
  rpc Import(stream Order) returns (Order);
}

enum State {
  STATE_UNSPECIFIED = 0;
  // The customer has paid.
  PAID = 1;
}

message Order {
  // Number of the order.
  int64 order_id = 1;
  State state = 2;
  optional string note = 3;
  map<string, uint32> items = 4;
  repeated Order parts = 5;
  bytes picture = 6;
  double price = 7;
  oneof payment {
    // Number of the card.
    string card = 8;
    bool is_cash = 9;
  }
  google.protobuf.Timestamp created = 10;
  google.protobuf.Duration delivery = 11;
  google.protobuf.FieldMask fields = 12;
  google.protobuf.Struct labels = 13;
  google.protobuf.Int64Value discount = 14;
  float weight = 15;
}
"#;

fn texts(files: &[(&str, &str)]) -> BTreeMap<String, String> {
    let files = files.iter();
    files
        .map(|(name, text)| ((*name).to_owned(), (*text).to_owned()))
        .collect()
}

fn methods(files: &[(&str, &str)]) -> Methods {
    let set = compile_texts(texts(files)).unwrap();
    Methods::of(
        DescriptorFiles::of_text(&set).unwrap().pool().unwrap(),
        Vec::new(),
    )
    .unwrap()
}

fn tool(methods: &Methods, name: &str) -> Value {
    let tool = methods.tools.iter().find(|tool| tool.name == name).unwrap();
    serde_json::from_str(tool.raw.get()).unwrap()
}

#[test]
fn methods_become_tools_with_comments_and_hints() {
    let methods = methods(&[("shop.proto", SHOP)]);
    let names: Vec<&str> = methods.tools.iter().map(|tool| tool.name.as_str()).collect();
    assert_eq!(names, ["Orders_Update", "Orders_Get", "Orders_Watch"]);
    assert_eq!(
        methods.notes,
        ["shop.v1.Orders.Import is left out, because client-streaming methods are not supported"]
    );
    let update = tool(&methods, "Orders_Update");
    assert_eq!(
        update["description"],
        "Changes an order.\n\nFails for orders that are paid."
    );
    assert_eq!(update["annotations"]["idempotentHint"], true);
    assert_eq!(update["annotations"]["readOnlyHint"], false);
    let get = tool(&methods, "Orders_Get");
    assert_eq!(get["description"], "Get of shop.v1.Orders: Orders of a shop.");
    assert_eq!(get["annotations"]["readOnlyHint"], true);
    assert_eq!(get["inputSchema"]["properties"]["value"]["format"], "date-time");
    let watch = tool(&methods, "Orders_Watch")["description"].to_string();
    assert!(
        watch.contains("Deprecated. ") && watch.contains("messages of a stream"),
        "{watch}"
    );
}

#[test]
fn messages_become_json_schema() {
    let methods = methods(&[("shop.proto", SHOP)]);
    let schema = tool(&methods, "Orders_Update")["inputSchema"].clone();
    let properties = &schema["properties"];
    assert_eq!(
        properties["orderId"],
        json!({ "type": ["integer", "string"], "format": "int64", "description": "Number of the order." })
    );
    assert_eq!(properties["state"]["enum"], json!(["STATE_UNSPECIFIED", "PAID"]));
    assert_eq!(properties["state"]["description"], "PAID: The customer has paid.");
    assert_eq!(properties["items"]["additionalProperties"]["minimum"], 0);
    assert_eq!(properties["picture"]["contentEncoding"], "base64");
    assert_eq!(
        properties["card"]["description"],
        "Number of the card.\nSet at most one of card, isCash."
    );
    assert_eq!(properties["note"], json!({ "type": "string" }));
    assert_eq!(properties["created"]["format"], "date-time");
    assert_eq!(schema["additionalProperties"], false);
    assert_eq!(schema["required"], Value::Null);

    let validator = jsonschema::validator_for(&schema).unwrap();
    assert!(validator.is_valid(&order()));
    let unknown = json!({ "parts": [{ "parts": [{ "parts": [{ "unknown": 1 }] }] }] });
    assert!(!validator.is_valid(&unknown), "parts of parts have a schema too");
}

fn order() -> Value {
    json!({
        "orderId": "9007199254740993",
        "state": "PAID",
        "note": "",
        "items": { "pear": 2 },
        "parts": [{ "orderId": "1" }],
        "picture": "AQID",
        "price": 1.5,
        "isCash": false,
        "created": "2026-12-22T13:00:00Z",
        "delivery": "1.500s",
        "fields": "orderId,state",
        "labels": { "gift": true, "size": [1.0, null] },
        "discount": "5",
    })
}

#[test]
fn arguments_become_messages_and_back() {
    let methods = methods(&[("shop.proto", SHOP)]);
    let update = &methods.by_tool["Orders_Update"];
    let message = update.request(order()).unwrap();
    assert_eq!(serde_json::to_value(&message).unwrap(), order());
    // Names and numbers in their other forms.
    let other = json!({ "order_id": 7, "state": 1, "discount": null });
    let message = update.request(other).unwrap();
    assert_eq!(
        serde_json::to_value(&message).unwrap(),
        json!({ "orderId": "7", "state": "PAID" })
    );
    let get = &methods.by_tool["Orders_Get"];
    let message = get.request(json!({ "value": "2026-12-22T13:00:00Z" })).unwrap();
    assert_eq!(serde_json::to_value(&message).unwrap(), "2026-12-22T13:00:00Z");
    assert_eq!(
        get.request(json!({})).unwrap_err(),
        "the argument `value` is missing"
    );
}

#[test]
fn the_json_of_a_response_is_limited() {
    let methods = methods(&[("shop.proto", SHOP)]);
    // On the wire, an empty part has 2 bytes.
    let order = json!({ "parts": [{}, {}, {}], "weight": 0.1 });
    let message = methods.by_tool["Orders_Update"].request(order).unwrap();
    let json = json_of(&message, 10_000).unwrap().unwrap();
    let value: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(value["weight"], 0.1);
    assert_eq!(value["parts"][2]["orderId"], "0");
    assert_eq!(json_of(&message, json.len()).unwrap(), Some(json.clone()));
    assert_eq!(json_of(&message, json.len() - 1).unwrap(), None);
}

#[test]
fn a_wrong_argument_is_named() {
    let methods = methods(&[("shop.proto", SHOP)]);
    let update = &methods.by_tool["Orders_Update"];
    for (arguments, field) in [
        (json!({ "parts": [{ "price": "much" }] }), "parts"),
        (json!({ "colour": "red" }), "colour"),
        (json!({ "state": "LOST" }), "state"),
        (json!({ "card": "1", "isCash": true }), "payment"),
    ] {
        let error = update.request(arguments).unwrap_err();
        assert!(error.contains(field), "{field}: {error}");
    }
}

#[test]
fn services_of_several_versions_have_tools_of_their_own() {
    let next = SHOP.replace("shop.v1", "shop.v2");
    let methods = methods(&[("one.proto", SHOP), ("two.proto", &next)]);
    assert!(methods.by_tool.contains_key("Orders_Get"));
    assert!(methods.by_tool.contains_key("shop_v2_Orders_Get"));
}

/// A field of Protocol Buffers that has a length.
fn field(number: u8, content: &[u8]) -> Vec<u8> {
    let header = [(number << 3) | 2, u8::try_from(content.len()).unwrap()];
    [header.as_slice(), content].concat()
}

#[test]
fn errors_of_a_service_have_their_details() {
    let pool = methods(&[("shop.proto", SHOP)]).pool;
    // google.rpc.Status with a google.rpc.BadRequest.
    let violation = [field(1, b"note"), field(2, b"too long")].concat();
    let url = b"type.googleapis.com/google.rpc.BadRequest";
    let detail = [field(1, url), field(2, &field(1, &violation))].concat();
    let details = field(3, &detail);
    let status = Status::with_details(Code::InvalidArgument, "wrong note", details.into());
    let text = text_for_caller(&status, &pool).unwrap();
    assert_eq!(
        text,
        "INVALID_ARGUMENT: wrong note\n\
         google.rpc.BadRequest: {\"fieldViolations\":[{\"field\":\"note\",\"description\":\"too long\"}]}"
    );
    let away = text_for_caller(&Status::unavailable("draining"), &pool);
    assert_eq!(away, Err(BuiltinError::Lost("UNAVAILABLE (draining)".to_owned())));
}

#[tokio::test]
async fn invalid_details_of_an_error_end_only_the_call() {
    let mut headers = http::HeaderMap::new();
    headers.insert("grpc-status", http::HeaderValue::from_static("5"));
    headers.insert("grpc-status-details-bin", http::HeaderValue::from_static("%"));
    let answer = async { Status::from_header_map(&headers).map_or(Ok(()), Err) };
    let status = without_panic(answer).await.unwrap_err();
    let lost = text_for_caller(&status, &Default::default()).unwrap_err();
    assert!(
        matches!(&lost, BuiltinError::Lost(reason) if reason == "the service sent an invalid response"),
        "{lost:?}"
    );
}

#[tokio::test]
async fn a_source_is_checked_before_it_is_registered() {
    let with_protos = |files: &[(&str, &str)]| GrpcSource {
        protos: texts(files),
        ..GrpcSource::default()
    };
    let mut source = with_protos(&[("shop.proto", SHOP)]);
    let prepared = prepare(&mut source).await.unwrap();
    assert_eq!(prepared.description.as_deref(), Some("Orders of a shop."));
    assert!(source.protos.is_empty() && source.notes.len() == 1);
    // What was compiled can be registered again.
    prepare(&mut source).await.unwrap();

    let mut reflected = GrpcSource::default();
    prepare(&mut reflected).await.unwrap();
    assert_eq!(reflected.descriptors, None);

    let wrong = [
        (with_protos(&[("a.proto", "message {")]), "a.proto"),
        (with_protos(&[("a.proto", "import \"b.proto\";")]), "b.proto"),
        (with_protos(&[("a.proto", "message A {}")]), "no unary"),
        (with_descriptors("?"), "Base64"),
        (with_descriptors(&in_base64(b"text")), "invalid descriptor set"),
    ];
    for (mut source, said) in wrong {
        let error = prepare(&mut source).await.unwrap_err().to_string();
        assert!(error.contains(said), "{said}: {error}");
    }
}

fn with_descriptors(text: &str) -> GrpcSource {
    GrpcSource {
        descriptors: Some(text.to_owned()),
        ..GrpcSource::default()
    }
}

#[test]
fn a_url_names_a_service_and_no_credentials() {
    for right in ["http://localhost:50051", "https://shop.example.com/grpc/"] {
        assert!(checked_url(right).is_ok(), "{right}");
    }
    for wrong in [
        "localhost:50051",
        "grpc://host",
        "http://user:word@host",
        "https://host?key=1",
        "https://${secret:host}",
    ] {
        assert!(checked_url(wrong).is_err(), "{wrong}");
    }
}
