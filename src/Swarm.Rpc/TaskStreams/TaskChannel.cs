// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>The caller's or the node's end of one operation on a task or node. Disposing it aborts the operation. Thread-safe.</summary>
/// <remarks>
/// The channel always drains its gRPC stream, because unread data would block every other call on the same HTTP/2 connection. Backpressure
/// comes from credit instead, which the receiver returns as its owner reads.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class TaskChannel : IAsyncDisposable
{
    /// <summary>The reason for a NotFound error when the task is deleted, being removed, or unknown.</summary>
    public const string TaskGoneReason = "task-gone";

    /// <summary>The reason for a FailedPrecondition error when the operation requires a running task but the task has stopped.</summary>
    public const string TaskStoppedReason = "task-stopped";

    /// <summary>The largest payload of a data frame: 32 KiB.</summary>
    public const int MaxDataBytes = 32 * 1024;

    /// <summary>The credit that each end starts with.</summary>
    internal const int WindowBytes = 256 * 1024;

    private const int FrameOverhead = 64;
    private const int MaxMessageLength = 4096;

    // Silence is counted in ticks, so that a pause of this process is not blamed on the peer. A node is more patient, because its client
    // may be stopped in a debugger.
    private const int PingTicks = 2;
    private const int ClientTimeoutTicks = 6;
    private const int NodeTimeoutTicks = 18;
    private const int LingerTicks = 12;
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(5);

    // Long enough to fail over from two managers whose connection attempts time out.
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(25);

    private readonly Lock _gate = new();
    private readonly Queue<TaskFrame> _received = new();
    private readonly List<TaskCompletionSource> _waiters = [];
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskFrameWriter _writer = new();
    private readonly IAsyncStreamReader<TaskFrame> _input;
    private readonly IAsyncStreamWriter<TaskFrame> _output;
    private readonly IDisposable? _call;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly bool _isNode;
    private long _credit = WindowBytes;
    private int _unreadBytes;
    private int _owedCredit;
    private int _silentTicks;
    private int? _lingerTicksLeft;

    // Set when the owner can no longer send. The call may stay open a little longer, to deliver what is queued.
    private bool _isFinished;
    private SwarmException? _error;

    private TaskChannel(
        IAsyncStreamReader<TaskFrame> input,
        IAsyncStreamWriter<TaskFrame> output,
        IDisposable? call,
        TaskRequest request,
        bool isNode,
        TimeProvider time
    )
    {
        _input = input;
        _output = output;
        _call = call;
        _isNode = isNode;
        _time = time;
        Request = request;
        _timer = time.CreateTimer(_ => OnTick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Gets the operation.</summary>
    public TaskRequest Request { get; }

    /// <summary>Gets a task that completes when the underlying call is over, for any reason.</summary>
    public Task Closed => _closed.Task;

    /// <summary>Opens the client's end. If the request is rejected, the first read throws.</summary>
    /// <exception cref="SwarmException">No manager accepted the call.</exception>
    public static Task<TaskChannel> OpenAsync(
        CallInvoker manager,
        TaskRequest request,
        TimeProvider time,
        CancellationToken cancellationToken
    ) => StartAsync(new TaskStreams.TaskStreamsClient(manager).Open(default(CallOptions)), request, time, cancellationToken);

    /// <summary>Opens a gateway's end of a tunnel to a task's backend port. The first frame confirms the connection.</summary>
    public static Task<TaskChannel> OpenBackendAsync(
        CallInvoker manager,
        TaskRequest request,
        TimeProvider time,
        CancellationToken cancellationToken
    ) => StartAsync(new TaskStreams.TaskStreamsClient(manager).OpenBackend(default(CallOptions)), request, time, cancellationToken);

    /// <summary>Opens the client's end on the node itself.</summary>
    /// <exception cref="SwarmException">The node can't be reached, or does not accept this caller.</exception>
    public static Task<TaskChannel> OpenDirectAsync(
        CallInvoker node,
        TaskRequest request,
        TimeProvider time,
        CancellationToken cancellationToken
    ) => StartAsync(new DirectStreams.DirectStreamsClient(node).Open(default(CallOptions)), request, time, cancellationToken);

    /// <summary>Opens the node's end on a call that it is serving. The call must end once the channel is closed.</summary>
    public static async Task<TaskChannel> AcceptDirectAsync(
        IAsyncStreamReader<TaskFrame> fromClient,
        IAsyncStreamWriter<TaskFrame> toClient,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        await toClient.WriteAsync(new TaskFrame { Ready = true }, CancellationToken.None);
        using var timeout = new CancellationTokenSource(OpenTimeout, time);
        using CancellationTokenRegistration registration = cancellationToken.Register(timeout.Cancel);
        TaskRequest? request = await fromClient.MoveNext(timeout.Token) ? fromClient.Current.Request : null;
        var channel = new TaskChannel(fromClient, toClient, call: null, request ?? new TaskRequest(), isNode: true, time);
        channel.Start();
        return channel;
    }

    /// <summary>Opens a manager's end on a call that already reaches the node. The channel disposes the call when it closes.</summary>
    public static TaskChannel Open(
        IAsyncStreamReader<TaskFrame> fromNode,
        IAsyncStreamWriter<TaskFrame> toNode,
        IDisposable call,
        TaskRequest request,
        TimeProvider time
    )
    {
        var channel = new TaskChannel(fromNode, toNode, call, request, isNode: false, time);
        channel._writer.TryWrite(new TaskFrame { Request = request });
        channel.Start();
        return channel;
    }

    /// <summary>Opens the node's end, and waits for the request.</summary>
    /// <exception cref="SwarmException">The manager is unreachable, or no client is waiting anymore.</exception>
    public static Task<TaskChannel> AcceptAsync(CallInvoker manager, TimeProvider time, CancellationToken cancellationToken) =>
        StartAsync(new TaskStreams.TaskStreamsClient(manager).Serve(default(CallOptions)), null, time, cancellationToken);

    /// <summary>Creates a NotFound error with <see cref="TaskGoneReason"/>.</summary>
    public static SwarmException TaskGone(string taskId) =>
        new(SwarmErrorCode.NotFound, $"task {taskId} not found. It may have been removed") { Reason = TaskGoneReason };

    /// <summary>
    /// Waits for credit and queues a frame, so its bytes must not change afterward. Does nothing once the node has completed successfully.
    /// </summary>
    /// <exception cref="SwarmException">The operation failed, or the connection was lost (Unavailable).</exception>
    public async Task SendAsync(TaskFrame frame, CancellationToken cancellationToken)
    {
        int cost = GetCost(frame);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(cost, WindowBytes / 2, nameof(frame));
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            TaskCompletionSource waiter;
            lock (_gate)
            {
                if (_isFinished)
                {
                    ThrowIfFailed();
                    return;
                }

                if (_credit >= cost)
                {
                    _credit -= cost;
                    Write(frame);
                    return;
                }

                waiter = AddWaiter();
            }

            await WaitAsync(waiter, cancellationToken);
        }
    }

    /// <summary>Reads the next frame, or null once the node has completed successfully. A canceled read loses nothing.</summary>
    /// <exception cref="SwarmException">
    /// The operation failed, or the connection was lost. Thrown only after all buffered frames have been read.
    /// </exception>
    public async Task<TaskFrame?> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            TaskCompletionSource waiter;
            lock (_gate)
            {
                if (_received.Count > 0)
                {
                    return Take();
                }

                if (_isFinished)
                {
                    ThrowIfFailed();
                    return null;
                }

                waiter = AddWaiter();
            }

            await WaitAsync(waiter, cancellationToken);
        }
    }

    /// <summary>Sends the node's result, unless it has sent one already. Await <see cref="Closed"/> before disposing the channel.</summary>
    /// <param name="error">The failure, or null for success.</param>
    public void Complete(SwarmException? error)
    {
        var result = new TaskStreamResult
        {
            ErrorCode = error?.Code.ToString() ?? "",
            Reason = error?.Reason ?? "",
            Message = UntrustedText.Truncate(error?.Message ?? "", MaxMessageLength),
        };
        lock (_gate)
        {
            if (!_isFinished)
            {
                Write(new TaskFrame { Result = result });
                Finish(error);
            }
        }
    }

    /// <summary>Aborts the channel immediately.</summary>
    public void Abort() => Close(Broken("it was closed"));

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        Abort();
        return ValueTask.CompletedTask;
    }

    internal static int GetCost(TaskFrame frame) => frame.CalculateSize() + FrameOverhead;

    /// <summary>Closes a tunnel in the background, once the node has consumed everything that was sent.</summary>
    internal void Linger()
    {
        lock (_gate)
        {
            if (!_isFinished)
            {
                Write(new TaskFrame { Close = true });
                _lingerTicksLeft = LingerTicks;
                Finish(Broken("it was closed"));
                DiscardIfLingering();
            }
        }
    }

    internal async Task WaitUntilClosedAsync(TimeSpan limit)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = _time.CreateTimer(_ => done.TrySetResult(), null, limit, Timeout.InfiniteTimeSpan);
        _ = ForwardAsync();
        await done.Task;

        // Task.WaitAsync would continue on the thread pool, outside a simulation.
        async Task ForwardAsync()
        {
            await Closed;
            done.TrySetResult();
        }
    }

    private static async Task<TaskChannel> StartAsync(
        AsyncDuplexStreamingCall<TaskFrame, TaskFrame> call,
        TaskRequest? request,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        using var timeout = new CancellationTokenSource(OpenTimeout, time);
        using CancellationTokenRegistration onTimeout = timeout.Token.Register(call.Dispose);
        using CancellationTokenRegistration onCancel = cancellationToken.Register(call.Dispose);
        try
        {
            // The manager speaks first. Until it has, a client can try another manager without the risk of running anything twice.
            if (!await call.ResponseStream.MoveNext(CancellationToken.None))
            {
                throw Broken("the server closed it");
            }

            if (request is not null)
            {
                await call.RequestStream.WriteAsync(new TaskFrame { Request = request }, CancellationToken.None);
            }

            TaskRequest operation = request ?? call.ResponseStream.Current.Request ?? throw Broken("the manager sent no request");
            var channel = new TaskChannel(call.ResponseStream, call.RequestStream, call, operation, isNode: request is null, time);
            channel.Start();
            return channel;
        }
        catch (Exception e)
        {
            call.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            throw timeout.IsCancellationRequested ? Broken("the server is not responding") : Explain(e);
        }
    }

    private static SwarmException Broken(string reason, Exception? cause = null) =>
        new(SwarmErrorCode.Unavailable, $"the connection to the task was lost: {reason}", cause);

    // A reset stream can surface with several codes, none of which a manager uses to reject a request.
    private static SwarmException Explain(Exception error)
    {
        SwarmException? known = error is RpcException rpc ? RpcErrors.ToSwarmException(rpc) : error as SwarmException;
        return known switch
        {
            null => Broken(error.Message, error),
            { Code: SwarmErrorCode.Aborted or SwarmErrorCode.Internal or SwarmErrorCode.DeadlineExceeded } => Broken(known.Message, known),
            { Code: SwarmErrorCode.Unimplemented } => new SwarmException(
                known.Code,
                "this manager cannot connect clients to tasks because it runs SwarmKit or an older version. Use another manager",
                known
            ),
            _ => known,
        };
    }

    private static SwarmException? ToError(TaskStreamResult result)
    {
        if (result.ErrorCode.Length == 0)
        {
            return null;
        }

        bool isKnown = Enum.TryParse(result.ErrorCode, out SwarmErrorCode code) && Enum.IsDefined(code);
        return new SwarmException(isKnown ? code : SwarmErrorCode.Internal, UntrustedText.Sanitize(result.Message))
        {
            Reason = result.Reason.Length > 0 ? result.Reason : null,
        };
    }

    private void Start()
    {
        // The loops stay in a mailbox, but must not depend on an application's UI thread.
        SynchronizationContext? context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(context as Mailbox);
        try
        {
            _timer.Change(Tick, Timeout.InfiniteTimeSpan);
            _ = TransmitAsync();
            _ = ReceiveAsync();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private async Task TransmitAsync()
    {
        try
        {
            await _writer.RunAsync(_output);
        }
        catch (Exception)
        {
            // The call has failed. The receive loop gets its status, which explains more than a failed write.
        }
    }

    private async Task ReceiveAsync()
    {
        try
        {
            while (await _input.MoveNext(CancellationToken.None))
            {
                TaskFrame frame = _input.Current;
                if (!_isNode && frame.Result is { } result)
                {
                    Close(ToError(result));
                    return;
                }

                Receive(frame);
            }

            Close(Broken("the other side closed it"));
        }
        catch (Exception e)
        {
            Close(Explain(e));
        }
    }

    private void Receive(TaskFrame frame)
    {
        lock (_gate)
        {
            _silentTicks = 0;
            switch (frame.FrameCase)
            {
                case TaskFrame.FrameOneofCase.Ping:
                    ReturnCredit();
                    break;
                case TaskFrame.FrameOneofCase.Credit:
                    _credit = Math.Min(_credit + frame.Credit, WindowBytes);
                    break;
                default:
                    // The close frame needs no credit, hence the slack.
                    _unreadBytes += GetCost(frame);
                    if (_unreadBytes > WindowBytes + (2 * FrameOverhead))
                    {
                        throw Broken("the other side ignored flow control");
                    }

                    _received.Enqueue(frame);
                    DiscardIfLingering();
                    break;
            }

            WakeAll();
        }
    }

    private void OnTick()
    {
        lock (_gate)
        {
            _silentTicks++;
            _lingerTicksLeft--;
            if (!Closed.IsCompleted && _lingerTicksLeft != 0 && _silentTicks < (_isNode ? NodeTimeoutTicks : ClientTimeoutTicks))
            {
                if (_silentTicks == PingTicks)
                {
                    Write(new TaskFrame { Ping = true });
                }

                _timer.Change(Tick, Timeout.InfiniteTimeSpan);
                return;
            }
        }

        Close(Broken("the other side stopped responding"));
    }

    private void Close(SwarmException? error)
    {
        lock (_gate)
        {
            Finish(error);
            if (!_closed.TrySetResult())
            {
                return;
            }
        }

        _timer.Dispose();
        _writer.Stop();
        _call?.Dispose();
    }

    private async Task WaitAsync(TaskCompletionSource waiter, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration registration = cancellationToken.Register(() =>
        {
            lock (_gate)
            {
                WakeAll();
            }
        });
        await waiter.Task;
    }

    // The remaining methods require the lock.
    private void Write(TaskFrame frame)
    {
        if (!_writer.TryWrite(frame))
        {
            _writer.Stop();
            Finish(Broken("the other side ignored flow control"));
        }
    }

    private TaskFrame Take()
    {
        TaskFrame frame = _received.Dequeue();
        int cost = GetCost(frame);
        _unreadBytes -= cost;
        _owedCredit += cost;
        if (_owedCredit >= WindowBytes / 4)
        {
            ReturnCredit();
        }

        return frame;
    }

    private void ReturnCredit()
    {
        Write(new TaskFrame { Credit = (uint)_owedCredit });
        _owedCredit = 0;
    }

    // A server that is blocked on a write would never read the client's last bytes.
    private void DiscardIfLingering()
    {
        while (_lingerTicksLeft is not null && _received.Count > 0)
        {
            Take();
        }
    }

    private void Finish(SwarmException? error)
    {
        if (!_isFinished)
        {
            _isFinished = true;
            _error = error;
            WakeAll();
        }
    }

    private void ThrowIfFailed()
    {
        if (_error is not null)
        {
            throw _error;
        }
    }

    private TaskCompletionSource AddWaiter()
    {
        _waiters.Add(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        return _waiters[^1];
    }

    private void WakeAll()
    {
        _waiters.ForEach(static waiter => waiter.SetResult());
        _waiters.Clear();
    }
}
