//! Builds the parts of the gateway. Each uses only those before it, except that a script's calls begin at the gateway again.

use super::GatewayLimits;
use super::GatewayParts;
use super::aggregate::AggregateEndpoint;
use super::call_tool::RequestForwarder;
use super::connector::ServerConnector;
use super::counting::RefusalCounter;
use super::exchanger::RequestExchanger;
use super::exposed_tasks::ExposedTasks;
use super::introduction::EndpointIntroducer;
use super::links::LinkSealer;
use super::listings::ListReader;
use super::listings::OverdueReads;
use super::listings::wait::ListWaitPolicy;
use super::long_calls::LongCallReader;
use super::long_calls::declarations::TaskDeclarations;
use super::offers::VirtualOffers;
use super::permitted::ServerDirectory;
use super::repeat::RetryClassifier;
use super::resolve::NameResolver;
use super::script::ScriptHosts;
use super::skills::SkillReader;
use super::subscriptions::ResourceSubscriptions;
use super::tasks::TaskTable;
use super::tasks::TaskTracker;
use super::tasks::of_legacy::LegacyTasks;
use super::virtual_server::VirtualEndpoints;
use crate::sessions::messages::SessionsHandle;
use crate::suspended::ParkingHandle;
use crate::translation::exposed_list::ExposedLists;
use std::sync::{Arc, Weak};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_registry::RegistryHandle;
use troupe_registry::VirtualServersHandle;
use troupe_runtime::OpaqueArc;

/// What several parts use.
pub(super) struct GatewayServices {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
    pub virtual_servers: VirtualServersHandle,
    pub sessions: SessionsHandle,
    pub parking: ParkingHandle,
    pub tasks: Arc<TaskTable>,
    pub limits: GatewayLimits,
}

/// The parts that find servers, their items and earlier calls.
struct LookupParts {
    connector: OpaqueArc<ServerConnector>,
    directory: OpaqueArc<ServerDirectory>,
    counter: OpaqueArc<RefusalCounter>,
    links: OpaqueArc<LinkSealer>,
    lists: OpaqueArc<ListReader>,
    offers: OpaqueArc<VirtualOffers>,
    long_calls: OpaqueArc<LongCallReader>,
    task_declarations: OpaqueArc<TaskDeclarations>,
    resolver: OpaqueArc<NameResolver>,
}

/// The parts that make requests at servers.
struct CallParts {
    exchanger: OpaqueArc<RequestExchanger>,
    forwarder: OpaqueArc<RequestForwarder>,
    exposed_tasks: OpaqueArc<ExposedTasks>,
    skills: OpaqueArc<SkillReader>,
}

fn lookup_parts(services: &GatewayServices) -> LookupParts {
    let connector = OpaqueArc::new(ServerConnector {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
    });
    let directory = OpaqueArc::new(ServerDirectory {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        virtual_servers: services.virtual_servers.clone(),
        exposed_lists: ExposedLists::default(),
        connector: connector.clone(),
    });
    let counter = OpaqueArc::new(RefusalCounter {
        upstreams: services.upstreams.clone(),
    });
    let links = OpaqueArc::new(LinkSealer {
        parking: services.parking.clone(),
    });
    let lists = OpaqueArc::new(ListReader {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        sessions: services.sessions.clone(),
        limits: services.limits,
        overdue_reads: OverdueReads::default(),
        wait_policy: OpaqueArc::new(ListWaitPolicy::new(
            services.upstreams.clone(),
            services.registry.clone(),
        )),
        directory: directory.clone(),
    });
    let offers = OpaqueArc::new(VirtualOffers {
        upstreams: services.upstreams.clone(),
        connector: connector.clone(),
        directory: directory.clone(),
        lists: lists.clone(),
    });
    let long_calls = OpaqueArc::new(LongCallReader {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        virtual_servers: services.virtual_servers.clone(),
        directory: directory.clone(),
        links: links.clone(),
    });
    let task_declarations = OpaqueArc::new(TaskDeclarations {
        upstreams: services.upstreams.clone(),
        directory: directory.clone(),
        long_calls: long_calls.clone(),
    });
    let resolver = OpaqueArc::new(NameResolver {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        exposed_lists: ExposedLists::default(),
        connector: connector.clone(),
        directory: directory.clone(),
        lists: lists.clone(),
        long_calls: long_calls.clone(),
        task_declarations: task_declarations.clone(),
    });
    LookupParts {
        connector,
        directory,
        counter,
        links,
        lists,
        offers,
        long_calls,
        task_declarations,
        resolver,
    }
}

