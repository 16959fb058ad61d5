/** An orchestrator under test: a manager that also runs work, and a worker. */
import type { PeerMachine } from './machine.ts';

export interface PeerMachines {
  readonly manager: PeerMachine;
  readonly worker: PeerMachine;
}

export interface PeerSystem {
  /** With the container engine, if it has one. */
  readonly version: string;
  /** Resolves when the API has accepted the service. Its instances spread over both machines. */
  readonly create: (name: string, command: readonly string[], replicas: number) => Promise<void>;
  readonly remove: (name: string) => Promise<void>;
  /** Command lines of its client: one lists sites or nodes, and one applies a file. */
  readonly commands?: Readonly<Record<'apply' | 'list', readonly string[]>>;
}

/** Adds an action for the end. The last one runs first. */
export type AddCleanup = (cleanup: () => Promise<unknown>) => void;

export async function withCleanups<T>(work: (atEnd: AddCleanup) => Promise<T>): Promise<T> {
  await using cleanups = new AsyncDisposableStack();
  return await work((cleanup) => cleanups.defer(async () => void (await cleanup())));
}

export type StartPeerSystem = (machines: PeerMachines, atEnd: AddCleanup) => Promise<PeerSystem>;
