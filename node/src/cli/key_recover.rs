//! `troupe key recover`: replaces a lost `admin.key`. Keys are replicated, so only the running node can create one.

use std::process::ExitCode;

use serde_json::{Value, json};
use troupe_client::Target;
use troupe_client::client::ADMIN_KEY_FILE;
use troupe_client::error::CliError;
use troupe_client::output::Output;
use troupe_identity::access::request_new_key;
use troupe_policy::audit::{self, NewAuditEvent};
use troupe_protocol::access::Principal;

use super::node_recover::{folder_to_recover, open_stopped};

pub async fn run(target: &Target, output: Output) -> Result<ExitCode, CliError> {
    let data = folder_to_recover(target)?;
    let (record, store) = open_stopped(&data)?;
    let file = data.join(ADMIN_KEY_FILE);
    if file.exists() {
        return Err(CliError::Usage(format!(
            "{} exists. If its key no longer works, delete the file first",
            file.display()
        )));
    }
    let failed = |error: &dyn std::fmt::Display| CliError::Failed(format!("cannot replace the key: {error}"));
    let event = NewAuditEvent::new(&Principal::node(), "key.recover", record.name.as_str());
    audit::record_offline(&store, event)
        .await
        .map_err(|error| failed(&error))?;
    request_new_key(&store).await.map_err(|error| failed(&error))?;
    output.show(json!({ "file": file.to_string_lossy() }), |_: Value| {
        format!(
            "At its next start, the node writes a new administrator key to {}.\nThe lost key stays valid: find it with \
             `troupe key list`, and revoke it.",
            file.display()
        )
    })?;
    Ok(ExitCode::SUCCESS)
}
