#![allow(clippy::unwrap_used)]

use std::time::Duration;

use serde_json::json;

use super::*;
use crate::routing::planner::PlanContext;
use troupe_tools::document::{ToolDocument, ToolHints};

/// Always writes the same: what is tested here is what becomes of it. The real model is tested with the real engine.
struct Written(Result<Value, String>);

impl LocalModel for Written {
    fn name(&self) -> &str {
        "the model"
    }

    fn complete(&self, _: Vec<ChatMessage>, _: Value, _: Duration) -> BoxFuture<'_, Result<String, String>> {
        let answer = self.0.as_ref().map(Value::to_string).map_err(Clone::clone);
        Box::pin(async move { answer })
    }
}

async fn plan(question: &str, written: Result<Value, String>) -> Plan {
    let tool = ToolDocument {
        server: "s".into(),
        name: "book_table".to_owned(),
        title: None,
        description: "Book a table".to_owned(),
        input_schema: json!({"type": "object", "required": ["restaurant"], "properties": {
            "restaurant": {"type": "string"}, "guests": {"type": "integer"}, "date": {"type": "string", "format": "date"}}})
            .into(),
        hints: ToolHints::default(),
    };
    let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
    let request = PlanRequest {
        question,
        tool: &tool,
        context: &PlanContext::default(),
        now: &now,
        within: Duration::from_secs(1),
    };
    EmbeddedPlanner::new(Arc::new(Written(written)))
        .fill(request)
        .await
}

#[tokio::test]
async fn what_the_question_says_is_taken_and_dates_are_worked_out() {
    let written = json!({"restaurant": "Da Mario", "guests": 4, "date": "tomorrow"});
    let Plan::Filled(filled) = plan("a table at Da Mario tomorrow", Ok(written)).await else {
        panic!("not filled")
    };
    assert_eq!(
        Value::Object(filled.arguments),
        json!({"restaurant": "Da Mario", "date": "2026-11-23"})
    );
    assert_eq!(filled.planner, PlannerKind::Embedded);
}

#[tokio::test]
async fn a_required_argument_that_the_model_invents_is_asked_for() {
    let plan = plan("book us a table", Ok(json!({"restaurant": "The Golden Lion"}))).await;
    let Plan::Missing { names, .. } = plan else {
        panic!("{plan:?}")
    };
    assert_eq!(names, ["restaurant"]);
}

#[tokio::test]
async fn after_a_model_failure_rules_fill_with_a_note() {
    let plan = plan("a table at restaurant \"Da Mario\"", Err("is busy".to_owned())).await;
    let Plan::Filled(filled) = plan else {
        panic!("{plan:?}")
    };
    assert_eq!(filled.arguments["restaurant"], "Da Mario");
    assert!(filled.note.unwrap().contains("is busy"));
}
