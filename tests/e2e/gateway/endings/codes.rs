//! The error codes that have no [case](super::cases), each with the reason.

use troupe_protocol::error::Code::{self, *};

/// These are the cause of no request's end.
#[rustfmt::skip]
pub const NO_ENDINGS: &[(&str, &[Code])] = &[
    ("only routes that administer the cluster or sign people in return them", &[
        ScimFilter, ScimPath, ScimTarget, ScimMutability, ServerExists, VersionExists, VersionNotFound,
        InvalidManifest, ServerIsBuiltIn, InvalidImport, InvalidVirtualServer, TooManyVirtualServers,
        CatalogNotFound, CatalogUnreadable, CatalogEntryNotFound, NotInstallable, InvalidSetup, ChangeTakenBack,
        RiskNotAccepted, PlanChanged, LoginCodeInvalid, KeyNotFound, LastAdminKey, InvalidName, KeyExists,
        UserNotFound, UserExists, GroupNotFound, AccessRuleNotFound, StillInUse, LimitNotFound, InvalidLimit,
        TooManyLimits, GuardNotFound, InvalidGuard, TooManyGuards, ToolChangeNotFound, InvalidSetting,
        RecordNotFound, ActorNotFound, ConfirmationMissing, TraceNotFound, NodeNotFound, NodeNameTaken,
        JoinRefused, MajorityNeeded, BackupInvalid, ClusterSettingsDiffer, NodeRunsLongCalls,
        PreconditionFailed,
    ]),
    ("they end a question before or after its calls", &[
        NothingFits, ConversationNotFound, TurnInProgress, PlannerUnavailable, ModelMissing, CallDenied,
        CallForbidden, ApprovalNotPending, TurnBudgetSpent, ContextUnavailable, TooManyConversations,
        ConversationFull, FormNotPending, ContentFiltered, ScreenNotFound, ScreenForbidden,
    ]),
    ("documents and models return them; a built-in tool's error is an error of the tool", &[
        DocumentNotFound, DocumentUnreadable, DocumentKindUnknown, DocumentExists, TooManyDocuments, SoundUnreadable,
        SoundTooLong, SpeechEndpointFailed, PictureUnreadable, PictureTooLarge, VisionEndpointFailed,
        ModelUnknown, ModelBusy, ModelUnavailable, EmbeddingEndpointFailed,
    ]),
    ("they pass on a reply, and count as an error of the tool or as a cancellation", &[
        UpstreamError, CallCancelled,
    ]),
    ("a call gets another code; these appear in warnings of lists, in questions and in administration", &[
        InvalidServerName, HiddenArgumentRequired,
    ]),
    ("the call continues, and counts by its real end", &[
        StillRunning,
    ]),
    ("the request has joined an earlier call, which counts by its own end", &[
        CallResultOutdated,
    ]),
    ("the HTTP layer refuses the request before its address is read", &[
        HeadersTooLarge,
    ]),
];

/// These leave by the same ways as the cases. `history/tests/endings.rs` counts and judges them.
#[rustfmt::skip]
pub const NOT_PROVOKED: &[(&str, &[Code])] = &[
    ("they need a broken or overloaded node, cluster or identity provider", &[
        TooManyRequests, Internal, DeadlineExceeded, ShuttingDown, CallOutcomeUnknown, CallResultLost,
        VaultSealed, IssuerUnreachable, StoreUnavailable, StoreCorrupt, RecordProtected, ActorOverloaded,
        ActorStopped, ActorFailed, NoQuorum, WriteConflict, WriteOutcomeUnknown, NodeUnreachable,
        PlacedElsewhere, PeerOverloaded, WireVersionUnsupported, NodeOutOfDate, ServerStays,
    ]),
    ("they need a second machine, a person, a long wait or a further kind of server", &[
        ApprovalNeeded, RequestTimeout, HttpsRequired, CallNotFound, LongCallNotFound,
        ApprovalNotFound, TooManyApprovals, RecordTooLarge, NoTransport, OpenApiInvalid, OpenApiUnreachable,
        GrpcInvalid, UpstreamOverloaded, LoginFailed, ConnectionsFull, InvalidSecretTemplate,
        SecretSourceUnavailable, SecretReferenceDenied,
    ]),
];
