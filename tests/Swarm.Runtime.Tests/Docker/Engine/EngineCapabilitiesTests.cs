// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class EngineCapabilitiesTests
{
    private const string Btrfs =
        """{"OSType":"linux","Architecture":"x86_64","Driver":"btrfs","MemoryLimit":true,"SwapLimit":true,"Runtimes":{"runsc":{}}}""";
    private const string Xfs = """{"Driver":"overlay2","DriverStatus":[["Backing Filesystem","xfs"]]}""";
    private const string AllLimits = """{"Memory":9,"MemorySwap":9,"NanoCpus":9,"PidsLimit":9,"StorageOpt":{"size":"9"}}""";
    private const string GVisorWithoutCgroups =
        """{"Driver":"btrfs","DefaultRuntime":"runsc","Runtimes":{"runsc":{"runtimeArgs":["--ignore-cgroups"]}}}""";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    // moby#46823: XFS alone does not mean that quotas work.
    [Theory]
    [InlineData(Btrfs, false, true)]
    [InlineData(Xfs, true, true)]
    [InlineData(Xfs, false, false)]
    [InlineData("""{"Driver":"btrfs","DriverStatus":[["driver-type","io.containerd.snapshotter.v1"]]}""", true, false)]
    public async Task DiskLimit_IsAdvertisedOnlyIfEnforced(string info, bool hasVolumeQuotas, bool expected)
    {
        await using FakeEngine fake = CreateEngine(info, hasVolumeQuotas);
        await using var executor = new DockerExecutor(fake.Options());

        Api.NodeDescription node = await executor.DescribeAsync(Cancel);

        Assert.Equal(expected, node.Engine.Labels.ContainsKey(NodeCapabilities.Label(NodeCapabilities.DiskLimit)));
    }

    // On cgroup v2, Podman's Docker-compatible API reports these same limits whatever it can enforce. Null stands for a blocked request.
    [Theory]
    [InlineData("", "systemd", """["cpuset","cpu","io","memory","pids"]""", true, true, true)]
    [InlineData("", "cgroupfs", """["cpu","pids"]""", false, true, true)]
    [InlineData("name=rootless", "systemd", """["cpu","memory","pids"]""", true, true, true)]
    [InlineData("name=rootless", "systemd", """["memory","pids"]""", true, false, true)]
    [InlineData("name=rootless", "systemd", "null", false, false, false)]
    [InlineData("name=rootless", "cgroupfs", """["cpu","memory","pids"]""", false, false, false)]
    [InlineData("", "systemd", null, false, false, false)]
    public async Task PodmanOnCgroupV2_AdvertisesTheLimitsOfItsControllers(
        string security,
        string driver,
        string? controllers,
        bool memory,
        bool cpu,
        bool pids
    )
    {
        string info = $$"""
            {"CgroupVersion":"2","CgroupDriver":"{{driver}}","SecurityOptions":["{{security}}"],
             "MemoryLimit":true,"SwapLimit":false,"CpuCfsQuota":false,"PidsLimit":true}
            """;
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync(info),
                "/v4.0.0/libpod/info" when controllers is null => call.RejectAsync(403, "forbidden"),
                "/v4.0.0/libpod/info" => call.JsonAsync($$"""{"host":{"cgroupControllers":{{controllers}} } }"""),
                _ => call.RejectAsync(404, "not found"),
            }
        )
        {
            IsPodman = true,
        };
        await using var executor = new DockerExecutor(fake.Options());

        Api.NodeDescription node = await executor.DescribeAsync(Cancel);

        bool Has(string name) => node.Engine.Labels.ContainsKey(NodeCapabilities.Label(name));
        Assert.Equal(
            (memory, cpu, pids),
            (Has(NodeCapabilities.MemoryLimit), Has(NodeCapabilities.CpuLimit), Has(NodeCapabilities.PidsLimit))
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PodmanControllers_WhoseResponseHangsOrIsLost_AreAskedForAgain(bool hangs)
    {
        int requests = 0;
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync("""{"CgroupVersion":"2","CgroupDriver":"systemd"}"""),
                "/v4.0.0/libpod/info" when Interlocked.Increment(ref requests) == 1 => hangs ? call.HangAsync() : Task.CompletedTask,
                "/v4.0.0/libpod/info" => call.JsonAsync("""{"host":{"cgroupControllers":["memory"]}}"""),
                _ => call.RejectAsync(404, "not found"),
            }
        )
        {
            IsPodman = true,
        };
        DockerExecutorOptions options = fake.Options();
        options.CallTimeout = TimeSpan.FromSeconds(1);
        await using var executor = new DockerExecutor(options);

        await Eventually.TrueAsync("the node has memory limits", async () =>
        {
            Api.NodeDescription? node = null;
            await Record.ExceptionAsync(async () => node = await executor.DescribeAsync(Cancel));
            return node?.Engine?.Labels.ContainsKey(NodeCapabilities.Label(NodeCapabilities.MemoryLimit)) == true;
        });

        Assert.True(requests > 1);
    }

    [Fact]
    public async Task Prepare_NotAllowedOrNotEnforceable_CreatesNothing()
    {
        await using FakeEngine fake = CreateEngine(Btrfs);

        await AssertRejectedAsync("AllowPrivileged", static c => c.Privileged());
        await AssertRejectedAsync("AllowedRuntimes", static c => c.Runtime("runsc"));
        await AssertRejectedAsync("AllowedDevices", static c => c.Device("/dev/kvm"));
        await AssertRejectedAsync("pid limits", static c => c.Configure(static spec => spec.PidsLimit = 9));

        // moby#41328: image volumes bypass the limit.
        await AssertRejectedAsync("volume /data", static c => c.DiskLimit("1g"));
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");

        async Task AssertRejectedAsync(string reason, Action<ContainerBuilder> configure)
        {
            TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake, configure));
            Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Prepare_Standalone_GetsNoSwapAndADefaultDiskLimit()
    {
        await using FakeEngine fake = CreateEngine(Btrfs);

        // This engine cannot run a guest, so it rejects the request.
        await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake, static _ => { }));

        string body = Assert.Single(fake.Calls, static call => call.Path == "/containers/create" && !IsGuestSetup(call)).Body;
        Assert.Contains("\"MemorySwap\":8000000", body, StringComparison.Ordinal);
        Assert.Contains("\"size\":\"10737418241\"", body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Btrfs, AllLimits, null)]
    [InlineData(Btrfs, """{"MemorySwap":9,"NanoCpus":9,"PidsLimit":9,"StorageOpt":{"size":"9"}}""", "memory.")]
    [InlineData(Btrfs, """{"Memory":9,"MemorySwap":-1,"CpuQuota":9,"PidsLimit":0}""", "swap, pids, disk.")]
    [InlineData("""{"Driver":"btrfs","CgroupDriver":"none"}""", AllLimits, "memory, swap, CPU, pids.")]
    [InlineData(GVisorWithoutCgroups, AllLimits, "memory, swap, CPU, pids.")]
    public async Task Prepare_EngineDropsALimit_FailsEvenAfterARestart(string info, string hostConfig, string? dropped)
    {
        bool isCreated = false;
        await using var fake = new FakeEngine(call =>
        {
            isCreated |= call.Path == "/containers/create";
            return call.Path switch
            {
                "/info" => call.JsonAsync(info),
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync("""{"Os":"linux"}"""),
                _ when isCreated => call.JsonAsync(
                    OneContainer.Inspection(new { Status = "created" }).Replace("""{"Memory":0}""", hostConfig, StringComparison.Ordinal)
                ),
                _ => call.RejectAsync(404, "No such container"),
            };
        });
        ClusterTask task = OneContainer.Task(static spec =>
            new ContainerBuilder(spec).DiskLimit("1g").Configure(static c => c.PidsLimit = 9)
        );
        task.Spec.Resources = new()
        {
            Limits = new() { MemoryBytes = 8_000_000, NanoCpus = 9 },
            SwapBytes = 0,
        };

        for (int start = 0; start < 2; start++)
        {
            await using var executor = new DockerExecutor(fake.Options());
            await using ITaskController controller = OneContainer.ControllerOf(executor, task);

            var error = (TaskControllerException?)await Record.ExceptionAsync(() => controller.PrepareAsync(Cancel));

            Assert.Equal(dropped is not null, error?.Kind == TaskControllerErrorKind.Fatal);
            Assert.True(dropped is null || error!.Message.Contains($": {dropped}", StringComparison.Ordinal), error?.Message);
        }
    }

    [Theory]
    [InlineData("1", "", 1)]
    [InlineData("2", "", 0)]
    [InlineData("1", "service", 0)]
    public async Task RunsOnCgroupV1_LogOneWarning(string version, string serviceId, int warnings)
    {
        await using FakeEngine fake = CreateEngine($$"""{"CgroupVersion":"{{version}}"}""");
        var log = new EventLog();
        await using var executor = new DockerExecutor(fake.Options(), logger: log);
        await executor.DescribeAsync(Cancel);

        foreach (string id in (string[])["first", "second"])
        {
            ClusterTask task = OneContainer.Task(static _ => { });
            task.Id = id;
            task.ServiceId = serviceId;
            await OneContainer.ControllerOf(executor, task).DisposeAsync();
        }

        Assert.Equal(warnings, log.Events.Count(static e => e.Name == nameof(DockerLog.SocketBuffersNotLimited)));
    }

    private static async Task PrepareAsync(FakeEngine fake, Action<ContainerBuilder> configure)
    {
        ClusterTask task = OneContainer.Task(spec => configure(new ContainerBuilder(spec)));
        task.ServiceId = "";
        task.Spec.Resources = new() { Limits = new() { MemoryBytes = 8_000_000 } };
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, task);
        await controller.PrepareAsync(Cancel);
    }

    private static bool IsGuestSetup(FakeCall call) => call.Query.Contains("swarm-guest-setup", StringComparison.Ordinal);

    private static FakeEngine CreateEngine(string info, bool hasVolumeQuotas = false) =>
        new(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync(info),
                "/containers/create" when IsGuestSetup(call) => call.JsonAsync("""{"Id":"setup"}""", 201),
                "/containers/create" => call.RejectAsync(400, "cannot create containers"),
                "/containers/swarm-guest-setup-node/archive" => call.GuestStatusAsync(),
                "/containers/swarm-guest-setup-node/json" => call.JsonAsync("""{"Id":"setup"}"""),
                "/volumes/create" when hasVolumeQuotas => call.JsonAsync("{}", 201),
                "/volumes/create" => call.RejectAsync(400, "quota size requested but no quota support"),
                "/volumes/swarm-quota-check" => call.NoContentAsync(),
                "/images/create" => call.JsonAsync("{}"),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync(
                    """{"Os":"linux","Size":1,"Config":{"Volumes":{"/data":{}}}}"""
                ),
                _ => call.RejectAsync(404, "No such container"),
            }
        );

    private sealed class EventLog : ILogger<DockerExecutor>
    {
        public ConcurrentQueue<EventId> Events { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => Events.Enqueue(eventId);
    }
}
