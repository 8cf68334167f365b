//! Reading people's screens.

use std::sync::Arc;

use troupe_blobs::BlobService;
use troupe_config::{Config, GlazyrConfig, ScreenSource, read_key_file};
use troupe_conversation::ToolCaller;
use troupe_glazyr::cdp::CdpSource;
use troupe_glazyr::reader::RuntimeSettings;
use troupe_glazyr::servers::VisionServers;
use troupe_glazyr::{
    AllowedDomains, CaptureSource, GlazyrHandle, GlazyrServices, GlazyrSettings, PictureReader,
};
use troupe_multimodal::vision::Vision;
use troupe_protocol::{access::Role, id::NodeId};
use troupe_router::RouterHandle;
use troupe_runtime::{ActorPath, ChildSpec, System};
use troupe_store::Store;

use super::StartError;

/// The dependencies of the screen reader.
pub struct ScreenDependencies<'a> {
    pub store: &'a Store,
    pub blobs: &'a BlobService,
    pub router: &'a RouterHandle,
    pub caller: Arc<dyn ToolCaller>,
    pub vision: Vision,
    pub node: NodeId,
}

/// The screen reader with the configured sources.
pub fn build(
    system: &System,
    path: ActorPath,
    config: &Config,
    ground: ScreenDependencies<'_>,
) -> Result<(ChildSpec, GlazyrHandle), StartError> {
    let settings = &config.glazyr;
    let failed = |error: String| StartError::Tree(error);
    let runtime = match settings.runtime_url.get() {
        None => None,
        Some(base_url) => Some(RuntimeSettings {
            base_url,
            api_key: read_key_file("glazyr.runtime_key_file", &settings.runtime_key_file)?,
            timeout: settings.runtime_timeout_ms.millis(),
        }),
    };
    let reader = PictureReader::new(ground.vision.clone(), runtime).map_err(failed)?;
    let mut sources: Vec<Arc<dyn CaptureSource>> = Vec::new();
    for source in &settings.sources {
        match source {
            ScreenSource::Cdp => {
                if let Some(cdp) = browser(settings).map_err(failed)? {
                    sources.push(Arc::new(cdp));
                }
            }
            ScreenSource::Servers => sources.push(Arc::new(VisionServers::new(
                settings.servers.clone(),
                ground.router.clone(),
                Arc::clone(&ground.caller),
            ))),
        }
    }
    let services = GlazyrServices {
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        settings: GlazyrSettings {
            is_on: settings.on,
            domains: AllowedDomains::new(settings.domains.clone()),
            sent_age_max: settings.sent_timeout_ms.millis(),
        },
        sources,
        reader,
        node: ground.node,
    };
    Ok(troupe_glazyr::child(system, path, services)?)
}

/// The configured browser, and the keys whose owners may see it.
fn browser(settings: &GlazyrConfig) -> Result<Option<CdpSource>, String> {
    let Some(address) = settings.cdp_url.get() else {
        return Ok(None);
    };
    let viewers = settings.cdp_viewers.clone();
    let may_see = Arc::new(move |look: &troupe_glazyr::CaptureRequest| {
        if viewers.is_empty() {
            look.principal.may(Role::Admin)
        } else {
            viewers.contains(&look.principal.name)
        }
    });
    troupe_glazyr::browser(address, settings.redacted.clone(), may_see).map(Some)
}
