/** umount(8) reads the whole mount table, whose size a container can choose (ADR 0038). */
import { existsSync } from 'node:fs';

const PERL = '/usr/bin/perl';
const UMOUNT2: Partial<Record<NodeJS.Architecture, number>> = { arm64: 39, x64: 166 };
const MNT_DETACH = 2;

/**
 * Returns the program and the arguments that unmount `folder` lazily. That needs a process of its
 * own, because the last unmount of a file system waits for the disk.
 */
export function detachCommandOf(folder: string): [string, string[]] {
  const call = UMOUNT2[process.arch];
  if (call === undefined || !existsSync(PERL)) return ['umount', ['--lazy', folder]];
  const script = `syscall(${call}, $ARGV[0], ${MNT_DETACH}) == 0 or die "cannot unmount: $!\\n"`;
  return [PERL, ['-e', script, '--', folder]];
}
