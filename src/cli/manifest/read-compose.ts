/** Reads a Docker Compose file, with the files that it names. */
import { limits } from '../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import { formatPath, validate } from '../../core/model/validation.ts';
import { type ConvertedResource, convertCompose } from '../compose/compose.ts';
import { parseEnvFile } from '../compose/env-file.ts';
import { InterpolationError, type Variables } from '../compose/interpolate.ts';
import { filesNamedBy, type NamedFile } from '../compose/named-files.ts';
import { parseCompose } from '../compose/parse-compose.ts';
import { type ComposeFinding, ComposeFindings, Place } from '../compose/place.ts';
import type { LocalFiles, ManifestSource } from './manifest-source.ts';
import type { YamlDocument } from './yaml-documents.ts';

export interface PlacedResource {
  readonly resource: Resource;
  readonly line: number;
  /** For an artifact, the local file that `apply` uploads first (see `Manifest`). */
  readonly contentsPath?: string;
  /** The position of the resource's name. */
  readonly place: Omit<ErrorDetail, 'message'>;
}

/** Converts a Compose file to manifests. Calls `onNote` for each field that has no effect. */
export async function readCompose(
  source: ManifestSource,
  document: YamlDocument & { readonly value: Record<string, unknown> },
  onNote: (note: ErrorDetail) => void,
): Promise<Result<PlacedResource[], readonly ErrorDetail[]>> {
  const findings = new ComposeFindings();
  const place = new Place(findings);
  const variables = await readVariables(source, place);
  const file = parseCompose(document.value, variables, place);
  const files = new Map<string, string>();
  for (const named of filesNamedBy(file, place)) {
    const text = await readText(source.files, named);
    if (text !== null) files.set(named.path, text);
  }
  const context = { absolutePathOf: source.files.absolutePathOf, files, variables };
  const resources = convertCompose(file, place, context).flatMap((converted) => {
    const resource = checked(converted);
    if (resource === null) return [];
    const { path } = converted.placeOf([]);
    const { line, column } = document.placeOf(path, true);
    return { resource, line, place: { field: formatPath(path), file: source.name, line, column } };
  });
  const { notes, problems } = findings;
  if (problems.length > 0) return refused(inOrder(problems, source, document));
  for (const note of inOrder(notes, source, document)) onNote(note);
  return ok(resources);
}

/** Sorts the findings by their position in the file. */
function inOrder(
  findings: readonly ComposeFinding[],
  source: ManifestSource,
  document: YamlDocument,
): ErrorDetail[] {
  return findings
    .map(({ field, message, path }) => ({
      field,
      message,
      file: source.name,
      ...document.placeOf(path, true),
    }))
    .sort((one, other) => one.line - other.line || one.column - other.column);
}

/**
 * Returns the variables for interpolation. The user's environment takes precedence over the `.env`
 * next to the Compose file.
 */
async function readVariables(
  { files, text: compose, variables }: ManifestSource,
  place: Place,
): Promise<Variables> {
  const { TENDRIL_TOKEN: token, ...env } = variables;
  if (token && compose.includes('TENDRIL_TOKEN'))
    place.note('your TENDRIL_TOKEN is hidden from Compose files; give the service its own token');
  const text = await readText(files, { path: '.env', place, need: 'ifPresent' });
  try {
    return { ...parseEnvFile(text ?? '', env), ...env };
  } catch (error) {
    if (!(error instanceof InterpolationError)) throw error;
    place.refuse(`.env ${error.message}`);
    return env;
  }
}

/** Reads a text file, or returns null if it does not exist. */
async function readText(
  files: LocalFiles,
  { need, path, place }: NamedFile,
): Promise<string | null> {
  const type = await files.typeOf(path);
  if (type === null && need !== 'always') return null;
  if (type === 'other' && need === 'ifText') return null;
  const text = await files.readText(path, limits.configBytes);
  if (text.ok) return need === 'ifText' && text.value.includes('\0') ? null : text.value;
  if (need !== 'ifText') place.refuse(`${path} ${text.error}`);
  return null;
}

function checked({ placeOf, value }: ConvertedResource): Resource | null {
  const { schema } = kindNamed(value.kind) ?? serviceKind;
  const outcome = validate(schema, value);
  if (outcome.ok) return outcome.value;
  for (const { message, path } of outcome.error) placeOf(path).refuse(message);
  return null;
}
