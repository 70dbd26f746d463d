// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Tests.Agents;

/// <summary>Fake node networking that only records calls.</summary>
/// <param name="calls">Receives each call as "NAME DETAIL". Pass an executor's list to capture the order of calls across both.</param>
internal sealed class FakeNetworks(List<string> calls) : INodeNetworks
{
    /// <summary>Exceptions for upcoming calls to throw, keyed by "NAME DETAIL".</summary>
    internal Dictionary<string, Queue<Exception>> Failures { get; } = [];

    /// <summary>A task that describe, configuration and reconcile calls wait for, ignoring cancellation.</summary>
    internal Task Ready { get; set; } = Task.CompletedTask;

    /// <summary>Supplies the task that <c>DrainAsync</c> returns.</summary>
    internal Func<string, CancellationToken, Task> Draining { get; set; } = static (_, _) => Task.CompletedTask;

    /// <summary>Supplies the task that <c>ReleaseAsync</c> returns.</summary>
    internal Func<CancellationToken, Task> Releasing { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Prompts the agent to send the node description to the managers.</summary>
    internal Action DescriptionChanged { get; private set; } = static () => { };

    public bool IsRestoring { get; set; }

    /// <summary>Waits until the token is canceled.</summary>
    internal static async Task UntilCanceledAsync(CancellationToken cancellationToken)
    {
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration registration = cancellationToken.Register(() => end.TrySetCanceled(cancellationToken));
        await end.Task;
    }

    /// <summary>Creates a task with a network attachment.</summary>
    internal static ClusterTask CreateTask(string id, TaskState desired = TaskState.Running)
    {
        ClusterTask task = Samples.Task(id, desired);
        task.Networks.Add(
            new NetworkAttachment
            {
                Network = new Network { Id = "net" },
                Addresses = { "10.0.1.5/24" },
            }
        );
        return task;
    }

    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        Task.FromResult<TaskNamespace?>(new TaskNamespace($"/run/netns/{task.Id}", ""));

    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(
        ClusterTask task,
        CancellationToken cancellationToken = default
    ) => Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);

    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        RecordCall("drain", task.Id);
        return Draining(task.Id, cancellationToken);
    }

    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default)
    {
        RecordCall("release", taskId);
        return Releasing(cancellationToken);
    }

    public async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        RecordCall("describe", "networks");
        await Ready;
        var engine = new EngineDescription { Labels = { ["link"] = "10.9.0.1" } };
        engine.Plugins.Add(new PluginDescription { Type = "Network", Name = "overlay" });
        return new NodeDescription { Engine = engine };
    }

    public void WatchDescription(Action onChanged) => DescriptionChanged = onChanged;

    public Task ConfigureAsync(Node node, CancellationToken cancellationToken = default) => RecordCallAsync("settings", node.Id);

    public Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) =>
        RecordCallAsync("network-keys", $"{keys.Count}");

    public Task SetManagersAsync(IReadOnlyList<string> addresses, CancellationToken cancellationToken = default) =>
        RecordCallAsync("managers", string.Join(',', addresses));

    public Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken = default) =>
        RecordCallAsync("connections", knownTaskIds is null ? "of all tasks" : string.Join(',', knownTaskIds));

    public Task FollowAsync(CallInvoker manager, string sessionId, CancellationToken closed)
    {
        RecordCall("follow", sessionId);
        return UntilCanceledAsync(closed);
    }

    private Task RecordCallAsync(string call, string detail)
    {
        RecordCall(call, detail);
        return Ready;
    }

    private void RecordCall(string call, string detail)
    {
        calls.Add($"{call} {detail}");
        if (Failures.TryGetValue($"{call} {detail}", out Queue<Exception>? failures) && failures.TryDequeue(out Exception? failure))
        {
            throw failure;
        }
    }
}
