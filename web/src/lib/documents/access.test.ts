import { expect, test } from "vitest";
import { changeOfRights, collectionNameOf, mayRemove, readersOf } from "./access";

const drafts = { name: "drafts", owner: "ada", shared: false, readers: [], writers: [], may_write: true, may_manage: true, documents: 1 };
const staff = { ...drafts, name: "staff", shared: true, may_write: false, may_manage: false };
const offers = { ...drafts, name: "offers", readers: ["group:sales"] };
const leases = { ...drafts, name: "leases", may_manage: false };
const collections = [staff, drafts, offers, leases];

test("shared and private documents are distinguished", () => {
  expect(readersOf({ collection: "staff" }, collections)).toBe("Shared with everyone");
  expect(readersOf({ collection: "offers" }, collections)).toBe("Shared");
  expect(readersOf({ collection: "leases" }, collections)).toBe("Shared");
  expect(readersOf({ collection: "drafts" }, collections)).toBe("Private");
  expect(readersOf({ collection: "personal" }, collections)).toBe("Private");
  expect(collectionNameOf({ collection: "staff" })).toBe("staff");
  expect(collectionNameOf({ collection: "personal" })).toBeNull();
});

test("personal documents can be removed, and those of collections that the person may write", () => {
  const removable = ["personal", "staff", "drafts", "leases", "unknown"].filter((collection) => mayRemove({ collection }, collections));
  expect(removable).toEqual(["personal", "drafts", "leases"]);
});

test("a change of rights names each caller at most once", () => {
  const before = { readers: ["user:ada", "user:bob", "everyone"], writers: ["user:eve", "group:sales"] };
  const after = { readers: ["user:ada", "user:bob", "user:eve"], writers: ["user:bob", "group:sales"] };
  expect(changeOfRights(before, after)).toEqual({ add_readers: ["user:eve"], add_writers: ["user:bob"], remove: ["everyone"] });
  expect(changeOfRights(before, before)).toEqual({ add_readers: [], add_writers: [], remove: [] });
});
