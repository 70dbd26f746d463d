// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using Engines = Docker.DotNet.Models;

namespace Swarm.Docker.Tests;

/// <summary>
/// Changes a host's clock while the cluster is running. Debian's faketime gives each swarmd its own clock, controlled by a file. Timers,
/// heartbeats and delays must not be affected, and timestamps must not go backward.
/// </summary>
[Needs("faketime")]
public sealed class HostClockTests : IAsyncLifetime
{
    private const string Manager = "node-1";
    private const string Worker = "node-2";

    // A node is DOWN after three missed heartbeats. The period has 10% jitter.
    private static readonly TimeSpan UntilDown = 3.3 * SwarmDefaults.HeartbeatPeriod;

    private readonly DirectoryInfo _clocks = Directory.CreateTempSubdirectory("swarm-clocks-");
    private PrivateEngine? _engine;
    private DockerClient? _docker;
    private ProcessCluster? _cluster;
    private SwarmClient? _client;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private SwarmClient Client => _client!;

    public async ValueTask InitializeAsync()
    {
        try
        {
            Set(Manager, TimeSpan.Zero);
            Set(Worker, TimeSpan.Zero);
            _engine = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = "clock" }, Cancel);
            _docker = new DockerClientBuilder().WithEndpoint(_engine.Endpoint).Build();
            _cluster = await ProcessCluster.StartAsync(
                1,
                name =>
                    name == Manager ? ["--executor", "process"] : ["--executor", "docker", "--engine-addr", _engine.Endpoint.ToString()],
                Clock,
                SwarmDefaults.HeartbeatPeriod
            );
            _client = new SwarmClient(_cluster.Socket);
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        _docker?.Dispose();
        if (_engine is not null)
        {
            await _engine.DisposeAsync();
        }

