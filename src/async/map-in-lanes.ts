/** Works on several items at a time. After a failure, it waits for those that have started. */
export async function mapInLanes<Item, Output>(
  items: readonly Item[],
  lanes: number,
  work: (item: Item) => Promise<Output>,
): Promise<Output[]> {
  const outputs: Output[] = [];
  const errors: unknown[] = [];
  const waiting = items.entries();
  const runLane = async () => {
    for (const [at, item] of waiting) if (errors.length === 0) outputs[at] = await work(item);
  };
  await Promise.all(
    Array.from({ length: lanes }, () => runLane().catch((error) => errors.push(error))),
  );
  if (errors.length > 0) throw errors[0];
  return outputs;
}
