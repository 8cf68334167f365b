//! Troupe behind a real nginx, with a host name or a path of its own.

use std::time::Duration;

use reqwest::{Method, Url, header};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt;
use troupe_tests::{
    Answer, Api, Events, Nginx, Node, NodeOptions, ProxyKind, eventually,
    mcp::{self, Era},
};

/// What nginx refuses by default: more than 1 MB.
const LARGE_BYTES: usize = 8 * 1024 * 1024;
/// The first frame of the live WebSocket: a ping without content.
const PING_FRAME: [u8; 2] = [0x89, 0];

/// A node and the nginx in front of it.
struct Proxied {
    node: Node,
    _nginx: Nginx,
    /// The API at the public address, with the administrator's key.
    api: Api,
}

impl Proxied {
    async fn start(kind: ProxyKind) -> Option<Self> {
        Self::start_without(&[], kind).await
    }

    async fn start_without(directives: &[&str], kind: ProxyKind) -> Option<Self> {
        let port = Nginx::free_port();
        let public_url = kind.public_url(port);
        let node = NodeOptions::default()
            .environment("TROUPE_EDGE_PUBLIC_URL", &format!("{public_url}/"))
            // Never asked for its keys, because no token is checked here.
            .environment("TROUPE_OAUTH_ISSUER", &format!("http://127.0.0.1:{port}"))
            .start()
            .await;
        let nginx = Nginx::start_without(directives, kind, port, node.listen).await?;
        Some(Self {
            api: Api::new(public_url, Some(node.key.clone())),
            node,
            _nginx: nginx,
        })
    }

    fn page(&self) -> Url {
        format!("{}/", self.api.base).parse().unwrap()
    }
}

/// Addresses of files in a page.
fn files_of(page: &str) -> Vec<&str> {
    let values = ["src=\"", "href=\""]
        .into_iter()
        .flat_map(|name| page.split(name).skip(1));
    values.filter_map(|rest| rest.split('"').next()).collect()
}

#[tokio::test]
async fn a_login_link_opens_the_ui() {
    for kind in ProxyKind::ALL {
        let Some(proxied) = Proxied::start(kind).await else {
            return;
        };
        let api = proxied.api.with_key(None);
        let page_url = proxied.page();
        let link = format!("{page_url}#/login?code=");
        let printed = async || Some(proxied.node.log()).filter(|log| log.contains("\ndata in "));
        let log = eventually("the greeting of the node", Duration::from_secs(60), printed).await;
        assert!(
            log.contains(&format!(" is up at {}\n", api.base)),
            "{kind:?}: {log}"
        );

        let made = proxied.node.cli(&["key", "login-link", "--json"]).await.json();
        let code = made["url"].as_str().and_then(|url| url.strip_prefix(&link));
        let code = code.unwrap_or_else(|| panic!("{kind:?}: {made}"));

        let page = api.get("/").await;
        let files = files_of(&page.text);
        assert!(files.len() > 3, "{kind:?}: {page:?}");
        for file in files {
            let url = page_url.join(file).unwrap();
            let path = url.as_str().strip_prefix(&api.base);
            let path = path.unwrap_or_else(|| panic!("{kind:?}: {url} is outside of {page_url}"));
            assert_eq!(api.get(path).await.status, 200, "{kind:?}: {url}");
        }

        let origin = page_url.origin().ascii_serialization();
        let login = api
            .request(Method::POST, "/api/v1/login")
            .header(header::ORIGIN, &origin)
            .json(&json!({ "code": code }));
        let login = Answer::of(login).await;
        let cookie = login.headers["set-cookie"].to_str().unwrap().to_owned();
        assert!(
            cookie.contains(&format!("; Path={};", page_url.path())),
            "{kind:?}: {cookie}"
        );
        assert_eq!(login.ok()["public_url"], api.base, "{kind:?}");

        let live = api
            .request(Method::GET, "/api/v1/live")
            .header(header::COOKIE, cookie.split(';').next().unwrap())
            .header(header::ORIGIN, &origin)
            .header(header::CONNECTION, "upgrade")
            .header(header::UPGRADE, "websocket")
            .header(header::SEC_WEBSOCKET_VERSION, "13")
            .header(header::SEC_WEBSOCKET_KEY, "dGhlIHNhbXBsZSBub25jZQ==");
        let live = live.send().await.unwrap();
        assert_eq!(live.status(), 101, "{kind:?}: {live:?}");
        let mut frame = [0; PING_FRAME.len()];
        live.upgrade()
            .await
            .unwrap()
            .read_exact(&mut frame)
            .await
            .unwrap();
        assert_eq!(frame, PING_FRAME, "{kind:?}");
    }
}

