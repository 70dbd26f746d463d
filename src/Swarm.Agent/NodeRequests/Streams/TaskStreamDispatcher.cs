// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Kind = Swarm.Api.Ext.TaskRequest.OperationOneofCase;

namespace Swarm.Agent.Requests;

/// <summary>Validates and runs operations on this node and its tasks. Runs only in the agent's mailbox.</summary>
internal sealed class TaskStreamDispatcher(SwarmAgentOptions options, TaskSet tasks, Mailbox mailbox, ILogger logger)
{
    // Each kind of operation is counted separately, so that tunnels cannot starve runs.
    private const int MaxPerKind = 4096;
    private const int MaxTunnels = 16_384;
    private const int MaxTunnelsPerTask = 2048;

    // Each task has these even when others have used up the node's.
    private const int ReservedTunnelsPerTask = 128;
    private static readonly TimeSpan AssignmentTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, List<Operation>> _byTask = new(StringComparer.Ordinal);
    private readonly Dictionary<Kind, int> _counts = [];

    /// <summary>Gets the handlers of the operations on the node. <see cref="TaskHandlers"/> has those on tasks.</summary>
    internal Dictionary<Kind, Func<TaskChannel, CancellationToken, Task>> NodeHandlers { get; } = [];

    internal void TaskAdded(string id) => _byTask.GetValueOrDefault(id)?.ForEach(static operation => operation.Assigned.TrySetResult());

    internal void TaskRemoved(string id)
    {
        foreach (Operation operation in _byTask.GetValueOrDefault(id) ?? [])
        {
            operation.Channel.Complete(TaskChannel.TaskGone(id));
            mailbox.Post(() => Cancel(operation));
        }
    }

    /// <summary>Runs an operation, and returns once its channel is closed. Failures are sent to the client.</summary>
    /// <param name="isOnlyForBackend">True if no manager has checked that the port is a backend's.</param>
    internal async Task ServeAsync(TaskChannel channel, bool isOnlyForBackend = false)
    {
        var operation = new Operation(channel, new CancellationTokenSource());
        string id = channel.Request.TaskId;
        Kind kind = channel.Request.OperationCase;
        Task watching = CancelWhenClosedAsync(operation);
        _byTask.TryAdd(id, []);
        _byTask[id].Add(operation);
        _counts[kind] = _counts.GetValueOrDefault(kind) + 1;
        try
        {
            CheckLimits(id, kind);

            if (NodeHandlers.TryGetValue(kind, out Func<TaskChannel, CancellationToken, Task>? serve))
            {
                // An older manager would pass these on as unknown fields, having authorized the caller only for one task.
                if (id.Length > 0)
                {
                    throw new SwarmException(SwarmErrorCode.PermissionDenied, $"{kind} applies to a node, not to a task");
                }

                await serve(channel, operation.Closed.Token);
            }
            else
            {
                TaskRunner task = await FindTaskAsync(operation);
                if (isOnlyForBackend && !IsForGateway(task, channel, unlisted: null))
                {
                    throw new SwarmException(SwarmErrorCode.PermissionDenied, $"task {id} does not publish this port through gateways");
                }

                await RunAsync(task, channel, operation.Closed.Token);
            }

            channel.Complete(null);
        }
        catch (Exception e)
        {
            // Whatever an executor throws affects only this operation.
            SwarmErrorCode code = e is OperationCanceledException ? SwarmErrorCode.Unavailable : SwarmErrorCode.FailedPrecondition;
            channel.Complete(e as SwarmException ?? new SwarmException(code, e.Message));
        }

        _counts[kind]--;
        _byTask[id].Remove(operation);
        if (_byTask[id].Count == 0)
        {
            _byTask.Remove(id);
        }

        await watching;
    }

    // A container is replaced when it is published or withdrawn. Other tasks keep running with the labels that they started with.
    private bool IsForGateway(TaskRunner runner, TaskChannel channel, Annotations? unlisted)
    {
        ClusterTask task = runner.Machine.Task.WithStatus(runner.Machine.Status);
        Annotations? service = task.Spec?.Container is null
            ? options.GatewayAccess.Services.GetValueOrDefault(task.ServiceId) ?? unlisted
            : task.ServiceAnnotations;
        return task.ServiceId.Length > 0 && PublishedService.IsBackendPort(service, task, channel.Request.Connect);
    }

    private void CheckLimits(string id, Kind kind)
    {
        int tunnels = kind == Kind.Connect ? _byTask[id].Count(static o => o.Channel.Request.Connect > 0) : 0;
        string? excess = kind switch
        {
            Kind.Exec when options.MaxExecs > 0 && _counts[kind] > options.MaxExecs =>
                $"this node is already running {options.MaxExecs} exec sessions",
            Kind.Connect when tunnels > MaxTunnelsPerTask => $"task {id} already has {MaxTunnelsPerTask} open connections",
            Kind.Connect when tunnels > ReservedTunnelsPerTask && _counts[kind] > MaxTunnels =>
                $"this node's tasks already have {MaxTunnels} open connections",
            not (Kind.Exec or Kind.Connect) when _counts[kind] > MaxPerKind =>
                $"this node is already serving {MaxPerKind} {kind} operations",
            _ => null,
        };
        if (excess is not null)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"{excess}, which is the maximum. Close one first");
        }
    }

    // A request can arrive before its task has been assigned.
    private async Task<TaskRunner> FindTaskAsync(Operation operation)
    {
        string id = operation.Channel.Request.TaskId;
        using var timeout = new CancellationTokenSource(AssignmentTimeout, mailbox.Time);
        if (tasks.Find(id) is null)
        {
            using CancellationTokenRegistration registration = timeout.Token.Register(() => operation.Assigned.TrySetResult());
            await operation.Assigned.Task;
        }

        try
        {
            await tasks.WhenControllerDecidedAsync(id).WaitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"task {id} is not ready yet: its executor is starting. Try again later");
        }

        if (tasks.Find(id) is not { } task || task.Machine.IsUnassigned || task.Machine.Task.DesiredState == TaskState.Remove)
        {
            throw TaskChannel.TaskGone(id);
        }

        return task;
    }

    private async Task RunAsync(TaskRunner task, TaskChannel channel, CancellationToken closed)
    {
        closed.ThrowIfCancellationRequested();
        Kind kind = channel.Request.OperationCase;
        if (
            options.MaxExecs == 0
            && (kind == Kind.Exec || !TaskSettings.IsStandalone(task.Machine.Task))
            && !IsForGateway(task, channel, task.Machine.Task.ServiceAnnotations)
        )
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "this node does not allow exec in its tasks or access to the files and ports of its services"
            );
        }

        await TaskHandlers.ServeAsync(task, channel, logger, closed);
    }

    private async Task CancelWhenClosedAsync(Operation operation)
    {
        await operation.Channel.Closed;
        Cancel(operation);
    }

    private void Cancel(Operation operation) =>
        CancellationGuard.Cancel(operation.Closed, error =>
            CancellationGuard.LogCallbackThrew(logger, $"of task {operation.Channel.Request.TaskId}", error)
        );

    private sealed class Operation(TaskChannel channel, CancellationTokenSource closed)
    {
        public TaskChannel Channel => channel;

        public CancellationTokenSource Closed => closed;

        public TaskCompletionSource Assigned { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
