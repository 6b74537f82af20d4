// A Node program that starts the real server itself: node own_server.cjs PACKAGE
const assert = require('node:assert/strict');

const { Client } = require(process.argv[2]);
const { startServer } = require(`${process.argv[2]}/testing`);

(async () => {
  const server = await startServer({ totalShards: 2 });
  const client = await Client.connect({ nodes: server.options.nodes, timeout: 30_000 });
  assert.equal(client.totalShards, 2);
  const keys = Array.from({ length: 500 }, (_, index) => `key/${index}`);
  await client.putMany(keys.map((key) => [key, key]));
  await assert.rejects(client.vectors.get('index', 'id'), { code: 'NOT_SUPPORTED' });
  await server.restart();
  assert.deepEqual(await client.getMany(keys, { encoding: 'utf8' }), keys);
  await client.close();
  await server.close();
})();
