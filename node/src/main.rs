//! The `troupe` program.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// The C library's allocator takes twice as many instructions for the allocations of a proxied call.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    troupe::main()
}
