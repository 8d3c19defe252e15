// Adapts the theme's search to questions, and to a site that is opened from a folder.
'use strict';

/** The words of a question that say nothing about its subject. */
const FILLERS = new Set(`a about after an and are at be by can could do does for from get has have how i if in is it its
  many me much my need now of on or s see should t that the there this to was what when where which who why will
  with you your`.split(/\s+/));

/**
 * Returns what the forms of a word have in common: "chang" for "change", "changes" and "changed". Unlike lunr's stems,
 * it is always the beginning of the word, which the theme needs to mark the word in a result.
 * @param {string} word
 * @returns {string}
 */
function stem(word) {
  return word.replace(/(?<=\w{3})(ings?|ed|es|e|s)$/, '').replace(/(?<=\w{2})([a-z])\1$/, '$1');
}

/**
 * Returns the query for what a reader has typed. It has only words, since lunr takes a flag's dashes for an error.
 * @param {string} typed
 * @returns {string}
 */
function toQuery(typed) {
  const words = typed.toLowerCase().match(/\w+/g) ?? [];
  const telling = words.filter((word) => !FILLERS.has(word));
  return (telling.length > 0 ? telling : words).map(stem).join(' ');
}

/**
 * Runs in the search's worker, before the theme builds its index. The theme counts a word in a heading a thousand
 * times, so any heading with "bot" would come before the section that has all words of a question.
 */
function changeRanking() {
  const lunr = Reflect.get(self, 'lunr');
  const stemToken = (/** @type {{update: Function}} */ token) => token.update(stem);
  lunr.Pipeline.registerFunction(stemToken, 'stem');
  const addField = lunr.Builder.prototype.field;
  lunr.Builder.prototype.field = function (/** @type {string} */ name) {
    addField.call(this, name, { boost: name === 'title' ? 2 : 1 });
    this.b(0.4); // a short entry, such as a row, gains less than by default
    this.pipeline.reset();
    this.pipeline.add(stemToken);
  };

  const search = lunr.Index.prototype.search;
  lunr.Index.prototype.search = function (/** @type {string} */ query) {
    // The theme ends each query with a star. That is only right for a word that the reader is still typing.
    const words = query.match(/\w+/g) ?? [];
    const isWhole = search.call(this, words.at(-1)).length > 0;
    /** @type {{ref: string, score: number, matchData: {metadata: object}}[]} */
    const results = search.call(this, isWhole ? words.join(' ') : query);
    for (const result of results) {
      const found = Object.keys(result.matchData.metadata);
      result.score *= words.filter((word) => found.some((term) => term.startsWith(word))).length;
    }
    // The theme shows sections below their page, which therefore has to be among the results too.
    const pages = new Set(results.map((result) => result.ref.split('#')[0]));
    for (const result of results) pages.delete(result.ref);
    return [...results, ...[...pages].map((ref) => ({ ref, score: 0, matchData: { metadata: {} } }))];
  };
}

/**
 * Loads the index as a script, since a page that is opened from a folder may not fetch a file.
 * @param {string} address
 * @returns {Promise<unknown>}
 */
function loadIndex(address) {
  return new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = address;
    script.onload = () => resolve(Reflect.get(self, '__index'));
    script.onerror = reject;
    document.head.append(script);
  });
}

// Such a page may not start a worker from a file either, so search/worker.js has the worker's source as a string.
const workerSource = [Reflect.get(self, 'searchWorkerSource'), `\n;${stem}\n(${changeRanking})();`];
const ownAddress = /** @type {HTMLScriptElement} */ (document.currentScript).src;

Reflect.set(self, '__search', {
  transform: toQuery,
  index: loadIndex(new URL('search/search_index.js', ownAddress).href),
  worker: URL.createObjectURL(new Blob(workerSource, { type: 'text/javascript' })),
});

// On a phone the theme fixes the page in place while the search is open, and afterwards scrolls back to where it was.
// So a result on the same page can only be reached if that lock has ended before the browser follows the link.
document.addEventListener('click', (event) => {
  if (event.target instanceof Element && event.target.closest('.md-search-result__link')) {
    document.body.removeAttribute('data-md-state');
    document.body.style.top = '';
  }
});
