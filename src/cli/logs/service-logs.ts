/**
 * Follows all instances of a service, at any depth of the tree. Where one instance stands for
 * several in a cluster, as for the sites of a region, that cluster is asked for its instances.
 */
import { shownIds } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { InstanceState } from '../../core/model/instance-state.ts';
import type { InstanceView } from '../../core/model/views/views.ts';
import { listServices } from '../../services/applications/cli/application-client.ts';
import type { ApiClient } from '../api/api-client.ts';
import { follow } from '../api/follow.ts';
import type { Reference } from '../kinds.ts';
import type { Shell } from '../shell.ts';
import {
  entriesOf,
  followOutput,
  LogPrinter,
  type LogSelection,
  warnOfRetry,
} from './log-printer.ts';

/** In these states an instance has no output yet, because its node has not begun to start it. */
const UNSTARTED: ReadonlySet<InstanceState> = new Set([
  'REQUESTED',
  'SCHEDULED_CLUSTER',
  'SCHEDULED_NODE',
  'REFUSED',
]);
/** An instance in one of these states does not run again. */
const LEAVING: ReadonlySet<InstanceState> = new Set(['STOPPING', 'TERMINATED']);

/** Follows all current and future instances. Resolves when the last service is deleted. */
export async function followService(
  client: ApiClient,
  shell: Shell,
  { kind, name }: Reference,
  selection: LogSelection,
): Promise<void> {
  const services = new Set(
    kind === 'service' ? [(await client.service(name)).name] : await listServices(client, name),
  );
  const followers = new Followers(client, new LogPrinter(shell), selection);
  const patience = { lost: () => {}, isPatient: () => true };
  for await (const message of follow(client, ['service', 'instance'], patience)) {
    if (message.kind === 'synced' && followers.synced() === 0)
      shell.stderr.write(`No instance of ${name} has started yet.\n`);
    if (message.kind === 'service') {
      if (kind === 'application' && message.view?.application === name) services.add(message.name);
      if (message.view === null && services.delete(message.name) && services.size === 0) break;
    }
    if (message.kind !== 'instance') continue;
    if (message.view === null) followers.removed(message.name);
    else if (services.has(message.view.service)) followers.changed(message.view);
  }
  await followers.finish();
  shell.stderr.write(`${name} was deleted.\n`);
}

/** Follows the output of the instances that one orchestrator's watch reports. */
class Followers {
  readonly #client: ApiClient;
  readonly #printer: LogPrinter;
  readonly #selection: LogSelection;
  readonly #open = new Map<string, Promise<void>>();
  /**
   * The clients of the clusters whose own instances are followed, by the id that they have here.
   */
  readonly #below = new Map<string, ApiClient>();
  readonly #known = new Set<string>();
  readonly #existing = new Set<string>();
  readonly #printed = new Set<string>();
  readonly #ended = new Set<string>();
  #isSynced = false;

  constructor(client: ApiClient, printer: LogPrinter, selection: LogSelection) {
    this.#client = client;
    this.#printer = printer;
    this.#selection = selection;
  }

  /** Notes that the watch has listed all current instances. Returns how many are followed. */
  synced(): number {
    this.#isSynced = true;
    return this.#known.size;
  }

  changed(instance: InstanceView): void {
    const { id, state } = instance;
    const isNew = !this.#known.has(id);
    const isOver = !isNew && (this.#ended.has(id) || LEAVING.has(state));
    if (this.#open.has(id) || UNSTARTED.has(state) || isOver) return;
    this.#known.add(id);
    this.#existing.add(id);
    const label = labelOf(this.#client, instance);
    if (isNew && this.#isSynced) this.#printer.shell.stderr.write(`${label} has started.\n`);
    // The output may be reopened after an error, or if it was empty before. Choose `tail` so that
    // no line is printed twice.
    const tailOfLater = this.#printed.has(id) ? 0 : undefined;
    const selection = { ...this.#selection, ...(this.#isSynced && { tail: tailOfLater }) };
    const below = connectToCopies(this.#client, instance);
    const following = (
      below ? this.#followCopies(below, id, label, selection) : this.#follow(id, label, selection)
    ).then(() => void this.#open.delete(id));
    this.#open.set(id, following);
    // Suppress the unhandled rejection for now. `finish` rethrows the error.
    following.catch(() => undefined);
  }

  removed(id: string): void {
    this.#existing.delete(id);
    void this.#below.get(id)?.close();
  }

  /** Resolves once the remaining output has been printed. */
  async finish(): Promise<void> {
    for (const id of this.#existing) this.removed(id);
    await Promise.all(this.#open.values());
  }

  async #follow(id: string, label: string, selection: LogSelection): Promise<void> {
    const options = { ...selection, isPatient: () => this.#existing.has(id) };
    const output = followOutput(this.#client, this.#printer.shell, { id, label }, options);
    for await (const entry of entriesOf(label, output)) {
      if (entry.type === 'line') this.#printed.add(id);
      if (entry.type === 'end' && this.#printed.has(id)) this.#ended.add(id);
      await this.#printer.print(entry);
    }
  }

  async #followCopies(
    below: ApiClient,
    id: string,
    label: string,
    selection: LogSelection,
  ): Promise<void> {
    this.#below.set(id, below);
    const copies = new Followers(below, this.#printer, selection);
    const lost = (cause: unknown) => warnOfRetry(this.#printer.shell, label, cause);
    try {
      for await (const message of follow(below, ['instance'], { lost, isPatient: () => true })) {
        if (message.kind === 'synced') copies.synced();
        if (message.kind !== 'instance') continue;
        if (message.view === null) copies.removed(message.name);
        else if (message.view.assignment === id) copies.changed(message.view);
      }
    } catch (error) {
      if (error instanceof CodedError) await this.#printer.print({ type: 'error', label, error });
      // `removed` ends the watch by closing its client.
      else if (this.#existing.has(id)) throw error;
    } finally {
      this.#below.delete(id);
      await below.close();
    }
  }
}

/** Returns a client for the instance's cluster if the instance stands for several there. */
function connectToCopies(client: ApiClient, { child, copies = 1 }: InstanceView): ApiClient | null {
  return child && copies > 1 ? client.below([child]) : null;
}

/** The instance's id after the path of its site, such as `south/ulm/pos-3`. */
function labelOf({ transport }: ApiClient, { child, id, node }: InstanceView): string {
  const site = node ? node.split('/').slice(0, -1) : child ? [child] : [];
  return [...transport.cluster, ...site, shownIds(id, transport.namespace)].join('/');
}
