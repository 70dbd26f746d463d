// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime.Process;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>
/// In-process nodes, each with its own process executor. They run real tasks, but start faster than separate node processes.
/// </summary>
internal sealed class RealCluster : IAsyncDisposable
{
    private readonly List<ProcessExecutor> _executors = [];
    private TestCluster? _nodes;

    private RealCluster() => Directory = System.IO.Directory.CreateTempSubdirectory("swarm-e2e-").FullName;

    public string Directory { get; }

    public TestCluster Nodes => _nodes!;

    /// <summary>Gets the running task processes, as task ID → node.</summary>
    public SortedDictionary<string, string> Running =>
        new(
            TaskProcess.AllUnder(Directory).ToDictionary(p => p.TaskId, p => p.TaskDirectory[(Directory.Length + 1)..].Split('/')[0]),
            StringComparer.Ordinal
        );

    public static async Task<RealCluster> StartAsync(int workers)
    {
        var cluster = new RealCluster();
        try
        {
            cluster._nodes = await TestCluster.StartAsync(new TestClusterOptions { Workers = workers, Executors = cluster.MakeExecutor });
            await cluster._nodes.Client.SetHeartbeatPeriodAsync(Heartbeats.LongPeriod);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates a service whose tasks run "sleep". The service is global if the replica count is null.</summary>
    public async Task<Service> CreateAsync(string name, ulong? replicas, params string[] constraints)
    {
        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec
            {
                Generic = ProcessExecutor.Pack(new ProcessSpec { Command = "/bin/sleep", Args = { "100000" } }),
                Placement = new Placement { Constraints = { constraints } },
            },
        };
        if (replicas is { } count)
        {
            spec.Replicated = new ReplicatedService { Replicas = count };
        }
        else
        {
            spec.Global = new GlobalService();
        }

        return await Nodes.Client.Services.CreateAsync(spec);
    }

    public Task SetAvailabilityAsync(string node, NodeSpec.Types.Availability availability) =>
        Nodes.Client.Nodes.UpdateAsync(Nodes.Nodes.Single(n => n.Name == node).Id, s => s.Availability = availability);

    public Task ScaleAsync(Service service, ulong replicas) =>
        Nodes.Client.Services.EditAsync(service.Id, s => s.Replicated.Replicas = replicas);

    /// <summary>Waits until the manager's state matches the running processes and both satisfy a condition.</summary>
    /// <returns>The tasks: id → node.</returns>
    public async Task<SortedDictionary<string, string>> WaitUntilAsync(string what, Func<SortedDictionary<string, string>, bool> condition)
    {
        SortedDictionary<string, string> real = Running;
        await Eventually.TrueAsync(
            what,
            () =>
            {
                real = Running;
                return Task.FromResult(condition(real) && Believed().SetEquals(real.Keys));
            },
            state: () => Task.FromResult(string.Join('\n', real.Select(t => $"{t.Key} {t.Value}")))
        );
        return real;
    }

    public async ValueTask DisposeAsync()
    {
        if (_nodes is not null)
        {
            await _nodes.DisposeAsync();
        }

        foreach (ProcessExecutor executor in _executors)
        {
            await executor.DisposeAsync();
        }

        System.IO.Directory.Delete(Directory, recursive: true);
    }

    private HashSet<string> Believed()
    {
        StoreView state = Nodes.State;
        return
        [
            .. state
                .All<ClusterTask>()
                .Where(t => t.DesiredState == TaskState.Running && t.Status.State == TaskState.Running)
                .Select(t => t.Id),
        ];
    }

    private ProcessExecutor[] MakeExecutor(string node)
    {
        var executor = new ProcessExecutor(
            new ProcessExecutorOptions { StateDirectory = Path.Combine(Directory, node), DefaultUser = Environment.UserName }
        );
        _executors.Add(executor);
        return [executor];
    }
}
