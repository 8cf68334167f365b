//! Calls of tools, resources and prompts that clients made through this node.

use troupe_policy::CallFigures;
use troupe_protocol::call_fault::fault;
use troupe_protocol::metric::MetricKind;

use super::MetricsBuilder;

pub fn add(figures: &mut MetricsBuilder, calls: &CallFigures) {
    let by_tool = figures.family(
        MetricKind::Counter,
        "troupe_calls",
        "Calls that entered through this node, with the outcomes of call records; requests for resources and prompts have an empty \
         tool. Beyond 1,024 servers or 4,096 tools, the label is _other",
    );
    for tool in &calls.tools {
        for (outcome, count) in tool.outcomes {
            let labels = vec![
                ("server", tool.server.to_string()),
                ("tool", tool.tool.to_string()),
                ("outcome", outcome.to_string()),
            ];
            by_tool.add(labels, count);
        }
    }
    let by_client = figures.family(
        MetricKind::Counter,
        "troupe_client_calls",
        "Calls that entered through this node, by API key or account. Beyond 512 clients, the label is _other",
    );
    for client in &calls.clients {
        for (outcome, count) in client.outcomes {
            let labels = vec![
                ("client", client.client.to_string()),
                ("outcome", outcome.to_string()),
            ];
            by_client.add(labels, count);
        }
    }
    let by_cause = figures.family(
        MetricKind::Counter,
        "troupe_requests_without_result",
        "Requests for servers that ended without their result, also those that reached no server. The cause is an error code, or \
         empty; the fault is server, caller, troupe, or none for normal steps such as a sign-in",
    );
    for &((outcome, code), count) in &calls.causes {
        let side: &str = fault(outcome, code).map_or("none", Into::into);
        let labels = vec![
            ("outcome", outcome.to_string()),
            ("cause", code.map(|code| code.to_string()).unwrap_or_default()),
            ("fault", side.to_owned()),
        ];
        by_cause.add(labels, count);
    }
    let durations = figures.family(
        MetricKind::Histogram,
        "troupe_call_duration_seconds",
        "Duration of calls by server and MCP method",
    );
    for of_server in &calls.durations {
        let labels = vec![
            ("server", of_server.server.to_string()),
            ("method", of_server.method.to_owned()),
        ];
        durations.add(labels, of_server.durations.clone());
    }
}
