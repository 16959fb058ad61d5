/**
 * The programs on a box. Unlike a plain `Host`, it knows volumes, crashes bad releases and
 * completes migrations.
 */
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import type { StartRequest } from '../../ports/runtime.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { Host, type SimulatedRuntime } from '../runtime.ts';
import type { Box } from './box.ts';
import { memberOf } from './shop-application.ts';
import { checkSettings } from './shop-settings.ts';
import type { ShopWorld } from './shop-world.ts';

const TOTAL = { cpuMilli: 4_000, memoryBytes: 2 ** 32, diskBytes: 2 ** 36 };
const CRASHES_AFTER_MS = 1_000;
const MIGRATION_MS = 4_000;

export interface ShopProgram {
  readonly box: Box;
  readonly assignment: Assignment;
  /** The `source` of its volume, if it has one. */
  readonly volume: string | undefined;
  readonly isCrashing: boolean;
  /** Its payment key and its tax rate, if it has them. */
  readonly settings: readonly string[];
}

export class ShopHost extends Host {
  /** The agent that is copying or replacing the database's files under a hold. */
  holder: AgentDriver | null = null;
  readonly #world: ShopWorld;
  readonly #box: Box;
  /** By instance, as of its last start. */
  readonly #programs = new Map<string, ShopProgram>();

  constructor(world: ShopWorld, box: Box) {
    const { clock, knobs, random, trace } = world;
    super(
      { clock, random, trace, checkStart: (_, id) => this.#starts(id) },
      { name: box.name, total: TOTAL, startMs: knobs.startMs, startFailureRate: 0 },
    );
    this.#world = world;
    this.#box = box;
  }

  /** Those that run now. */
  programs(): readonly ShopProgram[] {
    return this.running().flatMap((id) => this.#programs.get(id) ?? []);
  }

  checkHold({ id, service }: Assignment, event: string): void {
    if (!this.#isHeld(service)) return;
    const problem = `${id} ${event} on ${this.#box.name} while its volume is held`;
    this.#world.fail(new SimulationFailure(`volumes/hold-keeps-writers-out: ${problem}`));
  }

  #isHeld(service: string): boolean {
    return service === 'db' && this.holder !== null && this.holder === this.#box.agent;
  }

  /** Whether neither a hold nor a fault of the machine keeps the service from starting. */
  canStart(service: string): boolean {
    if (this.findings.DiskUnwritable !== undefined || this.#isHeld(service)) return false;
    const needsEngine = service === 'db' && this.#world.knobs.databaseRuntime === 'container';
    return !needsEngine || (!this.isEngineDown && this.engineHang === null);
  }

  override start(runtime: SimulatedRuntime, request: StartRequest): Promise<readonly Endpoint[]> {
    const { assignment, secrets, volumes } = request;
    const box = this.#box;
    const crashesAt = assignment.spec.env.CRASHES_AT;
    const isCrashing = crashesAt === 'everywhere' || crashesAt === box.site?.name;
    this.#programs.set(assignment.id, {
      box,
      assignment,
      volume: volumes?.[0]?.source,
      isCrashing,
      settings: [secrets?.env.PAYMENT_KEY, assignment.spec.env.VAT].flatMap((one) => one ?? []),
    });
    return super.start(runtime, request);
  }

  override stop(runtime: SimulatedRuntime, id: string, graceMs: number): Promise<void> {
    const program = this.programs().find(({ assignment }) => assignment.id === id);
    const { application, uptime } = this.#world;
    if (program) this.checkHold(program.assignment, 'is stopped');
    if (program) (memberOf(program.assignment.service) ? application : uptime).checkStop(program);
    return super.stop(runtime, id, graceMs);
  }

  #starts(id: string): void {
    const program = this.#programs.get(id);
    if (!program) return;
    this.checkHold(program.assignment, 'starts');
    this.#world.sales.checkStart(program);
    checkSettings(this.#world, program);
    const member = memberOf(program.assignment.service);
    if (member) this.#world.application.checkStart(program);
    if (program.isCrashing) this.#world.clock.startTimer(CRASHES_AFTER_MS, () => this.crash(id));
    else if (member === 'migrate')
      this.#world.clock.startTimer(MIGRATION_MS, () => this.#completeMigration(program));
  }

  #completeMigration(program: ShopProgram): void {
    if (!this.programs().includes(program)) return;
    this.#world.application.noteMigration(program);
    this.exit(program.assignment.id, 0);
  }
}
