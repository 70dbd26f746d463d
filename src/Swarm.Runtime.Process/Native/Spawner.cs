// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter starts processes. It needs a separate thread, because it changes the credentials of the thread.
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Starts a program with posix_spawn, in its own session and with default signal handling. Can start it as another user and in another
/// network.
/// </summary>
/// <remarks>
/// <para>No managed code runs between fork and exec. So this is safe in a program with many threads.</para>
/// <para>To start a program as another user, a temporary thread sets its supplementary groups and its <em>real</em> user and group. Its
/// effective user stays root. This works because the Linux kernel stores credentials for each thread. With POSIX_SPAWN_RESETIDS, the child
/// uses its real ids as effective ids. After exec, the saved ids are the same. So the child has no privileges of root.</para>
/// <para>Namespaces also belong to a thread. The child inherits those of the thread that starts it.</para>
/// </remarks>
internal static unsafe class Spawner
{
    // This size is sufficient for glibc (336 and 80 bytes, 128 bytes for a signal set) and for musl.
    private const int StructureBytes = 1024;
    private const nint Unchanged = -1;

    // Available since glibc 2.39.
    private static readonly bool s_canSetCgroup = NativeLibrary.TryGetExport(
        NativeLibrary.GetMainProgramHandle(),
        nameof(LibC.posix_spawnattr_setcgroup_np),
        out _
    );

