//! Requests to a calendar, a notebook and a to-do list whose tools have no annotations, as most servers have none.

use super::*;
use troupe_assistant::tools::effect::destroys;

fn office() -> ToolIndex {
    catalog_of(include_str!("../../testdata/office_tools.json")).build(&Vectors::new())
}

#[tokio::test]
async fn a_wish_to_create_never_leads_to_a_tool_that_deletes() {
    let index = office();
    for (question, tool) in [
        ("note: wifi", "add_note"),
        ("new note buy stamps", "add_note"),
        ("task: call the bank", "add_task"),
        ("new task call the bank", "add_task"),
        ("make a note that the printer code is 4471", "add_note"),
    ] {
        let routing = route(&index, question, None).await;
        let chosen = routing.tool.as_ref().unwrap();
        assert_eq!(chosen.name, tool, "{question}: {}", routing.reason);
        let offered = routing.offered.iter().map(|offered| &offered.tool);
        assert!(!offered.chain([chosen]).any(|tool| destroys(tool)), "{question}");
    }
}

#[tokio::test]
async fn a_tool_that_deletes_is_chosen_where_the_question_says_so() {
    let index = office();
    for (question, tool) in [
        ("delete the note wifi", "delete_note"),
        ("remove the task \"call the bank\"", "delete_task"),
    ] {
        let routing = route(&index, question, None).await;
        assert_eq!(routing.tool.unwrap().name, tool, "{question}");
    }
}

#[tokio::test]
async fn an_event_gets_its_title_and_its_start() {
    let index = office();
    for (question, title, start) in [
        (
            "schedule a meeting with Bob tomorrow at 10",
            "meeting with Bob",
            "2026-11-23T10:00:00Z",
        ),
        (
            "create an event Lunch tomorrow at 12",
            "Lunch",
            "2026-11-23T12:00:00Z",
        ),
        (
            "create a calendar event \"Meeting with Bob\" tomorrow at 10",
            "Meeting with Bob",
            "2026-11-23T10:00:00Z",
        ),
    ] {
        let routing = route(&index, question, None).await;
        assert_eq!(routing.decision, Decision::Call, "{question}: {}", routing.reason);
        let Some(Plan::Filled(filled)) = &routing.plan else {
            panic!("{question}: {:?}", routing.plan);
        };
        let wanted = serde_json::json!({"title": title, "start": start});
        assert_eq!(Value::Object(filled.arguments.clone()), wanted, "{question}");
    }
}
