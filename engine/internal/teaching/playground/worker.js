// Runs the brokers off the page's thread. The first message is the gzipped module in base64, and the others are requests.

/** @param {string} base64 */
async function startModule(base64) {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  // WebKit does not let this worker read a Blob if the page is a file.
  const packed = /** @type {ReadableStream} */ (new Response(bytes).body);
  const module = new Response(packed.pipeThrough(new DecompressionStream("gzip")), { headers: { "Content-Type": "application/wasm" } });
  const go = new Go();
  go.run((await WebAssembly.instantiateStreaming(module, go.importObject)).instance);
}

self.onmessage = (first) => {
  const started = startModule(first.data);
  self.onmessage = async (request) => {
    try {
      await started;
      postMessage(JSON.parse(handleRequest(JSON.stringify(request.data))));
    } catch (error) {
      postMessage({ error: `the WebAssembly module failed (${error}); reload the page in a current browser` });
    }
  };
};
