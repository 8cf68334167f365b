//! `troupe node leave`: the preStop hook of a Kubernetes pod.
//!
//! A pod stops when it is restarted, and when its StatefulSet is scaled down. Only the StatefulSet shows the difference: a pod with a
//! number beyond the replicas does not return. Its node is removed from the cluster; any other node stays a member.

use std::{env, fs, io, path::Path, time::Duration};

use clap::Args;
use reqwest::{Certificate, StatusCode};
use serde_json::{Value, json};
use tokio::time::Instant;
use troupe_protocol::error::Code;

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Token and certificate authority that Kubernetes gives each pod.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const KUBERNETES_TIMEOUT: Duration = Duration::from_secs(5);
/// How long removals are repeated: several nodes may leave at the same time.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(40);
const REMOVE_AGAIN: Duration = Duration::from_secs(1);

/// The StatefulSet of the pod.
#[derive(Debug, Args)]
pub struct LeaveArgs {
    /// Name of the StatefulSet that this pod belongs to.
    #[arg(long, value_name = "NAME")]
    statefulset: String,
}

pub async fn run(client: &Client, args: &LeaveArgs, output: Output) -> Result<(), CliError> {
    let pod = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let pod = pod.trim();
    let ordinal = ordinal(pod, &args.statefulset).ok_or_else(|| {
        CliError::Usage(format!(
            "this machine ({pod}) is not a pod of the StatefulSet {}; check --statefulset",
            args.statefulset
        ))
    })?;
    let statefulset = KubernetesApi::of_this_pod()?
        .statefulset(&args.statefulset)
        .await?;
    let is_removed = !returns(ordinal, &statefulset);
    if is_removed {
        remove_own(client).await?;
    }
    output.show(json!({ "removed": is_removed }), |_: Value| {
        if is_removed {
            format!("removed {pod} from the cluster")
        } else {
            format!("{pod} stays in the cluster, because the pod may start again")
        }
    })
}

/// The number at the end of the pod's name.
fn ordinal(pod: &str, statefulset: &str) -> Option<u64> {
    let number = pod.strip_prefix(statefulset)?.strip_prefix('-')?;
    number.parse().ok()
}

/// Whether Kubernetes starts a pod with this number again. Without replicas, or without the StatefulSet, the whole cluster is stopped
/// and keeps its members.
fn returns(ordinal: u64, statefulset: &Value) -> bool {
    let spec = &statefulset["spec"];
    let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
    let replicas = spec["replicas"].as_u64().unwrap_or(1);
    let is_deleted = !statefulset["metadata"]["deletionTimestamp"].is_null();
    is_deleted || replicas == 0 || ordinal < first + replicas
}

