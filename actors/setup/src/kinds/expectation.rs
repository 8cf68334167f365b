//! Expectations. Only files write them.

use std::collections::BTreeMap;

use troupe_protocol::access::RuleCaller;
use troupe_protocol::error::Code;
use troupe_protocol::setup::{Expectation, Setup};
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store};

use super::{ChangeContext, ObjectError, ObjectKind};
use crate::SetupDependencies;

const NAME_BYTES_MAX: usize = 400;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::Retained,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: ["expectation.set", "expectation.set", "expectation.remove"],
    }]),
);

pub(crate) struct ExpectationKind;

impl ExpectationKind {
    pub fn open(store: &Store) -> ReplicatedTree<Expectation> {
        store.replicated("setup_expectations", 1, LIFE_CYCLE)
    }
}

impl ObjectKind for ExpectationKind {
    type Definition = Expectation;
    type Record = Expectation;

    const TABLE: &'static str = "expectations";
    const NOUN: &'static str = "expectation";
    const COMMAND: &'static str = "apply";
    const OBJECTS_MAX: usize = 10_000;
    const NOT_FOUND: Code = Code::InvalidSetup;
    const FULL: Code = Code::InvalidSetup;

    fn tree(parts: &SetupDependencies) -> ReplicatedTree<Expectation> {
        Self::open(&parts.store)
    }

    fn objects(setup: &Setup) -> &BTreeMap<String, Expectation> {
        &setup.expectations
    }

    fn objects_mut(setup: &mut Setup) -> &mut BTreeMap<String, Expectation> {
        &mut setup.expectations
    }

    fn definition(record: Expectation) -> Option<Expectation> {
        Some(record)
    }

    fn record(
        _: &ChangeContext<'_>,
        name: &str,
        wanted: &Expectation,
        _: Option<Expectation>,
    ) -> Result<Option<Expectation>, ObjectError> {
        if !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            let text = format!("the name must have 1 to {NAME_BYTES_MAX} bytes");
            let code = Code::InvalidSetup;
            return Err(ObjectError::Refused { code, text });
        }
        if matches!(wanted.caller, RuleCaller::Client(_)) {
            let text = "an expectation cannot name a client; name a user, group, key or role".to_owned();
            let code = Code::InvalidSetup;
            return Err(ObjectError::Refused { code, text });
        }
        Ok(Some(wanted.clone()))
    }

    fn advice_if_full() -> String {
        "remove expectations from the files, and apply with --prune".to_owned()
    }

    async fn refresh(_: &SetupDependencies) {}
}
