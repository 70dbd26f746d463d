// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests;

public sealed class FakeImageTests
{
    private static readonly ContainerRunBuilder App = RunBuilder.Image("docker.io/library/app:latest");

    [Fact]
    public void Limit_ThatWouldMeanNoLimit_IsRejected()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => App.Limit(cpus: 0));
        Assert.Throws<SwarmException>(() => App.Limit(cpus: double.NaN));
    }

    [Fact]
    public async Task Timeout_FollowsTheFakeClock()
    {
        var started = new TaskCompletionSource<FakeProcess>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = await StartAsync(process =>
        {
            started.SetResult(process);
            return process.RunUntilKilledAsync();
        });
        Task<RunResult> run = cluster.Client.RunAsync(App.Timeout(TimeSpan.FromSeconds(10)));
        FakeProcess program = await started.Task.WaitAsync(TestLimits.Hang);

        await cluster.AdvanceAsync(TimeSpan.FromSeconds(9));
        Assert.False(program.Stopping.IsCancellationRequested);
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(2));

        Assert.Equal(RunOutcome.TimedOut, (await run.WaitAsync(TestLimits.Hang)).Outcome);
        Assert.True(program.Stopping.IsCancellationRequested);
    }

    [Fact]
    public async Task DelegateThrows_TheResultShowsTheException()
    {
        await using TestCluster cluster = await StartAsync(static _ => throw new InvalidOperationException("oops"));

        RunResult result = await cluster.Client.RunAsync(App).WaitAsync(TestLimits.Hang);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("InvalidOperationException: oops", result.StandardError.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task LocalDirectories_AreCopiedInAndOut_ButNeverEscaped()
    {
        using var local = new TemporaryDirectory();
        Directory.CreateDirectory(local.At("project/lib"));
        await File.WriteAllTextAsync(local.At("project/lib/main.c"), "source");
        await using TestCluster cluster = await StartAsync(static process =>
        {
            process.Files["/src/out/app"] = process.Files["/src/lib/main.c"];
            process.Files["/evil/../../escaped"] = [1];
            return Task.FromResult(0);
        });
        ContainerRunBuilder build = App.Copy(local.At("project"), "/src").Collect("/src/out").Collect("/evil");

        RunResult result = await cluster
            .Client.RunAsync(build, new RunOptions { OutputDirectory = local.At("results") })
            .WaitAsync(TestLimits.Hang);

        Assert.Equal("source", await File.ReadAllTextAsync(local.At("results/out/app")));
        Assert.Equal("/evil", Assert.Single(result.SkippedFiles).Key);
        Assert.False(File.Exists(local.At("escaped")));
    }

    [Fact]
    public async Task Collect_NameClashInTheOutputDirectory_SkipsOnlyThatItem()
    {
        using var local = new TemporaryDirectory();
        Directory.CreateDirectory(local.At("out/was-directory"));
        await File.WriteAllTextAsync(local.At("out/was-file"), "earlier");
        await using TestCluster cluster = await StartAsync(static process =>
        {
            process.Files["/out/was-directory"] = [1];
            process.Files["/out/was-file/inner"] = [2];
            process.Files["/out/z"] = [3];
            return Task.FromResult(7);
        });

        RunResult result = await cluster
            .Client.RunAsync(App.Collect("/out"), new RunOptions { OutputDirectory = local.Root })
            .WaitAsync(TestLimits.Hang);

        Assert.Equal(7, result.ExitCode);
        Assert.Contains("/out/was-directory", result.SkippedFiles);
        Assert.Contains("/out/was-file/inner", result.SkippedFiles);
        Assert.Equal("earlier", await File.ReadAllTextAsync(local.At("out/was-file")));
        Assert.Equal([3], await File.ReadAllBytesAsync(local.At("out/z")));
    }

    [Fact]
    public async Task Run_FoundByItsId_HasAnAddressOnItsOverlayNetwork()
    {
        await using TestCluster cluster = await StartAsync(static process => process.RunUntilKilledAsync());
        await cluster.Client.Networks.CreateAsync(Core.NetworkBuilder.Overlay("back").Subnet("10.9.0.0/24"));
        RunHandle run = await cluster.Client.Runs.StartAsync(App.Network("back"));
        Sandbox server = (await cluster.Client.Sandboxes.FindAsync(run.Id))!;

        await cluster.AdvanceAsync(TimeSpan.FromSeconds(1));

        (string network, IPAddress address) = Assert.Single(await server.GetAddressesAsync());

        Assert.Equal("back", network);
        Assert.True(IPNetwork.Parse("10.9.0.0/24").Contains(address));
    }

    [Fact]
    public async Task Sandbox_IsReadyWithoutAdvancingTheClock_AndSurvivesAKill()
    {
        await using TestCluster cluster = await StartAsync(static process =>
        {
            process.Listen(80, static _ => Task.CompletedTask);
            return process.RunUntilKilledAsync();
        });
        Sandbox lab = await cluster
            .Client.Sandboxes.GetOrCreateAsync("alice", Sandbox.Image("app").ReadyOnPort(80))
            .WaitAsync(TestLimits.Hang);
        await using Stream unseekable = PipeReader.Create(new MemoryStream([1, 2, 3])).AsStream();
        await lab.Files.WriteAsync("/data", unseekable).WaitAsync(TestLimits.Hang);

        await cluster.KillAsync(cluster.Nodes[0]);
        await cluster.StartAsync(cluster.Nodes[0]);
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(10));

        using var content = new MemoryStream();
        lab = await cluster.Client.Sandboxes.GetOrCreateAsync("alice", Sandbox.Image("app").ReadyOnPort(80)).WaitAsync(TestLimits.Hang);
        await lab.Files.ReadAsync("/data", content).WaitAsync(TestLimits.Hang);
        Assert.Equal(new byte[] { 1, 2, 3 }, content.ToArray());
    }

    [Fact]
    public async Task Connect_BeforeTheDelegateHasListened_WaitsForIt()
    {
        using var isConnecting = new ManualResetEventSlim();
        var started = new TaskCompletionSource<FakeProcess>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = await StartAsync(process =>
        {
            process.Listen(80, static _ => Task.CompletedTask);
            started.SetResult(process);
            isConnecting.Wait(TestLimits.Hang);
            process.Listen(81, static _ => Task.CompletedTask);
            return process.RunUntilKilledAsync();
        });
        Task<Sandbox> creating = cluster.Client.Sandboxes.GetOrCreateAsync("alice", Sandbox.Image("app"));
        FakeProcess program = await started.Task.WaitAsync(TestLimits.Hang);

        Task<TaskConnection?> connecting = program.TryConnectAsync(81, CancellationToken.None);
        isConnecting.Set();

        await using TaskConnection? connection = await connecting.WaitAsync(TestLimits.Hang);
        Assert.NotNull(connection);
        Assert.Null(await program.TryConnectAsync(82, CancellationToken.None).WaitAsync(TestLimits.Hang));
        await creating.WaitAsync(TestLimits.Hang);
    }

    [Fact]
    public async Task Volume_KeepsItsFilesBetweenRuns_UntilItIsPruned()
    {
        await using TestCluster cluster = await StartAsync(static process =>
        {
            process.Write(string.Join(' ', process.Files.Keys));
            process.Files["/data/rows"] = [1];
            process.Files["/scratch"] = [2];
            return Task.FromResult(0);
        });
        ContainerRunBuilder run = App.Container(static c => c.Volume("db", "/data"));
        await cluster.Client.RunAsync(run).WaitAsync(TestLimits.Hang);

        RunResult second = await cluster.Client.RunAsync(run).WaitAsync(TestLimits.Hang);
        cluster.Prune(cluster.Leader);

        Assert.Equal("/data/rows", second.StandardOutput.Text);
        Assert.Null(cluster.Leader.Engine!.Volumes.Find("db"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SingleHost_HasSnapshots_EvenIfItsStateIsDisposable(bool isEphemeral)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                ConfigureNode = node =>
                    node.UseFakeImage("app", static _ => Task.FromResult(0))
                        .Services.Configure<Hosting.SwarmNodeOptions>(options => options.Storage.IsEphemeral = isEphemeral),
            }
        );

        Sandbox box = await cluster
            .Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image("app").SuspendWhenIdle(TimeSpan.FromHours(1)))
            .WaitAsync(TestLimits.Hang);
        await box.Files.WriteAsync("/plan", "good");

        DataSnapshot good = await box.SnapshotAsync().WaitAsync(TestLimits.Hang);
        await box.Files.WriteAsync("/plan", "bad");
        await box.RestoreAsync(good).WaitAsync(TestLimits.Hang);

        Assert.Equal("good", await box.Files.ReadTextAsync("/plan"));
    }

    private static Task<TestCluster> StartAsync(Func<FakeProcess, Task<int>> program) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                Time = new FakeTimeProvider(),
                ConfigureNode = node => node.UseFakeImage("app", program),
            }
        );
}
