/** Sends the resources of manifests to the API, for the command line and the dashboard. */
import type { ApplyResponse, ApplyResult } from '../../api/schemas.ts';
import type { ChangePreview } from '../../changes/core/schema.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { shortName } from '../../core/base/namespaces.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import { kindsWith } from '../../core/kinds/registry.ts';
import { CodedError, withoutTitle } from '../../core/model/errors.ts';
import { scopeName } from '../../services/applications/core/scoped-names.ts';
import type { Manifest } from './parse-manifests.ts';

export interface ApplyOptions {
  readonly dryRun: boolean;
  /** From a preview of the same resources. */
  readonly basis?: string | undefined;
}

interface ApplyClient {
  applyFile(resources: readonly Resource[], options: ApplyOptions): Promise<ApplyResponse>;
}

/** Applies the resources, splitting them into several requests if they are too large for one. */
export async function applyAll(
  client: ApplyClient,
  resources: readonly Resource[],
  { basis, dryRun }: ApplyOptions,
): Promise<ApplyResponse & { readonly preview: ChangePreview }> {
  const responses: ApplyResponse[] = [];
  for (const [at, batch] of splitIntoRequests(resources).entries()) {
    const response = await client.applyFile(batch, { dryRun, basis: basis?.split('.')[at] });
    responses.push(response);
    if (!dryRun && response.items.some(({ error }) => error)) break;
  }
  const previews = responses.flatMap(({ preview }) => preview ?? []);
  const preview = {
    effects: previews.flatMap(({ effects }) => effects),
    harms: previews.flatMap(({ harms }) => harms),
    basis: previews.map((one) => one.basis).join('.'),
  };
  const services = responses.flatMap((one) => one.services ?? []);
  return { items: responses.flatMap(({ items }) => items), preview, services };
}

/** Dependencies come first, even if they end up in an earlier request. */
function splitIntoRequests(resources: readonly Resource[]): Resource[][] {
  const batches: Resource[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const resource of kindsWith(resources.map(({ kind }) => kind)).flatMap(({ kind }) =>
    resources.filter((one) => one.kind === kind),
  )) {
    const size = new TextEncoder().encode(JSON.stringify(resource)).length + 1;
    if (bytes + size > limits.requestBodyBytes - ENVELOPE_BYTES) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(resource);
    bytes += size;
  }
  return batches;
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
