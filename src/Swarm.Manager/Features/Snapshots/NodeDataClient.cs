// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Sends data requests to nodes. Errors name the node. Runs only in the switchboard's mailbox.</summary>
internal sealed class NodeDataClient(BuiltInContext manager)
{
    private const int MaxErrorLength = 500;
    private const int MaxRestarts = 5;
    private const int MaxResultBytes = 64 << 20;

    // Long enough for a node to find a new leader, or to restart.
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(5);

    private TimeProvider Time => manager.Nodes.Mailbox.Time;

    /// <summary>Gets a layer that a node has reported, without trusting it with the ID or the key.</summary>
    public static Layer Complete(Layer requested, Layer? stored) =>
        stored is { Size: >= 0, ContentSize: >= 0, Hash.Length: 32 }
            ? stored.WithId(requested.Id).WithKey(requested.Key)
            : throw new SwarmException(SwarmErrorCode.Internal, "the node did not report what it has stored");

    public static void RequireSupported(IStoreReader state, Node node)
    {
        if (!NodeData.IsSupported(node))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"node {DataNodes.GetName(state, node.Id)} does not support snapshots. It needs a current version and a container engine. "
                    + "Its state directory must be on a volume, or else it must be a single host with Swarm__Storage__IsEphemeral=true"
            );
        }
    }

    /// <summary>Sends a request that is safe to repeat, and waits for its result.</summary>
    /// <param name="createRequest">Called for each attempt.</param>
    public Task<NodeDataResult> CallAsync(
        string nodeId,
        Func<NodeDataRequest> createRequest,
        Action<long>? report,
        CancellationToken cancellationToken
    ) =>
        RetryAsync(
            [nodeId],
            async progress =>
            {
                using Call call = await OpenAsync(nodeId, createRequest(), cancellationToken);
                return await call.ReadResultAsync(progress);
            },
            report,
            cancellationToken
        );

    /// <summary>Repeats work for a while if it loses its connection to nodes that are not down. Progress starts that time over.</summary>
    public async Task<T> RetryAsync<T>(
        string[] nodeIds,
        Func<Action<long>, Task<T>> attempt,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        long? firstFailure = null;
        long furthest = 0;

        // Work that begins again each time, and never gets further, would otherwise go on forever.
        int restarts = 0;
        while (true)
        {
            try
            {
                return await attempt(OnProgress);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
            {
                restarts += firstFailure is null ? 1 : 0;
                firstFailure ??= Time.GetTimestamp();
                bool isDown = Array.Exists(nodeIds, id => DataNodes.IsDown(manager.Writer.Committed.Get<Node>(id)));
                if (isDown || restarts > MaxRestarts || Time.GetElapsedTime(firstFailure.Value) > RetryTime)
                {
                    throw;
                }
            }

            await Task.Delay(RetryDelay, Time, cancellationToken);
        }

        void OnProgress(long done)
        {
            firstFailure = null;
            restarts = done > furthest ? 0 : restarts;
            furthest = Math.Max(furthest, done);
            report?.Invoke(done);
        }
    }

    public async Task<Call> OpenAsync(string nodeId, NodeDataRequest request, CancellationToken cancellationToken)
    {
        Node? node = manager.Writer.Committed.Get<Node>(nodeId);
        string name = DataNodes.GetName(manager.Writer.Committed, nodeId);
        if (DataNodes.IsDown(node))
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"node {name} is {(node is null ? "not in the cluster" : "down")}");
        }

        RequireSupported(manager.Writer.Committed, node);
        NodePipe pipe = await manager.Nodes.ReachAsync(nodeId, askOthers: true, cancellationToken)
            ?? throw new SwarmException(SwarmErrorCode.Unavailable, $"node {name} is not responding");
        try
        {
            // A deposed leader must not overwrite files that its successor has handed to a task.
            if (request.Restore is not null)
            {
                await manager.Group.ConfirmLeadershipAsync(manager.Writer.LeadingTerm, TimeSpan.Zero);
                cancellationToken.ThrowIfCancellationRequested();
            }

            return new Call(pipe.Open(new TaskRequest { Data = request }, Time), name, Time, cancellationToken);
        }
        catch
        {
            pipe.Dispose();
            throw;
        }
    }

    /// <summary>One request's frames. It fails if the node makes no progress for <see cref="StallTimeout"/>.</summary>
    internal sealed class Call : IDisposable
    {
        private readonly TaskChannel _channel;
        private readonly string _node;
        private readonly ITimer _stall;
        private readonly CancellationToken _canceled;
        private bool _hasStalled;

        public Call(TaskChannel channel, string node, TimeProvider time, CancellationToken cancellationToken)
        {
            _channel = channel;
            _node = node;
            _canceled = cancellationToken;
            _stall = time.CreateTimer(OnStalled, null, StallTimeout, Timeout.InfiniteTimeSpan);
        }

        public async Task<TaskFrame> ReadAsync()
        {
            try
            {
                TaskFrame frame = await _channel.ReadAsync(_canceled)
                    ?? throw new SwarmException(SwarmErrorCode.Unavailable, "its answer was incomplete");
                _stall.Change(StallTimeout, Timeout.InfiniteTimeSpan);
                return frame;
            }
            catch (SwarmException e)
            {
                throw Explain(e);
            }
        }

        public async Task SendAsync(TaskFrame frame)
        {
            try
            {
                await _channel.SendAsync(frame, _canceled);
                _stall.Change(StallTimeout, Timeout.InfiniteTimeSpan);
            }
            catch (SwarmException e)
            {
                throw Explain(e);
            }
        }

        public async Task SendAsync(NodeDataResult message)
        {
            foreach (byte[] part in message.ToByteArray().Chunk(TaskChannel.MaxDataBytes))
            {
                await SendAsync(new TaskFrame { Data = UnsafeByteOperations.UnsafeWrap(part) });
            }

            await SendAsync(new TaskFrame { End = true });
        }

        public async Task<NodeDataResult> ReadResultAsync(Action<long>? report = null)
        {
            using var bytes = new MemoryStream();
            while (await ReadAsync() is { End: false } frame && bytes.Length < MaxResultBytes)
            {
                frame.Data.WriteTo(bytes);
                if (frame.HasProcessedBytes)
                {
                    report?.Invoke(frame.ProcessedBytes);
                }
            }

            try
            {
                return NodeDataResult.Parser.ParseFrom(bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
            }
            catch (InvalidProtocolBufferException e)
            {
                throw new SwarmException(SwarmErrorCode.Internal, $"the answer of node {_node} is invalid", e);
            }
        }

        public void Dispose()
        {
            _stall.Dispose();
            _channel.Abort();
        }

        private void OnStalled(object? state)
        {
            Volatile.Write(ref _hasStalled, true);
            _channel.Abort();
        }

        private SwarmException Explain(SwarmException error)
        {
            if (Volatile.Read(ref _hasStalled))
            {
                return new(SwarmErrorCode.DeadlineExceeded, $"node {_node} made no progress for {GoDuration.Describe(StallTimeout)}");
            }

            // Only this manager can know that it has lost its leadership.
            SwarmErrorCode code = error.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown
                ? SwarmErrorCode.Internal
                : error.Code;
            string message = UntrustedText.Truncate(error.Message.ReplaceLineEndings(" "), MaxErrorLength);
            return new SwarmException(code, $"on node {_node}, {message}", error) { Reason = error.Reason };
        }
    }
}
