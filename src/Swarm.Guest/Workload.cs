// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Everything that outlives a session: the task's settings, its programs and the guest's lease.</summary>
internal sealed class Workload(bool isInit)
{
    private const int MaxPrograms = 512;

    // A guest that was started by a late request never gets its settings.
    private static readonly TimeSpan FirstLease = TimeSpan.FromMinutes(2);

    // Nobody is likely to come for the result of a program that timed out while its node was gone.
    private static readonly TimeSpan LeaseAfterTimeout = TimeSpan.FromSeconds(30);

    // Shorter than the time that a node waits for a start.
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(15);

    // A resumed sandbox whose main program is evicted this soon would never run for long enough to delete its files.
    private static readonly TimeSpan EarlyEviction = TimeSpan.FromMinutes(1);

    private readonly List<ChildProgram> _programs = [];
    private readonly MainLog _log = new();
    private readonly Freezer _freezer = new(isInit);
    private GuestSettings? _settings;
    private FileOperations? _files;
    private DiskGuard? _disks;
    private AllocationGate? _allocations;
    private Account? _account;
    private Descriptor? _proxy;
    private ChildProgram? _main;
    private TimeSpan _lease = FirstLease;
    private TimeSpan _expiry = FirstLease;
    private TimeSpan? _graceEnd;
    private bool _hasRunCommands;
    private bool _isRestored;
    private bool _isStarted;
    private bool _isStopping;
    private bool _isStopped;

    public bool IsInit => isInit;

    public bool IsConfigured => _files is not null;

    public bool HasTimedOut => _main?.HasTimedOut == true;

    /// <summary>Gets whether the guest must exit. A main program with a timeout always gets all of its time.</summary>
    public bool HasExpired => IsLeaseOver && (_isStopped || GracePeriod == TimeSpan.Zero);

    private bool IsLeaseOver => !IsTimeLimited && EventLoop.IsDue(_expiry);

    private TimeSpan GracePeriod => _settings?.GracePeriod ?? default;

    private bool IsResumed => _settings?.CreatedAt > 0 || _isRestored;

    private bool HasPrograms => _programs.Exists(static program => program.HasTree);

    private bool HasMainEnded =>
        _main is { Request.IsEssential: true } main
        && (main.HasExited || main.HasTimedOut)
        && !(IsResumed && main.HasExited && main.Eviction.Length > 0 && main.Exit.RunTime < EarlyEviction);

    private bool IsTimeLimited => !_isStopped && _main?.Request.Timeout > TimeSpan.Zero;

    private FileOperations Files => _files ?? throw Restarted();

    public void Step()
    {
        _programs.ForEach(static program => program.Step());
        _programs.RemoveAll(static program => program.IsGone);
        _disks?.Step(HasPrograms);
        _allocations?.Step();
        if (!_isStopping && (HasMainEnded || (GracePeriod > TimeSpan.Zero && IsLeaseOver)))
        {
            BeginStop(GracePeriod);
        }

        if (_isStopping && !_isStopped)
        {
            StepStop();
        }
    }

    public void OnSessionEnded() => _programs.FindAll(static program => program.Request.IsTransient).ForEach(static p => p.Release());

