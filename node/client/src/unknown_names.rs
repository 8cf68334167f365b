//! Warnings about servers and tools that do not exist. A rule, limit, guard or key may name a server that is added later, but a
//! misspelt name would protect nothing. Errors about an unknown name get the name that is probably meant.

use serde::de::DeserializeOwned;
use serde_json::Value;
use troupe_protocol::pattern::{matches, names_tool, without_server};
use troupe_protocol::text::nearest;
use troupe_protocol::{
    api::{PAGE_ITEMS_MAX, Page},
    error::{Code, Problem},
    health::HealthStatus,
    server::ServerPage,
};

use super::{client::Client, error::CliError, output::Output};

/// Maximum number of pages of a list that are read. Names in longer lists are not checked.
const PAGES_MAX: usize = 20;
/// Maximum number of servers whose tools are read. Tools of more servers are not checked.
const SERVERS_READ_MAX: usize = 50;

/// Servers, and tools at these servers. `*` stands for any characters.
#[derive(Debug, Clone, Default)]
pub struct ReferencedNames {
    /// All servers if empty.
    pub servers: Vec<String>,
    pub tools: Vec<String>,
}

impl ReferencedNames {
    /// A tool as `SERVER__TOOL`.
    pub fn of_tool(text: &str) -> Self {
        let (server, tool) = text.split_once("__").unwrap_or((text, "*"));
        Self {
            servers: vec![server.to_owned()],
            tools: vec![tool.to_owned()],
        }
    }

    fn is_about(&self, server: &str) -> bool {
        let mut patterns = self.servers.iter();
        self.servers.is_empty() || patterns.any(|pattern| matches(pattern, server))
    }

    fn has_exact(&self) -> bool {
        self.servers.iter().chain(&self.tools).any(|name| is_exact(name))
    }
}

fn is_exact(name: &str) -> bool {
    !name.is_empty() && !name.contains('*')
}

/// A tool as its server lists it.
pub struct ListedTool {
    pub server: String,
    pub description: Value,
}

impl ListedTool {
    pub fn name(&self) -> &str {
        self.description["name"].as_str().unwrap_or_default()
    }
}

/// The tools with these names at servers that are online, by server. Empty if there are too many servers.
pub async fn listed_tools(client: &Client, names: &ReferencedNames) -> Vec<ListedTool> {
    let Some(known) = servers(client).await else {
        return Vec::new();
    };
    let mut tools = tools(client, names, &known).await;
    let is_named = |tool: &ListedTool| {
        names
            .tools
            .iter()
            .any(|pattern| names_tool(pattern, &tool.server, tool.name()))
    };
    tools.retain(|tool| names.tools.is_empty() || is_named(tool));
    tools
}

/// Whether this name or pattern means one of these servers: one that exists, or one that they name exactly.
pub async fn has_server(client: &Client, names: &ReferencedNames, pattern: &str) -> bool {
    if names.servers.iter().any(|name| name == pattern) {
        return true;
    }
    let known = servers(client).await.unwrap_or_default();
    known
        .iter()
        .any(|server| matches(pattern, &server.name) && names.is_about(&server.name))
}

/// Prints a warning for each of these tools that a server does not have.
pub async fn warn_of_tools(client: &Client, server: &str, tools: Vec<String>, output: Output) {
    if !tools.is_empty() {
        let servers = vec![server.to_owned()];
        warn(client, &[ReferencedNames { servers, tools }], output).await;
    }
}

/// Prints a warning for each unknown server and tool. Without a response of the node, there are none.
pub async fn warn(client: &Client, names: &[ReferencedNames], output: Output) {
    warn_by(client, names, |name, _, tool| name == tool, output).await;
}

/// As [`warn`], for access rules, keys, limits and guards, which also take a tool as `SERVER__TOOL`.
pub async fn warn_of_access(client: &Client, names: ReferencedNames, output: Output) {
    warn_by(client, &[names], names_tool, output).await;
}

/// Whether a name means this server's tool.
type NamesTool = fn(&str, &str, &str) -> bool;

async fn warn_by(client: &Client, names: &[ReferencedNames], means: NamesTool, output: Output) {
    if output.json || !names.iter().any(ReferencedNames::has_exact) {
        return;
    }
    let Some(known) = servers(client).await else {
        return;
    };
    let servers: Vec<String> = known.iter().map(|server| server.name.clone()).collect();
    for names in names {
        let tools = if names.tools.iter().any(|tool| is_exact(tool)) {
            tools(client, names, &known).await
        } else {
            Vec::new()
        };
        let tools = tools
            .iter()
            .map(|tool| (tool.server.clone(), tool.name().to_owned()));
        let tools: Vec<(String, String)> = tools.collect();
        for warning in warnings(names, &servers, &tools, means) {
            output.note(&warning);
            let checked = names.servers.iter().chain(&names.tools);
            client.doubted.lock().extend(checked.cloned());
        }
    }
}

