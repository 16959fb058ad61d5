/** A self-organising service, and what nodes report about it. */
import type { InstanceReport } from '../../model/messages/messages.ts';
import type { InstanceUsage } from '../../model/spec/self-organising.ts';
import { reportOf, web } from './site.ts';

export const MUNICH = { latitude: 48.137, longitude: 11.575 };

export function organised(more: Record<string, unknown> = {}, rules: Record<string, unknown> = {}) {
  return web({
    replicas: 1,
    ports: [{ hostPort: 8080 }],
    selfOrganising: { max: 3, latency: 20, ...rules },
    ...more,
  });
}

export function running(id: string, usage: Partial<InstanceUsage> = {}): InstanceReport {
  return {
    ...reportOf(id, 'RUNNING'),
    endpoints: [{ name: 'http', address: `${id}.example.org`, port: 8080 }],
    usage: { users: [], resources: { cpu: 10, memory: 10, disk: 10 }, ...usage },
  };
}
