/**
 * The tills sell, and a ledger outside of Tendril records each sale that a database acknowledges.
 *
 *  - shops/no-lost-sale: Every acknowledged sale is in the database of its own shop. So a database
 *    never starts without the earlier sales, and a shop never has two databases.
 */
import { must } from '../../core/base/assert.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { connect } from './routing.ts';
import type { ShopProgram } from './shop-host.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';

export class Sales {
  acknowledged = 0;
  refused = 0;
  readonly #world: ShopWorld;
  readonly #ledger = new Map<Site, number[]>();

  constructor(world: ShopWorld) {
    this.#world = world;
  }

  countAt(site: Site): number {
    return this.#ledger.get(site)?.length ?? 0;
  }

  /** Each running till tries one sale. */
  sell(): void {
    for (const site of this.#world.sites)
      for (const till of this.#world.programsAt(site, 'till')) {
        const db = connect(this.#world, till, 'db', this.acknowledged + this.refused);
        if (db) this.#write(site, db);
        else this.refused += 1;
      }
  }

  /** Call it before the program counts as running. */
  checkStart(program: ShopProgram): void {
    const { assignment, box, volume } = program;
    if (volume === undefined) return;
    const [rival] = this.#world.programsAt(must(box.site, 'a site'), assignment.service);
    if (rival)
      this.#fail(
        `${assignment.id} starts on ${box.name} while ${rival.assignment.id} runs on ${rival.box.name}`,
      );
    if (assignment.service === 'db') this.#checkContents(program);
  }

  checkDatabases(): void {
    for (const site of this.#world.sites)
      for (const db of this.#world.programsAt(site, 'db')) this.#checkContents(db);
  }

  #write(site: Site, { assignment, box, volume = '' }: ShopProgram): void {
    this.acknowledged += 1;
    box.volumes.salesIn(volume).push(this.acknowledged);
    const ledger = this.#ledger.get(site) ?? [];
    ledger.push(this.acknowledged);
    this.#ledger.set(site, ledger);
    if (box.site !== site)
      this.#fail(`a sale of ${site.name} was written to ${assignment.id} on ${box.name}`);
  }

  #checkContents({ assignment, box, volume = '' }: ShopProgram): void {
    const stored = new Set(box.volumes.salesIn(volume));
    const sales = this.#ledger.get(must(box.site, 'a site')) ?? [];
    const missing = sales.filter((sale) => !stored.has(sale));
    if (missing.length > 0)
      this.#fail(
        `${assignment.id} on ${box.name} lacks ${missing.length} of ${sales.length} sales`,
      );
  }

  #fail(problem: string): void {
    this.#world.fail(new SimulationFailure(`shops/no-lost-sale: ${problem}`));
  }
}
