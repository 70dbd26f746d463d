// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Tests.Support;
using Swarm.Runtime.Docker;
using Swarm.Unix;

namespace Swarm.EngineApi.Tests.Networks;

/// <summary>Tests which socket a standalone container gets when it mounts the engine's socket.</summary>
[Needs(TestMachine.Linux)]
[SupportedOSPlatform("linux")]
public sealed class ContainerSocketsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-sockets-").FullName;
    private readonly FixedEngine _engine = new();
    private readonly Socket _engineSocket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly Socket _apiSocket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    public ContainerSocketsTests()
    {
        Directory.CreateDirectory($"{_directory}/run");
        Directory.CreateDirectory($"{_directory}/other");
        Directory.CreateSymbolicLink($"{_directory}/var-run", "run");
        File.WriteAllText($"{_directory}/other/docker.sock", "");
        _engineSocket.Bind(new UnixDomainSocketEndPoint($"{_directory}/run/docker.sock"));
        _apiSocket.Bind(new UnixDomainSocketEndPoint(Api));
        _engine.Objects["/containers/json?all=1"] = "[]";
    }

    private string Api => $"{_directory}/api.sock";

    public void Dispose()
    {
        _engineSocket.Dispose();
        _apiSocket.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData("""{"Binds":["data:/data","DIR/var-run/docker.sock:/s:ro,z"]}""", true)]
    [InlineData("""{"Binds":["DIR/run/docker.sock:/s","data:/data"],"Mounts":null}""", false)]
    [InlineData("""{"binds":["DIR/api.sock:/s:rw","data:/data"]}""", false)]
    [InlineData(
        """{"Binds":["data:/data"],"Mounts":[{"Type":"bind","Source":"DIR/run/docker.sock","Target":"/s","ReadOnly":true}]}""",
        true
    )]
    public async Task Create_WithTheSocket_MountsTheApi(string host, bool isReadOnly)
    {
        JsonNode sent = await CreateAsync(host);

        JsonNode mount = Assert.Single(sent["Mounts"]!.AsArray())!;
        Assert.Equal(FileStatus.Get(Api).Inode, FileStatus.Get((string)mount["Source"]!).Inode);
        Assert.Equal(("bind", "/s", isReadOnly), ((string?)mount["Type"], (string?)mount["Target"], (bool)mount["ReadOnly"]!));
        Assert.Equal("""["data:/data"]""", sent["Binds"]!.ToJsonString());
    }

    [Theory]
    [InlineData("""{"Binds":["DIR/other/docker.sock:/s","docker.sock:/t","DIR/run/docker.sock",7,null]}""")]
    [InlineData("""{"Binds":"x","Mounts":[{"Type":"volume","Source":"DIR/run/docker.sock"},7,null]}""")]
    public async Task Create_WithOtherMounts_IsUnchanged(string host) =>
        Assert.Equal(host.Replace("DIR", _directory, StringComparison.Ordinal), (await CreateAsync(host)).ToJsonString());

    private async Task<JsonNode> CreateAsync(string host)
    {
        await using var kit = new EngineKit();
        EngineApp app = await kit.StartAsync(configure: services =>
            services
                .AddSingleton<INodeEngine>(_engine)
                .Configure<DockerEngineApiOptions>(o => o.Engine = new Uri($"unix://{_directory}/var-run/docker.sock"))
                .Configure<DockerExecutorOptions>(o => o.ApiSocket = Api)
        );

        await app.PostAsync("/containers/create", $$"""{"HostConfig":{{host.Replace("DIR", _directory, StringComparison.Ordinal)}}}""");

        string body = Assert.Single(_engine.Changes)["/containers/create ".Length..];
        return JsonNode.Parse(body, new JsonNodeOptions { PropertyNameCaseInsensitive = true })!["HostConfig"]!;
    }
}
