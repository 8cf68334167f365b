//! Questions to a person's own notes, files, database and repository, answered by servers that have something to say.

use super::*;

const FILES: [(&str, &str); 6] = [
    ("/home/ada/config.json", r#"{"port": 8080, "debug": false}"#),
    ("/home/ada/invoices/invoice-1041.txt", "Invoice 1041: 80 euros"),
    ("/home/ada/invoices/invoice-1042.txt", "Invoice 1042: 120 euros"),
    (
        "/home/ada/recipes/pancakes.md",
        "# Pancakes\n250 g flour\n500 ml milk",
    ),
    ("/home/ada/shopping.txt", "milk\neggs\n"),
    (
        "/home/ada/wifi.txt",
        "wifi name: Kiwi\nguest password: sunny-lake",
    ),
];
const FOLDERS: [&str; 2] = ["/home/ada/invoices", "/home/ada/recipes"];
const NOTE: &str = "Anna's birthday is on 4 March";

/// Servers with a few notes, files and tables.
struct Household;

impl Household {
    fn answer(tool: &str, arguments: &Arguments) -> String {
        let argument = |name: &str| arguments.get(name).and_then(Value::as_str).unwrap_or_default();
        match tool {
            "read_graph" => Self::notes(""),
            "search_nodes" => Self::notes(argument("query")),
            "list_allowed_directories" => "Allowed directories:\n/home/ada".to_owned(),
            "search_files" => Self::search(argument("pattern")),
            "read_text_file" => {
                let file = FILES.iter().find(|(path, _)| path.ends_with(argument("path")));
                file.map_or("no such file", |(_, text)| *text).to_owned()
            }
            "get_file_info" => {
                let file = FILES.iter().find(|(path, _)| *path == argument("path"));
                let size = file.map_or(0, |(_, text)| text.len());
                format!("size: {size}\nmodified: 2026-12-01T08:00:00Z")
            }
            "list_tables" => "[{'name': 'customers'}, {'name': 'products'}]".to_owned(),
            "describe_table" => {
                let columns = match argument("table_name") {
                    "customers" => [("id", "INTEGER"), ("name", "TEXT"), ("city", "TEXT")],
                    _ => [("id", "INTEGER"), ("name", "TEXT"), ("price", "REAL")],
                };
                let columns = columns.map(|(name, kind)| {
                    format!("{{'name': '{name}', 'type': '{kind}', 'dflt_value': None}}")
                });
                format!("[{}]", columns.join(", "))
            }
            "read_query" => match argument("query") {
                query if query.contains("count(*)") => "[{'customers': 2}]".to_owned(),
                query if query.contains("life jacket") => {
                    "[{'name': 'Life jacket', 'price': 79.0}]".to_owned()
                }
                query if query.contains("% kiwi %") => "[{'name': 'Paddle', 'maker': 'Kiwi'}]".to_owned(),
                _ => "[]".to_owned(),
            },
            _ => "done".to_owned(),
        }
    }

    fn notes(query: &str) -> String {
        let entity = json!({"name": "Anna's birthday", "entityType": "note", "observations": [NOTE]});
        let is_found = NOTE.to_lowercase().contains(&query.to_lowercase());
        let entities: Vec<Value> = is_found.then_some(entity).into_iter().collect();
        json!({"entities": entities, "relations": []}).to_string()
    }

    /// The paths for patterns such as `**/*[iI]nvoic*`.
    fn search(pattern: &str) -> String {
        let names_files = pattern.ends_with(".*");
        let letters = pattern.chars().filter(|c| c.is_alphanumeric());
        // The first letter is there in both cases.
        let stem: String = letters.skip(1).collect::<String>().to_lowercase();
        let folders = FOLDERS.iter().filter(|_| !names_files);
        let paths = folders.chain(FILES.iter().map(|(path, _)| path));
        let name = |path: &&&str| path.rsplit('/').next().unwrap_or_default().contains(&stem);
        let found: Vec<&str> = paths.filter(name).copied().collect();
        match found.is_empty() {
            true => "No matches found".to_owned(),
            false => found.join("\n"),
        }
    }
}

impl ToolCaller for Household {
    fn call<'a>(
        &'a self,
        _: &'a str,
        tool: &'a str,
        arguments: Arguments,
        _: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        Box::pin(async move { Ok(text(&Self::answer(tool, &arguments))) })
    }
}

/// The last turn of each conversation.
async fn last_turns(conversations: &[&[&str]]) -> Vec<Turn> {
    const SERVERS: [&str; 5] = ["filesystem", "git", "memory", "sqlite", "time"];
    let mut servers = TenServers::new();
    servers.0.retain(|name, _| SERVERS.contains(&name.as_str()));
    last_turns_with(servers, Arc::new(Household), conversations).await
}

