//! Takes back a change of a server's command or URL. The other options of that change stay, because they may be restrictions.

use std::sync::Arc;

use troupe_protocol::error::Code;
use troupe_protocol::server::ServerPatch;
use troupe_runtime::clock;
use troupe_store::retry_on_conflict;

use super::RegistryActor;
use crate::data_path::DataPaths;
use crate::error::RegistryError;
use crate::package_change;
use crate::record::ServerRecord;
use crate::state::way_back::{FailedChange, TakenBack, WayBack};
use crate::state::{RegistryChange, RegistryState, request_restart};

impl RegistryActor {
    pub(super) async fn take_back(&mut self, way_back: &WayBack) -> Result<TakenBack, RegistryError> {
        let former = &way_back.former;
        let name = &former.entry.name;
        let written = retry_on_conflict!({
            self.refresh().await?;
            let before = with_former_settings(&self.state, way_back)?;
            let (mut change, taken_back) = apply_other_options(&before, way_back)?;
            if way_back.keeps_undo {
                package_change::record_in(&mut change, &self.state, &self.storage.aside.store);
            }
            let present = &self.state.get(name)?.own_secrets;
            let mut secrets = former.secrets.clone();
            secrets.retain(|(secret, _)| !present.contains(secret));
            // Compared with the former settings, so that its paths stay bound to the node that has the files.
            let paths = DataPaths {
                node: self.node,
                sealer: &*self.sealer,
                new_secrets: &secrets,
            };
            paths.record_in(&mut change, &before);
            let guards = match &former.document {
                Some(text) => {
                    let stored = self.documents.put(name, text).await;
                    let guards = stored.map_err(|error| RegistryError::store(&error))?;
                    vec![(name.clone(), guards)]
                }
                None => Vec::new(),
            };
            let parts = self.sealed_parts(&change, secrets, guards).await?;
            let outcome = self.write(parts).await;
            self.refresh().await?;
            outcome.map(|()| taken_back)
        });
        let taken_back = written.map_err(|error| RegistryError::store(&error))?;
        if let FailedChange::Patch(patch) = &way_back.change
            && (patch.openapi.is_some() || patch.grpc.is_some())
        {
            self.forget_documents(name, &Ok(())).await;
        }
        Ok(taken_back)
    }
}

/// The registry in which the server has its former settings. Fails if another change has followed the failed one.
fn with_former_settings(state: &RegistryState, way_back: &WayBack) -> Result<RegistryState, RegistryError> {
    let former = &way_back.former.entry;
    let mut record = ServerRecord::clone(state.get(&former.name)?);
    if record.revision != way_back.revision() || record.created_at != former.created_at {
        return Err(RegistryError::Store {
            code: Code::WriteConflict,
            detail: format!("server {} was changed by another request meanwhile", former.name),
        });
    }
    // Versions name the file and its values, and tell the next import what is new.
    if matches!(way_back.change, FailedChange::Import(_)) {
        record.versions.clone_from(&way_back.former.versions);
    }
    let restarted_at = record.operation.restarted_at;
    record.operation = former.operation.clone();
    record.operation.restarted_at = restarted_at;
    request_restart(&mut record.operation, clock::now());
    let mut state = state.clone();
    state.apply(RegistryChange {
        puts: vec![Arc::new(record)],
        ..RegistryChange::default()
    });
    Ok(state)
}

fn apply_other_options(
    before: &RegistryState,
    way_back: &WayBack,
) -> Result<(RegistryChange, TakenBack), RegistryError> {
    let name = &way_back.former.entry.name;
    match before.update(name, &way_back.other_options(), None, clock::now()) {
        Ok(change) => Ok((change, TakenBack::Transport)),
        Err(_) => {
            let change = before.update(name, &ServerPatch::default(), None, clock::now())?;
            Ok((change, TakenBack::Everything))
        }
    }
}
