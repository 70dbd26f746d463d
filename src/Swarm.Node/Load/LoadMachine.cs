// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Determines whether a host is overloaded, and why. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
internal sealed class LoadMachine
{
    /// <summary>The thread pool or disk write delay at which a host is considered overloaded.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);

    // Every change causes a log message or a write, so several consecutive samples must agree before an overload clears or changes cause.
    private const int StableSamples = 5;
    private const double MaxGcShare = 0.5;

    // The threshold is low because blocked threads use almost no CPU, while a busy process may be sharing the CPUs with others.
    private const double BusyCpuShare = 0.25;
    private const double MinRunnableShare = 0.6;
    private const int ThrottledPeriods = 3;

    private Overload _lastCause;
    private int _sameSamples;

    public HostLoad Current { get; private set; } = HostLoad.Healthy;

    /// <summary>Describes the likely cause of a process pause.</summary>
    public static string DescribePause(TimeSpan pause, ProcessUsage used)
    {
        if (used.GcPauseTime >= pause * MaxGcShare)
        {
            return $"the garbage collector paused this process for {Format(used.GcPauseTime)}. "
                + "Reduce allocations, or give the host more memory or CPU";
        }

        return used.ThrottledPeriods >= ThrottledPeriods
            ? $"this process was paused for {Format(pause)} because it reached its CPU limit. Raise the limit"
            : $"this process was paused for {Format(pause)}. "
                + "A debugger or signal stopped it, or the machine was suspended or starved of CPU";
    }

    public void Add(LoadSample sample)
    {
        (Overload cause, string problem) = FindProblem(sample);
        _sameSamples = cause == _lastCause ? Math.Min(_sameSamples + 1, StableSamples) : 1;
        _lastCause = cause;
        bool isAccepted = Current.IsHealthy || cause == Current.Cause || _sameSamples == StableSamples;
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
                $"a write to the state directory has been waiting {Format(sample.WriteAge)} for the disk. "
                    + "Check the disk and what else is writing to it"
            );
        }

        if (sample.PoolDelay < MaxDelay)
        {
            return (Overload.None, "");
        }

        string wait = $"work has been waiting {Format(sample.PoolDelay)} for the thread pool";
        bool isThrottled = used.ThrottledPeriods >= ThrottledPeriods;

        // CPU time is only a fallback: it includes JIT compilation, and other processes may be competing for the CPU.
        bool needsCpu = used.RunnableShare is { } share
            ? share >= MinRunnableShare
            : isThrottled || used.CpuTime >= sample.Interval * BusyCpuShare;
        if (!needsCpu)
        {
            return (
                Overload.ThreadPool,
                $"{wait} because application code is blocking its threads. "
                    + "Use await instead of Result, Wait and Sleep, set UseDedicatedThreads for jobs whose handlers block, "
                    + "or raise the minimum with ThreadPool.SetMinThreads"
            );
        }

        return isThrottled
            ? (Overload.Cpu, $"{wait} because the process has reached its CPU limit. Raise the limit, or add hosts")
            : (Overload.Cpu, $"{wait} because its threads are CPU-bound. Reduce concurrency, or add CPUs or hosts");
    }

    private static string Format(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");
}

/// <summary>A single measurement of host load.</summary>
/// <param name="Interval">The time since the previous sample.</param>
/// <param name="Used">The process's resource usage during the interval.</param>
/// <param name="PoolDelay">How long the latest probe waited, or has been waiting, for the thread pool.</param>
/// <param name="WriteAge">The age of the oldest pending log write.</param>
internal readonly record struct LoadSample(TimeSpan Interval, ProcessUsage Used, TimeSpan PoolDelay, TimeSpan WriteAge);
