//! A responder that knows the few sentences of these tests.

use troupe_protocol::routing::{Decision, PlannerKind, Route};

use super::*;
use troupe_router::responder::{PlannedCall, Responder, ResponderRequest, Response, TurnEnding, TurnStep};
use troupe_tools::form;
use troupe_words::places;

pub struct Phrases;

impl Responder for Phrases {
    fn respond<'a>(&'a self, request: ResponderRequest<'a>) -> BoxFuture<'a, TurnStep> {
        Box::pin(async move {
            let question = request.turns.last().unwrap().question.as_str();
            let said = String::new();
            let address = question.split(' ').find(|word| word.contains('@'));
            let zones = places::places(question).into_iter();
            let mut planned: Vec<_> = zones
                .filter_map(|place| call(request, "get_current_time", json!({"timezone": place.zone})))
                .collect();
            planned.extend(address.and_then(|address| call(request, "send_mail", json!({"email": address}))));
            let mail = request.tools.tool("s", "send_mail").unwrap();
            let is_complete = form::of(&mail, &Arguments::new(), 1.0).missing.is_empty();
            if is_complete && question == "send a mail message" {
                planned.extend(call(request, "send_mail", json!({})));
            }
            let ending = match question {
                _ if !request.may_call => return Response::Silent { said }.into(),
                _ if !planned.is_empty() => {
                    return Response::Calls {
                        said,
                        planned,
                        refused: Vec::new(),
                    }
                    .into();
                }
                "send a mail message" => TurnEnding {
                    offers: vec![form::of(&mail, &Arguments::new(), 1.0)],
                    ..TurnEnding::new(TurnStatus::ArgumentNeeded, "To whom?".to_owned())
                },
                "again" => TurnEnding::new(TurnStatus::Answered, json!(request.memo).to_string()),
                "read twice" => {
                    let time = request.tools.tool("s", "get_current_time").unwrap();
                    let mut sources = Vec::new();
                    for tool in [&time, &time, &mail] {
                        sources.extend(request.tools.read(tool, Arguments::new()).await);
                    }
                    TurnEnding {
                        sources,
                        ..TurnEnding::new(TurnStatus::Answered, "Read.".to_owned())
                    }
                }
                "hello there" => TurnEnding::new(TurnStatus::Answered, "Hello.".to_owned()),
                _ => TurnEnding::new(TurnStatus::NothingFits, "Not understood.".to_owned()),
            };
            TurnStep {
                response: Response::Ended(Box::new(ending)),
                memo: Some(json!(question)),
            }
        })
    }

    fn judge<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(async { Response::Judged(None) })
    }
}

fn call(request: ResponderRequest<'_>, tool: &str, arguments: Value) -> Option<PlannedCall> {
    let route = Route {
        server: "s".to_owned(),
        tool: tool.to_owned(),
        arguments,
        confidence: 1.0,
        decision: Decision::Call,
        candidates: Vec::new(),
        planner: PlannerKind::Rules,
        sources: Vec::new(),
        why: String::new(),
        by_search: false,
    };
    Some(PlannedCall::new(route, &*request.tools.tool("s", tool)?))
}

#[tokio::test]
async fn a_responder_gets_its_memo_back() {
    let (_folder, store) = store();
    let node = node(&store, &scripted(Vec::new())).await;
    let first = node
        .conversations
        .ask("hello there", None, &ada(), soon())
        .await
        .unwrap();
    let again = async |id| {
        node.conversations
            .ask("again", id, &ada(), soon())
            .await
            .unwrap()
            .turn
            .answer
    };
    assert_eq!(again(Some(first.conversation_id)).await, "\"hello there\"");
    assert_eq!(again(None).await, "null");
}

#[tokio::test]
async fn a_responder_reads_once_and_cannot_change_anything() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("noon")), Ok(text("sent"))]);
    let node = node(&store, &script).await;
    let answer = node
        .conversations
        .ask("read twice", None, &ada(), soon())
        .await
        .unwrap();
    assert_eq!(answer.turn.calls.len(), 2);
    let called: Vec<String> = script.calls.lock().iter().map(|call| call.0.clone()).collect();
    assert_eq!(called, ["get_current_time"]);
}
