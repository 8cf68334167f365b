//! Links between nodes, compared with simpler protocols. Both ends are in this process; the protocols are measured in turn,
//! several times, so that other load on the machine affects all of them alike.
//!
//! # Layout
//! - here: cases, report and limits
//! - [`node_pair`]: two linked nodes
//! - [`tcp`]: a TCP ping-pong and a minimal multiplexed RPC, without encryption, limits or failure detection
//! - [`ractor_call`]: ractor_cluster's own remote call on plain TCP
//! - [`local_ask`]: a request from actor to actor within a node

mod local_ask;
mod node_pair;
mod ractor_call;
mod tcp;

use std::{future::Future, path::Path, time::Duration};

use bytes::Bytes;
use serde::Serialize;
use tokio::{task::JoinSet, time::Instant};
use troupe_runtime::ActorError;
use troupe_testbed::statistics::{median, percentile};

use self::{
    local_ask::LocalActor,
    node_pair::NodePair,
    ractor_call::RactorNodes,
    tcp::{MinimalRpc, PingPong},
};
use super::ClusterArgs;
use crate::{
    BenchError, Progress, failed,
    report::{Limit, Table},
};

/// Sizes of requests and answers, in bytes.
const SIZES: [usize; 2] = [100, 64 * 1024];
/// Numbers of concurrent requests.
const IN_FLIGHT: [usize; 2] = [1, 256];
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Before the first round of a case.
const WARM_UP: Duration = Duration::from_millis(100);

/// What carries the requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Protocol {
    PingPong,
    MinimalRpc,
    #[serde(rename = "library_call")]
    RactorCall,
    LocalAsk,
    Link,
    /// A link that also carries large requests.
    LinkBehindBulk,
}

