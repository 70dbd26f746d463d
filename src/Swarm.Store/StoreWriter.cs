// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store.Writer;

namespace Swarm.Store;

/// <summary>
/// The single writer for a manager's store. It runs commands and controllers and appends their changes to the log. This type is
/// thread-safe.
/// </summary>
/// <remarks>
/// The writer works in bounded batches called turns, and limits the size of each log entry. Commands and controllers see Head, the state
/// including uncommitted writes; all other code reads <see cref="Committed"/> and <see cref="Feed"/>. A command completes only after every
/// log entry it may depend on has committed.
/// </remarks>
public sealed class StoreWriter : IAsyncDisposable
{
    // Smaller clock jumps are ignored, since they only slightly lengthen or shorten delays.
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
    /// <param name="options">The writer options, which are copied.</param>
    /// <param name="proposer">The log to append to.</param>
    /// <param name="controllers">Factories that create the controllers for each leadership term, in execution order.</param>
    /// <param name="mailbox">The mailbox that runs the writer and provides its clock. From now on, it rejects async void code.</param>
    /// <param name="seed">The seed for all random number streams. The same seed and inputs always produce the same result.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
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

        // An async void command or controller would outlive its transaction, and take down one leader after another.
        mailbox.RejectsAsyncVoid = true;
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

    /// <summary>
    /// Occurs when this manager gains or loses leadership. On gaining it, Head and the controllers are already initialized.
    /// </summary>
    /// <remarks>Handlers run on the writer's mailbox and must not block or throw.</remarks>
    public event EventHandler<LeadershipChangedEventArgs>? LeadershipChanged;

    /// <summary>Gets or sets a callback that receives each state just before it becomes <see cref="Committed"/>.</summary>
    /// <remarks>
    /// Intended for use by other Swarm packages only. Set the callback before calling <see cref="Start"/>. It must not block or throw.
    /// </remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<StoreView>? BeforePublish { get; set; }

    /// <summary>Gets the logger for errors and leadership changes. By default, nothing is logged.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Gets the time provider for commands and controllers. The default is the mailbox's clock.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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

    /// <summary>Gets the latest committed state with a single reference read.</summary>
    public StoreView Committed => Volatile.Read(ref _committed);

    /// <summary>Gets the feed of changes to <see cref="Committed"/>.</summary>
    public ChangeFeed Feed { get; }

    /// <summary>Gets whether this manager is the leader and is accepting commands.</summary>
    public bool IsLeading => LeadingTerm != 0;

    /// <summary>Gets the current leadership term, or 0 if this manager is not the leader.</summary>
    public ulong LeadingTerm => Volatile.Read(ref _term);

    /// <summary>Gets the most recent snapshot of the writer's counters.</summary>
    internal WriterCounters Counters => Volatile.Read(ref _counters);

    /// <summary>Starts receiving events from the log.</summary>
    /// <exception cref="InvalidOperationException">The writer has already been started.</exception>
    public void Start()
    {
        if (Interlocked.Exchange(ref _started, 1) != 0)
        {
            throw new InvalidOperationException("The writer has already been started. Call Start only once.");
        }

        _proposer.Start(new Listener(this));
    }

    /// <summary>Runs a command: a function that reads and writes the store in one transaction.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="name">A short name for logs.</param>
    /// <param name="command">
    /// The transaction body. It may run twice, so it must have no side effects outside the store. If it throws, the command fails and
    /// nothing is written. It returns a function that builds the result once the command's log entry commits. That function also sees later
    /// changes in the same entry, so a newly created object may already be gone.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The command still runs if the writer has already picked it up.</param>
    /// <returns>The result, once every log entry it may depend on has committed.</returns>
    /// <exception cref="SwarmException">
    /// Thrown by the command, or by the writer with one of these codes. <see cref="SwarmErrorCode.NotLeader"/>: nothing was changed.
    /// This includes a writer that has not been started or has been disposed.
    /// <see cref="SwarmErrorCode.OutcomeUnknown"/>: leadership was lost while the change was in flight.
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>: the change exceeds the maximum log entry size, or the queue is full.
    /// If a controller's exception ended the leadership term, it is the <see cref="Exception.InnerException"/>.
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
    /// The transaction body. It may run twice, so it must have no side effects outside the store. If it throws or is an async lambda, the
    /// command fails and nothing is written.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The command still runs if the writer has already picked it up.</param>
    /// <returns>A task that completes once every log entry the command may depend on has committed.</returns>
    /// <exception cref="SwarmException">The same errors as for the overload that returns a result.</exception>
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
    /// Appends a non-store entry, such as a membership change. The leader must route every entry through the writer, because object
    /// versions are log indexes.
    /// </summary>
    /// <param name="name">A short name for logs.</param>
    /// <param name="payload">The content to pass to the proposer, which must report the entry with a null request.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The entry's index, once it has committed.</returns>
    /// <exception cref="SwarmException">The same errors as for <c>SubmitAsync</c>.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<ulong> AppendAsync(string name, object payload, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(payload);
        return Submit(new WriterCommand<ulong>(name, null, static r => r.Index) { Payload = payload }, cancellationToken);
    }

    /// <summary>
    /// Rejects new commands for the rest of the term and waits for in-flight entries. Call this before transferring leadership.
    /// </summary>
    /// <returns>A task that completes when nothing is in flight, or when the term has ended.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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

    /// <summary>Reads a controller's derived data between turns. The data may reflect uncommitted changes.</summary>
    /// <typeparam name="TController">The type of the controller.</typeparam>
    /// <typeparam name="T">The result type. The result must not reference data that the controller mutates.</typeparam>
    /// <param name="read">
    /// A callback that receives the controller (null if this manager is not the leader) and the store state. It blocks all writes, so it
    /// must return quickly.
    /// </param>
    /// <returns>A task that completes with the outcome of <paramref name="read"/>.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<T> InspectAsync<TController, T>(Func<TController?, IStoreReader, T> read)
        where TController : class, IController =>
        _mailbox.InvokeAsync(() => read(_machine.FindController<TController>(), _machine.Head ?? Committed));

    /// <summary>Runs all controllers in the next turn, even if nothing changed.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Wake() =>
        _mailbox.Post(() =>
        {
            _machine.Wake();
            Pump();
        });

    /// <summary>Stops the writer, failing pending commands and completing the feed. Does not stop the proposer.</summary>
    /// <returns>A task that completes once all commands have succeeded or failed.</returns>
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

        bool isStarted = Volatile.Read(ref _started) != 0;
        _mailbox.Post(() =>
        {
            _machine.Submit(command, isStarted);
            Pump();
        });
        return command.Result;
    }

    // Runs after each input. The turn is posted rather than run inline so that it batches all inputs already in the mailbox.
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

    // Poll for clock jumps: timers don't detect them, and nothing else wakes the writer in an idle cluster.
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
                GoDuration.Describe(TimeSpan.FromSeconds(Math.Round(step.Duration().TotalSeconds)))
            );
            _machine.ClockStepped(_clock.Stamp, step);
        }

        return _clock.Stamp;
    }

    private void Flush()
    {
        // Outputs can't change during enumeration, because any input these calls trigger arrives later through the mailbox.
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

    // Marshals log events to the writer's mailbox, preserving their order.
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

/// <summary>Store log messages. Users filter by event ID and name, so do not change existing events.</summary>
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
        Message = "This machine's clock was set {Direction} by {Step}. Schedules follow the new time, and delays keep their duration"
    )]
    public static partial void ClockStepped(ILogger logger, string direction, string step);
}
