// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

// Lease renewal and the lease's claim stream.
internal sealed partial class ClaimRunner
{
    private const int UnsupportedLimit = 8;
    private const string UnsupportedProblem =
        "a manager responded, but does not support jobs. Unless it is still joining, upgrade it, "
        + "or call AddJobs if it uses AddSwarmNodeCore";

    private static readonly TimeSpan MaxApplicationStartTime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxWaitForManagers = TimeSpan.FromSeconds(20);

    // A process pause is blamed for at most one lost lease, and only within this window.
    private static readonly TimeSpan PauseBlameWindow = TimeSpan.FromSeconds(10);
    private static readonly ByteString Padding = ByteString.CopyFrom(new byte[ClaimLimits.RenewalPaddingBytes]);

    private long? _blamedPause;
    private long _streamMessages;
    private CancellationTokenSource _leaseLost = new();
    private LeaseDeadline _deadline;
    private LeaseDeadline _longDeadline;
    private IReadOnlyList<string> _stoppedProcesses = [];
    private IReadOnlyList<WorkProblem> _clusterProblems = [];
    private bool _hasReportedStarting;
    private CancellationTokenSource? _stream;

    private string _problem = "the node has not started";
    private string? _problemReason;
    private string _rejection = "";
    private bool _hasLoggedUnsupported;
    private volatile int _unsupportedCount;

    /// <summary>Gets or sets whether this host declines work until the cluster reports that a backup has been restored.</summary>
    public bool WaitForRestore { get; set; }

    // Work can't finish while the thread pool is starved. During shutdown that would leave it running nowhere, so give up much sooner.
    private bool MustGiveUpLease =>
        Host?.Load.ThreadPoolDelay >= (_phase == Phase.Running ? LeaseTimes.MaxStarvation : LeaseTimes.MaxStarvationAtShutdown)
        && _phase is Phase.Running or Phase.HandingOver or Phase.Stopping
        && !IsAlone(_lease.LeaseId);

    /// <summary>Waits until this host has a lease.</summary>
    /// <returns>The lease ID, and a token that is canceled on the mailbox when the lease is lost.</returns>
    /// <exception cref="SwarmException">No leader responded.</exception>
    public Task<(string Id, CancellationToken Lost)> GetLeaseAsync(CancellationToken cancellationToken) =>
        RetryAsync(
            _ => _lease.IsHeld ? Task.FromResult((_lease.LeaseId, _leaseLost.Token)) : throw CreateNoLeaseError(),
            cancellationToken
        );

    /// <summary>Explains why a host without a lease isn't ready. Thread-safe.</summary>
    public string DescribeMissingLease() =>
        _unsupportedCount > 0 ? $"this host has no lease yet: {UnsupportedProblem}" : "this host has no lease yet";

    // Acquiring the lease registers this host's work with the leader, so calls require a lease, except during a backoff.
    private ClaimRoute GetRoute()
    {
        // Only a renewal replaces a broken route.
        Wake();
        if ((_lease.IsHeld || _stalls.IsBackingOff) && _connection.Route is { Term: > 0 } route && _phase != Phase.Ended)
        {
            return route;
        }

        throw CreateNoLeaseError();
    }

    private SwarmException CreateNoLeaseError() =>
        Host?.IsReservedWorker == true
            ? new(SwarmErrorCode.PermissionDenied, "this node is reserved, so it cannot use jobs, keys or locks. Use an unreserved node")
            : new(SwarmErrorCode.Unavailable, _problem) { Reason = _problemReason };

    // _problem alone is only the error of whichever attempt failed last.
    private string DescribeProblem() =>
        _lease.Failures > 0 && _unsupportedCount == 0 && _connection.SilentManagers is { Length: > 0 } silent
            ? $"{_problem.TrimEnd('.')}. No response through {string.Join(", ", silent)}. "
                + "If the managers are running, check the firewall and the MTU on these paths"
            : _problem;

    private async Task<T> RetryAsync<T>(Func<ClaimRoute, Task<T>> call, CancellationToken cancellationToken)
    {
        (bool hasEnded, T? result) = await ManagerCalls.RetryAsync<(bool, T?)>(
            async () => _phase == Phase.Ended ? (true, default) : (false, await call(GetRoute())),
            Mailbox.Time,
            cancellationToken
        );
        return hasEnded ? throw ClaimOutbox.Stopped() : result!;
    }