    public IEnumerable<Pause> Serve(Operation operation, Reader arguments, Channel channel)
    {
        switch (operation)
        {
            case Operation.Configure:
                Configure(GuestSettings.Read(arguments));
                return [];
            case Operation.Renew:
                _lease = arguments.Time();
                _expiry = EventLoop.Now + _lease;
                channel.Result = new Writer().Add(MeasureEngineFiles()).Add(MeasureFreeSpace());
                return [];
            case Operation.Start:
                return Start(ProgramRequest.Read(arguments));
            case Operation.Wait when arguments.Flag():
                return WaitUntilStopping();
            case Operation.Wait:
                return WaitUntilStopped(channel);
            case Operation.Stop:
                BeginStop(TimeSpan.Zero);
                return WaitUntilStopped(channel);
            case Operation.AskToStop:
                BeginStop(arguments.Time());
                return WaitUntilStopped(channel);
            case Operation.Evict:
                Evict(arguments.Text(), arguments.Flag());
                return [];
            case Operation.Find:
                string id = arguments.Text();
                channel.Result = new Writer().Add(id == GuestProtocol.Main ? _isStarted : Find(id) is not null);
                return [];
            case Operation.ReadLog:
                return _log.Serve(arguments.Flag(), () => _isStopped && _main?.IsDrained != false, channel);
            case Operation.Connect:
                return Tunnel.Serve((int)arguments.Number(), channel);
            case Operation.Accept:
                return Tunnel.Accept(_proxy ?? throw Restarted(), channel);
            case Operation.WriteFiles:
                // No untrusted code has run before the start, so input files can go anywhere.
                IEnumerable<Pause> upload = Files.Write(isTrusted: !_isStarted && !IsResumed, channel);
                return _freezer.Defer(() => _disks!.Limit(upload));
            case Operation.WriteSecret when !_isStarted:
                SecretFiles.Write(SecretPart.Read(arguments));
                return [];
            case Operation.WriteSecret:
                // A node that has restarted can repeat the task's preparation.
                return [];
            case Operation.ReadFiles:
                return Files.Read(arguments.Text(), (int)arguments.Number(), arguments.Flag(), channel);
            case Operation.Move:
                return _freezer.Defer(() =>
                {
                    Files.Move(arguments.Text(), arguments.Text());
                    return [];
                });
            case Operation.Delete:
                return _freezer.Defer(() => Files.Delete(arguments.Text(), arguments.Flag()));
            case Operation.Capture:
                return new ArchiveOperations(_freezer).Capture(FileSetSpec.Read(arguments), arguments.Flag(), channel);
            case Operation.Restore:
                return Restore(FileSetSpec.Read(arguments), channel);
            case Operation.FindOverlay:
                channel.Result = new Writer().Add(MountInfo.Read().Exists(MountInfo.IsRuntimeOverlay));
                return [];
            case Operation.IndexFiles:
                return ArchiveOperations.Index(FileSetSpec.Read(arguments), channel);
            case Operation.MeasureFiles:
                return ArchiveOperations.Measure(FileSetSpec.Read(arguments), channel);
            case Operation.Freeze:
                return new ArchiveOperations(_freezer).Freeze(FileSetSpec.Read(arguments), channel);
            case Operation.MeasureRoom:
                channel.Result = new Writer().Add(DiskGuard.MeasureRoom(arguments.Text()));
                return [];
            case Operation.MeasureDisk:
                return FileOperations.MeasureDisk(_settings?.CreatedAt ?? 0, channel);
            case Operation.Sync:
                FileOperations.Sync();
                return [];
            case >= Operation.ReadOutput and <= Operation.Release:
                ChildProgram program = Find(arguments.Text()) ?? throw new GuestException(GuestError.NotFound, "the program is unknown");
                return program.Serve(operation, arguments, channel);
            default:
                throw new GuestException(GuestError.Unimplemented, "the sandbox was created by an older version. Create a new one");
        }
    }

    private ChildProgram? Find(string id) => _programs.Find(program => program.Request.Id == id && !program.IsReleased);

