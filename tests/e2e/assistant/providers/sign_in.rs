//! Company sign-in: a command prints a token that expires, and each request has a further header.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_tests::api::http_client;
use troupe_tests::{Node, NodeOptions};

use super::stand_in::{KEY, Provider, StandIn};
use super::{ANTHROPIC, GEMINI, OPENAI, OPENAI_RESPONSES};

const MODEL: &str = "/api/v1/language-model";
/// Part of all tokens and of the header's value.
const PLANTED: &str = "planted-Jd8sK2mX";

/// The only valid token, and the file from which the command prints it.
struct Tokens {
    file: PathBuf,
    number: Mutex<u32>,
}

impl Tokens {
    fn valid(&self) -> String {
        // Longer than the part of a refusal that is shown.
        format!("{PLANTED}-{}-{}", self.number.lock().unwrap(), "x".repeat(400))
    }

    fn expire(&self) {
        *self.number.lock().unwrap() += 1;
    }

    fn rotate(&self) {
        self.expire();
        std::fs::write(&self.file, self.valid() + "\n").unwrap();
    }
}

/// Stands before a provider, and refuses an expired token or a missing header.
#[derive(Clone)]
struct Gate {
    tokens: Arc<Tokens>,
    provider: &'static Provider,
    origin: String,
}

async fn pass(
    State(gate): State<Gate>,
    method: Method,
    uri: Uri,
    mut headers: HeaderMap,
    body: String,
) -> Response {
    let (name, scheme) = gate.provider.key_header;
    let sent = |name: &str| headers.get(name).map(|value| value.to_str().unwrap().to_owned());
    let token = sent(name).unwrap_or_default();
    if token != format!("{scheme}{}", gate.tokens.valid()) {
        return (StatusCode::UNAUTHORIZED, format!("expired: {token}")).into_response();
    }
    if sent("x-project").as_deref() != Some(PLANTED) {
        return (StatusCode::BAD_REQUEST, "no project").into_response();
    }
    headers.insert(name, format!("{scheme}{KEY}").parse().unwrap());
    let request = http_client().request(method, format!("{}{uri}", gate.origin));
    let answer = request.headers(headers).body(body).send().await.unwrap();
    let kind = [("content-type", answer.headers()["content-type"].clone())];
    (answer.status(), kind, answer.text().await.unwrap()).into_response()
}

/// The base URL of a provider behind a gate.
async fn start_gate(provider: &'static Provider, tokens: &Arc<Tokens>, tasks: &mut JoinSet<()>) -> String {
    let stand_in = StandIn::start(provider).await;
    let gate = Gate {
        tokens: Arc::clone(tokens),
        provider,
        origin: stand_in.url.strip_suffix(provider.base).unwrap().to_owned(),
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}{}", listener.local_addr().unwrap(), provider.base);
    let app = Router::new().fallback(pass).with_state(gate);
    tasks.spawn(async move {
        axum::serve(listener, app).await.unwrap();
        drop(stand_in);
    });
    url
}

async fn assert_answers(node: &Node) {
    let turn = node.ask("Good morning.").await;
    assert!(turn.to_string().contains("Noted."), "{turn:#}");
}

#[tokio::test]
async fn an_expired_token_is_renewed_for_each_api() {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("cluster.toml");
    let file = folder.path().join("token");
    let settings = format!(
        "[secrets.login]\ncommand = [\"cat\", {file:?}]\n[secrets.env]\nenvironment = true\npaths = [\"PROJECT\"]\n"
    );
    std::fs::write(&config, settings).unwrap();
    let tokens = Arc::new(Tokens {
        file,
        number: Mutex::default(),
    });
    tokens.rotate();
    let options = NodeOptions::default().arguments(&["--config", config.to_str().unwrap()]);
    let node = options.environment("PROJECT", PLANTED).start().await;

    let mut tasks = JoinSet::new();
    let mut url = String::new();
    for provider in [&ANTHROPIC, &GEMINI, &OPENAI_RESPONSES, &OPENAI] {
        url = start_gate(provider, &tokens, &mut tasks).await;
        let api = provider.api.unwrap_or("chat_completions");
        // Without a model's name, the first request is the one for the list of models.
        tokens.rotate();
        let mut connect = vec!["llm", "connect", &url, "--api", api];
        connect.extend([
            "--key-secret",
            "login:token",
            "--header",
            "X-Project: ${secret:env:PROJECT}",
        ]);
        node.cli(&connect).await.ok();
        tokens.rotate();
        assert_answers(&node).await;
    }

    // The web UI sends neither the reference nor the headers.
    let edited = json!({ "url": url, "model": OPENAI.model, "api_key": "", "context_override": 50_000 });
    node.api.put(MODEL, &edited).await.ok();
    tokens.rotate();
    assert_answers(&node).await;
    let exported = node.cli(&["export"]).await.ok();
    assert!(
        exported.contains("login:token") && exported.contains("${secret:env:PROJECT}"),
        "{exported}"
    );

    let elsewhere = format!("{url}/other");
    for (wanted, reason) in [
        (
            json!({ "url": elsewhere, "model": OPENAI.model }),
            "for its former URL",
        ),
        (
            json!({ "url": url, "headers": { "X-Project": PLANTED } }),
            "must refer to a secret",
        ),
        (
            json!({ "url": url, "api_key_secret": "env:HOME" }),
            "does not allow the path",
        ),
    ] {
        let refused = node.api.put(MODEL, &wanted).await.json().to_string();
        assert!(
            refused.contains(reason) && !refused.contains(PLANTED),
            "{refused}"
        );
    }

    // The command first prints the expired token again, and then fails.
    tokens.expire();
    let refused = node.ask("Good morning.").await;
    std::fs::remove_file(&tokens.file).unwrap();
    let status = node.api.get(MODEL).await.ok();
    let problem = status["problem"].as_str().unwrap_or_default();
    assert!(problem.contains("the command `cat` failed"), "{status:#}");
    for shown in [refused.to_string(), status.to_string(), exported, node.log()] {
        assert!(!shown.contains(PLANTED), "{shown}");
    }
}
