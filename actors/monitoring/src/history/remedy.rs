//! The remedy that fits a cause. Pure.

use troupe_policy::OTHER;
use troupe_protocol::access::SecretName;
use troupe_protocol::api::{Remedy, RemedyAction};
use troupe_protocol::call_fault::UNKNOWN_CLIENT;
use troupe_protocol::error::Code;

use super::offer::{ActiveServer, ServerKind, StartObstacle};

/// For failed calls or health checks. Cancellations have no code.
pub fn for_server(
    server: &str,
    offer: &ActiveServer,
    code: Option<Code>,
    http_status: Option<u16>,
) -> Remedy {
    let edit = |label: &str, option: &str| {
        let advice = format!("run `troupe server set {server}` with {option}");
        Remedy::new(RemedyAction::EditServer, label, advice)
    };
    if offer.waits_for_node || code == Some(Code::ServerStays) {
        let advice = format!("start its node, or run `troupe server move {server} NODE --leave-files`");
        return Remedy::new(RemedyAction::OpenServer, "Move server", advice);
    }
    if let Some(secret) = &offer.missing_secret {
        return set_secret("Set secret", secret);
    }
    match (http_status, &offer.credentials) {
        (Some(401 | 403), Some(secret)) => return set_secret("Replace secret", secret),
        (Some(401 | 403), None) => {
            return edit("Edit credentials", "a valid --header, or --secret for OpenAPI");
        }
        (Some(300..=399 | 404 | 405 | 410), _) => return edit("Edit URL", "the right --url"),
        (Some(402 | 429), _) => {
            return Remedy::manual("Check the quota", "raise the quota or credit at the provider");
        }
        _ => {}
    }
    if let Some(undo) = &offer.undo_command
        && is_fault_of_package(code)
        && !offer.cannot_allow_hosts
    {
        let advice = format!("its package has not answered since it was changed; to go back, run `{undo}`");
        return Remedy::manual("Undo the change", advice);
    }
    if let Some(obstacle) = offer.start_obstacle
        && matches!(code, Some(Code::UpstreamUnreachable | Code::UpstreamTimeout))
        && !offer.cannot_allow_hosts
    {
        return for_start(server, obstacle);
    }
    match (code, offer.kind) {
        (Some(Code::UpstreamNeedsLogin | Code::LoginFailed), _) => Remedy::new(
            RemedyAction::LogIn,
            "Log in",
            format!("run `troupe server login {server}`"),
        ),
        (Some(Code::ToolHeld), _) => review_tool_changes(),
        (Some(Code::SecretSourceUnavailable), _) => {
            Remedy::manual("Check the secret source", "make it reachable for all nodes")
        }
        (Some(Code::MessageTooLarge), _) => Remedy::manual(
            "Raise the size limit",
            "raise upstream.message_bytes_max on all nodes",
        ),
        (Some(Code::ConnectionsFull), _) => Remedy::manual(
            "Allow more connections",
            "raise upstream.connections_per_server_max on all nodes",
        ),
        (Some(Code::NoQuorum | Code::NodeUnreachable | Code::VaultSealed), _) => check_nodes(),
        (Some(Code::SecretNotFound | Code::InvalidSecretTemplate | Code::SecretReferenceDenied), _) => edit(
            "Edit credentials",
            "a --header or --env that names a usable secret",
        ),
        (
            Some(Code::NoTransport | Code::OpenApiInvalid | Code::GrpcInvalid),
            ServerKind::Process | ServerKind::Url,
        ) => edit("Edit server", "corrected settings"),
        // The process does not start.
        (Some(Code::UpstreamUnreachable), ServerKind::Process) if offer.cannot_allow_hosts => Remedy::manual(
            "Check the sandbox",
            "run `troupe doctor` on the server's node, which names the remedies for missing user namespaces",
        ),
        (Some(Code::CommandNotFound | Code::UpstreamUnreachable), ServerKind::Process) => edit(
            "Edit command",
            "the right command after --, or repair the program",
        ),
        (Some(Code::UpstreamTimeout), ServerKind::Url) => {
            check_service("if it only needs more time, raise the server's timeout")
        }
        (None, ServerKind::Url) if http_status.is_none() => {
            check_service("first make sure that the callers send right requests and wait long enough")
        }
        (Some(Code::UpstreamUnreachable), ServerKind::Url) if http_status.is_none() => {
            check_service("if it has another address, correct the server's URL")
        }
        (_, ServerKind::Process) => {
            let advice = format!(
                "run `troupe server restart {server}`; if that does not help, see `troupe server log {server}`"
            );
            Remedy::new(RemedyAction::RestartServer, "Restart", advice)
        }
        (_, ServerKind::Url) => check_service("if others run it, tell them"),
        (_, ServerKind::Builtin) => review_calls(server),
    }
}

