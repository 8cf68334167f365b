facts:
  path_named_by: optional text
  is_in_container: bool
  has_uncounted_writes: bool
  has_slow_call: bool
  is_used: bool
