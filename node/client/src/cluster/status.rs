//! `troupe status`

use std::{collections::BTreeSet, fmt::Write, process::ExitCode};

use serde_json::json;
use troupe_protocol::{
    api::{CertificateStatus, NodeStatus, Severity, WarningCode, WarningScope},
    cluster::ClusterStatus,
    console::Attention,
    routing::{IndexProgress, ModelState, ModelStatus},
    server::StatusCounts,
};

use super::node;
use crate::assistant::offer::fetch_commands;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, counted, duration, in_one_line};

pub async fn run(client: &Client, output: Output) -> Result<ExitCode, CliError> {
    let mut status = client.get(&["status"], &[]).await?;
    let cluster = client.get(&["cluster"], &[]).await?;
    let warnings = match client.get(&["overview"], &[]).await {
        Ok(mut overview) => overview["warnings"].take(),
        // A node whose keys and rules are out of date still shows its status, but no overview.
        Err(_) => status["warnings"].clone(),
    };
    if output.json {
        status["cluster_warnings"] = warnings;
        status["cluster_status"] = cluster;
        output.show(status, |_: serde_json::Value| String::new())?;
        return Ok(ExitCode::SUCCESS);
    }
    output.show(
        json!([status, cluster, warnings]),
        |(node, cluster, warnings): (NodeStatus, ClusterStatus, Vec<Attention>)| {
            describe(node, &cluster, &warnings)
        },
    )?;
    Ok(ExitCode::SUCCESS)
}

fn describe(status: NodeStatus, cluster: &ClusterStatus, warnings: &[Attention]) -> String {
    let is_model_missing = status.model.state == ModelState::Missing;
    let (mut notes, urgent): (Vec<&Attention>, Vec<&Attention>) = warnings
        .iter()
        .partition(|found| found.warning.severity == Severity::Info);
    notes.retain(|found| !(is_model_missing && found.warning.code == WarningCode::ModelAbsent));
    // These belong to `troupe user show`.
    notes.retain(|found| found.warning.scope != WarningScope::Client);
    let mut text = describe_attention(&status, cluster, &urgent);
    let _ = writeln!(
        text,
        "\nnode     {} ({}), version {}, up {}",
        status.node_name,
        if status.ready { "ready" } else { "not ready" },
        status.version,
        duration(status.uptime_ms),
    );
    text.push_str(&node::describe_cluster(cluster));
    let _ = writeln!(
        text,
        "servers  {}",
        describe_servers(status.servers, status.servers_failing)
    );
    let _ = writeln!(
        text,
        "tools    {}",
        describe_index(status.index, is_model_missing)
    );
    let models = [
        ("semantic search", &status.model),
        ("speech recognition", &status.hearing),
        ("speech output", &status.speaking),
        ("text in images", &status.reading),
    ];
    for (purpose, model) in models {
        if model.state == ModelState::Failed {
            let _ = writeln!(text, "model    {purpose}: {} ({})", model.state, model.detail);
        }
    }
    if let Some(certificate) = &status.certificate {
        let _ = writeln!(text, "tls      {}", describe_certificate(certificate));
    }
    for found in notes {
        text.push_str(&describe_warning(found, cluster));
    }
    if let Some(missing) = missing_models(&models) {
        let _ = writeln!(text, "{:<8} {missing}", Severity::Info.to_string());
    }
    text
}

/// A failing server counts only as failing.
fn describe_servers(servers: StatusCounts, failing: StatusCounts) -> String {
    let mut text = format!("{} online", servers.online.saturating_sub(failing.online));
    for (count, state) in [
        (failing.total, "failing"),
        (servers.degraded.saturating_sub(failing.degraded), "degraded"),
        (servers.offline, "offline"),
        (servers.testing.saturating_sub(failing.testing), "testing"),
        (servers.disabled, "disabled"),
    ] {
        if count > 0 {
            let _ = write!(text, ", {count} {state}");
        }
    }
    text
}

