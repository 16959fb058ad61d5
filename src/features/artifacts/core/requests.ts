/** The requests that set and delete objects. */

import { scopeOfObject } from '../../../core/access/scopes.ts';
import { namespaceOfKey } from '../../../core/base/namespaces.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { ObjectValue } from '../../../core/model/object.ts';
import type { RequestDefinitions } from '../../../core/orchestrator/requests/definition.ts';
import { checkGrowths } from '../../../core/quotas/check-growth.ts';
import { deleteObjects, setObjects } from './object-requests.ts';
import { ObjectTable } from './object-table.ts';

export type ObjectRequest =
  /** Sets objects, all or none of them. */
  | { readonly type: 'setObjects'; readonly objects: readonly ObjectValue[] }
  | { readonly type: 'deleteObjects'; readonly pattern: string };

export const OBJECT_REQUESTS: RequestDefinitions<ObjectRequest> = {
  setObjects: {
    since: ({ objects }) => (objects.some(({ ttl }) => ttl !== undefined) ? 2 : 1),
    isFrequent: true,
    needs: ({ objects }) => objects.map(({ key }) => ['objects.write', scopeOfObject(key)]),
    audit: ({ objects }) => ({
      subject: `object/${objects[0]?.key}`,
      details: objects.length > 1 ? { objects: objects.length } : { bytes: objects[0]?.bytes },
    }),
    quota: (state, { objects }) =>
      checkGrowths(state, namespacesOf(objects), (namespace) => ({
        ...NO_USE,
        disk: state.part(ObjectTable).growthIn(namespace, objects),
      })),
    createsIn: ({ objects }) => namespacesOf(objects),
    apply: setObjects,
  },
  deleteObjects: {
    since: 1,
    isFrequent: true,
    needs: ({ pattern }) => [['objects.write', scopeOfObject(pattern)]],
    audit: ({ pattern }) => ({ action: 'delete', subject: `object/${pattern}` }),
    quota: null,
    createsIn: null,
    apply: deleteObjects,
  },
};

function namespacesOf(objects: readonly ObjectValue[]): string[] {
  return objects.map(({ key }) => namespaceOfKey(key));
}
