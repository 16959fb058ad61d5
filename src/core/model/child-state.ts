/** Without schemas, so that the dashboard can import it. */
import type { ChildView } from './views/views.ts';

export function isConnected({ state }: Pick<ChildView, 'state'>): boolean {
  return state !== 'silent' && state !== 'lost' && state !== 'expected';
}
