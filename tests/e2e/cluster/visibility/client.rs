//! A client of three nodes that sends each change to the next node, and counts the reads that miss it.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Answer, Api, Cluster, ClusterOptions, eventually};

use super::reads::Read;
use super::routes::find_route;

const NODES: usize = 3;
/// Makes all nodes one OAuth issuer. No request goes there.
pub const PUBLIC_URL: &str = "http://troupe.example.org";

pub struct Client {
    cluster: Cluster,
    next_node: usize,
    /// The node that has answered the last change.
    last_node: usize,
    last_route: String,
    /// The routes whose change was read.
    pub tested_routes: BTreeSet<String>,
    counts_by_case: BTreeMap<String, ReadCounts>,
}

#[derive(Default)]
struct ReadCounts {
    reads: usize,
    misses: usize,
    misses_at_same_node: usize,
}

impl Client {
    pub async fn with_new_cluster() -> Self {
        let options = ClusterOptions::default().environment("TROUPE_EDGE_PUBLIC_URL", PUBLIC_URL);
        Self {
            cluster: options.start(NODES).await,
            next_node: 0,
            last_node: 0,
            last_route: String::new(),
            tested_routes: BTreeSet::new(),
            counts_by_case: BTreeMap::new(),
        }
    }

    pub fn begin_round(&mut self, round: usize) {
        self.next_node = round % NODES;
    }

    /// The node that gets the next change.
    pub fn api(&self) -> Api {
        self.cluster.nodes[self.next_node].api.clone()
    }

    /// Sends a change that was built with [`Self::api`]. It must succeed.
    pub async fn send(&mut self, request: RequestBuilder) -> Answer {
        let built = request
            .try_clone()
            .expect("no stream")
            .build()
            .expect("a request");
        self.last_route = find_route(built.method().as_str(), built.url().path());
        self.last_node = self.next_node;
        self.next_node = (self.next_node + 1) % NODES;
        // Boxed, so that the future of a round stays small.
        let answer = Box::pin(Answer::of(request)).await;
        assert!(
            answer.status < 300,
            "{} {}: {answer:?}",
            built.method(),
            built.url()
        );
        answer
    }

    async fn send_json(&mut self, method: Method, path: &str, body: Value) -> Value {
        let request = self.api().request(method, path).json(&body);
        self.send(request).await.ok()
    }

    pub async fn post(&mut self, path: &str, body: Value) -> Value {
        self.send_json(Method::POST, path, body).await
    }

    pub async fn put(&mut self, path: &str, body: Value) -> Value {
        self.send_json(Method::PUT, path, body).await
    }

    pub async fn patch(&mut self, path: &str, body: Value) -> Value {
        self.send_json(Method::PATCH, path, body).await
    }

    pub async fn delete(&mut self, path: &str) {
        let request = self.api().request(Method::DELETE, path);
        self.send(request).await;
    }

    /// Runs a health check, which must succeed.
    pub async fn check_server(&mut self, name: &str) {
        let report = self
            .post(&format!("/api/v1/servers/{name}/probe"), json!({}))
            .await;
        assert!(
            report["status"] == "online" || report["status"] == "degraded",
            "{report}"
        );
    }

    /// Counts the last change as tested without a read. It has issued something that no list shows, and the
    /// next change fails unless another node accepts that.
    pub fn expect_use_by_next_change(&mut self) {
        self.tested_routes.insert(self.last_route.clone());
    }

    pub async fn expect(&mut self, read: Read) {
        self.expect_all(&[read]).await;
    }

    /// Sends all reads to all nodes at the same time, so that no read gives a node time to catch up.
    pub async fn expect_all(&mut self, reads: &[Read]) {
        let nodes = &self.cluster.nodes;
        let requests = reads
            .iter()
            .map(|read| join_all(nodes.iter().map(move |node| read.send(&node.api))));
        let answers_by_read = join_all(requests).await;
        self.tested_routes.insert(self.last_route.clone());
        for (read, answers) in reads.iter().zip(answers_by_read) {
            let case = format!(
                "{}, then {} ({})",
                self.last_route,
                find_route("GET", &read.path),
                read.location
            );
            for (node, answer) in answers.iter().enumerate() {
                let counts = self.counts_by_case.entry(case.clone()).or_default();
                counts.reads += 1;
                if read.accepts(answer) {
                    continue;
                }
                if counts.misses == 0 {
                    eprintln!("first miss of {case}, at node-{node}: {answer:?}");
                }
                counts.misses += 1;
                counts.misses_at_same_node += usize::from(node == self.last_node);
                // The test has failed. It goes on to count, and the next change builds on this one.
                self.wait_for(read).await;
            }
        }
    }

    /// Waits until all nodes show something that is asynchronous.
    pub async fn wait_for(&self, read: &Read) {
        let what = format!("{read:?}");
        for node in &self.cluster.nodes {
            let is_shown = async || read.accepts(&read.send(&node.api).await).then_some(());
            Box::pin(eventually(&what, SETTLED_WITHIN, is_shown)).await;
        }
    }

    pub fn assert_no_miss(&self) {
        let mut report = String::new();
        for (case, counts) in &self.counts_by_case {
            if counts.misses > 0 {
                report += &format!(
                    "{} of {} missed, {} at the same node: {case}\n",
                    counts.misses, counts.reads, counts.misses_at_same_node
                );
            }
        }
        assert!(report.is_empty(), "reads missed an answered change:\n{report}");
    }
}
