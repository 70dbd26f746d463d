// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting;

// The renewals of the lease, and the stream of its claims.
internal sealed partial class ClaimRunner
{
    private const int UnsupportedLimit = 8;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private CancellationTokenSource _leaseLost = new();
    private CancellationTokenSource? _stream;
    private ulong _streamTerm;
    private string _problem = "the host has not started. Start it first, or wait for ApplicationStarted";
    private string _rejection = "";
    private bool _isUnsupported;
    private int _unsupportedCount;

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
        long started = Mailbox.Time.GetTimestamp();
        while (_phase != Phase.Ended)
        {
            try
            {
                return await call(GetRoute());
            }
            catch (Exception e) when (ClaimConnection.IsCallError(e))
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (Mailbox.Time.GetElapsedTime(started) >= ClaimOutbox.MaxOutage)
                {
                    string cause = ClaimConnection.ToError(e).Message.TrimEnd('.');
                    string message = $"no leader has responded for {ClaimOutbox.MaxOutage.TotalSeconds:0} s ({cause}). Try again later";
                    throw new SwarmException(SwarmErrorCode.Unavailable, message, e);
                }
            }

            await Task.Delay(RetryDelay, Mailbox.Time, cancellationToken);
        }

        throw ClaimOutbox.Stopped();
    }

    private void CheckLease()
    {
        if (!_lease.TryExpire(_clock.Now))
        {
            return;
        }

        if (_phase < Phase.Releasing)
        {
            ClaimLog.LeaseLost(Logger, _problem);
        }

        OnLeaseLost();
    }

    private void OnLeaseLost()
    {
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

    private async Task RenewAsync(RenewLeaseRequest request)
    {
        try
        {
            ClaimRoute route = await _connection.OpenAsync();
            DateTime deadline = (Mailbox.Time.GetUtcNow() + _times.CallTimeout).UtcDateTime;
            using AsyncUnaryCall<RenewLeaseResponse> call = route.Client.RenewAsync(
                request,
                deadline: deadline,
                cancellationToken: route.Closing.Token
            );
            OnRenewed(await call, route);
        }
        catch (Exception e) when (ClaimConnection.IsCallError(e))
        {
            OnRenewalFailed(ClaimConnection.ToError(e));
            await _connection.FailAsync();
            _lease.OnFailure(_clock.Now);
        }

        OnTimer();
        _hasLease = _lease.IsHeld;
        OnProblem(FindProblem());
        if (_phase == Phase.Ended)
        {
            await _connection.CloseAsync();
        }
    }

    private void OnRenewed(RenewLeaseResponse response, ClaimRoute route)
    {
        CheckLease();
        route.Term = response.Term;
        _isUnsupported = false;
        _unsupportedCount = 0;
        _problem = response.IsValid
            ? "this process or the leader was paused, or the clock was set forward"
            : "the leader has ended the lease";
        _lease.OnResponse(response.IsValid, _clock.Now);
        CheckLease();
        if (response.Rejection.Length > 0 && response.Rejection != _rejection)
        {
            ClaimLog.LeaseRejected(Logger, response.Rejection);
        }

        _rejection = response.Rejection;
        bool isFollowing = _stream is { IsCancellationRequested: false } && _streamTerm == response.Term;
        if (_lease.IsHeld && _phase < Phase.Releasing && !isFollowing)
        {
            _streamTerm = response.Term;
            Mailbox.Observe(FollowAsync(route));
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
            return $"{Describe(overdue)} ignores its stop request";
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
        using var stream = CancellationTokenSource.CreateLinkedTokenSource(route.Closing.Token);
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
        catch (Exception e) when (ClaimConnection.IsCallError(e))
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
