/** Explains why a module of node/dist is missing; returns other errors unchanged. */
module.exports = (cause) => cause.code !== 'MODULE_NOT_FOUND' ? cause : new Error(
  'norikv was installed from git without its build script. Install it again without --ignore-scripts; or run ' +
  '`./dev node` in a clone, and install the file build-node/package/norikv-*.tgz.', { cause });
