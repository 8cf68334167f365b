//! How new nodes are invited and admitted.
//!
//! An invitation is a replicated record under the hash of its token. The member that admits a node writes the node into the
//! record, guarded by its version, so that a token works for one node in the whole cluster; then the node becomes a member.
//! The record stays until it expires: a node that did not get the answer, or could not be made a member, may repeat its
//! request with the same token and key. No other node can use the token. The record is removed together with the member.
//!
//! A request without a valid token reveals nothing: the state of the cluster is read only after the token was
//! checked.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::frame::{ClusterTiming, WIRE_VERSION_MAX, WIRE_VERSION_MIN};
use troupe_protocol::cluster::{ClusterFormat, Member, MemberState, Role};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, ReplicatedTree, Store, Versioned, WriteError};

use crate::identity::{
    ClusterIdentity, EnrolDesk, EnrolGrant, INVITATION_VALID_FOR, JoinRefusal, JoiningNode, KeyFingerprint,
    TokenHash,
};
use crate::link::ServiceError;
use crate::log::{LogError, LogHandle, MemberCommand, MemberRefusal};

/// The timeout for admitting a new node.
const ADMIT_TIMEOUT: Duration = Duration::from_secs(8);
/// How many members a join string names, at most.
const ADDRESSES_MAX: usize = 4;
/// The maximum number of unused invitations.
const INVITATIONS_MAX: usize = 1_000;

/// A join string that was used must not work again.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::None, Audit::None);

/// The stored record of an invitation.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Invitation {
    expires_at: Timestamp,
    /// The node that has used the invitation; no other node can use it.
    taken_by: Option<NodeId>,
    /// The key with which that node has used it.
    taken_with: Option<KeyFingerprint>,
    /// The node that requested it with a join secret. Its next request replaces the invitation.
    requested_by: Option<NodeId>,
}

/// The invitations that may still be used, by the hash of their token.
pub(super) fn invitations(store: &Store) -> ReplicatedTree<Invitation> {
    store.replicated("invitations", 1, LIFE_CYCLE)
}

/// An invitation for one new node. The join string is returned only here.
#[derive(Debug)]
pub struct IssuedInvitation {
    /// The argument of `troupe up --join`.
    pub join: SecretString,
    /// How long the invitation is valid.
    pub expires_in: Duration,
}

/// Invites and admits new nodes.
#[derive(Clone)]
pub(super) struct Admission {
    identity: Arc<ClusterIdentity>,
    log: LogHandle,
    store: Store,
    invitations: ReplicatedTree<Invitation>,
    /// The timing settings that a new node must share.
    timing: ClusterTiming,
}

impl Admission {
    pub fn new(identity: Arc<ClusterIdentity>, log: LogHandle, store: Store, timing: ClusterTiming) -> Self {
        Self {
            identity,
            log,
            invitations: invitations(&store),
            store,
            timing,
        }
    }

    pub fn fingerprint(&self) -> String {
        self.identity.fingerprint()
    }

    /// The fingerprint of the certificate authority, which identifies the cluster.
    pub fn authority(&self) -> String {
        self.identity.fingerprint()
    }

    /// Invites one new node. The join string lists `own_address` and the addresses of other members.
    /// `requested_by` is the node that asks, if it joins with a join secret.
    pub async fn invite(
        &self,
        own_address: &str,
        requested_by: Option<NodeId>,
        deadline: Deadline,
    ) -> Result<IssuedInvitation, ServiceError> {
        let now = clock::precise();
        self.forget_unneeded(now, requested_by, deadline).await?;
        let membership = Arc::clone(&self.log.membership().borrow());
        let others = membership
            .eligible()
            .filter(|member| member.id != self.identity.node())
            .map(|member| member.cluster_address.clone());
        let addresses = [own_address.to_owned()].into_iter().chain(others);
        let (join, hash) = self
            .identity
            .invite(addresses.take(ADDRESSES_MAX).collect(), now, INVITATION_VALID_FOR)
            .map_err(|error| ServiceError::from(&error))?;
        let invitation = Invitation {
            expires_at: join.valid_until().into(),
            taken_by: None,
            taken_with: None,
            requested_by,
        };
        let mut batch = RecordBatch::default();
        let put = self
            .invitations
            .put_into(&mut batch, &hash.to_string(), &invitation);
        put.map_err(|error| ServiceError::from(&error))?;
        self.write(batch, deadline).await?;
        Ok(IssuedInvitation {
            join: join.to_string().into(),
            expires_in: INVITATION_VALID_FOR,
        })
    }

