/** Recognises Compose files, without loading the converter. */

/** The files that Docker Compose looks for in a folder, in its order of preference. */
const DEFAULT_FILES = ['compose', 'docker-compose'].flatMap((base) => [
  `${base}.yaml`,
  `${base}.yml`,
]);

/** Keys of which a Compose file, or a file that overrides one, has at least one. */
const SECTIONS = ['services', 'include', 'networks', 'volumes', 'secrets', 'configs', 'x-tendril'];
const SECTION_LINE = new RegExp(`^(${SECTIONS.join('|')}):`, 'm');

/** `document` is the first document of the file, or undefined if the file could not be parsed. */
export function isComposeFile(text: string, document: unknown): boolean {
  if (document === undefined) return SECTION_LINE.test(text) && !/^apiVersion:/m.test(text);
  if (typeof document !== 'object' || document === null || 'apiVersion' in document) return false;
  return SECTIONS.some((section) => section in document);
}

/** The names that the override file of a default Compose file can have. */
export function overridesOf(name: string): string[] {
  if (!DEFAULT_FILES.includes(name)) return [];
  return ['yaml', 'yml'].map((extension) => name.replace(/ya?ml$/, `override.${extension}`));
}

/** Chooses the files that `docker compose` would read from a folder with these entries. */
export function findDefaultFiles(names: readonly string[]): string[] {
  const main = DEFAULT_FILES.find((name) => names.includes(name));
  if (main === undefined) return [];
  const override = overridesOf(main).find((name) => names.includes(name));
  return override === undefined ? [main] : [main, override];
}
