/** The API routes of features. */
import type { Api, RouteContext } from '../api/context.ts';
import { addArtifactRoutes } from './artifacts/api/index.ts';
import { addDebugRoutes } from './debug/api/index.ts';
import { addMicroCloudRoutes } from './micro-clouds/api/index.ts';
import { runRoutes } from './tasks/api/routes.ts';
import { addUpgradeRoutes } from './upgrades/api/index.ts';

export const FEATURE_ROUTES: readonly ((routes: Api, context: RouteContext) => void)[] = [
  addArtifactRoutes,
  addDebugRoutes,
  addMicroCloudRoutes,
  runRoutes,
  addUpgradeRoutes,
];