/// Prints a warning for each of these virtual servers that does not exist.
pub async fn warn_of_virtual_servers(client: &Client, names: &[String], output: Output) {
    if output.json || !names.iter().any(|name| is_exact(name)) {
        return;
    }
    let Some(known) = page::<Page<Value>>(client, "virtual", None).await else {
        return;
    };
    let known = known.items.iter();
    let known: Vec<&str> = known.filter_map(|server| server["name"].as_str()).collect();
    for name in names {
        if let Some(warning) = warning("virtual server", name, &known) {
            output.note(&warning);
        }
    }
}

/// The names in a search.
#[derive(Debug, Default)]
pub struct SearchedNames {
    pub caller: Option<String>,
    pub server: Option<String>,
    pub tool: Option<String>,
}

/// Prints a warning for each unknown name in a search that found nothing.
pub async fn warn_of_search(client: &Client, searched: &SearchedNames, output: Output) {
    let caller = searched.caller.as_ref().filter(|name| is_exact(name));
    if !output.json
        && let Some(caller) = caller
    {
        let mut known = Vec::new();
        let lists = ["users", "keys"];
        for list in lists {
            let Some(page) = page::<Page<Value>>(client, list, None).await else {
                return;
            };
            let names = page.items.iter().filter_map(|item| item["name"].as_str());
            known.extend(names.map(str::to_owned));
        }
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        if let Some(warning) = warning("user or key", caller, &known) {
            output.note(&warning);
        }
    }
    let mut names = searched.tool.as_deref().map(|tool| {
        if tool.contains("__") {
            ReferencedNames::of_tool(tool)
        } else {
            ReferencedNames {
                servers: Vec::new(),
                tools: vec![tool.to_owned()],
            }
        }
    });
    if let Some(server) = &searched.server {
        names.get_or_insert_default().servers = vec![server.clone()];
    }
    if let Some(names) = names {
        warn(client, &[names], output).await;
    }
}

/// The lists of the API with names, by the error about an unknown name.
const LISTS: [(Code, &str); 8] = [
    (Code::ServerNotFound, "servers"),
    (Code::VirtualServerNotFound, "virtual"),
    (Code::KeyNotFound, "keys"),
    (Code::SecretNotFound, "secrets"),
    (Code::UserNotFound, "users"),
    (Code::GroupNotFound, "groups"),
    (Code::LimitNotFound, "limits"),
    (Code::GuardNotFound, "guards"),
];

/// Adds the most similar known name to an error about an unknown name.
pub async fn with_suggestion(client: &Client, error: CliError) -> CliError {
    let mut problem = match error {
        CliError::Problem(problem) => problem,
        other => return other,
    };
    if let Some((list, name)) = unknown_name(&problem)
        && let Some(page) = page::<Page<Value>>(client, list, None).await
    {
        let known = page.items.iter().filter_map(|item| item["name"].as_str());
        if let Some(meant) = nearest(&name, known.filter(|known| *known != name)) {
            problem.detail = format!("{}. Did you mean {meant}?", problem.detail);
        }
    }
    CliError::Problem(problem)
}

/// The unknown name in the path of a request, and the list that has the known names.
fn unknown_name(problem: &Problem) -> Option<(&'static str, String)> {
    let code: Code = problem.code.parse().ok()?;
    let list = LISTS.iter().find(|(of, _)| *of == code).map(|(_, list)| *list)?;
    // The accounts of people at a server have paths of their own.
    let mut path = problem.instance.as_deref()?.split('/');
    path.find(|part| *part == list || *part == "accounts")?;
    let name = path.next().filter(|name| !name.contains('%'))?;
    Some((list, name.to_owned()))
}

/// A server or virtual server.
struct KnownServer {
    name: String,
    /// Whether its tools can be read without waiting.
    is_online: bool,
    is_virtual: bool,
}

async fn servers(client: &Client) -> Option<Vec<KnownServer>> {
    let mut known = Vec::new();
    let mut cursor = None;
    for _ in 0..PAGES_MAX {
        let page: ServerPage = page(client, "servers", cursor).await?;
        known.extend(page.items.iter().map(|server| KnownServer {
            name: server.name.to_string(),
            is_online: matches!(server.status, HealthStatus::Online | HealthStatus::Degraded),
            is_virtual: false,
        }));
        cursor = page.next_cursor;
        if cursor.is_none() {
            let virtual_servers: Page<Value> = self::page(client, "virtual", None).await?;
            let names = virtual_servers.items.iter();
            known.extend(names.filter_map(|server| {
                Some(KnownServer {
                    name: server["name"].as_str()?.to_owned(),
                    is_online: false,
                    is_virtual: true,
                })
            }));
            return Some(known);
        }
    }
    None
}

async fn page<T: DeserializeOwned>(client: &Client, list: &str, cursor: Option<String>) -> Option<T> {
    let mut query = vec![("limit", PAGE_ITEMS_MAX.to_string())];
    query.extend(cursor.map(|cursor| ("cursor", cursor)));
    let page = client.get(&[list], &query).await.ok()?;
    serde_json::from_value(page).ok()
}

