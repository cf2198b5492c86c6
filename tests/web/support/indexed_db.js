// Faults of IndexedDB. These functions run in a page or in a worker.

/** Defines `closeConnections()`, which closes those that were used since, as iOS does in the background. It counts them. */
export function trackConnections() {
  const connections = new Set();
  const { transaction } = IDBDatabase.prototype;
  IDBDatabase.prototype.transaction = function (...args) {
    connections.add(this);
    return transaction.apply(this, args);
  };
  globalThis.closeConnections = () => {
    for (const connection of connections) connection.close();
    return connections.size;
  };
}

/** Closes the connection in the next commit, which succeeds but is reported as failed. */
export function loseNextCommit() {
  const { commit } = IDBTransaction.prototype;
  IDBTransaction.prototype.commit = function () {
    IDBTransaction.prototype.commit = commit;
    commit.call(this);
    this.db.close();
    throw new DOMException("injected", "UnknownError");
  };
}

/** Aborts every commit, as browsers do with one that exceeds the quota. */
export function fillStorage() {
  IDBTransaction.prototype.commit = IDBTransaction.prototype.abort;
}

/** Fails every transaction, also on a new connection. */
export function breakStorage() {
  IDBDatabase.prototype.transaction = () => {
    throw new DOMException("injected", "UnknownError");
  };
}
