//! Any Chromium, through its DevTools: the accessibility tree of the page that was used last, with the positions of its
//! elements, and a picture.
//!
//! The connection is opened for the first look and closed after a minute without one. After a failure, the next attempt waits
//! for a pause that doubles up to two seconds; looks during the pause fail at once.
//!
//! # Layout
//! - [`connection`]: commands, answers, events; [`frames`]: the newest picture of each page
//! - [`page`]: what the tools say, read. Pure
//! - here: what is asked of them

pub mod connection;
pub mod frames;
pub mod page;

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, try_join_all};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::Instant;
use troupe_runtime::clock;
use url::{Host, Url};

use super::observation::{Observation, Picture};
use super::source::{CaptureRequest, CaptureResult, CaptureSource, SourceError};
use connection::CdpConnection;
use page::{AccessibilityTree, PageLayout, SecretNodes};

/// The name of this source.
pub const NAME: &str = "cdp";
/// Elements that are redacted per selector; a page with more is not shown at all.
const REDACTED_MAX: usize = 500;
/// Timeout for a page's first picture; then a screenshot is requested.
const FIRST_FRAME_TIMEOUT: Duration = Duration::from_millis(150);
const FRAME_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Longest wait for a page that is being loaded.
const LOAD_TIMEOUT: Duration = Duration::from_secs(2);
/// A busy browser takes seconds to respond. The rest of a look's ten seconds is for the next source.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(2);
/// Characters of a refusal that are repeated to people.
const REFUSAL_CHARS_MAX: usize = 200;
/// Largest picture that is asked for, in pixels.
const FRAME_WIDTH_MAX: u32 = 1_600;
const FRAME_HEIGHT_MAX: u32 = 1_600;

/// Who may look through the browser.
pub type Viewers = Arc<dyn Fn(&CaptureRequest) -> bool + Send + Sync>;

pub struct CdpSource {
    address: Url,
    /// CSS selectors of secret elements.
    redacted: Vec<String>,
    viewers: Viewers,
    client: reqwest::Client,
    state: Mutex<CdpState>,
}

struct CdpState {
    browser: Option<Arc<Browser>>,
    pause: Duration,
    /// When the next attempt may start, and why the last one failed.
    failed: Option<(Instant, SourceError)>,
}

struct Browser {
    connection: CdpConnection,
    /// The page that was looked at last.
    page: Mutex<Option<AttachedPage>>,
}

#[derive(Clone)]
struct AttachedPage {
    target: String,
    session: Arc<str>,
    gives_frames: bool,
}

/// The page that was used last.
struct ActivePage {
    target: String,
    url: String,
}

impl CdpSource {
    /// The browser whose DevTools are at this address, as `http://127.0.0.1:9222`.
    pub fn new(address: Url, redacted: Vec<String>, viewers: Viewers, client: reqwest::Client) -> Self {
        Self {
            address,
            redacted,
            viewers,
            client,
            state: Mutex::new(CdpState {
                browser: None,
                pause: PAUSE_MIN,
                failed: None,
            }),
        }
    }

    async fn browser(&self) -> Result<Arc<Browser>, SourceError> {
        let mut state = self.state.lock().await;
        if let Some(browser) = state
            .browser
            .as_ref()
            .filter(|browser| !browser.connection.is_closed())
        {
            return Ok(Arc::clone(browser));
        }
        if let Some((until, error)) = &state.failed
            && *until > Instant::now()
        {
            return Err(error.clone());
        }
        state.browser = None;
        let connected = tokio::time::timeout(CONNECT_TIMEOUT, self.connect()).await;
        match connected.unwrap_or_else(|_| Err(self.unreachable("no response"))) {
            Ok(browser) => {
                let browser = Arc::new(browser);
                state.pause = PAUSE_MIN;
                state.failed = None;
                state.browser = Some(Arc::clone(&browser));
                Ok(browser)
            }
            Err(error) => {
                state.failed = Some((Instant::now() + state.pause, error.clone()));
                state.pause = (2 * state.pause).min(PAUSE_MAX);
                Err(error)
            }
        }
    }

    async fn connect(&self) -> Result<Browser, SourceError> {
        let version = self.get("json/version").await?;
        let offered = version["webSocketDebuggerUrl"]
            .as_str()
            .and_then(|url| Url::parse(url).ok());
        let offered = offered
            .ok_or_else(|| SourceError::InvalidResponse("webSocketDebuggerUrl is missing".to_owned()))?;
        // The path comes from the browser; host and port come from the setting.
        let address = self.by_number().await?;
        let host = address.host_str().unwrap_or("127.0.0.1");
        let port = address.port_or_known_default().unwrap_or(9222);
        let connection = CdpConnection::open(&format!("ws://{host}:{port}{}", offered.path())).await?;
        Ok(Browser {
            connection,
            page: Mutex::new(None),
        })
    }

