//! `troupe audit`

use std::process::ExitCode;

use clap::Args;
use troupe_protocol::access::AuditPage;

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table};

#[derive(Debug, Args)]
pub struct AuditArgs {
    /// Show only actions of this user or key.
    #[arg(long)]
    principal: Option<String>,
    /// Show only actions whose name starts with this text: `server` matches `server.register`.
    #[arg(long)]
    action: Option<String>,
    /// Show only actions whose subject contains this text, such as the name of a server.
    #[arg(long)]
    subject: Option<String>,
    /// Maximum number of events, newest first.
    #[arg(long, default_value_t = 50)]
    limit: u32,
}

pub async fn run(client: &Client, args: AuditArgs, output: Output) -> Result<ExitCode, CliError> {
    let mut query = vec![("limit", args.limit.to_string())];
    query.extend(args.principal.map(|principal| ("principal", principal)));
    query.extend(args.action.map(|action| ("action", action)));
    query.extend(args.subject.map(|subject| ("subject", subject)));
    let page = client.get(&["audit"], &query).await?;
    output.show(page, in_words)?;
    Ok(ExitCode::SUCCESS)
}

fn in_words(page: AuditPage) -> String {
    let mut table = Table::new(&["time", "user or key", "role", "action", "subject", "outcome"]);
    for event in page.items {
        let outcome = match event.detail {
            Some(detail) => format!("{}: {detail}", event.outcome),
            None => event.outcome.to_string(),
        };
        let principal = match event.user.filter(|user| *user != event.principal) {
            Some(user) => format!("{user} ({})", event.principal),
            None => event.principal,
        };
        table.row([
            event.at.to_string(),
            principal,
            event.role.to_string(),
            event.action,
            event.subject,
            outcome,
        ]);
    }
    table.or("no events")
}
