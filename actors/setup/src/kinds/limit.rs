//! Limits on calls and language models.

use std::collections::BTreeMap;

use troupe_identity::access::AccessError;
use troupe_limits::{LIMITS_MAX, check_limit};
use troupe_protocol::error::Code;
use troupe_protocol::limits::{Limit, LimitDefinition};
use troupe_protocol::setup::Setup;
use troupe_runtime::clock;
use troupe_store::ReplicatedTree;

use super::{ChangeContext, ObjectError, ObjectKind};
use crate::SetupDependencies;
use crate::references::{HasReferences, ReferenceTarget};

pub struct LimitKind;

impl ObjectKind for LimitKind {
    type Definition = LimitDefinition;
    type Record = Limit;

    const TABLE: &'static str = "limits";
    const NOUN: &'static str = "limit";
    const COMMAND: &'static str = "limit";
    const OBJECTS_MAX: usize = LIMITS_MAX;
    const NOT_FOUND: Code = Code::LimitNotFound;
    const FULL: Code = Code::TooManyLimits;

    fn tree(parts: &SetupDependencies) -> ReplicatedTree<Limit> {
        parts.limits.tree()
    }

    fn objects(setup: &Setup) -> &BTreeMap<String, LimitDefinition> {
        &setup.limits
    }

    fn objects_mut(setup: &mut Setup) -> &mut BTreeMap<String, LimitDefinition> {
        &mut setup.limits
    }

    fn definition(record: Limit) -> Option<LimitDefinition> {
        Some(record.definition)
    }

    fn record(
        context: &ChangeContext<'_>,
        name: &str,
        wanted: &LimitDefinition,
        known: Option<Limit>,
    ) -> Result<Option<Limit>, ObjectError> {
        if known.as_ref().is_some_and(|known| known.definition == *wanted) {
            return Ok(known);
        }
        check_limit(name, wanted).map_err(ObjectError::of)?;
        Ok(Some(Limit {
            name: name.to_owned(),
            definition: wanted.clone(),
            updated_at: clock::now(),
            updated_by: context.by.to_owned(),
        }))
    }

    /// A limit with a misspelt name would never apply.
    fn check_callers(parts: &SetupDependencies, wanted: &LimitDefinition) -> Result<(), ObjectError> {
        let policy = parts.access.policy().load();
        for reference in wanted.references() {
            let name = reference.name;
            let exists = match reference.target {
                ReferenceTarget::User => policy.users().any(|user| user.name == name),
                ReferenceTarget::Group => policy.groups().any(|group| group.name == name),
                ReferenceTarget::Key => parts.access.list().iter().any(|key| key.name == name),
                _ => true,
            };
            if !exists {
                return Err(ObjectError::of(match reference.field {
                    "user" => AccessError::UserNotFound {
                        name: wanted.user.clone().unwrap_or(name),
                    },
                    "group" => AccessError::GroupNotFound { name },
                    _ => AccessError::Rule(format!("key `{name}` does not exist; see `troupe key list`")),
                }));
            }
        }
        Ok(())
    }

    async fn refresh(parts: &SetupDependencies) {
        parts.limits.refresh().await;
    }
}
