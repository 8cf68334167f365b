//! Each recipe's package as its README configures it, imported with `--sandbox`.
//!
//! The entries are disabled until the test has taken their public hosts away. A hosted API is then replaced by a stand-in, to which
//! the node's proxy setting leads.

use std::fs;

use serde_json::{Map, Value, json};
use troupe_tests::node::free_address;
use troupe_tests::{Api, Node, NodeOptions, ServerProcess};

use super::super::printed;
use super::cases::{Case, Step};
use super::fixtures::Fixtures;
use super::take_step;

const HOSTED_APIS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/hosted_apis.py");

/// What an administrator has to do after the import.
#[derive(Clone, Copy, PartialEq)]
enum FollowUp {
    Nothing,
    /// Run the command that the import prints.
    CommandOfImport,
    /// Run the command that the first call prints: only a file of the server names its host.
    CommandOfCall,
}

use FollowUp::{CommandOfCall, CommandOfImport, Nothing};

/// The command lines, after their variables. `cases` explains the placeholders.
#[rustfmt::skip]
const READMES: &[(&str, FollowUp, &str)] = &[
    ("aws-documentation", Nothing, "FASTMCP_LOG_LEVEL=ERROR uvx awslabs.aws-documentation-mcp-server@latest"),
    ("basic-memory", Nothing, "uvx basic-memory mcp"),
    ("chrome-devtools", CommandOfImport, "npx -y chrome-devtools-mcp@latest"),
    ("context7", Nothing, "npx -y @upstash/context7-mcp"),
    ("dbhub", Nothing, "npx -y @bytebase/dbhub --transport stdio --dsn postgres://shop:password-5f1c9a7e@{service}/postgres?sslmode=disable"),
    ("duckdb", CommandOfImport, "uvx mcp-server-motherduck --db-path {folder}/shop.duckdb --read-write"),
    ("everything", Nothing, "npx -y @modelcontextprotocol/server-everything"),
    ("excel", CommandOfImport, "uvx excel-mcp-server stdio --allow-dir {folder}"),
    ("fetch", CommandOfImport, "uvx mcp-server-fetch --allow-private-ips"),
    ("figma", Nothing, "npx -y figma-developer-mcp --figma-api-key=token-5f1c9a7e --stdio"),
    ("filesystem", CommandOfImport, "npx -y @modelcontextprotocol/server-filesystem {folder}"),
    ("firecrawl", Nothing, "FIRECRAWL_API_KEY=token-5f1c9a7e npx -y firecrawl-mcp"),
    ("git", CommandOfImport, "uvx mcp-server-git --repository {folder}"),
    ("kubernetes", CommandOfCall, "KUBECONFIG={folder}/kubeconfig npx -y kubernetes-mcp-server@latest"),
    ("markitdown", CommandOfImport, "uvx markitdown-mcp"),
    ("memory", Nothing, "npx -y @modelcontextprotocol/server-memory"),
    ("notion", Nothing, "NOTION_TOKEN=token-5f1c9a7e npx -y @notionhq/notion-mcp-server"),
    ("playwright", CommandOfImport, "npx @playwright/mcp@latest"),
    ("redis", Nothing, "uvx --from redis-mcp-server@latest redis-mcp-server --url redis://:password-5f1c9a7e@{service}/0"),
    ("sentry", Nothing, "SENTRY_ACCESS_TOKEN=token-5f1c9a7e npx @sentry/mcp-server@latest"),
    ("sequential-thinking", Nothing, "npx -y @modelcontextprotocol/server-sequential-thinking"),
    ("serena", CommandOfImport, "uvx --from serena-agent serena start-mcp-server --agent-interface tools --project {folder}"),
    ("sqlite", CommandOfImport, "uvx mcp-server-sqlite --db-path {folder}/shop.db"),
    ("tavily", Nothing, "TAVILY_API_KEY=token-5f1c9a7e npx -y tavily-mcp@latest"),
    ("time", Nothing, "uvx mcp-server-time"),
];

