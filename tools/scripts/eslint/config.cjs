// ESLint's recommended rules. Patterns are relative to the root of the repository, and lint.py sets NODE_PATH.
const fs = require('fs');
const path = require('path');
const js = require('@eslint/js');
const espree = require('espree');
const globals = require('globals');

const REPORT_PAGE = 'jepsen/report/page';

// The scripts of the report are concatenated, so each one sees the top-level names of the others.
function reportGlobals() {
  const directory = path.join(__dirname, '../../..', REPORT_PAGE);
  const declarations = fs.readdirSync(directory)
    .filter((name) => name.endsWith('.js'))
    .flatMap((name) => espree.parse(fs.readFileSync(path.join(directory, name), 'utf8'), { ecmaVersion: 'latest' }).body)
    .flatMap((statement) => statement.declarations ?? [statement]);
  return Object.fromEntries(declarations.filter(({ id }) => id?.name).map(({ id }) => [id.name, 'readonly']));
}

module.exports = [
  js.configs.recommended,
  { files: ['**/page/*.js'], languageOptions: { globals: globals.browser } },
  { files: ['tests/**/*.js', '**/*.cjs'], languageOptions: { sourceType: 'commonjs', globals: globals.node } },
  {
    files: [`${REPORT_PAGE}/*.js`],
    languageOptions: { sourceType: 'script', globals: reportGlobals() },
    rules: { 'no-redeclare': ['error', { builtinGlobals: false }], 'no-unused-vars': ['error', { vars: 'local' }] },
  },
];
