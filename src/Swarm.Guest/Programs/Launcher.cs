// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>The guest's ends of a program's streams.</summary>
/// <param name="Reaper">The pid of the program's parent.</param>
/// <param name="Reports">Delivers the reaper's <see cref="Report"/>s, and closes when the whole process tree has exited.</param>
/// <param name="Error">Null with a terminal, where <paramref name="Input"/> and <paramref name="Output"/> are the same device.</param>
/// <param name="Failure">Delivers a <see cref="Report"/> if the program can't be executed, and closes otherwise.</param>
internal sealed record Launched(int Reaper, Descriptor Reports, Descriptor Failure, Descriptor Input, Descriptor Output, Descriptor? Error);

internal enum ReportKind : long
{
    Started,
    Exited,
    Finished,
    CannotFork,
    CannotSwitchUser,
    CannotChangeDirectory,
    CannotExecute,
}

/// <param name="Value">The pid, the wait status or the error number.</param>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct Report(ReportKind Kind, long Value, long CpuMicroseconds = 0, long PeakKibibytes = 0);

/// <summary>
/// Starts each program under its own reaper: a fork of the guest that adopts the program's orphans. So even a process that daemonizes stays
/// in the program's tree, without cgroups. The program can't signal its reaper, which has the guest's user.
/// </summary>
/// <remarks>The code after <c>fork</c> must not allocate, because the child has lost the runtime's other thread.</remarks>
internal static unsafe class Launcher
{
    private const string DefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private static readonly ulong[] FileLimits = new ulong[2];
    private static readonly ulong[] NoBytes = new ulong[2];
    private static readonly byte[] OomScorePath = ToNative("/proc/self/oom_score_adj");

    public static void Initialize()
    {
        // The kernel now reaps the guest's children, including every orphan.
        _ = signal(SIGCHLD, SIG_IGN);
        Check(getrlimit(RLIMIT_NOFILE, FileLimits), "read the open file limit");
        _ = setrlimit(RLIMIT_NOFILE, [FileLimits[1], FileLimits[1]]);
    }

    public static Launched Launch(ProgramRequest request, Account account, GuestSettings settings)
    {
        Dictionary<string, string> variables = GetVariables(request, account, settings);
        string program = request.Command[0];
        string[] search = variables.GetValueOrDefault("PATH", DefaultPath).Split(':');
        string[] paths = program.Contains('/', StringComparison.Ordinal)
            ? [program]
            : Array.ConvertAll(search, path => Path.Join(path, program));
        var environment = new List<string>();
        foreach ((string name, string value) in variables)
        {
            environment.Add($"{name}={value}");
        }

        var all = new List<Descriptor>();
        var plan = new Plan(account, ToNative(request.Directory), request.Rows > 0)
        {
            IsReadOnly = request.IsReadOnly,
            Paths = ToNativeArray(paths),
            Arguments = ToNativeArray(request.Command),
            Environment = ToNativeArray([.. environment]),
        };
        try
        {
            (Descriptor Ours, Descriptor Theirs)[] streams = plan.HasTerminal ? OpenTerminal(request, all) : [Pipe(true), Pipe(), Pipe()];
            (Descriptor reports, Descriptor reporter) = Pipe();
            (Descriptor failure, Descriptor failer) = Pipe();
            int[] fds = [streams[0].Theirs.Fd, streams[1].Theirs.Fd, streams[2].Theirs.Fd, reporter.Fd, failer.Fd];

            // Opening /dev/stdout checks the pipe's owner.
            Array.ForEach(fds[..3], fd => _ = fchownat(fd, [0], account.User, account.Group, AT_EMPTY_PATH));
            int reaper = fork();
            if (reaper == 0)
            {
                Reap(plan, fds);
            }

            if (reaper <= 0)
            {
                throw DescribeFailure(new Report(ReportKind.CannotFork, Errno), request);
            }

            Descriptor? error = plan.HasTerminal ? null : streams[2].Ours;
            all.RemoveAll(d => d == reports || d == failure || d == streams[0].Ours || d == streams[1].Ours || d == error);
            return new Launched(reaper, reports, failure, streams[0].Ours, streams[1].Ours, error);
        }
        finally
        {
            all.ForEach(static descriptor => descriptor.Dispose());
            Array.ForEach([.. plan.Paths, .. plan.Arguments, .. plan.Environment], Marshal.FreeCoTaskMem);
        }

        (Descriptor Ours, Descriptor Theirs) Pipe(bool isInput = false)
        {
            (Descriptor read, Descriptor write) = Descriptor.Pipe();
            all.AddRange(read, write);
            return isInput ? (write.NonBlocking(), read) : (read.NonBlocking(), write);
        }
    }

