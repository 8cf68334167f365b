question:
  0 Borrow:
    borrower:
      node: text
      start: u64
    number: u64
    units: u64
    expected: u64
    closed:
      list of:
        number: u64
        spent:
          list of:
            age_ms: u64
            units: u64
  1 Hold:
    borrower:
      node: text
      start: u64
    number: u64
    places: u64
    more: u64
  2 Usage: nothing
  3 Renewal: nothing
  4 Spend:
    borrower:
      node: text
      start: u64
    number: u64
    units: u64
answer:
  0 Lent:
    units: u64
    lasts_ms: u64
  1 Refused:
    retry_after_ms: u64
  2 UnknownLimit: nothing
  3 InUse:
    units: u64
  4 Renewal:
    units: u64
    renewed_in_ms: u64
inquiry:
  0 GiveBack:
    key: text
  1 Age:
    key: text
    revision: u64
answer to an inquiry:
  0 Nothing: nothing
  1 Loans:
    borrower:
      node: text
      start: u64
    closed:
      list of:
        number: u64
        spent:
          list of:
            age_ms: u64
            units: u64
  2 Places:
    borrower:
      node: text
      start: u64
    number: u64
    places: u64
    more: u64
  3 Age:
    ms: u64
