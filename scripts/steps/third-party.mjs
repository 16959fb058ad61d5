/** The programs that only the shard `third-party` needs, because Debian does not package them. */
import { spawnSync } from 'node:child_process';

export const THIRD_PARTY_SHARD = 'third-party';

/** `package` is the name at conda-forge. `command` has to succeed and print `version`. */
const PROGRAMS = [
  { name: 'actionlint', package: 'actionlint', command: 'actionlint -version', version: /./ },
  { name: 'cosign 3', package: 'cosign', command: 'cosign version', version: /GitVersion:\s+v?3/ },
  {
    name: 'Docker Compose 2.24 or newer',
    package: 'docker-compose',
    command: 'docker-compose version --short; docker compose version --short; true',
    // The build from conda-forge does not know its version.
    version: /^(dev|v?2\.(2[4-9]|[3-9]\d)|v?[3-9])/m,
  },
  {
    name: 'restic 0.18 or later',
    package: 'restic',
    // Debian's may come first.
    command: 'IFS=:; for folder in $PATH; do "$folder/restic" version; done; true',
    version: /^restic (0\.(1[89]|[2-9]\d)|[1-9])/m,
  },
  { name: 'weed of SeaweedFS', package: 'seaweedfs', command: 'weed version', version: /./ },
];

/** Returns a message that names the missing programs, or null if all are there. */
export function describeMissingPrograms() {
  const missing = PROGRAMS.filter(({ command, version }) => {
    const { status, stdout } = spawnSync('/bin/sh', ['-c', command], { encoding: 'utf8' });
    return status !== 0 || !version.test(stdout);
  });
  if (missing.length === 0) return null;
  const [names, packages] = ['name', 'package'].map((key) => missing.map((one) => one[key]));
  return `The shard ${THIRD_PARTY_SHARD} needs programs that Debian lacks: ${names.join(', ')}. Install them, for example with "micromamba create -p DIR -c conda-forge ${packages.join(' ')}", and add DIR/bin to the PATH.`;
}