    private void Configure(GuestSettings settings)
    {
        if (IsConfigured)
        {
            return;
        }

        if (_settings is null)
        {
            Launcher.Initialize();
            Account.Isolate(settings.BorrowedCapabilities, isSealed: true);
            if (!Account.CanTrace)
            {
                SyscallFilter.DenyExitTracing();
            }

            long createdAt =
                settings.CreatedAt > 0 ? settings.CreatedAt : (TimeProvider.System.GetUtcNow() - EventLoop.Now).ToUnixTimeSeconds();
            _disks = new DiskGuard(Disk.FindAll(settings.HasQuota), createdAt - 1, _freezer, Evict);
            if (_disks.Disks.Count > 0 && SyscallFilter.InterceptAllocations() is { } listener)
            {
                _allocations = new AllocationGate(listener, _disks);
            }

            _settings = settings;
        }

        // Root could otherwise fill the engine's disk through these. They are read-only if the root file system is.
        foreach (string path in settings.EngineFiles)
        {
            _ = fchownat(AT_FDCWD, ToNative(path), Account.GuestId, Account.GuestId, AT_SYMLINK_NOFOLLOW);
        }

        // Podman's root directory has the mode 555, which stops even root without CAP_DAC_OVERRIDE. Docker's has 755.
        const int ownerCanWrite = 0b010_000_000;
        using Descriptor? root = Descriptor.Open(AT_FDCWD, ToNative("/"), O_DIRECTORY);
        if (root is not null && FileStatus.Of(root.Fd) is { } status && (status.Mode & ownerCanWrite) == 0)
        {
            _ = fchmod(root.Fd, (int)status.Mode | ownerCanWrite);
        }

        // The port stays open while the node is away, so programs wait for it instead of failing.
        if (settings.HasProxy)
        {
            _proxy ??= Tunnel.Listen(GuestProtocol.ProxyPort);
        }

        _lease = settings.Lease;
        _expiry = EventLoop.Now + _lease;
        ResolveUser(settings);
    }

    private void ResolveUser(GuestSettings settings)
    {
        _account = Account.Resolve(settings.User, settings.Groups);
        _files = new FileOperations(_account, settings.Directory, isResumed: settings.CreatedAt > 0 || _isRestored);
    }

    // Afterward, the files are as untrusted as those of a resumed container, and they may define the user differently.
    private IEnumerable<Pause> Restore(FileSetSpec set, Channel channel)
    {
        _isRestored = true;
        _disks ??= new DiskGuard(Disk.FindAll(hasQuota: false), createdAt: 0, _freezer, Evict);
        foreach (Pause pause in new ArchiveOperations(_freezer).Restore(set, _disks, channel))
        {
            yield return pause;
        }

        if (IsConfigured)
        {
            ResolveUser(_settings!);
        }
    }

    private long MeasureEngineFiles()
    {
        long bytes = 0;
        foreach (string path in _settings?.EngineFiles ?? [])
        {
            // Space can be allocated without changing a file's length.
            FileStatus status = FileStatus.Of(AT_FDCWD, ToNative(path)) ?? default;
            bytes += Math.Max(status.Length, status.AllocatedBytes);
        }

        return bytes;
    }

    private static long MeasureFreeSpace()
    {
        using Descriptor? root = Descriptor.Open(AT_FDCWD, ToNative("/"), O_PATH);
        FileSystemStatus status = root is null ? default : FileSystemStatus.Of(root);
        return status.AvailableBlocks * status.BlockBytes;
    }

    // The sandbox may stop with its main program, so that goes only if it is alone, or if killing the commands has not helped.
    private void Evict(string reason, bool isRepeated)
    {
        bool sparesMain = _hasRunCommands && !isRepeated;
        _programs.FindAll(program => program != _main || !sparesMain).ForEach(program => program.Evict(reason));
    }

    private static GuestException Restarted() => new(GuestError.FailedPrecondition, "the container was restarted");

