//! `troupe record …`

use std::process::ExitCode;

use clap::{Args, Subcommand};
use serde_json::Value;
use troupe_protocol::{api::Page, record::UnreadableRecord};

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table};

#[derive(Debug, Subcommand)]
pub enum RecordCommand {
    /// List records that the node cannot read, because they are damaged or a later release wrote them.
    ///
    /// The node skips such records and never overwrites them. Records of a later release become readable when you upgrade
    /// the node.
    #[command(alias = "ls")]
    List,
    /// Print an unreadable record as JSON.
    Export(RecordArgs),
    /// Remove an unreadable record. A replicated record is removed on all nodes.
    ///
    /// If a replicated record is damaged on one node only, keep the record: remove that node, and let it join again with an
    /// empty data folder.
    Remove(RecordArgs),
}

/// Location of a record in the database.
#[derive(Debug, Args)]
pub struct RecordArgs {
    /// Tree (table of the database) that contains the record; see `troupe record list`.
    tree: String,
    /// Key of the record in the tree; see `troupe record list`.
    // `key` is the caller's API key, which every command takes.
    #[arg(id = "record_key", value_name = "KEY")]
    key: String,
}

pub async fn run(client: &Client, command: RecordCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        RecordCommand::List => {
            let records = client.get(&["records"], &[("limit", "500".to_owned())]).await?;
            output.show(records, |page: Page<UnreadableRecord>| describe_list(page.items))?;
        }
        RecordCommand::Export(RecordArgs { tree, key }) => {
            let record = client.get(&["records", &tree, &key], &[]).await?;
            output.show(record, |record: Value| format!("{record:#}"))?;
        }
        RecordCommand::Remove(RecordArgs { tree, key }) => {
            let answer = client.delete(&["records", &tree, &key]).await?;
            output.show(answer, |_: Value| format!("removed {key} from {tree}"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn describe_list(records: Vec<UnreadableRecord>) -> String {
    let mut table = Table::new(&["tree", "key", "scope", "reason"]);
    for record in records {
        table.row([record.tree, record.key, record.scope.to_string(), record.reason]);
    }
    table.or("all stored records are readable")
}
