// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

// Suspends lease renewals while the host of a single-node cluster is idle.
internal sealed partial class ClaimRunner
{
    // Renewals also fetch the cluster's problems, which the leader caches for a second.
    private const int RenewalsBeforeSleep = 5;

    private readonly Lock _sleepGate = new();
    private int _quietRenewals;

    /// <summary>Gets whether renewals have stopped until the next call to <see cref="Wake"/>.</summary>
    public bool IsAsleep { get; private set; }

    private bool IsIdle =>
        _phase == Phase.Running
        && _lease is { IsHeld: true, Failures: 0 }
        && !_hasReportedStarting
        && _stream is { IsCancellationRequested: false }
        && _healthProblem.Length == 0
        && _calls.IsEmpty
        && Reports.IsEmpty
        && _runs.IsIdle
        && Host?.Load.Cause == Overload.None
        && IsAlone(_lease.LeaseId);

    /// <summary>Resumes renewals and health checks, or postpones sleep if they are still running. Thread-safe.</summary>
    public void Wake()
    {
        lock (_sleepGate)
        {
            _quietRenewals = 0;
            if (!IsAsleep)
            {
                return;
            }

            // This cannot wait for the mailbox: the caller may be about to publish the commit that admits a second node.
            IsAsleep = false;
            _deadline.OnWake(_times.StopAfter);
            _longDeadline.OnWake(_times.Long.StopAfter);
        }

        Mailbox.Post(PostStep);
    }

    // Wake resets the count, so a positive count means that a call to Wake is still to come.
    private void CountQuietRenewal()
    {
        lock (_sleepGate)
        {
            _quietRenewals = Host?.TrySleep(Wake) == true ? Math.Min(_quietRenewals + 1, RenewalsBeforeSleep) : 0;
        }
    }

    private bool TrySleep()
    {
        lock (_sleepGate)
        {
            if (_quietRenewals == RenewalsBeforeSleep && !IsIdle)
            {
                _quietRenewals = 0;
            }

            IsAsleep = _quietRenewals == RenewalsBeforeSleep;
            return IsAsleep;
        }
    }
}
