// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// Runs random requests and faults against a simulated cluster. Once the faults stop, every service must run, the managers must go idle,
/// and removed services must leave nothing behind.
/// </summary>
internal static class RandomHistory
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan ConvergeTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan IdleTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan UnusedNodeTimeout = TimeSpan.FromMinutes(15);

    // One history in three has no node faults, which allows stricter checks on the tasks that are actually running.
    private const ulong SeedsPerQuietHistory = 3;

    private static readonly Operation[] Quiet =
    [
        .. ServiceSteps.All,
        .. ContainerSteps.All,
        .. BatchJobSteps.All,
        .. DataSteps.All,
        .. VolumeSteps.All,
        .. NodeSteps.All,
        .. ClusterSteps.All,
        .. FaultSteps.OfTasksAndLeader,
    ];

    /// <summary>Gets all kinds of steps.</summary>
    public static IReadOnlyList<Operation> Operations { get; } = [.. Quiet, .. FaultSteps.OfNodes, .. ContainerSteps.Faults];

    /// <summary>Runs one history, and fails the test if a rule is violated.</summary>
    /// <param name="seed">The seed, which fully determines the history.</param>
    /// <param name="steps">The number of steps.</param>
    /// <returns>How many times each kind of step ran.</returns>
    public static IReadOnlyDictionary<string, int> Run(ulong seed, int steps)
    {
        using var history = new HistoryCluster(seed);
        for (int i = 0; i < steps; i++)
        {
            Operation operation = Select(seed % SeedsPerQuietHistory == 0 ? Quiet : Operations, history.Random);
            history.Steps.Add($"{history.Cluster.Loop.Now:HH:mm:ss} {operation.Name}");
            if (operation.Run(history))
            {
                history.Count(operation.Name);
                history.Check();
                history.RunFor(history.Random.NextTimeSpan(TimeSpan.Zero, MaxPause));
            }
        }

        history.Steps.Add($"{history.Cluster.Loop.Now:HH:mm:ss} all faults end");
        RequireRecovery(history);
        RequireIdle(history);
        RequireNothingIsLeft(history);
        return history.Counts;
    }

    private static Operation Select(IReadOnlyList<Operation> operations, SeededRandom random)
    {
        int number = random.Next(operations.Sum(static o => o.Weight));
        foreach (Operation operation in operations)
        {
            number -= operation.Weight;
            if (number < 0)
            {
                return operation;
            }
        }

        throw new InvalidOperationException("the weights do not add up");
    }

    private static void RequireRecovery(HistoryCluster history)
    {
        FaultSteps.End(history);
        foreach (Node node in history.State.All<Node>())
        {
            // A node that never finished joining can disappear at any time.
            history.TryCall(
                () => history.Client.Nodes.UpdateAsync(node.Id, static spec => spec.Availability = NodeSpec.Types.Availability.Active),
                SwarmErrorCode.NotFound
            );
        }

        foreach (Service service in history.Services(ServiceSteps.IsPermanent).ToList())
        {
            if (Canaries.GetCount(service.Spec) > 0)
            {
                history.TryCall(() => history.Client.Services.EditAsync(service.Id, static spec => ServiceBuilder.From(spec).Canary(0)));
                history.RunFor(TimeSpan.FromSeconds(5));
            }

            // The managers write to the service frequently while an update is in progress.
            while (
                !history.TryCall(
                    () => history.Client.Services.EditAsync(service.Id, spec => ServiceSteps.MakeRunnable(spec, history.State)),
                    SwarmErrorCode.OutOfSequence
                )
            )
            {
                history.RunFor(TimeSpan.FromSeconds(1));
            }
        }

        VolumeSteps.ActivateAll(history);
        ClusterSteps.End(history);
        ContainerSteps.End(history);
        BatchJobSteps.End(history);
        Func<string?> findOldVersion = DataSteps.CreateLastVersions(history);
        try
        {
            history.Cluster.Converge(ConvergeTimeout);
        }
        catch (InvalidOperationException e)
        {
            history.Require(false, e.Message);
        }

        history.Require(findOldVersion() is null, findOldVersion() ?? "");
        history.Check();
    }

    private static void RequireIdle(HistoryCluster history)
    {
        history.Require(
            history.Cluster.Loop.RunUntil(() => history.State.All<Node>().All(static n => n.Description is not null), UnusedNodeTimeout),
            "a node that never opened a session is still in the cluster"
        );
        history.RunFor(IdleTime);
        ulong before = history.State.Index;
        history.RunFor(IdleTime);
        history.Require(history.State.Index == before, $"{history.State.Index - before} entries while nothing happened");
    }

    private static void RequireNothingIsLeft(HistoryCluster history)
    {
        foreach (Service service in history.Services().ToList())
        {
            history.TryCall(() => history.Client.Services.RemoveAsync(service.Id), SwarmErrorCode.NotFound);
        }

        history.RunFor(IdleTime);
        history.Require(history.Cluster.Workload.Running.Count == 0, $"{history.Cluster.Workload.Running.Count} tasks still run");
        history.Require(!history.State.All<ClusterTask>().Any(), "tasks of removed services are left");

        VolumeSteps.RemoveAll(history);
        history.RunFor(IdleTime);
        history.Require(!history.State.All<Volume>().Any(), "removed volumes are left");
        history.Require(history.Storage.Volumes.Count == 0, "removed volumes are left in the storage system");
    }
}
