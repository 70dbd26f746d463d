// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>What a run returns on a healthy cluster, whatever its program or its caller does.</summary>
public sealed class RunResultTests
{
    [Fact]
    public void BinaryInputAndFiles_ComeBackExactly_AndNothingIsLeft()
    {
        using var world = Create();
        byte[] input = RandomBytes(700_001);
        byte[] file = RandomBytes(3_000_001);
        string program = world.Install(static async process =>
        {
            process.Write(process.Input.Span);
            process.WriteError("no line break");
            process.Files["/app/out/deep/copy"] = process.Files["/app/data"];
            await Task.Delay(Seconds(2), process.Time);
            return 42;
        });

        RunResult result = world.Run(BoxRun.Command(program).Directory("/app").File("data", file).Input(input).Collect("/app/out"));

        Assert.Equal((RunOutcome.Exited, 42, Seconds(2)), (result.Outcome, result.ExitCode, result.Duration));
        Assert.Equal(input, result.StandardOutput.Bytes.ToArray());
        Assert.Equal("no line break", result.StandardError.Text);
        Assert.Equal(file, result.Files["/app/out/deep/copy"]);
        Assert.Empty(result.SkippedFiles);
        world.AssertCleansUp();
    }

    [Fact]
    public void Container_IsIsolatedByDefault_AndStringsAreLiteral()
    {
        const string Text = "{{.Task.ID}} {{secret \"flag\"}} $HOME {{";
        using var world = Create();

        RunResult result = world.Run(BoxRun.Command("cat", $"/{Text}").File($"/{Text}", Text).Env("ANSWER", Text));

        RunAssert.Is(RunOutcome.Exited, result, Text);
        FakeProcess process = Assert.Single(world.Started);
        TaskSpec spec = process.Container.Definition.Spec;
        Assert.Equal(Text, process.Environment["ANSWER"]);
        Assert.Equal((512L << 20, 256L), (spec.Resources.Limits.MemoryBytes, spec.Container.PidsLimit));
        Assert.Equal(EgressPolicy.NoneText, spec.Container.Labels[EgressPolicy.Label]);
        Assert.Equal("ALL", Assert.Single(spec.Container.CapabilityDrop));
    }

    [Fact]
    public void InstantNetwork_ARunWaitsForNoTimer()
    {
        using var world = Create();
        world.Network.Options.MinDelay = TimeSpan.Zero;
        world.Network.Options.MaxDelay = TimeSpan.Zero;
        world.RunFor(1);
        DateTimeOffset start = world.Loop.Now;

        for (int i = 0; i < 3; i++)
        {
            RunAssert.Is(RunOutcome.Exited, world.Run(BoxRun.Command("cat").Input("42")), "42");
        }

        Assert.Equal(TimeSpan.Zero, world.Loop.Now - start);
    }

    [Fact]
    public void OutOfMemory_DiffersFromExitCode137()
    {
        using var world = Create();
        ContainerRunBuilder hungry = world.Script(static process =>
        {
            process.Write("allocating");
            process.RunOutOfMemory();
        });

        RunAssert.Is(RunOutcome.OutOfMemory, world.Run(hungry), "allocating");
        RunAssert.Is(RunOutcome.Exited, world.Run(BoxRun.Command(world.Install(static _ => Task.FromResult(137)))), "");
    }

    [Fact]
    public void MissingImage_FailsToStart_AndIsNamed()
    {
        using var world = Create();

        RunResult result = world.Run(RunBuilder.Image("missing:1").File("/a", "a").Collect("/out"));

        RunAssert.Is(RunOutcome.FailedToStart, result, "");
        Assert.Contains("missing:1", result.Message, StringComparison.Ordinal);
        world.AssertCleansUp();
    }

    [Fact]
    public void FullCluster_FailsAfterThePlacementTimeout_OrRunsOnceThereIsRoom()
    {
        using var world = Create();
        long memory = world.State.Get<Node>(world.Worker.Node.NodeId)!.Description.Resources.MemoryBytes;
        string size = $"{(memory >> 20) * 2 / 3}m";
        ContainerRunBuilder large = BoxRun.Limit(memory: size);
        Sandbox occupant = world.Open(Box.Limit(memory: size));

        Task<RunResult> refused = world.Begin(c => c.RunAsync(large.Command("cat"), new RunOptions { Id = "refused" }));
        Assert.InRange(world.Until(() => refused.IsCompleted), 60, 65);
        RunAssert.Is(RunOutcome.FailedToStart, world.Await(refused), "");
        Assert.Contains("insufficient resources", world.Await(refused).Message, StringComparison.Ordinal);
        Assert.Null(Assert.Single(world.Started).Exit);

        Task<RunResult> waiting = world.Begin(c => c.RunAsync(large.Command("sleep", "1")));
        world.RunFor(20);
        world.Call(() => occupant.RemoveAsync());
        RunAssert.Slept(world.Await(waiting));
        RunAssert.Is(RunOutcome.FailedToStart, world.Run(large.Command("cat"), "refused"), "");
        Assert.Equal(2, world.Started.Count);
    }

