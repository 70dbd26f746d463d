// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>
/// Keeps the container from filling the node's disks. Each time a low disk loses more space, the guard pauses the programs and measures the
/// container's files. If they have grown, the programs are evicted. README.md explains the design.
/// </summary>
/// <param name="evict">Kills programs, given the reason and whether an earlier eviction has not helped.</param>
internal sealed class DiskGuard(List<Disk> disks, long createdAt, Freezer freezer, Action<string, bool> evict)
{
    // The guard sleeps for as long as a writer of this speed would need to pass the next threshold.
    private const double MaxBytesPerSecond = 4e9;

    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan FullDiskInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MeasurementTimeout = TimeSpan.FromMinutes(1);

    // Pausing and resuming a few hundred processes costs them less than this.
    private static readonly TimeSpan IdleCpuTime = TimeSpan.FromMilliseconds(5);

    private IEnumerator<Pause>? _check;
    private TimeSpan _nextSample;

    // The disk that the programs are paused for, and its free space and their CPU time at that moment.
    private (Disk Disk, long Free, TimeSpan Cpu)? _pause;

    // Whether a program has started since the others were paused.
    private bool _hasNewProgram;

    public List<Disk> Disks => disks;

    /// <summary>Gets whether files are being measured, which a new program would disturb.</summary>
    public bool IsChecking => _check is not null;

    /// <summary>Gets whether a program that starts now may write to files.</summary>
    public bool MayWrite => _pause is null && !disks.Exists(static disk => disk.HasEvicted || disk.Free < disk.Floor);

    public void Step(bool hasPrograms)
    {
        if (Watchdog.HasPausedPrograms())
        {
            Sample();
            ResumeUnlessPaused();
        }

        if (!hasPrograms)
        {
            Watchdog.SetDeadline(null);
        }
        else if (EventLoop.IsDue(_nextSample))
        {
            Sample();
        }

        if (_check is not null)
        {
            EventLoop.OnProgress();
            _check = _check.MoveNext() ? _check : null;
        }
    }

    /// <summary>Reads the free space now, and starts a check if one is due.</summary>
    /// <param name="wantsToWrite">Whether to check an evicted container too, which may have deleted files since.</param>
    public void Sample(bool wantsToWrite = false)
    {
        TimeSpan interval = MaxInterval;
        foreach (Disk disk in disks)
        {
            disk.Sample();
            interval = GetInterval(disk) < interval ? GetInterval(disk) : interval;
        }

        if (_pause is { } pause)
        {
            WatchPause(pause.Disk, pause.Free, pause.Cpu);
        }

        bool IsDue(Disk disk) => disk.Free < disk.Threshold || (wantsToWrite && disk.HasEvicted && disk.Free >= disk.Floor);
        if (_pause is null && _check is null && disks.Find(IsDue) is { } low)
        {
            PauseFor(low);
            low.Mark = low.Free;
            _check = Check(low).GetEnumerator();
            EventLoop.OnProgress();
        }

        _nextSample = EventLoop.Now + interval;
        Watchdog.SetDeadline(interval);
        _ = EventLoop.IsDue(_nextSample);
    }

    public void OnProgramStarted() => _hasNewProgram = true;

    /// <summary>Gets how much <see cref="Limit"/> would let a restore add to a volume.</summary>
    public static long MeasureRoom(string mount)
    {
        using Descriptor directory = Descriptor.Open(LibC.AT_FDCWD, LibC.ToNative(mount), LibC.O_PATH)!;
        Disk? own = Disk.FindAll(hasQuota: false).Find(disk => disk.Contains(directory));

        // These compress, so files can fit in less than their size.
        bool compresses = MountInfo.Read().Exists(f => MountInfo.GetPath(f) == mount && f[Array.IndexOf(f, "-") + 1] is "zfs" or "btrfs");
        return compresses || own is null ? long.MaxValue : own.Free - GetMinimum(own, replacesFiles: true);
    }

    /// <summary>Fails an upload that would use the reserve. The guest writes those itself, so pausing programs wouldn't help.</summary>
    /// <param name="replacesFiles">Whether it begins by deleting files. It may then use that space, however full the disk is.</param>
    public IEnumerable<Pause> Limit(IEnumerable<Pause> upload, bool replacesFiles = false)
    {
        disks.ForEach(static disk => disk.Sample());
        List<long> minimums = disks.ConvertAll(disk => GetMinimum(disk, replacesFiles));
        RequireRoom();
        foreach (Pause pause in upload)
        {
            yield return pause;
            RequireRoom();
        }

        void RequireRoom()
        {
            for (int i = 0; i < disks.Count; i++)
            {
                disks[i].Sample();
                if (disks[i].Free < minimums[i])
                {
                    string message =
                        $"cannot write files: no space left on the node's disk, which keeps {disks[i].Reserve >> 20} MiB free. "
                        + "Delete files, or free space on the node";
                    throw new GuestException(GuestError.ResourceExhausted, message);
                }
            }
        }
    }

