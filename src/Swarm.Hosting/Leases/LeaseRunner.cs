// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The I/O adapter of <see cref="LeaseMachine"/>. Sends its requests to a manager, and runs the work in other mailboxes, so that blocking
/// code cannot delay the renewal of leases. Thread-safe.
/// </summary>
internal sealed class LeaseRunner : IAsyncDisposable
{
    private readonly LeaseMachine _machine;
    private readonly LeaseTimes _times;
    private readonly Func<int, Task<IRpcConnection>> _connect;
    private readonly Func<LeaderTerm, CancellationToken, Task> _run;
    private readonly IMailboxFactory _mailboxes;
    private readonly Mailbox _mailbox;
    private readonly string _holderId;
    private readonly ILogger _logger;
    private readonly LeaseClock _clock;
    private readonly MailboxTimer _timer;
    private readonly SortedDictionary<string, LeaderOnlyRun> _runs = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _closing = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IRpcConnection? _connection;
    private int _failures;
    private string _problem = "";
    private string _rejection = "";

    /// <summary>Creates a runner. Call <see cref="Start"/> to start it.</summary>
    /// <param name="names">The names of the work.</param>
    /// <param name="connect">Connects to a manager. Receives the number of failed requests, to select another manager after each
    /// one.</param>
    /// <param name="run">Runs work until it ends or until the token is cancelled.</param>
    /// <param name="mailboxes">Creates mailboxes. Also provides the clock.</param>
    /// <param name="holderId">Identifies this program. Each start of the program needs a new id.</param>
    /// <param name="logger">Receives events of the work.</param>
    /// <param name="times">The times of the leases. Default: <see cref="LeaseTimes.Default"/>.</param>
    public LeaseRunner(
        IEnumerable<string> names,
        Func<int, Task<IRpcConnection>> connect,
        Func<LeaderTerm, CancellationToken, Task> run,
        IMailboxFactory mailboxes,
        string holderId,
        ILogger logger,
        LeaseTimes? times = null
    )
    {
        _times = times ?? LeaseTimes.Default;
        _machine = new LeaseMachine(names, _times);
        _connect = connect;
        _run = run;
        _mailboxes = mailboxes;
        _holderId = holderId;
        _logger = logger;
        _mailbox = mailboxes.Create("leases");
        _clock = new LeaseClock(_mailbox.Time);
        _timer = new MailboxTimer(_mailbox, () => _clock.Now, () => Step(new LeaseInput.Ticked()));
    }

    /// <summary>Starts to request leases.</summary>
    public void Start() => _mailbox.Post(() => Step(new LeaseInput.Ticked()));

    /// <summary>Stops all work, then releases its leases.</summary>
    /// <param name="cancellationToken">Ends the wait for work that ignores the stop request.</param>
    /// <returns>Completes when all work has ended, or when the wait was cancelled.</returns>
    public Task StopAsync(CancellationToken cancellationToken) =>
        _mailbox.RunAsync(async () =>
        {
            Step(new LeaseInput.Stopped());
            try
            {
                await _ended.Task.WaitAsync(cancellationToken);
            }
            catch (OperationCanceledException)
            {
                LeaseLog.WorkLeft(_logger, string.Join(", ", _runs.Keys));
            }
        });

    /// <summary>Ends the requests. Call <see cref="StopAsync"/> before.</summary>
    /// <returns>Completes when the connection is closed.</returns>
    public ValueTask DisposeAsync() =>
        new(
            _mailbox.RunAsync(async () =>
            {
                _closing.Cancel();
                _timer.Stop();
                await CloseConnectionAsync();
                _closing.Dispose();
            })
        );

    private void Step(LeaseInput input)
    {
        if (_closing.IsCancellationRequested)
        {
            return;
        }

        foreach (LeaseOutput output in _machine.Step(input, _clock.Now))
        {
            Execute(output);
        }

        if (_machine.HasEnded)
        {
            _ended.TrySetResult();
        }

        // This clock can jump forward. So the delay is calculated again, also if the due time has not changed.
        _timer.Set(null);
        _timer.Set(_machine.NextDue);
    }

