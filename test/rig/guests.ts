/** Linux guests for virtual machines: Debian's cloud kernel, and an initrd with busybox. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const FETCH = fileURLToPath(new URL('../../scripts/fetch-guest-kernel.sh', import.meta.url));

/** The kernel needs about 100 MB to boot. */
export const LINUX_MEMORY = '128Mi';
/** Shortens the boot in emulation, and keeps the messages of the kernel out of the log. */
export const LINUX_COMMAND_LINE = 'loglevel=1 mitigations=off cryptomgr.notests tsc=reliable';

/** Answers GET / on port 80 with `$GREETING`. Programs in /www/cgi-bin are run. */
export const SERVE_HTTP = `echo "\${GREETING:-hello}" > /www/index.html; httpd -p 80 -h /www`;

/** After the script, the guest stays idle. At the power button it prints `asked` and powers off. */
const initOf = (script: string) => `#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mkdir -p /proc /sys /tmp /www/cgi-bin /etc/acpi/PWRF /var/log /var/run
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
stty -onlcr
for module in /modules/*; do insmod $module; done
ip link set lo up; ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0; ip route add default via 10.0.2.2
printf '#!/bin/sh\\necho asked > /dev/console; stty -F /dev/console -onlcr; poweroff -f\\n' \\
  > /etc/acpi/PWRF/00000080
chmod +x /etc/acpi/PWRF/00000080; acpid
. /sys/firmware/qemu_fw_cfg/by_name/opt/tendril/env/raw
${script}
while :; do sleep 1000; done
`;

/** Paths of files. */
export interface LinuxGuest {
  readonly kernel: string;
  readonly initrd: string;
}

/** Writes the initrd to the file `initrd`. The guest runs the shell script after its boot. */
export function linuxGuest(
  initrd: string,
  script = SERVE_HTTP,
  cache = execFileSync('sh', [FETCH], { encoding: 'utf8' }).trim(),
): LinuxGuest {
  const busybox = execFileSync('sh', ['-c', 'command -v busybox'], { encoding: 'utf8' }).trim();
  const modules = readdirSync(join(cache, 'modules')).map((name) => `modules/${name}`);
  const entries = [
    ...['bin', 'modules'].map((name) => cpioEntry(name, FOLDER)),
    cpioEntry('init', PROGRAM, Buffer.from(initOf(script))),
    cpioEntry('bin/busybox', PROGRAM, readFileSync(busybox)),
    ...modules.map((name) => cpioEntry(name, PROGRAM, readFileSync(join(cache, name)))),
    cpioEntry('TRAILER!!!', 0),
  ];
  writeFileSync(initrd, Buffer.concat(entries));
  return { kernel: join(cache, 'vmlinuz'), initrd };
}

const FOLDER = 0o04_0755;
const PROGRAM = 0o10_0755;

/** The format `newc` of cpio(5). */
function cpioEntry(name: string, mode: number, content: Buffer = Buffer.alloc(0)): Buffer {
  const fields = [0, mode, 0, 0, 1, 0, content.length, 0, 0, 0, 0, name.length + 1, 0];
  const numbers = fields.map((field) => field.toString(16).padStart(8, '0')).join('');
  const padded = (bytes: Buffer) => Buffer.concat([bytes, Buffer.alloc(-bytes.length & 3)]);
  return Buffer.concat([padded(Buffer.from(`070701${numbers}${name}\0`)), padded(content)]);
}