    /// Removes expired invitations, and an unused one of a node that requests another.
    async fn forget_unneeded(
        &self,
        now: jiff::Timestamp,
        requested_by: Option<NodeId>,
        deadline: Deadline,
    ) -> Result<(), ServiceError> {
        let mut batch = RecordBatch::default();
        let mut open = 0;
        for entry in self.invitations.scan_prefix("") {
            let (hash, invitation) = entry.map_err(|error| ServiceError::from(&error))?;
            let is_open = invitation.taken_by.is_none();
            let is_replaced = is_open && requested_by.is_some() && invitation.requested_by == requested_by;
            if is_replaced || invitation.expires_at.as_jiff() < now {
                self.invitations.remove_into(&mut batch, &hash);
            } else if is_open {
                open += 1;
            }
        }
        if open >= INVITATIONS_MAX {
            let detail = format!(
                "the limit of {open} unused join strings is reached; wait until some join strings are used \
                 or expire"
            );
            return Err(ServiceError::new(Code::TooManyRequests, detail));
        }
        if batch.is_empty() {
            return Ok(());
        }
        self.write(batch, deadline).await
    }

    /// Revokes the invitation with which a member joined; called before the member is removed.
    pub async fn forget_that_of(&self, node: NodeId, deadline: Deadline) -> Result<(), ServiceError> {
        let mut batch = RecordBatch::default();
        for entry in self.invitations.scan_prefix("") {
            let (hash, invitation) = entry.map_err(|error| ServiceError::from(&error))?;
            if invitation.taken_by == Some(node) {
                self.invitations.remove_into(&mut batch, &hash);
            }
        }
        if batch.is_empty() {
            return Ok(());
        }
        self.write(batch, deadline).await
    }

    async fn write(&self, batch: RecordBatch, deadline: Deadline) -> Result<(), ServiceError> {
        let written = self.store.write_records(batch, deadline).await;
        written.map_err(|error| ServiceError::from(&error))
    }

    async fn decide(
        &self,
        token: TokenHash,
        key: KeyFingerprint,
        applicant: JoiningNode,
    ) -> Result<EnrolGrant, JoinRefusal> {
        let deadline = Deadline::within(ADMIT_TIMEOUT);
        let (oldest, newest) = applicant.wire_versions;
        if newest < WIRE_VERSION_MIN || oldest > WIRE_VERSION_MAX {
            let detail = format!(
                "the new node supports protocol versions {oldest} to {newest}, but the cluster supports \
                 {WIRE_VERSION_MIN} to {WIRE_VERSION_MAX}. Install the release of the cluster on the new \
                 node"
            );
            return Err(refusal(Code::WireVersionUnsupported, detail));
        }
        self.log
            .linearize(deadline)
            .await
            .map_err(|error| refused(&error))?;
        let found = self.look_up(token, applicant.node, &key)?;
        let membership = Arc::clone(&self.log.membership().borrow());
        let format = membership.format().max(ClusterFormat::OLDEST_PEER);
        if ClusterFormat::of_release(&applicant.version) < format {
            let detail = format!(
                "the new node runs Troupe {}, which cannot read the data of this cluster (format {format}). \
                 Upgrade the new node",
                applicant.version
            );
            return Err(refusal(Code::JoinRefused, detail));
        }
        self.compare_timing(&applicant)?;
        let holder = membership
            .members
            .values()
            .find(|member| member.name == applicant.name);
        if let Some(holder) = holder.filter(|holder| holder.id != applicant.node) {
            let name = applicant.name.as_str().to_owned();
            let error = LogError::Refused(MemberRefusal::NameTaken {
                name,
                holder: holder.id,
            });
            return Err(refused(&error));
        }
        self.take(token, found, applicant.node, key, deadline).await?;
        let member = MemberCommand::Add(member_of(applicant));
        self.log
            .change(member, deadline)
            .await
            .map_err(|error| refused(&error))?;
        let membership = Arc::clone(&self.log.membership().borrow());
        Ok(EnrolGrant {
            members: membership.members.values().cloned().collect(),
        })
    }

