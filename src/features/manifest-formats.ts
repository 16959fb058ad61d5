/** The format of projects that consist of several files. The dashboard loads this list too. */
import type { ProjectFormat } from '../cli/manifest/project-format.ts';
import { composeFormat } from './compose/cli/compose-format.ts';

export const PROJECT_FORMAT: ProjectFormat = composeFormat;
