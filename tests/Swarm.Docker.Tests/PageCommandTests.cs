// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>
/// Runs the commands in the guides that need containers, on one node with a private engine. <see cref="DocumentedPage"/> explains how to
/// add a guide. The engine's only image stands in for the images in the guides.
/// </summary>
public sealed class PageCommandTests : IAsyncLifetime
{
    private static readonly string[] Images = ["nginx:alpine", "postgres:17", "busybox", "alpine"];

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-page-").FullName;
    private PrivateEngine? _engine;
    private NodeProcess? _node;

    public static TheoryData<string> Pages => [.. DocumentedPage.Find("containers")];

    private string Socket => Path.Combine(_directory, "control.sock");

    public async ValueTask InitializeAsync()
    {
        _engine = await PrivateEngine.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        _node = NodeProcess.Start(
            "--state-dir",
            Path.Combine(_directory, "node"),
            "--hostname",
            "node-1",
            "--engine-addr",
            _engine.Endpoint.OriginalString,
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
            "--listen-control-api",
            Socket,
            "--generic-node-resources",
            "fuse=/dev/fuse,license=3"
        );
        await Eventually.TrueAsync(
            "the node is READY, with its name",
            async () => (await Swarmctl.RunAsync(Socket, "node", "ls")).Rows.Any(static r => r is [_, _, "ACCEPTED", "READY", ..]),
            () => Task.FromResult(_node.Output)
        );
    }

    public async ValueTask DisposeAsync()
    {
        if (_node is not null)
        {
            await _node.DisposeAsync();
        }

        if (_engine is not null)
        {
            await _engine.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task Commands_OfAPage_DoWhatThePageSays(string page)
    {
        string directory = Directory.CreateDirectory(Path.Combine(_directory, "page")).FullName;
        string script = DocumentedPage.CreateScript(page, directory, [.. Images.Select(static image => (image, PrivateEngine.Image))]);
        string file = Path.Combine(directory, "commands.sh");
        await File.WriteAllTextAsync(file, script, TestContext.Current.CancellationToken);
        var environment = new Dictionary<string, string> { ["SWARM_SOCKET"] = Socket, ["DOCKER_HOST"] = _engine!.Endpoint.OriginalString };

        ToolResult result = await Tool.RunLongProgramAsync("bash", environment, file);

        Assert.True(
            result.ExitCode == 0,
            $"{page} ended with exit code {result.ExitCode}\n{result.Output}\n{result.Error}\n{_node!.Output}"
        );
    }

    [Fact]
    public async Task ImageExample_OfTheClient_BringsTheImageToTheNode()
    {
        string archive = Path.Combine(_directory, "image.tar");
        var environment = new Dictionary<string, string> { ["DOCKER_HOST"] = _engine!.Endpoint.OriginalString };
        (await Tool.RunProgramAsync("docker", environment, "save", "--output", archive, PrivateEngine.Image)).Succeeded();

        string printed = await DocumentedCode.RunAsync(
            "docs/guides/client.md",
            "Images.LoadFileAsync",
            ("/var/run/swarmd.sock", Socket),
            ("shop.tar", archive)
        );

        Assert.EndsWith(": has the image", printed.Trim(), StringComparison.Ordinal);
    }
}