#[tokio::test]
async fn notes_files_and_tables_answer() {
    let answered: [(&[&str], &str); 24] = [
        (&["is there a recipe for pancakes?"], "500 ml milk"),
        (
            &[
                "is there a recipe for pancakes?",
                "how much flour do I need for them?",
            ],
            "250 g flour",
        ),
        (&["find my invoices"], "2 matches"),
        (&["find files named pancakes"], "250 g flour"),
        (&["find my invoices", "open the second one"], "Invoice 1042"),
        (&["whats the wifi password"], "sunny-lake"),
        (&["guest wifi pw?"], "sunny-lake"),
        (&["what is the port in config.json?"], "port: 8080"),
        (&["what's on my shoping list"], "eggs"),
        (&["what do I still need to buy?"], "eggs"),
        (
            &["what's on my shopping list?", "how many things are on it now?"],
            "2 in shopping.txt",
        ),
        (
            &["when is annas birthday?", "what day of the week is that?"],
            "4 March",
        ),
        (
            &["what's on my shopping list?", "is there any butter on it?"],
            "No, no line of shopping.txt mentions “butter”",
        ),
        (&["which of my files mentions the flour?"], "pancakes.md"),
        (&["which file mentions eggs?", "open it"], "milk"),
        (&["which file is the biggest?"], "wifi.txt is the biggest"),
        (&["which file is the biggest?", "what's in it?"], "sunny-lake"),
        (&["when is annas birthday?"], NOTE),
        (&["what did I ask you to remember?"], NOTE),
        (&["forget the note about the spare key"], "There is no note about"),
        (&["how many custmers live in Kiel?"], "2 customers."),
        (&["whats the price of the life jacket"], "79"),
        (
            &["which customers live in Husum?"],
            "I found nothing about “husum”",
        ),
        (&["what's 18% of 240", "and half of that?"], "21.6"),
    ];
    let conversations: Vec<&[&str]> = answered.iter().map(|(messages, _)| *messages).collect();
    for ((messages, text), turn) in answered.iter().zip(last_turns(&conversations).await) {
        assert_eq!(turn.status, TurnStatus::Answered, "{messages:?}: {turn:?}");
        assert!(turn.answer.contains(*text), "{messages:?}: {}", turn.answer);
        let route = turn.route.as_ref();
        assert!(
            route.is_none_or(|route| route.by_search || route.confidence <= SURE),
            "{messages:?}: {route:?}"
        );
        assert!(route.is_some() || turn.calls.is_empty(), "{messages:?}: {turn:?}");
    }
}

#[tokio::test]
async fn what_changes_something_waits_for_approval() {
    let proposed: [(&[&str], &str, &str); 19] = [
        (
            &["remember that Ben plays chess"],
            "create_entities",
            "Ben plays chess",
        ),
        (
            &["note: the spare key is at Mrs Hansen's"],
            "create_entities",
            "spare key",
        ),
        (
            &["forget the note about Anna's birthday"],
            "delete_entities",
            "Anna's birthday",
        ),
        (
            &["read shopping.txt", "add butter to it"],
            "edit_file",
            "eggs\\nbutter",
        ),
        (
            &["what's on my shopping list?", "add butter and rye bread to it"],
            "edit_file",
            "eggs\\nbutter\\nrye bread",
        ),
        (
            &[
                "what's on my shopping list?",
                "is there any butter on it?",
                "ok put butter on it then",
            ],
            "edit_file",
            "eggs\\nbutter",
        ),
        (
            &["what's on my shopping list?", "take the milk off"],
            "edit_file",
            "\"newText\":\"eggs\"",
        ),
        (
            &["what's on my shopping list?", "we've got the milk"],
            "edit_file",
            "\"newText\":\"eggs\"",
        ),
        (
            &["what's on my shopping list?", "actually take the milk off again"],
            "edit_file",
            "\"newText\":\"eggs\"",
        ),
        (
            &["write a note called roof.txt that says The roofer comes on Monday"],
            "write_file",
            "The roofer comes on Monday",
        ),
        (
            &[
                "remember that Ben plays chess",
                "yes",
                "and the bikes are in the cellar",
            ],
            "create_entities",
            "the bikes are in the cellar",
        ),
        (
            &["make a folder \"holiday 2027\""],
            "create_directory",
            "/home/ada/holiday 2027",
        ),
        (
            &["change the guest password to blue-lake"],
            "edit_file",
            "guest password: blue-lake",
        ),
        (
            &["rename pancakes.md to waffles.md"],
            "move_file",
            "/home/ada/recipes/waffles.md",
        ),
        (
            &["move shopping.txt into recipes"],
            "move_file",
            "/home/ada/recipes/shopping.txt",
        ),
        (
            &["move shopping.txt into /home/ada/recipes"],
            "move_file",
            "/home/ada/recipes/shopping.txt",
        ),
        (
            &["set the port to 81 in config.json"],
            "edit_file",
            r#"port\": 81"}"#,
        ),
        (
            &["set the guest password in wifi.txt to blue-lake"],
            "edit_file",
            "guest password: blue-lake",
        ),
        (
            &["remind me to water the ferns"],
            "create_entities",
            "water the ferns",
        ),
    ];
    let conversations: Vec<&[&str]> = proposed.iter().map(|(messages, ..)| *messages).collect();
    for ((messages, tool, argument), turn) in proposed.iter().zip(last_turns(&conversations).await) {
        assert_eq!(turn.status, TurnStatus::ApprovalNeeded, "{messages:?}: {turn:?}");
        let calls = turn.approval.unwrap().calls;
        assert_eq!(calls.len(), 1, "{messages:?}: {calls:?}");
        assert_eq!(calls[0].tool, *tool, "{messages:?}");
        let arguments = calls[0].arguments.to_string();
        assert!(arguments.contains(*argument), "{messages:?}: {arguments}");
    }
}

