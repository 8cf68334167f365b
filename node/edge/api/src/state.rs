//! The state of the administration API, which reaches nearly every actor.

use std::ops::Deref;
use std::sync::{Arc, Weak};

use troupe_backup::BackupsHandle;
use troupe_blobs::BlobService;
use troupe_calls::{Gateway, SessionsHandle};
use troupe_catalog::CatalogInstaller;
use troupe_catalog::Catalogs;
use troupe_compaction::CompactionHandle;
use troupe_connections::health::HealthHandle;
use troupe_conversation::ConversationsHandle;
use troupe_documents::DocumentsHandle;
use troupe_edge::{EdgeState, audited::LoggedReads};
use troupe_glazyr::GlazyrHandle;
use troupe_limits::LimitsHandle;
use troupe_monitoring::{events::EventsHandle, history::HistoryHandle};
use troupe_multimodal::{models::Models, pool::ModelPool, speech::Speech, vision::Vision};
use troupe_placement::PlacementHandle;
use troupe_policy::{approvals::ApprovalsHandle, call_records::CallRecordsHandle, guards::GuardsHandle};
use troupe_provider_registry::LanguageModelHandle;
use troupe_registry::VirtualServersHandle;
use troupe_removal::Removals;
use troupe_router::RouterHandle;
use troupe_router::outcomes::Outcomes;
use troupe_runtime::OpaqueArc;
use troupe_secrets::vault::VaultHandle;
use troupe_setup::Setups;
use troupe_store::Store;

use crate::live_channels::LiveChannels;

/// Shared by the handlers; cheap to clone.
#[derive(Clone)]
pub struct ApiState(OpaqueArc<ApiContext>);

/// See [`ApiState`].
pub struct ApiContext {
    pub edge: EdgeState,
    pub store: Store,
    pub blobs: BlobService,
    pub limits: LimitsHandle,
    pub approvals: ApprovalsHandle,
    pub guards: GuardsHandle,
    /// `None` if calls are not recorded.
    pub call_records: Option<CallRecordsHandle>,
    /// Reads of call records in the audit log.
    pub logged_reads: LoggedReads,
    pub history: HistoryHandle,
    pub events: EventsHandle,
    pub catalogs: Arc<Catalogs>,
    pub installer: Arc<CatalogInstaller>,
    pub setups: Setups,
    pub backups: BackupsHandle,
    pub compaction: CompactionHandle,
    pub removals: Arc<Removals>,
    pub vault: VaultHandle,
    pub virtual_servers: VirtualServersHandle,
    pub sessions: SessionsHandle,
    pub gateway: Gateway,
    /// Reads people's screens.
    pub glazyr: GlazyrHandle,
    pub health: HealthHandle,
    /// Knows and changes the nodes of servers that are processes.
    pub placement: PlacementHandle,
    /// Finds and selects tools.
    pub router: RouterHandle,
    /// Success rates of the tools that the router selected.
    pub outcomes: Outcomes,
    pub conversations: ConversationsHandle,
    pub language_model: LanguageModelHandle,
    pub documents: DocumentsHandle,
    pub speech: Speech,
    pub vision: Vision,
    /// Known and installed models.
    pub models: Models,
    /// The models of all nodes.
    pub model_pool: ModelPool,
    /// The queues of events for live clients.
    pub live: LiveChannels,
}

impl Deref for ApiState {
    type Target = ApiContext;

    fn deref(&self) -> &ApiContext {
        &self.0
    }
}

impl Deref for ApiContext {
    type Target = EdgeState;

    fn deref(&self) -> &EdgeState {
        &self.edge
    }
}

impl AsRef<EdgeState> for ApiState {
    fn as_ref(&self) -> &EdgeState {
        &self.edge
    }
}

impl ApiState {
    pub fn new(context: ApiContext) -> Self {
        Self(OpaqueArc::new(context))
    }

    /// A weak reference, for parts that the state itself refers to.
    pub fn downgrade(&self) -> WeakApiState {
        WeakApiState(self.0.downgrade())
    }

    /// Whether a server is built in, or registered and enabled.
    pub(crate) fn is_in_service(&self, server: &str) -> bool {
        server == troupe_builtin::SERVER_NAME
            || self
                .registry
                .view()
                .enabled()
                .any(|entry| entry.name.as_str() == server)
    }
}

/// See [`ApiState::downgrade`].
#[derive(Clone)]
pub struct WeakApiState(Weak<ApiContext>);

impl WeakApiState {
    /// The state, while the node runs.
    pub fn upgrade(&self) -> Option<ApiState> {
        self.0.upgrade().map(|context| ApiState(context.into()))
    }
}