#[tokio::test]
async fn mcp_clients_connect_over_both_transports() {
    for kind in ProxyKind::ALL {
        let Some(proxied) = Proxied::start(kind).await else {
            return;
        };
        let api = &proxied.api;
        for era in Era::BOTH {
            for path in ["/mcp", "/mcp/"] {
                let url = format!("{}{path}", api.base);
                let client = mcp::connect(&url, Some(&proxied.node.key), era).await;
                assert!(!mcp::tool_names(&client).await.is_empty(), "{kind:?}");
            }
        }

        let stream = api
            .request(Method::GET, "/mcp/sse")
            .header("accept", "text/event-stream");
        let mut events = Events::proxied(stream.send().await.unwrap());
        let endpoint = events.next_text().await.unwrap();
        // As clients do that know only the host of the server.
        let endpoint = proxied.page().join(&endpoint).unwrap();
        let path = endpoint.as_str().strip_prefix(&api.base);
        let path = path.unwrap_or_else(|| panic!("{kind:?}: {endpoint} is outside of {}", api.base));
        let client = json!({ "name": "old", "version": "1" });
        let params = json!({ "protocolVersion": "2024-11-05", "capabilities": {}, "clientInfo": client });
        let initialize = json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params });
        assert_eq!(api.post(path, &initialize).await.status, 202, "{kind:?}");
        let initialized = events.next().await.unwrap();
        assert!(initialized["result"].is_object(), "{kind:?}: {initialized}");
    }
}

#[tokio::test]
async fn answers_name_the_public_address() {
    for kind in ProxyKind::ALL {
        let Some(proxied) = Proxied::start(kind).await else {
            return;
        };
        let api = &proxied.api;
        // Spaces around JSON mean nothing.
        let new = json!({ "name": "quiet", "command": "sleep", "args": ["60"], "enabled": false });
        let large = format!("{new}{}", " ".repeat(LARGE_BYTES));
        let request = api
            .request(Method::POST, "/api/v1/servers")
            .header(header::CONTENT_TYPE, "application/json");
        let made = Answer::of(request.body(large)).await;
        assert_eq!(made.status, 201, "{kind:?}: {made:?}");
        let location = made.headers["location"].to_str().unwrap();
        let location = proxied.page().join(location).unwrap();
        assert_eq!(location.as_str(), format!("{}/api/v1/servers/quiet", api.base));

        let described = api.get("/api/openapi.json").await.ok();
        assert_eq!(described["servers"][0]["url"], api.base, "{kind:?}");

        let refused = api.with_key(None).post("/mcp", &Value::Null).await;
        let challenge = refused.headers["www-authenticate"].to_str().unwrap().to_owned();
        let metadata = format!("{}/.well-known/oauth-protected-resource/mcp", api.base);
        assert!(challenge.contains(&metadata), "{kind:?}: {challenge}");
        let metadata = api.get("/.well-known/oauth-protected-resource/mcp").await.ok();
        assert_eq!(metadata["resource"], format!("{}/mcp", api.base));

        let deep = api.get("/registry/servers/quiet").await;
        assert!(deep.text.contains("<title>Troupe</title>"), "{kind:?}: {deep:?}");
        if kind != ProxyKind::Host {
            let without_slash = Answer::of(api.request(Method::GET, "")).await;
            assert!(without_slash.text.contains("<title>Troupe</title>"), "{kind:?}");
        }
    }
}

#[tokio::test]
#[ignore = "takes more than a minute"]
async fn quiet_streams_outlive_the_default_timeout_of_nginx() {
    const QUIET: Duration = Duration::from_secs(65);
    let Some(proxied) = Proxied::start_without(&["proxy_read_timeout"], ProxyKind::Host).await else {
        return;
    };
    let api = &proxied.api;
    let stream = api
        .request(Method::GET, "/mcp/sse")
        .header("accept", "text/event-stream")
        .timeout(2 * QUIET);
    let mut events = Events::proxied(stream.send().await.unwrap());
    let endpoint = events.next_text().await.unwrap();
    let client = json!({ "name": "old", "version": "1" });
    let params = json!({ "protocolVersion": "2024-11-05", "capabilities": {}, "clientInfo": client });
    let initialize = json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params });
    api.post(&endpoint, &initialize).await;
    events.next().await.unwrap();
    tokio::time::sleep(QUIET).await;
    let new = json!({ "name": "quiet", "command": "sleep", "args": ["600"] });
    api.post("/api/v1/servers", &new).await.ok();
    events.expect("notifications/tools/list_changed").await;
}