    /// <summary>Starts a program.</summary>
    /// <param name="arguments">The path of the program and its arguments.</param>
    /// <param name="environment">The environment variables in the form NAME=VALUE.</param>
    /// <param name="descriptors">
    /// The open descriptors of this process, and their numbers in the child. The numbers can overlap, and the order has no effect.
    /// </param>
    /// <param name="user">The user that runs the program. Null uses the current user.</param>
    /// <param name="network">The network of the program. Null uses the network of this process.</param>
    /// <param name="terminal">The path of the terminal that the program opens as descriptors 0, 1 and 2. Null for none.</param>
    /// <param name="cgroup">The cgroup to start in, if the system supports that. The caller must check whether it did.</param>
    /// <returns>The process id.</returns>
    /// <exception cref="IOException">The program could not be started. The message contains the reason.</exception>
    public static int Start(
        IReadOnlyList<string> arguments,
        IReadOnlyList<string> environment,
        IReadOnlyList<(int From, int To)> descriptors,
        UserAccount? user,
        TaskNamespace? network = null,
        string? terminal = null,
        string? cgroup = null
    )
    {
        if (user is null && network is null)
        {
            return Spawn(arguments, environment, descriptors, terminal, cgroup, asOther: false);
        }

        int pid = 0;
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                if (network is not null)
                {
                    ThreadNetwork.Enter(network);
                }

                if (user is not null)
                {
                    SetThreadCredentials(user);
                }

                pid = Spawn(arguments, environment, descriptors, terminal, cgroup, asOther: user is not null);
            }
            catch (Exception e)
            {
                failure = e;
            }
        })
        {
            IsBackground = true,
            Name = "swarm-spawn",
        };
        thread.Start();
        thread.Join();

        // The child changed its user while it shared the memory of this process. This made this process non-dumpable, so the flag is set
        // again.
        _ = LibC.prctl(Linux.PR_SET_DUMPABLE, 1, 0, 0, 0);
        return failure is null ? pid : throw failure;
    }

    // The thread ends after this method, so its credentials need no reset.
    private static void SetThreadCredentials(UserAccount user)
    {
        uint[] groups = [.. user.Groups];
        fixed (uint* list = groups)
        {
            Check(LibC.syscall(ArchitectureConstants.Current.SYS_setgroups, groups.Length, (nint)list, 0), "set the groups");
        }

        Check(LibC.syscall(ArchitectureConstants.Current.SYS_setresgid, (nint)user.Gid, Unchanged, Unchanged), "set the group");
        Check(LibC.syscall(ArchitectureConstants.Current.SYS_setresuid, (nint)user.Uid, Unchanged, Unchanged), "set the user");

        void Check(nint result, string what)
        {
            if (result != 0)
            {
                throw LibC.Failure($"cannot {what} of user {user.Name}");
            }
        }
    }

    private static int Spawn(
        IReadOnlyList<string> arguments,
        IReadOnlyList<string> environment,
        IReadOnlyList<(int From, int To)> descriptors,
        string? terminal,
        string? cgroup,
        bool asOther
    )
    {
        // Prevents the child from inheriting other open files of the application. Before Linux 5.11 this call fails, but .NET opens its
        // own files with this flag anyway.
        const nint first = 3,
            closeOnExec = 4;
        _ = LibC.syscall(Linux.SYS_close_range, first, unchecked((nint)uint.MaxValue), closeOnExec);
        byte* actions = stackalloc byte[StructureBytes];
        byte* attributes = stackalloc byte[StructureBytes];
        byte* signals = stackalloc byte[StructureBytes];
        using var argv = new StringVector(arguments);
        using var envp = new StringVector(environment);
        Check(LibC.posix_spawn_file_actions_init(actions), "prepare");
        Check(LibC.posix_spawnattr_init(attributes), "prepare");
        try
        {
            Check(AddFiles(actions, descriptors, terminal), "prepare");
            _ = LibC.sigemptyset(signals);
            Check(LibC.posix_spawnattr_setsigmask(attributes, signals), "prepare");
            foreach (int signal in Enumerable.Range(1, 31).Where(static s => s is not (StopSignal.Kill or 19)))
            {
                _ = LibC.sigaddset(signals, signal);
            }

            Check(LibC.posix_spawnattr_setsigdefault(attributes, signals), "prepare");
            int flags =
                LibC.POSIX_SPAWN_SETSID
                | LibC.POSIX_SPAWN_SETSIGDEF
                | LibC.POSIX_SPAWN_SETSIGMASK
                | (asOther ? LibC.POSIX_SPAWN_RESETIDS : 0);
            using SafeFileHandle? target = cgroup is not null && s_canSetCgroup ? LibC.Open(cgroup, Linux.O_RDONLY) : null;
            if (
                target is not null
                && LibC.posix_spawnattr_setcgroup_np(attributes, (int)target.DangerousGetHandle()) == 0
                && LibC.posix_spawnattr_setflags(attributes, (short)(flags + LibC.POSIX_SPAWN_SETCGROUP)) == 0
                && LibC.posix_spawn(out int member, argv.Pointer[0], actions, attributes, argv.Pointer, envp.Pointer) == 0
            )
            {
                return member;
            }

            Check(LibC.posix_spawnattr_setflags(attributes, (short)flags), "prepare");
            Check(LibC.posix_spawn(out int pid, argv.Pointer[0], actions, attributes, argv.Pointer, envp.Pointer), "start");
            return pid;
        }
        finally
        {
            _ = LibC.posix_spawn_file_actions_destroy(actions);
            _ = LibC.posix_spawnattr_destroy(attributes);
        }

        void Check(int errno, string what)
        {
            if (errno != 0)
            {
                throw LibC.Failure($"cannot {what} {arguments[0]}", errno);
            }
        }
    }

    // In this process, a descriptor can have a number that another descriptor gets in the child, for example if the program was started
    // without a standard input. So the child first copies all descriptors to numbers that nothing else uses.
    private static int AddFiles(byte* actions, IReadOnlyList<(int From, int To)> descriptors, string? terminal)
    {
        HashSet<int> used = [0, 1, 2, .. descriptors.Select(static d => d.From), .. descriptors.Select(static d => d.To)];
        int[] copies = [.. Enumerable.Range(0, used.Count + descriptors.Count).Where(n => !used.Contains(n)).Take(descriptors.Count)];
        int errno = 0;
        for (int i = 0; i < copies.Length && errno == 0; i++)
        {
            errno = LibC.posix_spawn_file_actions_adddup2(actions, descriptors[i].From, copies[i]);
        }

        if (terminal is not null && errno == 0)
        {
            errno = AddTerminal(actions, terminal);
        }

        for (int i = 0; i < copies.Length && errno == 0; i++)
        {
            errno = LibC.posix_spawn_file_actions_adddup2(actions, copies[i], descriptors[i].To);
            errno = errno == 0 ? LibC.posix_spawn_file_actions_addclose(actions, copies[i]) : errno;
        }

        return errno;
    }

    // The child starts its own session before it opens the terminal. So this terminal controls the session, and closing it ends the program.
    private static int AddTerminal(byte* actions, string path)
    {
        int errno;
        fixed (byte* name = LibC.ToCString(path))
        {
            errno = LibC.posix_spawn_file_actions_addopen(actions, 0, name, Linux.O_RDWR, 0);
        }

        for (int descriptor = 1; descriptor <= 2 && errno == 0; descriptor++)
        {
            errno = LibC.posix_spawn_file_actions_adddup2(actions, 0, descriptor);
        }

        return errno;
    }

    /// <summary>A null-terminated array of C strings.</summary>
    private readonly struct StringVector : IDisposable
    {
        private readonly int _count;

        public StringVector(IReadOnlyList<string> strings)
        {
            _count = strings.Count;
            Pointer = (byte**)NativeMemory.AllocZeroed((nuint)(_count + 1), (nuint)sizeof(byte*));
            for (int i = 0; i < _count; i++)
            {
                byte[] text = Encoding.UTF8.GetBytes(strings[i]);
                Pointer[i] = (byte*)NativeMemory.AllocZeroed((nuint)text.Length + 1);
                text.CopyTo(new Span<byte>(Pointer[i], text.Length));
            }
        }

        public byte** Pointer { get; }

        public void Dispose()
        {
            for (int i = 0; i < _count; i++)
            {
                NativeMemory.Free(Pointer[i]);
            }

            NativeMemory.Free(Pointer);
        }
    }
}