/// What needs attention, or one line that nothing does. Mere information comes at the end of the status.
fn describe_attention(status: &NodeStatus, cluster: &ClusterStatus, warnings: &[&Attention]) -> String {
    let mut text = String::new();
    for found in warnings {
        text.push_str(&describe_warning(found, cluster));
    }
    for record in &status.unreadable_records {
        let _ = writeln!(
            text,
            "skipped  unreadable record {:?} in {}: {}; see `troupe record list`",
            record.key, record.tree, record.reason
        );
    }
    if text.is_empty() {
        text.push_str(if status.ready {
            "ok       nothing needs attention\n"
        } else {
            "warning  the node is not ready; see `troupe log`\n"
        });
    }
    text
}

pub(super) fn describe_warning(found: &Attention, cluster: &ClusterStatus) -> String {
    let Attention { warning, node, .. } = found;
    let member = cluster
        .members
        .iter()
        .find(|known| Some(known.member.id) == *node && cluster.members.len() > 1);
    let place = member
        .map(|known| format!("{}: ", known.member.name))
        .unwrap_or_default();
    let mut lines = vec![format!(
        "{place}{}: {}",
        warning.title,
        in_one_line(&warning.reason)
    )];
    if let Some(remedy) = &warning.remedy {
        lines.push(format!("{}: {}", remedy.label, remedy.advice));
    }
    match (&warning.waits_for, &found.id) {
        (Some(event), Some(id)) => lines.push(format!(
            "Waits for {event}; `troupe warning dismiss {id}` ends it now"
        )),
        (Some(event), None) => lines.push(format!("Waits for {event}")),
        (None, Some(id)) => lines.push(format!("`troupe warning dismiss {id}` ends it")),
        (None, None) => {}
    }
    format!(
        "{:<8} {}\n",
        warning.severity.to_string(),
        lines.join("\n         ")
    )
}

/// How to install missing models. If some models are installed, it names the purposes of the others.
fn missing_models(models: &[(&str, &ModelStatus)]) -> Option<String> {
    let missing: Vec<_> = models
        .iter()
        .filter(|(_, model)| model.state == ModelState::Missing)
        .collect();
    if missing.is_empty() {
        return None;
    }
    let commands: BTreeSet<&str> = missing
        .iter()
        .flat_map(|(_, model)| fetch_commands(model))
        .collect();
    let commands: Vec<String> = commands.iter().map(|command| format!("\"{command}\"")).collect();
    let mut purposes = String::new();
    if missing.len() < models.len() {
        let names: Vec<&str> = missing.iter().map(|(purpose, _)| *purpose).collect();
        purposes = format!(" for {}", names.join(" and "));
    }
    Some(format!(
        "to add the optional local models{purposes}, run {}",
        commands.join(" and ")
    ))
}

fn describe_certificate(certificate: &CertificateStatus) -> String {
    match certificate.expires_at {
        Some(expires_at) => format!("{}: valid until {expires_at}", certificate.names.join(", ")),
        None => "no certificate yet".to_owned(),
    }
}

fn describe_index(index: IndexProgress, is_model_missing: bool) -> String {
    let mut text = format!(
        "{} in the search index, from {}",
        index.tools,
        counted(index.servers.into(), "server")
    );
    if index.servers_unread > 0 {
        let _ = write!(
            text,
            ", {} not indexed yet",
            counted(index.servers_unread.into(), "server")
        );
    }
    if index.tools_embedded < index.tools && !is_model_missing {
        let _ = write!(text, ", semantic search ready for {}", index.tools_embedded);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_models_are_one_line_with_the_command() {
        let missing = |command: &str| ModelStatus {
            fetch_commands: vec![command.to_owned()],
            ..ModelStatus::new(ModelState::Missing, String::new())
        };
        let usual = missing("troupe model fetch");
        let named = missing("troupe model fetch kokoro");
        let ready = ModelStatus::new(ModelState::Ready, "z: /d".to_owned());
        assert_eq!(missing_models(&[("z", &ready)]), None);
        assert_eq!(
            missing_models(&[("w", &usual), ("z", &ready), ("x", &usual)]).as_deref(),
            Some("to add the optional local models for w and x, run \"troupe model fetch\"")
        );
        assert_eq!(
            missing_models(&[("x", &usual), ("y", &named)]).as_deref(),
            Some(
                "to add the optional local models, run \"troupe model fetch\" and \"troupe model fetch kokoro\""
            )
        );
    }
}
