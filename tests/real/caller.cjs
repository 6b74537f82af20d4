// The protocol of caller.cpp with the package for Node: node caller.cjs PACKAGE NODE SHARDS
const { createInterface } = require('node:readline');

const [folder, nodes, shards] = process.argv.slice(2);
const { Client } = require(folder);
const client = new Client({ nodes, totalShards: Number(shards) });
const verbs = {
  get: (key) => client.get(key, { encoding: 'utf8' }),
  put: (key, value) => client.put(key, value),
  remove: (key) => client.remove(key),
  append: (key, text) => client.update(key, (old) => (old ?? '') + text, { encoding: 'utf8' }),
};

createInterface({ input: process.stdin }).on('line', async (line) => {
  const [id, verb, key, value] = line.split(' ');
  try {
    const result = await verbs[verb](key, value);
    console.log(id, 'ok', verb === 'get' ? (result ?? '') : '');
  } catch (error) {
    console.log(id, error.maybeApplied ? 'unknown' : 'failed', error.message);
  }
});
