// Runs before the app, and tells a browser that is too old so. It is ES5, because that browser may not parse the app.
// The build sets OLDEST to browsers.json, which has the first versions that pass these checks.
// It sets TEXTS to the translations of this file's texts.
/* global window, document, OLDEST, TEXTS */

function t(text, values) {
  var catalog = TEXTS[window.navigator.language.split('-')[0]] || {}
  return (catalog[text] || text).replace(/\{(\w+)\}/g, function (_, name) {
    return values[name]
  })
}

function refuse() {
  var add = function (parent, tag, className, text) {
    var element = parent.appendChild(document.createElement(tag))
    element.className = className
    element.textContent = text
    return element
  }
  document.body.textContent = ''
  var page = add(add(document.body, 'main', 'screen', ''), 'div', 'stack', '')
  add(page, 'h1', '', t('This browser is too old'))
  add(
    page,
    'p',
    'muted',
    t(
      'Catbird needs at least Chrome or Edge {chrome}, Firefox {firefox}, or Safari or iOS {safari}. Update your browser, or use another one.',
      OLDEST,
    ),
  )
  return false
}

function hasCurve(name, usage) {
  return window.crypto.subtle.generateKey(name, false, [usage]).then(Boolean, function (error) {
    return error.name !== 'NotSupportedError'
  })
}

function check() {
  var isRecent =
    window.CSS &&
    window.CSS.supports &&
    window.CSS.supports('color', 'light-dark(#000, #fff)') &&
    window.AbortSignal.any &&
    document.body.showPopover
  if (!isRecent) return refuse()
  if (!window.isSecureContext) return true // It has no Web Crypto. The app asks for HTTPS.
  return Promise.all([hasCurve('Ed25519', 'sign'), hasCurve('X25519', 'deriveBits')]).then(function (curves) {
    return curves.every(Boolean) || refuse()
  })
}

function onError(event) {
  if (event.error instanceof SyntaxError && /\/(main|libraries-\w+)\.js$/.test(event.filename)) refuse()
}

// The app's module is parsed before the document counts as loaded.
window.addEventListener('error', onError)
document.addEventListener('DOMContentLoaded', function () {
  window.removeEventListener('error', onError)
})
window.browserIsSupported = check()
