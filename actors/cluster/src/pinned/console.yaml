versions:
  map from: i64
  to: i64
rows:
- list of:
    step_s: i64
    at_s: i64
    origin: i64
    id: i64
    version: i64
    node: text
    series:
      server: text
      tool: text
      client: text
      outcome:
        0 answered: nothing
        1 tool_error: nothing
        2 refused: nothing
        3 cancelled: nothing
        4 lost: nothing
      error: text
    durations:
      map from: u8
      to: u64
- bool
interrupted_calls:
  running: u32
  repeated: u32
  lost: u32
