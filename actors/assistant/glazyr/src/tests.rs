#![allow(clippy::unwrap_used)]

use std::collections::VecDeque;

use futures::future::join_all;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::{Semaphore, watch};
use troupe_protocol::access::Role;
use troupe_protocol::screen::ScreenSwitch;
use troupe_runtime::clock;

use super::observation::{Observation, ObservedPart};
use super::source::CaptureResult;
use super::*;
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::vision::Vision;
use troupe_runtime::testkit::{self, PATIENCE};
use troupe_runtime::{Root, SystemConfig};

/// Sees what its script says, for one principal; an empty script never answers.
struct Scripted {
    name: &'static str,
    owner: &'static str,
    seen: Mutex<VecDeque<Result<Observation, SourceError>>>,
    age: Duration,
}

impl Scripted {
    fn new(
        name: &'static str,
        owner: &'static str,
        seen: Vec<Result<Observation, SourceError>>,
    ) -> Arc<Self> {
        Arc::new(Self {
            name,
            owner,
            seen: Mutex::new(seen.into()),
            age: Duration::ZERO,
        })
    }
}

impl CaptureSource for Scripted {
    fn name(&self) -> &str {
        self.name
    }

    fn serves(&self, look: &CaptureRequest) -> bool {
        look.principal.name == self.owner
    }

    fn look<'a>(&'a self, _: &'a CaptureRequest) -> BoxFuture<'a, Result<CaptureResult, SourceError>> {
        Box::pin(async move {
            let seen = self.seen.lock().pop_front();
            let seen = match seen {
                Some(seen) => seen?,
                None => std::future::pending().await,
            };
            Ok(CaptureResult::New {
                source: self.name.to_owned(),
                seen: Box::new(seen),
                captured_at: (clock::precise() - self.age).into(),
            })
        })
    }
}

/// Sees a page each time that it is let, and tells how often it was asked.
struct Gated {
    asked: watch::Sender<u32>,
    lets: Semaphore,
}

impl Gated {
    fn new() -> Arc<Self> {
        Arc::new(Self {
            asked: watch::Sender::new(0),
            lets: Semaphore::new(0),
        })
    }

    async fn was_asked(&self, times: u32) {
        let mut asked = self.asked.subscribe();
        let reached = tokio::time::timeout(PATIENCE, asked.wait_for(|asked| *asked >= times));
        assert_eq!(*reached.await.unwrap().unwrap(), times);
    }
}

impl CaptureSource for Gated {
    fn name(&self) -> &str {
        "gated"
    }

    fn serves(&self, _: &CaptureRequest) -> bool {
        true
    }

    fn look<'a>(&'a self, _: &'a CaptureRequest) -> BoxFuture<'a, Result<CaptureResult, SourceError>> {
        Box::pin(async move {
            self.asked.send_modify(|asked| *asked += 1);
            self.lets.acquire().await.unwrap().forget();
            Ok(CaptureResult::New {
                source: "gated".to_owned(),
                seen: Box::new(page("http://a.example", "Send")),
                captured_at: clock::now(),
            })
        })
    }
}

fn page(url: &str, button: &str) -> Observation {
    Observation {
        url: Some(url.to_owned()),
        parts: vec![ObservedPart {
            role: "button".to_owned(),
            name: button.to_owned(),
            ..ObservedPart::default()
        }],
        ..Observation::default()
    }
}

struct Bed {
    glazyr: GlazyrHandle,
    _root: Root,
    _folder: tempfile::TempDir,
}

async fn bed(sources: Vec<Arc<dyn CaptureSource>>, domains: &[&str]) -> Bed {
    let folder = tempfile::tempdir().unwrap();
    let system = System::new(SystemConfig::default());
    let store = Store::open(folder.path()).unwrap();
    let blobs = troupe_blobs::testkit::service(&store, troupe_cluster::testkit::alone());
    let sweeper = blobs.child(&system, ActorPath::new("node/blobs"));
    let services = GlazyrServices {
        store,
        blobs,
        settings: GlazyrSettings {
            is_on: true,
            domains: AllowedDomains::new(domains.iter().map(|host| (*host).to_owned())),
            sent_age_max: Duration::from_secs(60),
        },
        sources,
        reader: PictureReader::new(Vision::new(&ModelPool::new(Vec::new())), None).unwrap(),
        node: NodeId::from_ulid(ulid::Ulid(1)),
    };
    let (spec, glazyr) = child(&system, ActorPath::new("node/glazyr"), services).unwrap();
    Bed {
        glazyr,
        _root: testkit::start_and_wait(&system, vec![spec, sweeper])
            .await
            .unwrap(),
        _folder: folder,
    }
}

fn person(name: &str) -> Principal {
    Principal {
        name: name.to_owned(),
        role: Role::User,
        ..Principal::anonymous()
    }
}

impl Bed {
    async fn look(&self, name: &str) -> Result<ScreenContext, GlazyrError> {
        let max_age = Duration::ZERO;
        let deadline = Deadline::within(PATIENCE);
        self.glazyr
            .look(&person(name), WantedParts::WORDS, max_age, deadline)
            .await
    }
}

