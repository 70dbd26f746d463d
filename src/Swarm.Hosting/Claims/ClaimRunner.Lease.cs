// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting;

// The renewals of the lease, and the stream of its claims.
internal sealed partial class ClaimRunner
{
    private const int UnsupportedLimit = 8;

    private CancellationTokenSource _leaseLost = new();
    private LeaseDeadline _deadline;
    private CancellationTokenSource? _stream;

    private string _problem = "the host has not started. Start it first, or wait for ApplicationStarted";
    private string _rejection = "";
    private bool _isUnsupported;
    private int _unsupportedCount;

    // Work cannot end without a thread. After the request to stop, it would then run nowhere, so the host waits much shorter.
    private bool MustGiveUpLease =>
        Load?.Current.Last.PoolDelay >= (_phase == Phase.Running ? LoadMachine.MaxStandstill : LoadMachine.MaxStandstillAtStop)
        && _phase is Phase.Running or Phase.HandingOver or Phase.Stopping;

    /// <summary>Waits until this host has a lease.</summary>
    /// <returns>Its id, and a token that is cancelled in the mailbox when it is lost.</returns>
    /// <exception cref="SwarmException">No leader has responded.</exception>
    public Task<(string Id, CancellationToken Lost)> GetLeaseAsync(CancellationToken cancellationToken) =>
        RetryAsync(_ => Task.FromResult((_lease.LeaseId, _leaseLost.Token)), cancellationToken);

    // The lease creates the work of this host. So no call starts without it.
    private ClaimRoute GetRoute()
    {
        if (_lease.IsHeld && _connection.Route is { Term: > 0 } route && _phase != Phase.Ended)
        {
            return route;
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, _problem);
    }

    private async Task<T> RetryAsync<T>(Func<ClaimRoute, Task<T>> call, CancellationToken cancellationToken)
    {
        (bool hasEnded, T? result) = await ManagerRouter.RetryAsync<(bool, T?)>(
            async () => _phase == Phase.Ended ? (true, default) : (false, await call(GetRoute())),
            Mailbox.Time,
            cancellationToken
        );
        return hasEnded ? throw ClaimOutbox.Stopped() : result!;
    }

    private void CheckLease()
    {
        if (!_lease.TryExpire(_clock.Now))
        {
            return;
        }

        if (_phase < Phase.Releasing)
        {
            _problem = ExplainLoss();
            ClaimLog.LeaseLost(Logger, _problem);
        }

        OnLeaseLost();
    }

    private string ExplainLoss()
    {
        if (MustGiveUpLease)
        {
            return $"this host gave it up: {Load!.Current.Problem}";
        }

        if (Load?.TakePause() is { Length: > 0 } pause)
        {
            return pause;
        }

        if (!_deadline.HasRunOut && !_deadline.IsValid)
        {
            return "the clock was set forward, or the machine was suspended";
        }

        // The other causes do not delay renewals.
        return Load?.Current is { Cause: LoadCause.Cpu or LoadCause.GarbageCollector } load
            ? $"{_problem}. Also, {load.Problem}"
            : _problem;
    }

    private void OnLeaseLost()
    {
        _hasLease = false;
        _deadline = new LeaseDeadline(Mailbox.Time);
        CloseStream();
        _runs.OnLeaseLost(_clock.Now);
        Owners.Clear();
        _leaseLost.Cancel();
        _leaseLost = new CancellationTokenSource();
    }

    private RenewLeaseRequest CreateRenewal()
    {
        var request = new RenewLeaseRequest
        {
            LeaseId = _lease.LeaseId,
            IsStopping = _phase > Phase.Running,
            Release = _phase == Phase.Releasing,
            Web = FindWebEndpoint(),
            IsUnwell = Load is { Current.IsWell: false },
        };
        if (!_lease.IsHeld)
        {
            request.IsFirst = _lease.IsFirst;
            request.MinFencingToken = MinFencingToken;
            request.Create = new HostLease
            {
                DurationMs = (uint)Math.Ceiling(_times.Duration.TotalMilliseconds),
                Offers = { _work.Select(static work => work.Offer) },
            };
        }

        return request;
    }

    private async Task RenewAsync(Renewal renewal, RenewLeaseRequest request)
    {
        ClaimRoute? route = null;
        try
        {
            route = _phase == Phase.Ended ? throw ClaimOutbox.Stopped() : _connection.BeginRenewal();

            // A later response could not extend the lease. But a call that ends cancels a creation that waits for slow disks.
            TimeSpan timeout = request.Create is null ? _times.StopAfter : _times.Duration;
            using AsyncUnaryCall<RenewLeaseResponse> call = route.Client.RenewAsync(
                request,
                deadline: (Mailbox.Time.GetUtcNow() + timeout).UtcDateTime
            );
            OnRenewed(renewal, await call, route);
        }
        catch (Exception e) when (ManagerRouter.IsCallError(e))
        {
            OnRenewalFailed(ManagerRouter.ToError(e));
            _lease.OnFailure(renewal, _clock.Now);
            if (route is not null)
            {
                _connection.OnFailure(route);
            }
        }

        OnTimer();
        if (route is not null)
        {
            await _connection.EndRenewalAsync(route);
        }
    }

    private void OnRenewed(Renewal renewal, RenewLeaseResponse response, ClaimRoute route)
    {
        CheckLease();
        bool isNewest = _phase != Phase.Ended && _lease.OnResponse(renewal, response.IsValid, _clock.Now);
        _connection.OnResponse(route, isNewest ? response.Term : null);
        if (!isNewest)
        {
            return;
        }

        _isUnsupported = false;
        _unsupportedCount = 0;
        _problem = response.IsValid ? "no manager has responded in time" : "the leader has ended the lease";
        CheckLease();
        if (_lease.ValidUntil is { } end)
        {
            _deadline.Set(end, _clock);
            _hasLease = true;
        }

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

    private void OnRenewalFailed(SwarmException error)
    {
        // A manager that is still joining gives the same response. The next attempts use other managers.
        _unsupportedCount = error.Code == SwarmErrorCode.Unimplemented ? Math.Min(_unsupportedCount, UnsupportedLimit) + 1 : 0;
        if (_unsupportedCount == UnsupportedLimit && !_isUnsupported)
        {
            _isUnsupported = true;
            ClaimLog.LeasesUnsupported(Logger);
        }

        _problem = error.Message;
    }

    private string FindProblem()
    {
        if (_runs.Overdue.ToList() is { Count: > 0 } overdue)
        {
            return $"{Describe(overdue)} "
                + (Load is { Current.IsWell: false } ? "has not ended after its stop request" : "ignores its stop request");
        }

        if (_runs.SlowStarts.Count > 0)
        {
            return $"{Describe(_runs.SlowStarts)} is still in StartAsync after {ClaimRunsMachine.MaxStartTime.TotalSeconds:0} s";
        }

        return _lease.IsHeld ? _rejection : $"this host has no lease, so it runs no keys, requests or leader-only work: {_problem}";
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
                Owners.Apply(call.ResponseStream.Current);
                Step();
            }
        }
        catch (Exception e) when (ManagerRouter.IsCallError(e))
        {
            // The next renewal opens a new stream, or reports the problem.
        }

        if (_stream != stream)
        {
            return;
        }

        _stream = null;
        if (hasWorked)
        {
            _lease.Hurry();
            PostStep();
        }
    }
}
