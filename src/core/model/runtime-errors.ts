/** The errors of instances and their runtimes: a part of errors.ts. */
export const RUNTIME_ERRORS = {
  command_not_found: {
    status: 422,
    message: 'The node cannot run the command',
    hint: 'Check spec.command and spec.workingDir, and that the program is installed on the node.',
  },
  instance_ended: {
    status: 409,
    message: 'The instance has exited',
    hint: 'See why: tendril describe instance NAME.',
  },
  copy_failed: {
    status: 422,
    message: 'The copy failed',
    hint: "Check both paths. Inside the instance, cp runs as the instance's user: tendril exec NAME -- ls -l PATH.",
  },
  image_not_found: {
    status: 422,
    message: 'The image does not exist',
    hint: 'Check the name and the tag in spec.image.',
  },
  image_refused: {
    status: 422,
    message: 'The registry denied access to the image',
    hint: 'Check spec.image, and the username and password in the secret of spec.imageLogin.',
  },
  image_unavailable: {
    status: 503,
    message: 'The image could not be pulled',
    hint: 'The node will retry. If it cannot reach the registry, use spec.imageArchive.',
  },
  image_archive_invalid: {
    status: 422,
    message: 'The image archive cannot be used',
    hint: 'Recreate the archive with docker save IMAGE, using the name in spec.image, and upload it again.',
  },
  volume_missing: {
    status: 409,
    message: 'A volume is missing',
    hint: 'Restore its data, or accept the loss with tendril volume accept-loss. See docs/how-to/volumes.md.',
  },
  node_unsuitable: {
    status: 422,
    message: 'The node is unsuitable',
    hint: 'Change the spec or the node, or place the service on another node.',
  },
  device_missing: {
    status: 422,
    message: 'The node has no free device',
    hint: 'Plug in the device. `tendril describe node NAME` lists the devices and the instances that use them.',
  },
  runtime_missing: {
    status: 422,
    message: 'The node does not have this runtime',
    hint: 'List its runtimes: tendril describe node NAME.',
  },
  users_unmeasurable: {
    status: 503,
    message: 'Cannot measure round-trip times to users',
    hint: 'Run tendril as root, on Linux 5.15 or newer or with iproute2. Check with: tendril doctor.',
  },
  runtime_failed: {
    status: 503,
    message: 'The runtime reported an error',
    hint: "For details, see the runtime's log on the node.",
  },
} as const;
