// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class DockerContextTests : IDisposable
{
    // The folder that 'docker context create desktop-linux' creates.
    private const string Id = "fe9c6bd7a66301f49ca9b6a70b217107cd1284598bfc254700c989b916da791e";

    private readonly string _root = Directory.CreateTempSubdirectory("swarm-context-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("npipe:////./pipe/dockerDesktopLinuxEngine", ".", "dockerDesktopLinuxEngine")]
    [InlineData("npipe://./pipe/docker_engine", ".", "docker_engine")]
    [InlineData("npipe:////build/pipe/a/b", "build", @"a\b")]
    public void Find_ContextWithAPipe_UsesThePipe(string host, string server, string name)
    {
        Write(host, current: "desktop-linux");

        Assert.Equal((server, name), Find().Pipe);
        Assert.Equal(host, Find().ToString());
    }

    [Theory]
    [InlineData("", null, null, false)]
    [InlineData("desktop-linux", null, null, true)]
    [InlineData("other", "desktop-linux", null, true)]
    [InlineData("desktop-linux", "default", null, false)]
    [InlineData("desktop-linux", "desktop-linux", "tcp://host", false)]
    public void Find_SeveralSources_HaveTheOrderOfDocker(string current, string? context, string? host, bool isUsed)
    {
        Write("unix:///Users/a/.docker/run/docker.sock", current);

        Assert.Equal(isUsed, Find(context, host).SocketPath == "/Users/a/.docker/run/docker.sock");
    }

    [Fact]
    public void Find_ContextWithCertificates_UsesTls()
    {
        Write("tcp://host", current: "desktop-linux");
        string certificates = Directory.CreateDirectory(Path.Combine(_root, "contexts", "tls", Id, "docker")).FullName;

        Assert.Equal(("https://host:2376/", certificates), (Find().Http.ToString(), Find().Certificates));
    }

    [Theory]
    [InlineData("tcp://host", "gone", "'gone' does not exist")]
    [InlineData("ssh://user@host", "desktop-linux", "context 'desktop-linux' 'ssh://user@host' must be")]
    [InlineData("tcp://host", "\"", "config.json cannot be read")]
    public void Find_UnusableContext_SaysWhy(string host, string current, string expected)
    {
        Write(host, current);

        Assert.Contains(expected, Assert.Throws<ArgumentException>(() => Find()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connect_PipeDoesNotExist_SaysToStartTheEngine()
    {
        var connector = new Internal.DockerEngineConnector(new DockerExecutorOptions { Endpoint = new Uri("npipe:////./pipe/swarm-none") });

        Exception error = await Assert.ThrowsAsync<System.Net.Sockets.SocketException>(() => connector.ConnectAsync());

        Assert.Contains("does not exist. Start the engine", connector.DescribeError(error), StringComparison.Ordinal);
    }

    private void Write(string host, string current)
    {
        string folder = Directory.CreateDirectory(Path.Combine(_root, "contexts", "meta", Id)).FullName;
        File.WriteAllText(Path.Combine(folder, "meta.json"), $$"""{"Name":"desktop-linux","Endpoints":{"docker":{"Host":"{{host}}"} } }""");
        File.WriteAllText(Path.Combine(_root, "config.json"), $$"""{"auths":{},"currentContext":"{{current}}"}""");
    }

    private EngineAddress Find(string? context = null, string? host = null) =>
        EngineAddress.Find(new DockerExecutorOptions(), name => name switch
            {
                "DOCKER_CONFIG" => _root,
                "DOCKER_CONTEXT" => context,
                "DOCKER_HOST" => host,
                _ => null,
            });
}
