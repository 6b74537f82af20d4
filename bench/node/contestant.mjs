// One client that reads values for a while: each get that ends starts the next.
// usage: contestant.mjs norikv|grpc-js PORT SHARDS SECONDS PROTO IN-FLIGHT...: prints rate and processor time for each IN-FLIGHT
const [name, port, shards, seconds, proto, ...depths] = process.argv.slice(2);
const address = `127.0.0.1:${port}`;
const keys = Array.from({ length: 1000 }, (_, index) => `key/${index}`);

async function norikv() {
  const { Client } = await import('norikv');
  const client = new Client({ nodes: address, totalShards: Number(shards) });
  return { get: (key) => client.get(key), close: () => client.close() };
}

async function grpcJs() {
  const grpc = (await import('@grpc/grpc-js')).default;
  const { loadSync } = (await import('@grpc/proto-loader')).default;
  const { Kv } = grpc.loadPackageDefinition(loadSync(proto)).norikv.v1;
  const stub = new Kv(address, grpc.credentials.createInsecure());
  const get = (key) => new Promise((resolve, reject) => {
    stub.get({ key: Buffer.from(key) }, (error, reply) => (error ? reject(error) : resolve(reply.value)));
  });
  return { get, close: () => stub.close() };
}

const client = await (name === 'norikv' ? norikv() : grpcJs());

/** Keeps `inFlight` gets in flight until `isOver(completedCount)` returns true. */
async function read(inFlight, isOver) {
  let count = 0;
  const start = performance.now();
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: inFlight }, async () => {
    while (!isOver(count)) {
      const value = await client.get(keys[count % keys.length]);
      if (value.length !== 100) throw new Error(`a value of ${value.length} bytes, not 100`);
      count += 1;
    }
  }));
  const { user, system } = process.cpuUsage(before);
  return { rate: (count * 1000) / (performance.now() - start), cpu: (user + system) / count };
}

// grpc-js is five times slower before Node has optimised its code, which takes some thousand calls.
await read(64, (count) => count >= 15_000);
const results = [];
for (const inFlight of depths) {
  const end = performance.now() + seconds * 1000;
  results.push(await read(Number(inFlight), () => performance.now() >= end));
}
console.log(JSON.stringify(results));
await client.close();
