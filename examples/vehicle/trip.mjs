// Keeps the session of one vehicle in memory: how many of its reports each city has received.
// A real service would authenticate its users, and keep a session for each.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { Moves } from './library/tendril-server.mjs'; // an artifact, see trip.yaml

const { CITY, PORT } = process.env;
const moves = new Moves();
let reports = {};

async function respond(request) {
  switch (`${request.method} ${request.url}`) {
    case 'POST /reports':
      reports[CITY] = (reports[CITY] ?? 0) + 1;
      return { city: CITY, reports };
    case 'GET /session':
      return reports;
    case 'PUT /session':
      reports = { ...(await json(request)) };
      console.log(`received the session ${JSON.stringify(reports)}`);
      return reports;
    default:
      throw new Error('unknown request');
  }
}

createServer((request, response) => {
  if (moves.handle(request, response)) return;
  respond(request).then(
    (body) => response.end(JSON.stringify(body)),
    (error) => response.writeHead(400).end(error.message),
  );
}).listen(PORT);
