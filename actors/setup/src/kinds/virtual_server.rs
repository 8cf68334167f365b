//! Virtual servers.

use std::collections::BTreeMap;

use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;
use troupe_protocol::setup::Setup;
use troupe_protocol::virtual_server::VirtualDefinition;
use troupe_registry::VirtualServer;
use troupe_registry::virtual_servers::VIRTUAL_SERVERS_MAX;
use troupe_store::ReplicatedTree;

use super::{ChangeContext, ObjectError, ObjectKind};
use crate::SetupDependencies;

pub struct VirtualServers;

impl ObjectKind for VirtualServers {
    type Definition = VirtualDefinition;
    type Record = VirtualServer;

    const TABLE: &'static str = "virtual_servers";
    const NOUN: &'static str = "virtual server";
    const COMMAND: &'static str = "virtual";
    const OBJECTS_MAX: usize = VIRTUAL_SERVERS_MAX;
    const NOT_FOUND: Code = Code::VirtualServerNotFound;
    const FULL: Code = Code::TooManyVirtualServers;

    fn tree(parts: &SetupDependencies) -> ReplicatedTree<VirtualServer> {
        parts.virtual_servers.tree()
    }

    fn objects(setup: &Setup) -> &BTreeMap<String, VirtualDefinition> {
        &setup.virtual_servers
    }

    fn objects_mut(setup: &mut Setup) -> &mut BTreeMap<String, VirtualDefinition> {
        &mut setup.virtual_servers
    }

    fn definition(record: VirtualServer) -> Option<VirtualDefinition> {
        Some(VirtualDefinition {
            name: None,
            ..record.definition
        })
    }

    fn record(
        context: &ChangeContext<'_>,
        name: &str,
        wanted: &VirtualDefinition,
        known: Option<VirtualServer>,
    ) -> Result<Option<VirtualServer>, ObjectError> {
        let name = ServerName::new(name).map_err(ObjectError::of)?;
        let server = VirtualServer::checked(name, wanted.clone(), context.by).map_err(ObjectError::of)?;
        if known
            .as_ref()
            .is_some_and(|known| known.definition == server.definition)
        {
            return Ok(known);
        }
        Ok(Some(server))
    }

    async fn refresh(parts: &SetupDependencies) {
        parts.virtual_servers.refresh().await;
    }
}