    /// Refuses a node with different timing settings: no member would accept a link to it.
    fn compare_timing(&self, applicant: &JoiningNode) -> Result<(), JoinRefusal> {
        match applicant.timing {
            Some(theirs) if theirs != self.timing => {
                let detail = format!(
                    "the new node has {theirs}, but the cluster has {}. Set the same values under \
                     [cluster] in cluster.toml",
                    self.timing
                );
                Err(refusal(Code::ClusterSettingsDiffer, detail))
            }
            _ => Ok(()),
        }
    }

    /// The invitation of this token, if it may be used by this node with this key.
    fn look_up(
        &self,
        token: TokenHash,
        node: NodeId,
        key: &KeyFingerprint,
    ) -> Result<Versioned<Invitation>, JoinRefusal> {
        let found = self
            .invitations
            .get_versioned(&token.to_string())
            .map_err(|error| refused(&error))?;
        let found = found.ok_or_else(unknown)?;
        let invitation = &found.value;
        let is_open = invitation.taken_by.is_none();
        let comes_again = invitation.taken_by == Some(node) && invitation.taken_with.as_ref() == Some(key);
        if !is_open && !comes_again {
            return Err(unknown());
        }
        if invitation.expires_at.as_jiff() < clock::precise() {
            let detail = "the join string has expired; create another with `troupe node invite`";
            return Err(refusal(Code::JoinRefused, detail.to_owned()));
        }
        Ok(found)
    }

    /// Binds the token to this node and this key.
    async fn take(
        &self,
        token: TokenHash,
        found: Versioned<Invitation>,
        node: NodeId,
        key: KeyFingerprint,
        deadline: Deadline,
    ) -> Result<(), JoinRefusal> {
        if found.value.taken_by.is_some() {
            return Ok(()); // the same node repeats its request
        }
        let taken = Invitation {
            taken_by: Some(node),
            taken_with: Some(key),
            ..found.value
        };
        let record = token.to_string();
        let mut batch = RecordBatch::default();
        self.invitations
            .guard_into(&mut batch, &record, Some(found.version));
        let put = self.invitations.put_into(&mut batch, &record, &taken);
        put.map_err(|error| refused(&error))?;
        match self.store.write_records(batch, deadline).await {
            Ok(()) => Ok(()),
            Err(WriteError::Conflict(_)) => Err(unknown()),
            Err(error) => Err(refused(&error)),
        }
    }
}

impl EnrolDesk for Admission {
    fn admit(
        &self,
        token: TokenHash,
        key: KeyFingerprint,
        applicant: JoiningNode,
    ) -> BoxFuture<'static, Result<EnrolGrant, JoinRefusal>> {
        let admission = self.clone();
        Box::pin(async move {
            let node = applicant.node;
            let name = applicant.name.clone();
            let decided = admission.decide(token, key, applicant).await;
            match &decided {
                Ok(_) => tracing::info!(%node, %name, "a node joined the cluster"),
                Err(refusal) => {
                    tracing::warn!(%node, %name, reason = refusal.detail, "join refused")
                }
            }
            decided
        })
    }

    fn knows(&self, token: TokenHash) -> bool {
        let found = self.invitations.get(&token.to_string());
        // A used invitation does not exempt its connection from the limits for unauthenticated peers.
        matches!(found, Ok(Some(invitation)) if invitation.taken_by.is_none())
    }
}

fn unknown() -> JoinRefusal {
    let detail = "the join string is unknown or was already used; create another with `troupe node invite`";
    refusal(Code::JoinRefused, detail.to_owned())
}

fn refusal(code: Code, detail: String) -> JoinRefusal {
    JoinRefusal { code, detail }
}

fn refused<E: Coded>(error: &E) -> JoinRefusal {
    refusal(error.code(), error.to_string())
}

fn member_of(applicant: JoiningNode) -> Member {
    Member {
        id: applicant.node,
        name: applicant.name,
        generation: applicant.generation,
        role: Role::Learner,
        // The member is marked up at its first heartbeat.
        state: MemberState::Down,
        cluster_address: applicant.cluster_address,
        edge_address: applicant.edge_address,
        version: applicant.version,
        joined_at: clock::now(),
    }
}
