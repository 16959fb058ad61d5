/** The commands of features. Their code loads only when a command is called. */
import type { CommandEntry } from '../cli/command-list.ts';
import { ARTIFACT_COMMANDS } from './artifacts/cli/commands.ts';
import { DEBUG_COMMANDS } from './debug/cli/commands.ts';
import { MICRO_CLOUD_COMMANDS } from './micro-clouds/cli/commands.ts';
import { TASK_COMMANDS } from './tasks/cli/commands.ts';

export const FEATURE_COMMANDS: readonly CommandEntry[] = [
  ...TASK_COMMANDS,
  ...ARTIFACT_COMMANDS,
  ...DEBUG_COMMANDS,
  ...MICRO_CLOUD_COMMANDS,
];
