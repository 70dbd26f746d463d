// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Decides whether a host is well, and names the cause if it is not. Deterministic state machine without clock or I/O. Not thread-safe.</summary>
internal sealed class LoadMachine
{
    /// <summary>The delay of the thread pool or of a write from which a host is not well.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);

    // Each change is a line in the log, or a write. So a host is well again, or has another cause, only after some equal samples.
    private const int StableSamples = 5;
    private const double MaxGcShare = 0.5;

    // Threads that are blocked use almost no CPU time. Several busy processes can share the CPUs of a machine.
    private const double BusyCpuShare = 0.25;
    private const double MinRunnableShare = 0.6;
    private const int ThrottledPeriods = 3;

    private Overload _lastCause;
    private int _sameSamples;

    public HostLoad Current { get; private set; } = HostLoad.Well;

    /// <summary>Describes why a process has not run for some time.</summary>
    public static string DescribePause(TimeSpan pause, ProcessUsage used)
    {
        if (used.GcPauseTime >= pause * MaxGcShare)
        {
            return $"the garbage collector paused this process for {Format(used.GcPauseTime)}. Allocate less, or give the host more memory or CPU";
        }

        return used.ThrottledPeriods >= ThrottledPeriods
            ? $"this process did not run for {Format(pause)}, because it reached its CPU limit. Raise the limit"
            : $"this process did not run for {Format(pause)}. A debugger or a signal stopped it, or its machine was suspended or had no CPU for it";
    }

    public void Add(LoadSample sample)
    {
        (Overload cause, string problem) = FindProblem(sample);
        _sameSamples = cause == _lastCause ? Math.Min(_sameSamples + 1, StableSamples) : 1;
        _lastCause = cause;
        bool isAccepted = Current.IsWell || cause == Current.Cause || _sameSamples == StableSamples;
        Current = isAccepted ? new HostLoad(cause, problem, sample) : Current with { Last = sample };
    }

    private static (Overload, string) FindProblem(LoadSample sample)
    {
        ProcessUsage used = sample.Used;
        if (used.GcPauseTime >= sample.Interval * MaxGcShare)
        {
            return (Overload.Memory, DescribePause(used.GcPauseTime, used));
        }

        if (sample.WriteAge >= MaxDelay)
        {
            return (
                Overload.Disk,
                $"a write to the state directory has waited {Format(sample.WriteAge)} for the disk. Check the disk, and what else writes to it"
            );
        }

        if (sample.PoolDelay < MaxDelay)
        {
            return (Overload.None, "");
        }

        string wait = $"work has waited {Format(sample.PoolDelay)} for the thread pool";
        bool isThrottled = used.ThrottledPeriods >= ThrottledPeriods;

        // The CPU time is only a hint: it includes the JIT compiler, and other processes can take the CPU.
        bool needsCpu = used.RunnableShare is { } share
            ? share >= MinRunnableShare
            : isThrottled || used.CpuTime >= sample.Interval * BusyCpuShare;
        if (!needsCpu)
        {
            return (
                Overload.ThreadPool,
                $"{wait}, because code of the application blocks its threads. "
                    + "Use await instead of Result, Wait and Sleep, set UseDedicatedThreads for a job whose handler blocks, "
                    + "or raise the minimum with ThreadPool.SetMinThreads"
            );
        }

        return isThrottled
            ? (Overload.Cpu, $"{wait}, because the process has reached its CPU limit. Raise the limit, or add hosts")
            : (Overload.Cpu, $"{wait}, because its threads use the CPU. Run less work at the same time, or add CPUs or hosts");
    }

    private static string Format(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");
}

/// <summary>One measurement of a host.</summary>
/// <param name="Interval">The time since the last one.</param>
/// <param name="Used">What the process has used in this time.</param>
/// <param name="PoolDelay">How long the last probe has waited for the thread pool, or still waits.</param>
/// <param name="WriteAge">How long the oldest unfinished write to the log has waited.</param>
internal readonly record struct LoadSample(TimeSpan Interval, ProcessUsage Used, TimeSpan PoolDelay, TimeSpan WriteAge);
