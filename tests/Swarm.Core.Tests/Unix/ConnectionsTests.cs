// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipes;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

public sealed class ConnectionsTests
{
    [Fact]
    public async Task HalfCloseAsync_NamedPipe_EndsOnlyOneDirection()
    {
        string name = $"swarm-{Environment.ProcessId}";
        PipeTransmissionMode mode = OperatingSystem.IsWindows() ? PipeTransmissionMode.Message : PipeTransmissionMode.Byte;
        await using var server = new NamedPipeServerStream(name, PipeDirection.InOut, 1, mode, PipeOptions.Asynchronous, 4096, 4096);
        await using var client = new NamedPipeClientStream(".", name, PipeDirection.InOut, PipeOptions.Asynchronous);
        await Task.WhenAll(server.WaitForConnectionAsync(), client.ConnectAsync());
        byte[] buffer = new byte[8];
        Task<int> response = client.ReadAsync(new byte[8]).AsTask();

        await Connections.HalfCloseAsync(client);

        Assert.Equal(0, await server.ReadAsync(buffer).AsTask().WaitAsync(TestLimits.Hang));
        await server.WriteAsync("abc"u8.ToArray());
        Assert.Equal(3, await response.WaitAsync(TestLimits.Hang));
    }

    [Fact]
    public void LibraryOfLinux_OnAnotherSystem_IsRejected()
    {
#pragma warning disable CA1416 // The test shows what happens if a caller ignores this warning.
        Action call = OperatingSystem.IsLinux() ? static () => LibC.RejectLinuxLibrary("libc") : static () => _ = LibC.geteuid();
#pragma warning restore CA1416

        Assert.Contains("requires Linux", Assert.Throws<PlatformNotSupportedException>(call).Message, StringComparison.Ordinal);
    }
}
