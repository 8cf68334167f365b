//! A service that a user registers, checked before anything is written.

use troupe_protocol::server::GrpcSource;
use troupe_runtime::blocking;

use super::error::DescriptorsError;
use super::files::DescriptorFiles;
use super::method::Methods;
use super::proto::compile_texts;
use crate::openapi::{ServiceSummary, bounded};

/// Characters of a description in a manifest.
const DESCRIPTION_CHARS_MAX: usize = 100;

/// Compiles `.proto` files, and checks that the descriptors have methods that can be tools. A service without descriptors is
/// asked for its methods when Troupe connects to it.
///
/// # Errors
/// [`DescriptorsError`].
pub async fn prepare(source: &mut GrpcSource) -> Result<ServiceSummary, DescriptorsError> {
    let protos = std::mem::take(&mut source.protos);
    let descriptors = source.descriptors.take();
    let text = match (descriptors, protos.is_empty()) {
        (Some(_), false) => return Err(DescriptorsError::Both),
        (Some(text), true) if text.is_empty() => {
            source.descriptors = Some(text);
            return Ok(ServiceSummary::default());
        }
        (None, true) => return Ok(ServiceSummary::default()),
        (text, _) => text,
    };
    let reading = blocking(move || {
        let text = match text {
            Some(text) => text,
            None => compile_texts(protos)?,
        };
        let methods = Methods::of(DescriptorFiles::of_text(&text)?.pool()?, Vec::new())?;
        Ok::<_, DescriptorsError>((text, methods))
    });
    let read = reading.await;
    let (text, methods) = read.map_err(|_| DescriptorsError::Internal)??;
    source.descriptors = Some(text);
    source.notes = bounded(methods.notes);
    let about = methods.about.as_deref().and_then(|about| about.lines().next());
    let services = format!("gRPC service {}", methods.services.join(", "));
    let description = about.unwrap_or(&services);
    Ok(ServiceSummary {
        title: None,
        description: Some(description.chars().take(DESCRIPTION_CHARS_MAX).collect()),
    })
}
