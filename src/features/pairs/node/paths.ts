/** Where a box keeps what must not be in the mirror, and how its processes know their parts. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAIR_VARIABLE } from '../../../core/model/sites/pair-variable.ts';

/** Set for the agent to the data directory of the node, because its own is its folder. */
export const AGENT_VARIABLE = 'TENDRIL_PAIR_AGENT';

/** Lost at a reboot. */
export const RUN_FOLDER = '/run/tendril-pair';
export const AGENT_SOCKET = join(RUN_FOLDER, 'agent.sock');
/** Why the latest pairing, switch or unpairing has failed. */
export const FAILURE_FILE = join(RUN_FOLDER, 'failure');

/** The folder beside the data directory with the agent's record, its program and the mirror. */
export function homeOf(directory: string): string {
  return `${directory}-pair`;
}

export function recordFileOf(directory: string): string {
  return join(homeOf(directory), 'pair.json');
}

export function isPairedNode(): boolean {
  return process.env[PAIR_VARIABLE] !== undefined;
}

export function readFailure(): { readonly failure?: string } {
  return existsSync(FAILURE_FILE) ? { failure: readFileSync(FAILURE_FILE, 'utf8') } : {};
}

export function hasPairFlag(words: readonly string[]): boolean {
  return words.some((word) => word === '--pair' || word.startsWith('--pair-device'));
}
