//! Catalogues. The command that adds one reads it first, and stores the record together with its copy (`troupe_catalog`).

use std::collections::BTreeMap;

use troupe_catalog::{CATALOGS_MAX, CatalogRecord};
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::setup::{CatalogSetup, Setup};
use troupe_store::{RecordBatch, ReplicatedTree};

use super::{ChangeContext, ObjectError, ObjectKind};
use crate::SetupDependencies;

pub struct CatalogKind;

impl ObjectKind for CatalogKind {
    type Definition = CatalogSetup;
    type Record = CatalogRecord;

    const TABLE: &'static str = "catalogs";
    const NOUN: &'static str = "catalogue";
    const COMMAND: &'static str = "catalog";
    const OBJECTS_MAX: usize = CATALOGS_MAX;
    const UNCOUNTED: Option<&'static str> = Some(BUILTIN_CATALOG);
    const NOT_FOUND: Code = Code::CatalogNotFound;
    const FULL: Code = Code::InvalidField;

    fn tree(parts: &SetupDependencies) -> ReplicatedTree<CatalogRecord> {
        parts.catalogs.tree()
    }

    fn objects(setup: &Setup) -> &BTreeMap<String, CatalogSetup> {
        &setup.catalogs
    }

    fn objects_mut(setup: &mut Setup) -> &mut BTreeMap<String, CatalogSetup> {
        &mut setup.catalogs
    }

    fn definition(record: CatalogRecord) -> Option<CatalogSetup> {
        record.setup()
    }

    fn record(
        context: &ChangeContext<'_>,
        name: &str,
        wanted: &CatalogSetup,
        known: Option<CatalogRecord>,
    ) -> Result<Option<CatalogRecord>, ObjectError> {
        let name = ServerName::new(name).map_err(ObjectError::of)?;
        let record = context.parts.catalogs.record_of(&name, wanted, known);
        record.map_err(ObjectError::of)
    }

    fn remove_into(parts: &SetupDependencies, batch: &mut RecordBatch, name: &str) {
        parts.catalogs.remove_into(batch, name);
    }

    async fn refresh(parts: &SetupDependencies) {
        parts.catalogs.copies.follow().await;
    }
}
