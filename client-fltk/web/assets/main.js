// Loads the WebAssembly module, or says why it cannot run. Old browsers must be able to parse this file.
"use strict";

(function () {
  var WORKER = "{{base}}/worker.js";

  // Set the theme before the first paint, so that a light theme does not flash dark.
  var theme = "system";
  try {
    theme = localStorage.getItem("theme") || theme;
  } catch (denied) {
    // Storage is denied. The WebAssembly module reports that to the user later.
  }
  if (theme === "system") theme = matchMedia("(prefers-color-scheme: light)").matches ? "light" : "dark";
  document.documentElement.dataset.theme = theme;

  function whenLoaded(action) {
    if (document.readyState === "complete") action();
    else window.addEventListener("load", action);
  }

  function explain(id) {
    whenLoaded(function () {
      var explanation = document.getElementById(id);
      try {
        // The WebAssembly module has left these texts at an earlier start, unless the language is English.
        var texts = JSON.parse(localStorage.getItem("splash-texts"));
        if (texts && texts[id]) {
          explanation.textContent = texts[id];
          explanation.lang = texts.lang;
          explanation.dir = "auto";
        }
      } catch (unreadable) {
        // The English text stays.
      }
      explanation.hidden = false;
      document.getElementById("loading").hidden = true;
    });
  }

  // `:has()` is the newest feature in use: Chrome 105, Safari 15.4, Firefox 121.
  if (!window.WebAssembly || !window.Worker || !window.CSS || !CSS.supports("selector(:has(a))")) {
    return explain("unsupported");
  }
  if (window.trustedTypes) {
    // Allow only the scripts of our two workers and of the certificate check. There is no policy for HTML, so no string
    // can become markup.
    trustedTypes.createPolicy("default", {
      createScriptURL: function (url) {
        return url === WORKER || url === "/sw.js" || url === "/trust/link.js" ? url : null;
      },
    });
  }

  // Chrome may fire this before the WebAssembly module runs. `src/browser/install_prompt.rs` uses it.
  window.addEventListener("beforeinstallprompt", function (event) {
    window.installPrompt = event;
  });

  // If a newer build takes over while this one loads, the remaining files may be gone. Nothing was typed yet, so start again.
  var hasStarted = false;
  if (navigator.serviceWorker && navigator.serviceWorker.controller) {
    navigator.serviceWorker.addEventListener("controllerchange", function () {
      if (!hasStarted) location.reload();
    });
  }

  // Start the worker now, so that it reads the profile while the page loads. If this fails, the WebAssembly module
  // tries again, and can fall back to a dedicated worker.
  var worker;
  try {
    // An accepted certificate warning does not apply to a shared worker. So on a first visit over HTTPS, leave the
    // start to the module, which checks the certificate.
    if (location.protocol === "http:" || navigator.serviceWorker.controller) {
      worker = new SharedWorker(WORKER, { type: "module" });
      worker.onerror = function () {
        worker = undefined;
      };
    }
  } catch (unavailable) {
    // The WebAssembly module will start a worker itself.
  }

  // Request the WebAssembly module along with its script, which saves a round trip.
  Promise.all([import("{{base}}/web.js"), fetch("{{base}}/web_bg.wasm")])
    .then(function (loaded) {
      return loaded[0].default({ module_or_path: loaded[1] }).then(function () {
        return new Promise(whenLoaded).then(function () {
          return loaded[0].start_page(WORKER, worker);
        });
      });
    })
    .then(function () {
      hasStarted = true;
    })
    .catch(function (error) {
      console.error(error);
      explain(error instanceof WebAssembly.CompileError ? "unsupported" : "failed");
    });
})();
