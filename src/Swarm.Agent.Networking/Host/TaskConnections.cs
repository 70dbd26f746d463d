// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Networking.Overlays;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Manages network connectivity throughout each local task's lifetime. Thread-safe.</summary>
/// <param name="options">The node's networking options.</param>
/// <param name="state">The node's networking state.</param>
/// <param name="namespaces">The task network namespaces.</param>
/// <param name="records">The node's persisted state.</param>
/// <param name="worker">Applies changes to the kernel.</param>
/// <param name="containers">Connects containers to networks.</param>
/// <param name="logger">The logger.</param>
internal sealed class TaskConnections(
    NodeNetworksOptions options,
    NodeState state,
    TaskNamespaces namespaces,
    NodeRecords records,
    KernelWorker worker,
    ContainerHost containers,
    TimeProvider time,
    ILogger logger
)
{
    /// <summary>Called when the node stops routing new connections to a task. Must not block.</summary>
    public required Action OnStopping { get; init; }

    // Docker Engines don't acknowledge a drain, so allow enough time for gossip to reach nearly all of them.
    private TimeSpan EnginesDrainTime => TimeSpan.FromSeconds(Math.Min(1, options.MaxDrainWait.TotalSeconds));

    /// <summary>Creates a task's network namespace and connects it to the task's networks.</summary>
    /// <exception cref="TaskControllerException">
    /// The task could not be connected to all its networks. A retry resumes where this attempt left off.
    /// </exception>
    public async Task<TaskNamespace> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        LocalTask local = LocalTask.Create(task, namespaces.GetName(task.Id))!;

        // An internal task's rules depend on its entry in the network stream, and must exist before it starts.
        string? awaitedTask = task.Networks.Any(static n => n.Network is { Spec.Internal: true }) ? task.Id : null;
        foreach (LocalTaskNetwork network in local.Networks)
        {
            // The namespace's routes are updated if the load balancer address changes.
            await containers.GetNetworkAsync(network.Id, awaitedTask, cancellationToken);
        }

        try
        {
            await Task.Run(
                () =>
                {
                    records.Files.SaveTask(task);
                    namespaces.Create(task.Id);
                },
                cancellationToken
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"cannot set up the task's network: {e.Message}", e);
        }

        state.Add(local);
        NetworkingReport report = await worker.ApplyAsync().WaitAsync(cancellationToken);
        if (await Task.Run(() => TaskNamespaces.FindMissingNetwork(local), cancellationToken) is { } missing)
        {
            string name = task.Networks.First(n => n.Network?.Id == missing).Network.Spec?.Annotations?.Name ?? missing;
            string reason = state.FindProblem(missing)
                ?? report.Failures.Select(static f => f.Message).FirstOrDefault()
                ?? "the node has not received its network configuration yet";
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"the task is not connected to network {name}: {reason}");
        }

        return new TaskNamespace(namespaces.GetPath(task.Id), records.Files.ResolvConf);
    }

    /// <summary>Waits until all nodes stop routing new connections to a task, or the timeout expires.</summary>
    public async Task DrainAsync(string taskId, CancellationToken cancellationToken)
    {
        // The local load balancer doesn't need to wait for the managers.
        state.Stop(taskId);
        OnStopping();
        Task informed = state.HasEngines ? Task.Delay(EnginesDrainTime, time, cancellationToken) : Task.CompletedTask;
        await worker.ApplyAsync().WaitAsync(cancellationToken);

        // Waiting is pointless without a manager to tell the other nodes that the task is stopping.
        if (
            !await state.WaitAsync(
                () => state.IsDrained(taskId) || containers.Manager.Current is null,
                options.MaxDrainWait,
                cancellationToken
            )
        )
        {
            NetworksLog.NotDrained(logger, taskId, $"{options.MaxDrainWait.TotalSeconds:0.###} s");
        }

        await informed;
    }

    /// <summary>Disconnects a stopped task and deletes its namespace.</summary>
    public async Task ReleaseAsync(string taskId, CancellationToken cancellationToken)
    {
        await containers.ReleaseAsync(taskId, cancellationToken);
        if (state.RemoveTask(taskId))
        {
            await worker.ApplyAsync().WaitAsync(cancellationToken);
        }

        await Task.Run(() => records.Delete(taskId), cancellationToken);
    }
}