    private (LeaseDeadline Usual, LeaseDeadline Long) CreateDeadlines()
    {
        string leaseId = _lease.LeaseId;
        return (new LeaseDeadline(Mailbox.Time, () => IsAlone(leaseId)), new LeaseDeadline(Mailbox.Time, () => IsAlone(leaseId)));
    }

    private void SetDeadlines()
    {
        _deadline.Set(_lease.RenewedAt + _times.StopAfter, _clock);
        _longDeadline.Set(_lease.RenewedAt + _times.Long.StopAfter, _clock);
    }

    private void CheckLease()
    {
        // Read the clock before checking IsAlone, because a second node can join at any moment.
        DateTimeOffset now = _clock.Now;
        if (_lease.IsHeld && now - _lease.RenewedAt >= _times.HedgeDelay && IsAlone(_lease.LeaseId))
        {
            _lease.RenewAlone(now);
            SetDeadlines();
        }
        else if (_lease.IsHeld && (now - _deadline.TimeSinceWake) is { } woken && woken - _lease.RenewedAt >= _times.HedgeDelay)
        {
            // A second node joined while this host was asleep.
            _lease.RenewAlone(woken);
            SetDeadlines();
        }

        if (!_lease.TryExpire(now))
        {
            return;
        }

        if (_phase < Phase.Releasing)
        {
            _problem = ExplainLoss();
            ClaimLog.LeaseLost(Logger, DescribeProblem());
        }

        OnLeaseLost();
        if (_runs.NextKeptExpiry is { } end)
        {
            ClaimLog.LongJobsStillRunning(Logger, _runs.Kept, Math.Round((end - now).TotalSeconds));
        }
    }

    private string ExplainLoss()
    {
        if (MustGiveUpLease)
        {
            return $"this host gave it up: {Host!.Load.Problem}";
        }

        if (_stalls.IsBackingOff)
        {
            return _problem;
        }

        if (
            Host?.RefreshLoad() is { } sample
            && sample.LastPauseTimestamp is { } resumed
            && resumed != _blamedPause
            && Mailbox.Time.GetElapsedTime(resumed) < PauseBlameWindow
        )
        {
            _blamedPause = resumed;
            return sample.LastPauseReason;
        }

        if (!_deadline.HasElapsed && !_deadline.IsValid)
        {
            return "the clock was set forward, or the machine was suspended";
        }

        // The other causes do not delay renewals.
        return Host?.Load is { } load && load.Cause is Overload.Cpu or Overload.Memory ? $"{_problem}. Also, {load.Problem}" : _problem;
    }

    private void OnLeaseLost()
    {
        _hasLease = false;
        (_deadline, _longDeadline) = CreateDeadlines();
        CloseStream();
        _runs.OnLeaseLost(_clock.Now, _lease.RenewedAt + _times.Long.StopAfter);
        Owners.Clear();
        _watchers.WakeAll();
        _leaseLost.Cancel();
        _leaseLost = new CancellationTokenSource();
    }

    private RenewLeaseRequest CreateRenewal()
    {
        // Wait for more managers, because a job's first attempt could crash the process while a new cluster has only two voters.
        _hasEnoughManagers = _hasEnoughManagers || !IsClusterFragile() || _clock.Now - _startedAt >= MaxWaitForManagers;
        var request = new RenewLeaseRequest
        {
            LeaseId = _lease.LeaseId,

            // A new lease gets no work until the host confirms it. Otherwise a host that receives no responses would collect work forever.
            IsStarting = !_lease.IsHeld || !HostStarted.IsCancellationRequested || !_hasEnoughManagers || WaitForRestore,
            IsStopping = IsStopping,
            Release = _phase == Phase.Releasing,
            Web = FindWebEndpoint(),
            Overload = Host?.Load.Cause ?? Overload.None,
        };
        _hasReportedStarting = request.IsStarting;

        // Don't let the leader hold the response if a failure has left the lease short of time, or if we need the response to open a
        // stream.
        request.CanWait =
            _phase == Phase.Running
            && !request.IsStarting
            && !request.IsStopping
            && _stream is { IsCancellationRequested: false }
            && _clock.Now - _lease.RenewedAt < _times.HedgeDelay;

        // During a backoff, the new lease stays unconfirmed. It still tells the leader that this process did not crash.
        if (!_lease.IsHeld)
        {
            request.IsFirst = _lease.IsFirst;
            request.MinFencingToken = MinFencingToken;
            request.StoppedProcessIds.Add(_stoppedProcesses);
            request.Create = new HostLease
            {
                DurationMs = (uint)Math.Ceiling(_times.Duration.TotalMilliseconds),
                LongDurationMs = (uint)Math.Ceiling(_times.LongDuration.TotalMilliseconds),
                MaxStorageBytes = ClaimRecords.ToStoredLimit(MaxStorageBytes),
                ProcessId = ProcessId,
                Number = (uint)_lease.LostLeases,
                Offers = { _work.Select(static work => work.Offer) },
            };
        }

        return request;
    }

