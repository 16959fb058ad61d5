/** For nodes of tests and simulations, whose programs use no objects. */
const sockets = {
  open: () => Promise.reject(new Error('objects are not available on this node')),
  keepOnly: () => undefined,
  remove: () => undefined,
  close: () => undefined,
};

export const noObjects = {
  sockets,
  openServer: () => Promise.reject(new Error('objects are not available on this node')),
};
