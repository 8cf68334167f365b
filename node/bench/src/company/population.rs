//! What the company has: people with keys, some with an account at one server; servers; stored conversations.

use std::path::Path;

use futures::{StreamExt, TryStreamExt, stream};
use reqwest::Method;
use serde_json::{Value, json};
use troupe_protocol::mcp::Era;
use troupe_runtime::clock;
use troupe_store::life_cycle::PersonalData;
use troupe_store::{Change, Store};
use troupe_testbed::process::command_line;
use ulid::Ulid;

use super::CompanyArgs;
use crate::{
    BenchError, Progress, failed,
    fixture::{Transport, fixture_arguments},
    node::BenchNode,
    program,
};

/// The server at which each person uses a separate account.
pub const PERSONAL_SERVER: &str = "personal";
/// One of so many servers is a process.
const SERVERS_PER_PROCESS: usize = 25;
const CREATED_AT_ONCE: usize = 16;
const STORED_AT_ONCE: usize = 2_000;

pub struct Population {
    people: Vec<Person>,
    /// The names of the shared servers.
    pub servers: Vec<String>,
}

struct Person {
    user: Ulid,
    key: String,
}

impl Population {
    /// Registers servers and people through the API. `url` is that of the server behind all that are no processes.
    pub async fn create(
        node: &BenchNode,
        args: &CompanyArgs,
        url: &str,
        progress: Progress<'_>,
    ) -> Result<Self, BenchError> {
        node.open_servers().await?;
        progress(&format!("registering {} servers", args.servers));
        let program = program()?;
        let arguments = fixture_arguments(Transport::Stdio, Era::Legacy);
        let servers: Vec<String> = (0..args.servers)
            .map(|number| format!("server-{number}"))
            .collect();
        for (number, name) in servers.iter().enumerate() {
            let server = match number % SERVERS_PER_PROCESS {
                // Only stateless processes move to the nodes that join later.
                0 => json!({ "name": name, "command": program, "args": arguments, "stateless": true }),
                _ => json!({ "name": name, "url": url }),
            };
            node.register(&server).await?;
        }
        let headers = json!({ "X-Token": "${secret:mine/token}" });
        node.register(
            &json!({ "name": PERSONAL_SERVER, "url": url, "headers": headers, "accounts": "personal" }),
        )
        .await?;
        progress(&format!("adding {} people", args.people));
        let people =
            stream::iter(0..args.people).map(|number| add_person(node, number, number < args.at_once));
        let people = people.buffered(CREATED_AT_ONCE).try_collect().await?;
        Ok(Self { people, servers })
    }

    /// The keys of all people, beginning with those who have an account.
    pub fn keys(&self) -> impl Iterator<Item = &str> + Clone {
        self.people.iter().map(|person| person.key.as_str())
    }

    /// Writes the records of conversations, without their turns, into the folder of a stopped node. They are in the place where the first
    /// release kept them, so the node replicates them in large batches when it starts. The API would take an hour for a million.
    pub async fn store_conversations(&self, data: &Path, conversations: usize) -> Result<(), BenchError> {
        let store = Store::open(data).map_err(failed("data folder"))?;
        let tree = store
            .tree::<Value>("conversations", 1, PersonalData::ErasedByOwner)
            .map_err(failed("data folder"))?;
        let now = clock::precise().to_string();
        let mut records = self.people.iter().cycle().take(conversations).map(|person| {
            let id = Ulid::generate().to_string();
            let summary = json!({
                "id": id, "title": "Which invoices of last month are still open?", "pinned": false, "created_at": now, "updated_at": now,
                "turns": 1,
            });
            let owner = format!("account/{:032x}", person.user.0);
            Change::Put(id, json!({ "owner": owner, "summary": summary }))
        });
        loop {
            let batch: Vec<_> = records.by_ref().take(STORED_AT_ONCE).collect();
            if batch.is_empty() {
                return Ok(());
            }
            tree.batch(batch).await.map_err(failed("data folder"))?;
        }
    }
}

async fn add_person(node: &BenchNode, number: usize, has_account: bool) -> Result<Person, BenchError> {
    let name = format!("person-{number}");
    let user = node
        .send(Method::POST, "/api/v1/users", Some(&json!({ "name": name })))
        .await?;
    let key = json!({ "name": name, "role": "user", "user": name });
    let key = node.send(Method::POST, "/api/v1/keys", Some(&key)).await?;
    let person = Person {
        user: user["id"]
            .as_str()
            .unwrap_or_default()
            .parse()
            .map_err(failed("ID of a user"))?,
        key: key["key"].as_str().unwrap_or_default().to_owned(),
    };
    if has_account {
        let path = format!("/api/v1/accounts/{PERSONAL_SERVER}");
        let values = json!({ "values": { "token": name } });
        node.send_as(&person.key, Method::PUT, &path, Some(&values))
            .await?;
    }
    Ok(person)
}

/// How many of these processes are servers.
pub fn processes_among(pids: &[u32]) -> usize {
    let arguments = fixture_arguments(Transport::Stdio, Era::Legacy).join(" ");
    pids.iter()
        .filter(|pid| command_line(**pid).ends_with(&arguments))
        .count()
}
