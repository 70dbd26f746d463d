// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store.Internal;
using Swarm.Store.Writer;

namespace Swarm.Store;

/// <summary>
/// The only writer of a manager's store. Runs commands and controllers, and writes their changes to the log. Thread-safe.
/// </summary>
/// <remarks>
/// Commands and controllers work on Head, the state that also includes uncommitted writes. Turns and log entries have a limited size. All
/// others read <see cref="Committed"/> and <see cref="Feed"/>. The result of a command waits until the last log entry that it can depend on
/// is committed.
/// </remarks>
public sealed class StoreWriter : IAsyncDisposable
{
    // Smaller steps of the clock only make a delay a little longer or shorter.
    private static readonly TimeSpan MinClockStep = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ClockCheckPeriod = TimeSpan.FromSeconds(30);

    private readonly WriterMachine _machine;
    private readonly IProposer _proposer;
    private readonly Mailbox _mailbox;

    private readonly MailboxTimer _timer;
    private readonly ITimer _clockCheck;
    private readonly List<TaskCompletionSource> _drains = [];
    private readonly TimeProvider _time;
    private MonotonicClock _clock;
    private TimeSpan _clockOffset;
    private StoreView _committed;
    private WriterCounters _counters;
    private ulong _term;

    private bool _turnPosted;
    private bool _stopped;
    private int _started;

