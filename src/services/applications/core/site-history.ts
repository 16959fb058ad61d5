/** The applications of the parent at a site. A site receives only their services. */
import { must } from '../../../core/base/assert.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { addVersion, currentVersion } from '../../rollouts/core/versions.ts';
import { absentSpecOf, inheritStop, siblingsOf } from './members.ts';
import { APPLICATION_KIND, removeHistory, storeHistory } from './records.ts';
import { hasWorked } from './trials.ts';

export function isOfParent(key: string): boolean {
  return splitServiceKey(key).level > 0;
}

/** Gives a service that joins a running application a version that a failure can restore. */
export function startFromAbsence(
  state: OrchestratorState,
  service: ServiceRecord,
  { atMs, spec }: { readonly spec: ServiceSpec; readonly atMs: number },
  changes: Changes,
): void {
  if (service.versions || !siblingsOf(state, service).some(hasWorked)) return;
  addVersion(
    service,
    { spec: absentSpecOf(spec), declared: undefined, cause: 'apply', atMs },
    changes,
  );
  must(currentVersion(service), 'a version').outcome = 'worked';
  inheritStop(state, service);
}

/** Creates or removes the application when its first service arrives or its last one leaves. */
export function followParentApplication(
  state: OrchestratorState,
  key: string,
  atMs: number,
  changes: Changes,
): void {
  if (state.servicesOfApplication(key).length === 0) removeHistory(state, key, changes);
  else if (!state.resource(APPLICATION_KIND, key))
    storeHistory(state, { key, versions: [], atMs }, changes);
}
