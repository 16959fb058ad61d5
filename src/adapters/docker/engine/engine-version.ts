/** Chooses the version of the API that the engine and this client both support. */
import type * as z from 'zod/mini';
import { CodedError } from '../../../core/model/errors.ts';
import type { versionSchema } from './engine-schemas.ts';

/** Docker 19.03 and Podman 2, the oldest versions with all calls that are used here. */
const OLDEST_API: ApiVersion = [1, 40];
/** The newest version that this client was tested with. Newer engines still support it. */
const NEWEST_API: ApiVersion = [1, 51];

type ApiVersion = readonly [major: number, minor: number];

export interface EngineVersion {
  /** `Docker 28.2.2`, `Podman 5.4.0`. */
  readonly name: string;
  readonly isPodman: boolean;
  /** The API version that both sides support, such as `1.41`. */
  readonly api: string;
  /** The version of the engine's runc, if containers can escape from it (ADR 0038). */
  readonly unsafeRunc?: string | undefined;
}

/**
 * Chooses the API version from `answer`, the response to GET /version. Throws `runtime_missing` if
 * the engine and this client have no version in common.
 */
export function chooseVersion(answer: z.output<typeof versionSchema>): EngineVersion {
  const isPodman = answer.Components?.some((component) => /podman/i.test(component.Name)) ?? false;
  const name = `${isPodman ? 'Podman' : 'Docker'} ${answer.Version}`;
  const newest = parseApiVersion(answer.ApiVersion);
  const oldest = parseApiVersion(answer.MinAPIVersion ?? answer.ApiVersion);
  if (isOlder(newest, OLDEST_API))
    throw new CodedError(
      'runtime_missing',
      `${name} supports API ${answer.ApiVersion}, but Tendril needs ${OLDEST_API.join('.')} or later`,
    );
  if (isOlder(NEWEST_API, oldest))
    throw new CodedError(
      'runtime_missing',
      `${name} requires API ${answer.MinAPIVersion} or later, but Tendril supports ${NEWEST_API.join('.')}`,
    );
  const api = (isOlder(newest, NEWEST_API) ? newest : NEWEST_API).join('.');
  return { name, isPodman, api, unsafeRunc: findUnsafeRunc(answer) };
}

/** CVE-2025-31133 was fixed in runc 1.2.8, 1.3.3 and 1.4.0-rc.3. */
function findUnsafeRunc({ Components }: z.output<typeof versionSchema>): string | undefined {
  const runc = Components?.find(({ Name }) => /\brunc\b/.test(Name));
  const [version = ''] = /\d{1,3}\.\d{1,3}\.\d{1,3}(-rc\.\d)?/.exec(runc?.Version ?? '') ?? [];
  return /^1\.([01]\.\d+|2\.[0-7]|3\.[0-2]|4\.0-rc\.[12])\b/.test(version) ? version : undefined;
}

function parseApiVersion(text: string): ApiVersion {
  const [major = 0, minor = 0] = text.split('.').map(Number);
  return [major, minor];
}

function isOlder(a: ApiVersion, b: ApiVersion): boolean {
  return a[0] !== b[0] ? a[0] < b[0] : a[1] < b[1];
}
