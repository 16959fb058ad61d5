/** The Compose project of a service, a config or a secret (ADR 0056). */
import type { Labels } from '../labels.ts';

/** Docker Compose puts the same label on its containers. */
export const PROJECT_LABEL = 'com.docker.compose.project';

/**
 * Returns the name of a resource's Compose project, or undefined if it does not come from a Compose
 * file.
 */
export function projectOf(labels: Labels): string | undefined {
  return labels[PROJECT_LABEL];
}