    private async Task RenewAsync(Renewal renewal, RenewLeaseRequest request)
    {
        try
        {
            if (Host?.IsReservedWorker == true)
            {
                throw CreateNoLeaseError();
            }

            ClaimRoute[] routes = _phase == Phase.Ended ? throw ClaimOutbox.Stopped() : _connection.BeginRenewal();

            // Behind an MTU black hole, each new connection works until its first large message. A broken stream shows that a forwarding
            // manager may have reconnected.
            if (routes[0] != _connection.Route || _stream is not { IsCancellationRequested: false })
            {
                request.Padding = Padding;
            }

            bool isAnswered = false;
            foreach (Task<bool> attempt in Array.ConvertAll(routes, route => TryRenewAsync(renewal, request, route)))
            {
                isAnswered |= await attempt;
            }

            if (isAnswered)
            {
                return;
            }
        }
        catch (Exception e) when (ManagerCalls.AsCallError(e) is { } failure)
        {
            OnRenewalFailed(failure);
        }

        _lease.OnFailure(renewal, _clock.Now);
        OnTimer();
    }

    private async Task<bool> TryRenewAsync(Renewal renewal, RenewLeaseRequest request, ClaimRoute route)
    {
        try
        {
            // A response after StopAfter can't extend the lease. Creation gets longer, because a timeout would cancel it on slow disks.
            TimeSpan timeout = request.Create is null ? _times.StopAfter : _times.Duration;
            using AsyncUnaryCall<RenewLeaseResponse> call = route.Client.RenewAsync(
                request,
                deadline: (Mailbox.Time.GetUtcNow() + timeout).UtcDateTime
            );
            OnRenewed(renewal, await call, route);
            OnTimer();
            return true;
        }
        catch (Exception e) when (ManagerCalls.AsCallError(e) is { } failure)
        {
            OnRenewalFailed(failure);
            _connection.OnFailure(route);
            return false;
        }
        finally
        {
            await _connection.EndRenewalAsync(route);
        }
    }

    private void OnRenewed(Renewal renewal, RenewLeaseResponse response, ClaimRoute route)
    {
        CheckLease();
        bool wasHeld = _lease.IsHeld;
        bool isNewest = _phase != Phase.Ended && _lease.OnResponse(renewal, response.IsValid, _clock.Now);
        _connection.OnResponse(route, isNewest ? response.Term : null);
        if (!isNewest)
        {
            return;
        }

        _hasLoggedUnsupported = false;
        _unsupportedCount = 0;
        _problem = response.IsValid ? "no manager responded in time" : "the leader terminated the lease";
        _problemReason = null;
        CheckProgress(response, route);
        CheckLease();
        if (_lease.IsHeld)
        {
            if (!wasHeld && HostStarted.IsCancellationRequested)
            {
                _lease.Expedite();
            }

            SetDeadlines();
            _hasLease = true;
            _hasHadLease = true;
            _calls.SetSession(response.SessionId);
            CountQuietRenewal();
        }

        _clusterProblems = response.Problems;
        WaitForRestore &= !response.IsRestored;

        if (response.Rejection.Length > 0 && response.Rejection != _rejection)
        {
            ClaimLog.LeaseRejected(Logger, response.Rejection);
        }

        _rejection = response.Rejection;
        if (_lease.IsHeld && _phase < Phase.Releasing && _stream is not { IsCancellationRequested: false })
        {
            Mailbox.Observe(FollowAsync(_connection.Route!));
        }
    }

    private void CheckProgress(RenewLeaseResponse response, ClaimRoute route)
    {
        // In a single-node cluster, no other host could take over the work.
        if (_phase >= Phase.Releasing || (!_stalls.IsBackingOff && (!_lease.IsHeld || IsAlone(_lease.LeaseId))))
        {
            return;
        }

        if (_stalls.OnRenewed(response, new HostProgress(_runs.Index, _streamMessages, !Reports.IsEmpty, Reports.Responses), _clock.Now))
        {
            _lease.GiveUp(_clock.Now);
        }

        if (_stalls.IsBackingOff)
        {
            _problem =
                $"this host gave up its lease because {_stalls.Problem} through {route.Connection}, although renewals got through. "
                + "It will accept work again after a backoff. Check the bandwidth, proxies and MTU between this host and the leader";
        }
    }

