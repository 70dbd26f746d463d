// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Docker.DotNet.Models;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Tests.Engines;
using Config = Swarm.Api.Objects.Config;
using MountType = Swarm.Api.Mount.Types.Type;
using Secret = Swarm.Api.Objects.Secret;

namespace Swarm.Docker.Tests;

/// <summary>Tests one task's lifecycle, from prepare to remove, while other programs interfere with its container and engine.</summary>
public sealed partial class TaskOnEngineTests(TaskOnEngineTests.SharedEngine shared) : IClassFixture<TaskOnEngineTests.SharedEngine>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Lifecycle_PreparedStartedShutDownRemoved_ContainerFollows()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = on.Controller(EngineUnderTest.TaskOf("task1"));

        await task.PrepareAsync(Cancel);
        string id = Assert.Single(await on.ContainersAsync());
        Assert.Equal("created", (await on.StateAsync(id)).Status);
        Assert.Equal("/web.1.task1", (await on.InspectAsync(id)).Name);

        await task.StartAsync(Cancel);
        Assert.True((await on.StateAsync(id)).Running);
        Assert.Equal(id, (await ((IContainerStatusSource)task).GetContainerStatusAsync(Cancel))?.ContainerId);

        Task wait = task.WaitAsync(Cancel);
        await task.ShutdownAsync(Cancel);
        await wait;
        Assert.False((await on.StateAsync(id)).Running);

        await task.RemoveAsync(Cancel);
        Assert.Empty(await on.ContainersAsync());
    }

    [Theory]
    [InlineData("json-file", false)]
    [InlineData("json-file", true)]
    [InlineData("local", false)]
    [InlineData("local", true)]
    public async Task Logs_LongLinesThatAreNotAscii_ContainNoTimestamps(string driver, bool hasTerminal)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        const string Program = """
            yes € | head -n 12000 | tr -d '\n'; echo
            head -c 20000 /dev/zero | tr '\0' '\377'; echo
            head -c 16384 /dev/zero | tr '\0' x; echo
            echo end
            """;
        ClusterTask specified = EngineUnderTest.TaskOf("task1", c =>
        {
            c.Command.Add(["sh", "-c", Program]);
            c.Tty = hasTerminal;
        });
        specified.Spec.LogDriver = new Api.Driver { Name = driver };
        ITaskController task = await on.RunAsync(specified);
        await task.WaitAsync(Cancel);

        var log = new List<byte>();
        await foreach (TaskLogLine line in ((ITaskLogSource)task).ReadLogsAsync(new LogSubscriptionOptions(), Cancel))
        {
            log.AddRange(line.Data.Span);
            log.AddRange(line.IsPartial ? [] : "\n"u8);
        }

        // The json-file driver corrupts the two characters that span a chunk boundary.
        string[] lines = Encoding.UTF8.GetString([.. log]).Replace("\r", "", StringComparison.Ordinal).Split('\n');
        Assert.Equal(new string('\u20ac', driver == "local" ? 12000 : 11998), lines[0].Replace("\uFFFD", "", StringComparison.Ordinal));
        Assert.Equal([new string('\uFFFD', 20000), new string('x', 16384), "end", ""], lines[1..]);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Task_AllThatIsSpecified_IsSeenInside()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        string folder = Directory.CreateDirectory(Path.Combine(on.Engine.Root, "shared")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "file"), "of the host\n", Cancel);
        // A new volume created from the image's /tmp is world-writable. Which file holds the memory limit depends on the cgroup version.
        const string Program = """
            trap 'echo heard USR1; exit 0' USR1
            id -u
            cat /bind/file /run/secrets/own /own-config
            stat -c '%u %g %a' /run/secrets/own /own-config
            echo 'of the task' > /tmp/kept
            grep -o ' /memory tmpfs .*size=1024k' /proc/mounts | cut -d' ' -f3
            cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null
            touch /memory/ready
            while :; do sleep 3600 & wait $!; done
            """;
        ClusterTask specified = EngineUnderTest.TaskOf("task1", c =>
        {
            c.Command.Add(["sh", "-c", Program]);
            c.User = "1234";
            c.Labels["own"] = "label";
            c.StopSignal = "USR1";
            c.Mounts.Add(
                new Api.Mount
                {
                    Type = MountType.Volume,
                    Source = "own-volume",
                    Target = "/tmp",
                }
            );
            c.Mounts.Add(
                new Api.Mount
                {
                    Type = MountType.Bind,
                    Source = folder,
                    Target = "/bind",
                    Readonly = true,
                }
            );
            c.Mounts.Add(
                new Api.Mount
                {
                    Type = MountType.Tmpfs,
                    Target = "/memory",
                    TmpfsOptions = new() { SizeBytes = 1 << 20 },
                }
            );
            c.Secrets.Add(
                new Api.SecretReference
                {
                    SecretId = "s",
                    SecretName = "s",
                    File = Owned("own", 0x100),
                }
            );
            c.Configs.Add(
                new Api.ConfigReference
                {
                    ConfigId = "c",
                    ConfigName = "c",
                    File = Owned("/own-config", 0x120),
                }
            );
            c.Healthcheck = new HealthConfig
            {
                Test = { "CMD", "test", "-e", "/memory/ready" },
                Interval = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(100)),
                Retries = 10_000,
            };
        });
        specified.Spec.Resources = new() { Limits = new() { MemoryBytes = 32 << 20 } };
        ITaskController task = on.Executor.CreateController(specified, new OneOfEach());
        await task.PrepareAsync(Cancel);
        await task.StartAsync(Cancel);
        ContainerInspectResponse container = await on.InspectAsync(Assert.Single(await on.ContainersAsync()));
        await task.ShutdownAsync(Cancel);
        await task.WaitAsync(Cancel);

        var seen = new List<string>();
        await foreach (TaskLogLine line in ((ITaskLogSource)task).ReadLogsAsync(new LogSubscriptionOptions(), Cancel))
        {
            seen.Add(Encoding.UTF8.GetString(line.Data.Span).TrimEnd());
        }

        Assert.Equal(["1234", "of the host", "a secret", "a config", "1234 5 400", "1234 5 440", "tmpfs", "33554432", "heard USR1"], seen);
        Assert.Equal("label", container.Config!.Labels!["own"]);
        VolumeResponse volume = await on.Others.Volumes.InspectAsync("own-volume", Cancel);
        Assert.Equal("of the task\n", await File.ReadAllTextAsync(Path.Combine(volume.Mountpoint, "kept"), Cancel));
        await task.RemoveAsync(Cancel);

        static FileTarget Owned(string name, uint mode) =>
            new()
            {
                Name = name,
                Uid = "1234",
                Gid = "5",
                Mode = mode,
            };
    }

    [Fact]
    public async Task WaitAsync_ProgramEndsWithCode_CodeIsTold()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1", c => c.Args.Add(["sh", "-c", "exit 42"])));

        var failed = await Assert.ThrowsAsync<TaskExitException>(() => task.WaitAsync(Cancel));

        Assert.Equal(42, failed.ExitCode);
    }

    [Fact]
    public async Task WaitAsync_RemovedByForceFromOutside_FailsWithThatReason()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        Task wait = task.WaitAsync(Cancel);

        await on.Others.Containers.RemoveContainerAsync(
            Assert.Single(await on.ContainersAsync()),
            new ContainerRemoveParameters { Force = true },
            Cancel
        );

        Assert.Equal("container web.1.task1 was removed externally", (await Assert.ThrowsAsync<TaskExitException>(() => wait)).Message);

        // Following a service's logs also follows its old tasks. This task has no more output.
        await foreach (TaskLogLine line in ((ITaskLogSource)task).ReadLogsAsync(new LogSubscriptionOptions { Follow = true }, Cancel))
        {
            Assert.Fail($"unexpected line: {Encoding.UTF8.GetString(line.Data.Span)}");
        }

        await task.RemoveAsync(Cancel);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task WaitAsync_KilledFromOutside_FailsWithTheSignalsCode()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        Task wait = task.WaitAsync(Cancel);

        await KillAsync(on, Assert.Single(await on.ContainersAsync()));

        Assert.Equal(137, (await Assert.ThrowsAsync<TaskExitException>(() => wait)).ExitCode);
    }

    [Fact]
    public async Task Log_NeitherTaskNorEngineLimitsIt_GetsALimit()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();
        Assert.Equal("20m", await GetLimitAsync("task1", null));
        Assert.Equal("1g", await GetLimitAsync("task2", new Api.Driver { Options = { ["max-size"] = "1g" } }));
        Assert.Null(await GetLimitAsync("task3", new Api.Driver { Name = "none" }));

        await on.Engine.StopAsync(Cancel);
        string path = Path.Combine(on.Engine.Root, "daemon.json");
        JsonNode settings = JsonNode.Parse(await File.ReadAllTextAsync(path, Cancel))!;
        settings["log-opts"] = new JsonObject { ["max-size"] = "3m" };
        await File.WriteAllTextAsync(path, settings.ToJsonString(), Cancel);
        await on.Engine.RestartAsync(Cancel);
        await on.RestartExecutorAsync();

        Assert.Equal("3m", await GetLimitAsync("task4", null));
        Assert.Equal(4, (await on.ContainersAsync()).Length);

        async Task<string?> GetLimitAsync(string id, Api.Driver? driver)
        {
            await on.Executor.DescribeAsync(Cancel);
            ClusterTask task = EngineUnderTest.TaskOf(id);
            task.LogDriver = driver;
            await on.Controller(task).PrepareAsync(Cancel);
            IDictionary<string, string>? options = (await on.InspectAsync($"web.1.{id}")).HostConfig!.LogConfig!.Config;
            return options?.TryGetValue("max-size", out string? limit) == true ? limit : null;
        }
    }

    [Fact]
    public async Task WaitAsync_EngineRestartsAndContainerRuns_WaitGoesOn()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync(new() { LiveRestore = true });
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        Task wait = task.WaitAsync(Cancel);
        string id = Assert.Single(await on.ContainersAsync());

        await on.Engine.StopAsync(Cancel);
        await on.Engine.RestartAsync(Cancel);

        // Calls share a connection attempt, so the first call may fail because of an attempt that began before the engine was listening.
        await Record.ExceptionAsync(async () => await ((IContainerStatusSource)task).GetContainerStatusAsync(Cancel));
        Assert.Equal(id, (await ((IContainerStatusSource)task).GetContainerStatusAsync(Cancel))?.ContainerId);
        Assert.False(wait.IsCompleted);
        await KillAsync(on, id);

        Assert.Equal(137, (await Assert.ThrowsAsync<TaskExitException>(() => wait)).ExitCode);
    }

    [Fact]
    public async Task WaitAsync_EngineCrashesAndContainerDiesWithIt_FailsOnceTheEngineIsBack()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1", c => c.Args.Add(["sleep", "1d"])));
        Task wait = task.WaitAsync(Cancel);

        await on.Engine.KillAsync(Cancel);
        Assert.False(wait.IsCompleted);
        await on.Engine.RestartAsync(Cancel);

        await Assert.ThrowsAsync<TaskExitException>(() => wait);
    }

    [Fact]
    public async Task PrepareAsync_AgainAfterTheNodeRestarted_FindsTheContainerAndMakesNone()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask task = EngineUnderTest.TaskOf("task1");
        await on.RunAsync(task);
        string[] before = await on.ContainersAsync();

        await on.RestartExecutorAsync();
        ITaskController again = on.Controller(task);
        var prepared = await Assert.ThrowsAsync<TaskControllerException>(() => again.PrepareAsync(Cancel));
        var started = await Assert.ThrowsAsync<TaskControllerException>(() => again.StartAsync(Cancel));

        Assert.Equal(TaskControllerErrorKind.AlreadyPrepared, prepared.Kind);
        Assert.Equal(TaskControllerErrorKind.AlreadyStarted, started.Kind);
        Assert.Equal(before, await on.ContainersAsync());
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task ReconcileAsync_NoTaskKnown_OwnContainersGoAndForeignStay()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        string plain = await ForeignAsync(on, "plain", []);
        // These containers are labeled as belonging to Docker's own swarm mode, and to another Swarm node on the same engine.
        string swarm = await ForeignAsync(
            on,
            "swarm",
            new() { ["com.docker.swarm.task.id"] = "task1", ["com.docker.swarm.node.id"] = "node1" }
        );
        string other = await ForeignAsync(on, "other", new() { ["swarm.owner.node.id"] = "node2", ["com.docker.swarm.task.id"] = "task1" });

        await on.RestartExecutorAsync();
        await on.Executor.ReconcileAsync([], Cancel);

        Assert.Equal(new[] { plain, swarm, other }.Order(), (await on.ContainersAsync()).Order());
    }

    [Fact]
    public async Task PrepareAsync_ForeignContainerHasItsName_IsRejectedAndLeavesItAlone()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        string foreign = await ForeignAsync(on, "web.1.task1", []);
        ITaskController task = on.Controller(EngineUnderTest.TaskOf("task1"));

        var rejected = await Assert.ThrowsAsync<TaskControllerException>(() => task.PrepareAsync(Cancel));
        Assert.Contains("web.1.task1", rejected.Message, StringComparison.Ordinal);
        await task.ShutdownAsync(Cancel);
        await task.RemoveAsync(Cancel);

        Assert.Equal([foreign], await on.ContainersAsync());
        Assert.True((await on.StateAsync(foreign)).Running);
    }

    private static Task KillAsync(EngineUnderTest on, string id) =>
        on.Others.Containers.KillContainerAsync(id, new ContainerKillParameters { Signal = "SIGKILL" }, Cancel);

    private static async Task<string> ForeignAsync(EngineUnderTest on, string name, Dictionary<string, string> labels)
    {
        CreateContainerResponse made = await on.Others.Containers.CreateContainerAsync(
            new CreateContainerParameters
            {
                Name = name,
                Image = PrivateEngine.Image,
                Labels = labels,
            },
            Cancel
        );
        await on.Others.Containers.StartContainerAsync(made.ID, new ContainerStartParameters(), Cancel);
        return made.ID;
    }

    private sealed class OneOfEach : ITaskDependencies
    {
        public Secret GetSecret(string id) =>
            new()
            {
                Id = id,
                Spec = new() { Data = ByteString.CopyFromUtf8("a secret\n") },
            };

        public Config GetConfig(string id) =>
            new()
            {
                Id = id,
                Spec = new() { Data = ByteString.CopyFromUtf8("a config\n") },
            };
    }

    /// <summary>The engine shared by the tests that don't stop it.</summary>
    public sealed class SharedEngine : IAsyncLifetime
    {
        internal PrivateEngine Engine { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Engine = await PrivateEngine.StartAsync();

        public ValueTask DisposeAsync() => Engine?.DisposeAsync() ?? default;
    }
}
