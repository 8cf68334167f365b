#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod stand_in;

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

use secrecy::ExposeSecret;
use serde_json::json;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::testkit;

use super::*;
use stand_in::{SECRET_ID, SERVICE_ACCOUNT, VaultStandIn};

const TOKEN: &str = "corp:apps/github#token";

struct Bed {
    server: VaultStandIn,
    folder: tempfile::TempDir,
}

impl Bed {
    async fn new() -> Self {
        let bed = Self {
            server: VaultStandIn::start().await,
            folder: tempfile::tempdir().unwrap(),
        };
        bed.server
            .served
            .put("apps/github", json!({ "token": "planted-alpha", "user": "x" }));
        bed
    }

    fn file(&self, name: &str, text: &str) -> PathBuf {
        let file = self.folder.path().join(name);
        fs::write(&file, text).unwrap();
        file
    }

    fn settings(&self) -> SourceSettings {
        let login = VaultLogin::AppRole {
            mount: "approle".to_owned(),
            role_id: "troupe".to_owned(),
            secret_id_file: Some(self.file("secret-id", &format!("{SECRET_ID}\n"))),
        };
        SourceSettings {
            name: "corp".to_owned(),
            place: SourcePlace::VaultServer(Box::new(VaultServerSettings {
                url: self.server.url.clone(),
                namespace: "team".to_owned(),
                ca_file: None,
                mount: "secret".to_owned(),
                login,
            })),
            paths: vec!["apps/*".to_owned(), "denied/*".to_owned()],
            refresh: Duration::ZERO,
            stale_max: Duration::from_secs(3_600),
            timeout: Duration::from_secs(20),
            requests_max: 1,
        }
    }

    fn sources(&self) -> SecretSources {
        SecretSources::new(vec![self.settings()]).unwrap()
    }
}

fn name(text: &str) -> SecretName {
    SecretName::new(text).unwrap()
}

async fn read(sources: &SecretSources, reference: &str) -> Result<String, SourceError> {
    let value = sources.read(&name(reference), testkit::soon()).await?;
    Ok(value.expose_secret().to_owned())
}

#[tokio::test]
async fn concurrent_readers_share_one_request() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    let reads = join_all((0..8).map(|_| read(&sources, TOKEN))).await;
    assert!(reads.into_iter().all(|read| read.unwrap() == "planted-alpha"));
    let served = &bed.server.served;
    assert_eq!(served.reads.load(Ordering::SeqCst), 1);
    assert_eq!(served.logins.lock().len(), 1);
    assert_eq!(*served.namespace.lock(), "team");
}

#[tokio::test]
async fn a_service_account_logs_in() {
    let bed = Bed::new().await;
    let mut settings = bed.settings();
    if let SourcePlace::VaultServer(server) = &mut settings.place {
        server.login = VaultLogin::Kubernetes {
            mount: "kubernetes".to_owned(),
            role: "troupe".to_owned(),
            token_file: bed.file("token", SERVICE_ACCOUNT),
        };
    }
    let sources = SecretSources::new(vec![settings]).unwrap();
    assert_eq!(read(&sources, TOKEN).await.unwrap(), "planted-alpha");
}

#[tokio::test]
async fn the_version_of_the_engine_is_detected() {
    let bed = Bed::new().await;
    let mut settings = bed.settings();
    if let SourcePlace::VaultServer(server) = &mut settings.place {
        server.mount = "old".to_owned();
    }
    let sources = SecretSources::new(vec![settings]).unwrap();
    assert_eq!(read(&sources, TOKEN).await.unwrap(), "planted-alpha");
    let missing = read(&sources, "corp:apps/none#token").await.unwrap_err();
    assert!(missing.to_string().contains(" `old/apps/none`,"), "{missing}");
}

#[tokio::test]
async fn a_token_that_ended_is_replaced_and_a_policy_is_respected() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    let served = &bed.server.served;
    read(&sources, TOKEN).await.unwrap();
    served.token.lock().clear();
    assert_eq!(read(&sources, "corp:apps/github#user").await.unwrap(), "x");
    assert_eq!(served.logins.lock().len(), 2);

    let denied = read(&sources, "corp:denied/github#token").await.unwrap_err();
    assert_eq!(denied.code(), Code::SecretReferenceDenied, "{denied}");
    assert!(
        denied.to_string().contains("secret/data/denied/github"),
        "{denied}"
    );
    assert_eq!(served.logins.lock().len(), 2, "the token was valid");
}

#[tokio::test]
async fn a_lease_is_renewed_before_it_ends() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    let served = &bed.server.served;
    served.lease_s.store(1, Ordering::SeqCst);
    read(&sources, TOKEN).await.unwrap();
    let refreshing = async {
        while served.renewals.load(Ordering::SeqCst) == 0 {
            sources.refresh().await;
        }
    };
    tokio::time::timeout(testkit::PATIENCE, refreshing).await.unwrap();
}

