/** Reads and applies manifests with the code of `tendril apply`. */

import type { ApplyResponse } from '../../../src/api/schemas.ts';
import type { ChangePreview } from '../../../src/changes/core/schema.ts';
import { type ApplyOptions, applyAll } from '../../../src/cli/manifest/apply-all.ts';
import type { LocalFiles } from '../../../src/cli/manifest/manifest-source.ts';
import { parseManifests } from '../../../src/cli/manifest/parse-manifests.ts';
import { formatDetail } from '../../../src/cli/texts/error-details.ts';
import { limits } from '../../../src/core/base/limits/limits.ts';
import { formatBytes } from '../../../src/core/base/quantity.ts';
import { refused } from '../../../src/core/base/result.ts';
import type { Resource } from '../../../src/core/kinds/kind.ts';
import { encodeResource } from '../../../src/core/kinds/registry.ts';
import { CodedError, type ErrorDetail } from '../../../src/core/model/errors.ts';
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
    const manifests = await parseManifests([source], onNote, namespace, { listKinds });
    return { resources: manifests.map(({ resource }) => resource), notes };
  } catch (error) {
    if (error instanceof CodedError) return error;
    throw error;
  }
}

async function listKinds(): Promise<string[]> {
  // Without the list, the editor still has to show the errors of the text.
  const response = await request<{ items: Resource['metadata'][] }>('/v1/resources').catch(
    () => null,
  );
  return response?.items.map(({ name }) => name) ?? [];
}

/** Without a `preview` to confirm, this is a dry run. Throws a `RequestError`. */
export function applyResources(resources: readonly Resource[], preview?: ChangePreview) {
  const applyFile = (batch: readonly Resource[], { basis }: ApplyOptions) =>
    request<ApplyResponse>(`/v1/apply?${preview ? `basis=${basis}` : 'dryRun=true'}`, {
      body: { resources: batch.map(encodeResource) },
      accepted: preview?.harms ?? [],
    });
  return applyAll({ applyFile }, resources, { dryRun: !preview, basis: preview?.basis });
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
