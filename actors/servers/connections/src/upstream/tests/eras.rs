//! Servers that support both eras, or reject the capabilities of some clients.

use serde_json::json;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, Era, Profile, method};

use super::bed::*;
use crate::upstream::*;

/// A server that uses the era of the first message, and asks for a name if it can.
pub const BOTH: &str = r#"
say() { printf '%s\n' "{\"jsonrpc\":\"2.0\",$1}"; }
text() { say "\"id\":$id,\"result\":{\"resultType\":\"complete\",\"content\":[{\"type\":\"text\",\"text\":\"$1\"}]}"; }
echo "start $$" >> "$LOG"
while IFS= read -r line; do
  id=${line#*\"id\":}; id=${id%%,*}
  case $era$line in
    *'"method":"server/discover"'*) era=modern; say "\"id\":$id,\"result\":{\"resultType\":\"complete\",\"supportedVersions\":[\"2026-07-28\"],\"capabilities\":{\"tools\":{}}}" ;;
    modern*'"method":"initialize"'*) say "\"id\":$id,\"error\":{\"code\":-32022,\"message\":\"this connection is modern\"}" ;;
    *'"method":"initialize"'*) era=legacy; echo "$line" >> "$LOG"; say "\"id\":$id,\"result\":{\"protocolVersion\":\"2025-11-25\",\"capabilities\":{\"tools\":{}},\"serverInfo\":{\"name\":\"both\",\"version\":\"1\"}}" ;;
    legacy*'"name":"ask"'*) call=$id; say '"id":"name","method":"elicitation/create","params":{"message":"Your name?"}' ;;
    legacy*'"id":"name"'*) id=$call; given=${line#*\"name\":\"}; text "${given%%\"*}" ;;
    modern*'"name":"ask"'*) text 'cannot ask' ;;
    modern*'"name":"break"'*) say '"id":"name","method":"elicitation/create","params":{"message":"Your name?"}' ;;
    *'"name":"era"'*) text "$era" ;;
  esac
done
"#;

fn profile(capabilities: serde_json::Value) -> Profile {
    Profile::of(&ClientCapabilities::new(raw(capabilities).unwrap()))
}

/// The answer of a tool to a client of the older era with these capabilities, which answers every question with a
/// name.
pub async fn answer_to(bed: &Bed, server: &str, tool: &str, capabilities: serde_json::Value) -> String {
    let who = Principal::anonymous();
    let profile = profile(capabilities);
    let on_behalf_of = OnBehalfOf {
        profile,
        owner: ConnectionOwner::Principal(&who),
        session: None,
        window: None,
    };
    let upstreams = &bed.upstreams;
    let upstream = upstreams.get(&name(server), soon()).await.unwrap();
    let upstream = upstreams
        .in_older_era(upstream, &on_behalf_of, soon())
        .await
        .unwrap();
    let upstream = upstreams
        .for_clients(upstream, &on_behalf_of, soon())
        .await
        .unwrap();
    let (to, mut questions) = QuestionsTo::channel(profile);
    let options = CallOptions {
        questions: Some(to),
        ..CallOptions::on_behalf_of(who.clone(), soon())
    };
    let answering = async {
        while let Some(question) = questions.recv().await {
            let answer = raw(json!({ "action": "accept", "content": { "name": "Ada" } }));
            question.answer(&RawReply::Result(answer.unwrap()));
        }
        std::future::pending().await
    };
    let call = upstream.request(method::TOOLS_CALL, raw(json!({ "name": tool })), options);
    tokio::select! {
        reply = call => text(&reply.unwrap()),
        () = answering => String::new(),
    }
}

fn starts(bed: &Bed) -> usize {
    bed.log().matches("start ").count()
}

#[tokio::test]
async fn a_server_of_both_eras_can_ask_clients_of_the_older_era() {
    let bed = Bed::new().await;
    bed.register_script("both", BOTH);
    let forms = json!({ "elicitation": {} });
    assert_eq!(answer_to(&bed, "both", "ask", forms.clone()).await, "Ada");
    assert_eq!(answer_to(&bed, "both", "era", forms).await, "legacy");
    assert_eq!(starts(&bed), 2);
    assert_eq!(bed.upstreams.info(&name("both")).unwrap().era, Era::Modern);
}

