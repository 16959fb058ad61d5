/** The host access that a task requests (ADR 0044). */
import { type HostAccess, hostAccessOf, NODE_ACTION } from '../../../core/access/host-access.ts';
import type { TaskWork } from './task-messages.ts';

export function hostAccessOfTask({ program, rules }: TaskWork): HostAccess[] {
  return [...hostAccessOf(program), ...(rules.parallel === 'per-node' ? [NODE_ACTION] : [])];
}