    async fn get(&self, path: &str) -> Result<Value, SourceError> {
        let url = self
            .by_number()
            .await?
            .join(path)
            .map_err(|error| self.unreachable(&error.to_string()))?;
        let answer = self.client.get(url).send().await;
        let answer = answer.map_err(|error| self.unreachable(&describe(&error)))?;
        let status = answer.status();
        if !status.is_success() {
            let said = answer.text().await.unwrap_or_default();
            let said: String = said.trim().chars().take(REFUSAL_CHARS_MAX).collect();
            let text = if said.is_empty() {
                format!("the browser at {} returned HTTP {status}", self.address)
            } else {
                format!("the browser at {} returned HTTP {status}: {said}", self.address)
            };
            return Err(SourceError::Unreachable(text));
        }
        answer
            .json()
            .await
            .map_err(|error| SourceError::InvalidResponse(describe(&error)))
    }

    /// The address with the host's IP address: DevTools refuses all names but localhost.
    async fn by_number(&self) -> Result<Url, SourceError> {
        let mut address = self.address.clone();
        let name = match address.host() {
            Some(Host::Domain(name)) if name != "localhost" && address.scheme() == "http" => name.to_owned(),
            _ => return Ok(address),
        };
        let port = address.port_or_known_default().unwrap_or(9222);
        let found = tokio::net::lookup_host((name, port)).await;
        let found = found
            .map_err(|error| self.unreachable(&error.to_string()))?
            .next();
        let found = found.ok_or_else(|| self.unreachable("the host has no IP address"))?;
        // The address has a host, which can be replaced.
        let _ = address.set_ip_host(found.ip());
        Ok(address)
    }

    fn unreachable(&self, reason: &str) -> SourceError {
        SourceError::Unreachable(format!(
            "the browser at {} (glazyr.cdp_url) is unreachable: {reason}",
            self.address
        ))
    }

    /// The page that was used last: the browser lists them in this order.
    async fn front(&self) -> Result<ActivePage, SourceError> {
        let listed = self.get("json/list").await?;
        let mut pages = listed.as_array().into_iter().flatten().filter(|target| {
            let url = target["url"].as_str().unwrap_or_default();
            target["type"] == "page" && !url.starts_with("devtools://")
        });
        let page = pages
            .next()
            .ok_or_else(|| SourceError::Nothing("the browser has no page open".to_owned()))?;
        let text = |name: &str| page[name].as_str().unwrap_or_default().to_owned();
        Ok(ActivePage {
            target: text("id"),
            url: text("url"),
        })
    }

    async fn see(&self, look: &CaptureRequest) -> Result<CaptureResult, SourceError> {
        let browser = self.browser().await?;
        let front = self.front().await?;
        if !look.domains.allow(&front.url) {
            return Err(SourceError::refused(&front.url));
        }
        let wants_frame = look.want.frame || look.want.ocr;
        let attached = browser.attach(&front.target, wants_frame).await?;
        let looking = async {
            browser.wait_until_loaded(&attached).await?;
            let captured_at = clock::precise(); // nothing that is read from here on is older
            let seen = browser.see(&attached, &self.redacted, look).await?;
            Ok((seen, captured_at))
        };
        let looked: Result<_, SourceError> = looking.await;
        if looked.is_err() {
            *browser.page.lock().await = None; // the page may be closed: find it again
        }
        let (seen, captured_at) = looked?;
        // The page may have navigated meanwhile.
        match seen.url.as_deref() {
            Some(url) if !look.domains.allow(url) => Err(SourceError::refused(url)),
            _ => Ok(CaptureResult::New {
                source: NAME.to_owned(),
                seen: Box::new(seen),
                captured_at: captured_at.into(),
            }),
        }
    }
}

impl CaptureSource for CdpSource {
    fn name(&self) -> &str {
        NAME
    }

    fn serves(&self, look: &CaptureRequest) -> bool {
        (self.viewers)(look)
    }

    fn look<'a>(&'a self, look: &'a CaptureRequest) -> BoxFuture<'a, Result<CaptureResult, SourceError>> {
        Box::pin(self.see(look))
    }
}

impl Browser {
    /// The session of a page. The session of the previous page is closed.
    async fn attach(&self, target: &str, wants_frame: bool) -> Result<AttachedPage, SourceError> {
        let mut page = self.page.lock().await;
        let known = page.take().filter(|known| known.target == target);
        let mut attached = match known {
            Some(attached) => attached,
            None => {
                let params = json!({ "targetId": target, "flatten": true });
                let answer = self
                    .connection
                    .command(None, "Target.attachToTarget", params)
                    .await?;
                let session = answer["sessionId"].as_str();
                let session =
                    session.ok_or_else(|| SourceError::InvalidResponse("sessionId is missing".to_owned()))?;
                let session: Arc<str> = session.into();
                for domain in ["Page.enable", "DOM.enable", "Accessibility.enable"] {
                    self.connection.command(Some(&session), domain, json!({})).await?;
                }
                AttachedPage {
                    target: target.to_owned(),
                    session,
                    gives_frames: false,
                }
            }
        };
        if wants_frame && !attached.gives_frames {
            let params = json!({ "format": "jpeg", "quality": 70, "maxWidth": FRAME_WIDTH_MAX, "maxHeight": FRAME_HEIGHT_MAX });
            self.connection
                .command(Some(&attached.session), "Page.startScreencast", params)
                .await?;
            attached.gives_frames = true;
        }
        *page = Some(attached.clone());
        Ok(attached)
    }