#[tokio::test]
async fn a_new_file_does_not_replace_an_existing_one() {
    let turn = last_turns(&[&["create a file shopping.txt with apples"]])
        .await
        .remove(0);
    assert!(turn.answer.starts_with("shopping.txt already exists"), "{turn:?}");
    assert!(turn.approval.is_none(), "{turn:?}");
}

#[tokio::test]
async fn a_line_is_added_to_a_file_without_overwriting_it() {
    let asked: [&[&str]; 2] = [
        &["add 'rye flour' to my shopping.txt"],
        &["append to shopping.txt: rye flour"],
    ];
    for turn in last_turns(&asked).await {
        assert_eq!(turn.status, TurnStatus::ApprovalNeeded, "{turn:?}");
        let calls = turn.approval.unwrap().calls;
        assert_eq!(calls[0].tool, "edit_file");
        let arguments = calls[0].arguments.to_string();
        assert!(arguments.contains("eggs\\nrye flour"), "{arguments}");
    }
}

#[tokio::test]
async fn an_approval_tells_that_a_text_is_replaced() {
    for turn in last_turns(&[&["write \"rye bread\" into shopping.txt"]]).await {
        assert_eq!(turn.status, TurnStatus::ApprovalNeeded, "{turn:?}");
        let note = "this call replaces the whole text of shopping.txt";
        assert!(turn.answer.contains(note), "{}", turn.answer);
    }
}

#[tokio::test]
async fn a_thing_is_found_in_a_table_that_the_question_does_not_name() {
    for turn in last_turns(&[&["do I have a life jacket?"]]).await {
        assert_eq!(turn.status, TurnStatus::Answered, "{turn:?}");
        assert!(turn.answer.contains("79"), "{}", turn.answer);
    }
}

#[tokio::test]
async fn rows_with_a_name_precede_lines_that_mention_it() {
    for turn in last_turns(&[&["what have we got by Kiwi?"]]).await {
        assert_eq!(turn.status, TurnStatus::Answered, "{turn:?}");
        assert!(turn.answer.contains("Paddle"), "{}", turn.answer);
    }
}

#[tokio::test]
async fn a_repository_is_asked_for_and_the_choice_stays_as_sure_as_it_was() {
    let turns = last_turns(&[
        &["what were the last changes in my repo", "/srv/app"],
        &["do I have uncommitted changes", "/srv/app"],
        &["show me the last changes on the website", "/srv/app"],
    ])
    .await;
    for (turn, tool) in turns.iter().zip(["git_log", "git_status", "git_log"]) {
        assert_eq!(turn.status, TurnStatus::Answered, "{turn:?}");
        assert_eq!(turn.calls[0].tool, tool);
        assert!(turn.route.as_ref().unwrap().confidence <= SURE, "{turn:?}");
    }
}

#[tokio::test]
async fn who_changed_a_website_is_asked_of_its_repository() {
    let question = "who changed the title colour on the website and when?";
    for turn in last_turns(&[&[question]]).await {
        assert_eq!(turn.status, TurnStatus::ArgumentNeeded, "{turn:?}");
        assert_eq!(turn.offers[0].tool, "git_log");
    }
}

#[tokio::test]
async fn what_nobody_knows_is_not_answered() {
    let asked: [&[&str]; 4] = [
        &["where is the spare key?"],
        &["who won the football match last night?"],
        &["book a flight to Lisbon"],
        &["what's the share price of Siemens?"],
    ];
    for turn in last_turns(&asked).await {
        assert_eq!(turn.status, TurnStatus::NothingFits, "{turn:?}");
        assert!(turn.calls.is_empty(), "{turn:?}");
    }
}

#[tokio::test]
async fn answers_list_the_calls_that_read_them() {
    let asked: [(&[&str], &str, &str); 2] = [
        (
            &["which of my files mentions the flour?"],
            "read_text_file",
            "/home/ada/recipes/pancakes.md",
        ),
        (&["which customers live in Husum?"], "read_query", "husum"),
    ];
    let conversations: Vec<&[&str]> = asked.iter().map(|(messages, ..)| *messages).collect();
    for ((messages, tool, argument), turn) in asked.iter().zip(last_turns(&conversations).await) {
        assert_eq!(turn.status, TurnStatus::Answered, "{messages:?}: {turn:?}");
        let mut calls = turn.calls.iter().filter(|call| call.tool == *tool);
        let is_listed = calls.any(|call| call.arguments.to_string().contains(*argument));
        assert!(is_listed, "{messages:?}: {:?}", turn.calls);
        assert!(turn.route.is_some_and(|route| route.confidence > 0.0));
    }
}