    [Fact]
    public void CanceledWhileItIsBeingCreated_NeverStarts_AndLeavesNothing()
    {
        using var world = Create();
        using var cancel = new CancellationTokenSource();

        Assert.ThrowsAny<OperationCanceledException>(() =>
            world.Call(c =>
            {
                Task<RunResult> pending = c.RunAsync(BoxRun.Command("cat"), cancel.Token);
                cancel.Cancel();
                return pending;
            })
        );

        world.RunFor(1);
        world.AssertCleansUp();
        Assert.Empty(world.Started);
    }

    [Fact]
    public void ReaderIsSlowerThanKeepResult_StillGetsTheResult()
    {
        using var world = Create();
        using var slow = new SlowStream(world.Machines[0].Host.Time);
        ContainerRunBuilder run = BoxRun.Command("cat", "/a").File("/a", "text").Collect("/a").KeepResult(Seconds(3));

        RunResult result = world.Call(c => c.RunAsync(run, new RunOptions { StandardOutput = slow }));

        RunAssert.Is(RunOutcome.Exited, result, "text");
        Assert.Equal("text"u8.ToArray(), result.Files["/a"]);
    }

    [Fact]
    public void UnavailableRuntime_NeverRuns()
    {
        using var world = Create();

        RunResult result = world.Run(AnywhereRun.Container(static c => c.Runtime("exotic")).PlacementTimeout(Seconds(5)));

        RunAssert.Is(RunOutcome.FailedToStart, result, "");
        Assert.Contains("exotic", result.Message, StringComparison.Ordinal);
        Assert.Empty(world.Started);
    }

    [Fact]
    public void SlowPull_ReportsProgress_AndDoesNotCountAgainstTheTimeout()
    {
        using var world = Create();
        var progress = new Messages();
        world.Worker.Engine.Latency = Seconds(10);

        Task<RunResult> run = world.Begin(c =>
            c.RunAsync(BoxRun.Command("sleep", "1").Timeout(Seconds(2)), new RunOptions { Progress = progress })
        );
        world.RunFor(5);
        world.Worker.Engine.Latency = TimeSpan.Zero;

        Assert.Contains(progress, static line => line.StartsWith("Pulling box", StringComparison.Ordinal));
        RunAssert.Slept(world.Await(run));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void OutputLimit_IsExact_AndPerStream(int limit, bool isTruncated)
    {
        using var world = Create();

        RunResult result = world.Run(BoxRun.Command("cat").Input("12345").MaxOutput(limit));

        RunAssert.Is(RunOutcome.Exited, result, "12345"[..limit]);
        Assert.Equal((isTruncated, false), (result.StandardOutput.IsTruncated, result.StandardError.IsTruncated));
    }

    [Fact]
    public void EndlessOutput_KeepsItsFirst16MiB_AndTimesOut()
    {
        using var world = Create();
        string yes = world.Install(static async process =>
        {
            while (true)
            {
                process.Write(new byte[1 << 20]);
                await Task.Delay(Seconds(0.1), process.Time, process.Stopping);
            }
        });

        RunResult result = world.Run(BoxRun.Command(yes).Timeout(Seconds(2)));

        Assert.Equal(
            (RunOutcome.TimedOut, 16 << 20, true),
            (result.Outcome, result.StandardOutput.Bytes.Length, result.StandardOutput.IsTruncated)
        );
        world.AssertCleansUp();
    }

    [Fact]
    public void StalledReader_DelaysNobodyElse_AndLosesNothing()
    {
        using var world = Create();
        using var reader = new StalledStream();
        byte[] output = RandomBytes(4 << 20);
        ContainerRunBuilder chatty = world.Script(process => process.Write(output)).Timeout(Seconds(5));
        Task<RunResult> stalled = world.Launch(c => c.RunAsync(chatty, new RunOptions { Id = "a", StandardOutput = reader }));

        RunAssert.Slept(world.Run(BoxRun.Command("sleep", "90")));
        Assert.Equal(output, world.Run(chatty, "a").StandardOutput.Bytes.ToArray());
        Assert.False(stalled.IsCompleted);
        reader.Resume.SetResult();

        Assert.True(world.Await(stalled).IsSuccess);
        Assert.Equal(output, reader.ToArray());
    }

    [Fact]
    public void Collect_LinksMissingPathsEscapesAndLargeFiles_AreSkippedWithAReason()
    {
        using var world = Create();
        ContainerRunBuilder hostile = world.Script(static process =>
        {
            process.Container.FileSystem.AddLink("/out/link");
            process.Files["/out/good"] = [1];
            process.Files["/escape/../../etc/passwd"] = [2];
            process.Files["/large"] = GC.AllocateUninitializedArray<byte>((64 << 20) + 1);
        });
        long sent = world.Network.Sent;

        RunResult result = world.Run(
            hostile.Collect("/large").Collect("/missing").Collect("/escape").Collect("/out/link/x").Collect("/out")
        );

        Assert.True(result.IsSuccess);
        Assert.Equal("/out/good", Assert.Single(result.Files).Key);
        Assert.Equal(["/escape", "/large", "/missing", "/out/link", "/out/link/x"], result.SkippedFiles.Keys.Order(StringComparer.Ordinal));
        Assert.Contains(nameof(RunOptions.MaxCollectedBytes), result.SkippedFiles["/large"], StringComparison.Ordinal);

        // The large file alone would take 2,048 frames.
        Assert.InRange(world.Network.Sent - sent, 0, 1500);
    }

    [Fact]
    [Slow]
    public void Collect_TooManyFiles_StopsAt10000Entries()
    {
        using var world = Create();
        ContainerRunBuilder many = world.Script(static process =>
        {
            for (int i = 0; i < 10_000; i++)
            {
                process.Files[$"/out/{i}"] = [];
            }
        });

        RunResult result = world.Run(many.Collect("/out"));

        Assert.Equal(9_999, result.Files.Count);
        Assert.Contains("/out", result.SkippedFiles.Keys);
    }

    [Fact]
    public void FullDisk_FailsToStart_AndLeavesOthersRunning()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);
        world.Worker.Engine.IsDiskFull = true;

