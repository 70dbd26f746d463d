// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class ConnectionWordsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;

    private static readonly EngineAddress Local = EngineAddress.Of(new Uri("unix:///x"), null, static _ => null);

    private string SocketPath => Path.Combine(_directory, "s");

    [Fact]
    [Needs(TestMachine.Linux)]
    public async Task Describe_NoSocket_SaysSoAndWhatToDo()
    {
        string text = await ErrorAsync(new Uri("unix://" + SocketPath));

        MessageAssert.Mentions(text, $"unix://{SocketPath}", "socket does not exist", "Start the engine");
        Assert.Contains("set DOCKER_HOST", text, StringComparison.Ordinal);
        Assert.Contains("DockerExecutorOptions.Endpoint", text, StringComparison.Ordinal);
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public async Task Describe_SocketNobodyListensAt_SaysSo()
    {
        using (var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
        {
            socket.Bind(new UnixDomainSocketEndPoint(SocketPath));
            MessageAssert.Mentions(
                await ErrorAsync(new Uri("unix://" + SocketPath)),
                "socket exists",
                "nothing is listening",
                "Start the engine"
            );
        }
    }

    [Fact]
    public async Task Describe_PortNobodyListensAt_SaysSo()
    {
        Assert.Contains(
            "cannot be reached: nothing is listening on this port",
            await ErrorAsync(new Uri($"tcp://127.0.0.1:{TestPorts.Take()}")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Of_AccessIsDenied_NamesTheGroupOfThisSystem() =>
        Of_ErrorsOfSockets_AreSaidInWordsOfEngines(
            SocketError.AccessDenied,
            OperatingSystem.IsWindows()
                ? "permission denied on its named pipe. Add this user to the 'docker-users' group"
                : "permission denied on its socket. Run this process as root or as a member of the socket's group"
        );

    [Theory]
    [InlineData(SocketError.HostNotFound, "its host name cannot be resolved")]
    [InlineData(SocketError.TimedOut, "its host is not responding")]
    [InlineData(SocketError.ConnectionReset, "it closed the connection")]
    public void Of_ErrorsOfSockets_AreSaidInWordsOfEngines(SocketError error, string text) =>
        Assert.StartsWith(
            text,
            ConnectionErrors.Describe(Local, new HttpRequestException("x", new IOException("y", new SocketException((int)error)))),
            StringComparison.Ordinal
        );

    [Fact]
    public void Of_UnknownError_ReturnsInnermostMessage() =>
        Assert.Equal("inner", ConnectionErrors.Describe(Local, new HttpRequestException("outer", new IOException("inner"))));

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private static async Task<string> ErrorAsync(Uri endpoint)
    {
        await using var executor = new DockerExecutor(new DockerExecutorOptions { Endpoint = endpoint });
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            executor.DescribeAsync(TestContext.Current.CancellationToken)
        );
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        return error.Message;
    }
}
