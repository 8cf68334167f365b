//! How members admit nodes that join by themselves, with a join secret instead of a join string.
//!
//! Such a node gets an invitation like any other. A node with a new data folder takes the place of the former node of the same
//! name if that one is down: the machine has lost its disk, or the volume was replaced.

use std::sync::Weak;
use std::time::Duration;

use futures::future::BoxFuture;
use secrecy::ExposeSecret;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::error::{Code, Coded};

use super::admission::Admission;
use super::context::ClusterContext;
use super::handle::ClusterHandle;
use super::identity::{
    EnrolDesk, EnrolGrant, JoinRefusal, JoinSecretSource, JoinSecrets, JoinString, JoiningNode,
    KeyFingerprint, NewNode, TokenHash,
};
use troupe_runtime::Deadline;

/// How long an invitation may take, with the removal of the former node.
const INVITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Admits or refuses all new nodes.
pub(super) struct JoinHandler {
    pub admission: Admission,
    /// Weak, because the cluster holds the links, which hold this.
    pub cluster: Weak<ClusterContext>,
    pub secrets: Option<JoinSecretSource>,
}

impl EnrolDesk for JoinHandler {
    fn admit(
        &self,
        token: TokenHash,
        key: KeyFingerprint,
        applicant: JoiningNode,
    ) -> BoxFuture<'static, Result<EnrolGrant, JoinRefusal>> {
        let admitted = applicant.node;
        let node = self.cluster.upgrade();
        let granted = self.admission.admit(token, key, applicant);
        Box::pin(async move {
            let grant = granted.await?;
            let node = node.ok_or_else(stopping)?;
            // A sole member holds a permanent lease until its view has the new member, so wait for that.
            let mut epochs = node.epochs.subscribe();
            let is_known = epochs.wait_for(|_| node.view.load().membership.members.contains_key(&admitted));
            match tokio::time::timeout(INVITE_TIMEOUT, is_known).await {
                Ok(Ok(_)) => Ok(grant),
                Ok(Err(_)) | Err(_) => Err(stopping()),
            }
        })
    }

    fn knows(&self, token: TokenHash) -> bool {
        self.admission.knows(token)
    }

    fn join_secrets(&self) -> Option<Result<JoinSecrets, String>> {
        self.secrets.as_ref().map(JoinSecretSource::read)
    }

    fn invite(&self, newcomer: NewNode) -> BoxFuture<'static, Result<JoinString, JoinRefusal>> {
        let cluster = self.cluster.upgrade().map(ClusterHandle::from);
        Box::pin(async move { invite(&cluster.ok_or_else(stopping)?, &newcomer).await })
    }
}

fn stopping() -> JoinRefusal {
    JoinRefusal {
        code: Code::ShuttingDown,
        detail: "the node is stopping; retry later".to_owned(),
    }
}

fn refused<E: Coded>(error: &E) -> JoinRefusal {
    JoinRefusal {
        code: error.code(),
        detail: error.to_string(),
    }
}

async fn invite(cluster: &ClusterHandle, newcomer: &NewNode) -> Result<JoinString, JoinRefusal> {
    let deadline = Deadline::within(INVITE_TIMEOUT);
    if let Some(log) = cluster.log() {
        log.linearize(deadline).await.map_err(|error| refused(&error))?;
    }
    make_way(cluster, newcomer, deadline).await?;
    let invited = cluster.operations().invite_node(newcomer.node, deadline).await;
    let invited = invited.map_err(|error| refused(&error))?;
    let join = invited.join.expose_secret().parse::<JoinString>();
    join.map_err(|error| refused(&error))
}

/// Removes the former node of the same name, if it is down.
async fn make_way(
    cluster: &ClusterHandle,
    newcomer: &NewNode,
    deadline: Deadline,
) -> Result<(), JoinRefusal> {
    let membership = cluster.membership();
    let namesake = membership
        .members
        .values()
        .find(|member| member.name == newcomer.name && member.id != newcomer.node);
    let Some(former) = namesake else {
        return Ok(());
    };
    if former.state == MemberState::Down {
        tracing::info!(name = %former.name, former = %former.id, new = %newcomer.node, "replacing a node that is down");
        let removed = cluster.operations().remove_if_down(former.id, deadline).await;
        if removed.map_err(|error| refused(&error))? {
            return Ok(());
        }
    }
    Err(JoinRefusal {
        code: Code::NodeNameTaken,
        detail: format!(
            "the name `{}` belongs to a running node; choose another name, or stop the running node",
            former.name
        ),
    })
}