#[tokio::test]
async fn clients_that_accept_no_requests_share_one_connection() {
    let bed = Bed::new().await;
    bed.register_script("both", BOTH);
    assert_eq!(answer_to(&bed, "both", "era", json!({})).await, "modern");
    let roots = json!({ "roots": {} });
    assert_eq!(
        answer_to(&bed, "both", "era", roots).await,
        "modern",
        "processes get no roots"
    );
    assert_eq!(starts(&bed), 1);
}

#[tokio::test]
async fn the_older_era_is_tried_once_at_a_server_that_supports_only_the_newer_one() {
    let bed = Bed::new().await;
    bed.register_script("modern", MODERN);
    for _ in 0..3 {
        let said = answer_to(&bed, "modern", "echo", json!({ "elicitation": {} })).await;
        assert!(said.contains("2026-07-28"), "{said}");
    }
    assert_eq!(bed.log().matches("start ").count(), 2);
}

#[tokio::test]
async fn a_request_from_a_server_of_the_newer_era_ends_its_call_with_an_error() {
    let bed = Bed::new().await;
    bed.register_script("both", BOTH);
    let error = bed.call("both", "break").await.unwrap_err().to_string();
    assert!(error.contains("elicitation/create"), "{error}");
    assert_eq!(text(&bed.call("both", "era").await.unwrap()), "modern");
}

/// A legacy server that rejects unknown protocol versions.
const OUTDATED: &str = r#"
say() { printf '%s\n' "{\"jsonrpc\":\"2.0\",\"id\":$id,$1}"; }
while IFS= read -r line; do
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"notifications/'*) ;;
    *'"method":"initialize"'*'"2025-06-18"'*) say '"result":{"protocolVersion":"2025-06-18","capabilities":{"tools":{}}}' ;;
    *'"method":"initialize"'*) say '"error":{"code":-32602,"message":"Unsupported protocol version","data":{"supported":["2025-06-18"]}}' ;;
    *'"method":"tools/call"'*) say '"result":{"content":[{"type":"text","text":"hello"}]}' ;;
    *) say '"error":{"code":-32601,"message":"Method not found"}' ;;
  esac
done
"#;

#[tokio::test]
async fn a_server_that_does_not_negotiate_gets_a_version_that_it_names() {
    let bed = Bed::new().await;
    bed.register_script("outdated", OUTDATED);
    assert_eq!(text(&bed.call("outdated", "any").await.unwrap()), "hello");
    let info = bed.upstreams.info(&name("outdated")).unwrap();
    assert_eq!(info.protocol_version, "2025-06-18");
}

/// A legacy server that accepts only these capabilities, and returns those it got.
const STRICT: &str = r#"
say() { printf '%s\n' "{\"jsonrpc\":\"2.0\",\"id\":$id,$1}"; }
while IFS= read -r line; do
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"initialize"'*)
      given=${line#*\"capabilities\":}; given=${given%%,\"clientInfo\"*}
      case $given in
        ACCEPTED) say "\"result\":{\"protocolVersion\":\"2025-06-18\",\"capabilities\":{\"tools\":{}},\"serverInfo\":{\"name\":\"strict\",\"version\":\"1\"}}" ;;
        *) say '"error":{"code":-32600,"message":"Unrecognized field"}' ;;
      esac ;;
    *'"method":"notifications/'*) ;;
    *'"name":"given"'*) say "\"result\":{\"structuredContent\":$given}" ;;
    *) say '"error":{"code":-32601,"message":"Method not found"}' ;;
  esac
done
"#;

#[tokio::test]
async fn a_server_that_rejects_newer_capabilities_gets_older_ones_or_none() {
    let bed = Bed::new().await;
    bed.register_script(
        "forms",
        &STRICT.replace("ACCEPTED", r#"'{"elicitation":{}}' | '{}'"#),
    );
    bed.register_script("plain", &STRICT.replace("ACCEPTED", "'{}'"));
    let able = json!({ "elicitation": { "form": {}, "url": {} } });
    let given = answer_to(&bed, "forms", "given", able.clone()).await;
    assert_eq!(given, r#"{"structuredContent":{"elicitation":{}}}"#);
    assert_eq!(
        answer_to(&bed, "plain", "given", able).await,
        r#"{"structuredContent":{}}"#
    );
}
