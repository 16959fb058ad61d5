/**
 * Colours text according to its meaning. If colours are disabled, each function returns its text
 * unchanged.
 */
import pc from 'picocolors';
import { printable } from '../shell.ts';

/** The escape sequences that a painter writes: bold, dim, four colours, and their resets. */
const OWN_SEQUENCE = new RegExp(`(${String.fromCharCode(0x1b)}\\[(?:1|2|22|3[12369])m)`);

export interface Painter {
  good(text: string): string;
  warn(text: string): string;
  bad(text: string): string;
  dim(text: string): string;
  strong(text: string): string;
  added(text: string): string;
  removed(text: string): string;
  place(text: string): string;
}

export function painter(enabled: boolean): Painter {
  const colours = pc.createColors(enabled);
  return {
    good: colours.green,
    warn: colours.yellow,
    bad: colours.red,
    dim: colours.dim,
    strong: colours.bold,
    added: colours.green,
    removed: colours.red,
    place: colours.cyan,
  };
}

/** Like `printable`, but keeps the colour codes that a painter has added. */
export function printablePainted(text: string): string {
  const parts = text.split(OWN_SEQUENCE);
  return parts.map((part, at) => (at % 2 === 0 ? printable(part) : part)).join('');
}

export type Tone = keyof Painter;

const STATE_TONES: Readonly<Record<string, Tone>> = {
  RUNNING: 'good',
  COMPLETED: 'good',
  READY: 'good',
  CREATED: 'good',
  ready: 'good',
  healthy: 'good',
  online: 'good',
  active: 'good',
  complete: 'good',
  halted: 'bad',
  synced: 'good',
  valid: 'good',
  expired: 'bad',
  failed: 'bad',
  offline: 'bad',
  'never-connected': 'dim',
  idle: 'dim',
  free: 'good',
  used: 'good',
  SUCCEEDED: 'good',
  DEGRADED: 'warn',
  FAILED: 'bad',
  TIMED_OUT: 'bad',
  MISSED: 'bad',
  LOST: 'bad',
  lost: 'bad',
  CANCELLED: 'dim',
  TERMINATED: 'dim',
  STOPPING: 'dim',
};

/** Returns the colour in which a state is shown. Transient states are yellow. */
export function toneOf(state: string): Tone {
  return STATE_TONES[state] ?? 'warn';
}
