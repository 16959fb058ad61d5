/** Orders a list that will be truncated, so that no owner can displace the items of the others. */

/** Each owner has one item before any has a second. The items of an owner keep their order. */
export function takeInTurns<T>(items: readonly T[], ownerOf: (item: T) => string): T[] {
  const turns: T[][] = [];
  for (const own of Map.groupBy(items, ownerOf).values())
    for (const [turn, item] of own.entries()) if (!turns[turn]?.push(item)) turns[turn] = [item];
  return turns.flat();
}
