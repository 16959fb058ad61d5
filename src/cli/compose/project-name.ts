/** The name of a Compose project, found as Docker Compose finds it. */
import { limits } from '../../core/base/limits/limits.ts';
import type { ComposeContext } from './compose.ts';
import type { ComposeFile } from './parse-compose.ts';
import type { Place } from './place.ts';

/**
 * Returns the project name from `COMPOSE_PROJECT_NAME`, from `name` in the file, or from the file's
 * folder, in that order. Refuses a file without any of them, because files that shared a default
 * name could replace each other's services.
 */
export function findProjectName(
  file: ComposeFile,
  place: Place,
  { absolutePathOf, variables }: ComposeContext,
): string {
  const folder = absolutePathOf('.')?.split('/').at(-1);
  const name = (variables.COMPOSE_PROJECT_NAME || file.name || folder || '')
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .slice(0, limits.labelValueLength);
  if (name === '')
    place
      .at('services')
      .refuse('the project has no name: add a line such as "name: shop" at the top of the file');
  return name;
}
