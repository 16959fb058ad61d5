/** The features in the core of an orchestrator. Their controllers decide in this order. */

import { authority } from '../services/authority/core/feature.ts';
import { directories } from '../services/connections/core/directories.ts';
import { type LinkTypes, links } from '../services/links/core/feature.ts';
import { type MaintenanceCommand, maintenance } from '../services/maintenance/core/feature.ts';
import { sites } from '../services/sites/core/feature.ts';
import type { StoreSites } from '../services/sites/core/site-store.ts';
import type { AdvanceRollout } from '../services/waves/core/controller.ts';
import { waves } from '../services/waves/core/controller.ts';
import { type AlertTypes, alerts } from './alerts/core/feature.ts';
import type { ExpireObjects } from './artifacts/core/expiry.ts';
import { artifacts } from './artifacts/core/feature.ts';
import { backupStores } from './backups/core/copies/feature.ts';
import { certificates, type UpdateHosts } from './certificates/core/feature.ts';
import { gitSources } from './git/core/feature.ts';
import { type MicroCloudTypes, microClouds } from './micro-clouds/core/orchestrator/feature.ts';
import { type InheritRevocations, recovery } from './recovery/core/feature.ts';
import { type TaskTypes, tasks } from './tasks/core/orchestrator/feature.ts';
import { type InheritExport, telemetry } from './telemetry/core/feature.ts';

export const ORCHESTRATOR_FEATURES = [
  microClouds,
  sites,
  waves,
  alerts,
  tasks,
  artifacts,
  gitSources,
  telemetry,
  links,
  maintenance,
  authority,
  recovery,
  backupStores,
  certificates,
  directories,
] as const;

interface FeatureTypes {
  readonly alerts: AlertTypes;
  readonly links: LinkTypes;
  readonly microClouds: MicroCloudTypes;
  readonly tasks: TaskTypes;
}

export type FeatureCommand =
  | FeatureTypes[keyof FeatureTypes]['command']
  | StoreSites
  | ExpireObjects
  | AdvanceRollout
  | MaintenanceCommand
  | InheritRevocations
  | InheritExport
  | UpdateHosts;
export type FeatureInput = FeatureTypes[keyof FeatureTypes]['input'];
export type FeatureEffect = FeatureTypes[keyof FeatureTypes]['effect'];
/** The settings that features add to `OrchestratorInit`. All are optional. */
export type FeatureInit = MicroCloudTypes['init'] & TaskTypes['init'];
export type FeatureCleanupStep = Extract<
  FeatureTypes[keyof FeatureTypes],
  { cleanupStep: unknown }
>['cleanupStep'];