    private static long GetMinimum(Disk disk, bool replacesFiles)
    {
        long usual = Math.Max(disk.Floor, Math.Min(disk.Reserve, disk.Free) - (disk.Allowance / 2));

        // The same files can take a few more blocks the second time.
        return replacesFiles ? Math.Min(usual, disk.Free - Math.Min(disk.Free / 2, 1 << 20)) : usual;
    }

    private static TimeSpan GetInterval(Disk disk)
    {
        // There is nothing left to protect, and every container on the node would otherwise keep a CPU busy.
        if (disk.Free < disk.Floor / 4)
        {
            return FullDiskInterval;
        }

        long bytes = Math.Max(0, disk.Free - disk.Threshold) + (Math.Min(disk.Free, disk.Reserve) / 8);
        TimeSpan interval = TimeSpan.FromSeconds(bytes / MaxBytesPerSecond);
        return interval > MinInterval ? interval : MinInterval;
    }

    private static bool CouldHaveWritten(long bytes, TimeSpan cpuBefore)
    {
        TimeSpan used = ContainerCgroup.ProgramCpuTime - cpuBefore;
        return used > IdleCpuTime && used.TotalSeconds * MaxBytesPerSecond > bytes;
    }

    private void PauseFor(Disk disk)
    {
        freezer.PauseAll();
        _pause = (disk, disk.Free, ContainerCgroup.ProgramCpuTime);
        _hasNewProgram = false;
    }

    // SIGSTOP doesn't interrupt one huge write, and a program can arrange for its own SIGCONT.
    private void WatchPause(Disk disk, long free, TimeSpan cpu)
    {
        bool isSuspect = free - disk.Free > disk.Allowance && CouldHaveWritten(disk.Allowance, cpu);
        if (isSuspect && _hasNewProgram)
        {
            // The CPU time may be that of the new program, which can't write. Only what follows a pause of all of them is evidence.
            PauseFor(disk);
        }
        else if (isSuspect)
        {
            _check?.Dispose();
            _check = null;
            Evict(disk, "it kept writing", new Eviction(disk.Baseline, disk.Baseline is null ? free : disk.Reserve));
        }
        else if (_check is null && disk.Free >= 2 * disk.Floor)
        {
            Resume();
        }
    }

    private IEnumerable<Pause> Check(Disk disk)
    {
        UsedSpace usage = disk.BeginMeasurement(createdAt);
        TimeSpan deadline = EventLoop.Now + MeasurementTimeout;
        bool isComplete = true;
        foreach (Pause pause in usage.Measure())
        {
            isComplete = EventLoop.Now < deadline;
            if (!isComplete)
            {
                break;
            }

            yield return pause;
        }

        // The allowance shrinks when others write, which must not evict a container that has stopped.
        long growth = usage.Bytes - disk.Baseline ?? 0;
        if (growth > disk.Allowance && usage.Bytes > disk.Size)
        {
            Evict(disk, $"its files grew by {(growth + (1 << 20) - 1) >> 20} MiB", new Eviction(disk.Baseline, disk.Reserve));
            disk.Baseline = usage.Bytes;
            disk.Size = usage.Bytes;
            yield break;
        }

        if (isComplete)
        {
            disk.Baseline = Math.Min(usage.Bytes, disk.Baseline ?? long.MaxValue);
            disk.Size = usage.Bytes;
            if (disk.Eviction?.Baseline is { } original && usage.Bytes - original <= disk.Allowance)
            {
                // Keep the original baseline, or each eviction would earn another allowance.
                disk.Baseline = Math.Min(usage.Bytes, original);
                disk.Eviction = null;
            }
        }

        // Hostile code can hide a file from any measurement, but not from the kernel's counters. They are no proof, so it only
        // stays paused.
        if (
            disk.ActivityAtFloor is { } before
            && CouldHaveWritten(disk.Allowance, before.CpuTime)
            && !Activity.Read(disk).HasWrittenLess(disk.Allowance / 2, before)
        )
        {
            yield break;
        }

        if (disk.Free < disk.Floor)
        {
            disk.ActivityAtFloor ??= Activity.Read(disk);
        }

        Resume();
    }

    private void Evict(Disk disk, string cause, Eviction eviction)
    {
        string remedy = $"Delete files to write again. Below {disk.Floor >> 20} MiB, also free space on the node";
        evict($"{cause} while the node's disk had less than {disk.Reserve >> 20} MiB free. {remedy}", disk.HasEvicted);
        disk.Eviction ??= eviction;
        disk.Mark = disk.Free;
        Resume();
    }

    private void Resume()
    {
        _pause = null;
        ResumeUnlessPaused();
    }

    private void ResumeUnlessPaused()
    {
        if (_pause is null)
        {
            freezer.ResumeAll();
        }
    }
}
