// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Networking.Overlays;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Connects the tasks of the node with its networks, from their start until they have ended. Thread-safe.</summary>
/// <param name="options">The options of the node.</param>
/// <param name="state">The state of the node.</param>
/// <param name="namespaces">The namespaces of tasks.</param>
/// <param name="records">The files of the node.</param>
/// <param name="worker">Changes the kernel.</param>
/// <param name="containers">Connects containers.</param>
/// <param name="logger">Receives events.</param>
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
    /// <summary>Called when the node no longer sends new connections to a task. Must return immediately.</summary>
    public required Action OnStopping { get; init; }

    // After this time, nearly all Docker Engines know that a task stops. They do not confirm it.
    private TimeSpan EnginesDrainTime => TimeSpan.FromSeconds(Math.Min(1, options.MaxDrainWait.TotalSeconds));

    /// <summary>Creates the network namespace of a task, and connects it.</summary>
    /// <exception cref="TaskControllerException">The task is not connected with all of its networks. The next attempt continues.</exception>
    public async Task<TaskNamespace> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        LocalTask local = LocalTask.Create(task, namespaces.GetName(task.Id))!;

        // An internal task's rules depend on its entry in the network stream, and must exist before it starts.
        string? awaitedTask = task.Networks.Any(static n => n.Network is { Spec.Internal: true }) ? task.Id : null;
        foreach (LocalTaskNetwork network in local.Networks)
        {
            // The routes in the namespace follow the address of the balancer.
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
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"cannot create the network of the task: {e.Message}", e);
        }

        state.Add(local);
        NetworkingReport report = await worker.ApplyAsync().WaitAsync(cancellationToken);
        if (await Task.Run(() => TaskNamespaces.FindMissingNetwork(local), cancellationToken) is { } missing)
        {
            string name = task.Networks.First(n => n.Network?.Id == missing).Network.Spec?.Annotations?.Name ?? missing;
            string reason = state.FindProblem(missing)
                ?? report.Failures.Select(static f => f.Message).FirstOrDefault()
                ?? "the node does not know its networks yet";
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"the task is not connected to the network {name}: {reason}"
            );
        }

        return new TaskNamespace(namespaces.GetPath(task.Id), records.Files.ResolvConf);
    }

    /// <summary>Waits until no node sends new connections to a task, or until the timeout.</summary>
    public async Task DrainAsync(string taskId, CancellationToken cancellationToken)
    {
        // The balancer of this node does not need to wait for the managers.
        state.Stop(taskId);
        OnStopping();
        Task informed = state.HasEngines ? Task.Delay(EnginesDrainTime, time, cancellationToken) : Task.CompletedTask;
        await worker.ApplyAsync().WaitAsync(cancellationToken);

        // Without a manager, the other nodes do not know that the task stops. Then a wait has no effect.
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

    /// <summary>Removes the connections and the namespace of a task that has ended.</summary>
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