    private void OnRenewalFailed(SwarmException error)
    {
        // A manager that is still joining also returns Unimplemented, so retry through other managers before reporting it.
        _unsupportedCount = error.Code == SwarmErrorCode.Unimplemented ? Math.Min(_unsupportedCount, UnsupportedLimit) + 1 : 0;
        if (_unsupportedCount == UnsupportedLimit && !_hasLoggedUnsupported)
        {
            _hasLoggedUnsupported = true;
            ClaimLog.LeasesUnsupported(Logger);
        }

        _problem = _unsupportedCount > 0 ? UnsupportedProblem : error.Message;
        _problemReason = error.Reason;
    }

    private string? DescribeStuckWork()
    {
        if (_runs.Overdue.ToList() is { Count: > 0 } overdue)
        {
            bool isOverloaded = Host?.Load is { } load && load.Cause != Overload.None;
            return $"{Describe(overdue)} {(isOverloaded ? "is still running after being canceled" : "is ignoring cancellation")}";
        }

        return _runs.SlowStarts.Count > 0
            ? $"{Describe(_runs.SlowStarts)} is still in StartAsync after {ClaimRunsMachine.MaxStartTime.TotalSeconds:0} s"
            : null;
    }

    private string FindProblem()
    {
        string? stuck = DescribeStuckWork();
        if (!_lease.IsHeld)
        {
            string noLease = $"this host has no lease, so it cannot start keys, jobs or leader-only work: {DescribeProblem()}";
            return stuck is null ? noLease : $"{stuck}; {noLease}";
        }

        if (stuck is not null)
        {
            return stuck;
        }

        List<(string Key, string Text)> problems =
        [
            .. _clusterProblems
                .Where(static p => !IsQuarantine(p))
                .Select(static p => ($"{p.Kind} {p.Work}", UntrustedText.Sanitize(p.Message))),
        ];
        problems.AddRange(Waits.FindDeadlocks(_work, _runs.Executing, isStarting: !HostStarted.IsCancellationRequested));
        if (
            !HostStarted.IsCancellationRequested
            && _clock.Now - _startedAt >= MaxApplicationStartTime
            && _work.Any(static w => !w.Rules.IsHeldByCaller)
        )
        {
            const string Text =
                "the application has not started after a minute, so this host is not running jobs, keys or leader-only work yet. "
                + "A hosted service is still in StartAsync, or the program has not called Run";
            problems.Add(("start", Text));
        }

        if (WaitForRestore)
        {
            const string Text =
                "this host will not run jobs, keys or leader-only work until a backup is restored. Run 'swarmctl restore' "
                + "(in C#: Backups.RestoreAsync), "
                + "or start the host without the WaitForRestore option";
            problems.Add(("restore", Text));
        }

        Problems.Report(problems, _clock.Now);
        IEnumerable<string> texts =
        [
            _rejection,
            .. problems.Select(static problem => problem.Text),
            .. _work.SelectMany(static w => w.Problems),
        ];
        return string.Join("; ", texts.Where(static text => text.Length > 0));
    }

    private void CloseStream()
    {
        CancellationTokenSource? stream = _stream;
        _stream = null;
        stream?.Cancel();
    }

    private async Task FollowAsync(ClaimRoute route)
    {
        CloseStream();
        using var stream = CancellationTokenSource.CreateLinkedTokenSource(route.Closing);
        _stream = stream;
        _runs.OnStreamOpened();
        Owners.OnStreamOpened();
        bool hasWorked = false;
        try
        {
            var request = new FollowClaimsRequest { LeaseId = _lease.LeaseId };
            using AsyncServerStreamingCall<ClaimChanges> call = route.Client.Follow(request, cancellationToken: stream.Token);
            while (
                await call.ResponseStream.MoveNext(stream.Token)
                && _stream == stream
                && _runs.TryApply(call.ResponseStream.Current, _clock.Now)
            )
            {
                hasWorked = true;
                _streamMessages++;
                Owners.Apply(call.ResponseStream.Current);
                _watchers.Apply(call.ResponseStream.Current);
                Step();
            }
        }
        catch (Exception e) when (ManagerCalls.AsCallError(e) is not null)
        {
            // The next renewal opens a new stream, or reports the problem.
        }

        if (_stream != stream)
        {
            return;
        }

        _stream = null;
        Wake();
        if (hasWorked)
        {
            _lease.Expedite();
            PostStep();
        }
    }
}
