/** Sends the resources of manifests to the API, for the command line and the dashboard. */
import type { ApplyResult } from '../../api/schemas.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { shortName } from '../../core/base/namespaces.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import { KINDS } from '../../core/kinds/registry.ts';
import { CodedError, withoutTitle } from '../../core/model/errors.ts';
import { scopeName } from '../../services/applications/core/scoped-names.ts';
import type { Manifest } from './parse-manifests.ts';

interface ApplyClient {
  apply(
    resources: readonly Resource[],
    options: { readonly dryRun: boolean },
  ): Promise<readonly ApplyResult[]>;
}

/** Applies the resources, splitting them into several requests if they are too large for one. */
export async function applyAll(
  client: ApplyClient,
  resources: readonly Resource[],
  dryRun: boolean,
): Promise<ApplyResult[]> {
  const results: ApplyResult[] = [];
  let batch: Resource[] = [];
  let bytes = 0;
  // Sort the resources so that dependencies come first, even if they end up in different requests.
  for (const resource of KINDS.flatMap(({ kind }) =>
    resources.filter((one) => one.kind === kind),
  )) {
    const size = new TextEncoder().encode(JSON.stringify(resource)).length + 1;
    if (batch.length > 0 && bytes + size > limits.requestBodyBytes - ENVELOPE_BYTES) {
      results.push(...(await client.apply(batch, { dryRun })));
      batch = [];
      bytes = 0;
    }
    batch.push(resource);
    bytes += size;
  }
  if (batch.length > 0) results.push(...(await client.apply(batch, { dryRun })));
  return results;
}

const ENVELOPE_BYTES = 64;

/** Throws an error with the details of all refused resources and their files. */
export function refuse(results: readonly ApplyResult[], manifests: readonly Manifest[]): void {
  const refused = results.flatMap((result) =>
    result.effect === 'refused' && result.error
      ? [{ kind: result.kind, name: result.name, error: result.error }]
      : [],
  );
  const [first] = refused;
  if (!first) return;
  const details = refused.flatMap(({ kind, name, error }) => {
    const manifest = manifests.find(
      ({ resource }) => resource.kind === kind && resource.metadata.name === name,
    );
    // The first line of the error already has the title.
    const message = withoutTitle(first.error.code, error.message) || error.message;
    const own = error.details.length > 0 ? error.details : [{ field: '', message }];
    const isNamed =
      error.details.length === 0 && message.startsWith(`${kind.toLowerCase()} ${name} `);
    return own.map((detail) => ({
      ...detail,
      ...(manifest && placeOf(manifest, `${detail.field} ${detail.message}`)),
      field: detail.field ? `${name}: ${detail.field}` : isNamed ? '' : name,
    }));
  });
  throw new CodedError(
    first.error.code,
    refused.map(({ kind, name }) => `${kind.toLowerCase()}/${name}`).join(', '),
    details,
  );
}

/** The position of the first member that the message names, or else of the manifest itself. */
function placeOf(manifest: Manifest, message: string): Pick<Manifest, 'file' | 'line'> {
  const application = shortName(manifest.resource.metadata.name);
  const nameOf = ({ resource }: Manifest) =>
    scopeName(application, shortName(resource.metadata.name));
  const [{ file, line } = manifest] = message
    .split(/[^\w-]+/)
    .flatMap((word) => manifest.members?.findLast((member) => nameOf(member) === word) ?? []);
  return { file, line };
}
