/** Converts paths and file modes between this machine, which may run Windows, and Linux nodes. */
import { sep } from 'node:path';

export function toSlashes(path: string, separator = sep): string {
  return path.replaceAll(separator, '/');
}

/** On Windows, a valid Linux file name such as `..\x` would lead outside its folder. */
export function hasLocalSyntax(linuxPath: string, separator = sep): boolean {
  return separator !== '/' && /[\\:]/.test(linuxPath);
}

/** Windows reports 0o666, which would make folders inaccessible and scripts not executable. */
export function toLinuxMode(mode: number, separator = sep): number {
  return separator === '/' ? mode & 0o777 : 0o755;
}