/// The tools of these servers. Empty if there are too many servers.
async fn tools(client: &Client, names: &ReferencedNames, known: &[KnownServer]) -> Vec<ListedTool> {
    let is_meant = |server: &&KnownServer| {
        if server.is_virtual {
            names.servers.contains(&server.name)
        } else {
            server.is_online && names.is_about(&server.name)
        }
    };
    let servers: Vec<&KnownServer> = known.iter().filter(is_meant).collect();
    let mut tools = Vec::new();
    if servers.len() > SERVERS_READ_MAX {
        return tools;
    }
    for server in servers {
        if server.is_virtual {
            tools.extend(tools_of_virtual(client, &server.name).await);
            continue;
        }
        let listed = client.get(&["servers", &server.name, "tools"], &[]).await;
        let listed = listed.unwrap_or_default();
        let listed = listed["items"].as_array().into_iter().flatten();
        tools.extend(listed.map(|tool| ListedTool {
            server: server.name.clone(),
            description: tool.clone(),
        }));
    }
    tools
}

/// The tools of a virtual server, without descriptions: under their names there, and at their servers.
async fn tools_of_virtual(client: &Client, server: &str) -> Vec<ListedTool> {
    let detail = client.get(&["virtual", server], &[]).await.unwrap_or_default();
    let items = detail["definition"]["items"].as_array().into_iter().flatten();
    let names = items
        .flat_map(|item| [&item["as"], &item["name"]])
        .filter(|name| name.is_string());
    let tool = |name: &Value| ListedTool {
        server: server.to_owned(),
        description: serde_json::json!({ "name": name }),
    };
    names.map(tool).collect()
}

fn warnings(
    names: &ReferencedNames,
    servers: &[String],
    tools: &[(String, String)],
    means: NamesTool,
) -> Vec<String> {
    let known_servers: Vec<&str> = servers.iter().map(String::as_str).collect();
    let known_tools = tools.iter().filter(|(server, _)| names.is_about(server));
    let is_known = |name: &&String| {
        known_tools
            .clone()
            .any(|(server, tool)| means(name, server, tool))
    };
    let own_names: Vec<&str> = known_tools.clone().map(|(_, tool)| tool.as_str()).collect();
    let of_servers = names.servers.iter();
    let of_servers = of_servers.filter_map(|name| warning("server", name, &known_servers));
    let of_tools = names.tools.iter();
    // The tools of an offline server are unknown.
    let of_tools = of_tools
        .filter(|name| !own_names.is_empty() && !is_known(name))
        .filter_map(|name| {
            let own = known_tools
                .clone()
                .find_map(|(server, _)| without_server(name, server));
            warning(
                "tool",
                own.filter(|own| !own_names.contains(own)).unwrap_or(name),
                &own_names,
            )
        });
    of_servers.chain(of_tools).collect()
}

fn warning(kind: &str, name: &str, known: &[&str]) -> Option<String> {
    if !is_exact(name) || known.contains(&name) {
        return None;
    }
    let meant = nearest(name, known.iter().copied());
    let meant = meant
        .map(|meant| format!("; did you mean {meant}?"))
        .unwrap_or_default();
    Some(format!("warning: no {kind} is named {name:?}{meant}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(servers: &[&str], tools: &[&str]) -> Vec<String> {
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let known = [("shop", "delete_order"), ("crm", "find")];
        let known = known.map(|(server, tool)| (server.to_owned(), tool.to_owned()));
        let names = ReferencedNames {
            servers: owned(servers),
            tools: owned(tools),
        };
        warnings(&names, &owned(&["shop", "crm", "offline"]), &known, names_tool)
    }

    #[test]
    fn misspelt_names_come_with_the_closest_known_name() {
        assert_eq!(
            of(&["shpo"], &[]),
            ["warning: no server is named \"shpo\"; did you mean shop?"]
        );
        assert_eq!(
            of(&["shop"], &["delte_order"]),
            ["warning: no tool is named \"delte_order\"; did you mean delete_order?"]
        );
        assert_eq!(
            of(&["crm"], &["delete_order"]).len(),
            1,
            "another server has the tool"
        );
    }

    #[test]
    fn the_unknown_name_of_an_error_is_in_its_path() {
        let name = |code: Code, path: &str| {
            let mut problem = Problem::new(code, "x");
            problem.instance = Some(path.to_owned());
            unknown_name(&problem)
        };
        let server = Some(("servers", "tme".to_owned()));
        assert_eq!(
            name(Code::ServerNotFound, "/api/v1/servers/tme/tools/now/call"),
            server
        );
        assert_eq!(name(Code::ServerNotFound, "/api/v1/accounts/tme"), server);
        assert_eq!(
            name(Code::ToolNotFound, "/api/v1/servers/time/tools/no/call"),
            None
        );
        assert_eq!(name(Code::ServerNotFound, "/api/v1/servers"), None);
    }

    #[test]
    fn known_names_patterns_and_servers_without_tools_need_no_warning() {
        assert_eq!(of(&["shop", "c*"], &["delete_*", "find"]), Vec::<String>::new());
        assert_eq!(of(&["shop"], &["shop__delete_order"]), Vec::<String>::new());
        assert_eq!(of(&["offline"], &["anything"]), Vec::<String>::new());
        assert_eq!(of(&[], &["find"]), Vec::<String>::new());
    }
}
