try {
  module.exports = require('../dist/index.js');
} catch (error) {
  throw require('./unbuilt.js')(error);
}
