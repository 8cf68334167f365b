//! The steps of an apply that wait: reading the state, fetching descriptions, and the write.

use std::sync::Arc;

use troupe_identity::access;
use troupe_protocol::server::NewServer;
use troupe_protocol::setup::{ApplySetup, RiskKind, Setup, SetupFile};
use troupe_protocol::text::without_byte_order_mark;
use troupe_registry::origin_of;
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_store::replicated::{Conflict, WRITE_TIMEOUT};
use troupe_store::{TreeChange, WriteError};
use troupe_tools::document::ToolDocument;

use crate::draft::SetupDraft;
use crate::files::{FileFault, ParsedFiles};
use crate::former::AppliedRenames;
use crate::risks::acceptance;
use crate::{ApplyOptions, ApplyPlan, OTHER_TREES, SetupError, Setups, digest, redaction};

const SOURCE_CHARS_MAX: usize = 100;
/// Stands for an OpenAPI document in a plan that is never committed.
const NOT_FETCHED: &str = "(not fetched)";
/// The trees of access that change without an administrator.
const BUSY_TREES: [&str; 3] = ["account_proofs", "login_codes", "sessions"];

/// The files and the present setup, after the renames that the files ask for.
struct PlanInput {
    draft: SetupDraft,
    renamed: AppliedRenames,
    order: ApplyOptions,
    before: Setup,
    wanted: Setup,
    /// Of the files.
    digest: String,
}

impl Setups {
    /// Blocks.
    fn plan_input(
        &self,
        mut draft: SetupDraft,
        order: ApplyOptions,
        wanted: Setup,
    ) -> Result<PlanInput, SetupError> {
        let listed = wanted
            .access
            .iter()
            .flat_map(|access| access.restricted_servers());
        draft.directory.listed_servers = listed.cloned().collect();
        let before = draft.export();
        let digest = digest::of_files(&order, &wanted);
        let (before, renamed) = self.rename_in(&mut draft, before, &wanted, &order)?;
        let wanted = if order.files.have_masks() {
            redaction::restored(&wanted, &before).map_err(|faults| order.files.error(&faults))?
        } else {
            wanted
        };
        Ok(PlanInput {
            draft,
            renamed,
            order,
            before,
            wanted,
            digest,
        })
    }

    /// Checks a setup, and changes nothing. `describe` fetches and checks the OpenAPI document or gRPC descriptors of a server.
    /// It may leave a document unfetched only for a plan that will not be committed.
    ///
    /// # Errors
    /// The errors in the files; a conflict if the cluster's setup has changed meanwhile.
    pub async fn plan<F: Future<Output = Result<NewServer, String>>>(
        &self,
        request: &ApplySetup,
        by: &str,
        tools: Vec<Arc<ToolDocument>>,
        describe: impl Fn(NewServer) -> F,
    ) -> Result<ApplyPlan, SetupError> {
        check_request(request)?;
        let given = request.files.clone();
        let (files, mut wanted) = try_blocking(move || ParsedFiles::read(given)).await?;
        if let Err(fault) = self.derive_account_ids(&mut wanted).await {
            return Err(files.error(&[fault]));
        }
        acceptance::check(&wanted.accept).map_err(|fault| files.error(&[fault]))?;
        let accepted = wanted.accept.clone();
        self.parts
            .store
            .linearize(Deadline::within(WRITE_TIMEOUT))
            .await?;
        self.parts.access.finish_removals().await?;
        let mut changes = self
            .parts
            .store
            .follow(&[access::TREES, troupe_registry::TREES, &OTHER_TREES[..]].concat());
        let draft = self.draft().await?;
        let this = self.clone();
        let order = ApplyOptions {
            files,
            source: request.source.clone(),
            prune: request.prune,
            is_command: request.is_command,
            restore: request.restore.iter().cloned().collect(),
            by: by.to_owned(),
            tools,
        };
        let reading = try_blocking(move || this.plan_input(draft, order, wanted));
        let PlanInput {
            draft,
            renamed,
            order,
            before,
            mut wanted,
            digest,
        } = reading.await?;
        // Files that were not reviewed must not cause a request.
        if request
            .digest
            .as_ref()
            .is_some_and(|reviewed| !reviewed.starts_with(&digest))
        {
            return Err(SetupError::PlanChanged);
        }
        let mut has_new_descriptions = false;
        let mut notes = Vec::new();
        for (name, server) in wanted
            .servers
            .iter_mut()
            .filter(|(_, server)| server.openapi.is_some() || server.grpc.is_some())
        {
            if !draft.registry.reuse_description(name, server) {
                let described = describe(server.clone()).await;
                let described = described
                    .map_err(|error| order.files.error(&[FileFault::at(&["servers", name], error)]))?;
                server.openapi = described.openapi;
                server.grpc = described.grpc;
                notes.extend(stand_in_for_document(name, server));
                has_new_descriptions = true;
            }
        }
        let this = self.clone();
        let plan = try_blocking(move || {
            let mut plan = this.planner().plan_in(draft, renamed, before, &wanted, &order)?;
            this.parts.store.guard_changes(&mut plan.batch)?;
            plan.report.digest =
                digest + &digest::of_changes(&plan.before, &plan.after, &plan.report.changes);
            Ok::<_, SetupError>(plan)
        });
        let mut plan = plan.await?;
        plan.has_new_descriptions = has_new_descriptions;
        if request
            .digest
            .as_ref()
            .is_some_and(|reviewed| *reviewed != plan.report.digest)
        {
            return Err(SetupError::PlanChanged);
        }
        plan.report.notes.extend(notes);
        // A dry run without changes is how a scheduled job checks the cluster.
        if request.dry_run && plan.report.changes.is_empty() {
            plan.report
                .failed_expectations
                .append(&mut plan.broken_expectations);
        }
        plan.report.notes.append(&mut plan.broken_expectations);
        if request.strict {
            acceptance::apply(&mut plan.report, &request.accept, &accepted);
        }
        let changed = if !request.dry_run {
            changes.drain().and_then(conflict_of)
        } else {
            None
        };
        changed.map_or(Ok(plan), |conflict| Err(WriteError::Conflict(conflict).into()))
    }

