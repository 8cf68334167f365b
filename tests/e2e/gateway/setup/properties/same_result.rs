//! A change by command, by API and by file gives the same state, the same refusals and the same audit entries.

use std::collections::BTreeSet;

use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Node};

use super::steps::{Flaw, Generator, LOCAL_SERVER, Step, TABLES, ZONE, empty_setup, exists, names_in};
use super::ways::{by_api, by_command, by_file};
use super::{INVALID_SETUP, export, items_of, objects_of, seeded, text_of};
use crate::setup::assert_has;

const STEPS_MIN: u64 = 100;

/// How a step ends. The API always does what the command does; a file differs on purpose in all but the first three cases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Accepted,
    /// All ways refuse with the same reason. The code of a file's refusal is always that of an invalid setup.
    Invalid,
    /// All ways refuse a user, group or owned server that would not exist afterwards.
    Dangling,
    /// A command cannot remove what does not exist. For a file, nothing changes.
    NothingToRemove,
    /// A command accepts a server that may come later, with a warning. A file is refused.
    LaterServer,
    /// A command removes a user whom a limit names, because it withdraws rights. A file must not keep the limit.
    LimitedUser,
    /// Files have no keys, so a file may name a key that does not exist. A command is refused.
    LaterKey,
    /// A command tests a language model and reads a catalogue at once. A file applies while they are down.
    Unreachable,
}

impl Outcome {
    /// Whether a command, and whether a file succeeds.
    fn successes(self) -> (bool, bool) {
        match self {
            Self::Accepted => (true, true),
            Self::Invalid | Self::Dangling => (false, false),
            Self::LaterServer | Self::LimitedUser => (true, false),
            Self::NothingToRemove | Self::LaterKey | Self::Unreachable => (false, true),
        }
    }
}

/// The objects of a table that name another object.
fn naming(setup: &Value, table: &str, name: &str) -> Vec<String> {
    let found = objects_of(&setup[table]).filter(|(_, object)| names_in(object).contains(&name));
    found.map(|(own, _)| own.clone()).collect()
}

fn predicted(step: &Step, setup: &Value) -> Outcome {
    let former = step.former(setup);
    let Some(wanted) = &step.wanted else {
        let is_named_in = |table: &str| !naming(setup, table, &step.name).is_empty();
        return match step.table {
            _ if former.is_none() => Outcome::NothingToRemove,
            "users" | "groups" if is_named_in("rules") => Outcome::Dangling,
            "groups" if is_named_in("limits") => Outcome::Dangling,
            "users" if is_named_in("limits") => Outcome::LimitedUser,
            _ => Outcome::Accepted,
        };
    };
    let mut missing = names_in(wanted);
    missing.retain(|name| !exists(setup, name));
    // The name of a removed server may stay where it is.
    missing.retain(|name| !former.is_some_and(|former| names_in(former).contains(name)));
    let lacks = |letters: &[char]| missing.iter().any(|name| name.starts_with(letters));
    let lacks_server = lacks(&['s', 'v']);
    let lacks_key = lacks(&['k']);
    match step.flaw {
        // Which of two faults a way reports is open.
        Some(Flaw::Invalid) if !missing.is_empty() => Outcome::Dangling,
        Some(Flaw::Invalid) => Outcome::Invalid,
        Some(Flaw::Unreachable) => Outcome::Unreachable,
        None if lacks(&['u', 'g']) => Outcome::Dangling,
        None if lacks_server && (lacks_key || step.table == "groups") => Outcome::Dangling,
        None if lacks_server => Outcome::LaterServer,
        None if lacks_key => Outcome::LaterKey,
        None => Outcome::Accepted,
    }
}

struct Watched {
    node: Node,
    seen_entries: BTreeSet<String>,
}

impl Watched {
    async fn start() -> Self {
        let mut watched = Self {
            node: Node::start().await,
            seen_entries: BTreeSet::new(),
        };
        watched.new_entries().await;
        watched
    }

