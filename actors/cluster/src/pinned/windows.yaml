report:
  window: u64
  person: text
  event:
    0 Heartbeat: nothing
    1 RootsChanged: nothing
    2 Closed: nothing
