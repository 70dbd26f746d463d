// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>
/// Runs a deterministic state machine in a mailbox, feeding it committed changes, leadership changes and timers, and executing its outputs
/// after each step. Every step catches up on committed changes first, so callers can read their own writes. If the runner falls behind and
/// misses changes, it delivers a diff against the last known state instead.
/// </summary>
/// <remarks>
/// Leader services share this structure: the state machine makes the decisions, the runner owns the streams and pending calls, and the
/// service translates calls into inputs and executes service-specific outputs.
/// </remarks>
public sealed class LeaderMachineRunner : IAsyncDisposable
{
    // One change can fan out to thousands of nodes. Send in batches so that heartbeats are not stuck behind them in the mailbox.
    private const int MaxStreamsPerBatch = 32;

    private readonly Queue<MachineOutput> _delayed = new();
    private readonly StoreWriter _writer;
    private readonly ILeaderMachine _machine;
    private readonly Action<MachineOutput>? _execute;
    private readonly ILogger _logger;
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _timer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<long, ChannelWriter<object>> _streams = [];
    private readonly Dictionary<long, TaskCompletionSource<object?>> _calls = [];
    private CancellationTokenSource _leading = new();
    private FeedReader? _feed;
    private StoreView? _known;
    private Task? _loop;

    private long _lastNumber;
    private bool _stepping;
    private bool _stopped;

    /// <summary>Creates a runner for a feature. Start and dispose it with <see cref="FeatureContext.AddBackgroundWork"/>.</summary>
    /// <param name="context">The feature's context.</param>
    /// <param name="mailbox">The mailbox that runs all steps.</param>
    /// <param name="machine">The state machine. An exception from it stops the node.</param>
    public LeaderMachineRunner(FeatureContext context, Mailbox mailbox, ILeaderMachine machine)
        : this((context ?? throw new ArgumentNullException(nameof(context))).Writer, mailbox, machine, logger: null) { }

    /// <summary>Creates a runner. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="mailbox">The mailbox that runs all steps.</param>
    /// <param name="machine">The state machine.</param>
    /// <param name="logger">The logger for errors, or null to disable logging.</param>
    /// <param name="execute">Executes service-specific outputs.</param>
    internal LeaderMachineRunner(
        StoreWriter writer,
        Mailbox mailbox,
        ILeaderMachine machine,
        ILogger? logger,
        Action<MachineOutput>? execute = null
    )
    {
        _writer = writer;
        Mailbox = mailbox;
        _machine = machine;
        _execute = execute;
        _logger = logger ?? NullLogger.Instance;
        _clock = new MonotonicClock(mailbox.Time);
        _timer = new MailboxTimer(mailbox, () => Now, () => Step(_machine.OnTimer));
    }

    /// <summary>The mailbox that runs all steps.</summary>
    public Mailbox Mailbox { get; }

    /// <summary>Called after each step's outputs have been executed. Use it to carry out the machine's other decisions.</summary>
    public Action? AfterStep { get; init; }

    /// <summary>Gets the term in which the machine is leading, or 0. Read it only in the mailbox.</summary>
    public ulong Term { get; private set; }

    /// <summary>Canceled when the runner stops.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>
    /// Canceled when the current leadership term ends or the runner stops. Use it to cancel work outside the store, since the next leader
    /// may decide differently. Capture it in the mailbox when the work starts.
    /// </summary>
    internal CancellationToken Leading => _leading.Token;

    /// <summary>Whether the runner has stopped. Read it only in the mailbox.</summary>
    internal bool IsStopped => _stopped;

    private bool IsRunning => _feed is not null && !_stopped;

    // Use a monotonic clock, because a wall clock adjustment could look like missed heartbeats.
    private DateTimeOffset Now => _clock.Now;

