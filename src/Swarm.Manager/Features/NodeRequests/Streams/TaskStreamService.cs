// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Connects clients to the nodes running their tasks. Runs on every manager and does not require a leader. Thread-safe.</summary>
internal sealed partial class TaskStreamService(
    StoreWriter store,
    NodeSwitchboard nodes,
    GatewayAccessFeed access,
    Mailbox mailbox,
    ILogger logger
) : TaskStreams.TaskStreamsBase
{
    // Applies to tunnels and to other operations separately, so that tunnels cannot starve runs.
    private const int MaxStreams = 16_384;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReplicationTimeout = TimeSpan.FromSeconds(2);

    // Longer than a gateway keeps using a connection, and shorter than the ten seconds after which Docker kills a container.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    // The calls that carry a backend's tunnel, or may be about to.
    private readonly HashSet<Task> _drained = [];
    private int _tunnels;
    private int _operations;

    public override Task Open(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext context
    ) => RunAsync(context, (caller, closed) => OpenAsync(caller, isGateway: false, requestStream, responseStream, closed));

    public override Task OpenBackend(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext context
    ) => RunDrainedAsync(context, (caller, _, closed) => OpenAsync(caller, isGateway: true, requestStream, responseStream, closed));

    public override Task Relay(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext context
    ) => RunDrainedAsync(context, async (_, skipDrain, closed) =>
        {
            TaskFrame first = await ReadFirstAsync(requestStream, closed);
            using NodePipe? pipe = await nodes.ReachAsync(first.NodeId, askOthers: false, closed);
            if (pipe is not null)
            {
                pipe.OnRequest = request => (request.Connect > 0 ? null : skipDrain)?.Invoke();
                await responseStream.WriteAsync(new TaskFrame { Ready = true }, CancellationToken.None);
                await pipe.RelayAsync(requestStream, responseStream, closed);
            }
        });

    public override Task Listen(TaskListenRequest request, IServerStreamWriter<TaskDial> responseStream, ServerCallContext context) =>
        RunAsync(context, (caller, closed) =>
        {
            RequireRunning();
            access.Start();
            return nodes.ListenAsync(caller.NodeId, responseStream, closed);
        });

    public override Task Serve(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext context
    ) => RunAsync(context, async (caller, _) =>
        {
            var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (nodes.TryOffer(caller.NodeId, new NodePipe(requestStream, responseStream, () => released.TrySetResult())))
            {
                await released.Task;
            }
        });

    /// <summary>Gives the open tunnels a moment to finish their requests, and then aborts all streams.</summary>
    internal Task CloseAsync() =>
        mailbox.RunAsync(async () =>
        {
            nodes.BeginDrain();
            var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using ITimer timer = mailbox.Time.CreateTimer(_ => ended.TrySetResult(), null, DrainTimeout, Timeout.InfiniteTimeSpan);
            _ = WaitForTunnelsAsync();
            await ended.Task;
            nodes.Stop();

            async Task WaitForTunnelsAsync()
            {
                foreach (Task call in _drained.ToList())
                {
                    await call;
                }

                ended.TrySetResult();
            }
        });

    internal static string Describe(ICallerIdentity caller) => caller.IsLocal ? "a local user" : $"{caller.Role} {caller.NodeId}";

    private Task RunAsync(ServerCallContext context, Func<ICallerIdentity, CancellationToken, Task> handle)
    {
        ICallerIdentity caller = context.GetCaller();
        return nodes.RunAsync(closed => handle(caller, closed), context.CancellationToken);
    }

    private void RequireRunning()
    {
        if (nodes.IsDraining)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this manager is stopping. Use another manager");
        }
    }

    private Task RunDrainedAsync(ServerCallContext context, Func<ICallerIdentity, Action, CancellationToken, Task> handle) =>
        RunAsync(context, async (caller, closed) =>
        {
            RequireRunning();
            var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _drained.Add(ended.Task);
            try
            {
                await handle(caller, () => ended.TrySetResult(), closed);
            }
            finally
            {
                ended.TrySetResult();
                _drained.Remove(ended.Task);
            }
        });

    private async Task OpenAsync(
        ICallerIdentity caller,
        bool isGateway,
        IAsyncStreamReader<TaskFrame> fromClient,
        IServerStreamWriter<TaskFrame> toClient,
        CancellationToken closed
    )
    {
        RequireRunning();
        await toClient.WriteAsync(new TaskFrame { Ready = true }, CancellationToken.None);
        TaskRequest request = (await ReadFirstAsync(fromClient, closed)).Request ?? new TaskRequest();
        TaskRequestRules.Check(request);
        string? owner = SandboxClientFilter.CheckOperation(store.Committed, caller, request);
        try
        {
            if (++CountOf(request) > MaxStreams)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"this manager is already relaying {MaxStreams} streams of this kind. Close some, or use another manager"
                );
            }

            ClusterTask task = await FindTaskAsync(request.TaskId, owner, closed);
            if (isGateway)
            {
                GatewayAccessFeed.RequireGateway(store.Committed, caller);
                RequireBackendPort(task, request.Connect);
            }
            else if (
                caller.Role == CallerRole.Client
                && store.Committed.Get<Node>(caller.NodeId) is not null
                && !TaskSettings.IsStandalone(task)
            )
            {
                throw new SwarmException(
                    SwarmErrorCode.PermissionDenied,
                    "an application on a worker can access only runs and sandboxes. For a service's task, it needs a client file: run "
                        + "'swarmctl client create' on a manager (in C#: Clients.CreateAsync)"
                );
            }

            string nodeName = CheckNode(task.NodeId, store.Committed.Get<Node>(task.NodeId)?.Description);
            using NodePipe pipe = await nodes.ReachAsync(task.NodeId, askOthers: true, closed)
                ?? throw new SwarmException(SwarmErrorCode.Unavailable, $"the task's node {nodeName} is not responding. Try again later");
            if (!isGateway)
            {
                Audit(caller, request, task);
            }

            pipe.Send(new TaskFrame { Request = request });
            await pipe.RelayAsync(fromClient, toClient, closed);
        }
        finally
        {
            CountOf(request)--;
        }
    }

    private void RequireBackendPort(ClusterTask task, uint port)
    {
        if (!PublishedService.IsBackendPort(store.Committed.Get<Service>(task.ServiceId)?.Spec?.Annotations, task, port))
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"a gateway can only connect to the port that the service of task {task.Id} publishes through gateways"
            );
        }
    }

    private ref int CountOf(TaskRequest request) => ref request.Connect > 0 ? ref _tunnels : ref _operations;

    private async Task<TaskFrame> ReadFirstAsync(IAsyncStreamReader<TaskFrame> frames, CancellationToken closed)
    {
        using var timeout = new CancellationTokenSource(RequestTimeout, mailbox.Time);
        using CancellationTokenRegistration registration = closed.Register(timeout.Cancel);
        return await frames.MoveNext(timeout.Token) ? frames.Current : new TaskFrame();
    }

    // The task's state is deliberately not checked: only its node knows whether it is running right now.
    private async Task<ClusterTask> FindTaskAsync(string id, string? owner, CancellationToken closed)
    {
        // To a sandbox-only client, anyone else's task is missing.
        ClusterTask? Find(StoreView state) =>
            state.Get<ClusterTask>(id) is { } found && (owner is null || SandboxOwners.Owns(owner, found)) ? found : null;

        ClusterTask? task = Find(store.Committed);
        if (task is not { NodeId.Length: > 0 } && !store.IsLeading)
        {
            // The caller may have heard from the leader before this follower did.
            using FeedReader feed = store.Feed.Subscribe(1, [ObjectKind.Task]);
            using var timeout = new CancellationTokenSource(ReplicationTimeout, mailbox.Time);
            using CancellationTokenRegistration registration = timeout.Token.Register(feed.Dispose);
            while (task is not { NodeId.Length: > 0 } && !timeout.IsCancellationRequested && await feed.WaitAsync(closed))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    task = Find(item.View);
                }
            }
        }

        return task switch
        {
            null or { DesiredState: TaskState.Remove } => throw TaskChannel.TaskGone(id),
            { NodeId.Length: 0 } => throw new SwarmException(SwarmErrorCode.Unavailable, $"task {id} has not been assigned to a node"),
            _ => task,
        };
    }

    // Returns the node's name for error messages.
    internal static string CheckNode(string nodeId, NodeDescription? description)
    {
        string name = description?.Hostname is { Length: > 0 } hostname ? $"{hostname} ({nodeId})" : nodeId;
        if (NodeSwitchboard.IsUnsupported(description))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the task's node {name} does not support this operation because it runs Docker in swarm mode, SwarmKit or an older "
                    + "version. Use 'docker exec' or 'docker cp' on that node"
            );
        }

        return name;
    }

    private void Audit(ICallerIdentity caller, TaskRequest request, ClusterTask task)
    {
        if ((request.Exec ?? request.StartCommand?.Program) is { } program)
        {
            LogExec(logger, Describe(caller), UntrustedText.Sanitize(program.Command[0]), task.Id);
        }
        else if (!TaskSettings.IsStandalone(task))
        {
            LogAccess(logger, Describe(caller), request.OperationCase, task.Id);
        }
    }

    // The arguments can contain passwords, so only the program is logged.
    [LoggerMessage(
        EventId = 245,
        EventName = "ExecStarted",
        Level = LogLevel.Information,
        Message = "{Caller} is starting {Program} in task {TaskId}"
    )]
    private static partial void LogExec(ILogger logger, string caller, string program, string taskId);

    [LoggerMessage(
        EventId = 244,
        EventName = "TaskAccessed",
        Level = LogLevel.Information,
        Message = "{Caller} requested {Operation} on task {TaskId}"
    )]
    private static partial void LogAccess(ILogger logger, string caller, TaskRequest.OperationOneofCase operation, string taskId);
}
