// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>
/// Runs in-memory containers, so that one machine can simulate a large cluster. All nodes can share one instance. Containers whose image is
/// tagged <see cref="BrokenTag"/> exit with an error.
/// </summary>
internal sealed class SimulatedContainers() : ExecutorBase(RuntimePlugins.Docker)
{
    /// <summary>The image tag that makes a container exit immediately with code 3.</summary>
    public const string BrokenTag = ":broken";

    private readonly ConcurrentDictionary<string, SimulatedContainer> _containers = new(StringComparer.Ordinal);
    private int _count;

    /// <summary>Gets the running containers of a service.</summary>
    public IEnumerable<SimulatedContainer> OfService(string id) => _containers.Values.Where(c => c.ServiceId == id && !c.End.IsCompleted);

    public override Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(
            new NodeDescription
            {
                Platform = new Platform { Os = "linux", Architecture = "x86_64" },
                Resources = new Resources { NanoCpus = 8_000_000_000, MemoryBytes = 16L * 1024 * 1024 * 1024 },
                Engine = new EngineDescription { EngineVersion = "29.4.1", Plugins = { RuntimePlugins.Describe(RuntimeName) } },
            }
        );

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
        new SimulatedController(
            task,
            _containers.GetOrAdd(task.Id, _ => new SimulatedContainer(task.ServiceId, Interlocked.Increment(ref _count))),
            () => _containers.TryRemove(task.Id, out _)
        );
}
