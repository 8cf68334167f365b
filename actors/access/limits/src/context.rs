//! Shared by the actor, the handle and the owner's side of limits.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::StreamExt;
use futures::future::join_all;
use troupe_cluster::ClusterHandle;
use troupe_cluster::Rpc;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;

use crate::account::LimitAccount;
use crate::clock::now_ms;
use crate::definition::Quantity;
use crate::identity::BorrowerIdentity;
use crate::ledger::LedgerRecord;
use crate::rules::LimitRules;
use crate::storage::{LimitTrees, RecordAge, RecordAges, wall_age_ms};
use crate::wire::{OwnerResponse, UsageRequest, UsageResponse};

/// How long the owner of a count may take to answer. Beyond this, the limit counts as unavailable.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause before an owner that did not respond is asked again.
const ASK_AGAIN_AFTER_MS: u64 = 500;
/// How long other nodes may take to answer the owner.
const NOTIFY_TIMEOUT: Duration = Duration::from_millis(250);
/// By how much a record may be older by the wall clock than this node knows, before other nodes are asked.
const AGE_DOUBT_MS: u64 = 5_000;
/// The most reports that are under way at once.
const REPORTS_AT_ONCE_MAX: usize = 16;

pub(super) struct LimitsContext {
    pub trees: LimitTrees,
    pub ages: RecordAges,
    pub rules: ArcSwap<LimitRules>,
    pub cluster: ClusterHandle,
    pub identity: BorrowerIdentity,
    pub started_at: u64,
}

impl LimitsContext {
    pub fn new(trees: LimitTrees, cluster: ClusterHandle) -> Self {
        Self {
            trees,
            ages: RecordAges::default(),
            rules: ArcSwap::default(),
            identity: BorrowerIdentity::new(cluster.node_id(), fastrand::u64(..)),
            cluster,
            started_at: now_ms(),
        }
    }

    /// What the count with this key is of, if its limit is known here.
    pub fn quantity_of(&self, key: &str) -> Option<Quantity> {
        let (name, _) = key.split_once('/')?;
        self.rules.load().get(name).map(|rule| rule.quantity)
    }

    /// The other members. One that is down may still run, without a connection.
    pub fn others(&self) -> Vec<NodeId> {
        let membership = self.cluster.membership();
        let own = self.cluster.node_id();
        let others = membership.members.keys().filter(|member| **member != own);
        others.copied().collect()
    }

    /// Tells the owners of these counts what this node has used.
    pub async fn report(&self, accounts: Vec<Arc<LimitAccount>>) {
        let report = |account: Arc<LimitAccount>| async move {
            let _turn = account.asking.lock().await;
            self.ask_owner(&account, 0).await;
        };
        let accounts = futures::stream::iter(accounts);
        accounts.for_each_concurrent(REPORTS_AT_ONCE_MAX, report).await;
    }

    /// Borrows at least this many units or places; with zero, only reports their use. The answer goes into the account.
    pub async fn ask_owner(&self, account: &LimitAccount, units: u64) -> Option<OwnerResponse> {
        let asked_at = now_ms();
        let question = account.question(asked_at, units);
        let address = Address::new(EntityKind::Limit, account.key.as_str());
        let deadline = Deadline::within(self.cluster.with_failover(RESPONSE_TIMEOUT));
        match self.cluster.ask(&address, &question, deadline).await {
            Ok(answer) => {
                account.answered(asked_at, &question, answer);
                Some(answer)
            }
            Err(error) => {
                tracing::debug!(count = account.key, %error, "the node that counts the calls of a limit did not respond");
                account.unanswered(ASK_AGAIN_AFTER_MS);
                None
            }
        }
    }

    /// How old a record is at least. A node that has just started or caught up knows too little, and asks the others. Each
    /// answer is true, so the highest counts. If no node knows, the wall clock decides.
    pub async fn age_ms(&self, key: &str, record: &LedgerRecord, deadline: Deadline) -> u64 {
        let by_wall_clock = wall_age_ms(record.at);
        let own = match self.ages.of(key, record.revision) {
            RecordAge::AtLeast(ms) if ms + AGE_DOUBT_MS >= by_wall_clock => return ms,
            RecordAge::AtLeast(ms) => Some(ms),
            RecordAge::Unknown => None,
        };
        let request = UsageRequest::Age {
            key: key.to_owned(),
            revision: record.revision,
        };
        let (told, _) = self.inquire(self.others(), &request, deadline).await;
        let ages = told.into_iter().filter_map(|told| match told {
            UsageResponse::Age { ms } => Some(ms),
            _ => None,
        });
        ages.chain(own).max().unwrap_or(by_wall_clock)
    }

    /// The answers of these nodes, and whether all have answered.
    pub async fn inquire(
        &self,
        nodes: Vec<NodeId>,
        request: &UsageRequest,
        deadline: Deadline,
    ) -> (Vec<UsageResponse>, bool) {
        let deadline = deadline.earlier(Deadline::within(self.cluster.with_stall(NOTIFY_TIMEOUT)));
        let asked = nodes.len();
        let told = nodes
            .into_iter()
            .map(|node| self.cluster.ask_node(node, RPC, request, deadline));
        let told: Vec<UsageResponse> = join_all(told).await.into_iter().filter_map(Result::ok).collect();
        let is_complete = told.len() == asked;
        (told, is_complete)
    }

    /// Answers the owner of a count.
    pub fn tell(&self, request: UsageRequest) -> UsageResponse {
        match request {
            UsageRequest::GiveBack { key } => {
                let account = self.rules.load().account(&key);
                account.map_or(UsageResponse::Nothing, |account| account.give_back())
            }
            UsageRequest::Age { key, revision } => match self.ages.of(&key, revision) {
                RecordAge::AtLeast(ms) => UsageResponse::Age { ms },
                RecordAge::Unknown => UsageResponse::Nothing,
            },
        }
    }
}

/// What other nodes ask this one about its part in counts.
pub(super) const RPC: Rpc<UsageRequest, UsageResponse> = Rpc::new("limits");
