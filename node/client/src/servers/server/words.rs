//! Servers as text: the list, and the details of one.

use std::collections::BTreeMap;
use std::fmt::Write;

use troupe_protocol::{
    mcp::Era,
    server::{ServerDetail, ServerPage, ServerSummary, Transport},
    text::escaped,
};

use super::{memory, placement, status_name};
use crate::output::{Table, ago, duration, in_one_line, or_dash, shortened};

fn state_of(server: &ServerSummary) -> &'static str {
    if server.status.is_shown_as_failing(server.is_failing) {
        return "failing";
    }
    status_name(server.status)
}

fn status_of(server: &ServerSummary) -> String {
    let progress = server
        .starting
        .as_ref()
        .and_then(|progress| progress.text.as_deref());
    match progress.or(server.idle.then_some("idle")) {
        Some(detail) => format!("{} ({detail})", state_of(server)),
        None => state_of(server).to_owned(),
    }
}

pub fn describe_list(page: ServerPage) -> String {
    let mut table = Table::new(&["name", "status", "transport", "tools", "latency", "endpoint"]);
    let shown = page.items.len();
    for server in page.items {
        table.row([
            server.name.to_string(),
            status_of(&server),
            or_dash(server.transport),
            or_dash(server.tools_count),
            server
                .latency_ms
                .map_or_else(|| "-".to_owned(), |ms| format!("{ms:.0} ms")),
            shortened(&server.endpoint.unwrap_or_else(|| "-".to_owned()), 60),
        ]);
    }
    let text = table.or("no servers; add one with `troupe server add NAME -- COMMAND`");
    let more = page.total as usize - shown.min(page.total as usize);
    if more == 0 {
        text
    } else {
        format!("{text}… and {more} more; to list them, set a higher --limit")
    }
}

pub fn describe_detail(detail: ServerDetail) -> String {
    let server = &detail.summary;
    let mut text = format!("{}: {}\n", server.name, state_of(server));
    let mut line = |label: &str, value: String| {
        if value != "-" && !value.is_empty() {
            let _ = writeln!(text, "  {label:<13} {}", escaped(&value));
        }
    };
    line("title", server.title.clone());
    line("description", in_one_line(&server.description));
    line("transport", or_dash(server.transport.as_ref()));
    line("endpoint", or_dash(server.endpoint.as_ref()));
    if let Some(Transport::Stdio { cwd, .. }) = &detail.operation.transport {
        line("folder", or_dash(cwd.as_ref()));
    }
    let operation = &detail.operation;
    line(
        "package",
        or_dash(detail.package.as_ref().map(|package| package.summary())),
    );
    for (label, value) in super::deploy::lines(&detail) {
        line(label, value);
    }
    line("as is", if operation.as_is { "yes" } else { "" }.to_owned());
    line("pass headers", operation.pass_headers.join(", "));
    for (label, value) in placement::lines(operation, detail.placement.as_ref()) {
        line(label, value);
    }
    for (label, value) in memory::lines(detail.usage, operation.memory_bytes_max) {
        line(label, value);
    }
    line("serves", or_dash(detail.access.map(|access| access.describe())));
    line("sharing", or_dash(describe_sharing(&detail).as_ref()));
    for (label, value) in sandbox_lines(&detail) {
        line(label, value);
    }
    let state = if server.idle {
        "; the process starts at the next call"
    } else {
        ""
    };
    line(
        "idle stop",
        or_dash(
            operation
                .idle_stop_ms
                .map(|ms| format!("after {}{state}", duration(ms))),
        ),
    );
    line(
        "call timeout",
        times_by_tool(operation.call_timeout_ms, &operation.tool_timeouts_ms),
    );
    line(
        "answer within",
        times_by_tool(
            operation.answer_within_ms.map(u64::from),
            &operation.tool_answer_within_ms,
        ),
    );
    line(
        "catalogue",
        or_dash(operation.origin.as_ref().map(|origin| &origin.catalog)),
    );
    line("manifest", format!("{} {}", detail.manifest.name, server.version));
    line(
        "MCP versions",
        or_dash(server.era.map(|era| match era {
            Era::Legacy => "up to 2025-11-25 (legacy)",
            Era::Modern => "from 2026-07-28 (modern)",
        })),
    );
    line("capabilities", server.capabilities.join(", "));
    line("tools", or_dash(server.tools_count));
    line(
        "latency",
        server
            .latency_ms
            .map_or_else(|| "-".to_owned(), |ms| format!("{ms:.1} ms")),
    );
    line(
        "uptime 24 h",
        server.uptime_24h.map_or_else(
            || "-".to_owned(),
            |part| format!("{:.1} %", (part * 1_000.0).floor() / 10.0),
        ),
    );
    line("last active", or_dash(server.last_active.map(ago)));
    let progress = server
        .starting
        .as_ref()
        .and_then(|progress| progress.text.as_ref());
    line("progress", or_dash(progress));
    line("last error", or_dash(server.last_error.as_ref()));
    line("labels", server.labels.join(", "));
    line("owner", server.owner.clone());
    text
}

/// The labels and values that describe a server's sandbox.
fn sandbox_lines(detail: &ServerDetail) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    match &detail.operation.sandbox {
        _ if !detail.operation.is_process() => {}
        Some(sandbox) => {
            lines.push(("sandbox", "on".to_owned()));
            for option in sandbox.options() {
                lines.push(("  permission", option));
            }
        }
        None => {
            let name = &detail.summary.name;
            lines.push((
                "sandbox",
                format!("off; to restrict the process, run `troupe server set {name} --sandbox`"),
            ));
            if detail.operation.unconfined {
                let consent =
                    "it can read the node's secrets, also for other callers; --no-sandbox withdraws that";
                lines.push(("  unconfined", consent.to_owned()));
            }
        }
    }
    for refusal in &detail.refusals {
        lines.push((
            "  REFUSED",
            format!("{}; to allow it, run `{}`", refusal.value, refusal.remedy),
        ));
    }
    for restriction in &detail.restrictions {
        let label = if restriction.holds {
            "  holds"
        } else {
            "  NOT HELD"
        };
        lines.push((label, format!("{}: {}", restriction.name, restriction.detail)));
    }
    lines
}

/// A server's time and those of single tools; empty if none is set.
fn times_by_tool(of_server_ms: Option<u64>, of_tools_ms: &BTreeMap<String, u32>) -> String {
    let seconds = |ms: u64| format!("{} s", ms as f64 / 1_000.0);
    let mut parts = Vec::from_iter(of_server_ms.map(seconds));
    for (tool, ms) in of_tools_ms {
        parts.push(format!("{tool}: {}", seconds(u64::from(*ms))));
    }
    parts.join(", ")
}

fn describe_sharing(detail: &ServerDetail) -> Option<String> {
    let operation = &detail.operation;
    if operation.sharing_chosen != Some(true) {
        return detail.sharing_note.clone();
    }
    let sharing: &str = operation.sharing.into();
    let has_common_home = operation.is_process()
        && operation.separates_callers()
        && operation.sandbox.is_none()
        && (operation.stateless || operation.as_is || !operation.has_personal_default);
    let files = if has_common_home {
        "; all processes have the node's home folder"
    } else {
        ""
    };
    Some(format!("{sharing}{files}"))
}