    /// The entries about changed fields since the last call, sorted: a command may need several writes where a file needs one.
    async fn new_entries(&mut self) -> Vec<String> {
        let mut page = self.node.api.get("/api/v1/audit?limit=30").await.ok();
        let mut entries = Vec::new();
        for entry in page["items"].as_array_mut().unwrap() {
            let is_new = self.seen_entries.insert(entry["id"].to_string());
            if !is_new || items_of(&entry["changes"]).is_empty() {
                continue;
            }
            for change in entry["changes"].as_array_mut().unwrap() {
                // Sealed by a command, and kept by a file.
                if text_of(&change["field"]).ends_with("env.TZ") {
                    *change = json!("env.TZ");
                } else if change["field"] == "id" {
                    // Each cluster draws its own.
                    *change = json!("id");
                }
            }
            let fields = ["action", "subject", "principal", "outcome", "changes"].map(|field| &entry[field]);
            entries.push(json!([fields, entry["person"]["name"]]).to_string());
        }
        entries.sort();
        entries
    }
}

/// Three clusters with the same setup.
struct Clusters {
    command: Watched,
    api: Watched,
    file: Watched,
    setup: Value,
    exported: String,
}

impl Clusters {
    async fn take(&mut self, step: &Step) -> Outcome {
        let outcome = predicted(step, &self.setup);
        println!(
            "{outcome:?}: {} {} = {}",
            step.table,
            step.name,
            json!(step.wanted)
        );
        let edited = step.edited(&self.setup);
        let (printed, answer, applied) = tokio::join!(
            by_command(&self.command.node, step, &self.setup),
            by_api(&self.api.node, step, &self.setup),
            by_file(&self.file.node, &edited),
        );
        let (request_succeeds, file_succeeds) = outcome.successes();
        assert_eq!(printed.code, Some(i32::from(!request_succeeds)), "{printed:?}");
        assert_eq!(answer.status < 300, request_succeeds, "{answer:?}");
        if !request_succeeds {
            assert_has(&printed.stderr, &[text_of(&answer.json()["code"])]);
        }
        if outcome == Outcome::LaterServer {
            assert_has(&format!("{}{}", printed.stdout, printed.stderr), &["warning"]);
        }
        if file_succeeds {
            applied.ok();
        } else {
            let refusal = applied.problem(422, INVALID_SETUP);
            if outcome == Outcome::Invalid {
                assert_same_reason(&answer, &printed.stderr, text_of(&refusal["detail"]));
            }
        }

        let (of_requests, of_file) = self.states().await;
        for ((exported, entries), succeeds) in [(&of_requests, request_succeeds), (&of_file, file_succeeds)] {
            assert!(
                succeeds || *exported == self.exported,
                "a refusal has changed:\n{exported}"
            );
            assert_eq!(
                entries.is_empty(),
                *exported == self.exported,
                "{entries:#?}\n{exported}"
            );
        }
        match outcome {
            Outcome::Accepted | Outcome::Invalid | Outcome::Dangling | Outcome::NothingToRemove => {
                assert_eq!(of_requests, of_file);
                if outcome == Outcome::Accepted {
                    let is_changed = of_file.0 != self.exported;
                    assert_eq!(is_changed, edited != self.setup, "{}", of_file.0);
                    self.setup = edited;
                    self.exported = of_file.0;
                }
            }
            _ => self.remove_difference(step).await,
        }
        outcome
    }

    /// A server that has lost an allow rule is not open, which no file shows.
    async fn keep_closed(&self, step: &mut Step) {
        let open = step
            .wanted
            .as_mut()
            .and_then(|wanted| wanted.get_mut("open_servers"));
        let Some(open) = open.filter(|_| self.setup["access"]["closed"] == false) else {
            return;
        };
        let mut kept = Vec::new();
        for name in items_of(open) {
            let path = format!("/api/v1/servers/{}", text_of(name));
            if self.api.node.api.get(&path).await.ok()["access"] == "open" {
                kept.push(name.clone());
            }
        }
        *open = json!(kept);
    }

