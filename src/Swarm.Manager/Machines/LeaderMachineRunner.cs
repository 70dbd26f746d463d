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
/// Runs a deterministic state machine in one mailbox. The runner delivers committed changes, leadership changes and timers, and executes
/// the outputs after each step. Each step first processes all committed changes. So callers who saw the result of a write always find that
/// write here. If the runner was so slow that changes were lost, it delivers the differences between the last known state and the current
/// state instead.
/// </summary>
/// <remarks>
/// Each service that works on the leader has this form: a state machine decides, and a runner runs it. The runner also owns the streams
/// and the waiting calls of the service. The service converts calls to inputs, and executes the outputs that only it knows.
/// </remarks>
internal sealed class LeaderMachineRunner : IAsyncDisposable
{
    // One change can cause messages to thousands of nodes. Heartbeats must not wait in the mailbox behind all of them.
    private const int MaxStreamsAtOnce = 32;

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

    private ulong _term;
    private long _lastNumber;
    private bool _stepping;
    private bool _stopped;

    /// <summary>Creates a runner. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The writer of the store.</param>
    /// <param name="mailbox">Runs all steps.</param>
    /// <param name="machine">The state machine.</param>
    /// <param name="logger">Receives errors. Null means no logs.</param>
    /// <param name="execute">Executes an output that is not about a stream or a call.</param>
    public LeaderMachineRunner(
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

    /// <summary>Called after the outputs of each step were executed.</summary>
    public Action? AfterStep { get; init; }

    /// <summary>Cancelled when the runner stops.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>
    /// Cancelled when the current leadership term ends or the runner stops. Work outside of the store must end then, because the next leader
    /// can decide something else. Read this property in the mailbox, when the work starts.
    /// </summary>
    public CancellationToken Leading => _leading.Token;

    /// <summary>True after the runner has stopped. Read this property in the mailbox.</summary>
    public bool IsStopped => _stopped;

    private bool IsRunning => _feed is not null && !_stopped;

    // Do not use the wall clock. If somebody changes it, heartbeats would seem to be missing.
    private DateTimeOffset Now => _clock.Now;

    /// <summary>Starts to process changes of the store.</summary>
    public void Start()
    {
        _feed = _writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, _machine.Kinds);
        _writer.LeadershipChanged += OnLeadershipChanged;
        _loop = Mailbox.RunAsync(FollowAsync);
        Mailbox.Post(() => UpdateLeadership(_writer.LeadingTerm, _writer.IsLeading));
    }

    /// <summary>Runs one step of the state machine. Call this method only in the mailbox.</summary>
    /// <exception cref="SwarmException">The runner is not running.</exception>
    public T Step<T>(Func<DateTimeOffset, T> input)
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

    /// <summary>
    /// Runs one step of the state machine. Does nothing while the runner is not running. Call this method only in the mailbox.
    /// </summary>
    public void Step(Action<DateTimeOffset> input)
    {
        // An executed output can report its result immediately. This input belongs to the current step, which also executes its outputs.
        if (_stepping)
        {
            input(Now);
        }
        else if (IsRunning)
        {
            StepOrThrow(input);
        }
    }

    /// <summary>Runs one step for a caller who must know whether it ran. Call this method only in the mailbox.</summary>
    /// <exception cref="SwarmException">The runner is not running.</exception>
    public void StepOrThrow(Action<DateTimeOffset> input) =>
        Step(now =>
        {
            input(now);
            return true;
        });

    /// <summary>Returns a new number for a stream or a call. Call this method only in the mailbox.</summary>
    public long NextNumber() => ++_lastNumber;

    /// <summary>Serves a stream until the state machine closes it or the call is cancelled. Can be called from any thread.</summary>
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
                        // Some transports do not accept a token here. All transports fail the write when the call ends.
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

    /// <summary>Passes the requests of a stream to the state machine, and closes the stream at their end. Call this method only in the mailbox.</summary>
    public void StartReading<T>(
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
            // A message of another node must not be able to stop this manager. So only its stream ends.
            ManagerLog.StreamFailed(_logger, typeof(T).Name, e);
            Close(
                stream,
                new SwarmException(SwarmErrorCode.Internal, "the manager could not process a message. Its log has the reason", e)
            );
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
            // The call has ended, or this manager is stopping.
            return false;
        }
    }

    /// <summary>Closes a stream if it is still open. Call this method only in the mailbox.</summary>
    public void Close(long stream, SwarmException? reason) => _streams.GetValueOrDefault(stream)?.TryComplete(reason);

    /// <summary>Waits until the state machine responds to a call. Call this method only in the mailbox.</summary>
    /// <param name="number">The number of the call.</param>
    /// <param name="input">Passes the call to the state machine. Null if the state machine already knows the call.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<T> WaitForResponseAsync<T>(long number, Action<long, DateTimeOffset>? input, CancellationToken cancellationToken)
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

    /// <summary>Ends all calls that wait for a response. Can be called from any thread.</summary>
    public Task FailCallsAsync(SwarmErrorCode code, string message) =>
        Mailbox.InvokeAsync(() =>
        {
            foreach (TaskCompletionSource<object?> call in _calls.Values)
            {
                call.TrySetException(new SwarmException(code, message));
            }

            return true;
        });

    /// <summary>Submits a write, then reports the result in the mailbox.</summary>
    public void Post(string name, Action<IStoreTransaction> write, Action<SwarmException?, DateTimeOffset> ended) =>
        Run(name, () => _writer.SubmitAsync(name, write, Stopping), ended);

    /// <summary>Runs a write that can also go to another manager, then reports the result in the mailbox.</summary>
    public void Run(string name, Func<Task> write, Action<SwarmException?, DateTimeOffset> ended) =>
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
            // The write has a bug. No caller waits for it, so the error must be logged here. The store's writer has also logged the error.
            error = new SwarmException(SwarmErrorCode.Internal, e.Message, e);
            ManagerLog.WriteFailed(_logger, name, error);
        }

        Step(now => ended(error, now));
    }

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

    // An output can cause an input immediately, and so more outputs.
    private void ExecuteOutputs()
    {
        int streams = 0;
        for (IReadOnlyList<MachineOutput> outputs = _machine.Outputs.Take(); outputs.Count > 0; outputs = _machine.Outputs.Take())
        {
            foreach (MachineOutput output in outputs)
            {
                switch (output)
                {
                    case MachineOutput.Send or MachineOutput.CloseStream when _delayed.Count == 0 && ++streams <= MaxStreamsAtOnce:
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
        for (int i = 0; i < MaxStreamsAtOnce && _delayed.TryDequeue(out MachineOutput? output); i++)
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
        while (await _feed!.WaitAsync())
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
                _term = 0;
                _leading.Cancel();
                _machine.StopLeading();
            }
            else if (_term != term)
            {
                _term = term;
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
