//! Calls: directly, through plain proxies and through a node, in turn. The node checks a key, a rule and a limit, and records each call.
//!
//! The baseline is the cheaper proxy of the same run; both keep their connections to the server. A proxy needs less processor time in
//! front of a faster server, so the ratio rises with the server's speed. Added latency is a route's percentile minus that of direct calls.
//!
//! To compare two builds, run the benchmark of a `dist` build with `--program FILE`. In other builds the callers and servers are not
//! optimised, which makes the ratios too low.

use std::{path::Path, time::Duration};

use reqwest::Method;
use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;

use super::{GatewayArgs, access::add_rule_and_limit, call_statistics::CallStatistics};
use crate::{
    BenchError, Progress, failed,
    fixture::{HttpFixture, Transport, fixture_arguments, fixture_command},
    load::{self, LoadResult, MeasuredProcesses},
    node::{BenchNode, NodeSetup},
    program,
    proxy::{Proxy, ProxyKind},
    report::{Limit, Section, Table},
    target::{HttpTarget, StdioTarget, Target},
};

/// Calls before a measurement.
const WARM_UP: Duration = Duration::from_millis(200);
const SMALL_BYTES: usize = 100;
/// Sizes of larger results, measured with one number of callers only.
const LARGE_BYTES: [usize; 2] = [10_000, 1_000_000];
const CALLERS_OF_LARGE: usize = 16;

/// The case with limits: many callers, small results, a server over HTTP.
const CALLERS_WITH_LIMITS: usize = 32;
/// CPU time of a call in a node and rate of calls, relative to the cheaper proxy that keeps its connections.
const CPU_BY_PROXY_MAX: f64 = 2.0;
const RATE_OF_PROXY_MIN_PERCENT: f64 = 60.0;
/// A proxy in front of the fast server handles several calls each time it wakes, which makes it cheaper.
const CPU_BY_PROXY_FAST_MAX: f64 = 4.0;

/// What is between client and server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Gateway {
    #[serde(rename = "nothing")]
    None,
    /// nginx with a connection to the server for each call, the default of `proxy_pass`.
    Nginx,
    /// nginx with reused connections to the server.
    #[serde(rename = "nginx_kept")]
    NginxKeepAlive,
    Haproxy,
    Troupe,
}

impl Gateway {
    fn as_str(self) -> &'static str {
        match self {
            Self::None => "nothing",
            Self::Nginx => "nginx",
            Self::NginxKeepAlive => "nginx, kept",
            Self::Haproxy => "haproxy, kept",
            Self::Troupe => "troupe",
        }
    }
}

/// One route in one case.
#[derive(Debug, Serialize)]
pub struct CallRow {
    #[serde(rename = "wire")]
    transport: Transport,
    era: Era,
    callers: usize,
    result_bytes: usize,
    #[serde(rename = "through")]
    gateway: Gateway,
    #[serde(rename = "figures")]
    statistics: CallStatistics,
    /// Latency of this route minus that of direct calls.
    added_p50_us: i64,
    added_p99_us: i64,
}

#[derive(Debug, Serialize)]
pub struct CallReport {
    /// Whether nginx is installed.
    has_nginx: bool,
    has_haproxy: bool,
    rows: Vec<CallRow>,
}

/// A way from the client to the server.
struct Route {
    gateway: Gateway,
    target: Target,
    processes: MeasuredProcesses,
}

/// A server, the routes to it, and the processes that the routes need.
struct MeasuredServer {
    routes: Vec<Route>,
    proxies: Vec<Proxy>,
    _fixture: Option<HttpFixture>,
}

