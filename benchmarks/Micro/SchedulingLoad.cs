// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Scheduler;

namespace Micro;

/// <summary>10,000 tasks for 1,000 empty nodes.</summary>
internal sealed class SchedulingLoad
{
    private const int NodeCount = 1_000;
    private const int TaskCount = 10_000;

    private static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly Node[] _nodes = [.. Enumerable.Range(0, NodeCount).Select(CreateNode)];
    private readonly ClusterTask[] _tasks;

    /// <summary>Creates the nodes and tasks.</summary>
    /// <param name="services">The number of services, among which the tasks are divided evenly.</param>
    /// <param name="labels">The service labels.</param>
    /// <param name="change">Customizes each service's task spec.</param>
    public SchedulingLoad(int services, Annotations? labels = null, Action<TaskSpec>? change = null)
    {
        TaskSpec[] specs = [.. Enumerable.Range(0, services).Select(_ => CreateSpec(change))];
        _tasks =
        [
            .. Enumerable
                .Range(0, TaskCount)
                .Select(i => new ClusterTask
                {
                    Id = $"task{i:D21}",
                    ServiceId = $"service{i % services:D18}",
                    ServiceAnnotations = labels,
                    SpecVersion = new ObjectVersion { Index = 7 },
                    Slot = (ulong)(i / services) + 1,
                    DesiredState = TaskState.Running,
                    Status = new ClusterTaskStatus { State = TaskState.Pending },
                    Spec = specs[i % services],
                }),
        ];
    }

    /// <summary>Adds all nodes and tasks to a new queue and runs it to completion.</summary>
    /// <returns>The number of placed tasks.</returns>
    public int Schedule(PlacementOptions options)
    {
        var queue = new PlacementQueue(options);
        foreach (Node node in _nodes)
        {
            queue.NodeChanged(node);
        }

        foreach (ClusterTask task in _tasks)
        {
            queue.TaskChanged(task, Now);
        }

        Timestamp stamp = Timestamp.FromDateTimeOffset(Now);
        int placed = 0;
        queue.Run(Now, decision =>
        {
            placed += decision.Failure is null ? 1 : 0;
            queue.TaskChanged(decision.Apply(stamp), Now);
            return PlacementResult.Applied;
        });
        return placed;
    }

    private static Node CreateNode(int number) =>
        new()
        {
            Id = $"node{number:D21}",
            Spec = new NodeSpec
            {
                Annotations = new Annotations { Labels = { ["zone"] = $"zone{number % 3}", ["rack"] = $"rack{number % 10}" } },
            },
            Status = new NodeStatus { State = NodeStatus.Types.State.Ready },
            Description = new NodeDescription
            {
                Engine = new EngineDescription(),
                Resources = new Resources { NanoCpus = 32_000_000_000, MemoryBytes = 64L << 30 },
            },
        };

    private static TaskSpec CreateSpec(Action<TaskSpec>? change)
    {
        var spec = new TaskSpec
        {
            Container = new ContainerSpec(),
            Placement = new Placement(),
            Resources = new ResourceRequirements
            {
                Reservations = new Resources { NanoCpus = 100_000_000, MemoryBytes = 64 << 20 },
            },
        };
        change?.Invoke(spec);
        return spec;
    }
}
