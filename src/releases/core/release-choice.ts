/** Reads the `--to` of a rollback. */
import type { ReleaseChoice } from '../../core/model/application-requests.ts';

export const RELEASE_CHOICE_HINT =
  'expected the number of a version, at least 7 digits of a commit, or a date such as 2027-01-04 or 2027-01-04T18:30';

const DATE_PATTERN = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?)?$/;

/**
 * Undefined if `to` is missing or malformed. A date or a time stands for its last moment, so that
 * it includes a release which the history lists with that very time. `timeZone` applies to a time
 * without an offset.
 */
export function parseReleaseChoice(
  to: number | string | undefined,
  timeZone = 'UTC',
): ReleaseChoice | undefined {
  if (typeof to !== 'string') return to;
  if (/^[1-9]\d{0,5}$/.test(to)) return Number(to);
  if (/^[0-9a-f]{7,64}$/i.test(to)) return { commit: to.toLowerCase() };
  if (!DATE_PATTERN.test(to)) return undefined;
  const [offset] = /(?:Z|[+-]\d\d:\d\d)$/.exec(to) ?? [];
  const local = offset ? to.slice(0, -offset.length) : to;
  const end = `${local}${'YYYY-MM-DDT23:59:59.999'.slice(local.length)}`;
  try {
    const zone = offset === 'Z' ? 'UTC' : (offset ?? timeZone);
    return { atMs: Temporal.PlainDateTime.from(end).toZonedDateTime(zone).epochMilliseconds };
  } catch {
    return undefined; // such as the 30th of February
  }
}