async fn remove_own(client: &Client) -> Result<(), CliError> {
    let deadline = Instant::now() + REMOVE_TIMEOUT;
    while let Some(name) = own_name(client).await? {
        let query = [("confirm", name.clone())];
        match client.delete_with(&["cluster", "members", &name], &query).await {
            Ok(_) => break,
            // Waiting does not help, and Kubernetes stops the pod all the same.
            Err(CliError::Problem(mut problem)) if problem.code == Code::ServerStays.to_string() => {
                problem.detail = format!(
                    "{name} stays a member, and its volume keeps the files; scale the StatefulSet up again to move \
                     its servers: {}",
                    problem.detail
                );
                return Err(CliError::Problem(problem));
            }
            Err(CliError::Problem(_)) if Instant::now() < deadline => tokio::time::sleep(REMOVE_AGAIN).await,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// The name of this node, while it is a member.
async fn own_name(client: &Client) -> Result<Option<String>, CliError> {
    let status = client.get(&["cluster"], &[]).await?;
    let members = status["members"].as_array().map_or(&[][..], Vec::as_slice);
    let own = members.iter().find(|member| member["is_self"] == true);
    Ok(own.and_then(|own| own["name"].as_str()).map(str::to_owned))
}

/// The API of Kubernetes, with the rights of this pod.
struct KubernetesApi {
    url: String,
    namespace: String,
    token: String,
    http: reqwest::Client,
}

impl KubernetesApi {
    fn of_this_pod() -> Result<Self, CliError> {
        let variable = |name: &str| {
            let missing = || {
                CliError::Usage(format!(
                    "the environment variable {name} is not set; run this command in a Kubernetes pod"
                ))
            };
            env::var(name).map_err(|_| missing())
        };
        let host = variable("KUBERNETES_SERVICE_HOST")?;
        let port = variable("KUBERNETES_SERVICE_PORT")?;
        let host = if host.contains(':') {
            format!("[{host}]")
        } else {
            host
        };
        Self::new(format!("https://{host}:{port}"), Path::new(ACCOUNT))
    }

    fn new(url: String, account: &Path) -> Result<Self, CliError> {
        let read = |name: &str| {
            let file = account.join(name);
            let failed =
                |error: io::Error| CliError::Failed(format!("cannot read {}: {error}", file.display()));
            fs::read_to_string(&file).map_err(failed)
        };
        let failed =
            |error: reqwest::Error| CliError::Failed(format!("cannot create an HTTP client: {error}"));
        let authorities = Certificate::from_pem_bundle(read("ca.crt")?.as_bytes()).map_err(failed)?;
        let http = crate::system::http_builder()
            .no_proxy()
            .timeout(KUBERNETES_TIMEOUT)
            .tls_certs_only(authorities)
            .build()
            .map_err(failed)?;
        Ok(Self {
            url,
            namespace: read("namespace")?.trim().to_owned(),
            token: read("token")?.trim().to_owned(),
            http,
        })
    }

    async fn statefulset(&self, name: &str) -> Result<Value, CliError> {
        let path = format!("/apis/apps/v1/namespaces/{}/statefulsets/{name}", self.namespace);
        let failed =
            |error: reqwest::Error| CliError::Failed(format!("the Kubernetes API did not respond: {error}"));
        let request = self
            .http
            .get(format!("{}{path}", self.url))
            .bearer_auth(&self.token);
        let answer = request.send().await.map_err(failed)?;
        match answer.status() {
            // Deleted: its pods keep their volumes. With the service account, the token of the pod is gone, too.
            StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED => Ok(json!({ "spec": { "replicas": 0 } })),
            status if status.is_success() => answer.json().await.map_err(failed),
            status => Err(CliError::Failed(format!(
                "the Kubernetes API did not return the StatefulSet {name} (status {status}); the role of the pod's service \
                 account needs the verb get for StatefulSets"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use rcgen::{CertificateParams, KeyPair};
    use rustls::{ServerConfig, crypto::aws_lc_rs, pki_types::PrivateKeyDer};
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };
    use tokio_rustls::TlsAcceptor;

    use super::*;

    /// The files of a pod's service account, and a stand-in for the Kubernetes API that answers one request.
    async fn ask(status: &str, body: &str) -> (Result<Value, CliError>, String) {
        let _ = aws_lc_rs::default_provider().install_default();
        let key = KeyPair::generate().unwrap();
        let certificate = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        let certificate = certificate.self_signed(&key).unwrap();
        let account = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("ca.crt", certificate.pem().as_str()),
            ("namespace", "tools"),
            ("token", "t0ken\n"),
        ] {
            fs::write(account.path().join(name), text).unwrap();
        }
        let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
        let tls = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![certificate.der().clone()], key)
            .unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://localhost:{}", listener.local_addr().unwrap().port());
        let serving = async {
            let (tcp, _) = listener.accept().await.unwrap();
            let mut stream = TlsAcceptor::from(Arc::new(tls)).accept(tcp).await.unwrap();
            let mut request = String::new();
            let mut bytes = [0; 4096];
            while !request.ends_with("\r\n\r\n") {
                let length = stream.read(&mut bytes).await.unwrap();
                request.push_str(std::str::from_utf8(&bytes[..length]).unwrap());
            }
            let length = body.len();
            let answer =
                format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}");
            stream.write_all(answer.as_bytes()).await.unwrap();
            stream.shutdown().await.unwrap();
            request
        };
        let api = KubernetesApi::new(url, account.path()).unwrap();
        tokio::join!(api.statefulset("troupe"), serving)
    }

    #[tokio::test]
    async fn the_statefulset_is_read_with_the_rights_of_the_pod() {
        let (found, request) = ask("200 OK", r#"{"spec":{"replicas":3}}"#).await;
        assert_eq!(found.unwrap()["spec"]["replicas"], 3);
        let request = request.to_lowercase();
        assert!(request.starts_with("get /apis/apps/v1/namespaces/tools/statefulsets/troupe http/1.1"));
        assert!(request.contains("authorization: bearer t0ken\r\n"), "{request}");
        for deleted in ["404 Not Found", "401 Unauthorized"] {
            let (missing, _) = ask(deleted, "{}").await;
            let keeps_its_members = returns(4, &missing.unwrap());
            assert!(keeps_its_members, "{deleted}");
        }
        let (forbidden, _) = ask("403 Forbidden", "{}").await;
        assert!(forbidden.unwrap_err().to_string().contains("needs the verb get"));
    }

    #[test]
    fn only_pods_beyond_the_replicas_leave() {
        let scaled = |replicas: u64| json!({ "metadata": {}, "spec": { "replicas": replicas } });
        assert!(returns(2, &scaled(3)));
        assert!(!returns(3, &scaled(3)));
        assert!(!returns(4, &scaled(3)));
        assert!(returns(0, &scaled(0)), "the whole cluster is stopped");
        let numbered_from_5 = json!({ "spec": { "replicas": 2, "ordinals": { "start": 5 } } });
        assert!(returns(6, &numbered_from_5) && !returns(7, &numbered_from_5));
        let deleted =
            json!({ "metadata": { "deletionTimestamp": "2026-01-01T00:00:00Z" }, "spec": { "replicas": 1 } });
        assert!(returns(4, &deleted));
    }

    #[test]
    fn a_pod_has_the_name_of_its_statefulset_and_a_number() {
        assert_eq!(ordinal("troupe-12", "troupe"), Some(12));
        assert_eq!(ordinal("my-troupe-0", "my-troupe"), Some(0));
        assert_eq!(ordinal("laptop", "troupe"), None);
        assert_eq!(ordinal("troupe-eu-1", "troupe"), None);
    }
}
