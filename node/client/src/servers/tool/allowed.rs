//! `troupe tool allowed`

use serde_json::Value;
use troupe_protocol::api::{AllowedTool, Page};
use troupe_protocol::text::escaped;

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table};
use crate::tool_name;

pub async fn list(client: &Client, output: Output) -> Result<(), CliError> {
    output.show(
        client.get(&["allowed-tools"], &[]).await?,
        |page: Page<AllowedTool>| {
            let mut table = Table::new(&["server", "tool"]);
            for allowed in page.items {
                table.row([allowed.server.to_string(), allowed.tool]);
            }
            table.or("you have allowed no tool for good")
        },
    )
}

pub async fn revoke(client: &Client, name: &str, output: Output) -> Result<(), CliError> {
    let Some((server, tool)) = tool_name::split(name) else {
        let reason = format!("--revoke needs SERVER/TOOL, not {name:?}; see `troupe tool allowed`");
        return Err(CliError::Usage(reason));
    };
    let query = [("server", server.to_owned()), ("tool", tool.to_owned())];
    let answer = client.delete_with(&["allowed-tools"], &query).await?;
    output.show(answer, |_: Value| {
        format!("{} is no longer allowed for good", escaped(name))
    })
}
