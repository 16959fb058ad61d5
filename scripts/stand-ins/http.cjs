// An `import` of node:http evaluates all its exports, and `WebSocket` loads Node's undici. Going
// through `require` reads only those that are used, which saves about 5 MB of memory.
module.exports = require('node:http');
