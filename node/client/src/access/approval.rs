//! `troupe approval …`

use std::process::ExitCode;

use clap::Subcommand;
use troupe_protocol::{
    api::{PAGE_ITEMS_MAX, Page},
    call_approval::{CallApproval, CallApprovalDecision, CallApprovalState},
};

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, or_dash};

#[derive(Debug, Subcommand)]
pub enum ApprovalCommand {
    /// List the calls that require approval.
    ///
    /// Users see their own calls and the calls that they can decide; administrators see all. A request expires after 24
    /// hours.
    #[command(alias = "ls")]
    List,
    /// Approve a call. When all its access rules are satisfied, the caller can make this call once within one hour.
    ///
    /// The approval is for the same user, tool and arguments. It is used up before the call is made, and stays valid only if
    /// the call certainly did not reach the server. It stops counting if the approver is deactivated or leaves the approving
    /// group, or if the approving key is revoked.
    Approve {
        /// ID of the approval; see `troupe approval list`.
        id: String,
    },
    /// Reject a call. Troupe does not make the call.
    ///
    /// The caller can ask again after 10 minutes.
    Reject {
        /// ID of the approval; see `troupe approval list`.
        id: String,
        /// Reason for the rejection. The caller sees the reason.
        #[arg(long)]
        reason: Option<String>,
    },
}

pub async fn run(client: &Client, command: ApprovalCommand, output: Output) -> Result<ExitCode, CliError> {
    let (id, decision) = match command {
        ApprovalCommand::List => {
            let limit = ("limit", PAGE_ITEMS_MAX.to_string());
            let approvals = client.get(&["approvals"], &[limit]).await?;
            output.show(approvals, |page: Page<CallApproval>| describe(page.items))?;
            return Ok(ExitCode::SUCCESS);
        }
        ApprovalCommand::Approve { id } => (id, decision(true, None)),
        ApprovalCommand::Reject { id, reason } => (id, decision(false, reason)),
    };
    let decided = client.post(&["approvals", &id], &decision).await?;
    output.show(decided, |approval: CallApproval| {
        let others = approval
            .waits_for()
            .map(|approvers| format!("; waits for {approvers}"));
        let CallApproval {
            state,
            tool,
            server,
            caller,
            user,
            ..
        } = approval;
        let caller = user.unwrap_or(caller);
        let others = others.unwrap_or_default();
        format!("{state}: {tool} at {server} for {caller}{others}")
    })?;
    Ok(ExitCode::SUCCESS)
}

fn decision(approved: bool, reason: Option<String>) -> CallApprovalDecision {
    CallApprovalDecision { approved, reason }
}

fn describe(approvals: Vec<CallApproval>) -> String {
    let with_reads = approvals.iter().any(|approval| approval.after.is_some());
    let mut headings = vec![
        "id",
        "state",
        "caller",
        "server",
        "tool",
        "arguments",
        "expires",
        "approved by",
        "waits for",
    ];
    headings.extend(with_reads.then_some("after"));
    let mut table = Table::new(&headings);
    for approval in approvals {
        let state = match (approval.state, approval.can_decide) {
            (CallApprovalState::Pending, true) => "needs your decision".to_owned(),
            (state, _) => state.to_string(),
        };
        let approved_by = approval.approved_by();
        let waits_for = approval.waits_for();
        let cells = [
            approval.id.to_string(),
            state,
            approval.user.unwrap_or(approval.caller),
            approval.server.to_string(),
            approval.tool,
            or_dash(Some(approval.arguments.to_string()).filter(|arguments| arguments != "{}")),
            approval.expires_at.to_string(),
            or_dash(approved_by),
            or_dash(waits_for),
        ];
        let after = with_reads.then(|| or_dash(approval.after));
        table.row(cells.into_iter().chain(after));
    }
    table.or("no calls require approval")
}
