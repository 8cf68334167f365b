//! Sign-in and access tokens with the settings of docs/sign-in.md, at stand-ins for the providers: servers on this machine that answer
//! as each provider's documentation says. Sign-in at a real authorization server is in tests/browser/account.test.js.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::request::Parts;
use http::{StatusCode, header};
use secrecy::ExposeSecret;
use sha2::{Digest, Sha256};
use troupe_protocol::access::Principal;
use troupe_runtime::clock;
use url::form_urlencoded;

use super::*;

mod auth0_stand_in;
mod entra_stand_in;
mod github_stand_in;
mod google_stand_in;
mod keycloak_stand_in;
mod okta_stand_in;
mod standard_stand_in;

const CLIENT: &str = "troupe-client";
const SECRET: &str = "client-secret-value";
const REDIRECT_URI: &str = "https://troupe.example/api/v1/login/account/callback";

type Fields = HashMap<String, String>;

/// What a provider documents of itself.
trait Documented: Send + Sync + 'static {
    /// The path of its issuer; a slash at the end counts.
    fn issuer_path(&self) -> &'static str;

    /// Members of its metadata besides the usual ones.
    fn metadata(&self, _origin: &str) -> Value {
        json!({})
    }

    /// Its error for an authorization request that it does not accept.
    fn refuses(&self, _request: &Fields) -> Option<&'static str> {
        None
    }

    /// Whether clients may send their secret in a header, or only in the form.
    fn takes_basic(&self) -> bool {
        true
    }

    /// The claims of its ID tokens besides those of the protocol, by the scopes of the request; nothing if it has none.
    fn id_token(&self, scopes: &[&str]) -> Option<Value>;

    /// The access token of a sign-in.
    fn access_token(&self, server: &StandIn) -> String;

    /// What its further endpoints answer.
    fn answer(&self, _server: &StandIn, _request: &Asked<'_>) -> Option<(StatusCode, Value)> {
        None
    }
}

/// A request to a stand-in.
struct Asked<'a> {
    path: &'a str,
    query: &'a str,
    fields: Fields,
    /// The credentials of `Authorization`, without their scheme.
    authorization: &'a str,
}

impl Asked<'_> {
    /// Whether Troupe has proved itself as a client in the header.
    fn is_by_client(&self) -> bool {
        self.authorization == STANDARD.encode(format!("{CLIENT}:{SECRET}"))
    }
}

/// A provider's server.
struct StandIn {
    origin: String,
    provider: Box<dyn Documented>,
    signer: Signer,
    /// Authorization requests by their codes.
    codes: Mutex<HashMap<String, Fields>>,
    revoked: Mutex<HashSet<String>>,
    /// Requests to further endpoints.
    questions: AtomicUsize,
}

impl StandIn {
    fn issuer(&self) -> String {
        format!("{}{}", self.origin, self.provider.issuer_path())
    }

    fn sign(&self, claims: Value, issuer: &str) -> String {
        let mut all = json!({ "iss": issuer, "sub": "u1", "exp": clock::now().unix_ms() / 1_000 + 3_600 });
        for (name, value) in claims.as_object().unwrap() {
            all[name] = value.clone();
        }
        self.signer.sign(&all)
    }

    fn is_revoked(&self, token: &str) -> bool {
        self.revoked.lock().contains(token)
    }

    fn revoke(&self, token: &str) {
        self.revoked.lock().insert(token.to_owned());
    }

    /// What a browser comes back with that goes to this address, where a person signs in.
    fn visited(&self, address: &Url) -> ComingBack {
        let request: Fields = address.query_pairs().into_owned().collect();
        assert!(address.as_str().starts_with(&self.origin), "{address}");
        assert_eq!(request["redirect_uri"], REDIRECT_URI);
        let state = request["state"].clone();
        if let Some(error) = self.provider.refuses(&request) {
            return ComingBack {
                state,
                error: Some(error.to_owned()),
                ..ComingBack::default()
            };
        }
        let mut codes = self.codes.lock();
        let code = format!("code{}", codes.len());
        codes.insert(code.clone(), request);
        ComingBack {
            state,
            code,
            ..ComingBack::default()
        }
    }

