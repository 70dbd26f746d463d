// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>
/// Sends commands to the leader, in order. While one call is in flight, the next commands wait, and then share a call and a log entry.
/// Failed calls are resent, so an outbox needs a session unless all its commands are idempotent. Belongs to one mailbox.
/// </summary>
/// <param name="name">Identifies this outbox on the leader.</param>
/// <param name="mailbox">The mailbox that this outbox runs on.</param>
/// <param name="getRoute">Gets the route to the leader, or throws a <see cref="SwarmException"/> if there is none.</param>
/// <param name="onEmpty">Called when the outbox becomes empty.</param>
internal sealed class ClaimOutbox(string name, Mailbox mailbox, Func<ClaimRoute> getRoute, Action onEmpty)
{
    private const int MinBusyBatch = 4;
    private const string UnknownOutcome =
        "The change may or may not have been stored. Retrying is safe with the same ID or key; without an ID, a new call adds a new job";

    private static readonly TimeSpan MaxLinger = TimeSpan.FromMilliseconds(2);

    // Long enough for slow disks. If the leader is unresponsive, failed renewals cancel the call much sooner.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly LinkedList<Pending> _waiting = [];
    private readonly CommandBacklog _limit = new(mailbox.Time);
    private long _lastResponse = mailbox.Time.GetTimestamp();
    private ulong _lastCall;
    private ulong _lastCommand;
    private long _sessionId;
    private int _maxBatch = ClaimLimits.MaxBatch;
    private (int Count, TaskCompletionSource Reached)? _expected;

    // The route of the in-flight call, if the leader is allowed to delay that call.
    private ClaimRoute? _delayable;
    private bool _isSending;
    private bool _isClosed;

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>Gets the number of calls that the leader has answered.</summary>
    public long Responses { get; private set; }

    /// <summary>Gets the number of finished job attempts that the leader has not confirmed.</summary>
    public int UnreportedJobs =>
        _waiting.Count(static pending =>
            pending.Command.ActionCase is ClaimAction.Succeeded or ClaimAction.Failed
            && ClaimIds.GetKind(pending.Command.Work) == WorkKind.Job
        );

    public static SwarmException Stopped() =>
        new(SwarmErrorCode.Unavailable, "the host has stopped. Retry the call on another host") { Reason = ClaimReasons.HostStopped };

    public static SwarmException ToError(ClaimResult result) =>
        new(RpcErrors.ToErrorCode((StatusCode)result.Code), result.Error) { Reason = result.Reason.Length == 0 ? null : result.Reason };

    /// <inheritdoc cref="CommandBacklog.RejectIfOverloaded"/>
    public SwarmException? RejectIfOverloaded() => _limit.RejectIfOverloaded(_waiting.Count);

    /// <summary>Queues a command on behalf of a caller.</summary>
    /// <param name="response">Receives the result. If the caller cancels it, the command is not sent again.</param>
    public void Add(ClaimCommand command, TaskCompletionSource<ClaimResult> response)
    {
        if (CommandBacklog.RejectIfFull(_waiting.Count) is { } full)
        {
            response.TrySetException(full);
            return;
        }

        Add(new Pending(command, response, mailbox.Time.GetTimestamp(), IsReport: false, IsUrgent: true));
    }

    /// <summary>Queues a report, which is retried until the leader responds. The backlog is bounded by the host's claims.</summary>
    /// <param name="response">Receives the result.</param>
    /// <param name="isUrgent">False when reporting a successful job that, as far as this host knows, nothing is waiting on.</param>
    public void Report(ClaimCommand command, TaskCompletionSource<ClaimResult>? response = null, bool isUrgent = true) =>
        Add(new Pending(command, response, Added: 0, IsReport: true, isUrgent));

    public void Close() => _isClosed = true;

    /// <summary>Sets the session that deduplicates resends. Commands sent in an earlier one fail rather than run twice.</summary>
    public void SetSession(long id)
    {
        if (id == _sessionId)
        {
            return;
        }

        _sessionId = id;
        foreach (Pending sent in _waiting.Where(static pending => pending.Number > 0))
        {
            const string Message = $"this host's session expired before the leader confirmed the call. {UnknownOutcome}";
            sent.Response?.TrySetException(
                new SwarmException(SwarmErrorCode.Unavailable, Message) { Reason = FeatureContext.SessionExpiredReason }
            );
        }
    }

    private static bool IsRead(ClaimCommand command) => command.ActionCase is ClaimAction.Get or ClaimAction.GetBatch or ClaimAction.Watch;

    // Reads need a fresh result, and the other two carry a fencing token.
    private static bool IsIdempotent(ClaimCommand command) =>
        IsRead(command) || command.ActionCase is ClaimAction.Checkpoint or ClaimAction.Progress;

    private static void Complete(Pending pending, ClaimResult result)
    {
        if (result.Code == 0 || pending.IsReport)
        {
            pending.Response?.TrySetResult(result);
        }
        else
        {
            pending.Response?.TrySetException(ToError(result));
        }
    }

    private void Add(Pending pending)
    {
        _waiting.AddLast(pending);
        if (_expected is { } expected && _waiting.Count >= expected.Count)
        {
            expected.Reached.TrySetResult();
        }

        if (pending.IsUrgent && _delayable is { } route)
        {
            _delayable = null;
            mailbox.Observe(EndDelayAsync(route));
        }

        if (!_isSending)
        {
            // Send in a later mailbox turn, so that the batch includes all commands already posted.
            _isSending = true;
            mailbox.Post(SendAllAsync);
        }
    }

