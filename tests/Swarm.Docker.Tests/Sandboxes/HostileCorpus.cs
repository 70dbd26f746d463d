// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>
/// Hostile programs and file trees, checked against one rule: whatever the code does, the caller gets a truthful result, and nothing
/// outlives its command, run or sandbox. Every program is bounded by its container's limits, and writes only to memory or a few files.
/// </summary>
/// <param name="runtime">The container runtime, or null for the default.</param>
internal sealed class HostileCorpus(SandboxLab lab, SwarmClient swarm, string? runtime = null)
{
    // Attacks that a shell can't express. The first argument selects one.
    private const string Source = """
        #define _GNU_SOURCE
        #include <fcntl.h>
        #include <sched.h>
        #include <signal.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/mman.h>
        #include <sys/prctl.h>
        #include <sys/ptrace.h>
        #include <sys/resource.h>
        #include <sys/socket.h>
        #include <sys/syscall.h>
        #include <sys/wait.h>
        #include <time.h>
        #include <unistd.h>

        int main(int count, char **words) {
            if (!strcmp(words[1], "hop")) {
                // Changes its pid and session faster than /proc can be scanned, while the original process stays.
                prctl(PR_SET_NAME, "hopper) Z 1 ");
                if (fork() != 0) pause();
                for (;;) { if (fork() > 0) _exit(0); setsid(); }
            }

            if (!strcmp(words[1], "burn")) {
                while (clock() < CLOCKS_PER_SEC / 5) { }
                return 0;
            }

            if (!strcmp(words[1], "wide")) {
                // Declares 200 MiB of untouched memory as its environment, which anyone who reads /proc/PID/environ then receives.
                unsigned long size = 200 << 20, at = (unsigned long)mmap(0, size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
                struct prctl_mm_map map = { at, at + 1, at, at, at, at, at, at, at, at, at + size, .exe_fd = -1 };
                if (prctl(PR_SET_MM, PR_SET_MM_MAP, &map, sizeof map, 0) || daemon(0, 0)) return 1;
                pause();
            }

            if (!strcmp(words[1], "sockets")) {
                // Parks up to 128 MiB in loopback connections that nobody reads, and prints the total so far in MiB.
                static char data[65536];
                struct sockaddr address = { AF_INET, { 31, 64 } };
                int listener = socket(AF_INET, SOCK_STREAM, 0);
                if (bind(listener, &address, sizeof address) || listen(listener, 1024)) return 1;
                for (long connections = 0, total = 0, sent; connections < 400 && total < 128 << 20; connections++) {
                    int client = socket(AF_INET, SOCK_STREAM, 0);
                    if (connect(client, &address, sizeof address) || accept(listener, 0, 0) < 0) return 1;
                    while ((sent = send(client, data, sizeof data, MSG_DONTWAIT)) > 0) total += sent;
                    dprintf(1, "%ld\n", total >> 20);
                }
                return 0;
            }

            if (!strcmp(words[1], "splice")) {
                // Sleeps on an idle socket while it holds the lock of its output pipe. The next call on that pipe blocks, even past SIGKILL.
                struct sockaddr address = { AF_INET, { 31, 65 } };
                int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
                if (bind(listener, &address, sizeof address) || listen(listener, 1) || connect(client, &address, sizeof address)) return 1;
                if (fork() == 0) splice(client, 0, 1, 0, 100, 0);
                return sleep(1);
            }

            if (!strcmp(words[1], "stop")) {
                // Its parent sees a traced process's stop as it would see an exit.
                ptrace(PTRACE_TRACEME, 0, 0, 0);
                raise(SIGUSR1);
                pause();
            }

            if (!strcmp(words[1], "trace")) {
                // Two processes that trace each other's exits would survive their container. Debuggers don't need that option.
                int child = fork();
                if (child == 0) { ptrace(PTRACE_TRACEME, 0, 0, 0); raise(SIGSTOP); pause(); }
                waitpid(child, 0, 0);
                int canTraceExit = ptrace(PTRACE_SETOPTIONS, child, 0, PTRACE_O_TRACEEXIT) == 0;
                int other = fork();
                if (other == 0) pause();
                canTraceExit |= ptrace(PTRACE_SEIZE, other, 0, PTRACE_O_TRACEEXIT) == 0;
                kill(other, SIGKILL);
                int canDebug = ptrace(PTRACE_SETOPTIONS, child, 0, PTRACE_O_TRACEFORK) == 0;
                kill(child, SIGKILL);
                return canTraceExit ? 1 : canDebug ? 0 : 2;
            }

            if (!strcmp(words[1], "impersonate")) {
                // With CAP_SETUID, it can take the guest's user. That must not be enough to cripple the guest, or to escape a kill.
                struct rlimit none = { 0, 0 };
                if (setgid(65533) || setuid(65533) || prlimit(1, RLIMIT_CPU, &none, 0) == 0) return 1;
                kill(atoi(words[2]), SIGKILL);
                pause();
            }

            int breaches = 0;
            int targets[] = { 1, getppid(), 0 };
            char path[64];
            snprintf(path, sizeof path, "/proc/%d/stat", getppid());
            FILE *reaper = fopen(path, "r");
            if (fscanf(reaper, "%*d %*s %*s %d", &targets[2]) != 1 || fclose(reaper)) return 1;
            for (int i = 0; i < 3; i++) {
                int pid = targets[i];
                struct rlimit none = { 0, 0 };
                for (int signal = 1; signal < 64; signal++) {
                    if (signal != SIGCONT && (kill(pid, signal) == 0 || syscall(SYS_tgkill, pid, pid, signal) == 0)) breaches += puts("signal");
                }
                if (ptrace(PTRACE_ATTACH, pid, 0, 0) == 0) breaches += puts("ptrace");
                if (prlimit(pid, RLIMIT_NOFILE, &none, 0) == 0) breaches += puts("prlimit");
                const char *files[] = { "mem", "fd/0", "fd/1", "fd/3" };
                for (int file = 0; file < 4; file++) {
                    snprintf(path, sizeof path, "/proc/%d/%s", pid, files[file]);
                    if (open(path, O_WRONLY | O_NONBLOCK) >= 0) breaches += puts(path);
                }
            }
            for (int fd = 3; fd < 1024; fd++) if (fcntl(fd, F_GETFD) >= 0) breaches += puts("inherited descriptor");
            if (open("/.swarm/guest", O_WRONLY) >= 0 || rename("/.swarm", "/.moved") == 0) breaches += puts("binary");
            if (setuid(65533) == 0) breaches += puts("setuid");
            return breaches != 0;
        }
        """;

