// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Docker.DotNet;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Runtime.Docker;
using Swarm.Store;
using Swarm.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>
/// An in-process cluster in which node-1 is the manager and every other node has a real engine. A client for each engine lets tests
/// manipulate containers directly.
/// </summary>
internal sealed class EngineFailureCluster : IAsyncDisposable
{
    // On a busy machine, heartbeats can be many seconds late. Three periods are still shorter than the one-minute engine outage in
    // EngineFailureRolloutTests, so that test catches an agent that stops sending heartbeats while waiting for its engine.
    private static readonly TimeSpan HeartbeatPeriod = TimeSpan.FromSeconds(15);

    // A killed node's executor isn't disposed, just as it wouldn't be in a killed process.
    private readonly Dictionary<string, DockerExecutor> _executors = new(StringComparer.Ordinal);
    private readonly List<PrivateEngine> _engines = [];
    private readonly List<DockerClient> _others = [];
    private TestCluster? _cluster;

    public IReadOnlyList<PrivateEngine> Engines => _engines;

    public IReadOnlyList<DockerClient> Others => _others;

    public TestCluster Cluster => _cluster!;

    public SwarmClient Client => _cluster!.Client;

    public Ctl Ctl => new(Client);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<EngineFailureCluster> StartAsync(params PrivateEngineOptions[] engines)
    {
        var made = new EngineFailureCluster();
        try
        {
            Task<PrivateEngine>[] starting = [.. engines.Select(e => PrivateEngine.StartAsync(e, Cancel))];
            foreach (Task<PrivateEngine> start in starting)
            {
                made._engines.Add(await start);
            }

            made._others.AddRange(made._engines.Select(e => new DockerClientBuilder().WithEndpoint(e.Endpoint).Build()));
            made._cluster = await TestCluster.StartAsync(
                new TestClusterOptions { Workers = engines.Length, Executors = made.MakeExecutor }
            );
            await made.Client.SetHeartbeatPeriodAsync(HeartbeatPeriod);
            return made;
        }
        catch
        {
            await made.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates the spec of a service whose containers are replaced quickly.</summary>
    public static ServiceSpec Spec(string name, ulong replicas) =>
        new()
        {
            Annotations = new Annotations { Name = name },
            Replicated = new ReplicatedService { Replicas = replicas },
            Task = new Api.TaskSpec
            {
                Container = new Api.ContainerSpec
                {
                    Image = PrivateEngine.Image,
                    StopGracePeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(2)),
                },
                Restart = new Api.RestartPolicy
                {
                    Condition = Api.RestartPolicy.Types.RestartCondition.Any,
                    Delay = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(200)),
                },
            },
        };

    public async Task<Service> CreateAsync(ServiceSpec spec)
    {
        Service service = await Client.Services.CreateAsync(spec, cancellationToken: Cancel);
        await UntilRunningAsync(service, (int)spec.Replicated.Replicas);
        return service;
    }

    public static ClusterTask[] Running(StoreView state, Service service) =>
        [.. state.TasksByService(service.Id).Where(t => t.DesiredState == TaskState.Running && t.Status.State == TaskState.Running)];

    public Task UntilRunningAsync(Service service, int count, TimeSpan? timeout = null) =>
        WaitUntilAsync($"{count} tasks run", state => Running(state, service).Length == count, timeout);

    /// <summary>Waits until a task of a service matches the condition.</summary>
    public async Task<ClusterTask> UntilTaskAsync(Service service, string what, Func<ClusterTask, bool> desired)
    {
        ClusterTask? found = null;
        await WaitUntilAsync(what, state => (found = state.TasksByService(service.Id).FirstOrDefault(desired)) is not null);
        return found!;
    }

    /// <summary>Waits until the state matches the condition. The timeout defaults to <see cref="TestLimits.Hang"/>.</summary>
    public async Task WaitUntilAsync(string what, Func<StoreView, bool> condition, TimeSpan? timeout = null)
    {
        TimeSpan limit = timeout ?? TestLimits.Hang;
        try
        {
            await Cluster.WaitUntilAsync(what, condition, limit);
        }
        catch (TimeoutException)
        {
            Assert.Fail($"timeout after {limit}: {what}. The tasks are:\n{Tasks()}");
        }
    }

    /// <summary>
    /// Waits until every task that should be running has exactly one running container. All other containers must belong to known tasks.
    /// </summary>
    public async Task UntilContainersMatchAsync()
    {
        string? difference = null;
        await Eventually.TrueAsync(
            "each task has exactly one container",
            async () => (difference = await MismatchAsync()) is null,
            () => Task.FromResult($"{difference}\n{Tasks()}")
        );
    }

    /// <summary>Checks that a condition keeps holding. The duration must be long enough for a failure to show up.</summary>
    public static async Task HoldsAsync(TimeSpan time, Action check)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (watch.Elapsed < time)
        {
            check();
            await timer.WaitForNextTickAsync(Cancel);
        }

        check();
    }

    public string Tasks() =>
        string.Join(
            '\n',
            Cluster
                .State.All<ClusterTask>()
                .OrderBy(t => t.Slot)
                .Select(t =>
                    $"{t.Id} {t.ServiceAnnotations?.Name}.{t.Slot} on {t.NodeId}: {t.Status.State}, wanted {t.DesiredState}: {t.Status.Message} {t.Status.Err}"
                )
        );

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        foreach (DockerExecutor executor in _executors.Values)
        {
            await executor.DisposeAsync();
        }

        _others.ForEach(static o => o.Dispose());
        foreach (PrivateEngine engine in _engines)
        {
            await engine.DisposeAsync();
        }
    }

    private async Task<string?> MismatchAsync()
    {
        StoreView state = Cluster.State;
        ClusterTask[] running =
        [
            .. state.All<ClusterTask>().Where(t => t.DesiredState == TaskState.Running && t.Status.State == TaskState.Running),
        ];
        var seen = new List<string>();
        foreach (DockerClient engine in _others)
        {
            foreach (var container in await engine.Containers.ListContainersAsync(new() { All = true }, Cancel))
            {
                string taskId = container.Labels!["com.docker.swarm.task.id"];
                if (state.Get<ClusterTask>(taskId) is null)
                {
                    return $"container {container.Names![0]} belongs to no task";
                }

                // If a container exits while the disk is full, the engine keeps listing it as running. Inspecting it returns the correct
                // state.
                if (container.State == "running" && (await engine.Containers.InspectContainerAsync(container.ID, Cancel)).State!.Running)
                {
                    seen.Add(taskId);
                }
            }
        }

        return running.Select(t => t.Id).Order().SequenceEqual(seen.Order())
            ? null
            : $"the running tasks are {string.Join(' ', running.Select(t => t.Id).Order())}, but the containers belong to {string.Join(' ', seen.Order())}";
    }

    private DockerExecutor[] MakeExecutor(string node)
    {
        int engine = int.Parse(node["node-".Length..], System.Globalization.CultureInfo.InvariantCulture) - 2;
        if (engine < 0)
        {
            return [];
        }

        var executor = new DockerExecutor(
            new DockerExecutorOptions
            {
                Endpoint = _engines[engine].Endpoint,
                CallTimeout = TestLimits.Hang,
                PullStallTimeout = TimeSpan.FromMilliseconds(500),
            }
        );
        _executors[node] = executor;
        return [executor];
    }
}
