//! The descriptors that a service itself gives: server reflection.

use std::time::Duration;

use http::uri::PathAndQuery;
use tonic::{Code, Status};
use tonic_prost::ProstCodec;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;
use tonic_reflection::pb::v1::{ServerReflectionRequest, ServerReflectionResponse};

use super::channel::{GrpcService, answer_within};
use super::files::DescriptorFiles;
use super::method::is_infrastructure;
use super::status::as_cause;

/// The versions of server reflection. Their messages are the same.
const VERSIONS: [&str; 2] = [
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
];
/// Timeout of one exchange.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The files with all services, and notes about services that were left out.
///
/// # Errors
/// Why the service gives none.
pub(super) async fn files_of(service: &GrpcService) -> Result<(DescriptorFiles, Vec<String>), String> {
    let (version, mut names) = services(service).await?;
    names.retain(|name| !is_infrastructure(name));
    files_with(service, version, &names).await
}

/// The files that define these messages, as far as the service knows them.
pub(super) async fn files_of_types(
    service: &GrpcService,
    names: &[String],
) -> Result<DescriptorFiles, String> {
    let (version, _) = services(service).await?;
    Ok(files_with(service, version, names).await?.0)
}

async fn files_with(
    service: &GrpcService,
    version: &'static str,
    names: &[String],
) -> Result<(DescriptorFiles, Vec<String>), String> {
    let mut files = DescriptorFiles::default();
    let mut notes = Vec::new();
    let questions = names.iter().cloned().map(MessageRequest::FileContainingSymbol);
    let answers = ask(service, version, questions.collect()).await;
    for (name, answer) in names.iter().zip(answers.map_err(|status| as_cause(&status))?) {
        if let Err(reason) = add(&mut files, answer) {
            notes.push(format!("the gRPC service {name} is left out ({reason})"));
        }
    }
    loop {
        let missing = files.missing();
        if missing.is_empty() {
            return Ok((files, notes));
        }
        let questions = missing.iter().cloned().map(MessageRequest::FileByFilename);
        let answers = ask(service, version, questions.collect()).await;
        for answer in answers.map_err(|status| as_cause(&status))? {
            // A file that cannot be had is replaced.
            let _ = add(&mut files, answer);
        }
        for name in &missing {
            files.add_empty(name);
        }
    }
}

/// The version of server reflection that the service has, and the names of its services.
async fn services(service: &GrpcService) -> Result<(&'static str, Vec<String>), String> {
    for version in VERSIONS {
        let question = MessageRequest::ListServices(String::new());
        match ask(service, version, vec![question]).await {
            Ok(answers) => {
                let names = answers.into_iter().flat_map(|answer| match answer {
                    MessageResponse::ListServicesResponse(list) => list.service,
                    _ => Vec::new(),
                });
                return Ok((version, names.map(|service| service.name).collect()));
            }
            Err(status) if status.code() == Code::Unimplemented => {}
            Err(status) => return Err(as_cause(&status)),
        }
    }
    Err(
        "the service does not support server reflection; register the service with a descriptor set \
         (--descriptors) or .proto files (--proto)"
            .to_owned(),
    )
}

/// Asks several questions in one exchange. Answers come in the same order.
async fn ask(
    service: &GrpcService,
    version: &'static str,
    questions: Vec<MessageRequest>,
) -> Result<Vec<MessageResponse>, Status> {
    answer_within(TIMEOUT, exchange(service, version, questions)).await
}

async fn exchange(
    service: &GrpcService,
    version: &'static str,
    questions: Vec<MessageRequest>,
) -> Result<Vec<MessageResponse>, Status> {
    let count = questions.len();
    let requests = questions.into_iter().map(|question| ServerReflectionRequest {
        message_request: Some(question),
        ..ServerReflectionRequest::default()
    });
    let requests: Vec<ServerReflectionRequest> = requests.collect();
    let request = service.request(tokio_stream::iter(requests), TIMEOUT, None);
    let codec = ProstCodec::<ServerReflectionRequest, ServerReflectionResponse>::default();
    let mut client = service.client().await?;
    let response = client
        .streaming(request, PathAndQuery::from_static(version), codec)
        .await?;
    let mut stream = response.into_inner();
    let mut answers = Vec::new();
    while answers.len() < count {
        let Some(answer) = stream.message().await? else {
            break;
        };
        let Some(answer) = answer.message_response else {
            break;
        };
        answers.push(answer);
    }
    Ok(answers)
}

fn add(files: &mut DescriptorFiles, answer: MessageResponse) -> Result<(), String> {
    match answer {
        MessageResponse::FileDescriptorResponse(response) => response
            .file_descriptor_proto
            .into_iter()
            .try_for_each(|file| files.add(file))
            .map_err(|error| error.to_string()),
        MessageResponse::ErrorResponse(error) => Err(error.error_message),
        _ => Err("the server reflection of the service returned an unexpected response".to_owned()),
    }
}
