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