    private async Task SendAllAsync()
    {
        int failures = 0;
        while (!_isClosed && TakeBatch() is { Commands.Count: > 0 } batch)
        {
            try
            {
                await SendAsync(batch);
                failures = 0;
                await LingerAsync(batch.Commands.Count);
            }
            catch (Exception e) when (ManagerCalls.AsCallError(e) is { } failure)
            {
                // The first failure may be caused by a process pause rather than by the leader.
                if (++failures > 1)
                {
                    FailOldCommands(failure);
                }
                await Task.Delay(_isClosed ? TimeSpan.Zero : GetRetryDelay(failures), mailbox.Time);
            }
        }

        foreach (Pending unsent in _waiting.Where(static pending => !pending.IsReport))
        {
            unsent.Response?.TrySetException(Stopped());
        }

        _waiting.Clear();
        _isSending = false;
        onEmpty();
    }

    // Busy callers send another command as soon as they get a result. Wait briefly so that the first one isn't sent in a batch of one.
    private async Task LingerAsync(int completed)
    {
        if (completed < MinBusyBatch || _waiting.Count >= _maxBatch)
        {
            return;
        }

        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = mailbox.Time.CreateTimer(_ => reached.TrySetResult(), null, MaxLinger, Timeout.InfiniteTimeSpan);
        _expected = (_waiting.Count + completed, reached);
        await reached.Task;
        _expected = null;
    }

    private ClaimCommands TakeBatch()
    {
        var batch = new ClaimCommands();
        int bytes = 0;
        LinkedListNode<Pending>? node = _waiting.First;
        while (node is not null && batch.Commands.Count < _maxBatch && bytes < ClaimLimits.MaxBatchBytes)
        {
            LinkedListNode<Pending>? next = node.Next;
            if (node.Value is { IsReport: false, Response.Task.IsCompleted: true })
            {
                _waiting.Remove(node);
            }
            else
            {
                batch.Commands.Add(node.Value.Command);
                bytes += node.Value.Command.CalculateSize();
            }

            node = next;
        }

        return batch;
    }

    private async Task SendAsync(ClaimCommands batch)
    {
        ClaimRoute route = getRoute();
        _lastCall++;
        batch.Sequence = new CallSequence
        {
            Term = route.Term,
            Sender = name,
            Number = _lastCall,
        };
        NumberCommands(batch);
        ClaimResults response;
        try
        {
            _delayable = _waiting.Take(batch.Commands.Count).Any(static pending => pending.IsUrgent) ? null : route;
            response = await WriteAsync(route, batch);
        }
        finally
        {
            _delayable = null;
        }

        // The leader may run only the first commands, so sending many more would be wasted.
        int accepted = response.Results.Count;
        _maxBatch = Math.Clamp(accepted < batch.Commands.Count ? accepted : 2 * _maxBatch, 1, ClaimLimits.MaxBatch);
        Responses++;
        _lastResponse = mailbox.Time.GetTimestamp();
        if (_waiting.First!.Value is { IsReport: false } oldest)
        {
            _limit.OnWaited(mailbox.Time.GetElapsedTime(oldest.Added), _waiting.Count);
        }

        foreach (ClaimResult result in response.Results.Take(batch.Commands.Count))
        {
            Complete(_waiting.First!.Value, result);
            _waiting.RemoveFirst();
        }
    }

    // A command is numbered when it is first sent, so one that is still waiting survives the expiry of the session.
    private void NumberCommands(ClaimCommands batch)
    {
        if (_sessionId == 0 || batch.Commands.All(IsIdempotent))
        {
            return;
        }

        batch.Sequence.SessionId = _sessionId;
        LinkedListNode<Pending>? node = _waiting.First;
        foreach (ClaimCommand command in batch.Commands)
        {
            if (node!.Value.Number == 0 && !IsIdempotent(command))
            {
                node.Value = node.Value with { Number = ++_lastCommand };
            }

            batch.Sequence.CommandNumbers.Add(node.Value.Number);
            node = node.Next;
        }
    }

    private async Task EndDelayAsync(ClaimRoute route)
    {
        try
        {
            await WriteAsync(route, new ClaimCommands());
        }
        catch (Exception e) when (ManagerCalls.AsCallError(e) is not null)
        {
            // Safe to ignore, because the leader's delay expires anyway.
        }
    }

    private async Task<ClaimResults> WriteAsync(ClaimRoute route, ClaimCommands batch)
    {
        DateTime deadline = (mailbox.Time.GetUtcNow() + CallTimeout).UtcDateTime;
        using AsyncUnaryCall<ClaimResults> call = route.Client.WriteAsync(batch, deadline: deadline, cancellationToken: route.Closing);
        return await call;
    }

    // Doubles from 20 ms up to 250 ms.
    private static TimeSpan GetRetryDelay(int failures) => TimeSpan.FromMilliseconds(Math.Min(20 * Math.Pow(2, failures - 1), 250));

    private void FailOldCommands(SwarmException cause)
    {
        if (mailbox.Time.GetElapsedTime(_lastResponse) < ManagerCalls.MaxOutage)
        {
            return;
        }

        IEnumerable<Pending> expired = _waiting.Where(pending =>
            !pending.IsReport && mailbox.Time.GetElapsedTime(pending.Added) >= ManagerCalls.MaxOutage
        );
        foreach (Pending old in expired)
        {
            old.Response?.TrySetException(ManagerCalls.CreateOutageError(cause, IsRead(old.Command) ? "Try again later" : UnknownOutcome));
        }
    }

    private readonly record struct Pending(
        ClaimCommand Command,
        TaskCompletionSource<ClaimResult>? Response,
        long Added,
        bool IsReport,
        bool IsUrgent,
        ulong Number = 0
    );
}
