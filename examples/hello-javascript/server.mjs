import { createServer } from 'node:http';

const { PORT, TENDRIL_INSTANCE } = process.env;
const server = createServer((_, response) => response.end(`Hello from ${TENDRIL_INSTANCE}\n`));
server.listen(PORT);
process.on('SIGTERM', () => server.close());
