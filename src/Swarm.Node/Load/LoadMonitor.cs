// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Samples host load once per second on a dedicated thread and feeds it to <see cref="LoadMachine"/>. Thread-safe.</summary>
/// <param name="mailboxes">Creates mailboxes and reads process usage. With a fake clock, the host is never overloaded.</param>
/// <param name="quiescence">Lets a healthy single node stop sampling while nobody reads the samples.</param>
/// <param name="getWriteAge">Returns the age of the oldest pending log write.</param>
/// <param name="logger">Logs changes in overload status.</param>
internal sealed class LoadMonitor(IMailboxFactory mailboxes, Quiescence quiescence, Func<TimeSpan> getWriteAge, ILogger logger)
{
    private const int SamplesBeforeSleep = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly LoadMachine _machine = new();
    private volatile HostLoad _current = HostLoad.Healthy;
    private Mailbox? _pool;
    private ITimer? _timer;
    private long _sampled;
    private ProcessUsage _usage;
    private Probe? _probe;
    private string _pauseReason = "";
    private StallTimes _stalls;
    private int _unreadSamples;
    private bool _isAsleep;

    /// <summary>Gets the latest sample, and resumes sampling if the monitor is asleep.</summary>
    public HostLoad Current
    {
        get
        {
            Wake();
            return _current;
        }
    }

    /// <summary>Gets whether the monitor is running.</summary>
    public bool IsRunning => Volatile.Read(ref _timer) is not null;

    private TimeProvider Time => mailboxes.Time;

    public void Start()
    {
        lock (_gate)
        {
            if (mailboxes.ReadUsage(includeThreads: false) is { } usage)
            {
                Mailbox dedicated = mailboxes.CreateDedicated("load");
                _usage = usage;
                _sampled = Time.GetTimestamp();
                _pool = mailboxes.Create("load-probe");
                _timer = dedicated.Time.CreateTimer(_ => Sample(), null, Interval, Interval);
            }
        }
    }

    public void Stop() => Interlocked.Exchange(ref _timer, null)?.Dispose();

    /// <summary>Takes a sample if one is overdue. After a process pause, the caller may run before the timer fires.</summary>
    public HostLoad Refresh()
    {
        Wake();
        lock (_gate)
        {
            if (IsRunning && Time.GetElapsedTime(_sampled) >= Interval + LoadMachine.MaxDelay)
            {
                Sample();
            }

            return _current;
        }
    }

    private void Wake()
    {
        if (Interlocked.Exchange(ref _unreadSamples, 0) < SamplesBeforeSleep)
        {
            return;
        }

        lock (_gate)
        {
            if (_isAsleep)
            {
                // A new baseline keeps the time asleep from looking like a process pause.
                _isAsleep = false;
                _sampled = Time.GetTimestamp();
                _usage = mailboxes.ReadUsage(includeThreads: false).GetValueOrDefault();
                _probe = null;
                _timer?.Change(Interval, Interval);
            }
        }
    }

    private void Sample()
    {
        lock (_gate)
        {
            long now = Time.GetTimestamp();
            TimeSpan interval = Time.GetElapsedTime(_sampled, now);
            if (_isAsleep || interval < Interval / 2)
            {
                return;
            }

            // Don't attribute a process-wide pause to the thread pool or the disk.
            TimeSpan pause = interval >= Interval + LoadMachine.MaxDelay ? interval : TimeSpan.Zero;
            TimeSpan poolDelay = MeasurePool(now, pause);
            ProcessUsage total = mailboxes.ReadUsage(includeThreads: poolDelay >= LoadMachine.MaxDelay).GetValueOrDefault();
            ProcessUsage used = total with
            {
                CpuTime = total.CpuTime - _usage.CpuTime,
                GcPauseTime = total.GcPauseTime - _usage.GcPauseTime,
                ThrottledPeriods = total.ThrottledPeriods - _usage.ThrottledPeriods,
            };
            _sampled = now;
            _usage = total;
            if (pause > TimeSpan.Zero)
            {
                _pauseReason = LoadMachine.DescribePause(pause - (Interval / 2), used);
                _stalls = _stalls with { Paused = _stalls.Paused + pause, LastPause = now };
            }
            else if (poolDelay >= LoadMachine.MaxDelay)
            {
                _stalls = _stalls with { Blocked = _stalls.Blocked + interval, LastBlock = now };
            }

            _machine.Add(new LoadSample(interval, used, poolDelay, pause > TimeSpan.Zero ? TimeSpan.Zero : getWriteAge()));
            Publish(_machine.Current with { Stalls = _stalls, LastPauseReason = _pauseReason });

            // Registering before counting ensures that a concurrent Wake either resets the count or sees it and waits for the lock.
            if (_current.IsHealthy && quiescence.TrySleep(Wake) && Interlocked.Increment(ref _unreadSamples) >= SamplesBeforeSleep)
            {
                _isAsleep = true;
                _timer?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private TimeSpan MeasurePool(long now, TimeSpan pause)
    {
        TimeSpan delay = TimeSpan.Zero;
        if (_probe is { } last)
        {
            last.Paused += pause;
            long ran = Volatile.Read(ref last.Ran);
            delay = Time.GetElapsedTime(last.Posted, ran == 0 ? now : ran) - last.Paused;
            _probe = ran == 0 ? last : null;
        }

        if (_probe is null)
        {
            var next = new Probe(now);
            _probe = next;
            _pool!.Post(() => Volatile.Write(ref next.Ran, Time.GetTimestamp()));
        }

        return delay > TimeSpan.Zero ? delay : TimeSpan.Zero;
    }

    private void Publish(HostLoad load)
    {
        Overload before = _current.Cause;
        _current = load;
        if (load.Cause == before)
        {
            return;
        }

        if (load.IsHealthy)
        {
            LoadLog.HostRecovered(logger);
        }
        else
        {
            LoadLog.HostOverloaded(logger, load.Problem);
        }
    }

    private sealed class Probe(long posted)
    {
        public long Ran;

        public long Posted => posted;

        public TimeSpan Paused { get; set; }
    }
}

/// <summary>The time for which the application was stalled, with a resolution of about one second.</summary>
/// <param name="Paused">The total time the process was paused.</param>
/// <param name="Blocked">The total time the thread pool was starved.</param>
/// <param name="LastPause">The timestamp at which the last pause ended, or null if there was none.</param>
/// <param name="LastBlock">The timestamp at which the thread pool was last starved, or null if it never was.</param>
internal readonly record struct StallTimes(TimeSpan Paused, TimeSpan Blocked, long? LastPause, long? LastBlock);

/// <summary>Log messages about host load. Event IDs and names are part of the public contract.</summary>
internal static partial class LoadLog
{
    [LoggerMessage(EventId = 73, Level = LogLevel.Warning, Message = "this host is overloaded: {Problem}")]
    public static partial void HostOverloaded(ILogger logger, string problem);

    [LoggerMessage(EventId = 74, Level = LogLevel.Information, Message = "this host is no longer overloaded")]
    public static partial void HostRecovered(ILogger logger);
}