    // Requests and work start in a separate turn of the mailbox, because their end is an input for the next step.
    private void Execute(LeaseOutput output)
    {
        switch (output)
        {
            case LeaseOutput.Call call:
                _mailbox.Post(() => CallAsync(call));
                break;
            case LeaseOutput.Start start:
                LeaseLog.WorkStarts(_logger, start.Name, start.Term);
                var run = new LeaderOnlyRun(_mailboxes, start.Name);
                _runs.Add(start.Name, run);
                _mailbox.Post(() => RunInBackgroundAsync(run, new LeaderTerm(start.Name, start.Term)));
                break;
            case LeaseOutput.Stop { IsShutdown: true } stop:
                LeaseLog.WorkStops(_logger, stop.Name);
                _runs[stop.Name].RequestStop();
                break;
            case LeaseOutput.Stop { IsMove: true } stop:
                LeaseLog.WorkMoves(_logger, stop.Name);
                _runs[stop.Name].RequestStop();
                break;
            case LeaseOutput.Stop stop:
                LeaseLog.LeaseLost(
                    _logger,
                    stop.Name,
                    _problem.Length > 0 ? _problem : "this process was paused, its clock was set forward, or the lease has ended"
                );
                _runs[stop.Name].RequestStop();
                break;
            case LeaseOutput.ReportOverdue overdue:
                LeaseLog.WorkOverdue(_logger, overdue.Name, (_times.EndAfter - _times.StopAfter).TotalSeconds);
                break;
        }
    }

    private async Task RunInBackgroundAsync(LeaderOnlyRun run, LeaderTerm term)
    {
        Exception? error = await run.RunAsync(stop => _run(term, stop));
        if (error is not null)
        {
            LeaseLog.WorkFailed(_logger, term.Name, error);
        }

        _runs.Remove(term.Name);
        Step(new LeaseInput.WorkEnded(term.Name, error is not null));
    }

    private async Task CallAsync(LeaseOutput.Call call)
    {
        LeaseInput result;
        try
        {
            _connection ??= await _connect(_failures);
            var request = new RenewRequest
            {
                HolderId = _holderId,
                Names = { call.Names },
                Released = { call.Released },
                Movable = { call.Movable },
            };
            request.DurationMs = (uint)Math.Ceiling(_times.Duration.TotalMilliseconds);
            DateTime deadline = (_mailbox.Time.GetUtcNow() + _times.CallTimeout).UtcDateTime;
            RenewResponse response = await new Leases.LeasesClient(_connection.Invoker).RenewAsync(
                request,
                deadline: deadline,
                cancellationToken: _closing.Token
            );
            _problem = "";
            ReportRejection(response.Rejection);
            result = new LeaseInput.Responded(response.Leases, TimeSpan.FromMilliseconds(response.FreeAfterMs), response.Move);
        }
        catch (Exception e) when (e is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException)
        {
            _failures++;
            ReportProblem(e);
            await CloseConnectionAsync();
            result = new LeaseInput.CallFailed();
        }

        Step(result);
    }

    private void ReportProblem(Exception error)
    {
        SwarmException? reason = error is RpcException failed ? RpcErrors.ToSwarmException(failed) : error as SwarmException;
        string problem = reason?.Message ?? error.Message;
        if (reason?.Code == SwarmErrorCode.Unimplemented && problem != _problem)
        {
            LeaseLog.LeasesUnsupported(_logger);
        }

        _problem = problem;
    }

    private void ReportRejection(string rejection)
    {
        if (rejection.Length > 0 && rejection != _rejection)
        {
            LeaseLog.LeaseRejected(_logger, rejection);
        }

        _rejection = rejection;
    }

    private async ValueTask CloseConnectionAsync()
    {
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync();
        }
    }
}

