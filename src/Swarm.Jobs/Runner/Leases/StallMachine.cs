// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>
/// Detects a host that is alive but not making progress. If renewals succeed while assignments or reports are stuck, the host gives up its
/// lease and backs off (Huang et al., "Gray Failure", HotOS 2017). A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>Stall time accrues only while the leader is keeping up, so slow disks or an election don't cost the host its lease.</remarks>
internal sealed class StallMachine(LeaseTimes times)
{
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(5);

    private readonly Flow _assignments = new();
    private readonly Flow _reports = new();
    private DateTimeOffset _lastRenewal;
    private DateTimeOffset _backoffEnd;
    private ulong _term;
    private int _stalls;

    /// <summary>Gets whether the host must do without a lease for now.</summary>
    public bool IsBackingOff => Problem.Length > 0;

    /// <summary>Gets what was stuck. Empty unless the host is backing off.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>Checks whether the host has made progress since the previous renewal.</summary>
    /// <param name="response">The response to the renewal.</param>
    /// <param name="progress">The host's current progress.</param>
    /// <returns>True if the host must give up its lease now.</returns>
    public bool OnRenewed(RenewLeaseResponse response, HostProgress progress, DateTimeOffset now)
    {
        // A long gap means a pause or an outage, which held up the renewals just as much.
        TimeSpan elapsed = TimeSpan.FromTicks(Math.Min((now - _lastRenewal).Ticks, times.MaxStall.Ticks / 2));
        bool counts = response.IsValid && !response.IsBusy && response.Term == _term;
        _lastRenewal = now;
        _term = response.Term;
        _assignments.Update(counts && progress.StreamIndex < response.AssignedIndex, progress.StreamMessages, elapsed);
        _reports.Update(counts && progress.HasReports, progress.ReportResponses, elapsed);
        if (IsBackingOff)
        {
            // With a new lease, the host would keep the long jobs whose results it cannot deliver.
            Problem = now < _backoffEnd || progress.HasReports ? Problem : "";
            return false;
        }

        if (_assignments.StuckFor < times.MaxStall && _reports.StuckFor < times.MaxStall)
        {
            return false;
        }

        _stalls = now - _backoffEnd > MaxBackoff ? 1 : _stalls + 1;
        _backoffEnd = now + ExponentialBackoff.GetDelay(2 * times.Duration, MaxBackoff, _stalls);
        Problem = _reports.StuckFor >= times.MaxStall ? "its reports did not reach the leader" : "its assignments did not arrive";
        return true;
    }

    private sealed class Flow
    {
        private long? _waitingAt;

        public TimeSpan StuckFor { get; private set; }

        public void Update(bool isWaiting, long position, TimeSpan elapsed)
        {
            StuckFor = isWaiting && position == _waitingAt ? StuckFor + elapsed : TimeSpan.Zero;
            _waitingAt = isWaiting ? position : null;
        }
    }
}

/// <summary>A host's progress in receiving and reporting work.</summary>
/// <param name="StreamIndex">The log index of the last message on its claim stream.</param>
/// <param name="StreamMessages">The number of stream messages that it has received.</param>
/// <param name="HasReports">Whether any report is waiting for the leader.</param>
/// <param name="ReportResponses">The number of responses to its reports.</param>
internal readonly record struct HostProgress(ulong StreamIndex, long StreamMessages, bool HasReports, long ReportResponses);
