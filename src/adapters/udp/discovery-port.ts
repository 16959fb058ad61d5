/** The port of LAN discovery. It has its own file, so that a worker need not load the sockets. */
export const DISCOVERY_PORT = 7442;
