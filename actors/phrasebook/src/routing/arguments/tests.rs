#![allow(clippy::unwrap_used)]

use std::time::Duration;

use super::*;
use crate::routing::planner::{Arguments, PlanContext};
use troupe_assistant::tools::document::{ToolDocument, ToolHints};

fn tool(properties: Value, required: &[&str]) -> ToolDocument {
    ToolDocument {
        server: "s".into(),
        name: "do_it".to_owned(),
        title: None,
        description: String::new(),
        input_schema: json!({"type": "object", "properties": properties, "required": required}).into(),
        hints: ToolHints::default(),
    }
}

fn with<T>(
    question: &str,
    tool: &ToolDocument,
    context: &PlanContext,
    work: impl Fn(PlanRequest<'_>) -> T,
) -> T {
    let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
    work(PlanRequest {
        question,
        tool,
        context,
        now: &now,
        within: Duration::from_secs(1),
    })
}

fn arguments(question: &str, tool: &ToolDocument, context: &PlanContext) -> Arguments {
    match with(question, tool, context, plan) {
        Plan::Filled(filled) => filled.arguments,
        other => panic!("{question}: {other:?}"),
    }
}

#[test]
fn an_optional_argument_without_support_is_left_out() {
    let tool = tool(
        json!({"unit": {"enum": ["celsius", "fahrenheit"]}, "limit": {"type": "integer"}}),
        &[],
    );
    let nothing = PlanContext::default();
    assert!(arguments("how warm is it", &tool, &nothing).is_empty());
    assert_eq!(
        arguments("in fahrenheit with a limit of 3", &tool, &nothing)["limit"],
        3
    );
    assert_eq!(
        arguments("in fahrenheit with a limit of 3", &tool, &nothing)["unit"],
        "fahrenheit"
    );
}

#[test]
fn a_missing_argument_is_asked_for_in_words() {
    let tool = tool(
        json!({"repo_path": {"type": "string", "description": "Path of the repository"}}),
        &["repo_path"],
    );
    let Plan::Missing { names, question, .. } = with("show the log", &tool, &PlanContext::default(), plan)
    else {
        panic!("it was filled")
    };
    assert_eq!(names, ["repo_path"]);
    assert_eq!(question, "Please tell me the repo path (Path of the repository).");
    let schema = json!({"required": ["repo_path", "target"], "properties": {"repo_path": {}, "target": {}}});
    let names = ["repo_path", "target"].map(str::to_owned);
    assert_eq!(
        ask_for_names(&schema, &names),
        "Please tell me the repo path and the target."
    );
}

#[test]
fn a_folder_holds_for_later_questions_and_a_follow_up_keeps_the_rest() {
    let schema = json!({"repo_path": {"type": "string"}, "city": {"type": "string"}});
    let tool = tool(schema, &["repo_path"]);
    let mut context = PlanContext::default();
    context.earlier.insert("repo_path".to_owned(), json!("/srv/app"));
    context.earlier.insert("city".to_owned(), json!("Oslo"));
    assert_eq!(
        Value::Object(arguments("show the log", &tool, &context)),
        json!({"repo_path": "/srv/app"})
    );
    context.follows_up = true;
    assert_eq!(
        Value::Object(arguments("and in Paris?", &tool, &context)),
        json!({"repo_path": "/srv/app", "city": "Paris"})
    );
}

#[test]
fn a_reply_is_read_as_the_parameter_wants_it() {
    let properties = json!({
        "timezone": {"type": "string", "description": "IANA timezone name"},
        "count": {"type": "integer"},
        "title": {"type": "string"},
        "force": {"type": "boolean"},
    });
    let tool = tool(properties, &["timezone", "count", "title", "force"]);
    let reply = |text: &str, name: &str| {
        with(text, &tool, &PlanContext::default(), |request| {
            read_reply(request, name)
        })
    };
    assert_eq!(reply("Tokyo", "timezone"), Some(json!("Asia/Tokyo")));
    assert_eq!(reply("make it 7", "count"), Some(json!(7)));
    assert_eq!(
        reply("The long way home.", "title"),
        Some(json!("The long way home"))
    );
    assert_eq!(reply("no", "force"), Some(json!(false)));
    assert_eq!(reply("whatever", "count"), None);
}

/// In lower case the first letter grows by a byte and the last loses one.
#[test]
fn letters_that_change_their_length_in_lower_case_do_no_harm() {
    let tool = tool(json!({"message": {"type": "string"}}), &["message"]);
    let found = arguments("İ message—xẞ", &tool, &PlanContext::default());
    assert_eq!(found["message"], "—xẞ");
}

#[test]
fn words_for_the_subject_of_a_tool_are_no_values() {
    let text = || json!({"type": "string"});
    let packing = ToolDocument {
        name: "add_to_packing_list".to_owned(),
        description: "Put a thing on the packing list.".to_owned(),
        ..tool(json!({"item": text(), "quantity": text()}), &["item"])
    };
    let parcels = ToolDocument {
        name: "parcel_price".to_owned(),
        description: "Price of a parcel of this size. size: small, medium or large.".to_owned(),
        ..tool(json!({"size": text()}), &["size"])
    };
    let nothing = PlanContext::default();
    for (question, tool, expected) in [
        (
            "add socks to the packing list",
            &packing,
            json!({"item": "socks"}),
        ),
        (
            "add 3 bottles of water to the packing list",
            &packing,
            json!({"item": "water", "quantity": "3 bottles"}),
        ),
        (
            "what does a large parcel cost?",
            &parcels,
            json!({"size": "large"}),
        ),
    ] {
        let found = Value::Object(arguments(question, tool, &nothing));
        assert_eq!(found, expected, "{question}");
    }
}

#[test]
fn verbs_and_contractions_are_no_values() {
    let builtin = crate::builtin::document();
    let mut tools = builtin.tools.iter();
    let list = tools.find(|tool| tool.name == "list_documents").unwrap();
    let nothing = PlanContext::default();
    for question in [
        "who hasn't collected their order yet?",
        "who hasn’t collected their order yet?",
        "who has already collected the parcel?",
        "what has Tom collected?",
        "what's in the collection?",
    ] {
        let found = arguments(question, list, &nothing);
        assert!(found.is_empty(), "{question}: {found:?}");
    }
    let found = arguments("list the documents of the staff collection", list, &nothing);
    assert_eq!(Value::Object(found), json!({"collection": "staff"}));

    let shirts = tool(json!({"size": {"enum": ["s", "m", "l"]}}), &[]);
    assert!(arguments("I'm looking for a shirt", &shirts, &nothing).is_empty());
    assert_eq!(arguments("I'd like a shirt in m", &shirts, &nothing)["size"], "m");
}

#[test]
fn introduced_text_goes_to_the_next_argument() {
    let text = || json!({"type": "string"});
    let commit = ToolDocument {
        name: "git_commit".to_owned(),
        ..tool(
            json!({"repo_path": text(), "message": text()}),
            &["repo_path", "message"],
        )
    };
    let branch = ToolDocument {
        name: "git_create_branch".to_owned(),
        ..tool(
            json!({"repo_path": text(), "branch_name": text(), "base_branch": text()}),
            &["repo_path", "branch_name"],
        )
    };
    let address = json!({"type": "string", "description": "Email address"});
    let mail = ToolDocument {
        name: "send_mail".to_owned(),
        ..tool(
            json!({"to": address, "subject": text(), "body": text()}),
            &["to", "subject", "body"],
        )
    };
    let message = json!({"repo_path": "/srv/site", "message": "Say when we open again"});
    let mut context = PlanContext::default();
    context.earlier.insert("repo_path".to_owned(), json!("/srv/site"));
    for (question, tool, expected) in [
        (
            "commit my changes with the message Say when we open again",
            &commit,
            message.clone(),
        ),
        (
            "commit my changes in /srv/site with the message Say when we open again",
            &commit,
            message.clone(),
        ),
        (
            "commit it with message Say when we open again in /srv/site please",
            &commit,
            message,
        ),
        (
            "commit it with the message Move /srv/old to the new host",
            &commit,
            json!({"repo_path": "/srv/site", "message": "Move /srv/old to the new host"}),
        ),
        (
            "create a branch called summer prices in /srv/site",
            &branch,
            json!({"repo_path": "/srv/site", "branch_name": "summer-prices"}),
        ),
        (
            "create a branch named hotfix from develop in /srv/site",
            &branch,
            json!({"repo_path": "/srv/site", "branch_name": "hotfix", "base_branch": "develop"}),
        ),
        (
            "send a mail to bob@example.org with the subject Team lunch on Friday saying See you at noon",
            &mail,
            json!({"to": "bob@example.org", "subject": "Team lunch on Friday", "body": "See you at noon"}),
        ),
        (
            "send a mail to bob@example.org saying I'm late with the subject Running late",
            &mail,
            json!({"to": "bob@example.org", "subject": "Running late", "body": "I'm late"}),
        ),
    ] {
        let found = Value::Object(arguments(question, tool, &context));
        assert_eq!(found, expected, "{question}");
    }
}

#[test]
fn names_of_files_may_have_spaces_and_a_move_has_two_ends() {
    let text = || json!({"type": "string"});
    let files = |name: &str, description: &str, properties: Value, required: &[&str]| ToolDocument {
        name: name.to_owned(),
        description: description.to_owned(),
        ..tool(properties, required)
    };
    let rename = files(
        "move_file",
        "Move or rename files",
        json!({"source": text(), "destination": text()}),
        &["source", "destination"],
    );
    let write = files(
        "write_file",
        "Create a new file",
        json!({"path": text(), "content": text()}),
        &["path", "content"],
    );
    let create = files(
        "create_directory",
        "Create a new directory",
        json!({"path": text()}),
        &["path"],
    );
    // The ends of an earlier move say nothing about the next one.
    let mut context = PlanContext::default();
    context.earlier.insert("source".to_owned(), json!("old.txt"));
    for (question, tool, expected) in [
        (
            "rename menu.txt to summer menu.txt",
            &rename,
            json!({"source": "menu.txt", "destination": "summer menu.txt"}),
        ),
        (
            "move a.txt b.txt",
            &rename,
            json!({"source": "a.txt", "destination": "b.txt"}),
        ),
        (
            "move shopping.txt into Docs.",
            &rename,
            json!({"source": "shopping.txt", "destination": "Docs"}),
        ),
        (
            "move the notes folder to archive",
            &rename,
            json!({"source": "notes", "destination": "archive"}),
        ),
        (
            "rename the folder summer photos to photos 2026",
            &rename,
            json!({"source": "summer photos", "destination": "photos 2026"}),
        ),
        (
            "create a file called shopping list.txt that says milk",
            &write,
            json!({"path": "shopping list.txt", "content": "milk"}),
        ),
        (
            "make a folder called summer photos",
            &create,
            json!({"path": "summer photos"}),
        ),
    ] {
        let found = Value::Object(arguments(question, tool, &context));
        assert_eq!(found, expected, "{question}");
    }
    let Plan::Missing { filled, names, .. } = with("rename it to cards.txt", &rename, &context, plan) else {
        panic!("it was filled")
    };
    assert_eq!(names, ["source"]);
    assert_eq!(
        Value::Object(filled.arguments),
        json!({"destination": "cards.txt"})
    );
}
