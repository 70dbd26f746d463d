// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Starts nodes with a fake Docker Engine on a Unix socket.</summary>
internal static class FakeEngines
{
    /// <summary>The response headers for <c>exec</c> and <c>attach</c>, after which both sides send raw bytes.</summary>
    public const string Upgraded =
        "HTTP/1.1 101 UPGRADED\r\nContent-Type: application/vnd.docker.raw-stream\r\n" + "Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n";

    /// <summary>Creates an engine that handles health checks itself.</summary>
    /// <param name="respond">Handles all other requests.</param>
    /// <param name="version">The engine's maximum API version.</param>
    public static FakeEngine Create(Func<FakeCall, Task> respond, string version = "1.41") =>
        new(call => call.Path == "/_ping" ? PingAsync(call, version) : respond(call));

    /// <summary>Responds to a health check.</summary>
    public static Task PingAsync(FakeCall call, string version = "1.41") =>
        call.RawAsync($"HTTP/1.1 200 OK\r\nApi-Version: {version}\r\nConnection: close\r\nContent-Length: 2\r\n\r\nOK");

    /// <summary>Starts a node that uses the engine and is not in a cluster.</summary>
    /// <param name="kit">Starts the node.</param>
    /// <param name="time">The API's clock, or null for the system clock.</param>
    public static Task<EngineApp> StartAsync(EngineKit kit, FakeEngine engine, TimeProvider? time = null) =>
        kit.StartAsync(configure: services =>
        {
            services.AddSingleton(time ?? TimeProvider.System);
            services.Configure<DockerEngineApiOptions>(o => o.Engine = engine.Endpoint);
        });
}