    fn answer(&self, request: &Asked<'_>) -> (StatusCode, Value) {
        let issuer = self.issuer();
        let metadata_path = format!(
            "{}/.well-known/openid-configuration",
            self.provider.issuer_path().trim_end_matches('/')
        );
        let at = |path: &str| format!("{}{path}", self.origin);
        match request.path {
            path if path == metadata_path => {
                let mut metadata = json!({
                    "issuer": issuer, "jwks_uri": at("/keys"), "authorization_endpoint": at("/authorize"),
                    "token_endpoint": at("/token"), "scopes_supported": ["openid", "email", "profile"],
                    "id_token_signing_alg_values_supported": ["RS256"],
                });
                for (name, value) in self.provider.metadata(&self.origin).as_object().unwrap() {
                    metadata[name] = value.clone();
                }
                (StatusCode::OK, metadata)
            }
            "/keys" => (StatusCode::OK, json!({ "keys": [self.signer.public()] })),
            "/token" => self.exchanged(request),
            _ => {
                self.questions.fetch_add(1, Ordering::Relaxed);
                let answer = self.provider.answer(self, request);
                answer.unwrap_or((StatusCode::NOT_FOUND, json!({ "message": "Not Found" })))
            }
        }
    }

    fn exchanged(&self, request: &Asked<'_>) -> (StatusCode, Value) {
        let fields = &request.fields;
        let field = |name: &str| fields.get(name).map(String::as_str);
        let is_in_form = (field("client_id"), field("client_secret")) == (Some(CLIENT), Some(SECRET));
        if !(is_in_form || self.provider.takes_basic() && request.is_by_client()) {
            return (StatusCode::UNAUTHORIZED, json!({ "error": "invalid_client" }));
        }
        let begun = self.codes.lock().remove(&fields["code"]).unwrap();
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(&fields["code_verifier"]));
        assert_eq!(
            (&fields["redirect_uri"], &challenge),
            (&begun["redirect_uri"], &begun["code_challenge"])
        );
        let scopes: Vec<&str> = begun["scope"].split(' ').collect();
        let mut tokens = json!({ "access_token": self.provider.access_token(self), "token_type": "Bearer" });
        let claims = if scopes.contains(&"openid") {
            self.provider.id_token(&scopes)
        } else {
            None
        };
        if let Some(mut claims) = claims {
            claims["nonce"] = json!(begun["nonce"]);
            if claims.get("aud").is_none() {
                claims["aud"] = json!(CLIENT);
            }
            tokens["id_token"] = json!(self.sign(claims, &self.issuer()));
        }
        (StatusCode::OK, tokens)
    }
}

async fn serve(State(server): State<Arc<StandIn>>, request: Request) -> Response {
    let (parts, body): (Parts, _) = request.into_parts();
    let body = to_bytes(body, 64 * 1024).await.unwrap();
    let json: Option<Fields> = serde_json::from_slice(&body).ok();
    let form = || form_urlencoded::parse(&body).into_owned().collect();
    let authorization = parts.headers.get(header::AUTHORIZATION);
    let authorization = authorization.and_then(|value| value.to_str().ok()?.split_once(' '));
    let asked = Asked {
        path: parts.uri.path(),
        query: parts.uri.query().unwrap_or_default(),
        fields: json.unwrap_or_else(form),
        authorization: authorization.map_or("", |(_, credentials)| credentials),
    };
    let (status, answer) = server.answer(&asked);
    (status, Json(answer)).into_response()
}

/// A stand-in that runs.
struct RunningStandIn {
    server: Arc<StandIn>,
    task: tokio::task::JoinHandle<()>,
}

