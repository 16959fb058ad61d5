/**
 * Every error that the API returns or the command line prints, with its code, HTTP status, message
 * and hint. `docs/reference/errors.md` and the OpenAPI document are generated from this table.
 */
import { FEATURE_ERRORS } from '../../features/errors.ts';
import { VOLUME_MISSING } from './sites/data-wait.ts';

export interface ErrorDefinition {
  readonly status: number;
  readonly message: string;
  readonly hint: string;
}

const table = {
  // Invalid input.
  invalid_request: {
    status: 400,
    message: 'The request is not valid',
    hint: 'Correct the request and try again.',
  },
  invalid_manifest: {
    status: 400,
    message: 'The manifest is not valid',
    hint: 'Fix the fields listed in the details and try again.',
  },
  no_context: {
    status: 400,
    message: 'No orchestrator is selected',
    hint: 'Start one with `tendril up`, select a context (tendril context list), or pass --server and --token.',
  },
  invalid_config: {
    status: 400,
    message: 'The CLI configuration file is not valid',
    hint: 'Correct the file, or use another one: TENDRIL_CONFIG=FILE.',
  },
  invalid_package: {
    status: 400,
    message: 'The package cannot be used',
    hint: 'Use the .tgz file that `npm run package` builds.',
  },
  unknown_kind: {
    status: 400,
    message: 'Unknown resource kind',
    hint: 'List the built-in kinds: tendril get --help. List the custom ones: tendril get kinds.',
  },
  too_large: {
    status: 413,
    message: 'Too large',
    hint: 'Split it into smaller parts. The limits are in docs/reference/limits.md.',
  },
  too_slow: {
    status: 408,
    message: 'The request took too long to arrive',
    hint: 'Send it within 30 seconds.',
  },
  slow_reader: {
    status: 503,
    message: 'The client read the stream too slowly, so the server closed it',
    hint: 'Open the stream again. A watch starts with the current state; events resume after the last id.',
  },
  migration_failed: {
    status: 409,
    message: 'The live migration failed',
    hint: 'The instance stays where it is. Choose another target with --to, or move it without --live.',
  },
  move_failed: {
    status: 409,
    message: 'The move failed',
    hint: 'The services and their data stay where they were. Fix the cause and try again.',
  },
  update_failed: {
    status: 409,
    message: 'The update failed and was rolled back',
    hint: 'See the output of the failed version: tendril logs SERVICE --previous. Correct the manifest and apply it again.',
  },
  service_failed: {
    status: 409,
    message: 'The service has failed, and its restart policy does not restart it',
    hint: 'See its output: tendril logs SERVICE. Apply a corrected version, or run it again: tendril restart SERVICE.',
  },
  rollout_halted: {
    status: 409,
    message: 'The rollout has halted',
    hint: 'Apply a corrected version, or return every site to an earlier one: tendril rollback NAME --to VERSION. To accept the failures and continue: tendril rollout resume NAME. To retry at one site, run tendril rollback NAME --site SITE --to VERSION. NAME is the application, if the service has one.',
  },
  rollout_pending: {
    status: 409,
    message: 'The change is applied, but its rollout has to wait',
    hint: 'See what it waits for: tendril rollout status NAME.',
  },
  // Authentication errors.
  unauthenticated: {
    status: 401,
    message: 'A valid token is required',
    hint: 'Use a context created by `tendril up`, or pass --token. To create a token: tendril token create --role admin.',
  },
  forbidden: {
    status: 403,
    message: 'The request is not allowed',
    hint: 'Ask an administrator for access. See your roles: tendril whoami.',
  },
  token_unknown: {
    status: 401,
    message: 'The orchestrator does not recognise this token',
    hint: 'Check the address. If the token was revoked or its user deleted, ask an administrator for a new one.',
  },
  token_expired: {
    status: 401,
    message: 'The token has expired',
    hint: 'An administrator can create a new one: tendril token create.',
  },
  token_used_up: {
    status: 401,
    message: 'The token has no uses left',
    hint: 'By default, a token lets one machine join. To allow more: tendril token create --uses N.',
  },
  login_refused: {
    status: 401,
    message: 'The login is not valid',
    hint: 'Sign in again: tendril login.',
  },
  provider_failed: {
    status: 502,
    message: 'The identity provider cannot be used',
    hint: "Check that the provider is running and that the orchestrator's --oidc-issuer is correct. Tendril tokens work without the provider.",
  },
  token_malformed: {
    status: 400,
    message: 'The token is malformed',
    hint: 'A token looks like tdl1.<ca-sha256>.<id>.<secret>.',
  },
  wrong_ca: {
    status: 401,
    message: 'The token belongs to another orchestrator',
    hint: 'The token was issued for a different CA. Check the address. If it is correct, create a new token, or name the site at that address with --server-site.',
  },
  wrong_role: {
    status: 403,
    message: 'The token has the wrong role',
    hint: 'Use a token with the role worker for a worker, site for a site, and voter or learner for a replica.',
  },
  wrong_name: {
    status: 403,
    message: 'The token was created for another name',
    hint: 'Start the site with the --name that `tendril token list` shows for the token, or create another token: tendril token create --role site --name NAME.',
  },
  name_reserved: {
    status: 403,
    message: 'The name needs its own token',
    hint: 'Create a token for this site at its parent: tendril token create --role site --name NAME. If the machine is not that site, choose another name with --name.',
  },
  name_taken: {
    status: 409,
    message: 'The name is taken',
    hint: 'Choose another name with --name, or remove the old node first: tendril node remove NAME.',
  },
  key_revoked: {
    status: 403,
    message: "This machine's key was revoked",
    hint: 'Upgrade Tendril on the machine, which then joins with a new key, or give it an empty data directory.',
  },
  clock_skew: {
    status: 400,
    message: 'The clocks of the two machines are too far apart',
    hint: 'Synchronise both clocks (NTP), then try again.',
  },
  not_a_member: {
    status: 403,
    message: 'This node is not a member of the orchestrator',
    hint: 'The node was removed, or the orchestrator was restored from a backup made before the node joined. To rejoin, use a new token: tendril up --join URL --token-file FILE (at a site, --parent URL).',
  },
  identity_in_use: {
    status: 409,
    message: 'Another machine has the same identity',
    hint: 'The data directory was copied. See tendril get enrolments.',
  },
  needs_approval: {
    status: 403,
    message: 'This machine was offline when its orchestrator distrusted the old CA',
    hint: 'Its services keep running. At the orchestrator, run: tendril authority approve NAME.',
  },
  certificate_refused: {
    status: 401,
    message: 'The certificate is not valid',
    hint: 'If it has expired, check the clocks of both machines. If another orchestrator issued it, join again with a new token.',
  },
  // Errors caused by the current state.
  not_found: {
    status: 404,
    message: 'Not found',
    hint: 'List what exists: tendril get KIND.',
  },
  namespace_missing: {
    status: 404,
    message: 'The namespace does not exist',
    hint: 'List namespaces with tendril get namespaces. An administrator can create one with tendril namespace create NAME.',
  },
  namespace_not_empty: {
    status: 409,
    message: 'The namespace is not empty',
    hint: 'Delete its resources first: tendril delete KIND NAME -n NAMESPACE.',
  },
  other_application: {
    status: 409,
    message: 'The name belongs to something else',
    hint: 'To change a member of an application, apply the whole application. Otherwise, choose another name or namespace.',
  },
  needs_consent: {
    status: 409,
    message: 'This change needs confirmation',
    hint: 'Nothing was changed. To continue, add --yes, or name each fact in the header Tendril-Accept or in accept of the manifest.',
  },
  changed_since_preview: {
    status: 409,
    message: 'A resource has changed since the preview',
    hint: 'Nothing was changed. Preview the change again.',
  },
  would_lose_data: {
    status: 409,
    message: 'This would give up data',
    hint: 'Back up the data first. For a site with a dead box, use tendril site replace. To give the data up, add --accept-loss. No file is deleted.',
  },
  would_stop_services: {
    status: 409,
    message: 'This drain would stop services',
    hint: 'To keep them running, use cordon instead. To stop them until the next uncordon, add --force.',
  },
  conflict: {
    status: 409,
    message: 'Conflict',
    hint: 'Check the current state: tendril describe KIND NAME.',
  },
  schema_conflict: {
    status: 409,
    message: 'Existing resources do not match the new schema',
    hint: 'Change them in the same apply as the kind, or delete them first.',
  },
  lock_closed: {
    status: 409,
    message: 'The update lock is closed, because the program or its application is about to stop',
    hint: 'Start no new work, and try again in a few seconds.',
  },
  last_administrator: {
    status: 409,
    message: 'This would remove the last administrator',
    hint: 'Create another one first: tendril user create NAME --role admin.',
  },
  upgrade_needed: {
    status: 409,
    message: 'Not all replicas support this request',
    hint: 'Upgrade these replicas. If one has just joined or restarted, retry in a few seconds.',
  },
  limit_reached: {
    status: 409,
    message: 'Limit reached',
    hint: 'The limits are in docs/reference/limits.md.',
  },
  quota_exceeded: {
    status: 409,
    message: 'Quota exceeded',
    hint: 'Free up resources, or ask an administrator to raise the quota. See current usage: tendril quota.',
  },
  priority_not_allowed: {
    status: 403,
    message: 'Priority not allowed',
    hint: 'Lower spec.priority, or ask an administrator to raise spec.maxPriority of the namespace.',
  },
  rate_limited: {
    status: 429,
    message: 'Too many requests',
    hint: 'Wait for the time given in the Retry-After header, or ask an administrator for a higher rate limit.',
  },
  impossible: {
    status: 422,
    message: 'No known machine meets the requirements',
    hint: 'Lower the resources in the manifest, or add a larger node.',
  },
  unavailable: {
    status: 503,
    message: 'Temporarily unavailable',
    hint: 'Try again. If the problem persists, run: tendril doctor.',
  },
  no_local_instance: {
    status: 503,
    message: 'No ready instance at this site',
    hint: 'Check the instances of the service at this site. To allow other sites, set scope: anywhere.',
  },
  not_leading: {
    status: 503,
    message: 'This replica is not the leader',
    hint: 'Send the request to the leader (see tendril get replicas). The CLI does this automatically.',
  },
  no_quorum: {
    status: 503,
    message: 'No quorum, so nothing can be changed now',
    hint: 'Instances keep running. Restart the missing voters, or the etcd that stores the log. If a majority is permanently lost: tendril recover.',
  },
  unreachable: {
    status: 502,
    message: 'Connection failed',
    hint: 'Check the address and the network, then run: tendril doctor.',
  },
  timed_out: {
    status: 504,
    message: 'Timed out',
    hint: 'The operation may still be in progress. Check with tendril describe, or raise --timeout.',
  },
  internal: {
    status: 500,
    message: 'Internal error in Tendril',
    hint: 'Please report this bug and include the surrounding log lines.',
  },
  // Problems on the local machine.
  data_dir_locked: {
    status: 503,
    message: 'Another tendril process is using this data directory',
    hint: 'Stop the other process, or use another directory: --data-dir.',
  },
  data_dir_format: {
    status: 503,
    message: 'The data directory has a format that this version cannot read',
    hint: 'Run the version of tendril that wrote it, or choose an empty directory with --data-dir.',
  },
  data_dir_read_only: {
    status: 503,
    message: 'The data directory is not writable',
    hint: 'Check its owner and that the file system is not mounted read-only.',
  },
  data_dir_shared: {
    status: 503,
    message: 'Other users can write to this data directory',
    hint: "The directory contains this node's keys. Make it writable only by the user that runs tendril.",
  },
  data_dir_corrupt: {
    status: 503,
    message: 'The data directory is damaged',
    hint: 'Restore it from a backup. See docs/how-to/operations.md.',
  },
  data_dir_foreign: {
    status: 503,
    message: 'This is not a Tendril data directory',
    hint: 'Choose an empty or new directory with --data-dir.',
  },
  etcd_refused: {
    status: 503,
    message: 'etcd denied access to this orchestrator',
    hint: "Check --log-user and --log-password-file, and that the user's role can read and write the log's keys. See docs/how-to/replicas.md.",
  },
  etcd_untrusted: {
    status: 503,
    message: 'Cannot establish a trusted connection to etcd',
    hint: "Check the URL (etcd:// without TLS, etcds:// with TLS), --log-ca, --log-cert, --log-key, and the host names in etcd's certificate.",
  },
  etcd_foreign: {
    status: 503,
    message: 'The keys in etcd are not a log that this version can read',
    hint: 'Use a newer version, or a different NAME in --log etcd://HOST:PORT/NAME.',
  },
  etcd_damaged: {
    status: 503,
    message: 'etcd has lost entries that it acknowledged',
    hint: 'etcd was wiped, replaced or restored from an old backup. See docs/how-to/replicas.md.',
  },
  disk_full: {
    status: 507,
    message: 'The disk is full',
    hint: 'Free some space. No acknowledged change has been lost.',
  },
  port_in_use: {
    status: 503,
    message: 'The port is in use',
    hint: 'Stop the program that uses it, or choose another port with --listen or --dns.',
  },
  cannot_listen: {
    status: 503,
    message: 'Cannot listen on the address',
    hint: 'Choose an address of this machine with --listen or --dns. Ports below 1024 need root or CAP_NET_BIND_SERVICE.',
  },
  // Artifact errors.
  artifact_damaged: {
    status: 422,
    message: 'The contents of the artifact do not match its hash',
    hint: 'The contents will be downloaded again. If the error persists, upload them again: tendril artifact put NAME PATH.',
  },
  artifact_unavailable: {
    status: 503,
    message: 'The artifact could not be fetched',
    hint: 'The node will retry. Check that the orchestrator has the artifact: tendril get artifacts.',
  },
  // Errors of instances and their runtimes.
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
    hint: 'Check imageLogin (under x-tendril in a Compose file). For a local image, run tendril image push IMAGE.',
  },
  image_unavailable: {
    status: 503,
    message: 'The image could not be pulled',
    hint: 'Try again, or upload the image: tendril image push IMAGE.',
  },
  image_invalid: {
    status: 422,
    message: 'The image cannot be used',
    hint: 'Build or save the image again, and push it.',
  },
  volume_missing: {
    status: 409,
    message: VOLUME_MISSING,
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
  volume_failed: {
    status: 500,
    message: "The node could not copy the volume's data",
    hint: 'Fix the cause and try again. To check the node, run: tendril doctor NODE.',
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
  ...FEATURE_ERRORS,
} as const satisfies Record<string, ErrorDefinition>;

export type ErrorCode = keyof typeof table;

export const ERRORS: Readonly<Record<ErrorCode, ErrorDefinition>> = table;

/** One problem in a request, a manifest or a file. */
export interface ErrorDetail {
  /**
   * The path of the field, such as `spec.resources.cpu`. Empty if the problem is not in a single
   * field.
   */
  readonly field: string;
  readonly message: string;
  readonly file?: string | undefined;
  readonly line?: number | undefined;
  readonly column?: number | undefined;
}

/** A refusal or an I/O failure, with its code. The API and the command line show it. */
export class CodedError extends Error {
  override readonly name = 'CodedError';
  readonly code: ErrorCode;
  readonly details: readonly ErrorDetail[];

  constructor(code: ErrorCode, what = '', details: readonly ErrorDetail[] = [], cause?: unknown) {
    super(what ? `${ERRORS[code].message}: ${what}` : ERRORS[code].message, { cause });
    this.code = code;
    this.details = details;
  }

  get hint(): string {
    return ERRORS[this.code].hint;
  }

  /** Formats the error without its class name, which means nothing to someone reading a log. */
  override toString(): string {
    return this.message;
  }
}

/**
 * Strips the title from an error that is sent over a connection, because the receiver's
 * `CodedError` adds it again.
 */
export function withoutTitle(code: ErrorCode, message: string): string {
  const title = ERRORS[code].message;
  if (message === title) return '';
  return message.startsWith(`${title}: `) ? message.slice(`${title}: `.length) : message;
}
