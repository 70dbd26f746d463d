// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Swarm.Core;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Http;

[UnsupportedOSPlatform("windows")]
[Needs(TestMachine.Linux)]
public sealed class RestrictedUnixSocketTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-docker-").FullName;

    private UnixDomainSocketEndPoint Address => new(Path.Combine(_directory, "run", "docker.sock"));

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Bind_WithoutAGroup_OnlyTheOwnerCanConnect()
    {
        using Socket socket = RestrictedUnixSocket.Bind(Address, "");

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Address.ToString()!));
        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        client.Connect(Address);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Bind_WithAGroup_ItsMembersCanConnect()
    {
        // Any user can assign files to their own group.
        using var id = Process.Start(new ProcessStartInfo("id", "-gn") { RedirectStandardOutput = true })!;
        string group = (await id.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken)).Trim();

        using Socket socket = RestrictedUnixSocket.Bind(Address, group);

        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite,
            File.GetUnixFileMode(Address.ToString()!)
        );
    }

    [Fact]
    public void Bind_UnknownGroup_NamesTheOption_AndLeavesNoSocket()
    {
        SwarmException error = Assert.Throws<SwarmException>(() => RestrictedUnixSocket.Bind(Address, "nosuchgroup"));

        Assert.StartsWith("group 'nosuchgroup' does not exist on this machine", error.Message, StringComparison.Ordinal);
        Assert.Contains("--docker-api-group", error.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Address.ToString()));
    }

    [Fact]
    public void Bind_SocketInUse_IsRejected_AndTheSocketOfADeadProcessIsReplaced()
    {
        using (RestrictedUnixSocket.Bind(Address, ""))
        {
            SwarmException error = Assert.Throws<SwarmException>(() => RestrictedUnixSocket.Bind(Address, ""));
            Assert.Contains("is in use", error.Message, StringComparison.Ordinal);
            Assert.Contains("--docker-api", error.Message, StringComparison.Ordinal);
        }

        // A socket deletes its file when closed, unless the file has been renamed.
        using (var dead = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
        {
            dead.Bind(new UnixDomainSocketEndPoint(Address + ".other"));
            File.Move(Address + ".other", Address.ToString()!);
        }

        using Socket socket = RestrictedUnixSocket.Bind(Address, "");
    }
}
