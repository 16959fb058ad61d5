/**
 * Looks for the cause when `tendril doctor` cannot reach the orchestrator: a proxy that intercepts
 * TLS, a captive portal, or a link that drops large packets. No probe sends a token.
 */
import { addAbortSignal } from 'node:stream';
import type { PeerCertificate } from 'node:tls';
import { addressOf, dial } from '../../io/dial.ts';
import { sendRequest } from '../../io/http-client.ts';
import type { HostAndPort } from '../../io/proxy-settings.ts';
import type { Check } from './check.ts';

const PROBE_TIMEOUT_MS = 5_000;
/** Network Authentication Required (RFC 6585, section 6). */
const PORTAL_STATUS = 511;

/** Returns no check if the failure has none of these causes. */
export async function checkPath(server: string): Promise<Check[]> {
  const url = new URL(server);
  const to = addressOf(url, 443);
  const handshake = await tryHandshake(to);
  const certificate = typeof handshake === 'string' ? null : handshake;
  if (certificate?.subjectaltname?.includes('URI:tendril://')) return [];
  if (handshake === 'stalled' && (await respondsToSmallPacket(to)))
    return [
      {
        name: 'mtu',
        result: 'fail',
        finding: 'small packets get through, but the TLS handshake stalls',
        advice:
          'The link probably drops large packets. On both machines, run: sysctl -w net.ipv4.tcp_mtu_probing=1',
      },
    ];
  const portal = await findPortal(url.hostname);
  if (portal !== null)
    return [
      {
        name: 'portal',
        result: 'fail',
        finding: `plain HTTP leads to ${portal}, probably a captive portal`,
        advice: "Sign in with a browser, or have this machine's MAC address exempted.",
      },
    ];
  if (certificate === null) return [];
  const issuer = certificate.issuer?.CN ?? certificate.issuer?.O ?? 'an unnamed CA';
  return [
    {
      name: 'interception',
      result: 'fail',
      finding: `the certificate is from "${issuer}", not from an orchestrator`,
      advice: `If the address is right, a proxy or firewall intercepts TLS. Exempt ${url.host} from its inspection.`,
    },
  ];
}

/** `stalled`: TCP has connected, but the handshake has not completed. */
function tryHandshake(to: HostAndPort): Promise<PeerCertificate | 'stalled' | 'failed'> {
  const socket = dial(to, { rejectUnauthorized: false });
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  let isConnected = false;
  return new Promise((resolve) => {
    addAbortSignal(signal, socket)
      .on('error', () => undefined)
      .once('connect', () => {
        isConnected = true;
      })
      .once('secureConnect', () => {
        resolve(socket.getPeerCertificate());
        socket.destroy();
      })
      .once('close', () => resolve(isConnected && signal.aborted ? 'stalled' : 'failed'));
  });
}

/** A live TLS server closes the connection when it gets plain text, and a frozen one does not. */
function respondsToSmallPacket(to: HostAndPort): Promise<boolean> {
  const socket = dial(to);
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  return new Promise((resolve) => {
    addAbortSignal(signal, socket)
      .on('error', () => undefined)
      .once('close', () => resolve(socket.bytesWritten > 0 && !signal.aborted))
      .once('connect', () => socket.write('GET / HTTP/1.0\r\n\r\n'))
      .resume();
  });
}

/** Portals answer for any host on port 80. Returns the host of the sign-in page. */
async function findPortal(hostname: string): Promise<string | null> {
  const to = new URL(`http://${hostname}/`);
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  const response = await sendRequest({ to, signal }).catch(() => null);
  response?.destroy();
  const location = response?.headers.location ?? '';
  const target = URL.canParse(location) ? new URL(location).hostname : hostname;
  if (target !== hostname) return target;
  return response?.statusCode === PORTAL_STATUS ? 'a sign-in page' : null;
}