    /// <summary>Starts processing store changes.</summary>
    public void Start()
    {
        _feed = _writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, _machine.Kinds);
        _writer.LeadershipChanged += OnLeadershipChanged;
        _loop = Mailbox.RunAsync(FollowAsync);
        Mailbox.Post(() => UpdateLeadership(_writer.LeadingTerm, _writer.IsLeading));
    }

    /// <summary>Runs one state machine step. Must be called in the mailbox.</summary>
    /// <exception cref="SwarmException">The runner is not running.</exception>
    internal T Step<T>(Func<DateTimeOffset, T> input)
    {
        if (!IsRunning)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                "this manager is starting or stopping. Try another manager, or try again in a moment"
            );
        }

        _stepping = true;
        try
        {
            ReadFeed();
            return input(Now);
        }
        finally
        {
            ExecuteOutputs();
            AfterStep?.Invoke();
            _stepping = false;
            _timer.Set(_machine.NextTimer);
        }
    }

    /// <summary>Runs one state machine step, or does nothing if the runner is not running. Must be called in the mailbox.</summary>
    public void Step(Action<DateTimeOffset> input)
    {
        ArgumentNullException.ThrowIfNull(input);

        // An output can complete synchronously and reenter here. The enclosing step will execute any outputs that result.
        if (_stepping)
        {
            input(Now);
        }
        else if (IsRunning)
        {
            StepOrThrow(input);
        }
    }

    /// <summary>Runs one step, or throws if the runner is not running. Must be called in the mailbox.</summary>
    /// <exception cref="SwarmException">The runner is not running.</exception>
    public void StepOrThrow(Action<DateTimeOffset> input) =>
        Step(now =>
        {
            input(now);
            return true;
        });

    /// <summary>Allocates an ID for a stream or call. Must be called in the mailbox.</summary>
    internal long NextNumber() => ++_lastNumber;

    /// <summary>Serves a stream until the state machine closes it or the call is canceled. Can be called from any thread.</summary>
    public Task ServeAsync<T>(IServerStreamWriter<T> writer, Action<long, DateTimeOffset> open, CancellationToken cancellationToken) =>
        Mailbox.RunAsync(async () =>
        {
            long number = NextNumber();
            var messages = Channel.CreateUnbounded<object>(new UnboundedChannelOptions { SingleReader = true });
            _streams.Add(number, messages.Writer);
            try
            {
                StepOrThrow(now => open(number, now));
                while (await messages.Reader.WaitToReadAsync(cancellationToken))
                {
                    while (messages.Reader.TryRead(out object? message))
                    {
                        // Some transports do not accept a token here, but all of them fail the write when the call terminates.
                        await writer.WriteAsync((T)message, CancellationToken.None);
                        Step(now => _machine.OnDrained(number, now));
                    }
                }
            }
            finally
            {
                _streams.Remove(number);
                Step(now => _machine.OnStreamClosed(number, now));
            }
        });

    /// <summary>
    /// Feeds incoming requests to the state machine, and closes the stream after the last one. Must be called in the mailbox.
    /// </summary>
    internal void StartReading<T>(
        long stream,
        IAsyncStreamReader<T> requests,
        Action<T, DateTimeOffset> input,
        CancellationToken cancellationToken
    ) => Mailbox.Observe(ReadAsync(stream, requests, input, cancellationToken));

    private async Task ReadAsync<T>(
        long stream,
        IAsyncStreamReader<T> requests,
        Action<T, DateTimeOffset> input,
        CancellationToken cancellationToken
    )
    {
        try
        {
            while (await TryMoveNextAsync(requests, cancellationToken))
            {
                T request = requests.Current;
                Step(now => input(request, now));
            }

            Close(stream, null);
        }
        catch (SwarmException rejection)
        {
            Close(stream, rejection);
        }
        catch (Exception e)
        {
            // Fail only this stream, so that a message from another node cannot bring down the manager.
            ManagerLog.StreamFailed(_logger, typeof(T).Name, e);
            Close(stream, new SwarmException(SwarmErrorCode.Internal, "the manager failed to process a message. See the manager's log", e));
        }
    }

    private static async Task<bool> TryMoveNextAsync<T>(IAsyncStreamReader<T> requests, CancellationToken cancellationToken)
    {
        try
        {
            return await requests.MoveNext(cancellationToken);
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The call was terminated, or this manager is stopping.
            return false;
        }
    }

    /// <summary>Closes a stream if it is still open. Must be called in the mailbox.</summary>
    internal void Close(long stream, SwarmException? reason) => _streams.GetValueOrDefault(stream)?.TryComplete(reason);

    /// <summary>Waits for the state machine to respond to a call. Must be called in the mailbox.</summary>
    /// <param name="number">The call ID.</param>
    /// <param name="input">A callback that passes the call to the state machine, or null if it has already been passed.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    internal async Task<T> WaitForResponseAsync<T>(long number, Action<long, DateTimeOffset>? input, CancellationToken cancellationToken)
        where T : class, new()
    {
        var response = new TaskCompletionSource<object?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _calls.Add(number, response);
        try
        {
            if (input is not null)
            {
                StepOrThrow(now => input(number, now));
            }

            using (cancellationToken.Register(() => response.TrySetCanceled(cancellationToken)))
            {
                return (T?)await response.Task ?? new T();
            }
        }
        finally
        {
            _calls.Remove(number);
        }
    }

    /// <summary>Fails all calls that are awaiting a response. Can be called from any thread.</summary>
    internal Task FailCallsAsync(SwarmErrorCode code, string message) =>
        Mailbox.InvokeAsync(() =>
        {
            foreach (TaskCompletionSource<object?> call in _calls.Values)
            {
                call.TrySetException(new SwarmException(code, message));
            }

            return true;
        });

    /// <summary>Submits a write, then reports the result in the mailbox.</summary>
    internal void Post(string name, Action<IStoreTransaction> write, Action<SwarmException?, DateTimeOffset> ended) =>
        Run(name, () => _writer.SubmitAsync(name, write, Stopping), ended);

    /// <summary>Runs a write that may be forwarded to another manager, then reports the result in the mailbox.</summary>
    internal void Run(string name, Func<Task> write, Action<SwarmException?, DateTimeOffset> ended) =>
        Mailbox.Observe(RunAsync(name, write, ended));

    private async Task RunAsync(string name, Func<Task> write, Action<SwarmException?, DateTimeOffset> ended)
    {
        SwarmException? error = null;
        try
        {
            await write();
        }
        catch (SwarmException e)
        {
            error = e;
            if (e.Code is not (SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown))
            {
                ManagerLog.WriteFailed(_logger, name, e);
            }
        }
        catch (OperationCanceledException)
        {
            return;
        }
        catch (Exception e)
        {
            // This is a bug in the write. No caller is awaiting it, so log it here as well as in the store writer.
            error = new SwarmException(SwarmErrorCode.Internal, e.Message, e);
            ManagerLog.WriteFailed(_logger, name, error);
        }

        Step(now => ended(error, now));
    }

    /// <summary>Stops the state machine and the runner.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_feed is null)
        {
            _timer.Stop();
            return;
        }

        _writer.LeadershipChanged -= OnLeadershipChanged;
        _feed.Dispose();
        await Mailbox.InvokeAsync(() =>
        {
            Step(_ => _machine.Stop());
            _leading.Cancel();
            _stopping.Cancel();
            _stopped = true;
            return true;
        });
        await _loop!;
        _timer.Stop();
        _leading.Dispose();
        _stopping.Dispose();
    }

    // Loop, because an output can synchronously trigger an input that produces more outputs.
    private void ExecuteOutputs()
    {
        int streams = 0;
        for (IReadOnlyList<MachineOutput> outputs = _machine.Outputs.Take(); outputs.Count > 0; outputs = _machine.Outputs.Take())
        {
            foreach (MachineOutput output in outputs)
            {
                switch (output)
                {
                    case MachineOutput.Send or MachineOutput.CloseStream when _delayed.Count == 0 && ++streams <= MaxStreamsPerBatch:
                        ExecuteForStream(output);
                        break;
                    case MachineOutput.Send or MachineOutput.CloseStream:
                        _delayed.Enqueue(output);
                        if (_delayed.Count == 1)
                        {
                            Mailbox.Post(ExecuteDelayed);
                        }

                        break;
                    case MachineOutput.Respond { Error: { } error } failure:
                        _calls.GetValueOrDefault(failure.Request)?.TrySetException(error);
                        break;
                    case MachineOutput.Respond success:
                        _calls.GetValueOrDefault(success.Request)?.TrySetResult(success.Response);
                        break;
                    default:
                        _execute!(output);
                        break;
                }
            }
        }
    }

    private void ExecuteDelayed()
    {
        for (int i = 0; i < MaxStreamsPerBatch && _delayed.TryDequeue(out MachineOutput? output); i++)
        {
            ExecuteForStream(output);
        }

        if (_delayed.Count > 0)
        {
            Mailbox.Post(ExecuteDelayed);
        }
    }

    private void ExecuteForStream(MachineOutput output)
    {
        if (output is MachineOutput.Send send)
        {
            _streams.GetValueOrDefault(send.Stream)?.TryWrite(send.Content);
        }
        else if (output is MachineOutput.CloseStream close)
        {
            Close(close.Stream, close.Reason);
        }
    }

    private async Task FollowAsync()
    {
        // A stopped runner no longer drains the feed, so the wait would keep succeeding.
        while (await _feed!.WaitAsync() && !_stopped)
        {
            Step(static _ => { });
        }
    }

    private void OnLeadershipChanged(object? sender, LeadershipChangedEventArgs e) =>
        Mailbox.Post(() => UpdateLeadership(e.LeadingTerm, e.IsLeading));

    private void UpdateLeadership(ulong term, bool leading) =>
        Step(now =>
        {
            if (!leading)
            {
                Term = 0;
                _leading.Cancel();
                _machine.StopLeading();
            }
            else if (Term != term)
            {
                Term = term;
                _leading.Cancel();
                _leading = new CancellationTokenSource();
                _machine.StartLeading(_known!, now);
            }
        });

    private void ReadFeed()
    {
        while (_feed!.TryRead(out FeedItem? item))
        {
            if (_known is null)
            {
                _machine.OnReset(item.View, Now);
            }
            else
            {
                _machine.OnChanges(item.View, item.IsReset ? item.View.ChangesSince(_known, _machine.Kinds) : item.Changes, Now);
            }

            _known = item.View;
        }
    }
}