        _clocks.Delete(recursive: true);
    }

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task ClocksOfWorkerAndManager_SetAnHourOnAndBack_NothingIsReplaced_OrdersAreCarriedOut()
    {
        Service web = await Client.Services.CreateAsync(Spec(replicas: 2), cancellationToken: Cancel);
        await UntilRunningAsync(web, 2);
        ulong replicas = 2;

        // If heartbeats depended on the clock, the worker would send none after its clock went back.
        foreach (
            (TimeSpan worker, TimeSpan manager, TimeSpan watched) in new[]
            {
                (TimeSpan.FromHours(1), TimeSpan.FromMinutes(-50), TimeSpan.FromSeconds(1)),
                (TimeSpan.FromHours(-1), TimeSpan.FromHours(1), UntilDown),
            }
        )
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            Dictionary<string, string> before = await ContainersAsync();
            Set(Worker, worker);
            Set(Manager, manager);
            await StaysUpAsync(watched, $"the clock of the worker is {worker} off and the manager's {manager}");

            // Containers keep running and requests still succeed. A killed container is replaced after the normal delay, not after an hour.
            Assert.Equal(before.OrderBy(static c => c.Key), (await ContainersAsync()).OrderBy(static c => c.Key));
            await Client.Services.EditAsync(web.Id, s => s.Replicated.Replicas = ++replicas, cancellationToken: Cancel);
            await UntilRunningAsync(web, (int)replicas);
            await _docker!.Containers.KillContainerAsync(
                before.Keys.First(),
                new Engines.ContainerKillParameters { Signal = "KILL" },
                Cancel
            );
            await WaitUntilAsync("the killed container is replaced", async () =>
                await ContainersAsync() is var now && now.Count == (int)replicas && !now.ContainsKey(before.Keys.First())
            );
            await UntilRunningAsync(web, (int)replicas);
            Dictionary<string, string> after = await ContainersAsync();
            Assert.All(before.Skip(1), c => Assert.Equal(c.Value, after[c.Key]));
        }

        // The timestamps prove that the clocks were really changed: some objects were created one hour in the future.
        ClusterTask[] tasks = [.. (await Client.Tasks.ListAsync(new() { ServiceIds = { web.Id } }, Cancel))];
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        Assert.Contains(tasks, t => t.Status.Timestamp.ToDateTimeOffset() > now + TimeSpan.FromMinutes(30));
        Assert.Contains(tasks, t => t.Meta.CreatedAt.ToDateTimeOffset() > now + TimeSpan.FromMinutes(30));
        ToolResult list = (await _cluster!.CtlAsync("task", "ls", "--all")).Succeeded();
        Assert.DoesNotMatch(@"-\d+ ?(s|seconds?|minutes?|hours?)\b", list.Output);
    }

    private static Api.ServiceSpec Spec(ulong replicas) =>
        new()
        {
            Annotations = new Annotations { Name = "web" },
            Replicated = new ReplicatedService { Replicas = replicas },
            Task = new Api.TaskSpec
            {
                Container = new ContainerSpec
                {
                    Image = PrivateEngine.Image,
                    StopGracePeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(1)),
                },
                Restart = new Api.RestartPolicy
                {
                    Condition = Api.RestartPolicy.Types.RestartCondition.Any,
                    Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(1)),
                },
            },
        };

    // As on a real machine, only the wall clock changes. Monotonic clocks and file times are unaffected.
    private Dictionary<string, string> Clock(string node) =>
        new()
        {
            ["LD_PRELOAD"] = Library(),
            ["FAKETIME_TIMESTAMP_FILE"] = ClockFile(node),
            ["FAKETIME_CACHE_DURATION"] = "1",
            ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",

            // Without this setting, every timed wait on the monotonic clock returns immediately.
            ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
            ["NO_FAKE_STAT"] = "1",
        };

    // Debian installs the library in an architecture-specific directory, such as /usr/lib/x86_64-linux-gnu. A recursive search of /usr/lib
    // would follow circular symlinks.
    internal static string Library() =>
        Directory
            .GetDirectories("/usr/lib")
            .Select(static d => Path.Combine(d, "faketime", "libfaketimeMT.so.1"))
            .FirstOrDefault(File.Exists)
        ?? throw new InvalidOperationException("libfaketimeMT.so.1 is missing. Run: apt-get install faketime");

    private string ClockFile(string node) => Path.Combine(_clocks.FullName, node);

    private void Set(string node, TimeSpan to)
    {
        // The file is replaced atomically, because the library can read it at any time.
        string aside = ClockFile(node) + ".new";
        File.WriteAllText(
            aside,
            string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{(to < TimeSpan.Zero ? "" : "+")}{to.TotalSeconds:0}")
        );
        File.Move(aside, ClockFile(node), overwrite: true);
    }

    private async Task<Dictionary<string, string>> ContainersAsync()
    {
        Dictionary<string, string> started = [];
        foreach (
            Engines.ContainerListResponse container in await _docker!.Containers.ListContainersAsync(
                new Engines.ContainersListParameters(),
                Cancel
            )
        )
        {
            started[container.ID] = (await _docker.Containers.InspectContainerAsync(container.ID, Cancel)).State!.StartedAt;
        }

        return started;
    }

    private async Task<ClusterTask[]> RunningAsync(Service service) =>
        [
            .. (await Client.Tasks.ListAsync(new() { ServiceIds = { service.Id } }, Cancel)).Where(static t =>
                t.DesiredState == TaskState.Running && t.Status.State == TaskState.Running
            ),
        ];

    private Task UntilRunningAsync(Service service, int count) =>
        WaitUntilAsync($"{count} containers run", async () =>
            (await RunningAsync(service)).Length == count && (await ContainersAsync()).Count == count
        );

    private Task WaitUntilAsync(string what, Func<Task<bool>> so) => _cluster!.WaitUntilAsync(what, so);

    // On a busy machine, a session may drop and reconnect, leaving the node briefly DISCONNECTED.
    private async Task StaysUpAsync(TimeSpan time, string when)
    {
        DateTimeOffset end = TimeProvider.System.GetUtcNow() + time;
        while (TimeProvider.System.GetUtcNow() < end)
        {
            Assert.All(await Client.Nodes.ListAsync(cancellationToken: Cancel), n =>
                Assert.True(
                    n.Status.State != NodeStatus.Types.State.Down,
                    $"{n.Description.Hostname} is {n.Status.State} ({n.Status.Message}) while {when}"
                )
            );
            await Task.Delay(TimeSpan.FromMilliseconds(200), TimeProvider.System, Cancel);
        }
    }
}