impl Drop for RunningStandIn {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl std::ops::Deref for RunningStandIn {
    type Target = StandIn;
    fn deref(&self) -> &StandIn {
        &self.server
    }
}

impl RunningStandIn {
    async fn start(provider: impl Documented) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = Arc::new(StandIn {
            origin: format!("http://{}", listener.local_addr().unwrap()),
            provider: Box::new(provider),
            signer: Signer::new("one"),
            codes: Mutex::default(),
            revoked: Mutex::default(),
            questions: AtomicUsize::new(0),
        });
        let router = Router::new().fallback(serve).with_state(Arc::clone(&server));
        let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { server, task }
    }

    /// The defaults of `[oauth]`, with a client ID and a secret.
    fn settings(&self, provider: ProviderKind) -> IssuerSettings {
        IssuerSettings {
            issuer: self.issuer(),
            client: Some(OwnClient {
                id: CLIENT.to_owned(),
                secret: Some(SECRET.into()),
                redirect_uri: REDIRECT_URI.parse().unwrap(),
                scopes: vec![provider.scope_default().to_owned()],
            }),
            provider,
            url: CLUSTER.parse().unwrap(),
            one_resource: false,
            audience: None,
            subject_claim: "sub".to_owned(),
            name_claim: "sub".to_owned(),
            role_claim: "roles".to_owned(),
            group_claim: "groups".to_owned(),
            group_prefix: String::new(),
            rule_claims: Vec::new(),
            users: Vec::new(),
            operators: Vec::new(),
            admins: Vec::new(),
            introspection: Introspection::Off,
            introspection_age: Duration::ZERO,
            mcp_client_ids: Vec::new(),
        }
    }

    /// Who has signed in with a browser.
    async fn signed_in(&self, settings: &IssuerSettings) -> Result<Principal, TokenError> {
        let issuers = known_to(settings.clone()).await;
        let begun = issuers.begin_sign_in(None, false).await?;
        let back = self.visited(&begun.url);
        issuers.complete_sign_in(begun.kept.expose_secret(), back).await
    }

    /// The reason for which browser sign-in fails after this change of valid settings.
    async fn refusal(&self, settings: &IssuerSettings, change: fn(&mut IssuerSettings)) -> String {
        let mut settings = settings.clone();
        change(&mut settings);
        let refused = self
            .signed_in(&settings)
            .await
            .expect_err("wrong settings")
            .to_string();
        assert!(!refused.contains(SECRET), "{refused}");
        refused
    }
}

fn client(settings: &mut IssuerSettings) -> &mut OwnClient {
    settings.client.as_mut().unwrap()
}

fn texts(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

fn groups(principal: &Principal) -> &[String] {
    &principal.account.as_ref().unwrap().groups
}

/// Fails unless the message has all of these.
#[track_caller]
fn assert_names(message: &str, parts: &[&str]) {
    for part in parts {
        assert!(message.contains(part), "no {part:?} in: {message}");
    }
}

#[test]
fn the_address_tells_the_provider() {
    let of = |issuer: &str| ProviderKind::of(&issuer.parse().unwrap());
    let entra = of("https://login.microsoftonline.com/1234/v2.0");
    let issuer_v1 = "https://sts.windows.net/1234/".to_owned();
    assert_eq!(entra, ProviderKind::Entra { issuer_v1 });
    assert!(matches!(
        of("https://accounts.google.com"),
        ProviderKind::Google { .. }
    ));
    let github = |api: &str| ProviderKind::GitHub {
        api: api.parse().unwrap(),
    };
    assert_eq!(
        of("https://github.com/login/oauth"),
        github("https://api.github.com/")
    );
    assert_eq!(
        of("https://acme.ghe.com/login/oauth"),
        github("https://api.acme.ghe.com/")
    );
    let server = ProviderKind::github_server(&"https://git.example.org/login/oauth".parse().unwrap());
    assert_eq!(server, github("https://git.example.org/api/v3/"));
    for standard in [
        "https://acme.okta.com",
        "https://acme.eu.auth0.com/",
        "https://id.example.org/realms/x",
    ] {
        assert_eq!(of(standard), ProviderKind::Standard);
    }
}
