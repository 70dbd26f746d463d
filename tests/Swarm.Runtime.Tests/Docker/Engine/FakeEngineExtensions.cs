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

            // Results must not depend on whether this build embeds a guest.
            OpenGuest = static name => name == "swarm-guest-x64" ? new MemoryStream([0]) : null,
        };

    /// <summary>Answers an archive request with the status of an installed guest.</summary>
    public static Task GuestStatusAsync(this FakeCall call)
    {
        string status = Convert.ToBase64String("""{"size":1}"""u8);
        return call.RawAsync(
            $"HTTP/1.1 200 OK\r\nX-Docker-Container-Path-Stat: {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
        );
    }
}