    public static GuestException DescribeFailure(Report report, ProgramRequest request)
    {
        string program = request.Command[0];
        return report.Kind switch
        {
            ReportKind.CannotFork => new GuestException(
                GuestError.ResourceExhausted,
                $"cannot start '{program}': the container has reached its process or memory limit"
            ),
            ReportKind.CannotExecute when report.Value == ENOENT => new GuestException(
                GuestError.NotFound,
                $"the program '{program}' or its interpreter was not found in the container. No shell is involved, so pass each argument separately"
            ),
            ReportKind.CannotExecute => GuestException.FromErrno($"execute '{program}'", (int)report.Value),
            ReportKind.CannotSwitchUser => GuestException.FromErrno("switch to the program's user", (int)report.Value),
            _ => GuestException.FromErrno(
                $"enter the working directory {request.Directory}",
                (int)report.Value,
                ". Choose another directory for the command"
            ),
        };
    }

    public static void Resize(Descriptor terminal, long rows, long columns)
    {
        const int setSize = 0x5414;
        ushort* size = stackalloc ushort[] { (ushort)rows, (ushort)columns, 0, 0 };
        _ = ioctl(terminal.Fd, setSize, size);
    }

    private static nint[] ToNativeArray(string[] values) => [.. Array.ConvertAll(values, Marshal.StringToCoTaskMemUTF8), 0];

    private static Dictionary<string, string> GetVariables(ProgramRequest request, Account account, GuestSettings settings)
    {
        var variables = new Dictionary<string, string>();
        for (nint* variable = get_container_variables(); *variable != 0; variable++)
        {
            if (Marshal.PtrToStringUTF8(*variable)!.Split('=', 2) is [string name, string value])
            {
                variables.TryAdd(name, value);
            }
        }

        // The engine has set HOME for root, which only the guest runs as.
        variables["HOME"] = settings.HasHome ? variables.GetValueOrDefault("HOME", account.Home) : account.Home;
        if (request.Rows > 0)
        {
            variables.TryAdd("TERM", "xterm");
        }

        foreach (string variable in request.Environment)
        {
            string[] parts = variable.Split('=', 2);
            variables[parts[0]] = parts.Length > 1 ? parts[1] : "";
        }

        return variables;
    }

    // Unlike the /dev/ptmx link, these paths are on a mount that the container can't change.
    private static (Descriptor, Descriptor)[] OpenTerminal(ProgramRequest request, List<Descriptor> all)
    {
        const string action = "allocate a terminal";
        const int unlock = 0x40045431;
        const uint getNumber = 0x80045430;
        int number = 0;
        Descriptor ours = Track(openat(AT_FDCWD, ToNative("/dev/pts/ptmx"), O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK));
        Check(ioctl(ours.Fd, unlock, &number), action);
        Check(ioctl(ours.Fd, unchecked((nint)getNumber), &number), action);
        Resize(ours, request.Rows, request.Columns);
        Descriptor theirs = Track(openat(AT_FDCWD, ToNative($"/dev/pts/{number}"), O_RDWR | O_NOCTTY | O_CLOEXEC));
        return [(ours, theirs), (ours, theirs), (ours, theirs)];

        Descriptor Track(int fd)
        {
            all.Add(new Descriptor(Check(fd, action)));
            return all[^1];
        }
    }

