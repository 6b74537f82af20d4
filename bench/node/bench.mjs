// Compares the package with @grpc/grpc-js, in turns and against one server (bench/README.md).
// usage: bench.mjs REPLY-SERVER PROTO [ROUNDS [SECONDS]], in a folder that has both packages
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

const [program, proto, rounds = '5', seconds = '2'] = process.argv.slice(2);
const shards = '64';
const depths = ['1', '64'];
const contestant = fileURLToPath(new URL('contestant.mjs', import.meta.url));

function median(values) {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)];
}

/** Two significant digits, because runs do not agree in more. */
function rounded(value, width) {
  return value.toLocaleString('en', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 }).padStart(width);
}

const server = spawn(program, ['100', shards], { stdio: ['pipe', 'pipe', 'inherit'] });
const [line] = await once(server.stdout.setEncoding('utf8'), 'data');

const results = { 'grpc-js': [], norikv: [] };
for (let round = 0; round < Number(rounds); round += 1) {
  const names = round % 2 ? ['norikv', 'grpc-js'] : ['grpc-js', 'norikv'];
  for (const name of names) {
    const output = execFileSync(process.execPath, [contestant, name, line.trim(), shards, seconds, proto, ...depths]);
    results[name].push(JSON.parse(output));
  }
}
server.stdin.end();

console.log('in flight  client       gets/s  CPU us/get  x rate  x CPU');
depths.forEach((inFlight, depth) => {
  for (const [name, runs] of Object.entries(results)) {
    const figure = (key) => median(runs.map((run) => run[depth][key]));
    const ratio = (key) => median(runs.map((run, round) => run[depth][key] / results['grpc-js'][round][depth][key]));
    console.log([
      inFlight.padStart(9), name.padEnd(7), rounded(figure('rate'), 10),
      rounded(figure('cpu'), 10), rounded(ratio('rate'), 6), rounded(ratio('cpu'), 5),
    ].join('  '));
  }
});