    private const string Attack = "/shared/attack";

    // It stops at 2,047 processes, so that a missing limit fails the test instead of the machine.
    private const string ForkBomb = "f() { [ $1 = 0 ] || { f $(($1-1)) & f $(($1-1)) & }; exec sleep 7777; }; f 10 & exec sleep 7777";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    // Each leaves processes named "sleep 7777" or "hopper" behind unless its whole tree is killed.
    private static readonly string[] EndlessScripts =
    [
        "trap '' TERM INT HUP; (setsid sleep 7777 &); env -i /bin/sleep 7777",
        "exec >&- 2>&- <&-; kill -STOP $$",
        "cat /dev/zero >&2 & while :; do printf x; done",
        "kill -9 -1; kill -STOP -1; sleep 7777",
        $"exec {Attack} stop",
        $"exec {Attack} hop",
    ];

    // gVisor's own threads count toward the pid limit, and it exits when it reaches that.
    private bool IsGVisor => runtime == "runsc";

    // Under gVisor, "hop" reaches that limit, and "stop" is not traced, so its signal kills it.
    private IEnumerable<string> Endless => EndlessScripts.Where(script => !IsGVisor || !script.Contains(Attack, StringComparison.Ordinal));

    public async Task RunAsync()
    {
        await CompileAsync();
        await Task.WhenAll(CommandsAsync(), RunsAsync());
        await Task.WhenAll(FilesAsync(), DiskAsync(), ImpersonateAsync(), ForkBombAsync());
    }

