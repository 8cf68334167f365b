question:
  0 Say:
    turn_id: text
    correlation_id: text
    text: text
    principal: text
  1 Read: nothing
  2 Change:
    title: optional text
    pinned: optional bool
  3 Cancel: nothing
  4 Remove: nothing
  5 Watch: nothing
  6 SayWithin:
    turn_id: text
    correlation_id: text
    text: text
    principal: text
    scope: text
  7 Decide:
    turn_id: text
    correlation_id: text
    asked: text
    is_approved: bool
    principal: text
  8 SayAbout:
    turn_id: text
    correlation_id: text
    text: text
    principal: text
    scope: text
    attachments: text
  9 SayDetailed:
    turn_id: text
    correlation_id: text
    text: text
    principal: text
    details: text
  10 Continue:
    correlation_id: text
    decision: text
    principal: text
  11 AnswerForm:
    reply: text
  12 Interrupt: nothing
part:
  0 Piece: text
  1 Event: text
answer:
  0 Ok: text
  1 Err:
  - text
  - text
