/** The sockets of users, through system calls of Linux. Needs root. */
import type { UserSockets } from '../../ports/user-sockets.ts';
import { watchDatagrams } from './datagram-watch.ts';
import { findConnections } from './own-connections.ts';

export const linuxUserSockets: UserSockets = { findConnections, watchDatagrams };
