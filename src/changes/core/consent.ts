/**
 * How a person accepts a harm: by naming it in the repeated request, or in the manifest.
 *
 *  - changes/consent-is-specific: Consent to a harm at some sites covers no other harm, and no
 *    other site. Only a bare name, such as `data:shop/cache`, covers all sites.
 */
import { listNames } from '../../core/base/list-names.ts';
import { textHash } from '../../core/base/text-hash.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import type { Harm } from './harms.ts';

/** More sites than this are named by a hash, so that the name fits into a header. */
const SITES_IN_NAME = 5;

/** Such as `stop:shop@graz+ulm`. */
function codeOf({ name, sites }: Harm): string {
  const where =
    sites.length > SITES_IN_NAME
      ? `${sites.length}-sites-${textHash([sites.join()]).toString(36)}`
      : sites.join('+');
  return `${name}@${where}`;
}

/** Names a harm for a user who may not read the service that it concerns. */
export function hideCode(code: string): string {
  return `hidden:${textHash([code]).toString(36)}`;
}

export function isAccepted(harm: Harm, codes: readonly string[]): boolean {
  const code = codeOf(harm);
  if ([harm.name, code, hideCode(code)].some((one) => codes.includes(one))) return true;
  const sites = codes.flatMap((one) =>
    one.startsWith(`${harm.name}@`) ? one.slice(harm.name.length + 1).split('+') : [],
  );
  return harm.sites.every((site) => sites.includes(site));
}

export function describeHarm(harm: Harm): ErrorDetail {
  const { name, sites, text } = harm;
  const message = name.startsWith('stop:')
    ? `${name.slice('stop:'.length)} would stop at ${listNames(sites)}. ${text}`.trim()
    : `At ${listNames(sites)}: ${text}`;
  return { field: codeOf(harm), message };
}

export function refuseHarms(harms: readonly Harm[]): RequestRefusal {
  return { code: 'needs_consent', what: '', details: harms.map(describeHarm) };
}
