#![allow(clippy::unwrap_used)]
//! Pools that reach each other directly, with a model that doubles a number.

use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};

use tempfile::TempDir;
use troupe_protocol::error::Code;
use troupe_runtime::{SupervisorSpec, SystemConfig};

use super::*;
use crate::files::SILERO;
use crate::onnx::ModelError;
use crate::worker::Priority;

struct Doubler(Arc<AtomicU32>);

impl Model for Doubler {
    type Input = u32;
    type Output = u32;

    async fn answer(runner: &JobRunner<'_, Self>, input: u32) -> Result<u32, WorkError> {
        let job = move |model: &mut Self, _: &dyn Fn() -> bool| {
            model.0.fetch_add(1, Ordering::SeqCst);
            assert_ne!(input, 13, "as asked");
            input
                .checked_mul(2)
                .ok_or_else(|| ModelError::Run("too large".to_owned()))
        };
        runner.run(job).await
    }
}

/// The pools that respond.
#[derive(Default)]
struct Network(Mutex<BTreeMap<NodeId, ModelPool>>);

impl ModelPeers for Network {
    fn exchange_offers(&self, _: ModelPool) -> BoxFuture<'static, ()> {
        Box::pin(std::future::pending())
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        Some(node.to_string())
    }

    fn round_trip_to(&self, _: NodeId) -> Duration {
        Duration::ZERO
    }

    fn offering_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }

    fn send(
        &self,
        node: NodeId,
        model: &'static str,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let pool = self.0.lock().get(&node).cloned();
        Box::pin(async move { Ok(pool.ok_or("refused")?.serve(model, request).await.unwrap()) })
    }
}

struct TestNode {
    id: NodeId,
    model: PooledModel<Doubler>,
    jobs: Arc<AtomicU32>,
    system: System,
    _root: troupe_runtime::Root,
    _folder: TempDir,
}

async fn node(network: &Arc<Network>, has_model: bool) -> TestNode {
    let folder = tempfile::tempdir().unwrap();
    if has_model {
        std::fs::create_dir(folder.path().join(SILERO.folder)).unwrap();
        for file in [
            Path::new("libonnxruntime.so"),
            &Path::new(SILERO.folder).join(SILERO.files[0]),
        ] {
            std::fs::write(folder.path().join(file), b"").unwrap();
        }
    }
    let pool = ModelPool::new(vec![folder.path().to_owned()]);
    let jobs = Arc::new(AtomicU32::new(0));
    let counter = Arc::clone(&jobs);
    let model = PooledModel::new(&pool, "doubling", SILERO, move |_| {
        Ok(Doubler(Arc::clone(&counter)))
    });
    let system = System::new(SystemConfig::default());
    let child = pool.child(
        &system,
        ActorPath::new("node/models"),
        Arc::clone(network) as Arc<dyn ModelPeers>,
    );
    let root = system
        .start(SupervisorSpec::new(&system, ActorPath::new("node")).child(child))
        .await
        .unwrap();
    pool.offer_installed().await;
    let id = NodeId::from_ulid(ulid::Ulid::generate());
    network.0.lock().insert(id, pool);
    TestNode {
        id,
        model,
        jobs,
        system,
        _root: root,
        _folder: folder,
    }
}

#[tokio::test]
async fn a_request_goes_to_the_next_node_unless_its_input_is_at_fault() {
    let network = Arc::new(Network::default());
    let bare = node(&network, false).await;
    let others = [node(&network, true).await, node(&network, true).await];
    let pool = bare.model.pool();
    for other in &others {
        pool.heard(other.id, other.model.pool().own_offers().borrow().clone());
    }
    let failed = bare.model.run(u32::MAX, Priority::Live).await.unwrap_err();
    assert_eq!(failed.to_string(), "the model for doubling failed (too large)");
    assert_eq!(
        others
            .iter()
            .map(|other| other.jobs.load(Ordering::SeqCst))
            .sum::<u32>(),
        1
    );

    network.0.lock().remove(&others[0].id);
    for number in 0..10 {
        assert_eq!(bare.model.run(number, Priority::Live).await, Ok(2 * number));
    }
    network.0.lock().remove(&others[1].id);
    assert_eq!(
        bare.model.run(1, Priority::Live).await.unwrap_err().code(),
        Code::NodeUnreachable
    );

    pool.lost(others[0].id);
    assert!(pool.lost_models().is_empty());
    pool.lost(others[1].id);
    let missing = bare.model.run(1, Priority::Live).await.unwrap_err();
    assert_eq!(missing.code(), Code::ModelMissing);
    assert!(
        missing.to_string().contains(&pool.lost_models()[0].node),
        "{missing}"
    );
}

#[tokio::test]
async fn a_model_that_panics_restarts_alone() {
    let node = node(&Arc::default(), true).await;
    let restarts = |path: &str| {
        let reports = node.system.directory().reports();
        reports
            .iter()
            .find(|report| report.path.as_str() == path && report.kind != "unstarted")
            .map(|report| report.restarts)
    };
    let wait_for = async |count| {
        while restarts("node/models/silero-vad") != Some(count) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), wait_for(0))
        .await
        .unwrap();
    node.model.run(13, Priority::Live).await.unwrap_err();
    tokio::time::timeout(Duration::from_secs(60), wait_for(1))
        .await
        .unwrap();
    assert_eq!(node.model.run(2, Priority::Live).await, Ok(4));
    assert_eq!(
        [restarts("node/models"), restarts("node/models/offers")],
        [Some(0); 2]
    );
}

/// Nodes of consecutive releases send these to each other.
#[test]
fn the_frame_of_a_request_and_its_refusals_keep_their_bytes() {
    assert_eq!(*wire::encode(&(Priority::Batch, 7_u32)).unwrap(), [1, 7]);
    let refusals = [
        wire::Refusal::Overloaded,
        wire::Refusal::Unavailable("a".to_owned()),
        wire::Refusal::Failed("b".to_owned()),
    ];
    assert_eq!(
        *wire::encode(&refusals.map(Err::<u32, _>)).unwrap(),
        [1, 0, 1, 1, 1, b'a', 1, 2, 1, b'b']
    );
}