    private static void Reap(Plan plan, int[] fds)
    {
        int reports = fds[3];
        int failure = fds[4];
        for (int fd = 0; fd < 3; fd++)
        {
            _ = dup2(fds[fd], fd);
        }

        for (int fd = 3; fd <= Descriptor.Highest; fd++)
        {
            if (fd != reports && fd != failure)
            {
                _ = close(fd);
            }
        }

        _ = signal(SIGCHLD, SIG_DFL);
        _ = prctl(PR_SET_CHILD_SUBREAPER, 1);
        int program = fork();
        if (program <= 0)
        {
            Send(failure, program == 0 ? Execute(plan) : new Report(ReportKind.CannotFork, Errno));
            _exit(127);
        }

        Send(reports, new Report(ReportKind.Started, program));
        _ = close(0);
        _ = close(1);
        _ = close(2);
        _ = close(failure);
        int status;
        for (int pid; (pid = wait4(-1, &status, 0, null)) > 0 || Errno == EINTR; )
        {
            // A program that has asked its parent to trace it also reports its stops.
            bool isStopped = (status & 0xFF) == 0x7F;
            if (pid == program && !isStopped)
            {
                Send(reports, Measure(ReportKind.Exited, status));
                program = 0;
            }
        }

        Send(reports, Measure(ReportKind.Finished, 0));
        _exit(0);
    }

    // Returns only on failure.
    private static Report Execute(Plan plan)
    {
        const int setControllingTerminal = 0x540E;
        const int niceness = 10;
        _ = setsid();
        if (plan.HasTerminal)
        {
            _ = ioctl(0, setControllingTerminal, null);
        }

        _ = signal(SIGPIPE, SIG_DFL);
        _ = setrlimit(RLIMIT_NOFILE, FileLimits);

        // When memory or CPU time runs out, the guest must be the last to suffer. Both settings are relative to the container.
        _ = setpriority(0, 0, niceness);
        int score = openat(AT_FDCWD, OomScorePath, O_WRONLY | O_CLOEXEC);
        fixed (byte* highest = "1000"u8)
        {
            _ = write(score, highest, 4);
        }

        // Without the signal, writes fail with an error that programs report.
        if (plan.IsReadOnly)
        {
            _ = signal(SIGXFSZ, SIG_IGN);
            _ = setrlimit(RLIMIT_FSIZE, NoBytes);
        }

        if (!plan.Account.TryBecome())
        {
            return new Report(ReportKind.CannotSwitchUser, Errno);
        }

        if (chdir(plan.Directory) < 0)
        {
            return new Report(ReportKind.CannotChangeDirectory, Errno);
        }

        int error = ENOENT;
        fixed (nint* environment = plan.Environment)
        {
            for (int i = 0; plan.Paths[i] != 0; i++)
            {
                _ = execve(plan.Paths[i], plan.Arguments, environment);
                error = Errno is ENOENT or ENOTDIR ? error : Errno;
            }
        }

        return new Report(ReportKind.CannotExecute, error);
    }

    private static Report Measure(ReportKind kind, int value)
    {
        const int children = -1;
        long* usage = stackalloc long[18];
        _ = getrusage(children, usage);
        return new Report(kind, value, ((usage[0] + usage[2]) * 1_000_000) + usage[1] + usage[3], usage[4]);
    }

    private static void Send(int fd, Report report) => write(fd, &report, sizeof(Report));

    private sealed record Plan(Account Account, byte[] Directory, bool HasTerminal)
    {
        public bool IsReadOnly { get; init; }

        public required nint[] Paths { get; init; }

        public required nint[] Arguments { get; init; }

        public required nint[] Environment { get; init; }
    }
}