    private IEnumerable<Pause> Start(ProgramRequest request)
    {
        if (_files is null)
        {
            throw Restarted();
        }

        _disks!.Sample(wantsToWrite: true);
        TimeSpan deadline = EventLoop.Now + MaxStartDelay;
        while ((_disks.IsChecking || _freezer.IsFrozen) && !EventLoop.IsDue(deadline))
        {
            yield return default;
        }

        bool isMain = request.Id == GuestProtocol.Main;
        ChildProgram? program = Find(request.Id);
        if (program is null && (_isStopping || !(isMain || _isStarted)))
        {
            throw new GuestException(GuestError.FailedPrecondition, "the task is not running");
        }

        if (program is null && _freezer.IsFrozen)
        {
            throw new GuestException(GuestError.Aborted, "the sandbox is paused for a snapshot. Try again when that is done");
        }

        _isStarted = true;
        if (isMain && _settings!.Command.Length == 0)
        {
            yield break;
        }

        // The restriction can't be lifted, and a resumed sandbox needs its main program to reach its files.
        request = request with { IsReadOnly = (request.IsReadOnly || !_disks.MayWrite) && !(isMain && IsResumed) };
        program ??= Launch(isMain ? request with { Command = _settings!.Command } : request);
        foreach (Pause pause in program.WaitUntilStarted())
        {
            yield return pause;
        }
    }

    private ChildProgram Launch(ProgramRequest request)
    {
        // A node releases each program once it has stored the result, unless it crashes just then.
        if (_programs.Count >= MaxPrograms)
        {
            _programs.Find(program => program != _main && program.HasExited && !program.IsReleased)?.Release();
        }

        Account account = request.User.Length > 0 ? Account.Resolve(request.User, _settings!.Groups) : _account!;
        bool isMain = request.Id == GuestProtocol.Main;

        // A command that runs elsewhere may be about to put something else in that directory's place.
        string directory = Path.Combine(_settings!.Directory, request.Directory);
        if (directory.TrimEnd('/') == _settings.Directory.TrimEnd('/') || !Path.IsPathRooted(request.Directory))
        {
            Files.RecreateWorkingDirectory();
        }

        request = request with { Directory = directory };
        var program = new ChildProgram(request, Launcher.Launch(request, account, _settings!), isMain ? _log : null, _settings!.StopSignal);
        _programs.Add(program);
        _disks!.OnProgramStarted();
        _main = isMain ? program : _main;
        _hasRunCommands |= !isMain;
        EventLoop.OnProgress();
        return program;
    }

    private void BeginStop(TimeSpan grace)
    {
        TimeSpan end = EventLoop.Now + grace;
        _graceEnd = _graceEnd < end ? _graceEnd : end;
        _isStopping = true;
        EventLoop.OnProgress();
    }

    private unsafe void StepStop()
    {
        if (_freezer.IsFrozen)
        {
            _freezer.Interrupt();
            return;
        }

        if (HasPrograms && !EventLoop.IsDue(_graceEnd!.Value))
        {
            _programs.ForEach(static program => program.AskToStop());
            return;
        }

        // Kill each tree first, so that its reaper can still report what it used.
        _programs.ForEach(static program => program.Kill(isTaskStopping: true));
        if (_programs.Exists(static program => !program.HasExited || program.IsKilling))
        {
            return;
        }

        const int noHang = 1;
        _ = kill(-1, SIGKILL);
        if (wait4(-1, null, noHang, null) >= 0)
        {
            _ = EventLoop.IsDue(EventLoop.Now + TimeSpan.FromMilliseconds(1));
            return;
        }

        TimeSpan lease = HasTimedOut && LeaseAfterTimeout < _lease ? LeaseAfterTimeout : _lease;
        _expiry = IsTimeLimited ? EventLoop.Now + lease : _expiry;
        _isStopped = true;
        EventLoop.OnProgress();
    }

    private IEnumerable<Pause> WaitUntilStopping()
    {
        while (_isStarted && !_isStopping)
        {
            yield return default;
        }
    }

    private IEnumerable<Pause> WaitUntilStopped(Channel channel)
    {
        if (!_isStarted && !_isStopping)
        {
            throw new GuestException(GuestError.NotFound, "the task was never started");
        }

        while (!_isStopped)
        {
            yield return default;
        }

        ProgramExit exit = _main is { Request.IsEssential: true }
            ? _main.Exit
            : new ProgramExit(ChildProgram.KilledCode, false, true, default, default, 0);
        channel.Result = (exit with { WasStarted = _isStarted }).Write();
    }
}
