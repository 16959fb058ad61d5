/** The texts about scaling groups, for `tendril describe service` and the dashboard. */
import { formatDuration } from '../../../core/base/duration.ts';
import {
  type Autoscale,
  SCALING_STATES,
  type ScalingGroupView,
} from '../../../core/model/autoscale.ts';
import { downWindowMs } from '../core/recommendation.ts';

export function describeRules({ connections, cpu, max, min }: Autoscale): string {
  return `${min} to ${max} instances at a site, with a target of ${describeLoad({ connections, cpu })}`;
}

/** Empty if nothing is measured. */
export function describeLoad({ connections, cpu }: ScalingGroupView['load'] = {}): string {
  const parts = [
    cpu !== undefined && `${cpu}% CPU`,
    connections !== undefined && `${connections} connection${connections === 1 ? '' : 's'}`,
  ];
  return parts.filter(Boolean).join(' and ');
}

export function explainState(rules: Autoscale, { lastChange, state }: ScalingGroupView): string {
  if (!lastChange?.reversals || !['falling', 'oscillating'].includes(state))
    return SCALING_STATES[state];
  const wait = formatDuration(downWindowMs(rules, lastChange));
  return `${SCALING_STATES[state]}; a scale-down had to be undone, so the next one waits ${wait}`;
}

export function describeChange({ lastChange }: ScalingGroupView): string {
  return lastChange ? `${lastChange.from} to ${lastChange.to}: ${lastChange.reason}` : '';
}
