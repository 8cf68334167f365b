//! Parsing and search of documents.

use std::sync::Arc;

use troupe_config::{Config, DocumentsConfig, read_key_file};
use troupe_connections::upstream::NodeMemory;
use troupe_documents::parser_process::DocumentParser;
use troupe_documents::{DocumentServices, DocumentsHandle, PassageSearch, QdrantSettings, ReadPicture};
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::reranking::Reranker;
use troupe_multimodal::vision::{Priority, Vision};
use troupe_policy::PolicyHandle;
use troupe_router::RouterHandle;
use troupe_runtime::ChildSpec;

use super::{StartError, services::ServiceDependencies};

/// By default, the indexes may have this part of the node's memory.
const INDEX_MEMORY_DIVISOR: u64 = 4;
/// Where the system does not tell its memory.
const INDEX_BYTES_DEFAULT: usize = 1 << 30;

/// This program itself parses files, in separate processes.
pub fn build(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    router: &RouterHandle,
    vision: &Vision,
    model_pool: &ModelPool,
    policy: &PolicyHandle,
) -> Result<(DocumentsHandle, ChildSpec), StartError> {
    let services = DocumentServices {
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        parser_process: parser_process(),
        read_picture: read_picture(vision.clone()),
        embedder: router.embedder().clone(),
        passages: passages(&config.documents)?,
        reranker: Reranker::new(model_pool),
        model_pool: model_pool.clone(),
        cluster: ground.cluster.clone(),
        capacity: config.capacity.limits(),
        index_bytes_max: index_bytes_max(&config.documents),
        policy: policy.clone(),
    };
    Ok(DocumentsHandle::build(
        ground.system,
        ground.top.child("documents"),
        services,
    )?)
}

fn index_bytes_max(config: &DocumentsConfig) -> usize {
    match config.index_bytes_max.count() {
        0 => NodeMemory::measure().map_or(INDEX_BYTES_DEFAULT, |memory| {
            (memory.limit_bytes / INDEX_MEMORY_DIVISOR) as usize
        }),
        bytes => bytes,
    }
}

fn passages(config: &DocumentsConfig) -> Result<PassageSearch, StartError> {
    let Some(url) = config.qdrant_url.get() else {
        return Ok(PassageSearch::here());
    };
    let settings = QdrantSettings {
        url,
        collection: config.qdrant_collection.clone(),
        api_key: read_key_file("documents.qdrant_key_file", &config.qdrant_key_file)?,
        timeout: config.qdrant_timeout_ms.millis(),
    };
    let refused = |error| StartError::Tree(format!("documents.qdrant_url is invalid ({error})"));
    PassageSearch::at_qdrant(settings).map_err(refused)
}

/// Unit tests parse files in a thread.
fn parser_process() -> DocumentParser {
    match std::env::current_exe() {
        Ok(program) if !cfg!(test) => DocumentParser::Program(program),
        _ => DocumentParser::Thread,
    }
}

fn read_picture(vision: Vision) -> ReadPicture {
    Arc::new(move |picture| {
        let vision = vision.clone();
        Box::pin(async move { vision.look(Priority::Batch, picture).await })
    })
}
