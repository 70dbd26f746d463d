// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Stops the container's programs for a snapshot or for the disk guard. They continue once neither needs them stopped.</summary>
/// <param name="isInit">Whether the container's processes are the guest's to stop.</param>
internal sealed class Freezer(bool isInit)
{
    // A process that waits for a device, or for its child after vfork, doesn't stop until that is over.
    private static readonly TimeSpan MaxStopDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    private HashSet<int> _alreadyStopped = [];
    private bool _isPaused;
    private bool _isInterrupted;
    private bool _isHeld;

    public bool IsFrozen { get; private set; }

    /// <summary>Stops every process until <see cref="ResumeAll"/>.</summary>
    public void PauseAll()
    {
        _isPaused = true;
        _ = kill(-1, SIGSTOP);
    }

    public void ResumeAll()
    {
        _isPaused = false;
        _alreadyStopped.Clear();
        if (IsFrozen)
        {
            ContinueAll(static pid => ContainerProcesses.FindOwner(pid) is null);
        }
        else
        {
            _ = kill(-1, SIGCONT);
        }
    }

    /// <summary>Fails the work that the programs are frozen for, because they must run.</summary>
    public void Interrupt()
    {
        _isInterrupted = IsFrozen;
        EventLoop.OnProgress();
    }

    /// <summary>Keeps the programs frozen until a wait ends. Work that needs them frozen runs meanwhile, instead of waiting.</summary>
    public IEnumerable<Pause> Hold(IEnumerable<Pause> wait)
    {
        return FreezeAlone(Wait());

        IEnumerable<Pause> Wait()
        {
            _isHeld = true;
            try
            {
                foreach (Pause pause in wait)
                {
                    yield return pause;
                }
            }
            finally
            {
                _isHeld = false;
            }
        }
    }

    /// <summary>Does some work while no program runs. Other such work waits for its turn.</summary>
    /// <remarks>If a hold ends during the work, its caller learns that, and discards the result.</remarks>
    public IEnumerable<Pause> Freeze(IEnumerable<Pause> work) => _isHeld ? work : FreezeAlone(work);

    private IEnumerable<Pause> FreezeAlone(IEnumerable<Pause> work)
    {
        while (IsFrozen)
        {
            yield return default;
        }

        IsFrozen = true;
        try
        {
            foreach (Pause pause in isInit ? StopPrograms().Concat(work) : work)
            {
                yield return pause;
                if (_isInterrupted)
                {
                    throw new GuestException(GuestError.Aborted, "the sandbox was stopped during the snapshot. Try again");
                }
            }
        }
        finally
        {
            IsFrozen = false;
            _isInterrupted = false;
            EventLoop.OnProgress();
            if (isInit && !_isPaused)
            {
                ContinueAll(pid => !_alreadyStopped.Contains(pid));
            }
        }
    }

    /// <summary>Holds back an operation that changes files, for as long as the programs are frozen.</summary>
    public IEnumerable<Pause> Defer(Func<IEnumerable<Pause>> start)
    {
        while (IsFrozen)
        {
            yield return default;
        }

        foreach (Pause pause in start())
        {
            do
            {
                yield return pause;
            } while (IsFrozen);
        }
    }

    /// <summary>Returns whether a program may be able to write to a file through its memory.</summary>
    public bool MayHaveMappedFiles()
    {
        const int maxBytes = 1 << 20;
        return isInit && ListPrograms().Exists(static pid => ContainerProcesses.FindOwner(pid)?.Run(() => HasMapping(pid)) == true);

        static bool HasMapping(int pid)
        {
            string maps = Descriptor.ReadText($"/proc/{pid}/maps", maxBytes);

            // Any shared mapping counts, because the program can make it writable at will. Its permissions end with an 's'.
            return maps.Length is 0 or >= maxBytes / 2
                || maps.Contains("-s ", StringComparison.Ordinal)
                || maps.Contains("xs ", StringComparison.Ordinal);
        }
    }

    private static List<int> ListPrograms() =>
        ContainerProcesses.ListPids().FindAll(static pid => pid != 1 && pid != getpid() && ContainerProcesses.FindOwner(pid) is not null);

    // Children come first, so that a shell never sees its job stopped.
    private static void ContinueAll(Predicate<int> isChosen)
    {
        List<int> pids = ContainerProcesses.ListPids().FindAll(isChosen);
        pids.Reverse();
        pids.ForEach(static pid => _ = kill(pid, SIGCONT));
    }

    private IEnumerable<Pause> StopPrograms()
    {
        _alreadyStopped = [.. ListPrograms().FindAll(ContainerProcesses.IsStopped)];
        _ = kill(-1, SIGSTOP);

        // The reapers must still report a program that is killed.
        ContinueAll(static pid => ContainerProcesses.FindOwner(pid) is null);
        TimeSpan deadline = EventLoop.Now + MaxStopDelay;
        while (
            ListPrograms().FindAll(static pid => !ContainerProcesses.IsStopped(pid)) is { Count: > 0 } running && EventLoop.Now < deadline
        )
        {
            running.ForEach(static pid => _ = kill(pid, SIGSTOP));
            for (TimeSpan next = EventLoop.Now + PollInterval; !EventLoop.IsDue(next); )
            {
                yield return default;
            }
        }
    }
}
