//! `troupe virtual …`

use std::{fmt::Write, path::PathBuf, process::ExitCode};

use clap::Subcommand;
use http::Method;
use troupe_protocol::{
    api::Page,
    server::ServerName,
    text::escaped,
    virtual_server::{VirtualDefinition, VirtualDetail, VirtualItem, VirtualSummary, WHOLE},
};

use crate::change::{ChangeArgs, note_missing_names, note_replaced};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, or_dash, shortened};

mod definition;

const EXAMPLE: &str = r#"Example of a definition file (desk.toml):

  title = "Desk"
  description = "Tools for the help desk"

  [[items]]
  server = "tickets"
  name = "create_ticket"
  as = "report"                # name that clients see
  description = "Report a problem to the help desk"
  fixed = { queue = "desk" }   # sent with every call; clients do not see this argument
  hidden = ["debug"]           # never sent
  timeout_ms = 20000

  [[items]]
  kind = "resource_template"
  server = "docs"
  name = "docs://{page}"

Clients connect to /mcp/virtual/NAME."#;

#[derive(Debug, Subcommand)]
pub enum VirtualCommand {
    /// Create or replace a virtual server from a file, or from whole servers.
    ///
    /// An item with name = "*" offers all that its server has; with `kind`, only that kind. Such an item can have `timeout_ms`,
    /// and a named item of the same server refines it. If two servers have a tool of the same name, a named item wins, then
    /// the first "*" item; rename the other tool with `as`.
    ///
    /// A tool brings along its interface (MCP Apps), the app-only tools of its server, and the resources that its results link
    /// to. If a tool of that server has fixed or hidden arguments, add the app-only tools as items. A link works only at the node that
    /// returned it, so behind a load balancer, select the resource. A skill is offered if all of its files are.
    #[command(after_help = EXAMPLE)]
    Add {
        /// Name of the virtual server [default: the name in the file].
        name: Option<String>,
        /// Definition file in TOML or JSON; `-` reads standard input.
        #[arg(long, short, required_unless_present = "server")]
        file: Option<PathBuf>,
        /// Server to include with all its tools, resources and prompts; can be repeated.
        #[arg(long, value_name = "NAME")]
        server: Vec<ServerName>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List the virtual servers.
    #[command(alias = "ls")]
    List,
    /// Show the tools, resources and prompts of a virtual server, and mark those that are unavailable.
    Show {
        /// Name of the virtual server.
        name: String,
    },
    /// Remove a virtual server. The included servers do not change.
    Remove {
        /// Name of the virtual server.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

pub async fn run(client: &Client, command: VirtualCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        VirtualCommand::Add {
            name,
            file,
            server,
            change,
        } => {
            let mut definition = match file {
                Some(file) => definition::read(&file, &super::server::read_input(&file)?)?,
                None => VirtualDefinition::default(),
            };
            let wholes = server
                .into_iter()
                .map(|server| VirtualItem::new(server, None, WHOLE));
            definition.items.extend(wholes);
            let name = name.or_else(|| definition.name.as_ref().map(ToString::to_string));
            let name = name.ok_or_else(|| {
                CliError::Usage(
                    "no name given; use `troupe virtual add NAME --file FILE`, or set `name` in the file"
                        .into(),
                )
            })?;
            put(client, &name, &definition, change, output).await?;
        }
        VirtualCommand::List => {
            let servers = client.get(&["virtual"], &[("limit", "500".to_owned())]).await?;
            output.show(servers, |page: Page<VirtualSummary>| describe_list(page.items))?;
            note_missing_names(client, "virtual_servers", output).await;
        }
        VirtualCommand::Show { name } => {
            output.show(client.get(&["virtual", &name], &[]).await?, describe_detail)?;
        }
        VirtualCommand::Remove { name, change } => {
            let done = format!("removed {name}");
            client.remove(&["virtual", &name], change, output, &done).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn put(
    client: &Client,
    name: &str,
    definition: &VirtualDefinition,
    args: ChangeArgs,
    output: Output,
) -> Result<(), CliError> {
    let path = ["virtual", name];
    let put = client.change(Method::PUT, &path).previewed(args, output);
    let Some((before, kept)) = put
        .merge(&path, async |_: Option<&VirtualDetail>| Ok(definition))
        .await?
    else {
        return Ok(());
    };
    output.show(kept, |detail: VirtualDetail| {
        if let Some(before) = before {
            note_replaced(
                name,
                &by_items(&before.definition),
                &by_items(&detail.definition),
                output,
            );
        }
        format!(
            "{name}: clients connect to {}\n{}",
            detail.summary.path,
            describe_warnings(&detail)
        )
    })
}

/// A definition with each item as a field of its own, so that a difference names the item.
fn by_items(definition: &VirtualDefinition) -> serde_json::Value {
    let mut fields = serde_json::json!(definition);
    let field_of = |item: &VirtualItem| {
        if item.is_whole() {
            format!("all of {}", item.server)
        } else {
            item.exposed_name().to_owned()
        }
    };
    let items = definition
        .items
        .iter()
        .map(|item| (field_of(item), serde_json::json!(item)));
    fields["items"] = items.collect::<serde_json::Map<_, _>>().into();
    fields
}

fn describe_list(servers: Vec<VirtualSummary>) -> String {
    let mut table = Table::new(&[
        "name",
        "title",
        "tools",
        "resources",
        "prompts",
        "servers",
        "changed",
    ]);
    for server in servers {
        let behind: Vec<String> = server.servers.iter().map(ToString::to_string).collect();
        table.row([
            server.name.to_string(),
            or_dash(server.title),
            server.tools_count.to_string(),
            server.resources_count.to_string(),
            server.prompts_count.to_string(),
            shortened(&behind.join(", "), 60),
            ago(server.updated_at),
        ]);
    }
    table.or("no virtual servers; create one with `troupe virtual add NAME --file FILE`")
}

fn describe_detail(detail: VirtualDetail) -> String {
    let summary = &detail.summary;
    let mut text = format!("{}: clients connect to {}\n", summary.name, summary.path);
    let mut line = |label: &str, value: String| {
        let _ = writeln!(text, "  {label:<12} {}", escaped(&value));
    };
    let texts = [("title", &summary.title), ("description", &summary.description)];
    for (label, value) in texts {
        value.iter().for_each(|value| line(label, value.clone()));
    }
    line(
        "changed",
        format!("{} by {}", ago(summary.updated_at), detail.updated_by),
    );
    let mut table = Table::new(&["kind", "name", "server", "name at server", "arguments", "timeout"]);
    for item in &detail.definition.items {
        table.row([
            item.kind.map_or("all", |kind| kind.words()).to_owned(),
            item.exposed_name().to_owned(),
            item.server.to_string(),
            item.name.clone(),
            describe_arguments(item),
            or_dash(item.timeout_ms.map(|ms| format!("{ms} ms"))),
        ]);
    }
    format!("{text}{table}\n{}", describe_warnings(&detail))
}

fn describe_arguments(item: &VirtualItem) -> String {
    let fixed = item
        .fixed
        .iter()
        .map(|(argument, value)| format!("{argument}={value}"));
    let hidden = item.hidden.iter().map(|argument| format!("{argument} hidden"));
    let all: Vec<String> = fixed.chain(hidden).collect();
    if all.is_empty() {
        return "-".to_owned();
    }
    shortened(&all.join(", "), 60)
}

fn describe_warnings(detail: &VirtualDetail) -> String {
    let mut text = String::new();
    for warning in &detail.warnings {
        let _ = writeln!(
            text,
            "warning: {} ({} {} of server {})",
            warning.reason,
            warning.kind.words(),
            warning.name,
            warning.server
        );
    }
    text
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_example_of_the_help_is_a_definition_and_so_is_its_json() {
        let toml = EXAMPLE.split_once("\n\n").unwrap().1;
        let toml = toml.split_once("\n\nClients").unwrap().0;
        let read = |text: &str| definition::read(std::path::Path::new("desk.toml"), text);
        let definition = read(toml).unwrap();
        assert_eq!(definition.items.len(), 2);
        assert_eq!(definition.items[0].fixed["queue"], "desk");
        let json = serde_json::to_string(&definition).unwrap();
        assert_eq!(read(&json).unwrap(), definition);
        let wrong = read("items = [{ server = \"a\" }]").unwrap_err().to_string();
        assert!(wrong.contains("name"), "{wrong}");
    }
}
