//! `troupe audit`

use std::process::ExitCode;

use clap::{Args, Subcommand};
use troupe_protocol::access::{AuditEvent, AuditPage, AuditVerification};
use troupe_protocol::difference::FieldChange;
use troupe_protocol::time::Timestamp;

use crate::client::Client;
use crate::cluster::call;
use crate::cluster::call::{EXPORT_PAGE, export, moment, warn_of_missing};
use crate::error::CliError;
use crate::output::{Output, Table, in_one_line, or_dash};

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct AuditArgs {
    #[command(subcommand)]
    command: Option<AuditCommand>,
    #[command(flatten)]
    filters: AuditFilters,
    /// Maximum number of events, newest first.
    #[arg(long, default_value_t = 50)]
    limit: u32,
}

#[derive(Debug, Args)]
struct AuditFilters {
    /// Show only actions of this user or key.
    #[arg(long)]
    principal: Option<String>,
    /// Show only actions whose name starts with this text: `server` matches `server.register`.
    #[arg(long)]
    action: Option<String>,
    /// Show only actions whose subject contains this text, such as the name of a server.
    #[arg(long)]
    subject: Option<String>,
    /// Show only actions that affect this user (name or ID): changes of role, groups, keys and accounts.
    #[arg(long, value_name = "USER")]
    person: Option<String>,
    /// Show only actions since this time (2026-12-01T00:00:00Z) or within this period (such as 2w, 30d, 12h, 5m or 20s).
    #[arg(long, value_name = "TIME", value_parser = moment)]
    since: Option<Timestamp>,
    /// Show only actions before this time, in the format of --since.
    #[arg(long, value_name = "TIME", value_parser = moment)]
    until: Option<Timestamp>,
}

impl AuditFilters {
    fn parameters(self, limit: u32) -> Vec<(&'static str, String)> {
        let mut query = vec![("limit", limit.to_string())];
        query.extend(self.principal.map(|principal| ("principal", principal)));
        query.extend(self.action.map(|action| ("action", action)));
        query.extend(self.subject.map(|subject| ("subject", subject)));
        query.extend(self.person.map(|person| ("person", person)));
        query.extend(self.since.map(|since| ("since", since.to_string())));
        query.extend(self.until.map(|until| ("until", until.to_string())));
        query
    }
}

#[derive(Debug, Subcommand)]
enum AuditCommand {
    /// Print all matching entries as JSON lines, newest first. The exit code is 1 if a node did not respond.
    Export {
        #[command(flatten)]
        filters: AuditFilters,
    },
    /// Check that no replicated entry was altered or removed. The exit code is 1 if one was.
    Verify {
        /// Also check that the head that an earlier check printed is still in the chain.
        #[arg(long, value_name = "DIGEST")]
        contains: Option<String>,
    },
}

pub async fn run(client: &Client, args: AuditArgs, output: Output) -> Result<ExitCode, CliError> {
    match args.command {
        Some(AuditCommand::Verify { contains }) => return verify(client, contains, output).await,
        Some(AuditCommand::Export { filters }) => {
            let query = filters.parameters(EXPORT_PAGE);
            let is_complete = export::<AuditEvent>(client, "audit", "entries", query).await?;
            return Ok(ExitCode::from(u8::from(!is_complete)));
        }
        None => {}
    }
    let query = args.filters.parameters(args.limit);
    let page = call::search(client, "audit", query, args.limit).await?;
    let unanswered = serde_json::from_value(page["unanswered"].clone()).unwrap_or_default();
    output.show(page, describe)?;
    warn_of_missing(client, "entries", unanswered, output).await;
    Ok(ExitCode::SUCCESS)
}

async fn verify(client: &Client, contains: Option<String>, output: Output) -> Result<ExitCode, CliError> {
    let query = Vec::from_iter(contains.map(|digest| ("contains", digest)));
    let checked = client.get(&["audit", "verify"], &query).await?;
    let is_intact = checked["fault"].is_null();
    if checked["erased_entries"].as_u64() > Some(0) {
        output.note(
            "the check covers neither the names and values in entries changed by erasures, nor that an erasure has changed them",
        );
    }
    output.show(checked, |checked: AuditVerification| match checked.fault {
        Some(fault) => format!("the check failed: {fault}"),
        None => format!(
            "the audit log is intact\nentries: {}\nchanged by erasures: {}\nhead: {}",
            checked.entries,
            checked.erased_entries,
            or_dash(checked.head)
        ),
    })?;
    Ok(if is_intact {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn describe(page: AuditPage) -> String {
    let mut table = Table::new(&["time", "user or key", "role", "action", "subject", "outcome"]);
    // The lines below each row, beginning with the headings.
    let mut below = vec![String::new()];
    for event in page.items {
        below.push(event.changes.iter().map(describe_change).collect());
        let subject = match event.person {
            Some(person) if !event.action.starts_with("user.") => {
                format!("{} of {}", event.subject, person.name)
            }
            _ => event.subject,
        };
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
            subject,
            outcome,
        ]);
    }
    let table = table.or("no events");
    table
        .lines()
        .zip(below)
        .map(|(row, below)| format!("{row}\n{below}"))
        .collect()
}

fn describe_change(change: &FieldChange) -> String {
    let from = or_dash(change.from.as_ref());
    let to = or_dash(change.to.as_ref());
    format!("  {}: {from} -> {to}\n", in_one_line(&change.field))
}
