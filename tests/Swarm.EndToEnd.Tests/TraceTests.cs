// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests that one trace contains the API call and the start of its task on another node.</summary>
public sealed class TraceTests
{
    [Fact]
    public async Task ServiceCreate_IsOneTrace_FromTheCallToTheRunningTask()
    {
        var spans = new ConcurrentQueue<Span>();
        string collector = $"http://127.0.0.1:{ProcessCluster.FreePort()}";
        await using WebApplication app = WebApplication.CreateSlimBuilder().Build();
        app.Urls.Add(collector);
        app.Run(async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body);
            foreach (Span span in context.Request.Path == "/proxy/v1/traces" ? Span.ReadAll(body.ToArray()) : [])
            {
                spans.Enqueue(span);
            }

            context.Response.StatusCode = StatusCodes.Status200OK;
        });
        await app.StartAsync(TestContext.Current.CancellationToken);
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1, _ =>
            ["--executor", "process", "--process-user", Environment.UserName, "--otlp-endpoint", collector + "/proxy/"]
        );

        (await cluster.CreateSleeperAsync("web", 1, "--constraint", "node.hostname==node-2")).Succeeded();

        await Eventually.TrueAsync(
            "the task starts in the trace of the call",
            () =>
                Task.FromResult(
                    FindNames(spans, "docker.swarmkit.v1.Control/CreateService")
                        .IsSupersetOf([
                            "swarm.rpc.call",
                            "swarm.store.command",
                            "swarm.task.schedule",
                            "swarm.task.prepare",
                            "swarm.task.start",
                        ])
                ),
            () => Task.FromResult(string.Join('\n', spans))
        );
    }

    // Returns the names of all spans in a call's trace.
    private static HashSet<string> FindNames(IReadOnlyCollection<Span> spans, string method)
    {
        string? trace = spans.FirstOrDefault(s => s.Name == "swarm.rpc.call" && s.Text.Contains(method, StringComparison.Ordinal))?.TraceId;
        return [.. spans.Where(s => s.TraceId == trace).Select(static s => s.Name)];
    }

    /// <summary>A span parsed from OpenTelemetry's Protobuf messages.</summary>
    private sealed record Span(string TraceId, string Name, string Text)
    {
        // ExportTraceServiceRequest.resource_spans = 1, ResourceSpans.scope_spans = 2, ScopeSpans.spans = 2.
        public static IEnumerable<Span> ReadAll(byte[] request) =>
            Fields(request, 1)
                .SelectMany(static resource => Fields(resource, 2))
                .SelectMany(static scope => Fields(scope, 2))
                .Select(static span => new Span(
                    Convert.ToHexStringLower(Fields(span, 1).Single()),
                    System.Text.Encoding.UTF8.GetString(Fields(span, 5).Single()),
                    System.Text.Encoding.UTF8.GetString(span)
                ));

        private static List<byte[]> Fields(byte[] message, int number)
        {
            var found = new List<byte[]>();
            var input = new CodedInputStream(message);
            for (uint tag = input.ReadTag(); tag != 0; tag = input.ReadTag())
            {
                if (WireFormat.GetTagFieldNumber(tag) == number && WireFormat.GetTagWireType(tag) == WireFormat.WireType.LengthDelimited)
                {
                    found.Add(input.ReadBytes().ToByteArray());
                }
                else
                {
                    input.SkipLastField();
                }
            }

            return found;
        }
    }
}
