// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Standalone;

/// <summary>Controls two real engines with the Docker CLI. Each test uses its own containers.</summary>
[Collection(StandaloneEngines.Name)]
public sealed class StandaloneEnginesTests(StandaloneEngines engines)
{
    private const string Run = $"docker run --detach --network none {PrivateEngine.Image}";

    [Fact]
    public async Task Containers_OnBothEngines_LookLikeOne()
    {
        string first = await engines.SucceedAsync(Named("one", "node-1"));
        await engines.SucceedAsync(Named("two", "node-2"));

        string listed = await engines.SucceedAsync("docker ps --filter name=one --filter name=two --no-trunc --format '{{.Names}}'");
        Assert.Contains("node-1/one", listed, StringComparison.Ordinal);
        Assert.Contains("node-2/two", listed, StringComparison.Ordinal);
        Assert.Equal(first, await engines.SucceedAsync("docker inspect --format '{{.Id}}' node-1/one"));
        Assert.Equal("hi", await engines.SucceedAsync("docker exec two echo hi"));
        ToolResult again = await engines.RunAsync(Named("one", "node-2"));
        Assert.Equal(125, again.ExitCode);
        Assert.Contains("The container name \"/one\" is already in use", again.Error, StringComparison.Ordinal);
        await engines.SucceedAsync("docker rm --force one two");
        Assert.Equal("", await engines.SucceedAsync("docker ps --all --quiet --filter name=one --filter name=two"));
    }

    [Fact]
    public async Task DeadPlugin_OfAnotherTest_DoesNotBlockTheEngines()
    {
        string folder = Directory.CreateDirectory("/run/docker/plugins").FullName;
        using var dead = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        dead.Bind(new UnixDomainSocketEndPoint(Path.Combine(folder, $"dead-{Environment.ProcessId}.sock")));

        await engines.SucceedAsync("docker volume ls");
    }

    [Fact]
    public async Task Streams_InBothDirections_End()
    {
        await engines.SucceedAsync(Named("pipe", "node-2"));

        Assert.Equal("hi", await engines.SucceedAsync("echo hi | docker exec --interactive pipe cat"));
        Assert.Equal(
            "attached",
            await engines.SucceedAsync($"echo attached | docker run --rm --interactive --network none {PrivateEngine.Image} cat")
        );
        Assert.Equal("3", await engines.SucceedAsync($"docker run --rm --network none {PrivateEngine.Image} sh -c 'exit 3'; echo $?"));
        Assert.Equal(
            "copied",
            await engines.SucceedAsync(
                $"cd '{engines.Directory}' && echo copied >file && docker cp file pipe:/file && docker cp pipe:/file back && cat back"
            )
        );
        await engines.SucceedAsync("docker rm --force pipe");
    }

    [Fact]
    public async Task Image_OfOneEngine_RunsOnTheOther()
    {
        await engines.SucceedAsync(Named("source", "node-1"));
        await engines.SucceedAsync("docker exec source sh -c 'echo content >/made' && docker commit source made:1");

        string output = await engines.SucceedAsync("docker run --rm --network none --env constraint:node==node-2 made:1 cat /made");

        Assert.Equal("content", output);
        await engines.SucceedAsync("docker rm --force source && docker rmi made:1");
        Assert.Equal("", await engines.SucceedAsync("docker images --quiet made"));
    }

    [Fact]
    public async Task Engine_ThatStops_IsShown_AndReturnsByItself()
    {
        PrivateEngine second = engines.Engines[1];
        await engines.SucceedAsync(Named("stays", "node-2"));
        await second.KillAsync(TestContext.Current.CancellationToken);

        await engines.WaitAsync("docker ps --all --filter name=stays --format '{{.Status}}' | grep '^Host Down$'");
        await engines.WaitAsync("docker info | grep Unhealthy");
        ToolResult unreachable = await engines.RunAsync("docker exec stays true");
        Assert.Contains("the engine hosting container node-2/stays is not responding", unreachable.Error, StringComparison.Ordinal);
        string created = await engines.SucceedAsync(Run);
        string name = await engines.SucceedAsync("docker ps --no-trunc --format '{{.Names}}' --filter id=" + created);
        Assert.StartsWith("node-1/", name, StringComparison.Ordinal);

        await second.RestartAsync(TestContext.Current.CancellationToken);

        await engines.WaitAsync("docker start stays && docker exec stays true");
        await engines.SucceedAsync("docker ps --all --quiet | xargs docker rm --force");
    }

    [Fact]
    public async Task Strategy_BinPack_FillsOneEngineFirst()
    {
        string socket = Path.Combine(engines.Directory, "binpack.sock");
        string addresses = string.Join(',', engines.Engines.Select(static e => e.Endpoint.OriginalString));
        await using NodeProcess swarmd = NodeProcess.Start(
            "--standalone",
            "-H",
            addresses,
            "--strategy",
            "binpack",
            "--docker-api",
            $"unix://{socket}"
        );
        string docker = $"docker -H unix://{socket}";
        await engines.WaitAsync($"[ $({docker} info | grep -c Healthy) = 2 ]");

        await engines.SucceedAsync(
            $"for i in 1 2 3; do {docker} create --name pack$i --memory 1g --network none {PrivateEngine.Image} || exit; done"
        );
        string names = await engines.SucceedAsync(docker + " ps --all --filter name=pack --no-trunc --format '{{.Names}}'");

        Assert.Equal(3, names.Split('\n').Length);
        Assert.Single(names.Split('\n').Select(static name => name.Split('/')[0]).Distinct());
        await engines.SucceedAsync("docker rm pack1 pack2 pack3");
    }

    [Fact]
    public async Task CommandsOfTheSwarm_AreNotSupported()
    {
        ToolResult result = await engines.RunAsync("docker service ls");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("is not supported", result.Error, StringComparison.Ordinal);
        ToolResult inspected = await engines.RunAsync("docker inspect nothing");
        Assert.Contains("no such object: nothing", inspected.Error, StringComparison.OrdinalIgnoreCase);
    }

    private static string Named(string name, string engine) =>
        Run.Replace("--detach", $"--detach --name {name} --env constraint:node=={engine}", StringComparison.Ordinal);
}