#[tokio::test]
async fn sources_are_asked_in_order_and_screens_are_private() {
    let gone = || Err(SourceError::Unreachable("the browser is gone".to_owned()));
    let first = Scripted::new("first", "ada", vec![gone(), gone()]);
    let second = Scripted::new(
        "second",
        "ada",
        vec![Ok(page("http://a.example", "Send")), gone()],
    );
    let bed = bed(vec![first, second], &[]).await;
    let seen = bed.look("ada").await.unwrap();
    assert_eq!(
        (seen.source.as_str(), seen.seq, seen.tree[0].name.as_str()),
        ("second", 1, "Send")
    );
    let failed = bed.look("ada").await.unwrap_err().to_string();
    assert_eq!(
        failed, "cannot read your screen, because the browser is gone",
        "the first says why"
    );
    assert!(matches!(bed.look("eve").await, Err(GlazyrError::NoSource)));
    assert_eq!(bed.glazyr.newest(&person("ada")).await.unwrap(), seen);
    assert!(matches!(
        bed.glazyr.newest(&person("eve")).await,
        Err(GlazyrError::NothingYet)
    ));
    bed.glazyr.forget(&person("ada")).await.unwrap();
    assert!(bed.glazyr.newest(&person("ada")).await.is_err());
}

#[tokio::test]
async fn old_captures_and_other_domains_are_refused() {
    let old = Arc::new(Scripted {
        age: Duration::from_secs(100),
        ..Arc::into_inner(Scripted::new(
            "old",
            "ada",
            vec![Ok(page("http://a.example", "Send"))],
        ))
        .unwrap()
    });
    let other = Scripted::new("other", "eve", vec![Ok(page("http://b.example", "Send"))]);
    let bed = bed(vec![old, other], &["a.example"]).await;
    let stale = bed.look("ada").await.unwrap_err();
    assert!(
        matches!(
            &stale,
            GlazyrError::Source {
                error: SourceError::Stale { .. },
                ..
            }
        ),
        "{stale}"
    );
    let refused = bed.look("eve").await.unwrap_err();
    assert_eq!(
        troupe_protocol::error::Coded::code(&refused),
        Code::ScreenForbidden,
        "{refused}"
    );
}

#[tokio::test]
async fn requests_during_a_look_share_the_next_one() {
    let source = Gated::new();
    let bed = bed(vec![Arc::clone(&source) as Arc<dyn CaptureSource>], &[]).await;
    let meanwhile = async {
        source.was_asked(1).await;
        let together = join_all((0..9).map(|_| bed.look("ada")));
        let let_through = async {
            // The connector answers in order: by now it knows of all nine.
            let _ = bed.glazyr.newest(&person("ada")).await;
            source.lets.add_permits(2);
        };
        futures::join!(together, let_through).0
    };
    let (first, together) = futures::join!(bed.look("ada"), meanwhile);
    assert_eq!(first.unwrap().seq, 1);
    assert!(together.iter().all(|seen| seen.as_ref().unwrap().seq == 2));
    source.was_asked(2).await;

    // Another principal's screen is another look, and a cancelled look does not block the next one.
    tokio::select! {
        seen = bed.look("ada") => panic!("answered without a permit: {seen:?}"),
        () = source.was_asked(3) => {}
    }
    let (ada, eve, ()) = futures::join!(bed.look("ada"), bed.look("eve"), async {
        source.was_asked(5).await;
        source.lets.add_permits(2);
    });
    assert_ne!(ada.unwrap().seq, eve.unwrap().seq);
}

#[tokio::test]
async fn silent_source_times_out_and_the_switch_stops_all_looks() {
    let bed = bed(vec![Scripted::new("mute", "ada", Vec::new())], &[]).await;
    // The connector answers once it has started. From then on, the look only waits for timers.
    bed.glazyr.newest(&person("ada")).await.unwrap_err();
    tokio::time::pause();
    let deadline = Deadline::within(Duration::from_secs(2));
    let looked = bed
        .glazyr
        .look(&person("ada"), WantedParts::WORDS, Duration::ZERO, deadline)
        .await;
    tokio::time::resume();
    assert!(
        matches!(&looked, Err(GlazyrError::Late(name)) if name == "mute"),
        "{looked:?}"
    );
    assert!(
        !bed.glazyr
            .set_switch(ScreenSwitch { on: false })
            .await
            .unwrap()
            .on
    );
    assert!(matches!(bed.look("ada").await, Err(GlazyrError::SwitchedOff(_))));
    let known = bed.glazyr.newest(&person("ada")).await;
    assert!(
        matches!(known, Err(GlazyrError::SwitchedOff(_))),
        "earlier contexts are not returned either"
    );
}

#[tokio::test]
async fn sent_picture_precedes_all_sources_and_replaces_the_previous_one() {
    let bed = bed(vec![Scripted::new("mute", "ada", Vec::new())], &[]).await;
    let picture = |last: u8| ScreenPicture {
        bytes: vec![0xff, 0xd8, 0xff, 0xe0, last].into(),
        title: "Mail".to_owned(),
        url: None,
    };
    bed.glazyr.send(&person("ada"), picture(1)).await.unwrap();
    let sent = bed.glazyr.send(&person("ada"), picture(2)).await.unwrap();
    assert_eq!(bed.look("ada").await.unwrap(), sent);
    let place = bed.glazyr.frame(&person("ada")).await.unwrap();
    assert!(
        matches!(&place, messages::FramePlace::Here { bytes, .. } if bytes.last() == Some(&2)),
        "{place:?}"
    );
    let no_picture = ScreenPicture {
        bytes: json!("text").to_string().into(),
        ..picture(0)
    };
    assert!(matches!(
        bed.glazyr.send(&person("ada"), no_picture).await,
        Err(GlazyrError::NoPicture)
    ));
    bed.glazyr.forget(&person("ada")).await.unwrap();
    assert!(bed.glazyr.frame(&person("ada")).await.is_err());
}
