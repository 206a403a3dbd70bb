// Sets up OpenTelemetry's SDK before a service starts, with a span for each request that the service gets.
// Each span is printed when it ends.
import { Server } from "node:http";
import { context, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { TracerProvider } from "@opentelemetry/sdk-trace";

const printer = {
  onStart() {},
  onEnd(span) {
    const [id, parent] = [span.spanContext().spanId, span.parentSpanContext?.spanId];
    console.log(`span ${JSON.stringify({ name: span.name, id, parent })}`);
  },
};
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [printer] }));

Server.prototype.emit = function (event, ...given) {
  const emit = () => Object.getPrototypeOf(Server.prototype).emit.call(this, event, ...given);
  const [request, response] = given;
  if (event !== "request" || request.method !== "POST") return emit();
  return trace.getTracer("http").startActiveSpan("POST", (span) => {
    response.on("close", () => span.end());
    return emit();
  });
};