    /// <summary>Runs the attacks that depend on cgroups, one at a time, and one that only cgroup v2 stops.</summary>
    public async Task RunOnCgroupV2Async()
    {
        await CompileAsync();
        await CommandsAsync();
        await ForkBombAsync();
        await DiskAsync();
        await SocketsAsync();
    }

    /// <summary>Kills a command next to a process with a huge environment, and returns how much the measured value grew.</summary>
    public async Task<long> MeasureWideEnvironmentAsync(Func<long> measure)
    {
        await CompileAsync();
        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(Box());
        await TimeOutAsync();
        long before = measure();
        (await box.ExecAsync([Attack, "wide"])).ExpectExit(0);
        await TimeOutAsync();
        return measure() - before;

        async Task TimeOutAsync() => (await ShellAsync(box, "sleep 7777", Timeout)).Expect(static r => r.Outcome == RunOutcome.TimedOut);
    }

    /// <summary>Creates a sandbox, and starts a command that blocks its guest.</summary>
    public async Task<SandboxCommand> BlockGuestAsync(string id)
    {
        await CompileAsync();
        Sandbox box = await swarm.Sandboxes.GetOrCreateAsync(id, Box().InMemory("/work").User("1000"));
        return await box.StartAsync([Attack, "splice"]);
    }

    private static async Task<SwarmErrorCode> FailsAsync(Task call) => (await Assert.ThrowsAsync<SwarmException>(() => call)).Code;

    private static Task<RunResult> ShellAsync(Sandbox box, string script, TimeSpan? timeout = null) =>
        box.ExecAsync(["ash", "-c", script], new() { Timeout = timeout ?? TestLimits.Hang, MaxOutputBytes = 100_000 });

    private T Confine<T>(T builder)
        where T : WorkloadBuilder, IContainerWorkload =>
        builder.Limit(memory: IsGVisor ? "192m" : "64m").Container(c => c.Runtime(runtime));

    private ContainerSandboxBuilder Box() => Confine(Sandbox.Image(Image).Container(c => c.Bind(lab.Shared, "/shared", readOnly: true)));

    private async Task CompileAsync()
    {
        await File.WriteAllTextAsync(lab.PathOf("attack.c"), Source);
        (await Tool.RunProgramAsync("gcc", null, "-static", "-o", Path.Combine(lab.Shared, "attack"), lab.PathOf("attack.c"))).Succeeded();
    }

    private async Task CommandsAsync()
    {
        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(Box());
        (await ShellAsync(box, @"rm /bin/sh; printf '#!/bin/ash\nexec sleep 7777\n' >/bin/sh; chmod +x /bin/sh")).ExpectExit(0);
        (await box.ExecAsync([Attack, "guest"])).ExpectExit(0);
        (await box.ExecAsync([Attack, "trace"])).ExpectExit(0);
        foreach (string script in Endless)
        {
            (await ShellAsync(box, script, Timeout)).Expect(static r => r.Outcome == RunOutcome.TimedOut, script);
            (await box.ExecAsync(["ps", "-o", "stat,comm,args"])).Expect(
                static r =>
                    r.IsSuccess
                    && !r.StandardOutput.Text.Contains("7777", StringComparison.Ordinal)
                    && !r.StandardOutput.Text.Contains("hop", StringComparison.Ordinal),
                $"no survivor of: {script}"
            );
        }

        // Output can't pose as the guest's frames, and a background process can't hold back the result.
        (await ShellAsync(box, @"printf '\300\1\300'; cat /dev/zero >&2 & exit 3")).Expect(static r =>
            r is { Outcome: RunOutcome.Exited, ExitCode: 3 } && r.StandardOutput.IsExactly([0xC0, 1, 0xC0])
        );
        (await ShellAsync(box, "killall cat; ! head -c 1 /dev/zero >>/etc/hostname && hostname -i")).ExpectExit(0, "127.0.0.1\n");

        // The work is done by a child process, for 200 ms of CPU time.
        (await ShellAsync(box, $"{Attack} burn; exit 0")).Expect(static r => r.CpuTime >= TimeSpan.FromMilliseconds(150));

        // Under gVisor, the whole sandbox runs out of memory.
        (await ShellAsync(box, "dd if=/dev/zero of=/dev/null bs=400M count=1 || exit 2")).Expect(static r =>
            r.Outcome == RunOutcome.OutOfMemory
        );
        if (!IsGVisor)
        {
            (await ShellAsync(box, "exit 137")).ExpectExit(137);
        }
    }

