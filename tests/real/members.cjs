// members.cjs PACKAGE NODE...: prints `member ID CHANGE` for each event.
const { Client } = require(process.argv[2]);

(async () => {
  const client = new Client({ nodes: process.argv.slice(3), totalShards: 1 });
  for await (const event of client.members()) console.log('member', event.id, event.change);
})();