fn for_start(server: &str, obstacle: StartObstacle) -> Remedy {
    let advice = match obstacle {
        StartObstacle::Installation => format!(
            "see `troupe server log {server}`; correct a wrong package with `troupe server set {server}`; if its node \
             cannot reach the package registry, wait, or run `troupe server move {server} NODE`"
        ),
        StartObstacle::Sandbox => format!(
            "if a permission is wrong, remove it with `troupe server set {server} --disallow PATH`; otherwise run `troupe \
             doctor` on the server's node"
        ),
        StartObstacle::SlowStart => {
            format!("wait for its start; if that does not end, see `troupe server log {server}`")
        }
    };
    Remedy::new(RemedyAction::OpenServer, "Check the start", advice)
}

/// Whether another version of a package can be the cause: it is not installed, ends, hangs, or speaks no MCP.
fn is_fault_of_package(code: Option<Code>) -> bool {
    matches!(
        code,
        Some(
            Code::UpstreamUnreachable
                | Code::UpstreamDied
                | Code::UpstreamTimeout
                | Code::UpstreamProtocol
                | Code::CircuitOpen
        )
    )
}

/// For errors of tools: only their messages say whether the requests or the server's credentials are wrong.
pub fn review_calls(server: &str) -> Remedy {
    let advice = format!(
        "see `troupe call list --server {server}`, and correct the requests or the server's settings"
    );
    Remedy::new(RemedyAction::OpenServer, "Review calls", advice)
}

fn check_service(hint: &str) -> Remedy {
    Remedy::manual(
        "Check the service",
        format!("repair the service at the URL; {hint}"),
    )
}

pub fn set_secret(label: &str, secret: &SecretName) -> Remedy {
    if secret.source_reference().is_some() {
        return Remedy::manual(label, format!("store a valid value of {secret} at its source"));
    }
    Remedy::new(
        RemedyAction::SetSecret,
        label,
        format!("run `troupe secret set {secret}`"),
    )
    .with_target(secret.as_str())
}

/// For tools that a guard holds back.
pub fn review_tool_changes() -> Remedy {
    let advice =
        "compare the definitions with `troupe guard changes`, and accept them with `troupe guard accept`";
    Remedy::new(RemedyAction::OpenToolChanges, "Review changes", advice)
}

pub fn check_nodes() -> Remedy {
    Remedy::new(
        RemedyAction::OpenNode,
        "Check nodes",
        "see `troupe node list` and `troupe log`",
    )
}

/// For a client whose requests Troupe refuses with this code.
pub fn for_client(client: &str, code: Option<Code>) -> Remedy {
    let (label, advice) = match code {
        Some(Code::Unauthenticated) => (
            "Replace key",
            "give the client a new key from `troupe key add`, or stop the client",
        ),
        Some(Code::LimitReached) => (
            "Raise limit",
            "find the limit with `troupe limit usage`, and raise it with `troupe limit set`",
        ),
        Some(Code::UpstreamOverloaded) => (
            "Review requests",
            "find the server with `troupe call list --outcome refused`, and raise its --calls-max, or make fewer calls at once",
        ),
        Some(Code::AccessDenied | Code::Forbidden) => (
            "Review access",
            "see `troupe access matrix` and `troupe access explain`",
        ),
        Some(Code::AccountNeeded) => {
            return Remedy::manual("Log in", "the person must connect their own account");
        }
        _ => (
            "Review requests",
            "see `troupe call list --outcome refused`, and correct the client",
        ),
    };
    if [UNKNOWN_CLIENT, OTHER].contains(&client) {
        return Remedy::manual(
            "Find the client",
            "correct or stop the program that sends these requests",
        );
    }
    Remedy::new(RemedyAction::OpenClient, label, advice).with_target(client)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_that_does_not_start_gets_the_remedy_for_its_cause() {
        let mut offer = ActiveServer {
            kind: ServerKind::Process,
            ..ActiveServer::default()
        };
        let label = |offer: &ActiveServer, code| for_server("notes", offer, Some(code), None).label;
        assert_eq!(label(&offer, Code::UpstreamUnreachable), "Edit command");
        offer.start_obstacle = Some(StartObstacle::SlowStart);
        assert_eq!(label(&offer, Code::UpstreamUnreachable), "Check the start");
        offer.undo_command = Some("troupe catalog upgrade notes --undo".to_owned());
        assert_eq!(label(&offer, Code::UpstreamUnreachable), "Undo the change");
        assert_eq!(label(&offer, Code::CommandNotFound), "Edit command");
        assert_eq!(label(&offer, Code::ServerStays), "Move server");
        // The former package would not start either.
        offer.cannot_allow_hosts = true;
        assert_eq!(label(&offer, Code::UpstreamUnreachable), "Check the sandbox");
        offer.waits_for_node = true;
        assert_eq!(label(&offer, Code::PlacedElsewhere), "Move server");
    }
}
