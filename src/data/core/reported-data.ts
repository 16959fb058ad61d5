/** Whether instances keep data, according to the log and to the latest reports of their nodes. */
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { IMAGE_VOLUMES, keepsImageVolumes } from '../../core/model/spec/volume.ts';
import type { Observations } from '../../core/orchestrator/children/observations.ts';
import type { InstanceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { isStateful, ownerOf } from './volumes.ts';

export interface DataContext {
  readonly state: OrchestratorState;
  readonly observations: Observations;
}

/**
 * A node reports the volume of an image before the instance is ready, but the log may record it
 * later, so a leader's decisions have to count the reports too.
 */
export function hasData(
  { observations, state }: DataContext,
  instance: InstanceRecord,
  spec: ServiceSpec = state.specOf(instance),
): boolean {
  if (isStateful(state, instance.service, spec)) return true;
  const reports = observations.children.get(instance.child ?? '')?.volumes;
  if (!reports || !keepsImageVolumes(spec)) return false;
  const volume = `${ownerOf(state, instance)}/${IMAGE_VOLUMES}`;
  return reports.some(({ name }) => name === volume);
}
