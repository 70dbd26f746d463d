// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker.Tests;

internal static class FakeEngineExtensions
{
    public static DockerExecutorOptions Options(this FakeEngine engine) =>
        new()
        {
            Endpoint = engine.Endpoint,
            NodeId = "node",
            ReconnectDelay = TimeSpan.FromMilliseconds(10),
        };
}
