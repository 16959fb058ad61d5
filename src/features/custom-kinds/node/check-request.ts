/**
 * The leader's checks of a custom kind and its resources. They may differ between versions, so the
 * state machine repeats none of them (kinds/replay-validates-nothing).
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { digestOfKind, digestOfSchema, schemaOfKind } from '../../../core/kinds/custom/rules.ts';
import { type DefinitionSpec, wordsOfKind } from '../../../core/kinds/custom/schema.ts';
import { KINDS } from '../../../core/kinds/registry.ts';
import type { ErrorDetail } from '../../../core/model/errors.ts';
import type { RequestRefusal, ResourceRequest } from '../../../core/model/requests.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { PreparationContext } from '../../../drivers/orchestrator/request-checker.ts';
import { compileSchema } from './json-schema.ts';

type Checked = Result<ResourceRequest, RequestRefusal>;

/** What commands and audit records call things that have no manifest, with the abbreviations. */
const OTHER_WORDS =
  'cert certificate child cl cluster enrolment ev event image inst instance no node object op operation orchestrator rep replica run token trace vol volume';

const RESERVED_WORDS: ReadonlySet<string> = new Set([
  ...KINDS.flatMap(({ plural, short, singular }) => [singular, plural, ...short]),
  ...OTHER_WORDS.split(' ').flatMap((word) => [word, `${word}s`]),
]);

export async function checkDefinition(
  request: ResourceRequest,
  { parts = [], state }: PreparationContext,
): Promise<Checked> {
  const { name } = request;
  const spec = request.spec as DefinitionSpec; // the API has parsed it
  const word = wordsOfKind(name, spec).find((one) => RESERVED_WORDS.has(one));
  if (word) return refuseRequest('conflict', `the name ${word} is built in; choose another`);
  const compiled = compileSchema(spec.schema);
  if (!compiled.ok) return refuseManifest(compiled.error);
  const checkedAgainst = digestOfKind(state, name);
  // The resources of the same change come after their kind, and are checked with the new schema.
  const replaced = new Set(
    parts.flatMap((one) => (one.type === 'applyResource' && one.kind === name ? one.name : [])),
  );
  const existing = isEqual(schemaOfKind(state, name), spec.schema) ? [] : state.resourcesOf(name);
  const details: ErrorDetail[] = [];
  for (const record of existing) {
    if (details.length === limits.errorDetails) break;
    await nextTurn(); // thousands of resources must not delay heartbeats
    const [first] = replaced.has(record.name) ? [] : compiled.value(record.spec);
    if (first)
      details.push({ field: `${name}/${record.name}`, message: `${first.field} ${first.message}` });
  }
  if (details.length === 0) return ok({ ...request, checkedAgainst });
  return refused({ code: 'schema_conflict', what: `kind ${name}`, details });
}

export function checkResource(request: ResourceRequest, { state }: PreparationContext): Checked {
  const schema = schemaOfKind(state, request.kind);
  if (!schema) return refuseRequest('unknown_kind', request.kind);
  const compiled = compileSchema(schema);
  const findings = compiled.ok ? compiled.value(request.spec) : compiled.error;
  if (findings.length > 0) return refuseManifest(findings);
  return ok({ ...request, checkedAgainst: digestOfSchema(state, request.kind) });
}

function refuseManifest(findings: readonly ErrorDetail[]): Checked {
  const details = findings.map(({ field, message }) => ({ field, message }));
  return refused({ code: 'invalid_manifest', what: '', details });
}
