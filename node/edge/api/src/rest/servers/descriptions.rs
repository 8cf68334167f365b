//! Completes and checks the OpenAPI document or the gRPC descriptors in a request, before anything is stored.

use std::collections::BTreeMap;

use troupe_adapters::grpc;
use troupe_adapters::openapi::{self, DescriptionStore, DocumentError, FetchOptions};
use troupe_edge::ApiResult;
use troupe_protocol::{
    access::SecretTemplate,
    server::{ClearText, NewServer, ServerName, ServerPatch, Transport},
};
use troupe_runtime::blocking;

use crate::state::ApiState;

/// Title and description come from the document, unless the request has them.
pub async fn prepare(state: &ApiState, new: &mut NewServer) -> ApiResult<()> {
    let said = match (&mut new.openapi, &mut new.grpc) {
        (Some(source), _) => {
            let headers = new
                .headers
                .iter()
                .map(|(name, value)| (name.clone(), template_of(value)));
            let fetching = fetching(state, headers.collect(), new.ca_certificate.clone()).await;
            openapi::prepare(source, &fetching).await?
        }
        (None, Some(source)) => grpc::prepare(source).await?,
        (None, None) => return Ok(()),
    };
    if new.manifest.is_none() {
        new.title = new.title.take().or(said.title);
        new.description = new.description.take().or(said.description);
    }
    Ok(())
}

pub async fn prepare_change(state: &ApiState, name: &ServerName, patch: &mut ServerPatch) -> ApiResult<()> {
    if let Some(source) = &mut patch.grpc {
        grpc::prepare(source).await?;
    }
    let Some(source) = &mut patch.openapi else {
        return Ok(());
    };
    let entry = state.registry.view().get(name.as_str());
    let current = entry.map(|entry| entry.operation.clone()).unwrap_or_default();
    let mut templates = BTreeMap::new();
    if let Some(Transport::OpenApi {
        document,
        base_url,
        headers,
        ..
    }) = current.transport
    {
        // A new document keeps the base URL, because the stored credentials are for that service.
        source.base_url.get_or_insert(base_url);
        templates.extend(headers.into_iter().map(|(name, value)| (name, Some(value))));
        if source.document.is_some() || source.url.is_some() {
            source.operations.get_or_insert(document.operations);
        } else if source.operations.is_some() {
            source.document = Some(stored(state, name, document.digest).await?);
            source.url = document.url;
        } else if !source.security.is_empty()
            && let Ok(text) = stored(state, name, document.digest).await
        {
            openapi::check_credentials(text, source).await?;
        }
    }
    templates.extend(
        patch
            .headers
            .iter()
            .map(|(name, value)| (name.clone(), value.as_ref().and_then(template_of))),
    );
    let fetching = fetching(
        state,
        templates,
        patch.ca_certificate.clone().or(current.ca_certificate),
    )
    .await;
    openapi::prepare(source, &fetching).await?;
    Ok(())
}

fn template_of(value: &ClearText) -> Option<SecretTemplate> {
    if value.is_template() {
        SecretTemplate::new(value.expose()).ok()
    } else {
        Some(SecretTemplate::literal(value.expose()))
    }
}

/// Leaves out headers whose secrets are personal or not set yet: a public document needs none.
async fn fetching(
    state: &ApiState,
    templates: BTreeMap<String, Option<SecretTemplate>>,
    ca_certificate: Option<String>,
) -> FetchOptions {
    let is_shared = |template: &SecretTemplate| {
        template
            .secrets()
            .iter()
            .all(|secret| secret.account_value().is_none())
    };
    let mut headers = BTreeMap::new();
    for (name, template) in templates {
        if let Some(template) = template.filter(is_shared)
            && let Ok(value) = state
                .vault
                .resolve_for(&template, "servers", state.work_deadline())
                .await
        {
            headers.insert(name, value);
        }
    }
    FetchOptions {
        headers,
        ca_certificate: ca_certificate.filter(|pem| !pem.is_empty()),
        is_offline: false,
    }
}

async fn stored(state: &ApiState, name: &ServerName, digest: String) -> Result<String, DocumentError> {
    let documents = DescriptionStore::new(&state.store);
    let name = name.clone();
    let reading = blocking(move || documents.get(&name, &digest));
    reading.await.unwrap_or(Err(DocumentError::Internal))
}
