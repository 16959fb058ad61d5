/** Which seeds run. */

/**
 * The seed of CI. Every seed covers all operations and faults. This one needs few rounds,
 * and aims most of them at services with data.
 */
export const MAIN_SEED = 3068;

/** The seed of the long tier. It is odd, so the shops run the Compose project. */
export const COMPOSE_SEED = 1;

/** Parses a list such as `3,7-9`. Returns undefined for an unset or empty variable. */
export function parseNumbers(list: string | undefined): number[] | undefined {
  if (!list) return undefined;
  return list.split(',').flatMap((item) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(item) ?? [];
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0)) throw new Error(`"${item}" is not a number or a range such as 7-9`);
    return Array.from({ length }, (_, index) => Number(first) + index);
  });
}
