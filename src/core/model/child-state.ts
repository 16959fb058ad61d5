/** This file uses no schemas, so that the dashboard can import it. */
import type { ChildView } from './views/views.ts';

export function isConnected({ state }: Pick<ChildView, 'state'>): boolean {
  return state !== 'silent' && state !== 'lost' && state !== 'expected';
}

/**
 * Explains why a disconnected child cannot be queried, as a clause for an error message, such as
 * `it is offline`.
 */
export function describeAbsence({ state }: Pick<ChildView, 'state'>): string {
  return state === 'expected' ? 'it has not reconnected yet' : 'it is offline';
}

/** The state as people read it. The API says `silent` for what is `offline` everywhere else. */
export function formatChildState(state: ChildView['state']): string {
  return state === 'silent' ? 'offline' : state;
}