    /// The export and the new audit entries: of commands and API, which must be equal, and of the file.
    async fn states(&mut self) -> ((String, Vec<String>), (String, Vec<String>)) {
        let (of_command, of_api, of_file) = tokio::join!(
            export(&self.command.node),
            export(&self.api.node),
            export(&self.file.node)
        );
        assert_eq!(of_command, of_api);
        let entries = self.api.new_entries().await;
        assert_eq!(self.command.new_entries().await, entries);
        // A command seals the values of `env`. A file is public, so its values stay as they are.
        let sealed = format!("${{secret:server/{LOCAL_SERVER}/env/TZ}}");
        assert!(
            !of_api.contains(ZONE) && !of_file.contains(&sealed),
            "{of_api}\n{of_file}"
        );
        let of_requests = (of_api.replace(&sealed, ZONE), entries);
        (of_requests, (of_file, self.file.new_entries().await))
    }

    /// Removes the object of a step with the limits that name it, so that the clusters are equal again.
    async fn remove_difference(&mut self, step: &Step) {
        let mut removals = Vec::new();
        if step.table == "users" {
            let limits = naming(&self.setup, "limits", &step.name);
            removals.extend(limits.iter().map(|limit| Step::removal("limits", limit)));
        }
        removals.push(Step::removal(step.table, &step.name));
        for removal in removals {
            // Some clusters lack the object. The exports show the result.
            by_api(&self.command.node, &removal, &self.setup).await;
            by_api(&self.api.node, &removal, &self.setup).await;
            self.setup = removal.edited(&self.setup);
        }
        by_file(&self.file.node, &self.setup).await.ok();
        let ((of_requests, _), (of_file, _)) = self.states().await;
        assert_eq!(of_requests, of_file);
        self.exported = of_file;
    }
}

#[track_caller]
fn assert_same_reason(answer: &Answer, of_command: &str, of_file: &str) {
    let problem = answer.json();
    for text in [of_command, of_file] {
        assert_has(text, &[text_of(&problem["detail"])]);
    }
}

/// Two catalogues, and a language model that passes the test.
fn stand_in() -> Router {
    let catalog = || async {
        Json(json!([{ "name": "com.example/notes", "description": "Notes", "version": "1.0.0" }]))
    };
    let completion = || async {
        let function = json!({ "name": "get_weather", "arguments": r#"{"city":"Paris"}"# });
        let call = json!({ "id": "call", "type": "function", "function": function });
        let message = json!({ "role": "assistant", "content": null, "tool_calls": [call] });
        Json(json!({ "choices": [{ "index": 0, "message": message, "finish_reason": "tool_calls" }] }))
    };
    Router::new()
        .route("/one.json", get(catalog))
        .route("/two.json", get(catalog))
        .route("/v1/chat/completions", post(completion))
}

#[tokio::test]
async fn a_change_by_command_by_api_and_by_file_has_the_same_result() {
    let (rng, steps) = seeded(STEPS_MIN);
    let upstream = HttpUpstream::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut generator = Generator {
        rng,
        is_plain: true,
        mcp_url: upstream.url.clone(),
        stand_in_url: format!("http://{}", listener.local_addr().unwrap()),
    };
    let serving = tokio::spawn(axum::serve(listener, stand_in()).into_future());
    let (command, api, file) = tokio::join!(Watched::start(), Watched::start(), Watched::start());
    let mut clusters = Clusters {
        exported: export(&file.node).await,
        setup: empty_setup(),
        command,
        api,
        file,
    };

    // Each round changes each kind. The first one adds an object of each.
    let mut tables = TABLES;
    let mut outcomes = BTreeSet::new();
    for _ in 0..steps.div_ceil(TABLES.len() as u64) {
        for table in tables {
            let mut step = generator.step(table, &clusters.setup);
            clusters.keep_closed(&mut step).await;
            let outcome = Box::pin(clusters.take(&step)).await;
            assert!(outcome == Outcome::Accepted || !generator.is_plain);
            outcomes.insert(outcome);
        }
        generator.is_plain = false;
        generator.rng.shuffle(&mut tables);
    }
    assert!(
        outcomes.contains(&Outcome::Invalid) && outcomes.len() >= 5,
        "{outcomes:?}"
    );
    serving.abort();
}
