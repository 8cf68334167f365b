question:
  0 CompactAll: nothing
  1 Sweep: nothing
  2 Compact: nothing
  3 CompactIfDue: nothing
answer:
  list of:
    node_name: text
    bytes_before: u64
    bytes_after: u64
    write_pause_ms: u64
    remaining: list of text
