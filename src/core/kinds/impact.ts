/** Predicts how a change would affect the running instances of services, without applying it. */

import { previewContents } from '../../services/reconcile/core/contents.ts';
import { resourcesAfter } from '../../services/values/core/resolver.ts';
import { must } from '../base/assert.ts';
import { namespaceOf } from '../base/namespaces.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import { changedContents, changeOf } from '../model/spec/spec-change.ts';
import type { ServiceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import { usersOf } from './config/rules.ts';

export interface Impact {
  readonly service: string;
  /**
   * The effect on the service's instances. `replaced` means that new instances take their place,
   * `signalled` that their files are updated and the program gets SIGHUP, and `rewritten` that only
   * their files are updated.
   */
  readonly instances: 'replaced' | 'signalled' | 'rewritten';
}

/**
 * Returns how changing the service's spec to `next` would affect its running instances. `next` must
 * have the contents of its configs and secrets filled in.
 */
export function impactOnService(
  { generation, key: service, specs }: ServiceRecord,
  next: ServiceSpec,
): readonly Impact[] {
  const present = must(specs.get(generation), 'present spec');
  if (changeOf(present, next) === 'instances') return [{ service, instances: 'replaced' }];
  const changed = changedContents(present, next);
  if (changed.length === 0) return [];
  const isSignalled = changed.some(({ onChange }) => onChange === 'signal');
  return [{ service, instances: isSignalled ? 'signalled' : 'rewritten' }];
}

/** The impact that a new `spec` of a Config or an Artifact has on the services that use it. */
export function impactOnUsers(
  state: OrchestratorState,
  kind: 'Config' | 'Artifact',
  { name, spec }: { readonly name: string; readonly spec: unknown },
): readonly Impact[] {
  const contents = resourcesAfter(state, { kind, name, record: { name, labels: {}, spec } });
  return usersOf(state, `${kind}/${name}`).flatMap((service) =>
    impactOnService(
      service,
      previewContents(contents, must(service.declared, 'a declaration'), namespaceOf(service.key)),
    ),
  );
}
