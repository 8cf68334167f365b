//! What turns with a language model need of the rest of the node.

use std::sync::Arc;
use troupe_documents::attachments::AttachmentReader;
use troupe_protocol::access::Principal;

use troupe_cluster::RefreshView;
use troupe_providers::meter::TokenMeter;

/// The services that only a language model uses. A service that is absent adds nothing, and limits nothing.
#[derive(Clone, Default)]
pub struct ModelServices {
    pub attachments: Option<Arc<dyn AttachmentReader>>,
    pub meter: Option<Arc<dyn TokenMeter>>,
    pub introduction: Option<IntroductionLookup>,
    pub offline_servers: Option<OfflineServerLookup>,
    /// Brings the node's models up to date with the records that it has applied.
    pub refresh: Option<RefreshView>,
}

/// What the server of this name says about itself.
pub type IntroductionLookup = Arc<dyn Fn(&str) -> ServerIntroduction + Send + Sync>;

/// A server's description and instructions. Both may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ServerIntroduction {
    pub description: String,
    pub instructions: String,
}

/// The names of the servers that are offline, as far as the person may see them.
pub type OfflineServerLookup = Arc<dyn Fn(&Principal) -> Vec<String> + Send + Sync>;