impl Protocol {
    fn name(self) -> &'static str {
        match self {
            Self::PingPong => "TCP ping-pong",
            Self::MinimalRpc => "minimal RPC on TCP",
            Self::RactorCall => "ractor_cluster's call",
            Self::LocalAsk => "request within a node",
            Self::Link => "link (TLS)",
            Self::LinkBehindBulk => "link (TLS) behind 32 MiB",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
struct Case {
    #[serde(rename = "way")]
    protocol: Protocol,
    /// Size of the request and of the answer.
    bytes: usize,
    in_flight: usize,
}

/// The measurements of one case.
#[derive(Debug, Clone, Serialize)]
pub struct LinkRow {
    #[serde(flatten)]
    case: Case,
    /// A round of one case is measured at about the same time as that of another.
    #[serde(rename = "turns")]
    rounds: Vec<Round>,
}

#[derive(Debug, Clone, Copy, Serialize)]
struct Round {
    asks_per_s: f64,
    p50_us: f64,
    p99_us: f64,
}

pub async fn measure(
    args: &ClusterArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<Vec<LinkRow>, BenchError> {
    progress("links: requests of 100 B and 64 KiB");
    let time = Duration::from_secs_f64(args.turn_seconds());
    let rows = measure_cases(&folder.join("links"), args.turns, time).await;
    rows.map_err(failed("links"))
}

async fn measure_cases(folder: &Path, rounds: u32, time: Duration) -> Result<Vec<LinkRow>, ActorError> {
    let endpoints = Endpoints::start(folder).await?;
    let row = |case| LinkRow {
        case,
        rounds: Vec::new(),
    };
    let mut rows: Vec<LinkRow> = cases().into_iter().map(row).collect();
    for round in 0..rounds {
        for row in &mut rows {
            if round == 0 {
                endpoints.measure(row.case, WARM_UP).await?;
            }
            row.rounds.push(endpoints.measure(row.case, time).await?.round());
        }
    }
    endpoints.stop().await;
    Ok(rows)
}

fn cases() -> Vec<Case> {
    let case = |protocol, bytes, in_flight| Case {
        protocol,
        bytes,
        in_flight,
    };
    let mut cases = Vec::new();
    for bytes in SIZES {
        cases.push(case(Protocol::PingPong, bytes, 1));
        for in_flight in IN_FLIGHT {
            for protocol in [
                Protocol::LocalAsk,
                Protocol::MinimalRpc,
                Protocol::RactorCall,
                Protocol::Link,
            ] {
                cases.push(case(protocol, bytes, in_flight));
                // Right after the same request on an idle link.
                if (protocol, bytes, in_flight) == (Protocol::Link, SIZES[0], 1) {
                    cases.push(case(Protocol::LinkBehindBulk, bytes, in_flight));
                }
            }
        }
    }
    cases
}

/// Both ends of every protocol.
struct Endpoints {
    pair: NodePair,
    minimal: MinimalRpc,
    ractor: RactorNodes,
    local: LocalActor,
}

impl Endpoints {
    async fn start(folder: &Path) -> Result<Self, ActorError> {
        Ok(Self {
            pair: NodePair::start(folder).await?,
            minimal: MinimalRpc::start().await?,
            ractor: RactorNodes::start().await?,
            local: LocalActor::start().await?,
        })
    }

    async fn measure(&self, case: Case, time: Duration) -> Result<RequestTimes, ActorError> {
        let request = Bytes::from(vec![7; case.bytes]);
        match case.protocol {
            Protocol::PingPong => PingPong::start(case.bytes).await?.measure(time).await,
            Protocol::LocalAsk => load(case.in_flight, time, self.local.asker(request)).await,
            Protocol::MinimalRpc => load(case.in_flight, time, self.minimal.asker(request)).await,
            Protocol::RactorCall => load(case.in_flight, time, self.ractor.asker(request.to_vec())).await,
            Protocol::Link => load(case.in_flight, time, self.pair.asker(request)).await,
            Protocol::LinkBehindBulk => self.pair.ask_behind_bulk(request, time).await,
        }
    }

    async fn stop(self) {
        self.ractor.stop();
        self.local.stop().await;
        self.pair.stop().await;
    }
}

/// The time of each request, and of all together.
struct RequestTimes {
    each: Vec<Duration>,
    elapsed: Duration,
}

impl RequestTimes {
    fn round(mut self) -> Round {
        let mut at_us = |per_mille: usize| {
            let time = percentile(&mut self.each, per_mille);
            time.map_or(f64::NAN, |time| time.as_secs_f64() * 1e6)
        };
        let p50_us = at_us(500);
        let p99_us = at_us(990);
        Round {
            asks_per_s: self.each.len() as f64 / self.elapsed.as_secs_f64(),
            p50_us,
            p99_us,
        }
    }
}

/// Lets so many tasks send requests, each task one after the other.
async fn load<F, A>(in_flight: usize, time: Duration, ask: F) -> Result<RequestTimes, ActorError>
where
    F: Fn() -> A + Clone + Send + 'static,
    A: Future<Output = Result<usize, ActorError>> + Send + 'static,
{
    let started = Instant::now();
    let until = started + time;
    let mut askers = JoinSet::new();
    for _ in 0..in_flight {
        let ask = ask.clone();
        askers.spawn(async move {
            let mut times = Vec::new();
            while Instant::now() < until {
                let asked_at = Instant::now();
                ask().await?;
                times.push(asked_at.elapsed());
            }
            Ok::<_, ActorError>(times)
        });
    }
    let mut each = Vec::new();
    while let Some(times) = askers.join_next().await {
        each.extend(times??);
    }
    Ok(RequestTimes {
        each,
        elapsed: started.elapsed(),
    })
}

/// The report for people.
pub fn table(rows: &[LinkRow]) -> Table {
    let row = |row: &LinkRow| {
        let median = |figure: fn(&Round) -> f64| median(row.rounds.iter().map(figure));
        vec![
            row.case.protocol.name().to_owned(),
            row.case.bytes.to_string(),
            row.case.in_flight.to_string(),
            format!("{:.0}", median(|round| round.asks_per_s)),
            format!("{:.1}", median(|round| round.p50_us)),
            format!("{:.1}", median(|round| round.p99_us)),
        ]
    };
    Table {
        headings: vec!["ask", "bytes", "in flight", "per s", "p50 µs", "p99 µs"],
        rows: rows.iter().map(row).collect(),
    }
}

/// Limits of asks of 100 bytes.
pub fn limits(rows: &[LinkRow]) -> Vec<Limit> {
    let rounds = |protocol: Protocol, in_flight: usize| {
        let case = Case {
            protocol,
            bytes: SIZES[0],
            in_flight,
        };
        let row = rows.iter().find(|row| row.case == case);
        row.map_or(&[][..], |row| &row.rounds)
    };
    // Round by round, so that other load of the machine affects both sides of the ratio.
    let ratio = |protocol: Protocol, other: Protocol, in_flight: usize, figure: fn(&Round) -> f64| {
        let pairs = rounds(protocol, in_flight).iter().zip(rounds(other, in_flight));
        median(pairs.map(|(round, other)| figure(round) / figure(other)))
    };
    let rate = |round: &Round| round.asks_per_s;
    let time = |round: &Round| round.p50_us;
    vec![
        Limit::at_most(
            "100 B request, one at a time: p50 relative to a ractor_cluster call",
            ratio(Protocol::Link, Protocol::RactorCall, 1, time),
            1.0,
            "x",
        ),
        Limit::at_least(
            "100 B requests, 256 in flight: rate relative to ractor_cluster calls",
            ratio(Protocol::Link, Protocol::RactorCall, 256, rate),
            2.0,
            "x",
        ),
        Limit::at_least(
            "100 B requests, 256 in flight: rate relative to a minimal RPC on TCP",
            100.0 * ratio(Protocol::Link, Protocol::MinimalRpc, 256, rate),
            60.0,
            "%",
        ),
        Limit::at_most(
            "100 B request behind 32 MiB of other data: p50 relative to an idle link",
            ratio(Protocol::LinkBehindBulk, Protocol::Link, 1, time),
            5.0,
            "x",
        ),
    ]
}
