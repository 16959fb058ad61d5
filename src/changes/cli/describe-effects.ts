/** The preview of a change in words, for the command line and the dashboard. */
import { listNames } from '../../core/base/list-names.ts';
import type { ChangePreview, ServiceAction } from '../core/schema.ts';

const VERBS: Readonly<Record<ServiceAction, string>> = {
  stop: 'stops',
  start: 'starts',
  restart: 'restarts',
  signal: 'gets new files and SIGHUP',
  rewrite: 'gets new files',
  stay: 'keeps running',
};

/** One line for each service and action, such as `shop-web restarts at graz, ulm`. */
export function describeEffects({ effects }: ChangePreview): string[] {
  if (effects.every(({ action }) => action === 'stay')) return [];
  return effects.map(({ action, service, sites }) => {
    const where = sites.length > 0 ? `at ${listNames(sites)}` : 'instances';
    return `${service} ${VERBS[action]} ${where}`;
  });
}