/// A server, a tool, its arguments, and the host that the call must reach.
#[rustfmt::skip]
const HOSTED_CALLS: &[(&str, &str, &str, &str)] = &[
    ("aws-documentation", "read_documentation", r#"{"url": "https://docs.aws.amazon.com/s3.html"}"#, "docs.aws.amazon.com"),
    ("context7", "resolve-library-id", r#"{"libraryName": "svelte", "query": "runes"}"#, "context7.com"),
    ("figma", "get_figma_data", r#"{"fileKey": "abc"}"#, "api.figma.com"),
    ("firecrawl", "firecrawl_scrape", r#"{"url": "https://example.com"}"#, "api.firecrawl.dev"),
    ("notion", "API-get-self", "{}", "api.notion.com"),
    ("sentry", "find_organizations", "{}", "sentry.io"),
    ("tavily", "tavily_search", r#"{"query": "hours"}"#, "api.tavily.com"),
];

/// The recipe's own case reads a file, which the README does not allow.
const MARKITDOWN: &[Step] = &[Step::Call(
    "convert_to_markdown",
    r#"{"uri": "http://{site}/"}"#,
    "Open on Mondays.",
)];

/// The entry of a client's file, disabled.
pub fn readme_entry(name: &str, fixtures: &Fixtures) -> Value {
    let (.., line) = READMES.iter().find(|(own, ..)| *own == name).unwrap();
    entry_of(&fixtures.fill(line))
}

pub async fn assert_answers(case: &Case) {
    let name = case.name;
    let (_, follow_up, _) = READMES.iter().find(|(own, ..)| *own == name).unwrap();
    let Some(fixtures) = Fixtures::start(case).await else {
        return;
    };
    let mut options = NodeOptions::default();
    for (variable, value) in fixtures.environment() {
        options = options.environment(variable, value);
    }
    let mut node = options.start().await;
    let file = node.scratch().join("mcp.json");
    let servers = json!({ "mcpServers": { name: readme_entry(name, &fixtures) } });
    fs::write(&file, servers.to_string()).unwrap();
    let output = printed(&node, &format!("server import --sandbox {}", file.display())).await;
    assert_eq!(
        output.contains("to let it"),
        *follow_up == CommandOfImport,
        "{output}"
    );
    if *follow_up == CommandOfImport {
        run_advised(&node, output.split_once("to let it").unwrap().1).await;
    }

    let hosts = public_hosts(&node, name).await;
    for host in &hosts {
        printed(&node, &format!("server set {name} --disallow {host}")).await;
    }
    if hosts.iter().any(|host| host == "*") {
        printed(
            &node,
            &fixtures.fill(&format!("server set {name} --allow-host {{site}}")),
        )
        .await;
    }
    printed(&node, &format!("server enable {name} --wait 5m")).await;
    let steps = if name == "markitdown" {
        MARKITDOWN
    } else {
        case.steps
    };
    if let (CommandOfCall, [Step::Call(tool, arguments, _), ..]) = (follow_up, steps) {
        let refused = answer_to(&node, name, tool, arguments).await;
        run_advised(&node, &refused.to_string()).await;
    }
    for step in steps {
        take_step(&node, name, step, &fixtures).await;
    }
    if steps.is_empty() {
        assert_reaches_its_api(&mut node, name, &hosts, &fixtures).await;
    }
}

/// The result of a call that may fail.
async fn answer_to(node: &Node, server: &str, tool: &str, arguments: &str) -> Value {
    let arguments: Value = serde_json::from_str(arguments).unwrap();
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    node.api
        .post(&path, &json!({ "arguments": arguments }))
        .await
        .ok()
}

fn entry_of(line: &str) -> Value {
    let mut env = Map::new();
    let mut words = line.split(' ').peekable();
    while let Some((name, value)) = words.peek().and_then(|word| word.split_once('=')) {
        env.insert(name.to_owned(), value.into());
        words.next();
    }
    let command = words.next();
    json!({ "command": command, "args": Vec::from_iter(words), "env": env, "disabled": true })
}

/// Runs the first command in backticks, as a shell would.
async fn run_advised(node: &Node, text: &str) {
    let (_, command) = text.split_once("`troupe ").unwrap_or_else(|| panic!("{text}"));
    let (command, _) = command.split_once('`').unwrap();
    printed(node, &command.replace('\'', "")).await;
}

async fn public_hosts(node: &Node, name: &str) -> Vec<String> {
    let mut detail = node.api.get(&format!("/api/v1/servers/{name}")).await.ok();
    let hosts = detail["operation"]["sandbox"]["allow_hosts"].take();
    let mut hosts: Vec<String> = serde_json::from_value(hosts).unwrap();
    hosts.retain(|host| !host.starts_with("127.0.0.1:"));
    hosts
}

/// Gives the server its hosts again, behind a proxy that answers for all of them.
async fn assert_reaches_its_api(node: &mut Node, name: &str, hosts: &[String], fixtures: &Fixtures) {
    let (_, tool, arguments, host) = HOSTED_CALLS.iter().find(|(own, ..)| *own == name).unwrap();
    let address = free_address();
    let certificate = fixtures.folder().join("stand-in.pem").display().to_string();
    let line = [
        "python3",
        HOSTED_APIS,
        &address.port().to_string(),
        &certificate,
        host,
    ];
    let _stand_in = ServerProcess::start(&line.map(str::to_owned).to_vec(), &[]).await;
    node.kill().await;
    for variable in ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"] {
        node.set_environment(variable, &format!("http://{address}"));
    }
    for variable in ["NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE"] {
        node.set_environment(variable, &certificate);
    }
    node.start_again().await;
    printed(
        node,
        &format!("server set {name} --allow-host {}", hosts.join(" --allow-host ")),
    )
    .await;
    let result = answer_to(node, name, tool, arguments).await;
    let reached = Api::new(format!("http://{address}"), None)
        .get("/reached")
        .await
        .ok();
    assert_eq!(reached[0], *host, "{result}");
    assert!(!result.to_string().contains("sandbox does not allow"), "{result}");
}
