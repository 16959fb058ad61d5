/** The parts of the replicated state that belong to features, by their names in a snapshot. */
import type { StatePartClass } from '../core/orchestrator/state/state.ts';
import { AlertTable } from './alerts/core/alerts.ts';

export const FEATURE_STATE: Readonly<Record<string, StatePartClass>> = {
  alerts: AlertTable,
};
