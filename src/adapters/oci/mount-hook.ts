/**
 * Keeps the OCI runtime away from paths that another container can change during a start. The
 * runtime mounts everything in a folder of the new /dev, which no container can reach, and a
 * `createContainer` hook then moves each mount to its destination (ADR 0038).
 *
 *  - oci/mount-by-descriptor: A mount is attached to a descriptor that was opened name by name,
 *    without following a link.
 */
import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { must } from '../../core/base/assert.ts';
import { isInReservedTree, KERNEL_FOLDERS } from '../../core/model/spec/paths.ts';
import { O_PATH } from '../shared/containers/container-subpaths.ts';
import { findInstalled, SYSCALLS } from './machine-support.ts';
import type { BundleMount } from './mount-points.ts';

/** Runs in the container's mount namespace, but still with the node's root and the node's Perl. */
const HOOK = `
my ($mount, $open_flags, $bundle, $root, $staging, $cwd, @steps) = @ARGV;
() = <STDIN>; # crun fails if it cannot write the state
umask 022;
sub path_of { '/proc/self/fd/' . fileno shift }
sub mount { my ($from, $to, $flags) = @_; syscall($mount + 0, $from, $to, 0, $flags, 0) == 0 }
sub open_path {
  my ($path, $is_file) = @_;
  my @names = grep { length } split '/', $path;
  sysopen my $at, $root, $open_flags or return;
  while (@names) {
    my $entry = path_of($at) . '/' . shift @names;
    lstat $entry
      or ($is_file && !@names ? sysopen my $new, $entry, 0300 : mkdir $entry) # O_CREAT | O_EXCL
      or $! == 17 or return; # EEXIST
    sysopen my $next, $entry, $open_flags or return;
    if (((stat $next)[2] & 0170000) == 0120000) { $! = 40; return } # S_IFLNK, ELOOP
    $at = $next;
  }
  return $at;
}
sub fail {
  my $message = "cannot mount @_: " . ($! == 40 ? 'a link appeared there during the start' : $!);
  open my $file, '>', "$bundle/hook-error";
  print $file $message;
  exit 1;
}

mount 0, "$root/dev", 1 << 18 or fail '/dev'; # MS_PRIVATE, which moving a mount requires
my @read_only;
while (my ($staged, $destination, $flags) = splice @steps, 0, 3) {
  sysopen my $source, "$root$staged", $open_flags or fail $destination;
  push @read_only, [$source, $destination, $flags] if $flags;
  next if $destination eq '/';
  my $target = open_path $destination, !-d $source or fail $destination;
  mount "$root$staged", path_of($target), 8192 or fail $destination; # MS_MOVE
  rmdir "$root$staged" or unlink "$root$staged";
}
rmdir "$root$staging";
open_path $cwd; # crun has created it below the mounts
mount 0, path_of($$_[0]), 4128 | $$_[2] or fail $$_[1] for @read_only; # MS_REMOUNT | MS_BIND
`;

/** The lowest bits of the flags of mount(2), with the options that set and clear each. */
const MOUNT_FLAGS = [
  ['ro', 'rw'],
  ['nosuid', 'suid'],
  ['nodev', 'dev'],
  ['noexec', 'exec'],
] as const;
const MS_RDONLY = 1;

interface BundleMounts {
  readonly root: { readonly path: string; readonly readonly: boolean | undefined };
  readonly mounts: readonly BundleMount[];
}

/** Returns the bundle's configuration with the hook. Destinations and `cwd` must have no links. */
export function withMountHook(config: BundleMounts, bundle: string, cwd: string): object {
  const { mounts, root } = config;
  // The node's own /dev is no place for the folder, and mounting it amounts to root anyway.
  if (mounts.some(({ destination, type }) => type === 'bind' && destination === '/dev'))
    return config;
  const staging = `/dev/${randomUUID()}`;
  const staged = mounts
    .filter((mount) => !isDirect(mount, mounts))
    .map((mount, index) => stageMount(mount, `${staging}/${index}`));
  const args = [
    ...['perl', '-e', HOOK, '--', must(SYSCALLS[process.arch], 'a supported architecture').mount],
    ...[O_PATH | constants.O_NOFOLLOW, bundle, root.path, staging, cwd],
    ...staged.flatMap(({ step }) => step),
    ...(root.readonly ? ['/', '/', flagsOf(['ro', 'nodev'])] : []),
  ].map(String);
  return {
    ...config,
    root: { path: root.path },
    mounts: [
      ...mounts.filter((mount) => isDirect(mount, mounts)),
      ...staged.map(({ mount }) => mount),
    ],
    // Without a variable of its own, the hook would get the container's, such as PERL5OPT.
    hooks: { createContainer: [{ path: findInstalled('perl'), args, env: ['LC_ALL=C'] }] },
  };
}

/** Whether the runtime may mount this in place, because no container can write to its path. */
function isDirect(mount: BundleMount, mounts: readonly BundleMount[]): boolean {
  const { destination, source, type } = mount;
  if (KERNEL_FOLDERS.includes(destination)) return true;
  // The links in /sys could lead another mount into this one.
  if (type === 'bind' && destination.startsWith('/sys/') && !isInReservedTree(source)) return false;
  const outer = mounts
    .slice(0, mounts.indexOf(mount))
    .filter((one) => destination.startsWith(`${one.destination}/`));
  return (
    outer.some((one) => KERNEL_FOLDERS.includes(one.destination)) &&
    outer.every((one) => one.type !== 'bind')
  );
}

/** Like the root, a tmpfs becomes read-only last, after the hook has created its mount points. */
function stageMount(mount: BundleMount, destination: string) {
  const isReadOnly = mount.type === 'tmpfs' && (flagsOf(mount.options) & MS_RDONLY) !== 0;
  const options = mount.options.filter((option) => mount.type !== 'tmpfs' || option !== 'ro');
  return {
    mount: { ...mount, destination, options },
    step: [destination, mount.destination, isReadOnly ? flagsOf(mount.options) : 0],
  };
}

function flagsOf(options: readonly string[]): number {
  return MOUNT_FLAGS.reduce(
    (flags, [set, clear], bit) =>
      options.lastIndexOf(set) > options.lastIndexOf(clear) ? flags | (1 << bit) : flags,
    0,
  );
}
