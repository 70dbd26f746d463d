// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Reports activity to the leader while a sandbox is in use, as often as its idle timeout or lifetime needs. Thread-safe.</summary>
internal sealed class IdleRenewer(SandboxSession session)
{
    private const int RenewalsPerTimeout = 8;

    private readonly Lock _gate = new();
    private int _users;
    private bool _isRenewing;

    public IDisposable Acquire()
    {
        bool wasRenewing;
        lock (_gate)
        {
            _users++;
            wasRenewing = _isRenewing;
            _isRenewing = true;
        }

        if (!wasRenewing && GetPeriod() is { } period)
        {
            _ = RenewAsync(period);
        }

        return new Use(this);
    }

    private TimeSpan? GetPeriod()
    {
        TimeSpan? idle = session.Info.IdleTimeout?.ToTimeSpan() / RenewalsPerTimeout;
        bool renewsLifetime = session.Info is { HasDefaultLifetime: true, CanSuspend: false };
        return !renewsLifetime || idle < TaskSettings.LifetimeRenewalPeriod ? idle : TaskSettings.LifetimeRenewalPeriod;
    }

    // The leader adds two periods to the timeout, which covers any use between renewals.
    private async Task RenewAsync(TimeSpan period)
    {
        bool exists = true;
        do
        {
            try
            {
                await session.RenewAsync(lifetime: null, CancellationToken.None);
            }
            catch (Exception e)
            {
                // The operation that is using the sandbox reports the failure.
                exists = e is not (SandboxStoppedException or ObjectDisposedException);
            }

            await Task.Delay(period, session.Calls.Time, CancellationToken.None);
        } while (exists && ShouldContinue());
    }

    private bool ShouldContinue()
    {
        lock (_gate)
        {
            _isRenewing = _users > 0;
            return _isRenewing;
        }
    }

    private sealed class Use(IdleRenewer owner) : IDisposable
    {
        private bool _isDisposed;

        public void Dispose()
        {
            lock (owner._gate)
            {
                owner._users -= _isDisposed ? 0 : 1;
                _isDisposed = true;
            }
        }
    }
}