fn call_parts(services: &GatewayServices, lookup: &LookupParts, gateway: &Weak<GatewayParts>) -> CallParts {
    let task_tracker = OpaqueArc::new(TaskTracker {
        upstreams: services.upstreams.clone(),
        sessions: services.sessions.clone(),
        tasks: Arc::clone(&services.tasks),
    });
    let legacy_tasks = OpaqueArc::new(LegacyTasks {
        sessions: services.sessions.clone(),
        connector: lookup.connector.clone(),
        task_tracker: task_tracker.clone(),
    });
    let scripts = OpaqueArc::new(ScriptHosts {
        connector: lookup.connector.clone(),
        gateway: Weak::clone(gateway),
    });
    let exchanger = OpaqueArc::new(RequestExchanger {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        sessions: services.sessions.clone(),
        parking: services.parking.clone(),
        connector: lookup.connector.clone(),
        long_calls: lookup.long_calls.clone(),
        task_tracker: task_tracker.clone(),
        legacy_tasks: legacy_tasks.clone(),
        scripts: scripts.clone(),
    });
    let forwarder = OpaqueArc::new(RequestForwarder {
        connector: lookup.connector.clone(),
        directory: lookup.directory.clone(),
        counter: lookup.counter.clone(),
        resolver: lookup.resolver.clone(),
        scripts: scripts.clone(),
        exchanger: exchanger.clone(),
    });
    let exposed_tasks = OpaqueArc::new(ExposedTasks {
        upstreams: services.upstreams.clone(),
        tasks: Arc::clone(&services.tasks),
        directory: lookup.directory.clone(),
        long_calls: lookup.long_calls.clone(),
        task_declarations: lookup.task_declarations.clone(),
        forwarder: forwarder.clone(),
    });
    let skills = OpaqueArc::new(SkillReader {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        limits: services.limits,
        connector: lookup.connector.clone(),
        directory: lookup.directory.clone(),
        forwarder: forwarder.clone(),
    });
    CallParts {
        exchanger,
        forwarder,
        exposed_tasks,
        skills,
    }
}

pub(super) fn assemble(services: &GatewayServices, gateway: &Weak<GatewayParts>) -> GatewayParts {
    let lookup = lookup_parts(services);
    let calls = call_parts(services, &lookup, gateway);
    let introducer = OpaqueArc::new(EndpointIntroducer {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        virtual_servers: services.virtual_servers.clone(),
        connector: lookup.connector.clone(),
        directory: lookup.directory.clone(),
        counter: lookup.counter.clone(),
        lists: lookup.lists.clone(),
        task_declarations: lookup.task_declarations.clone(),
        skills: calls.skills.clone(),
    });
    let subscriptions = OpaqueArc::new(ResourceSubscriptions {
        upstreams: services.upstreams.clone(),
        registry: services.registry.clone(),
        virtual_servers: services.virtual_servers.clone(),
        sessions: services.sessions.clone(),
        connector: lookup.connector.clone(),
        directory: lookup.directory.clone(),
        offers: lookup.offers.clone(),
        resolver: lookup.resolver.clone(),
    });
    let retries = OpaqueArc::new(RetryClassifier {
        upstreams: services.upstreams.clone(),
        virtual_servers: services.virtual_servers.clone(),
        directory: lookup.directory.clone(),
        long_calls: lookup.long_calls.clone(),
        forwarder: calls.forwarder.clone(),
    });
    let aggregate = OpaqueArc::new(AggregateEndpoint {
        limits: services.limits,
        directory: lookup.directory.clone(),
        lists: lookup.lists.clone(),
        long_calls: lookup.long_calls.clone(),
        resolver: lookup.resolver.clone(),
        forwarder: calls.forwarder.clone(),
        exposed_tasks: calls.exposed_tasks.clone(),
        skills: calls.skills.clone(),
    });
    let virtual_endpoints = OpaqueArc::new(VirtualEndpoints {
        upstreams: services.upstreams.clone(),
        virtual_servers: services.virtual_servers.clone(),
        limits: services.limits,
        directory: lookup.directory.clone(),
        links: lookup.links.clone(),
        lists: lookup.lists.clone(),
        offers: lookup.offers.clone(),
        task_declarations: lookup.task_declarations.clone(),
        forwarder: calls.forwarder.clone(),
        exposed_tasks: calls.exposed_tasks.clone(),
        skills: calls.skills.clone(),
        introducer: introducer.clone(),
    });
    GatewayParts {
        upstreams: services.upstreams.clone(),
        sessions: services.sessions.clone(),
        parking: services.parking.clone(),
        connector: lookup.connector,
        directory: lookup.directory,
        counter: lookup.counter,
        long_calls: lookup.long_calls,
        task_declarations: lookup.task_declarations,
        exchanger: calls.exchanger,
        forwarder: calls.forwarder,
        exposed_tasks: calls.exposed_tasks,
        introducer,
        subscriptions,
        retries,
        aggregate,
        virtual_endpoints,
    }
}
