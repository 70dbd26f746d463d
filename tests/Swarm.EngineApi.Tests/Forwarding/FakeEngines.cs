// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Starts nodes with a fake Docker Engine on a unix socket.</summary>
internal static class FakeEngines
{
    /// <summary>The start of a response to <c>exec</c> and <c>attach</c>. After it, both sides send bytes.</summary>
    public const string Upgraded =
        "HTTP/1.1 101 UPGRADED\r\nContent-Type: application/vnd.docker.raw-stream\r\n" + "Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n";

    /// <summary>Creates an engine that responds to the checks itself.</summary>
    /// <param name="respond">Responds to all other requests.</param>
    /// <param name="version">The newest version of the engine's API.</param>
    public static FakeEngine Create(Func<FakeCall, Task> respond, string version = "1.41") =>
        new(call => call.Path == "/_ping" ? PingAsync(call, version) : respond(call));

    /// <summary>Responds to a check.</summary>
    public static Task PingAsync(FakeCall call, string version = "1.41") =>
        call.RawAsync($"HTTP/1.1 200 OK\r\nApi-Version: {version}\r\nConnection: close\r\nContent-Length: 2\r\n\r\nOK");

    /// <summary>Starts a node without a cluster that uses an engine.</summary>
    /// <param name="kit">Starts the node.</param>
    /// <param name="time">The clock of the API. Null: the system clock.</param>
    public static Task<EngineApp> StartAsync(EngineKit kit, FakeEngine engine, TimeProvider? time = null) =>
        kit.StartAsync(configure: services =>
        {
            services.AddSingleton(time ?? TimeProvider.System);
            services.Configure<DockerEngineApiOptions>(o => o.Engine = engine.Endpoint);
        });
}
