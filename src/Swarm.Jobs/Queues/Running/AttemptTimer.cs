// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Enforces an attempt's timeout, excluding time during which the application was unable to run. Thread-safe.</summary>
internal sealed class AttemptTimer : IDisposable
{
    private readonly ClaimRun _run;
    private readonly ClaimRunner _runner;
    private readonly TimeSpan _timeout;
    private readonly long _started;
    private readonly HostLoad? _before;
    private readonly ITimer _timer;

    public AttemptTimer(ClaimRun run, ClaimRunner runner, TimeSpan timeout)
    {
        _run = run;
        _runner = runner;
        _timeout = timeout;
        _before = runner.Host?.RefreshLoad();
        _started = runner.Mailbox.Time.GetTimestamp();
        _timer = runner.Mailbox.Time.CreateTimer(_ => runner.Mailbox.Post(Check), null, timeout, Timeout.InfiniteTimeSpan);
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        HostLoad? now = _runner.Host?.RefreshLoad();

        // Cap the allowance for thread pool starvation, because the handler itself may be causing it.
        TimeSpan blocked = (now?.TotalBlocked - _before?.TotalBlocked) ?? TimeSpan.Zero;
        TimeSpan paused = (now?.TotalPaused - _before?.TotalPaused) ?? TimeSpan.Zero;
        TimeSpan lost = paused + (blocked < LeaseTimes.MaxStarvation ? blocked : LeaseTimes.MaxStarvation);
        TimeSpan left = _timeout + lost - _runner.Mailbox.Time.GetElapsedTime(_started);
        if (lost > TimeSpan.Zero && left > TimeSpan.Zero)
        {
            _timer.Change(left, Timeout.InfiniteTimeSpan);
        }
        else
        {
            _runner.OnTimeout(_run);
        }
    }
}