/// <summary>
/// One run of leader-only work. The work and the callbacks of its cancellation run in their own mailboxes, because both can block.
/// </summary>
#pragma warning disable CA1001 // A stop request can arrive after the work has ended. So the source of the token is never disposed.
internal sealed class LeaderOnlyRun(IMailboxFactory mailboxes, string name)
#pragma warning restore CA1001
{
    private readonly Mailbox _work = mailboxes.Create($"leader-only {name}");
    private readonly Mailbox _cancellation = mailboxes.Create($"leader-only {name}/stop");
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Runs the work.</summary>
    /// <param name="work">The work. It must end when its token is cancelled.</param>
    /// <returns>The error of the work. Null if the work completed, or if it ended because of a stop request.</returns>
    public async Task<Exception?> RunAsync(Func<CancellationToken, Task> work)
    {
        try
        {
            await _work.RunAsync(() => work(_stop.Token));
            return null;
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception e)
        {
            // This is code of the user. Any exception ends only this run.
            return e;
        }
    }

    /// <summary>Requests the work to stop.</summary>
    public void RequestStop() =>
        _cancellation.Post(() =>
        {
            try
            {
                _stop.Cancel();
            }
            catch (AggregateException)
            {
                // A callback of the work failed. The work itself decides whether this is an error.
            }
        });
}

/// <summary>
/// A clock that never shows less time than has really passed. On Linux, the monotonic clock stops while the machine is suspended. A holder
/// of a lease must count this time, too. Belongs to one mailbox.
/// </summary>
/// <param name="time">The system time, which can change, and a monotonic counter.</param>
internal sealed class LeaseClock(TimeProvider time)
{
    private long _count = time.GetTimestamp();
    private DateTimeOffset _system = time.GetUtcNow();
    private DateTimeOffset _now = time.GetUtcNow();

    /// <summary>Gets the current time. It never goes back. If someone sets the system time forward, this time follows.</summary>
    public DateTimeOffset Now
    {
        get
        {
            long count = time.GetTimestamp();
            DateTimeOffset system = time.GetUtcNow();
            TimeSpan counted = time.GetElapsedTime(_count, count);
            _now += system - _system > counted ? system - _system : counted;
            _count = count;
            _system = system;
            return _now;
        }
    }
}

/// <summary>Log messages of leader-only work. Event ids and names are part of the public contract.</summary>
internal static partial class LeaseLog
{
    [LoggerMessage(EventId = 40, Level = LogLevel.Information, Message = "starts the leader-only work {Work}, term {Term}")]
    public static partial void WorkStarts(ILogger logger, string work, long term);

    [LoggerMessage(EventId = 41, Level = LogLevel.Information, Message = "stops the leader-only work {Work}, because the host is stopping")]
    public static partial void WorkStops(ILogger logger, string work);

    [LoggerMessage(
        EventId = 42,
        Level = LogLevel.Warning,
        Message = "stops the leader-only work {Work}, because no manager renewed its lease ({Reason}). Another node can start this work"
    )]
    public static partial void LeaseLost(ILogger logger, string work, string reason);

    [LoggerMessage(
        EventId = 43,
        Level = LogLevel.Critical,
        Message = "the leader-only work {Work} ignores its stop request. Another node can now run the same work at the same time. "
            + "The work must end within {Seconds} s after the cancellation of its token"
    )]
    public static partial void WorkOverdue(ILogger logger, string work, double seconds);

    [LoggerMessage(
        EventId = 44,
        Level = LogLevel.Error,
        Message = "the leader-only work {Work} failed. It starts again after a few seconds, on this node or on another node"
    )]
    public static partial void WorkFailed(ILogger logger, string work, Exception error);

    [LoggerMessage(
        EventId = 45,
        Level = LogLevel.Error,
        Message = "leader-only work cannot run, because the leader of the cluster does not support leases. "
            + "SwarmKit managers do not support them. Use only managers of this project"
    )]
    public static partial void LeasesUnsupported(ILogger logger);

    [LoggerMessage(
        EventId = 46,
        Level = LogLevel.Warning,
        Message = "the host stops, but this leader-only work ignores its stop request: {Work}"
    )]
    public static partial void WorkLeft(ILogger logger, string work);

    [LoggerMessage(EventId = 47, Level = LogLevel.Error, Message = "some leader-only work of this host cannot run: {Reason}")]
    public static partial void LeaseRejected(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 49,
        Level = LogLevel.Information,
        Message = "stops the leader-only work {Work}, because it moves to a node with less leader-only work"
    )]
    public static partial void WorkMoves(ILogger logger, string work);
}
