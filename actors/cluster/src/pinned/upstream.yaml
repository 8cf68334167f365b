question:
  0 Ready: nothing
  1 Request:
    method: text
    params:
      optional:
        0 Whole: text
        1 Uploaded: u128
    principal: text
    client: text
    wants_notifications: bool
    connection_key:
      profile: u8
      identity:
        0 Everybody: nothing
        1 Principal: text
        2 Session: text
    asked_in: optional u128
    log_level:
      optional:
        0 debug: nothing
        1 info: nothing
        2 notice: nothing
        3 warning: nothing
        4 error: nothing
        5 critical: nothing
        6 alert: nothing
        7 emergency: nothing
  2 Answered:
    request: u128
    number: u32
    line:
      0 Whole: text
      1 Uploaded: u128
  3 Notify:
    method: text
    params:
      optional:
        0 Whole: text
        1 Uploaded: u128
    connection_key:
      profile: u8
      identity:
        0 Everybody: nothing
        1 Principal: text
        2 Session: text
  4 List:
    kind:
      0 tools: nothing
      1 resources: nothing
      2 resource_templates: nothing
      3 prompts: nothing
    connection_key:
      profile: u8
      identity:
        0 Everybody: nothing
        1 Principal: text
        2 Session: text
  5 Logs: nothing
  6 Piece:
    upload: u128
    text: text
  7 Watch:
    uris:
      0 Whole: text
      1 Uploaded: u128
    connection_key:
      profile: u8
      identity:
        0 Everybody: nothing
        1 Principal: text
        2 Session: text
  8 Session:
    identity:
      0 Everybody: nothing
      1 Principal: text
      2 Session: text
    news:
      0 RootsChanged: nothing
      1 Ended: nothing
  9 ReadyFor:
    connection_key:
      profile: u8
      identity:
        0 Everybody: nothing
        1 Principal: text
        2 Session: text
    client: text
  10 LongCall:
    order: text
    params:
      optional:
        0 Whole: text
        1 Uploaded: u128
    asked_in: u128
    takes_questions: bool
  11 NewerEra: nothing
part:
  0 Notification: text
  1 Piece: text
  2 Question:
    number: u32
    method: text
    params: optional text
    id: text
answer:
  0 Ok:
    0 Result: text
    1 Error: text
    2 Text: text
    3 Done: nothing
    4 Failed: text
  1 Err:
    0 NotFound: text
    1 Disabled: text
    2 NoTransport: text
    3 CommandNotFound:
      command: text
      path: text
    4 Unreachable:
      server: text
      reason: text
    5 Secret:
      server: text
      reason: text
      code: text
    6 Died:
      server: text
      method: text
      reason: text
      retryable: bool
    7 DeadlineExceeded:
      server: text
      method: text
      waited_ms: u64
    8 Overloaded:
      server: text
      reason: text
    9 Cancelled:
      server: text
      method: text
    10 TooLarge:
      server: text
      bytes_max: u64
    11 Protocol:
      server: text
      reason: text
    12 ToolNotFound:
      server: text
      tool: text
    13 NoOwner:
      server: text
      reason: text
      code: text
    14 Stopped: text
    15 NeedsLogin: text
    16 CallNotFound: u64
    17 CircuitOpen:
      server: text
      retry_in_ms: u64
    18 ConnectionsFull:
      server: text
      connections_max: u64
    19 NeedsScopes:
      server: text
      scopes: text
    20 Starting:
      server: text
      output: text
    21 Denied:
      server: text
      what: text
      reason: text
    22 LimitReached:
      server: text
      reason: text
      retry_in_ms: u64
    23 Withdrawn:
      server: text
      what: text
      reason: text
    24 NeedsAccount:
      server: text
      url: text
    25 Held:
      server: text
      what: text
      reason: text
      code: text
    26 Withheld:
      server: text
      what: text
      reason: text
      code: text
    27 Rejected:
      server: text
      method: text
      reason: text
      code: text
    28 InvalidNodeMessage:
      server: text
      reason: text
    29 Throttled:
      server: text
      method: text
      reason: text
      retry_in_ms: u64
    30 CommandNotFoundOn:
      node: text
      command: text
      path: text
    31 StillRunning:
      id: text
      server: text
      tool: text
      began_at: text
      approval: optional text
      progress: optional text
    32 OutcomeUnknown:
      server: text
      tool: text
      reason: text
    33 LongCall:
      reason: text
      code: text
    34 EarlierCall:
      id: text
      server: text
      tool: text
      began_at: text
      ended_at: optional text
      has_failed: bool
      precedes_change: bool
      progress: optional text
