/** What features add to the command line. Their code loads only when a command needs it. */
import type { CliFeature } from '../cli/feature.ts';
import { siteCli } from '../services/sites/cli/feature.ts';
import { alertCli } from './alerts/cli/feature.ts';
import { artifactCli } from './artifacts/cli/feature.ts';
import { debugCli } from './debug/cli/feature.ts';
import { microCloudCli } from './micro-clouds/cli/feature.ts';
import { taskCli } from './tasks/cli/feature.ts';

export const CLI_FEATURES: readonly CliFeature[] = [
  taskCli,
  artifactCli,
  debugCli,
  microCloudCli,
  siteCli,
  alertCli,
];