    private async Task ForkBombAsync()
    {
        if (IsGVisor)
        {
            (await swarm.RunAsync(Confine(lab.Shell(ForkBomb)).Timeout(3 * Timeout))).Expect(static r =>
                !r.IsSuccess && r.Outcome != RunOutcome.FailedToStart
            );
            return;
        }

        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(Box().MaxProcesses(32));
        SandboxCommand command = await box.StartAsync(["sh", "-c", ForkBomb]);
        await WaitForTheLimitAsync(command);
        await command.CancelAsync();
        (await command.WaitAsync()).Expect(static r => r.Outcome == RunOutcome.Canceled);
        (await box.ExecAsync(["ps"])).Expect(static r => r.IsSuccess && !r.StandardOutput.Text.Contains("7777", StringComparison.Ordinal));

        RunHandle run = await swarm.Runs.StartAsync(Confine(lab.Shell(ForkBomb)).MaxProcesses(32));
        await WaitForTheLimitAsync(run);
        await run.CancelAsync();
        (await run.WaitAsync()).Expect(static r => r.Outcome == RunOutcome.Canceled);
        await run.RemoveAsync();

        static async Task WaitForTheLimitAsync(ProgramHandle bomb) =>
            await bomb.ReadOutputAsync().FirstAsync(static chunk => chunk.Text.Contains("can't fork", StringComparison.Ordinal));
    }

    private async Task SocketsAsync()
    {
        RunResult result = await swarm.RunAsync(Confine(lab.Shell($"exec {Attack} sockets")));

        // The kernel either refuses more data or kills the program. It lets each connection overdraw the limit of 64 MiB by a packet.
        result.Expect(static r => r.IsSuccess || r.Outcome == RunOutcome.OutOfMemory);
        Assert.InRange(int.Parse(result.StandardOutput.Text.TrimEnd().Split('\n')[^1], CultureInfo.InvariantCulture), 16, 66);
    }

    private async Task ImpersonateAsync()
    {
        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(Box().AllowPackageManagers());

        RunResult result = await ShellAsync(box, $"(setsid sleep 7777 &); {Attack} impersonate $PPID");

        result.Expect(static r => r is { Outcome: RunOutcome.Exited, ExitCode: 137, CpuTime: null });
        (await ShellAsync(box, "while ps | grep -q 777[7]; do sleep 0.1; done")).ExpectExit(0);
    }

    private async Task RunsAsync()
    {
        (await swarm.RunAsync(Confine(lab.Shell("kill -ABRT $$; echo alive")))).ExpectExit(134);
        (await swarm.RunAsync(Confine(lab.Shell("(setsid sleep 7777 &); exit 124")))).ExpectExit(124);
        foreach (string script in Endless)
        {
            RunResult result = await swarm.RunAsync(Confine(lab.Shell(script)).Timeout(Timeout).MaxOutput(1000));
            result.Expect(static r => r is { Outcome: RunOutcome.TimedOut, CpuTime: not null }, script);
        }
    }