#[tokio::test]
async fn a_request_is_sent_again_when_the_server_lags_or_is_busy() {
    let bed = Bed::new().await;
    bed.server.served.refusals.lock().extend([412, 429]);
    assert_eq!(read(&bed.sources(), TOKEN).await.unwrap(), "planted-alpha");
    assert_eq!(bed.server.served.reads.load(Ordering::SeqCst), 3);
}

#[tokio::test]
async fn the_last_value_is_used_while_the_server_is_sealed() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    let served = &bed.server.served;
    let mut settings = bed.settings();
    settings.stale_max = Duration::ZERO;
    let strict = SecretSources::new(vec![settings]).unwrap();
    read(&sources, TOKEN).await.unwrap();
    read(&strict, TOKEN).await.unwrap();

    served.is_sealed.store(true, Ordering::SeqCst);
    sources.refresh().await;
    strict.refresh().await;
    assert_eq!(read(&sources, TOKEN).await.unwrap(), "planted-alpha");
    let sealed = read(&strict, TOKEN).await.unwrap_err();
    assert_eq!(sealed.code(), Code::SecretSourceUnavailable);
    let shown = sealed.to_string();
    assert!(
        shown.contains(TOKEN) && shown.contains("Vault is sealed"),
        "{shown}"
    );
    let listed = sources.list().await;
    assert!(!listed[0].available && listed[0].error.is_some(), "{listed:?}");

    served.is_sealed.store(false, Ordering::SeqCst);
    assert_eq!(read(&strict, TOKEN).await.unwrap(), "planted-alpha");
    assert!(sources.list().await[0].available);
}

#[tokio::test]
async fn another_value_is_announced() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    let served = &bed.server.served;
    let mut changes = sources.changes();
    read(&sources, TOKEN).await.unwrap();
    let missing = read(&sources, "corp:apps/late#token").await.unwrap_err();
    assert_eq!(missing.code(), Code::SecretNotFound, "{missing}");

    served.put("apps/github", json!({ "token": "planted-beta" }));
    served.put("apps/late", json!({ "token": "planted-late" }));
    sources.refresh().await;
    let told = [changes.next().await, changes.next().await];
    assert_eq!(
        told,
        [Some(Some(name(TOKEN))), Some(Some(name("corp:apps/late#token")))]
    );
    assert_eq!(read(&sources, TOKEN).await.unwrap(), "planted-beta");

    sources.retain(&BTreeSet::new());
    let reads = served.reads.load(Ordering::SeqCst);
    sources.refresh().await;
    assert_eq!(served.reads.load(Ordering::SeqCst), reads, "nothing is in use");
}

#[tokio::test]
async fn a_changed_file_is_announced() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("github");
    fs::write(&file, "planted-alpha\n").unwrap();
    let settings = SourceSettings {
        name: "files".to_owned(),
        place: SourcePlace::Files(folder.path().to_owned()),
        paths: vec!["*".to_owned()],
        refresh: Duration::from_secs(3_600),
        stale_max: Duration::ZERO,
        timeout: Duration::from_secs(20),
        requests_max: 8,
    };
    let sources = SecretSources::new(vec![settings]).unwrap();
    let mut changes = sources.changes();
    assert_eq!(read(&sources, "files:github").await.unwrap(), "planted-alpha");
    fs::write(&file, r#"{ "token": "planted-beta" }"#).unwrap();
    sources.refresh().await;
    assert_eq!(changes.next().await, Some(Some(name("files:github"))));
    assert_eq!(
        read(&sources, "files:github#token").await.unwrap(),
        "planted-beta"
    );
}

#[tokio::test]
async fn references_that_are_not_allowed_reach_no_source() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    for (reference, said) in [
        ("corp:other/github#token", "`other/github`"),
        ("crop:apps/github#token", "sources: corp"),
    ] {
        let denied = read(&sources, reference).await.unwrap_err();
        assert_eq!(denied.code(), Code::SecretReferenceDenied);
        assert!(denied.to_string().contains(said), "{denied}");
        assert!(sources.check(&name(reference)).is_err());
    }
    assert!(bed.server.served.logins.lock().is_empty());
}

#[tokio::test]
async fn no_error_and_no_state_shows_a_value_or_a_credential() {
    let bed = Bed::new().await;
    let sources = bed.sources();
    read(&sources, TOKEN).await.unwrap();
    let mut shown = vec![
        sources.snapshot().to_string(),
        format!("{:?}", sources.list().await),
    ];
    for reference in ["corp:apps/github", "corp:apps/github#key", "corp:apps/none"] {
        shown.push(read(&sources, reference).await.unwrap_err().to_string());
    }
    bed.file("secret-id", "planted-wrong");
    bed.server.served.token.lock().clear();
    let refused = read(&sources, "corp:apps/github#user").await.unwrap_err();
    assert_eq!(refused.code(), Code::SecretSourceUnavailable);
    assert!(
        refused
            .to_string()
            .contains("the login at auth/approle/login failed"),
        "{refused}"
    );
    shown.push(refused.to_string());
    assert!(shown.iter().all(|text| !text.contains("planted")), "{shown:#?}");
}