pub async fn measure(
    args: &GatewayArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<CallReport, BenchError> {
    let mut setup = NodeSetup::new(folder, "calls")?;
    if let Some(path) = &args.program {
        // The node has another working directory.
        setup.command.program = path.canonicalize().map_err(failed("--program"))?;
    }
    let node = BenchNode::start(setup).await?;
    let measured = with_node(args, folder, &node, progress).await;
    node.stop().await;
    measured
}

async fn with_node(
    args: &GatewayArgs,
    folder: &Path,
    node: &BenchNode,
    progress: Progress<'_>,
) -> Result<CallReport, BenchError> {
    let mut report = CallReport {
        has_nginx: true,
        has_haproxy: true,
        rows: Vec::new(),
    };
    for (transport, era) in [
        (Transport::Http, Era::Modern),
        (Transport::Http, Era::Legacy),
        (Transport::Stdio, Era::Modern),
        (Transport::Stdio, Era::Legacy),
        (Transport::Fast, Era::Modern),
        (Transport::Fast, Era::Legacy),
    ] {
        let name = format!("{}-{era}", transport.as_str());
        if !name.contains(&args.cases) {
            continue;
        }
        progress(&format!("calls: {name}"));
        let server = start_server(&name, transport, era, folder, node).await?;
        let has = |gateway| {
            transport == Transport::Stdio || server.routes.iter().any(|route| route.gateway == gateway)
        };
        report.has_nginx &= has(Gateway::Nginx);
        report.has_haproxy &= has(Gateway::Haproxy);
        let rows = measure_server(args, transport, era, &server.routes).await;
        for proxy in server.proxies {
            proxy.stop().await;
        }
        report.rows.extend(rows?);
    }
    Ok(report)
}

async fn start_server(
    name: &str,
    transport: Transport,
    era: Era,
    folder: &Path,
    node: &BenchNode,
) -> Result<MeasuredServer, BenchError> {
    let mut routes = Vec::new();
    let mut proxies = Vec::new();
    let mut http_fixture = None;
    match transport {
        Transport::Http | Transport::Fast => {
            let fixture = HttpFixture::spawn(&mut fixture_command(transport, era)?).await?;
            node.register(&json!({ "name": name, "url": fixture.url }))
                .await?;
            let direct = Target::http(HttpTarget::new(&fixture.url, None, era)?);
            routes.push(Route::new(Gateway::None, direct, Vec::new()).await?);
            for (gateway, kind) in [
                (Gateway::Nginx, ProxyKind::Nginx),
                (Gateway::NginxKeepAlive, ProxyKind::NginxKeepAlive),
                (Gateway::Haproxy, ProxyKind::Haproxy),
            ] {
                if let Some(proxy) = Proxy::start(folder, &fixture.url, kind).await? {
                    let target = Target::http(HttpTarget::new(&proxy.url, None, era)?);
                    routes.push(Route::new(gateway, target, proxy.pids.clone()).await?);
                    proxies.push(proxy);
                }
            }
            http_fixture = Some(fixture);
        }
        Transport::Stdio => {
            let args = fixture_arguments(transport, era);
            node.register(&json!({ "name": name, "command": program()?, "args": args }))
                .await?;
            let direct = Target::stdio(StdioTarget::start(era)?);
            routes.push(Route::new(Gateway::None, direct, Vec::new()).await?);
        }
    }
    add_rule_and_limit(node, name).await?;
    let key = node
        .send(
            Method::POST,
            "/api/v1/keys",
            Some(&json!({ "name": name, "role": "user" })),
        )
        .await?;
    let url = format!("{}/mcp/servers/{name}", node.url);
    let proxied = Target::http(HttpTarget::new(&url, key["key"].as_str(), era)?);
    routes.push(Route::new(Gateway::Troupe, proxied, vec![node.pid]).await?);
    Ok(MeasuredServer {
        routes,
        proxies,
        _fixture: http_fixture,
    })
}

impl Route {
    async fn new(gateway: Gateway, target: Target, gateway_pids: Vec<u32>) -> Result<Self, BenchError> {
        let processes = MeasuredProcesses {
            client: std::process::id(),
            gateway: gateway_pids,
            server: target.caller().await?.pid_of_server().await?,
        };
        Ok(Self {
            gateway,
            target,
            processes,
        })
    }
}

async fn measure_server(
    args: &GatewayArgs,
    transport: Transport,
    era: Era,
    routes: &[Route],
) -> Result<Vec<CallRow>, BenchError> {
    let small = args.callers.iter().map(|&callers| (callers, SMALL_BYTES));
    let large = LARGE_BYTES.map(|bytes| (CALLERS_OF_LARGE, bytes));
    let large = large
        .into_iter()
        .filter(|(callers, _)| args.callers.contains(callers));
    let mut rows = Vec::new();
    for (callers, result_bytes) in small.chain(large) {
        let turn = Duration::from_secs_f64(args.seconds / f64::from(args.turns));
        let mut results = vec![LoadResult::default(); routes.len()];
        for route in routes {
            route.target.set_result_bytes(result_bytes);
            load::run(&route.target, callers, WARM_UP, &route.processes).await?;
        }
        for _ in 0..args.turns {
            for (route, result) in routes.iter().zip(&mut results) {
                result.add(load::run(&route.target, callers, turn, &route.processes).await?);
            }
        }
        let figures: Vec<CallStatistics> = results.iter_mut().map(CallStatistics::of).collect();
        let direct = &figures[0];
        rows.extend(routes.iter().zip(&figures).map(|(route, statistics)| CallRow {
            transport,
            era,
            callers,
            result_bytes,
            gateway: route.gateway,
            statistics: statistics.clone(),
            added_p50_us: statistics.latency_p50_us as i64 - direct.latency_p50_us as i64,
            added_p99_us: statistics.latency_p99_us as i64 - direct.latency_p99_us as i64,
        }));
    }
    Ok(rows)
}

impl CallReport {
    /// CPU time and rate, relative to the cheaper proxy.
    pub fn limits(&self) -> Vec<Limit> {
        let mut limits = Vec::new();
        for (transport, era, server) in [
            (Transport::Http, Era::Modern, "JSON"),
            (Transport::Http, Era::Legacy, "event streams"),
            (Transport::Fast, Era::Modern, "fast server"),
            (Transport::Fast, Era::Legacy, "fast server with sessions"),
        ] {
            limits.extend(self.limits_of(transport, era, server));
        }
        limits
    }

    fn limits_of(&self, transport: Transport, era: Era, server: &str) -> Vec<Limit> {
        let statistics = |gateway: Gateway| {
            let matches = |row: &&CallRow| {
                (row.transport, row.era, row.gateway) == (transport, era, gateway)
                    && (row.callers, row.result_bytes) == (CALLERS_WITH_LIMITS, SMALL_BYTES)
            };
            self.rows.iter().find(matches).map(|row| &row.statistics)
        };
        let Some(troupe) = statistics(Gateway::Troupe) else {
            return Vec::new();
        };
        let case = format!(
            "relative to the cheaper proxy ({server}, {SMALL_BYTES} B, {CALLERS_WITH_LIMITS} callers)"
        );
        let proxies = [Gateway::NginxKeepAlive, Gateway::Haproxy]
            .into_iter()
            .filter_map(statistics);
        let cheaper = proxies.min_by(|one, other| one.cpu_gateway_us.total_cmp(&other.cpu_gateway_us));
        let (cpu_us, per_s) = cheaper.map_or((f64::NAN, f64::NAN), |proxy| {
            (proxy.cpu_gateway_us, proxy.calls_per_s)
        });
        let quantity = format!("CPU time of a call in the node, {case}");
        let ratio = troupe.cpu_gateway_us / cpu_us;
        if transport == Transport::Fast {
            return vec![Limit::at_most(quantity, ratio, CPU_BY_PROXY_FAST_MAX, "x")];
        }
        vec![
            Limit::at_most(quantity, ratio, CPU_BY_PROXY_MAX, "x"),
            Limit::at_least(
                format!("rate of calls through the node, {case}"),
                troupe.calls_per_s * 100.0 / per_s,
                RATE_OF_PROXY_MIN_PERCENT,
                "%",
            ),
        ]
    }

    /// The report for people.
    pub fn text(&self) -> Vec<Section> {
        let headings = vec![
            "server",
            "era",
            "callers",
            "bytes",
            "through",
            "calls/s",
            "p50 µs",
            "p99 µs",
            "p99.9 µs",
            "+p50 µs",
            "+p99 µs",
            "client µs",
            "between µs",
            "server µs",
        ];
        let row = |row: &CallRow| {
            let statistics = &row.statistics;
            // The direct route comes first and names the case.
            let once = |text: String| {
                if row.gateway == Gateway::None {
                    text
                } else {
                    String::new()
                }
            };
            vec![
                once(row.transport.as_str().to_owned()),
                once(row.era.to_string()),
                once(row.callers.to_string()),
                once(row.result_bytes.to_string()),
                row.gateway.as_str().to_owned(),
                format!("{:.0}", statistics.calls_per_s),
                statistics.latency_p50_us.to_string(),
                statistics.latency_p99_us.to_string(),
                statistics.latency_p999_us.to_string(),
                row.added_p50_us.to_string(),
                row.added_p99_us.to_string(),
                format!("{:.1}", statistics.cpu_client_us),
                format!("{:.1}", statistics.cpu_gateway_us),
                format!("{:.1}", statistics.cpu_server_us),
            ]
        };
        let rows = self.rows.iter().map(row).collect();
        let mut text = vec![
            "calls; + is latency added to a direct call; the last three columns are CPU time per call\n"
                .into(),
            Table { headings, rows }.into(),
        ];
        for (is_found, name) in [(self.has_nginx, "nginx"), (self.has_haproxy, "haproxy")] {
            if !is_found {
                text.push(
                    format!("{name} was not found and not measured; to install it, run tests/setup {name}\n")
                        .into(),
                );
            }
        }
        text
    }
}
