inquiry: list of text
answer:
  list of:
    has_original_caller: bool
    has_caller: bool
    is_delivered: bool
    progress:
      optional:
      - f64
      - optional f64
      - optional text
file_to_copy: text
is_copied: bool
changed_calls: list of text
question_inquiry:
  call: text
  answer:
    optional:
      number: u64
      is_error: bool
      text: text
open_questions:
  list of:
    number: u64
    method: text
    params: optional text
