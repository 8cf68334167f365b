// @ts-check
// Writes src/lib/schemas.d.ts from schemas.json, which the node's tests keep equal to the OpenAPI document.
import { readFileSync, writeFileSync } from "node:fs";
import openapiTS, { astToString } from "openapi-typescript";

const schemas = JSON.parse(readFileSync(new URL("schemas.json", import.meta.url), "utf8"));
const document = { openapi: "3.1.0", info: { title: "Troupe", version: "" }, components: { schemas } };
const types = await openapiTS(document, { rootTypes: true, rootTypesNoSchemaPrefix: true, defaultNonNullable: false, emptyObjectsUnknown: true });
writeFileSync(new URL("src/lib/schemas.d.ts", import.meta.url), astToString(types));
