// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Runs a test on cgroup v2. On a machine with cgroup v1, the test runs itself again under User-Mode Linux.</summary>
internal static class CgroupV2
{
    public static async Task RunAsync(Func<SandboxLab, Task> test, [CallerMemberName] string method = "")
    {
        if (File.Exists("/sys/fs/cgroup/cgroup.controllers"))
        {
            await SandboxLab.RunAsync(test, TestLimits.LongRun);
            return;
        }

        Assert.Null(Environment.GetEnvironmentVariable("KERNEL_LAB"));
        string kernel = Path.Combine(TestMachine.Repository, "eng/labs/kernel-lab.sh");
        string[] options = ["-m", "2G", "-t", $"{TestLimits.LongRunSeconds}", "-w", Path.GetDirectoryName(TestLogFiles.PathOf("any"))!];

        // Docker looks for swap accounting in its own cgroup, and the root cgroup has none.
        const string launch = """mkdir /sys/fs/cgroup/test; echo $$ >/sys/fs/cgroup/test/cgroup.procs; TMPDIR=/lab exec "$@" """;
        string[] program = ["sh", "-ec", launch, "-", Tool.Path("Swarm.Docker.Tests"), "--fail-skips", "on", "--filter-trait", "Level=*"];
        string[] filter = ["--filter-method", $"*.{method}"];

        ToolResult result = await Tool.RunLongProgramAsync(kernel, null, [.. options, "--", .. program, .. filter]);

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
    }
}