    async fn see(
        &self,
        page: &AttachedPage,
        redacted: &[String],
        look: &CaptureRequest,
    ) -> Result<Observation, SourceError> {
        let ask = |method, params| self.connection.command(Some(&page.session), method, params);
        // Secret elements are read first, so that content that appears meanwhile is not mistaken for earlier content.
        let hidden = self.hidden(page, redacted).await?;
        let (tree, snapshot, metrics) = futures::try_join!(
            ask("Accessibility.getFullAXTree", json!({})),
            ask("DOMSnapshot.captureSnapshot", json!({ "computedStyles": [] })),
            ask("Page.getLayoutMetrics", json!({})),
        )?;
        let layout = PageLayout::read(&snapshot, &metrics);
        let layout = layout
            .ok_or_else(|| SourceError::InvalidResponse("the layout of the page is missing".to_owned()))?;
        let secrets = SecretNodes {
            entered: layout.secret_fields.clone(),
            ..hidden
        };
        let read = AccessibilityTree::read(&tree, &secrets);
        let read = read.ok_or_else(|| {
            SourceError::InvalidResponse("the accessibility tree of the page is missing".to_owned())
        })?;
        let mut seen = read.observed(&layout, &secrets);
        // A picture would show the redacted text.
        if (look.want.frame || look.want.ocr) && secrets.hidden.is_empty() {
            seen.picture = Some(self.picture(page, look.max_age).await?);
        }
        Ok(seen)
    }

    /// Waits until the page is loaded, because a loading page looks empty. After the timeout, the page is read as it is.
    async fn wait_until_loaded(&self, page: &AttachedPage) -> Result<(), SourceError> {
        let question = json!({
            "expression": "document.readyState === 'complete' && location.href !== 'about:blank'",
            "returnByValue": true,
        });
        let until = Instant::now() + LOAD_TIMEOUT;
        loop {
            let answer = self
                .connection
                .command(Some(&page.session), "Runtime.evaluate", question.clone())
                .await?;
            if answer["result"]["value"] == json!(true) || Instant::now() >= until {
                return Ok(());
            }
            tokio::time::sleep(FRAME_POLL_INTERVAL).await;
        }
    }

    /// The elements of the page that the operator declared secret.
    async fn hidden(&self, page: &AttachedPage, redacted: &[String]) -> Result<SecretNodes, SourceError> {
        let mut secrets = SecretNodes::default();
        if redacted.is_empty() {
            return Ok(secrets);
        }
        let ask = |method, params| self.connection.command(Some(&page.session), method, params);
        let document = ask("DOM.getDocument", json!({ "depth": 0 })).await?;
        let root = &document["root"]["nodeId"];
        for selector in redacted {
            let found = ask(
                "DOM.querySelectorAll",
                json!({ "nodeId": root, "selector": selector }),
            )
            .await?;
            let found = found["nodeIds"].as_array().cloned().unwrap_or_default();
            if found.len() > REDACTED_MAX {
                let reason = format!(
                    "more than {REDACTED_MAX} elements of the page match the selector `{selector}` in \
                     glazyr.redacted. Administrators can change the selector in cluster.toml"
                );
                return Err(SourceError::Nothing(reason));
            }
            let described = found.into_iter().map(|node| {
                ask(
                    "DOM.describeNode",
                    json!({ "nodeId": node, "depth": -1, "pierce": true }),
                )
            });
            for element in try_join_all(described).await? {
                secrets.hide(&element["node"]);
            }
        }
        Ok(secrets)
    }

    /// The newest picture that the page has sent or, if that is too old, a new screenshot.
    async fn picture(&self, page: &AttachedPage, age_max: Duration) -> Result<Picture, SourceError> {
        let frames = &self.connection.frames;
        let until = Instant::now() + FIRST_FRAME_TIMEOUT;
        while !frames.has(&page.session) && Instant::now() < until {
            tokio::time::sleep(FRAME_POLL_INTERVAL).await;
        }
        if let Some(picture) = frames.newest(&page.session, age_max) {
            return Ok(picture);
        }
        let params = json!({ "format": "jpeg", "quality": 70 });
        let shot = self
            .connection
            .command(Some(&page.session), "Page.captureScreenshot", params)
            .await?;
        frames.put(&page.session, shot);
        let picture = frames.newest(&page.session, Duration::MAX);
        picture.ok_or_else(|| SourceError::InvalidResponse("the image is missing".to_owned()))
    }
}

fn describe(error: &reqwest::Error) -> String {
    let mut error: &dyn std::error::Error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