        RunResult result = world.Run(BoxRun.Command("cat").File("/a", RandomBytes(1 << 20)));

        RunAssert.Is(RunOutcome.FailedToStart, result, "");
        Assert.Contains("disk is full", result.Message, StringComparison.Ordinal);
        RunAssert.Fails(SwarmErrorCode.ResourceExhausted, () => world.Call(() => lab.Files.WriteAsync("/a", "a")));
        Assert.Null(Assert.Single(world.Started).Exit);
    }

    [Fact]
    public void FullSpool_FlagsTheOutput_AndKeepsTheExitCode()
    {
        using var world = Create();
        byte[] output = RandomBytes(2 << 20);
        world.Worker.Spool.Quota = 1 << 20;

        RunResult result = world.Run(world.Script(process => process.Write(output)));

        Assert.Equal((true, true), (result.IsSuccess, result.StandardOutput.IsTruncated));
        Assert.Equal(output[..result.StandardOutput.Bytes.Length], result.StandardOutput.Bytes.ToArray());
        world.AssertCleansUp();
    }

    [Fact]
    public void InvalidRequests_AreRejected_BeforeAnythingStarts()
    {
        using var world = Create();

        Assert.Throws<ArgumentException>(() => BoxRun.Collect("/out/../etc"));
        Assert.Throws<ArgumentException>(() => BoxRun.Configure(static task => task.Publish(80, 80)));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Run(BoxRun, "line\nbreak"));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Open(Box, new string('a', 257)));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () =>
            world.Call(static c => c.RunAsync(BoxRun.Collect("/a/out").Collect("/b/out/"), new RunOptions { OutputDirectory = "results" }))
        );

        Assert.Empty(world.Started);
        world.AssertCleansUp(seconds: 0);
    }

    [Theory]
    [InlineData(WorkerClients.None)]
    [InlineData(WorkerClients.ReadOnly)]
    public void CallerWithoutPermission_IsDenied_EvenOnTheSandboxsOwnNode(string access)
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);
        world.Call(c =>
            c.Clusters.UpdateAsync(world.State.All<Cluster>().Single().Id, spec => spec.Annotations.Labels[WorkerClients.Label] = access)
        );

        RunAssert.Fails(SwarmErrorCode.PermissionDenied, () => world.Run(BoxRun.Command("cat"), host: world.Worker));
        RunAssert.Fails(SwarmErrorCode.PermissionDenied, () => world.Call(static c => c.Sandboxes.RemoveAsync("alice"), world.Worker));
        RunAssert.Fails(SwarmErrorCode.PermissionDenied, () => world.Call(c => c.Tasks.ConnectAsync(lab.TaskId, EchoPort), world.Worker));
        RunAssert.Fails(SwarmErrorCode.PermissionDenied, () => world.Call(c => c.Tasks.CopyFromAsync(lab.TaskId, "/a", "a"), world.Worker));

        Assert.Null(Assert.Single(world.Started).Exit);
    }

    private sealed class Messages : List<string>, IProgress<string>
    {
        public void Report(string value) => Add(value);
    }

    private sealed class StalledStream : MemoryStream
    {
        public TaskCompletionSource Resume { get; } = new();

        public override Task FlushAsync(CancellationToken cancellationToken) => Resume.Task;
    }

    private sealed class SlowStream(TimeProvider time) : MemoryStream
    {
        public override Task FlushAsync(CancellationToken cancellationToken) => Task.Delay(Seconds(60), time, cancellationToken);
    }
}
