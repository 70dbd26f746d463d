// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;

namespace Swarm.Agent.Networking.Tests.Docker;

public sealed class PluginFolderTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void RemoveUnused_OnlyOldSocketsOfKilledNodes_AreRemoved()
    {
        using Socket running = Listen("swarm-running.sock");
        Kill("swarm-killed.sock");
        Kill("other.sock");

        PluginFolder.RemoveUnused(_directory, DateTimeOffset.MinValue);
        Assert.Equal(["other.sock", "swarm-killed.sock", "swarm-running.sock"], Names());
        PluginFolder.RemoveUnused(_directory, DateTimeOffset.MaxValue);
        Assert.Equal(["other.sock", "swarm-running.sock"], Names());
    }

    [Fact]
    public void RemoveUnused_LinksAndSocketsOfStandbys_AreKeptOnlyWhileTheyRun()
    {
        using Socket running = Listen("swarm-running.sock-1");
        Kill("swarm-killed.sock-2");
        foreach (string socket in (string[])["swarm-running.sock-1", "swarm-killed.sock-2", "swarm-exited.sock-3"])
        {
            File.CreateSymbolicLink(Path.Combine(_directory, socket[..^2]), socket);
        }

        PluginFolder.RemoveUnused(_directory, DateTimeOffset.MaxValue);

        Assert.Equal(["swarm-running.sock", "swarm-running.sock-1"], Names());
    }

    [Fact]
    public void RemoveUnused_MissingFolder_DoesNothing() =>
        PluginFolder.RemoveUnused(Path.Combine(_directory, "none"), DateTimeOffset.MaxValue);

    [Fact]
    public void RemoveUnusedFallbackSpecs_OfNodesWithoutADirectory_AreRemoved()
    {
        PluginFolder.WriteFallbackSpec(_directory, "swarm-here", _directory);
        PluginFolder.WriteFallbackSpec(_directory, "swarm-gone", Path.Combine(_directory, "none"));
        File.WriteAllText(Path.Combine(_directory, "swarm-other.json"), "no JSON");

        PluginFolder.RemoveUnusedFallbackSpecs(_directory);

        Assert.Equal(["swarm-here.json", "swarm-other.json"], Names());
        PluginFolder.RemoveUnusedFallbackSpecs(Path.Combine(_directory, "none"));
    }

    private Socket Listen(string name)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(Path.Combine(_directory, name)));
        socket.Listen();
        return socket;
    }

    // Closing a socket deletes its file, whereas a killed process leaves it behind. Renaming the file first simulates that.
    private void Kill(string name)
    {
        using Socket socket = Listen("new");
        File.Move(Path.Combine(_directory, "new"), Path.Combine(_directory, name), overwrite: true);
    }

    private string[] Names() => [.. Directory.GetFiles(_directory).Select(static f => Path.GetFileName(f)).Order(StringComparer.Ordinal)];
}
