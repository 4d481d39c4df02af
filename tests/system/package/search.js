// SPDX-FileCopyrightText: 2026 pve.mobility contributors
// SPDX-License-Identifier: GPL-3.0-or-later
//
// Usage: node search.js SITE PHRASE...
// Runs the site's own search without a browser, and prints the page of each result, best first, as JSON.
const fs = require("fs");
const path = require("path");
const vm = require("vm");

const [site, ...phrases] = process.argv.slice(2);
const browser = vm.createContext({
  document: { getElementById: () => null },
  _ready: () => {},
  SPHINX_HIGHLIGHT_ENABLED: false,
});
browser.window = browser;
for (const file of ["_static/language_data.js", "_static/searchtools.js", "searchindex.js"]) {
  vm.runInContext(fs.readFileSync(path.join(site, file), "utf8"), browser);
}
const search = vm.runInContext("(phrase) => Search._performSearch(...Search._parseQuery(phrase))", browser);
const pages = (phrase) => search(phrase).reverse().map(([page]) => path.basename(page));
console.log(JSON.stringify(Object.fromEntries(phrases.map((phrase) => [phrase, pages(phrase)]))));
