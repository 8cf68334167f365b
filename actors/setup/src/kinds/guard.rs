//! Guards of calls and results.

use std::collections::BTreeMap;

use troupe_policy::guards::{GUARDS_MAX, GuardError, check_guard};
use troupe_protocol::error::Code;
use troupe_protocol::guard::{Guard, GuardDefinition};
use troupe_protocol::setup::Setup;
use troupe_runtime::clock;
use troupe_store::ReplicatedTree;

use super::{ChangeContext, ObjectError, ObjectKind};
use crate::SetupDependencies;

pub struct GuardKind;

impl ObjectKind for GuardKind {
    type Definition = GuardDefinition;
    type Record = Guard;

    const TABLE: &'static str = "guards";
    const NOUN: &'static str = "guard";
    const COMMAND: &'static str = "guard";
    const OBJECTS_MAX: usize = GUARDS_MAX;
    const NOT_FOUND: Code = Code::GuardNotFound;
    const FULL: Code = Code::TooManyGuards;

    fn tree(parts: &SetupDependencies) -> ReplicatedTree<Guard> {
        parts.guards.tree()
    }

    fn objects(setup: &Setup) -> &BTreeMap<String, GuardDefinition> {
        &setup.guards
    }

    fn objects_mut(setup: &mut Setup) -> &mut BTreeMap<String, GuardDefinition> {
        &mut setup.guards
    }

    fn definition(record: Guard) -> Option<GuardDefinition> {
        Some(record.definition)
    }

    fn record(
        context: &ChangeContext<'_>,
        name: &str,
        wanted: &GuardDefinition,
        known: Option<Guard>,
    ) -> Result<Option<Guard>, ObjectError> {
        if known.as_ref().is_some_and(|known| known.definition == *wanted) {
            return Ok(known);
        }
        if wanted.hold_changed_tools
            && let Some(server) = wanted
                .servers
                .iter()
                .find(|server| (context.is_only_virtual)(server))
        {
            return Err(ObjectError::of(GuardError::Invalid {
                field: "`servers`".to_owned(),
                reason: format!(
                    "names the virtual server {server}, but `hold_changed_tools` applies to whole servers; name the servers behind {server}"
                ),
            }));
        }
        check_guard(name, wanted).map_err(ObjectError::of)?;
        Ok(Some(Guard {
            name: name.to_owned(),
            definition: wanted.clone(),
            updated_at: clock::now(),
            updated_by: context.by.to_owned(),
        }))
    }

    async fn refresh(parts: &SetupDependencies) {
        parts.guards.refresh().await;
    }
}
