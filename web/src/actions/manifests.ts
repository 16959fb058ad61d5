/** Reads and applies manifests with the code of `tendril apply`. */

import type { ApplyResult } from '../../../src/api/schemas.ts';
import { applyAll } from '../../../src/cli/manifest/apply-all.ts';
import type { LocalFiles } from '../../../src/cli/manifest/manifest-source.ts';
import { parseManifests } from '../../../src/cli/manifest/parse-manifests.ts';
import { formatDetail } from '../../../src/cli/texts/error-details.ts';
import { limits } from '../../../src/core/base/limits/limits.ts';
import { formatBytes } from '../../../src/core/base/quantity.ts';
import { refused } from '../../../src/core/base/result.ts';
import type { Resource } from '../../../src/core/kinds/kind.ts';
import { encodeResource } from '../../../src/core/kinds/registry.ts';
import { CodedError, type ErrorDetail } from '../../../src/core/model/errors.ts';
import type { VolumeView } from '../../../src/core/model/views/views.ts';
import {
  type DataRisk,
  findDataRisks,
  findKeptVolumeRisks,
  membersOfService,
  type NamedMembers,
  namesOfUsed,
} from '../../../src/services/applications/cli/data-risks.ts';
import type { ApplicationView } from '../../../src/services/applications/core/view-schema.ts';
import { request } from '../api/client.ts';
import { RequestError } from '../api/error.ts';

export interface ManifestText {
  /** The file name, or null if the user has typed the text. */
  readonly name: string | null;
  readonly text: string;
}

export interface ParsedManifests {
  readonly resources: readonly Resource[];
  /** Fields of a Compose file that have no effect. */
  readonly notes: readonly string[];
}

const DETAILS_SHOWN = 20;

const NO_FILES: LocalFiles = {
  typeOf: async () => null,
  readText: async () =>
    refused(
      'is a local file, which the dashboard cannot read: paste its contents into the manifest, or use tendril apply -f',
    ),
};

/** Throws a `RequestError`. */
export async function readManifestFile(file: File): Promise<ManifestText> {
  if (file.size > limits.manifestBytes) throw asRequestError(tooLarge());
  return { name: file.name, text: await file.text() };
}

/** Parses and validates a manifest. Throws a `RequestError` that gives the line of each mistake. */
export async function parseManifestText(
  manifest: ManifestText,
  namespace: string,
): Promise<ParsedManifests> {
  const parsed = await parse(manifest, namespace);
  if (parsed instanceof CodedError) throw asRequestError(parsed);
  return parsed;
}

export async function findManifestErrors(text: string, namespace: string) {
  const parsed = await parse({ name: null, text }, namespace);
  if (!(parsed instanceof CodedError)) return [];
  return parsed.details.length > 0 ? parsed.details : [{ field: '', message: parsed.message }];
}

async function parse({ name, text }: ManifestText, namespace: string) {
  if (text.length > limits.manifestBytes) return tooLarge();
  const notes: string[] = [];
  const source = { name: name ?? 'manifest', text, files: NO_FILES, variables: {} };
  try {
    const onNote = (note: ErrorDetail) => notes.push(formatDetail(note));
    const manifests = await parseManifests([source], onNote, namespace);
    return { resources: manifests.map(({ resource }) => resource), notes };
  } catch (error) {
    if (error instanceof CodedError) return error;
    throw error;
  }
}

/** Throws a `RequestError`. */
export function applyResources(resources: readonly Resource[], isDryRun: boolean) {
  const apply = async (batch: readonly Resource[]) => {
    const body = { resources: batch.map(encodeResource) };
    return (await request<{ items: ApplyResult[] }>(`/v1/apply?dryRun=${isDryRun}`, { body }))
      .items;
  };
  return applyAll({ apply }, resources, isDryRun);
}

/** The risks that `tendril apply` would ask about, from the results of a dry run. */
export async function readDataRisks(results: readonly ApplyResult[]): Promise<DataRisk[]> {
  const changes = results.filter(({ effect, kind }) =>
    kind === 'Application' ? effect !== 'unchanged' : kind === 'Service' && effect === 'changed',
  );
  if (changes.length === 0) return [];
  const { items } = await request<{ items: VolumeView[] }>('/v1/volumes').catch(
    (error: unknown) => {
      if (error instanceof RequestError && error.code === 'forbidden') return { items: [] };
      throw error;
    },
  );
  const used = namesOfUsed(items);
  return changes.flatMap(({ after, before, kind, name }) => {
    if (!after) return [];
    const membersOf = ({ spec }: typeof after): NamedMembers => {
      if (kind === 'Service') return membersOfService(name, spec);
      const { resources, source } = spec as ApplicationView['spec']; // the kind is Application
      return { name, resources, isPerSiteProject: source !== undefined };
    };
    return before
      ? findDataRisks(membersOf(before), membersOf(after), used, { includesHostPaths: true })
      : findKeptVolumeRisks(membersOf(after), used);
  });
}

function tooLarge(): CodedError {
  return new CodedError('too_large', `a manifest has at most ${formatBytes(limits.manifestBytes)}`);
}

function asRequestError({ code, message, hint, details }: CodedError): RequestError {
  const withLine = ({ field, line, message }: ErrorDetail) => ({
    field: [line && `line ${line}`, field].filter(Boolean).join(': ') || 'manifest',
    message,
  });
  const shown = details.slice(0, DETAILS_SHOWN).map(withLine);
  return new RequestError({ code, message, hint: shown.length > 0 ? '' : hint, details: shown });
}
