#!/usr/bin/env node
// Runs the program that npm installed for this machine.
let program;
try {
  program = require.resolve(`troupe-mcp-${process.platform}-${process.arch}/troupe`);
} catch {
  console.error(
    `troupe-mcp: no program for ${process.platform} on ${process.arch}. ` +
      "There are programs for Linux with glibc on x64 and arm64; npm leaves them out with --omit=optional.",
  );
  process.exit(1);
}

process.execve(program, [program, ...process.argv.slice(2)], process.env);
