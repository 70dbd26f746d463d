// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Runs the commands in README.md and other documents that need a Docker Engine.</summary>
public sealed class ReadmeStepsTests(ReadmeStepsTests.SharedEngine on) : IClassFixture<ReadmeStepsTests.SharedEngine>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private Dictionary<string, string> Environment => new() { ["DOCKER_HOST"] = $"unix://{on.Engine.Endpoint.AbsolutePath}" };

    [Fact]
    public async Task QuickStart_WithContainers_EndsWithFiveReplicas_AndNothingRunsOn()
    {
        using var shell = new DocumentedShell();
        string steps = DocumentedShell
            .QuickStart()
            .Replace(" --executor process", "", StringComparison.Ordinal)
            .Replace("--runtime process sleep infinity", PrivateEngine.Image, StringComparison.Ordinal);
        Assert.DoesNotContain("process", steps, StringComparison.Ordinal);

        ToolResult done = await shell.RunAsync(steps, Environment);

        Assert.True(done.ExitCode == 0, done.Output + done.Error);
        Assert.Equal(
            5,
            done.Lines.Count(l => l.Contains(" demo.", StringComparison.Ordinal) && l.Contains(" RUNNING ", StringComparison.Ordinal))
        );
        Assert.Contains("demo: 5/5 running", done.Output, StringComparison.Ordinal);
        Assert.Equal(["bin", "commands.sh"], Directory.GetFileSystemEntries(shell.Directory).Select(Path.GetFileName).Order());
        Assert.Empty(await on.Others.Containers.ListContainersAsync(new ContainersListParameters(), Cancel));
    }

    [Fact]
    public async Task ExecutorsDocument_CommandsOfOneNodeWithTwoExecutors_GiveContainersAndProcesses()
    {
        using var shell = new DocumentedShell();
        string commands = Assert.Single(DocumentedShell.Blocks("docs/guides/executors.md", "Run several executors on one node"));

        ToolResult done = await shell.RunAsync(WithOwnImage(commands), Environment);

        Assert.True(done.ExitCode == 0, done.Output + done.Error);
        string[] complete = [.. done.Lines.Where(l => l.TrimEnd().EndsWith(" 2/2", StringComparison.Ordinal))];
        Assert.Contains(complete, l => l.Contains(" web ", StringComparison.Ordinal));
        Assert.Contains(complete, l => l.Contains(" sleeper ", StringComparison.Ordinal));
        Assert.Empty(TaskProcess.AllUnder(shell.Directory));
        Assert.Empty(await on.Others.Containers.ListContainersAsync(new ContainersListParameters(), Cancel));
    }

    [Fact]
    public async Task ExecutorsDocument_Programs_DoWhatItSays()
    {
        string home = Directory.CreateTempSubdirectory("swarm-doc-").FullName;

        // Tasks run as nobody, and that user must be able to enter their directories.
        File.SetUnixFileMode(home, File.GetUnixFileMode(home) | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute);
        const string Endpoint = "unix:///var/run/docker.sock";
        string engine = Environment["DOCKER_HOST"];

        string several = await DocumentedCode.RunAsync(
            "docs/guides/executors.md",
            "AddSwarmNode",
            ("/var/lib/app", home),
            (Endpoint, engine),
            ("nginx:alpine", PrivateEngine.Image),
            ("127.0.0.1:4242", $"127.0.0.1:{ProcessCluster.FreePort()}")
        );

        Assert.Equal("web 2/2\nsleeper 2/2\nreport 2/2\n", several);
        Assert.Empty(TaskProcess.AllUnder(home));
        Assert.Empty(await on.Others.Containers.ListContainersAsync(new ContainersListParameters(), Cancel));
        Directory.Delete(home, recursive: true);
    }

    [Theory]
    [InlineData(0, "the container has completed")]
    [InlineData(3, "non-zero exit (3)")]
    public async Task OneContainer_ReportsTheEnd_AndRemovesItsContainer(int exitCode, string expected)
    {
        ToolResult result = await Tool.RunProgramAsync(
            Tool.Path("OneContainer"),
            Environment,
            PrivateEngine.Image,
            "sh",
            "-c",
            $"exit {exitCode}"
        );

        Assert.Contains(expected, result.Output + result.Error, StringComparison.Ordinal);
        IList<ContainerListResponse> all = await on.Others.Containers.ListContainersAsync(
            new ContainersListParameters { All = true },
            Cancel
        );
        Assert.DoesNotContain(all, static c => c.Labels!.Values.Contains("one-container"));
    }

    [Fact]
    public async Task Readme_OfTheExecutor_StartsAndRemovesAContainer()
    {
        await DocumentedCode.RunAsync(
            "src/Swarm.Runtime.Docker/README.md",
            "controller.StartAsync()",
            ("new DockerExecutorOptions {", $"new DockerExecutorOptions {{ Endpoint = new Uri(\"{Environment["DOCKER_HOST"]}\"),"),
            ("nginx:1.29", PrivateEngine.Image)
        );

        IList<ContainerListResponse> all = await on.Others.Containers.ListContainersAsync(
            new ContainersListParameters { All = true },
            Cancel
        );
        Assert.DoesNotContain(all, static c => c.Labels!.Values.Contains("my-node"));
    }

    // Test engines contain only one image and cannot reach a registry.
    private static string WithOwnImage(string commands) => commands.Replace("nginx:alpine", PrivateEngine.Image, StringComparison.Ordinal);

    /// <summary>The engine that these tests share sequentially.</summary>
    public sealed class SharedEngine : IAsyncLifetime
    {
        internal PrivateEngine Engine { get; private set; } = null!;

        internal DockerClient Others { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Engine = await PrivateEngine.StartAsync();
            Others = new DockerClientBuilder().WithEndpoint(Engine.Endpoint).Build();
        }

        public async ValueTask DisposeAsync()
        {
            Others?.Dispose();
            if (Engine is not null)
            {
                await Engine.DisposeAsync();
            }
        }
    }
}
