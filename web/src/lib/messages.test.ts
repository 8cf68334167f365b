import { expect, it } from "vitest";
import { moment } from "./format";
import { plainMessage, plainWarning } from "./messages";

it.each([
  ["add.approvers[0]: `bob` is no approver (line 1 column 115)", "approvers: `bob` is no approver"],
  ["invalid request: add.in_person: expected true or false (line 1 column 9)", "invalid request: in person: expected true or false"],
  ["team.toml: rules.a.servers: expected a list (line 4 column 2)", "team.toml: rules.a.servers: expected a list (line 4 column 2)"],
  ["group `sales` does not exist; see `troupe group list`", "group `sales` does not exist"],
  ["first activate the user with `troupe user activate NAME`", "first activate the user on the Users page"],
  ["remove them with `troupe access remove ID` and `troupe limit remove NAME`", "remove them on the Access rules page and the Limits page"],
  ["run `troupe server set x --unconfined`", "run `troupe server set x --unconfined`"],
  ["End date: 2027-01-15T22:59:59.999Z.", `End date: ${moment("2027-01-15T22:59:59.999Z")}.`],
])("rewords %s", (text, plain) => expect(plainMessage(text)).toBe(plain));

it.each([
  ["rules.01MB0123456789ABCDEFGHJKMN.servers: no server matches `memory`", "an access rule: no server matches `memory`"],
  ["limits.fair.use.server: no server matches `memory`", "limit fair.use: no server matches `memory`"],
  ["example.com: no response", "example.com: no response"],
])("names the object of %s", (text, plain) => expect(plainWarning(text)).toBe(plain));