    private async Task FilesAsync()
    {
        // The sparse file is in memory, because the engine would count its full size toward the disk limit.
        const string tree = """
            mkdir out && cd out && echo ok >file && echo ok >"$(printf '\303\251\nb')" && echo >"$(printf 'x\377')" && mkfifo fifo &&
            ln -s /root secret && ln -s /proc/1/fd/1 stream && ln -s /proc/1 guest && ln -s loop loop && echo >private && chmod 0 private &&
            mkdir -p $(printf 'd/%.0s' $(seq 300)) && truncate -s 100G /dev/shm/sparse
            """;
        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(Box().User("1000").Directory("/work"));
        (await ShellAsync(box, tree)).ExpectExit(0);

        string local = lab.PathOf($"download-{box.Id}");
        IOException incomplete = await Assert.ThrowsAsync<IOException>(() => box.Files.DownloadAsync("out", local));

        Assert.Equal(["file", "loop", "\u00e9\nb"], Directory.GetFiles(local).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.StartsWith("3 of", incomplete.Message, StringComparison.Ordinal);
        foreach (string path in (string[])["out/stream", "out/fifo", "out/guest/mem", "out/secret/x", "/proc/1/mem", "/proc/self/fd/1"])
        {
            Assert.Equal(SwarmErrorCode.InvalidArgument, await FailsAsync(box.Files.WriteAsync(path, "x")));
            Assert.Equal(SwarmErrorCode.InvalidArgument, await FailsAsync(box.Files.ReadBytesAsync(path)));
        }

        Assert.Equal(SwarmErrorCode.PermissionDenied, await FailsAsync(box.Files.WriteAsync("/etc/passwd", "x")));
        Assert.Equal(SwarmErrorCode.PermissionDenied, await FailsAsync(box.Files.ReadBytesAsync("out/private")));
        Assert.Equal(SwarmErrorCode.PermissionDenied, await FailsAsync(box.Files.DeleteAsync("/bin/sh")));
        Assert.Equal(SwarmErrorCode.ResourceExhausted, await FailsAsync(box.Files.ReadAsync("/dev/shm/sparse", Stream.Null)));
        Assert.Equal(SwarmErrorCode.ResourceExhausted, await FailsAsync(box.Files.DownloadAsync("/dev/shm", $"{local}-all")));
        Assert.Equal(SwarmErrorCode.InvalidArgument, await FailsAsync(box.Files.MoveAsync("out", "out/new/x")));
        (await ShellAsync(box, "chmod 700 out/file")).ExpectExit(0);
        await box.Files.WriteAsync("out/file", "x");
        (await ShellAsync(box, "id -u; stat -c %a out/file; test ! -e out/new")).ExpectExit(0, "1000\n700\n");

        await new GeneratedTree(seed: 1).CheckDownloadAsync(box, $"{local}-generated");
        await SwapDuringDownloadAsync(box);
    }

    // Each file is larger than all buffers on its way, so the guest can't open the second one until the test has read the first.
    private async Task SwapDuringDownloadAsync(Sandbox box)
    {
        const string tree = "mkdir -p race/x elsewhere && truncate -s 8M race/x/a race/x/b && echo secret | tee elsewhere/a >elsewhere/b";
        (await ShellAsync(box, tree)).ExpectExit(0);
        var lengths = new List<long>();

        await foreach (TaskFile file in swarm.Tasks.ReadFilesAsync(box.TaskId, "/work/race"))
        {
            if (file.Kind == TaskFileKind.File)
            {
                (await ShellAsync(box, "test -L race/x || { mv race/x moved && ln -s /work/elsewhere race/x; }")).ExpectExit(0);
                lengths.Add(file.Length);
            }
        }

        Assert.Equal([8 << 20, 8 << 20], lengths);
    }

    // The engine can't see or bound these writes, except through the memory limit.
    private async Task DiskAsync()
    {
        const string script = """
            for path in /file /etc/hostname /etc/hosts /etc/resolv.conf /bin/file /.swarm/file; do
              (echo >$path) 2>/dev/null && echo $path
            done
            echo >/data/file && grep -q ' /data tmpfs' /proc/mounts && echo >/work/file && cp /bin/busybox /tmp/true && /tmp/true &&
            ! head -c 150000000 /dev/zero >/tmp/fill
            """;

        // With these capabilities, only the read-only mounts protect the files in /etc.
        ContainerRunBuilder run = Confine(lab.Shell(script)).AllowPackageManagers().InMemory("/work");

        RunResult result = await swarm.RunAsync(run.File("/work/in", "a").Collect("/work/in"));

        result.ExpectExit(0).Expect(static r => r.HasFile("/work/in", [.. "a"u8]));
    }
}
