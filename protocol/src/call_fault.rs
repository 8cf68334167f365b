//! On whose side a request went wrong that ended without its result.

use crate::call_record::CallRecordOutcome;
use crate::error::Code;

/// The client of requests without a key that the node knows, or knew.
pub const UNKNOWN_CLIENT: &str = "_unknown";

/// On whose side a request that ended without its result went wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Fault {
    /// The server failed, was too slow, or is set up wrongly.
    Server,
    /// The request was wrong, or its caller may not make it.
    Caller,
    /// A node or the cluster is overloaded or has failed.
    Troupe,
}

/// `None` if the caller got its result, or if the ending is a normal step of the protocol, which is counted but never judged.
pub fn fault(outcome: CallRecordOutcome, code: Option<Code>) -> Option<Fault> {
    match (outcome, code) {
        (CallRecordOutcome::Answered, _) => None,
        (_, Some(code)) => fault_of(code),
        (CallRecordOutcome::Refused, None) => Some(Fault::Caller),
        // Callers give up on servers that do not answer.
        (CallRecordOutcome::ToolError | CallRecordOutcome::Cancelled | CallRecordOutcome::Lost, None) => {
            Some(Fault::Server)
        }
    }
}

/// Without a wildcard, so that each new code gets a decision.
#[rustfmt::skip]
fn fault_of(code: Code) -> Option<Fault> {
    use Code::*;
    match code {
        // Clients continue by themselves. A 405 tells them that the address has no stream.
        ProtocolStep | SignInNeeded | MethodNotAllowed | StillRunning | CallResultOutdated | ApprovalNeeded => None,
        MalformedJson | InvalidField | NotFound | BodyTooLarge | UnsupportedMediaType | ForeignOrigin
        | RequestTimeout | NotAcceptable | HeadersTooLarge | HttpsRequired | InvalidServerName
        | ServerNotFound | ServerDisabled | VirtualServerNotFound | CallNotFound | ToolNotFound
        | AccountNeeded | TooManyLongCalls | LongCallNotFound | Unauthenticated | Forbidden | AccessDenied
        | LimitReached | ApprovalRejected | ApprovalNotFound | TooManyApprovals | GuardRefused
        | ArgumentsInvalid | RecordTooLarge | UpstreamOverloaded => Some(Fault::Caller),
        // A held tool and a missing secret fail every caller until an administrator attends to the server.
        NoTransport | HiddenArgumentRequired | OpenApiInvalid | OpenApiUnreachable | GrpcInvalid
        | UpstreamUnreachable | UpstreamDied | UpstreamTimeout | UpstreamProtocol
        | UpstreamError | CommandNotFound | CallCancelled | MessageTooLarge | UpstreamNeedsLogin | CircuitOpen
        | LoginFailed | ConnectionsFull | SecretNotFound | InvalidSecretTemplate | ToolHeld
        | SecretSourceUnavailable | SecretReferenceDenied | ServerStays => Some(Fault::Server),
        TooManyRequests | Internal | DeadlineExceeded | ShuttingDown | CallOutcomeUnknown | CallResultLost
        | VaultSealed | IssuerUnreachable | StoreUnavailable | StoreCorrupt | RecordProtected
        | ActorOverloaded | ActorStopped | ActorFailed | NoQuorum | WriteConflict | WriteOutcomeUnknown
        | NodeUnreachable | PlacedElsewhere | PeerOverloaded | WireVersionUnsupported | NodeOutOfDate => Some(Fault::Troupe),
        // These end no request to a server. If one does, that is a defect.
        ScimFilter | ScimPath | ScimTarget | ScimMutability | PreconditionFailed | ServerExists | VersionExists | VersionNotFound
        | InvalidManifest | ServerIsBuiltIn | InvalidImport | InvalidVirtualServer | TooManyVirtualServers
        | CatalogNotFound | CatalogUnreadable | CatalogEntryNotFound | NotInstallable | InvalidSetup
        | ChangeTakenBack | RiskNotAccepted | PlanChanged | LoginCodeInvalid | KeyNotFound | LastAdminKey | InvalidName
        | KeyExists | UserNotFound | UserExists | GroupNotFound | AccessRuleNotFound | StillInUse
        | LimitNotFound | InvalidLimit | TooManyLimits | GuardNotFound | InvalidGuard | TooManyGuards
        | ToolChangeNotFound | NothingFits | ConversationNotFound | TurnInProgress | PlannerUnavailable
        | ModelMissing | CallDenied | CallForbidden | ApprovalNotPending | TurnBudgetSpent
        | ContextUnavailable | TooManyConversations | ConversationFull | FormNotPending | ContentFiltered
        | ScreenNotFound | ScreenForbidden | InvalidSetting | RecordNotFound | DocumentNotFound
        | DocumentUnreadable | DocumentKindUnknown | DocumentExists | TooManyDocuments | ActorNotFound | ConfirmationMissing
        | TraceNotFound | NodeNotFound | NodeNameTaken | JoinRefused | MajorityNeeded | BackupInvalid
        | ClusterSettingsDiffer | NodeRunsLongCalls | SoundUnreadable | SoundTooLong | SpeechEndpointFailed | PictureUnreadable
        | PictureTooLarge | VisionEndpointFailed | ModelUnknown | ModelBusy | ModelUnavailable
        | EmbeddingEndpointFailed => Some(Fault::Troupe),
    }
}
