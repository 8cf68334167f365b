//! `troupe node recover`: continues with the last node of a cluster that has lost its majority.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use serde_json::json;
use troupe_client::Target;
use troupe_client::client::start_advice;
use troupe_client::cluster::node::RecoverArgs;
use troupe_client::error::CliError;
use troupe_client::output::{Output, counted};
use troupe_cluster::identity::NodeRecord;
use troupe_cluster::log::Recovery;
use troupe_conversation::storage::incomplete_conversations;
use troupe_documents::backup::incomplete_documents;
use troupe_identity::access::removal_of_node_keys;
use troupe_machine::data_dir_default;
use troupe_packages::project::ProjectStore;
use troupe_policy::audit::{self, NewAuditEvent};
use troupe_protocol::{access::Principal, cluster::NodeName};
use troupe_store::{Store, StoreError};

pub async fn run(target: &Target, args: RecoverArgs, output: Output) -> Result<ExitCode, CliError> {
    let data = folder_to_recover(target)?;
    let failed = |error: &dyn std::fmt::Display| {
        CliError::Failed(format!("cannot recover the node in {}: {error}", data.display()))
    };
    let (record, store) = open_stopped(&data)?;
    let recovery = Recovery::begin(record.id, &store).await;
    let recovery = recovery.map_err(|error| failed(&error))?;
    let lost: Vec<NodeName> = recovery.others().map(|member| member.name.clone()).collect();
    let names: Vec<&str> = lost.iter().map(NodeName::as_str).collect();
    if lost.is_empty() {
        return Err(CliError::Usage(format!(
            "node {} is the only member of its cluster and needs no recovery; {}",
            record.name,
            start_advice(&data)
        )));
    }
    let incomplete_chats = incomplete_conversations(&store).map_err(|error| failed(&error))?;
    let incomplete_documents = incomplete_documents(&store).map_err(|error| failed(&error))?;
    let mut lacking = Vec::new();
    if incomplete_chats > 0 {
        let chats = counted(incomplete_chats, "chat");
        lacking.push(format!(
            "results or transcripts of {chats}, which can then be read in part, and not continued"
        ));
    }
    if incomplete_documents > 0 {
        let documents = counted(incomplete_documents, "document");
        lacking.push(format!("files of {documents}, which must then be added again"));
    }
    let projects = ProjectStore::missing_in(&store).map_err(|error| failed(&error))?;
    if projects > 0 {
        let versions = counted(projects, "deployed version");
        lacking.push(format!("the code of {versions}, which a server may still need"));
    }
    if !lacking.is_empty() {
        output.note(&format!(
            "warning: this node lacks {}. If the disk of another node is left, first copy the contents of its folder `blobs` into {}",
            lacking.join(", and "),
            data.join("blobs").display()
        ));
    }
    if !args.forget_other_nodes {
        return Err(CliError::Usage(format!(
            "if a majority of the nodes can still start, start these nodes instead.\n\
             This command permanently removes {} from the cluster. Changes that only the removed nodes had are lost.\n\
             Never start a removed node with its old data folder, because that would create a second cluster.\n\
             To confirm, add --forget-other-nodes",
            names.join(", ")
        )));
    }
    let revoked = removal_of_node_keys(&store, &lost).map_err(|error| failed(&error))?;
    recovery.finish(revoked).await.map_err(|error| failed(&error))?;
    let event = NewAuditEvent::new(&Principal::node(), "cluster.recover", record.name.as_str())
        .detail(format!("removed {}", names.join(", ")));
    if let Err(error) = audit::record_offline(&store, event).await {
        output.note(&format!(
            "warning: the audit log does not contain this recovery ({error})"
        ));
    }
    let answer = json!({ "node": record.name, "removed": lost, "incomplete_chats": incomplete_chats });
    output.show(answer, |_: serde_json::Value| {
        format!(
            "{} is now the only member of its cluster; removed: {}\nNow {}. Other nodes can join with \
             `troupe node invite` and an empty data folder.",
            record.name,
            names.join(", "),
            start_advice(&data)
        )
    })?;
    Ok(ExitCode::SUCCESS)
}

pub(super) fn folder_to_recover(target: &Target) -> Result<PathBuf, CliError> {
    let (target, _) = super::owner::enter(target, None)?;
    Ok(target.data.map_or_else(data_dir_default, Ok)?)
}

pub(super) fn open_stopped(data: &Path) -> Result<(NodeRecord, Store), CliError> {
    let record = NodeRecord::read(data).map_err(|error| CliError::Failed(error.to_string()))?;
    let record = record.ok_or_else(|| {
        CliError::Usage(format!(
            "{} is not the data folder of a node; choose the data folder with --data DIR",
            data.display()
        ))
    })?;
    let store = Store::open(data).map_err(|error| match error {
        StoreError::InUse { .. } => CliError::Usage(format!(
            "a node is running with the data folder {}; stop the node first",
            data.display()
        )),
        error => CliError::Failed(error.to_string()),
    })?;
    Ok((record, store))
}
