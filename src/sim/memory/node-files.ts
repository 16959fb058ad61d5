/** In-memory config and secret files for a simulated node. */
import type { NodeFiles } from '../../ports/node-files.ts';

type Values = Readonly<Record<string, string>>;

export class MemoryNodeFiles extends Map<string, Values> implements NodeFiles {
  async write(id: string, values: Values): Promise<void> {
    this.set(id, values);
  }

  async remove(id: string): Promise<void> {
    this.delete(id);
  }
}
