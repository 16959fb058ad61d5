// Keeps a Node process on the machine's own network from dialling the hosts of a `Network`.
// Clients learn these addresses from replicas and from saved contexts, and try them when the port
// on loopback fails or is slow. The kernel would send such a connection to the default gateway.
const { readFileSync } = require('node:fs');
const { Socket } = require('node:net');
const { networkInterfaces } = require('node:os');

/** The addresses that network.ts assigns. */
const HOST_ADDRESS = /^(198\.18\.\d+|192\.168\.1)\.\d+$/;
const isInsideNetwork = /^ *out:/m.test(readFileSync('/proc/self/net/dev', 'utf8'));
const { connect } = Socket.prototype;

/** A developer's own network may be 192.168.1.0/24 too. */
function isOwnAddress(host) {
  return Object.values(networkInterfaces()).some((all) => all.some((one) => one.address === host));
}

function guardedConnect(...given) {
  // `net.connect` passes its arguments as one array.
  const [first, second] = given.flat();
  const host = typeof first === 'object' ? first.host : second;
  if (!HOST_ADDRESS.test(host) || isOwnAddress(host)) return connect.apply(this, given);
  const error = new Error(`${host} is in a test network; connect through its entrance`);
  // A failed lookup ends the socket like any other connection error, before a packet is sent.
  const lookup = (_name, _options, done) =>
    setImmediate(done, Object.assign(error, { code: 'EHOSTUNREACH' }));
  return connect.call(this, { host: 'test-network.invalid', port: 9, lookup });
}

if (!isInsideNetwork) Socket.prototype.connect = guardedConnect;