    /// Sets `account_id` of the users that have `account`.
    async fn derive_account_ids(&self, wanted: &mut Setup) -> Result<(), FileFault> {
        for (name, user) in &mut wanted.users {
            let Some(account) = &user.account else { continue };
            let path = ["users", name.as_str(), "account"];
            let id = self.parts.issuers.user_id_of(account).await;
            let id = id.map_err(|reason| FileFault::at(&path, reason))?;
            if user.account_id.replace(id).is_some_and(|other| other != id) {
                return Err(FileFault::at(
                    &path,
                    "`account_id` is that of another account; remove one of the two",
                ));
            }
        }
        Ok(())
    }

    /// Makes all changes of a plan, or none. This node uses them when this returns.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn commit(&self, plan: &mut ApplyPlan) -> Result<(), SetupError> {
        let parts = &self.parts;
        let mut batch = std::mem::take(&mut plan.batch);
        if !batch.is_empty() {
            batch.append(plan.draft.registry.store_descriptions().await?);
            parts.store.write_whole(batch).await?;
        }
        // The registry itself reports that it cannot be read.
        let _ = tokio::join!(
            parts.access.refresh(),
            parts.registry.refresh(),
            parts.virtual_servers.refresh(),
            parts.limits.refresh(),
            parts.guards.refresh()
        );
        plan.draft.models.refresh().await;
        // At once, because a rule may soon name a pruned server again.
        if let Err(error) = parts.access.finish_removals().await {
            tracing::warn!(%error, "cannot record yet that the removal of a server is complete");
        }
        if let Err(error) = plan.draft.registry.forget_former_descriptions().await {
            tracing::warn!(%error, "cannot delete an unneeded OpenAPI document or gRPC descriptor set");
        }
        Ok(())
    }
}

/// The change of the cluster that outdates a plan, if there is one.
fn conflict_of(change: TreeChange) -> Option<Conflict> {
    let TreeChange::Keys(keys) = change else {
        return Some(Conflict {
            tree: "all".to_owned(),
            key: String::new(),
        });
    };
    let changed = keys
        .into_iter()
        .find(|changed| !BUSY_TREES.contains(&changed.tree.as_str()))?;
    Some(Conflict {
        tree: changed.tree,
        key: changed.key,
    })
}

fn check_request(request: &ApplySetup) -> Result<(), SetupError> {
    let source = &request.source;
    if !(1..=SOURCE_CHARS_MAX).contains(&source.chars().count()) || source.contains(char::is_control) {
        return Err(SetupError::Invalid(format!(
            "`source` must be one line of 1 to {SOURCE_CHARS_MAX} characters"
        )));
    }
    // A failed or slow `>` leaves an empty file.
    let is_empty = |file: &&SetupFile| without_byte_order_mark(&file.text).trim().is_empty();
    if request.prune
        && let Some(file) = request.files.iter().find(is_empty)
    {
        return Err(SetupError::Invalid(format!(
            "{} is empty; to prune all that it had, write a comment into it",
            file.name
        )));
    }
    for accepted in &request.accept {
        let kind = accepted.split(':').next().unwrap_or_default();
        if kind.parse::<RiskKind>().is_err() {
            return Err(SetupError::Invalid(format!(
                "`{kind}` is no kind of risk; accept opens, unprotects, stops or destroys"
            )));
        }
    }
    Ok(())
}

/// Lets the plan go on without a document that was not fetched. Returns the note about it.
fn stand_in_for_document(name: &str, server: &mut NewServer) -> Option<String> {
    let source = server
        .openapi
        .as_mut()
        .filter(|source| source.document.is_none())?;
    let origin = origin_of(source.url.as_ref()?);
    source.base_url.get_or_insert(origin);
    source.document = Some(NOT_FETCHED.to_owned());
    Some(format!(
        "servers.{name}: the OpenAPI document is unchecked, because a dry run sends no secret, and a planner's makes no request"
    ))
}