    /// <summary>Creates a writer. Call <see cref="Start"/> to connect it to the log.</summary>
    /// <param name="options">The limits. The writer copies them.</param>
    /// <param name="proposer">The log.</param>
    /// <param name="controllers">
    /// Functions that create the controllers of a leadership term, in the order in which the controllers run.
    /// </param>
    /// <param name="mailbox">The mailbox in which the writer runs. The writer also uses its clock.</param>
    /// <param name="seed">The seed of all random number streams. The same seed and the same inputs have the same result.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public StoreWriter(
        StoreWriterOptions options,
        IProposer proposer,
        IReadOnlyList<Func<IController>> controllers,
        Mailbox mailbox,
        ulong seed
    )
        : this(options, proposer, controllers, mailbox, seed, start: null) { }

    internal StoreWriter(
        StoreWriterOptions options,
        IProposer proposer,
        IReadOnlyList<Func<IController>> controllers,
        Mailbox mailbox,
        ulong seed,
        StoreView? start
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(proposer);
        ArgumentNullException.ThrowIfNull(controllers);
        ArgumentNullException.ThrowIfNull(mailbox);
        options.Validate();
        _proposer = proposer;
        _mailbox = mailbox;
        _time = mailbox.Time;
        _clock = new MonotonicClock(_time);
        _committed = start ?? StoreView.Empty;
        _machine = new(options.Copy(), [.. controllers], seed, _committed, new ControllerMeter(mailbox.Time));
        _counters = _machine.Counters;
        Feed = new(_committed);
        _clockCheck = mailbox.Time.CreateTimer(
            static state => ((StoreWriter)state!).PostClockCheck(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        _timer = new MailboxTimer(mailbox, () => _clock.Stamp, Pump);
    }

    /// <summary>Occurs when this manager started or stopped leading. At the start, Head and the controllers are ready.</summary>
    /// <remarks>Handlers run in the writer's mailbox. They must return immediately and must not throw.</remarks>
    public event EventHandler<LeadershipChangedEventArgs>? LeadershipChanged;

    /// <summary>Gets or sets a callback that receives each state just before it becomes <see cref="Committed"/>.</summary>
    /// <remarks>Only for other Swarm packages. Set it before <see cref="Start"/>. It must not block or throw.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<StoreView>? BeforePublish { get; set; }

    /// <summary>Gets the logger for errors and leadership changes. By default, nothing is logged.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Gets the source of the time that commands and controllers see. Default: the clock of the mailbox.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public TimeProvider Clock
    {
        get => _time;
        init
        {
            _time = value;
            _clock = new MonotonicClock(value);
        }
    }

    /// <summary>Gets the latest committed state. Costs one pointer read.</summary>
    public StoreView Committed => Volatile.Read(ref _committed);

    /// <summary>Gets the feed of all changes of <see cref="Committed"/>.</summary>
    public ChangeFeed Feed { get; }

    /// <summary>Gets whether this manager leads and accepts commands.</summary>
    public bool IsLeading => LeadingTerm != 0;

    /// <summary>Gets the number of the current leadership term, or 0 if this manager does not lead.</summary>
    public ulong LeadingTerm => Volatile.Read(ref _term);

    /// <summary>Gets the counters after the last step of the writer.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public WriterCounters Counters => Volatile.Read(ref _counters);

    /// <summary>Starts to receive events from the log.</summary>
    /// <exception cref="InvalidOperationException">The writer is already started.</exception>
    public void Start()
    {
        if (Interlocked.Exchange(ref _started, 1) != 0)
        {
            throw new InvalidOperationException("The writer is already started. Call Start only once.");
        }

        _proposer.Start(new Listener(this));
    }

    /// <summary>Runs a command: a function that reads and writes the store in one transaction.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="name">A short name for logs.</param>
    /// <param name="command">
    /// Reads and writes the store. It may run twice, so it must have no other effects. If it throws, the command fails and nothing is
    /// written. It returns a function that creates the result from the committed state after the command's log entry. This state can
    /// include later changes of the same entry: a new object can already be removed.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The command still runs if its turn has started.</param>
    /// <returns>The result, after the last log entry that it can depend on is committed.</returns>
    /// <exception cref="SwarmException">
    /// The error that the command threw. <see cref="SwarmErrorCode.NotLeader"/>: nothing was changed.
    /// <see cref="SwarmErrorCode.OutcomeUnknown"/>: leadership ended while the change was in flight.
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>: the change is larger than a log entry can be, or the queue is full.
    /// </exception>
    public Task<T> SubmitAsync<T>(
        string name,
        Func<IStoreTransaction, Func<IStoreReader, T>> command,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(command);
        return Submit(new WriterCommand<T>(name, command), cancellationToken);
    }

    /// <summary>Runs a command without a result.</summary>
    /// <param name="name">A short name for logs.</param>
    /// <param name="command">
    /// Reads and writes the store. It may run twice, so it must have no other effects. If it throws, the command fails and nothing is
    /// written.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The command still runs if its turn has started.</param>
    /// <returns>A task that completes after the last log entry that the command can depend on is committed.</returns>
    /// <exception cref="SwarmException">The same errors as for the other overload.</exception>
    public Task SubmitAsync(string name, Action<IStoreTransaction> command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return SubmitAsync<bool>(
            name,
            tx =>
            {
                command(tx);
                return static _ => true;
            },
            cancellationToken
        );
    }

    /// <summary>
    /// Appends an entry that does not belong to the store, for example a membership change. All entries of a leader must pass through the
    /// writer, because object versions are log indexes.
    /// </summary>
    /// <param name="name">A short name for logs.</param>
    /// <param name="payload">The content for the proposer. The proposer must report this entry without a request.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The index of the entry, after the entry is committed.</returns>
    /// <exception cref="SwarmException">The same errors as for <c>SubmitAsync</c>.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<ulong> AppendAsync(string name, object payload, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(payload);
        return Submit(new WriterCommand<ulong>(name, null, static r => r.Index) { Payload = payload }, cancellationToken);
    }

    /// <summary>
    /// Rejects new commands in this leadership term and waits for the entries in flight. Use it before a transfer of leadership.
    /// </summary>
    /// <returns>A task that completes when nothing is in flight, or when the term has ended.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task DrainAsync()
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _mailbox.Post(() =>
        {
            _drains.Add(done);
            _machine.Drain();
            Pump();
        });
        return done.Task;
    }

    /// <summary>Reads the derived data of a controller between two turns. It can contain changes that are not committed yet.</summary>
    /// <typeparam name="TController">The type of the controller.</typeparam>
    /// <typeparam name="T">The type of the result. It must not refer to data that the controller changes.</typeparam>
    /// <param name="read">Gets the controller, or null if this manager does not lead, and its state. All writes wait for it, so it must be short.</param>
    /// <returns>The result or the exception of <paramref name="read"/>.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<T> InspectAsync<TController, T>(Func<TController?, IStoreReader, T> read)
        where TController : class, IController =>
        _mailbox.InvokeAsync(() => read(_machine.FindController<TController>(), _machine.Head ?? Committed));

    /// <summary>Runs all controllers in the next turn, even if nothing changed.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Wake() =>
        _mailbox.Post(() =>
        {
            _machine.Wake();
            Pump();
        });

    /// <summary>Stops the writer: waiting commands fail, and the feed ends. Does not stop the proposer.</summary>
    /// <returns>A task that completes when all commands have a result.</returns>
    public ValueTask DisposeAsync() =>
        new(
            _mailbox.InvokeAsync(() =>
            {
                if (!_stopped)
                {
                    _stopped = true;
                    _machine.Stop();
                    Pump();
                    _timer.Stop();
                    _clockCheck.Dispose();
                    Feed.Complete();
                }

                return true;
            })
        );

    private Task<T> Submit<T>(WriterCommand<T> command, CancellationToken cancellationToken) =>
        CommandActivity.IsRequested
            ? CommandActivity.RunAsync(command.Name, () => Enqueue(command, cancellationToken))
            : Enqueue(command, cancellationToken);

    private Task<T> Enqueue<T>(WriterCommand<T> command, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<T>(cancellationToken);
        }

        if (cancellationToken.CanBeCanceled)
        {
            command.Registration = cancellationToken.Register(() => _mailbox.Post(() => command.Cancel(cancellationToken)));
        }

        _mailbox.Post(() =>
        {
            _machine.Submit(command);
            Pump();
        });
        return command.Result;
    }

    // Runs after each input. The turn is posted instead of called, so that it includes all inputs that are already in the mailbox.
    private void Pump()
    {
        DateTimeOffset now = ReadClock();
        Flush();
        if (!_turnPosted && _machine.HasWork(now))
        {
            _turnPosted = true;
            _mailbox.Post(Turn);
        }

        _timer.Set(_turnPosted || _stopped ? null : _machine.NextTimer);
        Volatile.Write(ref _counters, _machine.Counters);
    }

    private void Turn()
    {
        _turnPosted = false;
        DateTimeOffset now = ReadClock();
        if (_machine.HasWork(now))
        {
            long started = _mailbox.Time.GetTimestamp();
            _machine.RunTurn(now, drift: now - _clock.Now);
            StoreMeter.TurnDuration.Measure(_mailbox.Time.GetElapsedTime(started).TotalSeconds);
        }

        Pump();
    }

    // Timers do not notice a step of the clock, and a quiet cluster has no other input.
    private void PostClockCheck() =>
        _mailbox.Post(() =>
        {
            Pump();
            ArmClockCheck();
        });

    private void ArmClockCheck() => _clockCheck.Change(IsLeading ? ClockCheckPeriod : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    private DateTimeOffset ReadClock()
    {
        TimeSpan offset = _time.GetUtcNow() - _clock.Now;
        TimeSpan step = offset - _clockOffset;
        _clockOffset = offset;
        if (step.Duration() >= MinClockStep)
        {
            _clock = new MonotonicClock(_time);
            _clockOffset = TimeSpan.Zero;
            _timer.Set(null);
            StoreLog.ClockStepped(
                Logger,
                step > TimeSpan.Zero ? "forward" : "back",
                GoDuration.Format(TimeSpan.FromSeconds(Math.Round(step.Duration().TotalSeconds)))
            );
            _machine.ClockStepped(_clock.Stamp, step);
        }

        return _clock.Stamp;
    }

    private void Flush()
    {
        // The calls in this loop do not add outputs. If they cause inputs, these arrive later through the mailbox.
        foreach (WriterOutput output in _machine.Outputs)
        {
            switch (output)
            {
                case WriterOutput.Propose propose:
                    StoreMeter.EntriesProposed.Measure(1);
                    _proposer.Propose(propose.Proposal);
                    break;
                case WriterOutput.Publish publish:
                    BeforePublish?.Invoke(publish.Item.View);
                    Volatile.Write(ref _committed, publish.Item.View);
                    Feed.Publish(publish.Item);
                    StoreMeter.ChangesCommitted.Measure(publish.Item.Changes.Count);
                    break;
                case WriterOutput.Reply { Error: { } error } reply:
                    StoreMeter.CommandsFailed.Measure(1);
                    reply.Command.Fail(error);
                    break;
                case WriterOutput.Reply reply:
                    StoreMeter.CommandsCompleted.Measure(1);
                    reply.Command.Complete(reply.Committed!);
                    break;
                case WriterOutput.LeadershipChanged changed:
                    Volatile.Write(ref _term, changed.IsLeading ? changed.LeadingTerm : 0);
                    ArmClockCheck();
                    StoreLog.LeadershipChanged(Logger, changed.LeadingTerm, changed.IsLeading ? "started" : "stopped");
                    LeadershipChanged?.Invoke(this, new(changed.LeadingTerm, changed.IsLeading));
                    break;
                case WriterOutput.StepDown down:
                    _proposer.StepDown(down.Term, down.Reason);
                    break;
                case WriterOutput.ControllerError error:
                    StoreMeter.Errors.Measure(1);
                    StoreLog.ControllerError(Logger, error.Message, error.Cause);
                    break;
                case WriterOutput.ControllerWarning warning:
                    StoreLog.ControllerWarning(Logger, warning.Message);
                    break;
                case WriterOutput.Drained:
                    _drains.ForEach(d => d.TrySetResult());
                    _drains.Clear();
                    break;
            }
        }

        _machine.Outputs.Clear();
    }

    // Posts the events of the log to the mailbox, in order.
    private sealed class Listener(StoreWriter writer) : ILogListener
    {
        public void StartedLeading(ulong term, ulong lastIndex) =>
            Post(() => writer._machine.StartedLeading(term, lastIndex, writer.ReadClock()));

        public void StoppedLeading(ulong term) => Post(() => writer._machine.StoppedLeading(term));

        public void EntryCommitted(ulong index, ulong term, InternalRaftRequest? request) =>
            Post(() => writer._machine.EntryCommitted(index, term, request, writer.ReadClock()));

        public void SnapshotInstalled(StoreView state) => Post(() => writer._machine.SnapshotInstalled(state));

        public void SnapshotRequested(Action<StoreView> callback) => Post(() => callback(writer.Committed));

        private void Post(Action input) =>
            writer._mailbox.Post(() =>
            {
                if (!writer._stopped)
                {
                    input();
                    writer.Pump();
                }
            });
    }
}

/// <summary>The log messages of the store. Users filter by event ids and names: add new events, but do not change existing ones.</summary>
internal static partial class StoreLog
{
    [LoggerMessage(EventId = 301, Level = LogLevel.Information, Message = "This manager {Event} leading in term {Term}")]
    public static partial void LeadershipChanged(ILogger logger, ulong term, string @event);

    [LoggerMessage(EventId = 302, Level = LogLevel.Error, Message = "Store: {Message}")]
    public static partial void ControllerError(ILogger logger, string message, Exception? error);

    [LoggerMessage(EventId = 303, Level = LogLevel.Warning, Message = "Cluster: {Message}")]
    public static partial void ControllerWarning(ILogger logger, string message);

    [LoggerMessage(
        EventId = 304,
        Level = LogLevel.Warning,
        Message = "The clock of this machine was set {Direction} by {Step}. Schedules follow the new time, and delays keep their length"
    )]
    public static partial void ClockStepped(ILogger logger, string direction, string step);
}
