// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter spawns processes on a dedicated thread because it changes thread credentials.
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Starts a process with posix_spawn, in a new session with default signal handling, and optionally as another user or in another network
/// namespace.
/// </summary>
/// <remarks>
/// <para>No managed code runs between fork and exec, so this is safe in a multithreaded process.</para>
/// <para>Linux stores credentials per thread. To switch users, a temporary thread sets its supplementary groups and its <em>real</em> user
/// and group IDs, while its effective user remains root. POSIX_SPAWN_RESETIDS makes the real IDs effective in the child, and exec copies
/// them to the saved IDs, so the child retains no root privileges.</para>
/// <para>Namespaces are also per thread, and the child inherits them from the spawning thread.</para>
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
    /// Maps descriptors in this process to their numbers in the child. The numbers may overlap, and order does not matter.
    /// </param>
    /// <param name="user">The user to run as, or null for the current user.</param>
    /// <param name="network">The network namespace to enter, or null to inherit the current one.</param>
    /// <param name="terminal">The path of the terminal to open as descriptors 0, 1 and 2, or null for none.</param>
    /// <param name="cgroup">The cgroup to start in, if the system supports it. The caller must verify that the process joined it.</param>
    /// <returns>The process ID.</returns>
    /// <exception cref="IOException">The program could not be started. The message explains why.</exception>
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

        // Restore the dumpable flag, which the kernel clears when the child changes user while sharing our memory.
        _ = LibC.prctl(Linux.PR_SET_DUMPABLE, 1, 0, 0, 0);
        return failure is null ? pid : throw failure;
    }

    // Runs on a temporary thread, so the credentials never need to be restored.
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
        // Keep the child from inheriting the application's other descriptors. This call fails before Linux 5.11, but .NET opens its files
        // with close-on-exec anyway.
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

    // A source descriptor can collide with another mapping's target, for example if this process started without stdin. To avoid
    // overwriting it, the child first duplicates every source to an unused number.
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

    // The child opens the terminal after setsid, making it the controlling terminal. Closing it then sends the child SIGHUP.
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
