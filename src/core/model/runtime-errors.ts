/** The errors of instances and their runtimes: a part of errors.ts. */
export const RUNTIME_ERRORS = {
  command_not_found: {
    status: 422,
    message: 'The node cannot run the command',
    hint: 'Check spec.command and spec.workingDir, and that the program is installed on the node.',
  },
  instance_ended: {
    status: 409,
    message: 'The instance has ended',
    hint: 'See why: tendril describe instance NAME.',
  },
  copy_failed: {
    status: 422,
    message: 'The copy failed',
    hint: 'Check both paths. In the instance, cp has the permissions of its user: tendril exec NAME -- ls -l PATH.',
  },
  image_not_found: {
    status: 422,
    message: 'The image does not exist',
    hint: 'Check the name and the tag in spec.image.',
  },
  image_refused: {
    status: 422,
    message: 'The registry refuses the image',
    hint: 'Check spec.image, and the username and password in the secret of spec.imageLogin.',
  },
  image_unavailable: {
    status: 503,
    message: 'The image could not be pulled',
    hint: 'The node tries again. If it cannot reach the registry, use spec.imageArchive.',
  },
  image_archive_invalid: {
    status: 422,
    message: 'The image archive cannot be used',
    hint: 'Write it again with docker save IMAGE, with the name in spec.image, and send it again.',
  },
  volume_missing: {
    status: 409,
    message: 'A volume is missing',
    hint: 'Put its data back, or give it up with tendril volume accept-loss. See docs/how-to/volumes.md.',
  },
  node_unsuitable: {
    status: 422,
    message: 'The node is unsuitable',
    hint: 'Change the spec or the node, or place the service on another node.',
  },
  device_missing: {
    status: 422,
    message: 'The node lacks a free device',
    hint: 'Plug the device in. `tendril describe node NAME` shows the devices and their users.',
  },
  runtime_missing: {
    status: 422,
    message: 'The node does not have this runtime',
    hint: 'List its runtimes: tendril describe node NAME.',
  },
  users_unmeasurable: {
    status: 503,
    message: 'The round trips of users cannot be measured',
    hint: 'Run tendril as root, on Linux 5.15 or newer or with iproute2. Check with: tendril doctor.',
  },
  runtime_failed: {
    status: 503,
    message: 'The runtime reported an error',
    hint: 'See the reason, and the log of the runtime on the node.',
  },
} as const;
