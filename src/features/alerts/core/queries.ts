/** The alerts that a cluster reports to its parent. */

import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import { AlertTable } from './alerts.ts';
import { activeAlertOf, OWN_SOURCE } from './problems.ts';

export const alertQueries: StateQueries = {
  // The clusters below report their alerts themselves, and this cluster only forwards those
  // reports.
  activeAlerts: (state) => [...state.part(AlertTable).problems.values()].map(activeAlertOf),
  ownAlerts: (state) =>
    [...state.part(AlertTable).problems.values()]
      .filter(({ sources }) => sources[0] === OWN_SOURCE)
      .map(({ level, name, reason, type }) => ({ type, name, level, reason })),
};
