// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http.Features;
using Swarm.Core;
using Swarm.Gateway.Tests.Support;

namespace Swarm.Gateway.Tests.Serving;

public sealed class GatewayFuzzTests
{
    [Fact]
    public Task Requests_ReachOnlyThePublishedPath() => Fuzzer.RunAsync(Target.StartAsync);

    // The input is the request target, optionally followed by header lines.
    private sealed class Target : IFuzzTarget
    {
        private readonly HttpsGateway _gateway = new();
        private readonly ConcurrentQueue<string> _forwarded = new();

        public IEnumerable<byte[]> Examples =>
            new[]
            {
                "/api/a?b=c",
                "/api/..%2fadmin",
                "/other/%2e%2E/api/a;x=1/b",
                "http://any.example/api/./a",
                "/api/%252e%5c/a\nX-Forwarded-For: 10.0.0.1\nConnection: X-Real-IP",
            }.Select(Encoding.Latin1.GetBytes);

        public static async Task<IFuzzTarget> StartAsync()
        {
            var target = new Target();
            var task = await target._gateway.AddServerAsync(http =>
            {
                target._forwarded.Enqueue(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
                return Task.CompletedTask;
            });
            target._gateway.Cluster.Put("shop", [(GatewayLabels.Path, "/api")], task);
            target._gateway.SendHost("shop.example");
            await target._gateway.StartAsync();
            return target;
        }

        public async Task CheckAsync(byte[] input)
        {
            string[] lines = Encoding.Latin1.GetString(input).Split('\n');
            string headers = string.Concat(lines.Skip(1).Select(static line => line + "\r\n"));
            using var client = new TcpClient { LingerState = new LingerOption(true, 0) };
            await client.ConnectAsync(IPAddress.Loopback, _gateway.HttpPort);
            await client
                .GetStream()
                .WriteAsync(
                    Encoding.Latin1.GetBytes($"GET {lines[0]} HTTP/1.1\r\nHost: any.example\r\nContent-Length: 0\r\n{headers}\r\n")
                );
            using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);

            Assert.DoesNotContain("HTTP/1.1 500", await reader.ReadLineAsync() ?? "", StringComparison.Ordinal);
            while (_forwarded.TryDequeue(out string? forwarded))
            {
                string path = forwarded.Split('?')[0];
                string decoded = Uri.UnescapeDataString(path);
                Assert.All([path, decoded, Uri.UnescapeDataString(decoded)], read => Assert.False(LeavesTheRoute(read), forwarded));
            }
        }

        public ValueTask DisposeAsync() => _gateway.DisposeAsync();

        // Parses a path the way lenient servers do: a backslash counts as a slash, and segment parameters are ignored.
        private static bool LeavesTheRoute(string path)
        {
            var segments = new List<string>();
            foreach (string segment in path.Split('/', '\\').Select(static s => s.Split(';')[0]).Where(static s => s is not ("" or ".")))
            {
                segments = segment == ".." ? [.. segments.SkipLast(1)] : [.. segments, segment];
            }

            return !Uri.UnescapeDataString(segments.FirstOrDefault("")).Equals("api", StringComparison.OrdinalIgnoreCase);
        }
    }
}
